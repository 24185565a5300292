#pragma once
// Feeds, our own extension of ZooKeeper's protocol: the server sends changes with their values.
//
// Fed by:  Subscription, which sends requests; FeedTable, which encodes each change once.
// Read by: FeedTable; ClientSession.
// Holds:   feeds are used only if both sides have named them in the handshake. Decoded records point
//          into their frame.
// Fails:   the Decoder fails for a malformed record.

#include "coord/proto/jute.hpp"
#include "coord/proto/records.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

// Chosen by the client; unique on its connection.
enum class FeedId : std::int32_t {};

inline constexpr std::size_t feed_depth_max = 64;

enum class FeedScope : std::uint8_t { everything, chosen, chosen_and_names };

// A feed of depth 1 may choose this like a child, and then has all children whose names begin with
// the prefix. Servers before 0.5.0 refuse it with bad_arguments.
inline std::string any_with_prefix(std::string_view prefix) { return std::string(prefix) + '/'; }
// Returns the prefix of such a choice.
inline std::optional<std::string_view> prefix_in(std::string_view choice) {
    if (choice.empty() || choice.find('/') != choice.size() - 1) return std::nullopt;
    return choice.substr(0, choice.size() - 1);
}

// The body of OpCode::follow. The response to `resume` has MissedChanges, if the server still knows
// them. That to `list` has a PageOfNames. The others have no body.
struct FollowRequest {
    enum class Verb : std::uint8_t {
        open,    // replaces a feed with the same id; adds `children`
        add,     // `children`
        drop,    // `children`
        resume,  // asks for the changes after `seen`
        close,
        list,  // asks for the names of the children of `root`; it needs no feed
    };

    Verb verb{};
    FeedId feed{};
    // For `open`:
    std::string_view root = {};
    std::size_t depth = 0;  // levels below the root
    FeedScope scope{};

    std::vector<std::string_view> children = {};  // names
    Zxid seen{};
    // For `list`:
    std::string_view prefix = {};
    std::string_view after = {};  // the last name of the page before

    void encode(Encoder& out) const;
    static FollowRequest decode(Decoder& in);
    bool operator==(const FollowRequest&) const = default;
};

struct PageOfNames {
    static constexpr std::size_t names_max = 20'000;
    static constexpr std::size_t bytes_max = std::size_t{2} << 20U;  // and one more name

    std::vector<std::string> names;  // in byte order
    bool is_last = true;

    void encode(Encoder& out) const;
    static PageOfNames decode(Decoder& in);
    bool operator==(const PageOfNames&) const = default;
};

struct FeedChange {
    enum class Kind : std::uint8_t {
        put,
        removed,
        // For followers of the names: a child of the root.
        named,
        unnamed,
        gap,  // changes were left out: ask for them. It has no other field.
    };

    Kind kind{};
    Zxid zxid{};
    std::string_view path = {};
    // For `put`:
    std::string_view data = {};
    Stat stat = {};

    void encode(Encoder& out) const;
    static FeedChange decode(Decoder& in);
    bool operator==(const FeedChange&) const = default;
};

// A frame of changes has a ReplyHeader with changes_xid, then any number of these. With it, all feeds
// of the connection are complete up to the header's zxid.
struct FeedRecord {
    FeedId feed{};
    FeedChange change;

    bool operator==(const FeedRecord&) const = default;
};

// Decodes all records that follow the header.
std::vector<FeedRecord> decode_feed_records(Decoder& in);

}  // namespace coord
