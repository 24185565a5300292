#include "coord/server/write_need.hpp"

#include "tests/support/tree_machine.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace coord {
namespace {

constexpr std::size_t limit = std::size_t{1} << 30U;

// The size of every existing znode.
WriteNeed need(OpCode op, const std::string& body, std::size_t each = 0) {
    return need_of(op, body, [=](std::string_view) { return each; });
}

WriteNeed
create(const std::string& path, std::size_t bytes, CreateMode mode = CreateMode::persistent) {
    const std::string data(bytes, 'd');
    return need(
        OpCode::create,
        Machine::create_body({path, data, open_acl_unsafe, static_cast<std::int32_t>(mode), 0}));
}

WriteNeed set(const std::string& path, std::size_t bytes, std::size_t before) {
    const std::string data(bytes, 'd');
    return need(OpCode::set_data, Machine::body_of(SetDataRequest{path, data, -1}), before);
}

struct Write {
    OpCode op{};
    std::string path;
    std::string data = {};
};

std::string multi(const std::vector<Write>& writes) {
    std::string body;
    Encoder out(body);
    for (const auto& [op, path, data] : writes) {
        MultiHeader{op, false, -1}.encode(out);
        if (op == OpCode::create) {
            CreateRequest{path, data, open_acl_unsafe, 0, 0}.encode(out, op);
        } else if (op == OpCode::set_data) {
            SetDataRequest{path, data, -1}.encode(out);
        } else {
            RemoveRequest{path, -1}.encode(out);
        }
    }
    MultiHeader{}.encode(out);
    return body;
}

TEST(WriteNeed, each_purpose_has_more_space_than_the_previous_one) {
    EXPECT_EQ(bytes_max_for(Purpose::data, limit), limit);
    EXPECT_GT(bytes_max_for(Purpose::coordination, limit), limit);
    EXPECT_GT(bytes_max_for(Purpose::registration, limit),
              bytes_max_for(Purpose::coordination, limit));
    EXPECT_GT(bytes_max_for(Purpose::health, limit), bytes_max_for(Purpose::registration, limit));
    EXPECT_LE(bytes_max_for(Purpose::health, limit), limit / 8 * 9);
    EXPECT_GT(bytes_max_for(Purpose::health, 0), std::size_t{15} << 20U) << "in a small store, too";
}

TEST(WriteNeed, keys_and_data_of_other_programs_are_data) {
    for (const auto* path : {"/roster/kv/a",
                             "/roster/imported/web/1@a@b",
                             "/roster/queues/q/item",
                             "/app/a",
                             "/servicesx",
                             "/a"})
        EXPECT_EQ(create(path, 10).purpose, Purpose::data) << path;
    EXPECT_EQ(create("/roster/journal/host1-0000000000", 10).purpose, Purpose::data);
    EXPECT_EQ(set("/roster/kv/a", 10, 1).purpose, Purpose::data);
}

TEST(WriteNeed, locks_and_registrations_rank_higher) {
    for (const auto* path : {"/services/web/1@host1",
                             "/services",
                             "/roster/nodes/host1",
                             "/roster/drained/host1",
                             "/roster/dns/a",
                             "/roster/acl/token"})
        EXPECT_EQ(create(path, 5000).purpose, Purpose::registration) << path;
    for (const auto* path : {"/roster/locks/backup", "/roster/consul/sessions/1", "/roster/ids/a"})
        EXPECT_EQ(create(path, 10).purpose, Purpose::coordination) << path;
    EXPECT_EQ(set("/services/web/1@host1", 500, 100).purpose, Purpose::health);
    EXPECT_EQ(create("/app/lock/a", 10, CreateMode::ephemeral_sequential).purpose,
              Purpose::coordination);
    EXPECT_EQ(create("/app/lock", 0, CreateMode::container).purpose, Purpose::coordination);
    EXPECT_EQ(create("/app/lock/a", 5000, CreateMode::ephemeral).purpose, Purpose::data)
        << "too much for a lock";
}

TEST(WriteNeed, growth_counts_paths_and_data) {
    EXPECT_EQ(create("/a", 10).growth, 12);
    EXPECT_EQ(create("/a", 10, CreateMode::persistent_sequential).growth, 22);
    EXPECT_EQ(set("/a", 10, 5).growth, 7);
    EXPECT_EQ(set("/a", 10, 12).growth, 0);
    EXPECT_LT(set("/a", 0, 12).growth, 0);
    EXPECT_EQ(need(OpCode::remove, Machine::body_of(RemoveRequest{"/a", -1}), 12).growth, -12);
    EXPECT_GT(
        need(OpCode::set_acl, Machine::body_of(SetAclRequest{"/a", open_acl_unsafe, -1})).growth,
        0);
}

TEST(WriteNeed, a_multi_adds_up_growth_and_has_the_lowest_purpose) {
    const auto removing =
        need(OpCode::multi, multi({{OpCode::remove, "/a"}, {OpCode::remove, "/roster/kv/a"}}), 10);
    EXPECT_EQ(removing.growth, -20);
    EXPECT_EQ(removing.purpose, Purpose::health);

    const auto mixed = need(
        OpCode::multi,
        multi({{OpCode::create, "/services/a/1@b", "x"}, {OpCode::create, "/roster/kv/a", "x"}}));
    EXPECT_EQ(mixed.growth, 16 + 13);
    EXPECT_EQ(mixed.purpose, Purpose::data);

    const auto probing = multi({{OpCode::create, "/a"}, {OpCode::remove, "/a"}});
    EXPECT_EQ(need(OpCode::multi, probing).growth, 0) << "only asks whether it exists";
    EXPECT_EQ(need(OpCode::multi, "malformed").growth, 0);
}

TEST(WriteNeed, a_small_key_locked_by_a_session_counts_as_a_lock) {
    const auto locking = [](std::size_t bytes) {
        return need(OpCode::multi,
                    multi({{OpCode::set_data, "/roster/renewals/1"},
                           {OpCode::create, "/roster/consul/lockdelay/leader"},
                           {OpCode::remove, "/roster/consul/lockdelay/leader"},
                           {OpCode::create, "/roster/kv/leader", std::string(bytes, 'v')}}));
    };

    EXPECT_EQ(locking(200).purpose, Purpose::coordination);
    EXPECT_EQ(locking(10'000).purpose, Purpose::data);
}

}  // namespace
}  // namespace coord
