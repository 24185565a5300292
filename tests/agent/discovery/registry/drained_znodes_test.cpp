#include "agent/discovery/registry/drained_znodes.hpp"

#include "agent/discovery/registry/recent_drains.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace agent::registry {
namespace {

using coord::Errc;
using coord::run_task;

class DrainedZnodes : public testing::Test {
protected:
    DrainedZnodes() {
        client.start();
        EXPECT_TRUE(
            coord::run_until(io, [&] { return client.state() == coord::SessionState::connected; }));
    }
    ~DrainedZnodes() override { client.abandon(); }

    static coord::ClientOptions options_of(const coord::RunningCore& running) {
        coord::ClientOptions options;
        options.connect = address_of(running);
        return options;
    }
    Verdict change(std::function<void(Drained&)> edit) {
        return run_task(io, change_drains(client, path, known, std::move(edit)));
    }
    Verdict set(const std::string& id, std::optional<Drain> drain) {
        return change([&](auto& drained) { drained.set(id, drain); });
    }
    bool add(const std::string& id,
             const std::optional<Drain>& drain,
             std::size_t bytes_max = recent_bytes_max) {
        return run_task(io, add_recent_drain(client, path, encode_recent(id, drain), bytes_max));
    }
    std::optional<std::string> content(const std::string& znode) {
        auto found = run_task(io, client.get_data(znode));
        return found ? std::optional(found->data) : std::nullopt;
    }
    Drained list() { return decode_drained(content(path).value_or("{}")).value.value(); }

    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    coord::Client client{io, options_of(core)};
    const std::string path = drained_path("host1");
    KnownDrains known;
};

TEST_F(DrainedZnodes, exist_while_something_is_drained) {
    EXPECT_FALSE(set("web", std::nullopt));
    EXPECT_EQ(content(path), std::nullopt);

    EXPECT_FALSE(set("web", Drain{"disk"}));
    EXPECT_EQ(content(path), R"({"services":{"web":{"reason":"disk"}}})");
    EXPECT_FALSE(set("web", std::nullopt));
    EXPECT_EQ(content(path), std::nullopt);
}

TEST_F(DrainedZnodes, are_one_list_after_the_next_change_of_the_list) {
    EXPECT_FALSE(add("web", Drain{})) << "there is no list yet";
    ASSERT_FALSE(change([](auto& drained) { drained.services = {{"a", {}}, {"b", {}}}; }));
    const auto before = content(path);

    EXPECT_TRUE(add("web", Drain{}));
    EXPECT_TRUE(add("a", std::nullopt));
    EXPECT_EQ(content(path), before);
    EXPECT_EQ(content(recent_path(path)), encode_recent("web", Drain{}) + "\n{\"a\":null}\n");

    ASSERT_FALSE(set("db", Drain{}));
    EXPECT_EQ(list(), (Drained{.host = {}, .services = {{"b", {}}, {"db", {}}, {"web", {}}}}));
    EXPECT_EQ(content(recent_path(path)), std::nullopt);
}

TEST_F(DrainedZnodes, are_both_gone_when_the_last_drain_ends) {
    ASSERT_FALSE(set("a", Drain{}));
    EXPECT_TRUE(add("a", std::nullopt));

    ASSERT_FALSE(change([](auto&) {}));

    EXPECT_EQ(content(path), std::nullopt);
    EXPECT_EQ(content(recent_path(path)), std::nullopt);
}

TEST_F(DrainedZnodes, have_limits) {
    ASSERT_FALSE(set("a", Drain{}));
    const auto bytes = encode_recent("b", Drain{}).size() + 1;
    EXPECT_FALSE(add("b", Drain{}, bytes - 1));
    EXPECT_TRUE(add("b", Drain{}, bytes));
    EXPECT_FALSE(add("c", Drain{}, bytes));

    const auto refused = change([](auto& drained) {
        for (int i = 0; i < 600; ++i)
            drained.set(std::to_string(i), Drain{std::string(reason_bytes_max, 'x')});
    });
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->kind, Rejection::Kind::limit);
    EXPECT_EQ(list(), (Drained{.host = {}, .services = {{"a", {}}}}));
    EXPECT_NE(content(recent_path(path)), std::nullopt);
}

