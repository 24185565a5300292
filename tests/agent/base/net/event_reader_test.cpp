#include "agent/base/net/event_reader.hpp"

#include <gtest/gtest.h>

namespace agent::net {
namespace {

using StreamEvents = std::vector<StreamEvent>;

TEST(EventReader, reads_the_same_events_wherever_the_pieces_end) {
    const std::string_view stream =
        ": hello\n\nevent: overview\r\nid: 7\r\ndata: {\"a\": 1}\r\n\r\n"
        "data:one\rdata\rdata:  two\r\revent: no data\n\nevent: unfinished\ndata: x\n";
    const StreamEvents expected{{"overview", "{\"a\": 1}"}, {"message", "one\n\n two"}};
    for (std::size_t size = 1; size <= stream.size(); ++size) {
        EventReader reader;
        StreamEvents all;
        for (std::size_t at = 0; at < stream.size(); at += size) {
            const auto events = reader.read(stream.substr(at, size)).value();
            all.insert(all.end(), events.begin(), events.end());
        }
        EXPECT_EQ(all, expected) << size;
    }
}

TEST(EventReader, limits_each_event_and_not_the_stream) {
    EventReader reader(20);
    for (int i = 0; i < 100; ++i) ASSERT_EQ(reader.read("data: 0123456789\n\n").value().size(), 1U);

    EXPECT_EQ(reader.read("data: 0123456789\n"), StreamEvents());
    EXPECT_EQ(reader.read("data: 0123456789\n"), std::nullopt);
    EXPECT_EQ(reader.read("\ndata: a\n\n"), std::nullopt) << "it does not go on in the middle";
    EXPECT_EQ(EventReader(20).read(std::string(21, 'x')), std::nullopt);
}

}  // namespace
}  // namespace agent::net
