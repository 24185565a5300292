#include "dns/wire/tsig.hpp"

#include "tests/support/dns_messages.hpp"
#include "tests/support/hex.hpp"

#include <gtest/gtest.h>

#include <cctype>
#include <map>
#include <stdexcept>
#include <string>

namespace dns {
namespace {

using std::string_literals::operator""s;
using Wire = std::vector<std::uint8_t>;

// dnspython 2.3 signed all hexadecimal messages here at this time, with the octets 0 to 31 as
// secret.
constexpr std::uint64_t signing_time = 1'700'000'000;

agent::config::Secret secret() {
    agent::config::Secret made;
    for (int i = 0; i < 32; ++i) made.octets += static_cast<char>(i);
    return made;
}

TsigKey key_of(const std::string& algorithm, std::size_t mac_bits_min = 0) {
    return make_key({"test.key", algorithm, secret(), mac_bits_min});
}

TsigKeyring ring(const std::string& algorithm = "hmac-sha256", std::size_t mac_bits_min = 0) {
    return TsigKeyring({key_of(algorithm, mac_bits_min)});
}

const std::string signed_question = "12340100000100000000000103777777076578616d706c65000001000104";
const std::string owner = "54657374034b65790000fa00ff00000000";  // Test.Key. TSIG ANY 0
const std::string query_sha256 =
    signed_question + owner +
    "003d0b686d61632d7368613235360000006553f100012c0020ab23c6a6b0abb1a13577767897cc37d010d27b0eadd9"
    "bda8631753033431ed1b123400000000";

const std::map<std::string, std::string> queries{
    {"hmac-sha1",
     signed_question + owner +
         "002f09686d61632d736861310000006553f100012c001496d6f357b62dda6acb1feabe82a4a2d664b284b4123"
         "4"
         "00000000"},
    {"hmac-sha224",
     signed_question + owner +
         "00390b686d61632d7368613232340000006553f100012c001c68c631eea424e668fafb531a6421b73afc5569a"
         "5"
         "e38b592ebb793926123400000000"},
    {"hmac-sha256", query_sha256},
    {"hmac-sha384",
     signed_question + owner +
         "004d0b686d61632d7368613338340000006553f100012c003095ab402fb683a1e4b97ca08f4a8d32ef0404933"
         "3"
         "38f6c99a5293a99c3bd92f8bdcb1353a71990faecdb781934cae11d2123400000000"},
    {"hmac-sha512",
     signed_question + owner +
         "005d0b686d61632d7368613531320000006553f100012c00406da8d183a8aa1561b5049f950603cb040e606d0"
         "1"
         "d4fb908c4e2fc5194061242d69237750f9012908f9d5710d16e74f1f4e09375ea78be9cc0eb62ec7f59b2e9f1"
         "2"
         "3400000000"}};

// Replies to the query with SHA-256. The first one is also a complete reply by itself.
const std::string reply_begin = "12348100" + signed_question.substr(8) + owner +
                                "003d0b686d61632d7368613235360000006553f100012c0020";
const std::vector<std::string> replies{
    reply_begin + "3059dd9f6af2abd770ed1282554a0a4b32f4d95a3d4ffc36cb94a60c69765804123400000000",
    reply_begin + "2f1d93e99888cc9d450f56ee508d45bd2c9e8e11ae84d4613129e73341e69576123400000000",
    reply_begin + "d0cd9ac9860baa279d170d036dabe4c4657c8b747190162b7d397f289bc99dd5123400000000"};

TsigVerdict check(const Wire& wire, const TsigKeyring& keys, std::uint64_t now = signing_time) {
    const auto message = parse_message(wire);
    if (!message || !message->tsig) throw std::runtime_error("the message is invalid");
    return verify(wire, *message, keys, now);
}

TsigRecord signature_of(const Wire& wire) {
    return read_tsig(parse_message(wire).value().tsig.value()).value();
}

Wire unsigned_reply() {
    auto reply = support::from_hex("12348100" + signed_question.substr(8));
    reply.resize(support::from_hex(signed_question).size() - 1);  // without the owner of TSIG
    reply[11] = 0;
    return reply;
}

// Returns the query with a truncated MAC.
Wire with_mac_of(std::size_t octets_kept) {
    auto wire = support::from_hex(query_sha256);
    const auto tsig = parse_message(wire)->tsig.value();
    const std::size_t mac_at = tsig.data + 13 + 10;
    const std::size_t cut = 32 - octets_kept;
    const auto first = wire.begin() + static_cast<std::ptrdiff_t>(mac_at + octets_kept);
    wire.erase(first, first + static_cast<std::ptrdiff_t>(cut));
    wire[mac_at - 1] = static_cast<std::uint8_t>(octets_kept);
    wire[tsig.data - 1] = static_cast<std::uint8_t>(0x3D - cut);
    return wire;
}

TEST(Tsig, from_another_program_is_valid_with_each_algorithm) {
    for (const auto& [algorithm, hex] : queries) {
        const auto verdict = check(support::from_hex(hex), ring(algorithm));

        EXPECT_EQ(verdict.rcode, Rcode::no_error) << algorithm;
        EXPECT_EQ(verdict.error, TsigError::none) << algorithm;
        ASSERT_NE(verdict.key, nullptr) << algorithm;
        EXPECT_EQ(verdict.record.signed_at, signing_time) << algorithm;
        EXPECT_EQ(verdict.record.fudge, 300) << algorithm;
    }
}

TEST(Tsig, equals_that_of_another_program_octet_for_octet) {
    const auto keys = ring();
    TsigSigner signer(check(support::from_hex(query_sha256), keys));

    for (const auto& expected : replies) {
        auto reply = unsigned_reply();
        signer.sign(reply, signing_time);

        // Only the case of the key's name may differ.
        const auto wanted = support::from_hex(expected);
        EXPECT_EQ(fold(text(reply)), fold(text(wanted)));
        EXPECT_EQ(signature_of(reply).mac, signature_of(wanted).mac);
    }
}

TEST(Tsig, must_be_verified_in_order_for_several_messages) {
    const auto key = key_of("hmac-sha256");
    const auto mac = signature_of(support::from_hex(query_sha256)).mac;
    const auto accepts = [&](TsigVerifier& verifier, const std::string& hex) {
        const auto wire = support::from_hex(hex);
        return verifier.verify(wire, parse_message(wire).value(), signing_time);
    };
    TsigVerifier good(key, mac);
    TsigVerifier skipping(key, mac);
    TsigVerifier stranger(key, std::string(32, 'x'));

    for (const auto& reply : replies) EXPECT_TRUE(accepts(good, reply));
    EXPECT_TRUE(accepts(skipping, replies[0]));
    EXPECT_FALSE(accepts(skipping, replies[2]));
    EXPECT_FALSE(accepts(stranger, replies[0]));
}

TEST(Tsig, is_invalid_if_any_bit_changes) {
    const auto keys = ring();
    const auto good = support::from_hex(query_sha256);
    const auto message = parse_message(good);
    const auto& tsig = message->tsig.value();
    for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
        auto wire = good;
        wire[bit / 8] ^= static_cast<std::uint8_t>(1U << bit % 8);
        const auto parsed = parse_message(wire);
        if (!parsed || !parsed->tsig) continue;
        const auto verdict = verify(wire, *parsed, keys, signing_time);
        // These bits may change: the ID, and the case of the key's and the algorithm's name.
        const std::size_t at = bit / 8;
        const bool is_id = at < 2;
        const bool is_case =
            bit % 8 == 5 && std::isalpha(good[at]) != 0 && at > tsig.at && at < tsig.data + 13;
        if (is_id || is_case) continue;
        EXPECT_NE(verdict.rcode, Rcode::no_error) << "bit " << bit;
    }
}

TEST(Tsig, stays_valid_if_a_forwarder_changes_the_id) {
    auto wire = support::from_hex(query_sha256);
    wire[0] ^= 0x55;

    EXPECT_EQ(check(wire, ring()).rcode, Rcode::no_error);
}

TEST(Tsig, is_badkey_if_the_name_or_algorithm_is_unknown) {
    const auto wire = support::from_hex(query_sha256);
    const TsigKeyring other({make_key({"other.key", "hmac-sha256", secret(), 0})});

    for (const auto& keys : {ring("hmac-sha512"), other, TsigKeyring({})}) {
        const auto verdict = check(wire, keys);
        EXPECT_EQ(verdict.rcode, Rcode::not_auth);
        EXPECT_EQ(verdict.error, TsigError::bad_key);
        EXPECT_EQ(verdict.key, nullptr);
    }
}

TEST(Tsig, is_badsig_with_another_secret) {
    auto wrong = secret();
    wrong.octets[7] ^= 1;
    const TsigKeyring keys({make_key({"test.key", "hmac-sha256", wrong, 0})});

    const auto verdict = check(support::from_hex(query_sha256), keys);

    EXPECT_EQ(verdict.rcode, Rcode::not_auth);
    EXPECT_EQ(verdict.error, TsigError::bad_signature);
}

TEST(Tsig, is_badtime_outside_the_fudge) {
    const auto wire = support::from_hex(query_sha256);

    EXPECT_EQ(check(wire, ring(), signing_time + 300).error, TsigError::none);
    EXPECT_EQ(check(wire, ring(), signing_time - 300).error, TsigError::none);
    EXPECT_EQ(check(wire, ring(), signing_time + 301).error, TsigError::bad_time);
    EXPECT_EQ(check(wire, ring(), signing_time - 301).error, TsigError::bad_time);
    EXPECT_EQ(check(wire, ring(), 0).rcode, Rcode::not_auth);
}

TEST(Tsig, can_be_truncated_as_far_as_the_key_allows) {
    EXPECT_EQ(check(with_mac_of(16), ring("hmac-sha256", 128)).error, TsigError::none);
    EXPECT_EQ(check(with_mac_of(16), ring("hmac-sha256", 192)).error, TsigError::bad_truncation);
    EXPECT_EQ(check(with_mac_of(31), ring()).error, TsigError::bad_truncation);
    EXPECT_EQ(check(with_mac_of(16), ring("hmac-sha256", 192)).rcode, Rcode::not_auth);
    // A MAC with less than half of its octets is malformed, even if the key would allow it.
    EXPECT_EQ(check(with_mac_of(15), ring("hmac-sha256", 128)).rcode, Rcode::format_error);
    EXPECT_EQ(check(with_mac_of(0), ring()).rcode, Rcode::format_error);
}

TEST(Tsig, is_badsig_if_it_is_both_wrong_and_truncated) {
    auto wire = with_mac_of(16);
    wire[wire.size() - 12] ^= 1;

    EXPECT_EQ(check(wire, ring(), signing_time + 9999).error, TsigError::bad_signature);
}

TEST(Tsig, can_be_malformed) {
    const auto verdict_of = [](std::string_view rdata) {
        auto message = support::question("a", 1);
        message.add_record(10, "\4test\3key\0"s, 250, 255, 0, rdata);
        return check(message.bytes, ring()).rcode;
    };
    const auto whole = parse_message(support::from_hex(query_sha256))->tsig->rdata;

    EXPECT_EQ(verdict_of(whole), Rcode::not_auth);  // well-formed, but for another message
    for (std::size_t size = 0; size < whole.size(); ++size) {
        EXPECT_EQ(verdict_of(whole.substr(0, size)), Rcode::format_error) << size;
    }
    EXPECT_EQ(verdict_of(whole + "x"), Rcode::format_error);
    EXPECT_EQ(verdict_of("\xC0\x0C" + whole.substr(13)), Rcode::format_error);
}

TEST(Tsig, has_no_mac_in_replies_to_a_bad_key_or_mac) {
    auto wrong = secret();
    wrong.octets[0] = 'x';
    const TsigKeyring keys({make_key({"test.key", "hmac-sha256", wrong, 0})});
    for (const auto& with : {keys, TsigKeyring({})}) {
        const auto verdict = check(support::from_hex(query_sha256), with);
        auto reply = unsigned_reply();
        TsigSigner(verdict).sign(reply, signing_time + 5);

        const auto tsig = signature_of(reply);
        EXPECT_EQ(tsig.mac, "");
        EXPECT_EQ(tsig.error, static_cast<std::uint16_t>(verdict.error));
        EXPECT_EQ(tsig.key, "\4test\3key\0"s);
        EXPECT_EQ(tsig.original_id, 0x1234);
        EXPECT_EQ(tsig.other, "");
    }
}

TEST(Tsig, has_our_time_in_a_signed_reply_to_a_bad_time) {
    const auto key = key_of("hmac-sha256");
    const TsigKeyring keys({key});
    const auto verdict = check(support::from_hex(query_sha256), keys, signing_time + 4000);
    auto reply = unsigned_reply();

    TsigSigner(verdict).sign(reply, signing_time + 4000);

    const auto tsig = signature_of(reply);
    EXPECT_EQ(tsig.error, 18);
    EXPECT_EQ(tsig.signed_at, signing_time);
    EXPECT_EQ(tsig.other, "\0\0\x65\x54\0\xA0"s);
    TsigVerifier client(key, verdict.record.mac);
    EXPECT_TRUE(client.verify(reply, parse_message(reply).value(), signing_time));
}

TEST(Tsig, can_be_verified_for_replies_to_our_own_requests) {
    const auto key = key_of("hmac-sha512");
    auto request = support::question("web.service.roster.internal", 1).with_opt(1232).bytes;
    TsigSigner signer(key);
    const auto before = request.size();

    signer.sign(request, signing_time);

    EXPECT_LE(request.size() - before, signer.bytes_max());
    const auto keys = ring("hmac-sha512");
    const auto verdict = check(request, keys);
    EXPECT_EQ(verdict.rcode, Rcode::no_error);
    auto reply = unsigned_reply();
    TsigSigner(verdict).sign(reply, signing_time);
    TsigVerifier client(key, signer.mac());
    EXPECT_TRUE(client.verify(reply, parse_message(reply).value(), signing_time));
}

TEST(Tsig, is_required_in_replies_to_our_own_requests) {
    const auto key = key_of("hmac-sha256");
    TsigVerifier client(key, std::string(32, 'm'));
    const auto reply = unsigned_reply();

    EXPECT_FALSE(client.verify(reply, parse_message(reply).value(), signing_time));
}

TEST(Tsig, needs_a_key_with_a_valid_name_and_a_known_algorithm) {
    EXPECT_THROW(make_key({"", "hmac-sha256", secret(), 0}), std::runtime_error);
    EXPECT_THROW(make_key({".", "hmac-sha256", secret(), 0}), std::runtime_error);
    EXPECT_THROW(make_key({"a..b", "hmac-sha256", secret(), 0}), std::runtime_error);
    EXPECT_THROW(make_key({"a", "hmac-md5", secret(), 0}), std::runtime_error);
    EXPECT_THROW(make_key({"a", "hmac-sha512", secret(), 128}), std::runtime_error);
    EXPECT_THROW(make_key({"a", "hmac-sha1", secret(), 256}), std::runtime_error);
}

}  // namespace
}  // namespace dns
