#pragma once
// An outlet that takes as much as the test allows, and describes what it has received.

#include "coord/proto/requests.hpp"
#include "coord/server/fan_out_orders.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace coord {

// "put /a=1, removed /b": the changes in the body of a frame.
inline std::string describe_changes(std::string_view body) {
    constexpr std::array kinds{"put ", "removed ", "named ", "unnamed ", "gap"};
    Decoder in(body);
    std::string text;
    for (const auto& [feed, change] : decode_feed_records(in)) {
        text.append(text.empty() ? "" : ", ")
            .append(kinds.at(static_cast<std::size_t>(change.kind)));
        text.append(change.path).append(change.data.empty() ? "" : "=").append(change.data);
    }
    EXPECT_FALSE(in.failed());
    return text;
}

class RecordingOutlet final : public Outlet {
public:
    static constexpr auto plenty = std::numeric_limits<std::size_t>::max();

    std::size_t write(std::string_view bytes) override {
        const auto size = std::min(room, bytes.size());
        room -= size;
        bytes_.append(bytes.substr(0, size));
        return size;
    }

    // Returns the frames since the last call: "7: put /a=1" for changes up to zxid 7, "reply 3" for
    // the response with xid 3.
    std::vector<std::string> frames() {
        std::vector<std::string> all;
        const auto bytes = std::exchange(bytes_, {});
        for (Decoder stream(bytes); !stream.rest().empty() && !stream.failed();) {
            Decoder in(stream.ustring());
            const auto header = decode_reply_header(in);
            const auto through = std::to_string(static_cast<std::int64_t>(header.zxid));
            all.push_back(header.xid == changes_xid ? through + ": " + describe_changes(in.rest())
                                                    : "reply " + std::to_string(header.xid));
        }
        return all;
    }

    // Returns the frame of a response without a body.
    static std::string reply(std::int32_t xid) {
        std::string bytes;
        const auto begun = begin_frame(bytes);
        Encoder out(bytes);
        encode(out, ReplyHeader{xid, Zxid{}, 0});
        end_frame(bytes, begun);
        return bytes;
    }

    std::size_t room = plenty;

private:
    std::string bytes_;
};

}  // namespace coord
