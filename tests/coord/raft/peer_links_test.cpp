#include "coord/raft/peer_links.hpp"

#include "coord/raft/peer_address.hpp"
#include "coord/raft/snapshot_store.hpp"
#include "tests/support/linked_peers.hpp"
#include "tests/support/log_entries.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

namespace coord {
namespace {

namespace asio = boost::asio;
namespace fs = std::filesystem;
using asio::ip::tcp;
using testing::ElementsAre;
using testing::HasSubstr;

Message vote_for(MemberId candidate, MemberId to, std::uint64_t term = 3) {
    return {to, Term{term}, RequestVote{candidate, Index{5}, Term{2}, false, true}};
}

TEST_F(PeerLinksTest, members_connect_and_messages_arrive_in_order) {
    Peer a(io, 1);
    Peer b(io, 2);
    link(a, b);

    for (std::uint64_t term = 3; term < 203; ++term) a->send(vote_for(a.id(), b.id(), term));
    await([&] { return b.messages.size() == 200; });

    for (std::size_t i = 0; i < 200; ++i) {
        EXPECT_EQ(b.messages[i].peer, a.id());
        EXPECT_EQ(b.messages[i].term, Term{3 + i});
    }
    EXPECT_THAT(a.connected_to, ElementsAre(std::pair(b.id(), true)));
    EXPECT_LT(a.metric("writes_total"), 20);
}

TEST_F(PeerLinksTest, app_messages_arrive_in_order) {
    Peer a(io, 1);
    Peer b(io, 2);
    link(a, b);
    const std::string large(PeerTransport::app_message_bytes_max, 'x');

    EXPECT_TRUE(b->send_app_message(a.id(), "one"));
    EXPECT_TRUE(b->send_app_message(a.id(), large));
    EXPECT_FALSE(b->send_app_message(MemberId{9}, "to nobody"));
    await([&] { return a.app_messages.size() == 2; });

    EXPECT_EQ(a.app_messages[0], std::pair(b.id(), std::string("one")));
    EXPECT_EQ(a.app_messages[1].second, large);
    EXPECT_EQ(b.metric("refused_letters_total"), 1);
}

TEST_F(PeerLinksTest, a_lost_peer_is_reported_at_once_and_reconnected) {
    auto a = std::make_unique<Peer>(io, 1);
    Peer b(io, 2);
    link(*a, b);
    const auto address = (*a)->address();
    const ClusterIdentity identity{ClusterId{77}, {a->member(), b.member()}};

    a->vanish();
    await([&] { return b.connected_to.size() == 2; });
    EXPECT_EQ(b.connected_to[1], std::pair(MemberId{1}, false));
    EXPECT_FALSE(b->is_connected(MemberId{1}));

    Peer again(io, 1, {.listen = address});
    again.join(identity);
    await([&] { return b->is_connected(MemberId{1}) && again->is_connected(b.id()); });
}

TEST_F(PeerLinksTest, a_peer_with_a_new_address_is_found_by_its_hello) {
    auto a = std::make_unique<Peer>(io, 1);
    Peer b(io, 2);
    link(*a, b);
    const ClusterIdentity identity{ClusterId{77}, {a->member(), b.member()}};
    a->vanish();
    await([&] { return !b->is_connected(MemberId{1}); });

    Peer moved(io, 1);
    ASSERT_NE(moved->address(), identity.founders[0].address);
    moved.join(identity);

    await([&] { return b->is_connected(MemberId{1}); });
    moved.vanish();
    await([&] { return !b->is_connected(MemberId{1}); });
}

TEST_F(PeerLinksTest, members_reconnect_whichever_of_them_moves) {
    Peer a(io, 1);
    auto b = std::make_unique<Peer>(io, 2);
    link(a, *b);
    const ClusterIdentity identity{ClusterId{77}, {a.member(), b->member()}};
    b->vanish();
    await([&] { return !a->is_connected(MemberId{2}); });

    Peer moved(io, 2);
    moved.join(identity);

    await([&] { return a->is_connected(MemberId{2}) && moved->is_connected(MemberId{1}); });
}

TEST_F(PeerLinksTest, a_member_that_cannot_be_dialled_connects_by_itself_whatever_its_id) {
    const tcp::socket deaf(io, {asio::ip::make_address("127.0.0.1"), 0});
    const auto nowhere = "127.0.0.1:" + std::to_string(deaf.local_endpoint().port());
    for (const std::uint64_t id : {1U, 3U}) {
        Peer reachable(io, 2);
        Peer hidden(io, id, {.address = nowhere});
        link(reachable, hidden);

        EXPECT_TRUE(reachable->send_app_message(hidden.id(), "there"));
        EXPECT_TRUE(hidden->send_app_message(reachable.id(), "back"));
        await([&] { return !hidden.app_messages.empty() && !reachable.app_messages.empty(); });
    }
}

// Without an election timeout, the member with the larger id takes every offer at once.
TEST_F(PeerLinksTest, members_that_dial_each_other_at_once_settle_on_one_link) {
    for (int i = 0; i < 20; ++i) {
        Peer a(io, 1);
        Peer b(io, 2, {.election_timeout = {}});
        link(a, b);

        await([&] {
            a->send_app_message(b.id(), "there");
            b->send_app_message(a.id(), "back");
            return a.app_messages.size() > 50 && b.app_messages.size() > 50;
        });
        for (const auto* peer : {&a, &b}) {
            EXPECT_EQ(peer->metric("links"), 1);
            EXPECT_LE(peer->connected_to.size(), 3U) << "a link is replaced at most once";
        }
    }
}

TEST_F(PeerLinksTest, removed_members_are_disconnected) {
    Peer a(io, 1);
    Peer b(io, 2);
    link(a, b);

    b->set_members({b.member()});

    await([&] { return !a->is_connected(b.id()) && !b->is_connected(a.id()); });
    await([&] { return b.metric("refused_total", "removed") > 0 || a.metric("dials_total") > 3; });
    EXPECT_FALSE(b->is_connected(a.id()));
    await([&] { return !b->waiting().empty(); });
    EXPECT_EQ(b->waiting()[0].id, a.id()) << "it can be added again";
    b->set_members({a.member(), b.member()});
    await([&] { return a->is_connected(b.id()) && b->is_connected(a.id()); });
    EXPECT_TRUE(b->waiting().empty());
}

TEST_F(PeerLinksTest, a_member_that_was_removed_before_a_restart_waits_to_be_added) {
    Peer restarted(io, 1);
    Peer removed(io, 2);
    const ClusterIdentity identity{ClusterId{77}, {restarted.member()}};

    restarted.join(identity);
    removed.join(identity);

    await([&] { return !restarted->waiting().empty(); });
    EXPECT_THAT(restarted->waiting(),
                ElementsAre(Member{removed.id(), removed->address(), MemberRole::spare}));
    EXPECT_TRUE(restarted->newcomers().empty()) << "only an operator adds it";
}

TEST_F(PeerLinksTest, a_peer_that_does_not_read_is_disconnected) {
    Peer a(io, 1, {.queue_bytes_max = std::size_t{1} << 20U});
    Peer b(io, 2);
    link(a, b);
    const auto entry = std::make_shared<const std::string>(std::size_t{600} << 10U, 'x');
    const Message large{
        b.id(),
        Term{3},
        AppendEntries{Index{1}, Term{1}, {}, 1, {{Term{2}, EntryType::command, entry}}}};

    for (int i = 0; i < 4; ++i) a->send(large);

    EXPECT_FALSE(a->is_connected(b.id()));
    EXPECT_EQ(a.metric("queue_overflows_total"), 1);
    EXPECT_EQ(a.connected_to.size(), 1U);  // not from within the call
    await([&] { return a.connected_to.size() >= 3 && a->is_connected(b.id()); });
    EXPECT_EQ(a.connected_to[1], std::pair(b.id(), false));
}

TEST_F(PeerLinksTest, a_member_of_another_cluster_is_refused) {
    Peer a(io, 1);
    Peer b(io, 2);
    const std::vector<Member> members{a.member(), b.member()};

    a.join({ClusterId{77}, members});
    b.join({ClusterId{78}, members});

    await([&] { return b.metric("refused_total", "other_cluster") > 0; });
    EXPECT_FALSE(a->is_connected(b.id()));
}

TEST_F(PeerLinksTest, garbage_is_refused_and_counted) {
    Peer a(io, 1);
    Peer b(io, 2);
    link(a, b);
    std::string version;
    encode_hello({.id = MemberId{9}, .address = "127.0.0.1:1"}, version);
    version[frame_header_bytes + 8] = 2;
    std::string message;
    encode_app_message("before any Hello", message);

    EXPECT_NE(say(a->address(), "GET / HTTP/1.1\r\n\r\n"), "");
    EXPECT_NE(say(a->address(), message), "");
    EXPECT_THAT(say(a->address(), version), HasSubstr("version 2"));

    EXPECT_EQ(a.metric("refused_total", "malformed"), 2);
    EXPECT_EQ(a.metric("refused_total", "version"), 1);
    EXPECT_TRUE(a->is_connected(b.id()));
    EXPECT_EQ(a.connected_to.size(), 1U);
}

TEST_F(PeerLinksTest, a_connection_without_a_hello_times_out) {
    Peer a(io, 1, {.handshake_timeout = std::chrono::milliseconds(50)});
    a.join({ClusterId{77}, {a.member()}});

    say(a->address(), "");

    EXPECT_EQ(a.metric("refused_total", "late"), 1);
}

TEST_F(PeerLinksTest, the_number_of_connections_without_a_hello_is_limited) {
    Peer a(io, 1, {.handshake_timeout = std::chrono::hours(1), .handshakes_max = 3});
    Peer b(io, 2);
    a.join({ClusterId{77}, {a.member(), b.member()}});
    std::deque<tcp::socket> silent;
    const auto port = std::stoi(a->address().substr(a->address().rfind(':') + 1));
    for (int i = 0; i < 10; ++i) {
        silent.emplace_back(io).connect(
            {asio::ip::make_address("127.0.0.1"), static_cast<std::uint16_t>(port)});
    }
    await([&] { return a.metric("refused_total", "too_many") == 7; });

    b.join({ClusterId{77}, {a.member(), b.member()}});

    await([&] { return a->is_connected(b.id()) && b->is_connected(a.id()); });
}

// Returns the Hello of an impostor that claims to be member `b`, from its own address.
std::string claim(const Peer& b, PeerPurpose purpose, std::string address) {
    Hello hello{.purpose = purpose, .id = b.id(), .cluster = ClusterId{77}};
    hello.address = std::move(address);
    std::string bytes;
    encode_hello(hello, bytes);
    return bytes;
}

// Release 0.4.0 asks for a link in this way, takes no offer, and waits to be dialled.
TEST_F(PeerLinksTest, a_member_whose_name_leads_elsewhere_is_dialled_where_it_has_come_from) {
    Peer a(io, 1);
    const tcp::socket deaf(io, {asio::ip::make_address("127.0.0.1"), 0});
    const auto port = deaf.local_endpoint().port();
    tcp::acceptor moved(io, {asio::ip::make_address("127.0.0.2"), port});
    // This counts as a name, and resolves to 127.0.0.1 on every machine.
    const Member old{MemberId{2}, "127.1:" + std::to_string(port), MemberRole::voter};
    a.join({ClusterId{77}, {a.member(), old}});
    std::string hello;
    encode_hello({.purpose = PeerPurpose::link,
                  .id = old.id,
                  .cluster = ClusterId{77},
                  .address = old.address},
                 hello);
    tcp::socket asking(io, {asio::ip::make_address("127.0.0.2"), 0});
    asking.connect({asio::ip::make_address("127.0.0.1"),
                    static_cast<std::uint16_t>(std::stoi(parse_peer_address(a->address())->port))});
    tcp::socket dialled(io);
    moved.async_accept(dialled, [&](const Error& error) {
        if (!error) asio::write(dialled, asio::buffer(hello));
    });

    asio::write(asking, asio::buffer(hello));

    await([&] { return a->is_connected(old.id); });
    EXPECT_TRUE(dialled.is_open());
    EXPECT_THAT(a.connected_to, ElementsAre(std::pair(old.id, true)));
}

TEST_F(PeerLinksTest, without_tls_a_member_must_connect_from_its_address) {
    Peer a(io, 2);
    Peer b(io, 1, {.listen = "127.0.0.2:0"});
    link(a, b);

    EXPECT_NE(say(a->address(), claim(b, PeerPurpose::link, b->address())), "");
    EXPECT_NE(say(a->address(), claim(b, PeerPurpose::link, "127.0.0.1:9")), "");

    EXPECT_EQ(a.metric("refused_total", "certificate"), 2);
    EXPECT_EQ(a.connected_to.size(), 1U) << "the link of the true one stays";
}

// Release 234c154 does not bind to its address when it connects.
TEST_F(PeerLinksTest, any_source_address_can_be_allowed_for_older_releases) {
    Peer a(io, 2);
    Peer b(io, 1, {.listen = "127.0.0.2:0"});
    a.join({ClusterId{77}, {a.member(), b.member()}});
    a->trust_sources(true);
    const auto where = parse_peer_address(a->address());
    tcp::socket old(io);
    old.connect(
        {asio::ip::make_address("127.0.0.1"), static_cast<std::uint16_t>(std::stoi(where->port))});

    asio::write(old, asio::buffer(claim(b, PeerPurpose::link, b->address())));
    await([&] { return a->is_connected(b.id()); });

    EXPECT_TRUE(a->has_unproven()) << "so the cluster goes on with the older format";
    old.close();
    await([&] { return !a->is_connected(b.id()); });
    EXPECT_FALSE(a->has_unproven());
}

TEST_F(PeerLinksTest, an_unknown_member_is_accepted_if_other_members_list_it) {
    Peer late(io, 1);
    Peer b(io, 2);
    link(late, b);
    Peer fresh(io, 3);
    const ClusterIdentity now{ClusterId{77}, {late.member(), b.member(), fresh.member()}};
    b->set_members(now.founders);

    fresh.join(now);

    await([&] { return late->is_connected(fresh.id()) && fresh->is_connected(late.id()); });
    EXPECT_TRUE(late->is_connected(b.id()));
}

TEST_F(PeerLinksTest, a_link_that_violates_the_protocol_is_closed) {
    Peer b(io, 2);
    const Member liar{MemberId{1}, "127.0.0.1:1", MemberRole::voter};
    b.join({ClusterId{77}, {liar, b.member()}});
    Hello hello{.purpose = PeerPurpose::link, .id = liar.id, .cluster = ClusterId{77}};
    hello.address = liar.address;
    std::string bytes;
    encode_hello(hello, bytes);
    encode_message(vote_for(MemberId{5}, b.id()), bytes);  // for another candidate

    say(b->address(), bytes);

    EXPECT_THAT(b.connected_to, ElementsAre(std::pair(liar.id, true), std::pair(liar.id, false)));
    EXPECT_TRUE(b.messages.empty());
    EXPECT_EQ(b.metric("refused_total", "malformed"), 1);
}

TEST_F(PeerLinksTest, three_servers_form_one_cluster_in_any_order) {
    for (const auto order : {std::array{0U, 1U, 2U}, std::array{2U, 0U, 1U}}) {
        std::deque<Peer> peers;
        for (std::uint64_t id : {31U, 12U, 23U}) peers.emplace_back(io, id);
        std::vector<std::string> servers;
        for (auto& peer : peers) servers.push_back(peer->address());
        for (const auto i : order) {
            peers[i].form(servers);
            if (i != order.back()) {
                await([&] { return !peers[i]->state().empty(); });
                EXPECT_EQ(peers[i].metric("forming"), 1);
            }
        }

        await([&] {
            return std::all_of(peers.begin(), peers.end(), [&](auto& peer) {
                return peer.connected_to.size() == 2 && peer.cluster();
            });
        });

        EXPECT_EQ(peers[0].cluster(), peers[1].cluster());
        EXPECT_EQ(peers[0].cluster(), peers[2].cluster());
        EXPECT_EQ(peers[0].cluster()->founders.size(), 3U);
        EXPECT_EQ(peers[0]->state(), "");
        EXPECT_EQ(peers[0].metric("forming"), 0);
    }
}

TEST_F(PeerLinksTest, a_later_server_waits_to_be_added) {
    Peer a(io, 1);
    a.form({a->address()});
    await([&] { return a.cluster().has_value(); });
    Peer late(io, 2);
    late.form({a->address(), late->address()});

    await([&] { return !a->waiting().empty(); });
    EXPECT_EQ(a->waiting()[0].id, late.id());
    EXPECT_EQ(a->waiting()[0].address, late->address());
    EXPECT_EQ(a.metric("waiting"), 1);
    await([&] { return late->state().find("roster servers add") != std::string::npos; });
    EXPECT_FALSE(late.cluster().has_value());

    a->set_members({a.member(), late.member()});

    await([&] { return late.cluster().has_value() && late->is_connected(a.id()); });
    EXPECT_EQ(late.cluster(), a.cluster());
    EXPECT_TRUE(a->waiting().empty());
}

void write_snapshot(const fs::path& directory,
                    const SnapshotMetadata& metadata,
                    std::size_t bytes) {
    fs::create_directories(directory);
    SnapshotFileWriter writer(directory, metadata);
    for (std::size_t i = 0; i < bytes; i += 100'000)
        writer.write(std::string(100'000, char('a' + i % 26)));
    writer.finish();
}

TEST_F(PeerLinksTest, a_snapshot_is_fetched_and_checked) {
    const TemporaryDirectory directory;
    Peer a(io, 1, {.snapshots = directory / "a"});
    Peer b(io, 2, {.snapshots = directory / "b"});
    link(a, b);
    const SnapshotMetadata metadata{
        Index{7}, Term{2}, Index{1}, encode_configuration({a.member(), b.member()})};
    write_snapshot(directory / "a", metadata, 3'000'000);

    std::optional<Result<void>> done;
    b->fetch_snapshot(a.id(), metadata, directory / "fetched", [&](auto result) { done = result; });
    await([&] { return done.has_value(); });

    EXPECT_TRUE(done->has_value()) << done->error().message();
    EXPECT_EQ(File(directory / "fetched", File::Mode::read).read(0, 10'000'000),
              File(snapshot_path(directory / "a", Index{7}), File::Mode::read).read(0, 10'000'000));
    EXPECT_GT(a.metric("snapshot_bytes_sent_total"), 3'000'000);
}

TEST_F(PeerLinksTest, a_missing_snapshot_is_reported) {
    const TemporaryDirectory directory;
    Peer a(io, 1, {.snapshots = directory / "a"});
    Peer b(io, 2);
    link(a, b);

    std::optional<Result<void>> done;
    const SnapshotMetadata metadata{Index{7}, Term{2}, Index{1}, ""};
    b->fetch_snapshot(a.id(), metadata, directory / "fetched", [&](auto result) { done = result; });
    await([&] { return done.has_value(); });

    EXPECT_EQ(done->error(), boost::system::errc::no_such_file_or_directory);
}

}  // namespace
}  // namespace coord