TEST_F(DrainedZnodes, lose_nothing_that_several_agents_write_at_once) {
    ASSERT_FALSE(set("first", Drain{}));
    constexpr int each = 20;
    int left = 2 * each;
    KnownDrains known_elsewhere;
    for (int i = 0; i < each; ++i) {
        coord::spawn(io, "changes the list", [&, i]() -> coord::Task<void> {
            const auto edit = [i](auto& drained) {
                drained.set("list" + std::to_string(i), Drain{});
            };
            EXPECT_FALSE(co_await change_drains(client, path, known_elsewhere, edit));
            --left;
        });
        coord::spawn(io, "adds a change", [&, i]() -> coord::Task<void> {
            const auto line = encode_recent("recent" + std::to_string(i), Drain{});
            EXPECT_TRUE(co_await add_recent_drain(client, path, line, recent_bytes_max));
            --left;
        });
    }
    ASSERT_TRUE(coord::run_until(io, [&] { return left == 0; }));

    ASSERT_FALSE(change([](auto&) {}));
    EXPECT_EQ(list().services.size(), 1U + 2 * each);
}

// As release 0.2.0 changes a list: see ca9e83e, agent/discovery/registry/drains.cpp.
coord::Task<coord::Error>
change_in_0_2_0(coord::Client& client, std::string path, std::function<void(Drained&)> edit) {
    const auto found = co_await client.get_data(path);
    auto drained = found ? decode_drained(found->data).value.value_or(Drained{}) : Drained{};
    edit(drained);
    auto content = drained.empty() ? "" : encode(drained);
    if (content == (found ? found->data : "")) co_return coord::Error{};
    if (found && content.empty()) {
        const auto removed = co_await client.remove(path, found->stat.version);
        co_return removed ? coord::Error{} : removed.error();
    }
    if (found) {
        const auto set = co_await client.set_data(path, std::move(content), found->stat.version);
        co_return set ? coord::Error{} : set.error();
    }
    const auto parent = co_await client.ensure_path(std::string(drained_root));
    if (!parent) co_return parent.error();
    const auto made =
        co_await client.create(path, std::move(content), coord::CreateMode::persistent);
    co_return made ? coord::Error{} : made.error();
}

TEST_F(DrainedZnodes, are_shared_with_agents_of_release_0_2_0) {
    const auto old_sets = [&](const std::string& id, std::optional<Drain> drain) {
        return run_task(
            io, change_in_0_2_0(client, path, [&](auto& drained) { drained.set(id, drain); }));
    };
    EXPECT_FALSE(old_sets("old", Drain{}));
    EXPECT_TRUE(add("new", Drain{}));
    EXPECT_FALSE(old_sets("old2", Drain{}));
    ASSERT_FALSE(change([](auto&) {}));
    EXPECT_EQ(list(), (Drained{.host = {}, .services = {{"new", {}}, {"old", {}}, {"old2", {}}}}));

    EXPECT_FALSE(old_sets("new", std::nullopt));
    EXPECT_FALSE(old_sets("old2", std::nullopt));
    EXPECT_TRUE(add("new", Drain{}));
    EXPECT_EQ(old_sets("old", std::nullopt), Errc::not_empty) << "it says: try again";
    ASSERT_FALSE(change([](auto&) {}));
    EXPECT_FALSE(old_sets("old", std::nullopt));
    EXPECT_EQ(list(), (Drained{.host = {}, .services = {{"new", {}}}}));
    EXPECT_FALSE(old_sets("new", std::nullopt));
    EXPECT_EQ(content(path), std::nullopt);
}

}  // namespace
}  // namespace agent::registry
