#include "agent/status/overview/host_facts.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

constexpr std::uint64_t mib = 1U << 20U;

const HostFacts one_host{.node = "host1",
                         .version = "0.3.0",
                         .uptime_s = 5,
                         .processors = 2,
                         .load_percent = 42,
                         .memory_bytes = 100,
                         .free_memory_bytes = 40,
                         .disks = {{.path = "/", .bytes = 9, .free_bytes = 1, .files = 3}},
                         .clock_ahead_ms = 7};

TEST(HostFacts, reads_what_it_writes) {
    EXPECT_EQ(decode_facts(encode(one_host)).value, one_host);
    EXPECT_FALSE(decode_facts(R"({"load":"high"})").value);
    EXPECT_FALSE(decode_facts(std::string(facts_bytes_max + 1, ' ')).value);
}

TEST(HostFacts, names_the_disk_that_is_full) {
    EXPECT_EQ(describe_full({{"/", 1000 * mib, 500 * mib}, {"/var", 1000 * mib, 0}}),
              "the disk of /var is full");
    EXPECT_EQ(describe_full({{"/", 1000 * mib, 500 * mib}}), "");
}

TEST(HostFacts, reads_this_host) {
    const auto here = read_host(host::linux_disks(), "/tmp");

    EXPECT_GT(here.memory_bytes, mib);
    EXPECT_GE(here.memory_bytes, here.free_memory_bytes);
    EXPECT_GT(here.processors, 0U);
    EXPECT_GT(here.uptime_s, 0);
    ASSERT_FALSE(here.disks.empty());
    EXPECT_EQ(here.disks.front().path, "/tmp");
}

}  // namespace
}  // namespace agent::overview
