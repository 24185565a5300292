#include "agent/discovery/dns_updates/names.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::dns_updates {
namespace {

using coord::run_task;
using coord::run_until;

TEST(DynamicName, comes_back_as_it_was) {
    const DynamicName name{"a.dyn",
                           {{1, 60, std::string("\x0A\0\0\xFF", 4), "dhcp.", 1'700'000'000'000},
                            {16, 0x7FFF'FFFF, "\1x", "", 0}}};

    const auto back = decode_dynamic_name(encode(name));

    ASSERT_TRUE(back.value) << back.error;
    EXPECT_EQ(back.value->records, name.records);
}

TEST(DynamicName, that_is_none_is_refused) {
    EXPECT_FALSE(decode_dynamic_name("").value);
    EXPECT_FALSE(decode_dynamic_name("[]").value);
    for (const auto* data : {"0", "0g", "x0", "+1"}) {
        const auto json = std::string(R"({"records":[{"type":1,"ttl":1,"data":")") + data + "\"}]}";
        EXPECT_EQ(decode_dynamic_name(json).error, "data must be hexadecimal digits") << data;
    }
}

TEST(DynamicNames, are_told_as_they_come_and_go) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    coord::Client client(io, {.connect = address_of(core), .resume = {}});
    DynamicNames names(client);
    std::vector<std::shared_ptr<const DynamicPublication>> told;
    names.subscribe([&](const auto& publication) { told.push_back(publication); });
    names.start();
    client.start();
    ASSERT_TRUE(run_until(io, [&] { return told.size() == 1; }));
    EXPECT_TRUE(told[0]->changes.empty());

    const DynamicName name{"a/b.dyn", {{1, 60, "\1\2\3\4"}}};
    const auto path = dynamic_path(name.name);
    ASSERT_TRUE(run_task(io, client.create(path, encode(name), coord::CreateMode::persistent)));
    ASSERT_TRUE(run_until(io, [&] { return told.size() == 2; }));
    ASSERT_EQ(told[1]->changes.size(), 1U);
    EXPECT_EQ(*told[1]->changes[0].after, name);

    ASSERT_TRUE(run_task(io, client.set_data(path, "no name")));
    ASSERT_TRUE(run_until(io, [&] { return told.size() == 3; }));
    EXPECT_EQ(*told[2]->changes[0].before, name);
    EXPECT_FALSE(told[2]->changes[0].after);
    names.stop();
    client.abandon();
}

TEST(DynamicNames, of_a_saved_catalog_last_until_they_are_read) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    coord::Client client(io, {.connect = address_of(core), .resume = {}});
    DynamicNames names(client);
    const DynamicName old{"old", {{1, 60, "\1\2\3\4"}}};
    catalog::SavedCatalog saved;
    saved.dynamic_names = {{old.name, encode(old)}, {"odd", "no name"}};

    const auto restored = names.restore(saved);
    ASSERT_EQ(restored->changes.size(), 1U);
    EXPECT_EQ(*restored->changes[0].after, old);
    ASSERT_EQ(names.all().size(), 1U);
    EXPECT_FALSE(names.exact_at());

    std::vector<std::shared_ptr<const DynamicPublication>> told;
    names.subscribe([&](const auto& publication) { told.push_back(publication); });
    names.start();
    client.start();
    ASSERT_TRUE(run_until(io, [&] { return told.size() == 1; }));
    ASSERT_EQ(told[0]->changes.size(), 1U);
    EXPECT_FALSE(told[0]->changes[0].after);
    names.stop();
    client.abandon();
}

}  // namespace
}  // namespace agent::dns_updates
