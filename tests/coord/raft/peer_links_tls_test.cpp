// Links between servers with certificates.

#include "tests/support/authority.hpp"
#include "tests/support/linked_peers.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

namespace coord {
namespace {

namespace fs = std::filesystem;
using testing::_;
using testing::Each;
using testing::Pair;

class PeerLinksTls : public PeerLinksTest {
protected:
    // Returns a member with a certificate from `authority` for these names.
    PeerLinksOptions options_with(const tests::Authority& authority,
                                  const tests::Authority& trusted,
                                  const std::string& names,
                                  const std::string& host = "127.0.0.1") {
        const auto folder = directory_ / std::to_string(++count_);
        fs::create_directories(folder);
        const auto issued = authority.issue({.alternative_names = names});
        const auto write = [&](const char* name, const std::string& text) {
            std::ofstream(folder / name) << text;
            return folder / name;
        };
        PeerLinksOptions options;
        options.listen = host + ":0";
        options.tls = TlsOptions{.certificate = write("certificate", issued.pem),
                                 .key = write("key", issued.key_pem),
                                 .authorities = write("authorities", trusted.pem)};
        return options;
    }

    TemporaryDirectory directory_;
    int count_ = 0;
};

TEST_F(PeerLinksTls, members_with_certificates_for_their_addresses_are_linked) {
    const tests::Authority authority;
    Peer a(io, 1, options_with(authority, authority, "IP:127.0.0.1"));
    Peer b(io, 2, options_with(authority, authority, "IP:127.0.0.1"));
    link(a, b);

    const std::string large(PeerTransport::app_message_bytes_max, 'x');
    EXPECT_TRUE(a->send_app_message(b.id(), large));
    await([&] { return b.app_messages.size() == 1; });
    EXPECT_EQ(b.app_messages[0].second, large);
}

TEST_F(PeerLinksTls, a_peer_that_accepts_but_is_silent_is_late_after_the_handshake_timeout) {
    const tests::Authority authority;
    auto options = options_with(authority, authority, "IP:127.0.0.1");
    options.connect_timeout = std::chrono::hours(1);
    options.handshake_timeout = std::chrono::milliseconds(50);
    Peer a(io, 1, options);
    const boost::asio::ip::tcp::acceptor silent(io, {boost::asio::ip::address_v4::loopback(), 0});
    auto other = a.member();
    other.id = MemberId{2};
    other.address = "127.0.0.1:" + std::to_string(silent.local_endpoint().port());

    a.join({ClusterId{77}, {a.member(), other}});

    await([&] { return a.metric("refused_total", "late") > 0; });
    EXPECT_EQ(a.metric("refused_total", "certificate"), 0);
}

TEST_F(PeerLinksTls, a_missing_certificate_or_one_for_another_host_is_refused) {
    const tests::Authority authority;
    const tests::Authority other("Another Authority");
    Peer a(io, 1, options_with(authority, authority, "IP:127.0.0.1"));
    Peer plain(io, 2);
    Peer misnamed(io, 3, options_with(authority, authority, "IP:127.0.0.9"));
    Peer strange(io, 4, options_with(other, authority, "IP:127.0.0.1"));
    const ClusterIdentity identity{
        ClusterId{77}, {a.member(), plain.member(), misnamed.member(), strange.member()}};
    for (auto* peer : {&a, &plain, &misnamed, &strange}) peer->join(identity);

    await([&] { return a.metric("refused_total", "certificate") > 20; });

    for (auto* peer : {&a, &plain, &misnamed, &strange}) EXPECT_TRUE(peer->connected_to.empty());
}

// Otherwise, any server with a certificate of the authority could take over a cluster.
TEST_F(PeerLinksTls, a_certificate_alone_does_not_make_a_member) {
    const tests::Authority authority;
    Peer a(io, 2, options_with(authority, authority, "IP:127.0.0.1"));
    Peer b(io, 1, options_with(authority, authority, "IP:127.0.0.2", "127.0.0.2"));
    const ClusterIdentity identity{ClusterId{77}, {a.member(), b.member()}};
    Peer stranger(io, 1, options_with(authority, authority, "IP:127.0.0.3", "127.0.0.3"));
    Peer unknown(io, 9, options_with(authority, authority, "IP:127.0.0.3", "127.0.0.3"));
    a.join(identity);

    stranger.join(identity);
    unknown.join(identity);
    std::optional<Result<void>> done;
    stranger->fetch_snapshot(
        a.id(), {Index{7}, Term{2}, Index{1}, ""}, directory_ / "x", [&](auto r) { done = r; });

    await([&] { return a.metric("refused_total", "certificate") > 5; });
    EXPECT_TRUE(a.connected_to.empty());
    EXPECT_TRUE(stranger.connected_to.empty());
    EXPECT_EQ(a.metric("snapshot_bytes_sent_total"), 0);
    b.join(identity);
    await([&] { return a->is_connected(b.id()) && b->is_connected(a.id()); });
}

TEST_F(PeerLinksTls, a_member_can_move_to_a_host_of_its_certificate_or_a_listed_one) {
    const tests::Authority authority;
    const Member before{MemberId{1}, "127.0.0.2:9", MemberRole::voter};
    Peer a(io, 2, options_with(authority, authority, "IP:127.0.0.1"));
    Peer moved(io, 1, options_with(authority, authority, "IP:127.0.0.2,IP:127.0.0.3", "127.0.0.3"));
    a.join({ClusterId{77}, {a.member(), before}});
    moved.join({ClusterId{77}, {a.member(), before}});
    await([&] { return a->is_connected(moved.id()) && moved->is_connected(a.id()); });
    moved.vanish();

    Peer renamed(io, 1, options_with(authority, authority, "IP:127.0.0.4", "127.0.0.4"));
    Peer informed(io, 3, options_with(authority, authority, "IP:127.0.0.1"));
    informed.join({ClusterId{77}, {informed.member(), before}}, {renamed->address()});
    renamed.join({ClusterId{77}, {informed.member(), before}});
    await([&] {
        return informed->is_connected(renamed.id()) && renamed->is_connected(informed.id());
    });
}

TEST_F(PeerLinksTls, the_dialling_sides_certificate_is_checked_too) {
    const tests::Authority authority;
    Peer misnamed(io, 1, options_with(authority, authority, "IP:127.0.0.9"));
    Peer b(io, 2, options_with(authority, authority, "IP:127.0.0.1"));
    misnamed.join({ClusterId{77}, {misnamed.member(), b.member()}});
    b.join({ClusterId{77}, {b.member()}});  // it does not dial `a`

    await([&] { return b.metric("refused_total", "certificate") > 0; });

    EXPECT_TRUE(b.connected_to.empty());
}

// If the cluster has its own certificate authority, every host has a certificate from it.
TEST_F(PeerLinksTls, an_agent_or_another_server_cannot_impersonate_a_member) {
    const tests::Authority authority;
    const auto options = [&](const std::string& role, int id) {
        auto made = options_with(authority,
                                 authority,
                                 "IP:127.0.0.1,URI:roster:role:" + role +
                                     ",URI:roster:member:000000000000000" + std::to_string(id));
        made.names_members = true;
        return made;
    };
    Peer a(io, 1, options("server", 1));
    Peer agent(io, 2, options("agent", 2));
    Peer other(io, 3, options("server", 9));
    Peer b(io, 4, options("server", 4));
    const ClusterIdentity identity{ClusterId{77},
                                   {a.member(), agent.member(), other.member(), b.member()}};
    for (auto* peer : {&a, &agent, &other, &b}) peer->join(identity);

    await([&] { return a.metric("refused_total", "certificate") > 5 && !b.connected_to.empty(); });

    // On a busy machine, the link may break for a moment.
    EXPECT_THAT(a.connected_to, Each(Pair(b.id(), _)));
    EXPECT_THAT(b.connected_to, Each(Pair(a.id(), _)));
}

// The key of an authority that is being replaced may have been stolen.
TEST_F(PeerLinksTls, a_member_can_be_refused_by_its_key_or_authority) {
    const tests::Authority authority;
    std::vector<TlsPeer> seen;
    const auto options = [&](int id) {
        auto made = options_with(authority,
                                 authority,
                                 "IP:127.0.0.1,URI:roster:role:server,URI:roster:member:"
                                 "000000000000000" +
                                     std::to_string(id));
        made.names_members = true;
        return made;
    };
    auto careful = options(1);
    careful.accepts = [&](const TlsPeer& peer) {
        seen.push_back(peer);
        return false;
    };
    Peer a(io, 1, careful);
    Peer b(io, 2, options(2));
    for (auto* peer : {&a, &b}) peer->join({ClusterId{77}, {a.member(), b.member()}});

    await([&] { return a.metric("refused_total", "certificate") > 0; });

    EXPECT_TRUE(a.connected_to.empty());
    EXPECT_EQ(seen.front().key.size(), 64U);
    EXPECT_EQ(seen.front().authority.size(), 64U);
    EXPECT_NE(seen.front().authority, seen.front().key);
}

}  // namespace
}  // namespace coord
