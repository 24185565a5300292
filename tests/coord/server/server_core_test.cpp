#include "coord/server/server_core.hpp"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace coord {
namespace {

struct ServerCoreTest : testing::Test {
    ServerCoreTest() {
        options.peer_address = "a:1";
        options.wall_clock_ms = [] { return std::int64_t{1}; };
        core.processor().set_member(MemberId{1});
    }

    void stand(Role role, MemberId leader) {
        standing = {role, Term{3}, leader, true};
        calls.standing_changed(standing);
    }
    // Connects a client that requests a session.
    std::shared_ptr<Conversation> connect() {
        auto client = std::make_shared<Conversation>();
        std::string frame;
        Encoder out(frame);
        ConnectRequest request;
        request.timeout_ms = 10'000;
        request.password = std::string_view("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 16);
        request.encode(out);
        core.processor().take(*client, frame);
        core.end_turn();
        return client;
    }

    ServerOptions options;
    ServerCounters counters;
    Standing standing;
    std::vector<ServerCore::Entry> proposed;
    std::vector<std::pair<MemberId, std::string>> messages;
    int wakes = 0;
    ServerCore::Time now;
    DiskSpace space = DiskSpace::plenty;
    ServerCore core{options,
                    counters,
                    {[] { return MemberId{1}; },
                     [this] { return standing; },
                     [] { return std::vector<MemberStatus>(); },
                     [this] { return space; },
                     [this](const ServerCore::Entry& entry) {
                         proposed.push_back(entry);
                         return true;
                     },
                     [this](MemberId to, std::string message) {
                         // Ignore the messages of FormatUpgrade.
                         if (message.front() != 'F') messages.emplace_back(to, std::move(message));
                         return true;
                     },
                     [this] { ++wakes; },
                     [this] { return now; }}};
    Application calls = core.application();
};

TEST_F(ServerCoreTest, a_leader_proposes_its_clients_writes) {
    stand(Role::leader, MemberId{1});
    const auto client = connect();

    ASSERT_EQ(proposed.size(), 1U);
    EXPECT_TRUE(messages.empty());
    EXPECT_GT(wakes, 0);

    calls.apply(Index{2}, Term{3}, *proposed.front());
    EXPECT_EQ(client->phase, Phase::open);
    EXPECT_FALSE(client->out.empty());
}

TEST_F(ServerCoreTest, the_largest_write_fits_into_a_message) {
    each_limit(options, [](const char*, auto& value, auto, auto most) { value = most; });
    stand(Role::follower, MemberId{2});
    const auto joined = [this] {
        auto client = connect();
        const auto message = decode_server_message(messages.back().second);
        calls.apply(Index{2}, Term{3}, std::get<ForwardedEntry>(*message).entry);
        return client;
    };
    const auto small = joined();
    const auto large = joined();
    const auto take = [this](Conversation& from, OpCode op, std::string_view body) {
        std::string frame;
        Encoder out(frame);
        out.int32(1);
        out.int32(static_cast<std::int32_t>(op));
        core.processor().take(from, frame + std::string(body));
    };
    std::string proof;
    Encoder out(proof);
    out.int32(0);
    out.ustring("digest");
    out.ustring(std::string(options.auth_bytes_max - 64, 'u') + ":password");
    take(*large, OpCode::auth, proof);
    ASSERT_GT(large->command.ids.size(), 0U);

    constexpr std::size_t head_bytes = 8;
    take(*small, OpCode::set_data, std::string(WriteQueue::entry_bytes_max - 200, 'x'));
    take(*large, OpCode::set_data, std::string(options.frame_bytes_max - head_bytes, 'x'));
    core.end_turn();

    EXPECT_EQ(messages.size(), 3U);
    EXPECT_LE(messages.back().second.size(), PeerTransport::app_message_bytes_max);
}

TEST_F(ServerCoreTest, a_follower_forwards_writes_to_the_leader) {
    stand(Role::follower, MemberId{2});
    connect();

    ASSERT_EQ(messages.size(), 1U);
    EXPECT_EQ(messages.front().first, MemberId{2});
    EXPECT_TRUE(proposed.empty());
    const auto message = decode_server_message(messages.front().second);
    ASSERT_TRUE(message);
    EXPECT_EQ(std::get<ForwardedEntry>(*message).term, 3U);
}

TEST_F(ServerCoreTest, the_leader_proposes_forwarded_entries_of_its_term) {
    stand(Role::leader, MemberId{1});
    std::string entry(origin_bytes, '\0');
    write_origin(entry, {2, 77, 1});

    calls.app_message(MemberId{2}, encode_server_message(ForwardedEntry{3, entry}));
    calls.app_message(MemberId{2}, encode_server_message(ForwardedEntry{2, entry}));
    calls.app_message(MemberId{2}, "no message");

    ASSERT_EQ(proposed.size(), 1U);
    EXPECT_EQ(*proposed.front(), entry);
    EXPECT_EQ(counters.messages_malformed.value(), 1U);
}

TEST_F(ServerCoreTest, a_malformed_entry_is_skipped) {
    stand(Role::leader, MemberId{1});
    const auto client = connect();

    for (const auto& bad : {std::string("no entry"), *proposed.front() + "no command"}) {
        calls.apply(Index{2}, Term{3}, bad);
    }
    EXPECT_EQ(core.processor().state().last_zxid(), Zxid{0});
    calls.apply(Index{4}, Term{3}, *proposed.front());

    EXPECT_EQ(counters.entries_malformed.value(), 2U);
    EXPECT_EQ(client->phase, Phase::open);
}

TEST_F(ServerCoreTest, unsupported_versions_are_never_written) {
    core.processor().found_format(99);
    stand(Role::leader, MemberId{1});
    const auto client = connect();

    calls.apply(Index{2}, Term{3}, *proposed.front());

    EXPECT_EQ(client->phase, Phase::open);
}

TEST_F(ServerCoreTest, an_entry_of_a_newer_version_ends_the_process) {
    EXPECT_EXIT(
        calls.apply(Index{2}, Term{3}, "\5 of the future"), testing::ExitedWithCode(1), "newer");
}

// Otherwise, its clients would get replies to other requests.
TEST_F(ServerCoreTest, a_forged_entry_makes_it_abandon_its_writes_in_flight) {
    stand(Role::leader, MemberId{1});
    const auto client = connect();
    std::string_view rest = *proposed.front();
    std::string forged(origin_bytes, '\0');
    write_origin(forged, take_origin(rest).value());

    calls.apply(Index{2}, Term{3}, forged);
    calls.apply(Index{3}, Term{3}, *proposed.front());

    EXPECT_EQ(client->phase, Phase::ending);
    EXPECT_EQ(counters.dropped_unknown_fate.value(), 1U);
    EXPECT_EQ(counters.entries_repeated.value(), 1U);
    const auto next = connect();
    calls.apply(Index{4}, Term{3}, *proposed.back());
    EXPECT_EQ(next->phase, Phase::open);
}

TEST_F(ServerCoreTest, a_leader_gives_the_clients_of_a_silent_server_time_to_move) {
    stand(Role::leader, MemberId{1});
    Command command;
    command.op = OpCode::create_session;
    command.session = SessionId{0x1001};
    command.timeout_ms = 10'000;
    command.password_hash = stored_form(Password{}, 4);
    std::string entry(origin_bytes, '\0');
    write_origin(entry, {2, 77, 1});
    Encoder out(entry);
    encode(out, command);
    calls.apply(Index{1}, Term{3}, entry);
    now += std::chrono::seconds(5);
    calls.app_message(MemberId{2}, encode_server_message(Touches{3, {}}));

    now += std::chrono::seconds(10);
    core.tick();
    EXPECT_EQ(counters.sessions_expired.value(), 0U);

    now += options.tick;
    core.tick();
    EXPECT_EQ(counters.sessions_expired.value(), 1U);
}

TEST_F(ServerCoreTest, a_follower_without_clients_reports_at_every_half_tick) {
    stand(Role::follower, MemberId{2});
    messages.clear();

    for (const int ms : {1001, 999, 1000}) {
        now += std::chrono::milliseconds(ms);
        core.tick();
    }

    const std::pair report{MemberId{2}, encode_server_message(Touches{3, {}})};
    EXPECT_EQ(std::count(messages.begin(), messages.end(), report), 3);
}

TEST_F(ServerCoreTest, a_follower_with_a_full_disk_reports_its_returning_clients) {
    options.leaderless_max = {};
    Password password{};
    password.fill('p');
    Command command;
    command.op = OpCode::create_session;
    command.session = SessionId{0x1001};
    command.password_hash = stored_form(password, 4);
    std::string entry(origin_bytes, '\0');
    write_origin(entry, {2, 77, 1});
    Encoder out(entry);
    encode(out, command);
    standing = {Role::follower, Term{3}, MemberId{2}, false};
    calls.standing_changed(standing);
    calls.apply(Index{1}, Term{2}, entry);
    core.tick();

    const auto ask = [&](const Password& given) {
        auto client = std::make_shared<Conversation>();
        std::string frame;
        Encoder greeting(frame);
        ConnectRequest request;
        request.session = command.session;
        request.password = {given.data(), given.size()};
        request.last_zxid_seen = Zxid{1000};  // the cluster is ahead of this server
        request.encode(greeting);
        core.processor().take(*client, frame);
        EXPECT_EQ(client->phase, Phase::ending);
    };
    ask({});
    EXPECT_TRUE(messages.empty());
    ask(password);

    ASSERT_EQ(messages.size(), 1U);
    EXPECT_EQ(messages.front().first, MemberId{2});
    const auto message = decode_server_message(messages.front().second);
    ASSERT_TRUE(message);
    EXPECT_EQ(std::get<Touches>(*message).sessions, std::vector{command.session});
}

// Release 234c154 stores the password itself, and ca9e83e its hash. Both compare the stored octets.
TEST_F(ServerCoreTest, sessions_of_earlier_releases_can_be_resumed_in_every_format) {
    SessionId session{0x1001};
    Password password{};
    password.fill('p');
    auto write = [&, sequence = 0U](std::int32_t version, OpCode op, PasswordHash hash) mutable {
        Command command;
        command.op = op;
        command.session = session;
        command.timeout_ms = 10'000;
        command.password_hash = hash;
        std::string entry(origin_bytes, '\0');
        write_origin(entry, {2, 77, ++sequence}, version);
        Encoder out(entry);
        encode(out, command);
        calls.apply(Index{sequence}, Term{3}, entry);
    };
    const auto is_open = [&](const Password& given) {
        auto client = std::make_shared<Conversation>();
        std::string frame;
        Encoder out(frame);
        ConnectRequest request;
        request.timeout_ms = 10'000;
        request.session = session;
        request.password = {given.data(), given.size()};
        request.encode(out);
        core.processor().take(*client, frame);
        core.end_turn();
        if (client->phase == Phase::joining) calls.apply(Index{9}, Term{3}, *proposed.back());
        return client->phase == Phase::open;
    };
    stand(Role::leader, MemberId{1});

    for (const auto version : {2, 3}) {
        write(2, OpCode::create_session, stored_form(password, version));
        EXPECT_TRUE(is_open(password)) << version;
        auto wrong = password;
        wrong.back() = 'q';
        EXPECT_FALSE(is_open(wrong)) << version;
        session = SessionId{static_cast<std::int64_t>(session) + 1};
    }
    write(2, OpCode::create_session, stored_form(password, 2));
    write(4, OpCode::publish_members, {});
    EXPECT_TRUE(is_open(password));
    EXPECT_FALSE(is_open(core.processor().state().find_session(session)->password_hash.octets))
        << "it was sealed when its client came back";
}

TEST_F(ServerCoreTest, a_new_link_to_the_leader_retransmits_all_writes_in_flight) {
    stand(Role::follower, MemberId{2});
    connect();

    calls.link_changed(MemberId{3}, true);
    calls.link_changed(MemberId{2}, false);
    core.end_turn();
    EXPECT_EQ(messages.size(), 1U);

    calls.link_changed(MemberId{2}, true);
    core.end_turn();
    EXPECT_EQ(messages.size(), 2U);
    EXPECT_EQ(messages.front(), messages.back());
}

TEST_F(ServerCoreTest, a_full_disk_refuses_writes_but_not_the_end_of_a_session) {
    stand(Role::leader, MemberId{1});
    const auto client = connect();
    calls.apply(Index{2}, Term{3}, *proposed.front());
    space = DiskSpace::none;
    calls.disk_space_changed();

    std::string frame;
    Encoder out(frame);
    encode(out, RequestHeader{1, OpCode::remove});
    RemoveRequest{"/a"}.encode(out);
    core.processor().take(*client, frame);
    core.end_turn();

    EXPECT_EQ(counters.writes_refused.value(), 1U);
    EXPECT_EQ(proposed.size(), 1U);

    space = DiskSpace::low;
    calls.disk_space_changed();
    core.processor().take(*client, frame);
    core.end_turn();
    ASSERT_EQ(proposed.size(), 2U) << "removing needs little";
    calls.apply(Index{3}, Term{3}, *proposed.back());

    space = DiskSpace::none;
    calls.disk_space_changed();
    frame.clear();
    encode(out, RequestHeader{2, OpCode::close_session});
    core.processor().take(*client, frame);
    core.end_turn();
    EXPECT_EQ(proposed.size(), 3U);
}

TEST_F(ServerCoreTest, a_snapshots_state_replaces_the_present_one) {
    stand(Role::leader, MemberId{1});
    const auto client = connect();
    const auto entry = proposed.front();
    calls.apply(Index{2}, Term{3}, *entry);
    std::vector<std::string> chunks(1);
    const auto slices = calls.cut_snapshot();
    while (slices(chunks.back(), 100)) chunks.emplace_back();
    ServerOptions other_options = options;
    ServerCounters other_counters;
    ServerCore other(other_options,
                     other_counters,
                     {[] { return MemberId{2}; },
                      [this] { return standing; },
                      [] { return std::vector<MemberStatus>(); },
                      [] { return DiskSpace::plenty; },
                      [](const ServerCore::Entry&) { return false; },
                      [](MemberId, const std::string&) { return false; },
                      [] {},
                      [] { return ServerCore::Time(); }});
    other.processor().set_member(MemberId{2});

    const auto swap = other.application().build([&, i = 0U](std::string& chunk) mutable {
        if (i == chunks.size()) return false;
        chunk = chunks.at(i++);
        return true;
    });
    ASSERT_TRUE(swap.has_value());
    swap.value()();

    EXPECT_EQ(other.processor().state().last_zxid(), core.processor().state().last_zxid());
    EXPECT_EQ(other.processor().tracker().size(), 1U);
}

}  // namespace
}  // namespace coord
