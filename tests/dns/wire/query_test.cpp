#include "dns/wire/query.hpp"

#include "tests/support/dns_messages.hpp"
#include "tests/support/seed.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <sys/mman.h>
#include <unistd.h>

namespace dns {
namespace {

using std::string_literals::operator""s;

QueryFault fault_of(const support::Message& message) {
    Query query;
    return parse_query(message.bytes, query);
}

TEST(Query, is_parsed_with_its_question_and_edns) {
    const auto message =
        support::question("Web.service.roster.internal", rr::srv).with_opt(1232, 0x8000);
    Query query;

    ASSERT_EQ(parse_query(message.bytes, query), QueryFault::none);

    EXPECT_EQ(format_name(query.name.whole()), "web.service.roster.internal.");
    EXPECT_EQ(query.type, rr::srv);
    EXPECT_EQ(query.klass, class_in);
    EXPECT_EQ(query.question_end, message.bytes.size() - 11);
    EXPECT_TRUE(query.edns.present);
    EXPECT_TRUE(query.edns.dnssec_ok);
    EXPECT_EQ(query.edns.payload, 1232);
}

TEST(Query, does_not_keep_the_edns_of_the_previous_one) {
    Query query;
    ASSERT_EQ(parse_query(support::question("a", 1).with_opt(4096).bytes, query), QueryFault::none);

    ASSERT_EQ(parse_query(support::question("a", 1).bytes, query), QueryFault::none);

    EXPECT_FALSE(query.edns.present);
}

TEST(Query, can_be_too_short_or_a_response) {
    auto response = support::question("a", 1);
    response.bytes[2] |= 0x80;
    auto garbled_response = support::Message{{0, 0, 0xFF, 0xFF, 9, 9, 9, 9, 9, 9, 9, 9}};

    EXPECT_EQ(fault_of(support::Message{std::vector<std::uint8_t>(11)}), QueryFault::too_short);
    EXPECT_EQ(fault_of(support::Message{}), QueryFault::too_short);
    EXPECT_EQ(fault_of(response), QueryFault::response);
    EXPECT_EQ(fault_of(garbled_response), QueryFault::response);
}

TEST(Query, is_not_implemented_with_any_other_opcode) {
    for (unsigned opcode = 1; opcode < 16; ++opcode) {
        auto message = support::Message{std::vector<std::uint8_t>(12)};
        message.bytes[2] = static_cast<std::uint8_t>(opcode << 3U | 7U);
        EXPECT_EQ(fault_of(message), QueryFault::not_implemented) << opcode;
    }
}

TEST(Query, can_have_meaningless_flags) {
    auto message = support::question("a", 1);
    message.bytes[2] |= 0x07;  // AA TC RD
    message.bytes[3] = 0xFF;   // RA Z AD CD RCODE

    EXPECT_EQ(fault_of(message), QueryFault::none);
}

TEST(Query, must_have_exactly_one_question) {
    for (const int count : {0, 2, 255}) {
        auto message = support::question("a", 1);
        message.bytes[5] = static_cast<std::uint8_t>(count);
        EXPECT_EQ(fault_of(message), QueryFault::format_error) << count;
    }
}

TEST(Query, is_a_format_error_if_truncated_in_the_question_or_opt) {
    const auto whole = support::question("web.service", 1).with_opt(4096, 0, "\0\12\0\10abcdefgh"s);
    for (std::size_t size = 12; size < whole.bytes.size(); ++size) {
        EXPECT_EQ(fault_of({{whole.bytes.begin(), whole.bytes.begin() + static_cast<int>(size)}}),
                  QueryFault::format_error)
            << size;
    }
}

TEST(Query, can_have_the_clients_serial_for_ixfr) {
    const auto has_serial = [](std::uint16_t type, std::size_t bytes, int count = 1) {
        auto ixfr = support::question("a", rr::ixfr);
        for (int i = 0; i < count; ++i) {
            ixfr.add_record(8, "\300\14", type, 1, 0, std::string(bytes, '\0'));
        }
        Query query;
        EXPECT_EQ(parse_query(ixfr.bytes, query), QueryFault::none);
        return query.has_serial;
    };

    EXPECT_TRUE(has_serial(rr::soa, 22));
    EXPECT_FALSE(has_serial(rr::soa, 22, 0));
    EXPECT_FALSE(has_serial(rr::soa, 22, 2)) << "which?";
    EXPECT_FALSE(has_serial(rr::soa, 21));
    EXPECT_FALSE(has_serial(rr::ns, 22));
}

TEST(Query, must_not_have_answer_or_authority_records_except_for_ixfr) {
    auto answered = support::question("a", 1);
    answered.add_record(6, "\0"s, rr::a, 1, 0, "\1\2\3\4");
    auto authority = support::question("a", 1);
    authority.add_record(8, "\0"s, rr::soa, 1, 0, "");
    auto ixfr = support::question("a", rr::ixfr);
    ixfr.add_record(8, "\300\14", rr::soa, 1, 0, "");

    EXPECT_EQ(fault_of(answered), QueryFault::format_error);
    EXPECT_EQ(fault_of(authority), QueryFault::format_error);
    EXPECT_EQ(fault_of(ixfr), QueryFault::none);
}

TEST(Query, must_have_opt_once_at_the_root_in_the_additional_section) {
    auto elsewhere = support::question("a", rr::ixfr);
    elsewhere.add_record(8, "\0"s, rr::opt, 512, 0, "");
    auto owned = support::question("a", 1);
    owned.add_record(10, "\1a\0"s, rr::opt, 512, 0, "");
    auto pointed = support::question("a", 1);
    pointed.add_record(
        10, "\300\16"s, rr::opt, 512, 0, "");  // a pointer to the root instead of the root

    EXPECT_EQ(fault_of(support::question("a", 1).with_opt(512).with_opt(512)),
              QueryFault::format_error);
    EXPECT_EQ(fault_of(elsewhere), QueryFault::format_error);
    EXPECT_EQ(fault_of(owned), QueryFault::format_error);
    EXPECT_EQ(fault_of(pointed), QueryFault::format_error);
}

TEST(Query, is_a_format_error_if_options_overrun) {
    for (const auto& options : {"\0\12\0\1"s, "\0\12\0"s, "\0"s, "\0\12\377\377abc"s}) {
        EXPECT_EQ(fault_of(support::question("a", 1).with_opt(512, 0, options)),
                  QueryFault::format_error);
    }
}

TEST(Query, can_have_unknown_options) {
    EXPECT_EQ(fault_of(support::question("a", 1).with_opt(512, 0, "\0\144\0\3abc\377\377\0\0"s)),
              QueryFault::none);
}

TEST(Query, is_a_bad_version_even_with_malformed_options) {
    constexpr std::uint32_t version1 = 1U << 16U;

    EXPECT_EQ(fault_of(support::question("a", 1).with_opt(512, version1)), QueryFault::bad_version);
    EXPECT_EQ(fault_of(support::question("a", 1).with_opt(512, version1, "\0"s)),
              QueryFault::bad_version);
}

TEST(Query, can_have_other_additional_records_and_trailing_octets) {
    auto message = support::question("a", 1);
    message.add_record(10, "\1k\300\14"s, 250, 255, 0, "abc");
    message.bytes.insert(message.bytes.end(), {1, 2, 3});

    EXPECT_EQ(fault_of(message), QueryFault::none);
}

TEST(Query, has_a_bad_option_if_the_cookies_length_is_invalid) {
    const auto fault_with = [](std::size_t size) {
        const auto option = "\0\12\0"s + static_cast<char>(size) + std::string(size, 'c');
        return fault_of(support::question("a", 1).with_opt(512, 0, option));
    };
    for (const std::size_t good : {8U, 16U, 17U, 24U, 40U}) {
        EXPECT_EQ(fault_with(good), QueryFault::none) << good;
    }
    for (const std::size_t bad : {0U, 1U, 7U, 9U, 15U, 41U}) {
        EXPECT_EQ(fault_with(bad), QueryFault::bad_option) << bad;
    }
}

TEST(Query, has_the_first_cookie_and_the_requested_options) {
    Query query;
    const auto options = "\0\12\0\30abcdefghABCDEFGHIJKLMNOP"s + "\0\12\0\10xxxxxxxx"s +
                         "\0\3\0\0"s + "\0\13\0\0"s + "\0\14\0\2\0\0"s;

    ASSERT_EQ(parse_query(support::question("a", 1).with_opt(512, 0, options).bytes, query),
              QueryFault::none);

    EXPECT_TRUE(query.edns.has_cookie);
    EXPECT_TRUE(query.edns.has_server_cookie);
    EXPECT_EQ(text(query.edns.cookie), "abcdefghABCDEFGHIJKLMNOP");
    EXPECT_TRUE(query.edns.wants_identity);
    EXPECT_TRUE(query.edns.wants_keepalive);
    EXPECT_TRUE(query.edns.wants_padding);
}

TEST(Query, does_not_need_a_question_to_get_a_cookie) {
    support::Message message{{0x12, 0x34, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}};
    message.with_opt(512, 0, "\0\12\0\10abcdefgh"s);
    Query query;

    ASSERT_EQ(parse_query(message.bytes, query), QueryFault::none);

    EXPECT_FALSE(query.has_question);
    EXPECT_EQ(query.question_end, header_bytes);
}

TEST(Query, must_have_a_valid_tsig_as_last_record) {
    const auto signed_with = [](unsigned klass, std::uint32_t ttl) {
        return support::question("a", 1).add_record(10, "\1k\0"s, rr::tsig, klass, ttl, "abc");
    };
    auto twice = signed_with(class_any, 0);
    twice.add_record(10, "\1k\0"s, rr::tsig, class_any, 0, "abc");

    EXPECT_EQ(fault_of(signed_with(class_any, 0)), QueryFault::none);
    EXPECT_EQ(fault_of(signed_with(class_in, 0)), QueryFault::format_error);
    EXPECT_EQ(fault_of(signed_with(class_any, 1)), QueryFault::format_error);
    EXPECT_EQ(fault_of(signed_with(class_any, 0).with_opt(512)), QueryFault::format_error);
    EXPECT_EQ(fault_of(twice), QueryFault::format_error);
}

// This message costs other servers 80 to 150 ms: the owner of each of its 4,094 records is a chain
// of 8,000 pointers. Reading beyond its first page would crash the test.
TEST(Query, is_a_format_error_if_the_header_counts_too_many_records) {
    constexpr std::size_t size = 65'535;
    const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
    const std::size_t mapped = 64 * 1024 / page * page;
    auto* memory = static_cast<std::uint8_t*>(
        ::mmap(nullptr, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    ASSERT_NE(memory, MAP_FAILED);
    const auto head = support::question("a", 1).bytes;
    std::copy(head.begin(), head.end(), memory);
    std::size_t at = head.size();
    for (; at + 2 <= 16'000; at += 2) {  // Each pointer leads to the previous one.
        const std::size_t to = at == head.size() ? 12 : at - 2;
        memory[at] = static_cast<std::uint8_t>(0xC0U | to >> 8U);
        memory[at + 1] = static_cast<std::uint8_t>(to);
    }
    memory[10] = 4094 >> 8U;
    memory[11] = 4094 & 0xFFU;
    ASSERT_EQ(::mprotect(memory + page, mapped - page, PROT_NONE), 0);
    Query query;

    EXPECT_EQ(parse_query({memory, size}, query), QueryFault::format_error);

    ::munmap(memory, mapped);
}

// Names in records are skipped label by label. A pointer ends them.
TEST(Query, is_parsed_without_following_pointers) {
    auto message = support::question("a", 1);
    for (std::size_t i = 0; i < records_max; ++i) {
        const std::size_t to = message.bytes.size() - (i == 0 ? 5 : 12);
        const std::string pointer{static_cast<char>(0xC0U | to >> 8U), static_cast<char>(to)};
        message.add_record(10, pointer, 666, 1, 0, "");
    }
    EXPECT_EQ(fault_of(message), QueryFault::none);

    message.add_record(10, "\0"s, 666, 1, 0, "");
    EXPECT_EQ(fault_of(message), QueryFault::format_error) << "too many records for a query";
}

TEST(Query, is_never_read_beyond_its_end) {
    const auto seed = support::seed();
    std::mt19937 random(seed);
    for (int round = 0; round < 20'000; ++round) {
        auto message = support::question("web.service", 1).with_opt(512, 0, "\0\12\0\2ab"s);
        for (int flips = 0; flips < 3; ++flips) {
            message.bytes[random() % message.bytes.size()] = static_cast<std::uint8_t>(random());
        }
        message.bytes.resize(random() % (message.bytes.size() + 1));
        // With a copy of the exact size, AddressSanitizer detects every read beyond its end.
        const std::vector<std::uint8_t> exact(message.bytes.begin(), message.bytes.end());
        Query query;
        const auto fault = parse_query(exact, query);
        if (fault == QueryFault::none) {
            EXPECT_LE(query.question_end, exact.size());
        }
    }
}

}  // namespace
}  // namespace dns
