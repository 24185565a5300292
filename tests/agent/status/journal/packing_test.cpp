#include "agent/status/journal/packing.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace agent::journal {
namespace {

std::vector<Entry> entries() {
    return {{.time_ms = 1'700'000'000'000,
             .index = 41,
             .origin = 41,
             .kind = Subject::instance,
             .service = "web",
             .host = "host1",
             .what = "state",
             .from = "passing",
             .to = "critical"},
            {.time_ms = 1'699'999'999'990,  // A clock may go back.
             .index = 40,
             .origin = 3,
             .kind = Subject::key,
             .service = "web",
             .key = std::string("a\0b\n", 4),
             .by = "user <b>x</b>"},
            {.time_ms = std::numeric_limits<std::int64_t>::min(),
             .index = std::numeric_limits<std::uint64_t>::max(),
             .origin = 0},
            {}};
}

TEST(Packer, returns_what_it_was_given) {
    Packer packer;
    std::string octets;
    for (const auto& entry : entries()) packer.pack(entry, octets);

    Packer reader;
    std::string_view rest = octets;
    for (const auto& entry : entries()) EXPECT_EQ(reader.unpack(rest), entry);
    EXPECT_TRUE(rest.empty());
}

TEST(Packer, writes_each_text_once) {
    Packer packer;
    std::string octets;
    packer.pack(entries()[0], octets);
    const auto first = octets.size();
    auto next = entries()[0];
    next.time_ms += 50;
    next.index = next.origin = next.index + 1;

    packer.pack(next, octets);

    EXPECT_LE(octets.size() - first, 12U);
}

TEST(Packer, goes_on_after_reading) {
    Packer packer;
    std::string octets;
    packer.pack(entries()[0], octets);
    Packer second;
    std::string_view rest = octets;
    second.unpack(rest);
    second.pack(entries()[1], octets);

    Packer reader;
    rest = octets;
    EXPECT_EQ(reader.unpack(rest), entries()[0]);
    EXPECT_EQ(reader.unpack(rest), entries()[1]);
}

TEST(Packer, refuses_octets_that_are_cut_or_wrong) {
    Packer packer;
    std::string octets;
    packer.pack(entries()[0], octets);
    for (std::size_t size = 0; size < octets.size(); ++size) {
        Packer reader;
        auto cut = std::string_view(octets).substr(0, size);
        EXPECT_EQ(reader.unpack(cut), std::nullopt) << size;
    }
    Packer reader;
    std::string_view unknown = "\x70";
    EXPECT_EQ(reader.unpack(unknown), std::nullopt);
    std::string_view endless = "\x00\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF";
    EXPECT_EQ(reader.unpack(endless), std::nullopt);
}

}  // namespace
}  // namespace agent::journal
