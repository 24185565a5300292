#pragma once
// The messages of ZooKeeper's client protocol, with their encoders and decoders.
//
// Fed by:  coord/client, which encodes requests and decodes replies; coord/server, the reverse.
// Holds:   a decoded request points into its frame.
// Fails:   Errc::marshalling_error for a malformed record.
// Source:  ZooKeeper 3.8 zookeeper.jute. Replies to create2 and its variants carry the path and a
//          Stat.

#include "coord/base/result.hpp"
#include "coord/proto/jute.hpp"
#include "coord/proto/records.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

inline constexpr std::int32_t notification_xid = -1;
inline constexpr std::int32_t ping_xid = -2;
inline constexpr std::int32_t auth_xid = -4;
inline constexpr std::int32_t set_watches_xid = -8;
inline constexpr std::int32_t changes_xid = -100;  // our own; see feed.hpp

using Password = std::array<char, 16>;

struct ConnectRequest {
    Zxid last_zxid_seen{};
    std::int32_t timeout_ms = 0;
    SessionId session{};
    std::string_view password;      // 16 bytes; ignored if session is 0
    std::optional<bool> read_only;  // absent from old clients, and then from the response
    // Our own extension, after `read_only`. ZooKeeper ignores bytes after a request.
    bool asks_for_feeds = false;

    void encode(Encoder& out) const;
    static Result<ConnectRequest> decode(std::string_view body);
};

struct ConnectResponse {
    std::int32_t timeout_ms = 0;  // <= 0: the session has expired
    SessionId session{};
    Password password{};
    std::optional<bool> read_only;
    bool has_feeds = false;  // our own extension, only for a client that has asked

    void encode(Encoder& out) const;
    static Result<ConnectResponse> decode(std::string_view body);
};

struct RequestHeader {
    std::int32_t xid = 0;
    OpCode op{};
};

struct ReplyHeader {
    std::int32_t xid = 0;
    Zxid zxid{};
    std::int32_t error = 0;  // Errc
};

void encode(Encoder& out, const RequestHeader& header);
void encode(Encoder& out, const ReplyHeader& header);
RequestHeader decode_request_header(Decoder& in);
ReplyHeader decode_reply_header(Decoder& in);

// create, create2, create_container, create_ttl. `ttl_ms` is on the wire only with create_ttl.
struct CreateRequest {
    std::string_view path;
    std::optional<std::string_view> data;
    std::optional<std::vector<Acl>> acl;
    std::int32_t flags = 0;  // a CreateMode, not validated
    std::int64_t ttl_ms = 0;

    void encode(Encoder& out, OpCode op) const;
    static CreateRequest decode(Decoder& in, OpCode op);
};

struct RemoveRequest {  // also used for check
    std::string_view path;
    std::int32_t version = -1;

    void encode(Encoder& out) const;
    static RemoveRequest decode(Decoder& in);
};

struct SetDataRequest {
    std::string_view path;  // null reads as ""
    std::optional<std::string_view> data;
    std::int32_t version = -1;

    void encode(Encoder& out) const;
    static SetDataRequest decode(Decoder& in);
};

struct SetAclRequest {
    std::string_view path;  // null reads as ""
    std::optional<std::vector<Acl>> acl;
    std::int32_t version = -1;

    void encode(Encoder& out) const;
    static SetAclRequest decode(Decoder& in);
};

// exists, get_data, get_children, get_children2: path and watch.
struct ReadRequest {
    std::string_view path;
    bool watch = false;

    void encode(Encoder& out) const;
    static ReadRequest decode(Decoder& in);
};

// add_watch (mode is a WatchMode), check_watches and remove_watches (mode is a WatcherType).
struct WatchRequest {
    std::string_view path;  // null reads as ""
    std::int32_t mode = 0;
    // add_watch only, our own extension: the client has seen all changes up to this zxid, and
    // requests those since then. ZooKeeper ignores bytes after a request.
    std::optional<Zxid> seen = {};

    void encode(Encoder& out) const;
    static WatchRequest decode(Decoder& in);
};

// set_watches has the first three lists, set_watches2 all five.
struct SetWatchesRequest {
    Zxid relative_zxid{};
    std::vector<std::string_view> data;
    std::vector<std::string_view> exist;
    std::vector<std::string_view> child;
    std::vector<std::string_view> persistent;
    std::vector<std::string_view> persistent_recursive;

    void encode(Encoder& out, OpCode op) const;
    static SetWatchesRequest decode(Decoder& in, OpCode op);
};

// Appended to our response to an add_watch with `seen`, if the server still knows the changes since
// then.
struct MissedChanges {
    Zxid through{};      // the changes up to this zxid are complete
    bool is_all = true;  // false: there are more; request those after `through`
    std::vector<WatcherEvent> changes = {};

    void encode(Encoder& out) const;
    static MissedChanges decode(Decoder& in);
};

struct AuthRequest {
    std::int32_t type = 0;
    std::string_view scheme;
    std::optional<std::string_view> auth;

    void encode(Encoder& out) const;
    static AuthRequest decode(Decoder& in);
};

// Precedes each operation of a multi and each of its results. The last one of both is {error,
// done}.
struct MultiHeader {
    OpCode op = OpCode::error;
    bool done = true;
    std::int32_t error = -1;

    void encode(Encoder& out) const;
    static MultiHeader decode(Decoder& in);
};

void encode(Encoder& out, const WatcherEvent& event);
WatcherEvent decode_watcher_event(Decoder& in);

}  // namespace coord
