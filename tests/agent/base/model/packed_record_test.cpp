#include "agent/base/model/packed_record.hpp"

#include "coord/base/encoding.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <limits>
#include <openssl/sha.h>
#include <string>

namespace agent {
namespace {

using std::chrono::milliseconds;

CheckDefinition full_definition() {
    CheckDefinition check;
    check.id = "c";
    check.name = "check";
    check.notes = "of the front page";
    check.service_id = "web-1";
    check.kind = CheckKind::script;
    check.http = "http://10.0.0.1:8080/health";
    check.method = "POST";
    check.header = {{"X-A", "1"}, {"X-A", "2"}};
    check.body = std::string("\0\xff", 2);
    check.expected_status = {200, 404, -1};
    check.body_match = "ok.*";
    check.disable_redirects = true;
    check.tls_skip_verify = true;
    check.tls_server_name = "web.example.com";
    check.tcp = "10.0.0.1:80";
    check.tcp_use_tls = true;
    check.args = {"/bin/check", ""};
    check.ttl = milliseconds(1);
    check.interval = milliseconds(127);
    check.timeout = milliseconds(128);
    check.start_period = milliseconds::max();
    check.success_before_passing = 3;
    check.failures_before_warning = 4;
    check.failures_before_critical = std::numeric_limits<int>::min();
    check.initial_status = Health::warning;
    check.deregister_critical_after = milliseconds(-1);
    check.output_bytes_max = std::numeric_limits<std::size_t>::max();
    return check;
}

std::string digest_of(std::string_view octets) {
    std::string digest(SHA256_DIGEST_LENGTH, '\0');
    SHA256(reinterpret_cast<const unsigned char*>(octets.data()),
           octets.size(),
           reinterpret_cast<unsigned char*>(digest.data()));
    return digest;
}

// Nothing in it is what it is by default.
InstanceRecord full_record() {
    InstanceRecord record;
    record.service.id = "web-1";
    record.service.name = "web";
    record.service.address = "10.0.0.1";
    record.service.port = 65'535;
    record.service.tags = {"primary", "", "v1"};
    record.service.meta = {{"", "empty"}, {"version", std::string(300, 'v')}};
    record.service.tagged_addresses = {{"admin", {"10.0.0.2", 9090}}, {"lan", {"", 1}}};
    record.service.weights = {10, 65'535};
    record.service.enable_tag_override = true;
    record.service.zone = "a";
    record.service.region = "eu";
    record.service.ports = {{"http", 80, true}, {"", 0, false}};
    record.service.socket_path = "/run/web.sock";
    record.service.unit = "web.service";
    record.node = "host1";
    record.node_address = "10.0.0.9";
    record.datacenter = "dc1";
    record.registered_ms = 1'700'000'000'000;
    record.checks = {{full_definition(), {Health::warning, "slow\nvery"}}, {}};
    record.drain = Drain{.reason = "disk", .until_ms = 1'769'000'000'000, .now = true};
    record.external = true;
    record.dns = DnsOrigin{"key.", std::numeric_limits<std::int64_t>::max(), true};
    return record;
}

TEST(PackedRecord, gives_back_all_that_a_record_says) {
    const auto record = full_record();

    EXPECT_EQ(PackedRecord(record).unpack(), record);
    EXPECT_EQ(PackedRecord(InstanceRecord()).unpack(), InstanceRecord());
}

TEST(PackedRecord, is_read_back_from_its_octets) {
    const PackedRecord packed(full_record(), "other");
    const auto read = PackedRecord::parse(packed.octets());

    ASSERT_TRUE(read);
    EXPECT_EQ(read->unpack(), full_record());
    EXPECT_EQ(read->znode(), "other");
    EXPECT_TRUE(PackedRecord::parse(PackedRecord(InstanceRecord()).octets()));
}

TEST(PackedRecord, keeps_the_members_of_a_check_that_are_younger_than_the_format) {
    auto record = full_record();
    record.checks.front().definition.h2ping_use_tls = false;
    record.checks.emplace_back().definition.docker_container_id = "box";
    const PackedRecord packed(record);
    const auto octets = packed.octets();

    EXPECT_EQ(PackedRecord::parse(octets).value_or(PackedRecord(InstanceRecord())).unpack(),
              record);
    for (std::size_t size = 0; size < octets.size(); ++size)
        EXPECT_FALSE(PackedRecord::parse(octets.substr(0, size))) << size;
}

TEST(PackedRecord, is_not_read_from_damaged_octets) {
    const PackedRecord packed(full_record());
    const std::string octets(packed.octets());

    EXPECT_FALSE(PackedRecord::parse(octets + "x"));
    for (std::size_t size = 0; size < octets.size(); ++size)
        EXPECT_FALSE(PackedRecord::parse(octets.substr(0, size))) << size;
    for (std::size_t i = 0; i < octets.size(); ++i) {  // Must not read beyond the end.
        auto damaged = octets;
        damaged[i] = static_cast<char>(damaged[i] ^ '\x81');
        if (const auto read = PackedRecord::parse(damaged)) static_cast<void>(read->unpack());
    }
}

// If this fails, agents would misread what others have saved: raise packed_format, and write the new
// number and digest into the file.
TEST(PackedRecord, has_the_format_that_its_number_says) {
    const auto tests = std::filesystem::path(__FILE__).parent_path() / "../../..";
    std::ifstream in(tests / "golden" / "packed_record.txt");
    int format = 0;
    std::string digest;
    in >> format >> digest;

    EXPECT_EQ(packed_format, format);
    EXPECT_EQ(coord::to_hex(digest_of(PackedRecord(full_record()).octets())), digest);
}

TEST(PackedRecord, gives_each_part_by_itself) {
    const auto record = full_record();
    const PackedRecord packed(record);

    EXPECT_EQ(packed.id(), "web-1");
    EXPECT_EQ(packed.node(), "host1");
    EXPECT_EQ(packed.service(), "web");
    EXPECT_EQ(packed.address(), "10.0.0.1");
    EXPECT_EQ(packed.zone(), "a");
    EXPECT_EQ(packed.node_address(), "10.0.0.9");
    EXPECT_EQ(packed.datacenter(), "dc1");
    EXPECT_EQ(packed.port(), 65'535);
    EXPECT_EQ(packed.weights(), (Weights{10, 65'535}));
    EXPECT_TRUE(packed.external());
    EXPECT_EQ(packed.tags(), (std::vector<std::string_view>{"primary", "", "v1"}));
    EXPECT_EQ(packed.meta(), record.service.meta);
    EXPECT_EQ(packed.tagged_addresses(), record.service.tagged_addresses);
    EXPECT_EQ(packed.dns(), record.dns);
    EXPECT_EQ(packed.drain(), record.drain);
    EXPECT_EQ(packed.checks(), record.checks);
}

TEST(PackedRecord, finds_a_part_whatever_others_there_are) {
    for (unsigned others = 0; others < 32; ++others) {
        auto record = full_record();
        if ((others & 1U) == 0) record.service.tags = {};
        if ((others & 2U) == 0) record.service.meta = {};
        if ((others & 4U) == 0) record.service.tagged_addresses = {};
        if ((others & 8U) == 0) record.dns = {};
        if ((others & 16U) == 0) record.drain.reset();

        EXPECT_EQ(PackedRecord(record).unpack(), record) << others;
    }
}

TEST(PackedRecord, has_the_worst_health_of_its_checks) {
    InstanceRecord record;
    EXPECT_EQ(PackedRecord(record).health(), Health::passing);

    record.checks = {{{}, {Health::warning, ""}}, {{}, {Health::passing, ""}}};
    EXPECT_EQ(PackedRecord(record).health(), Health::warning);

    record.drain = Drain{};
    EXPECT_EQ(PackedRecord(record).health(), Health::critical);
}

TEST(PackedRecord, knows_its_znode) {
    InstanceRecord record;
    record.service.id = "a";
    record.node = "host1";
    EXPECT_EQ(PackedRecord(record).znode(), "a@host1");
    EXPECT_EQ(PackedRecord(record, "8f2c").znode(), "8f2c") << "of another program";

    record.service.id = "a/b@c";
    const PackedRecord escaped(record);
    EXPECT_EQ(escaped.znode(), instance_name("a/b@c", "host1"));
    EXPECT_EQ(escaped.id(), "a/b@c");
    EXPECT_EQ(escaped.node(), "host1");
}

TEST(PackedRecord, shares_its_octets_with_its_copies) {
    const PackedRecord packed(full_record());
    const auto copy = packed;

    EXPECT_TRUE(copy.is_same(packed));
    EXPECT_EQ(copy.id().data(), packed.id().data());
    EXPECT_FALSE(packed.is_same(PackedRecord(full_record())));
    EXPECT_EQ(sizeof(PackedRecord), sizeof(void*)) << "all else is shared";
}

}  // namespace
}  // namespace agent
