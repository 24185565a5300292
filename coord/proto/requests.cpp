#include "coord/proto/requests.hpp"

#include "coord/proto/error.hpp"

#include <algorithm>

namespace coord {
namespace {

void encode_acl(Encoder& out, const std::optional<std::vector<Acl>>& acl) {
    if (acl) {
        out.acl(*acl);
    } else {
        out.int32(-1);
    }
}

void encode_strings(Encoder& out, const std::vector<std::string_view>& values) {
    out.int32(static_cast<std::int32_t>(values.size()));
    for (const auto value : values) out.ustring(value);
}

// Old clients and servers leave the read-only flag out.
std::optional<bool> decode_read_only(Decoder& in) {
    if (in.rest().empty()) return std::nullopt;
    return in.boolean();
}

// Ends the request and the response of a handshake that agrees on feeds.
constexpr std::string_view feeds_mark = "RSTRFEED";

void encode_feeds(Encoder& out, bool is_set) {
    if (is_set) out.ustring(feeds_mark);
}

// Takes a copy, because other trailing bytes are not an error.
bool decode_feeds(Decoder in) { return in.ustring() == feeds_mark; }

}  // namespace

void ConnectRequest::encode(Encoder& out) const {
    out.int32(0);  // protocolVersion, which every implementation ignores
    out.int64(static_cast<std::int64_t>(last_zxid_seen));
    out.int32(timeout_ms);
    out.int64(static_cast<std::int64_t>(session));
    out.buffer(password);
    if (read_only) out.boolean(*read_only);
    encode_feeds(out, read_only && asks_for_feeds);
}

Result<ConnectRequest> ConnectRequest::decode(std::string_view body) {
    Decoder in(body);
    ConnectRequest request;
    in.int32();
    request.last_zxid_seen = Zxid{in.int64()};
    request.timeout_ms = in.int32();
    request.session = SessionId{in.int64()};
    request.password = in.buffer().value_or(std::string_view());
    request.read_only = decode_read_only(in);
    request.asks_for_feeds = decode_feeds(in);
    if (in.failed()) return Errc::marshalling_error;
    return request;
}

void ConnectResponse::encode(Encoder& out) const {
    out.int32(0);
    out.int32(timeout_ms);
    out.int64(static_cast<std::int64_t>(session));
    out.buffer(std::string_view(password.data(), password.size()));
    if (read_only) out.boolean(*read_only);
    encode_feeds(out, read_only && has_feeds);
}

Result<ConnectResponse> ConnectResponse::decode(std::string_view body) {
    Decoder in(body);
    ConnectResponse response;
    in.int32();
    response.timeout_ms = in.int32();
    response.session = SessionId{in.int64()};
    const auto password = in.buffer().value_or(std::string_view());
    response.read_only = decode_read_only(in);
    response.has_feeds = decode_feeds(in);
    if (in.failed() || password.size() != response.password.size()) return Errc::marshalling_error;
    std::copy(password.begin(), password.end(), response.password.begin());
    return response;
}

void encode(Encoder& out, const RequestHeader& header) {
    out.int32(header.xid);
    out.int32(static_cast<std::int32_t>(header.op));
}

void encode(Encoder& out, const ReplyHeader& header) {
    out.int32(header.xid);
    out.int64(static_cast<std::int64_t>(header.zxid));
    out.int32(header.error);
}

RequestHeader decode_request_header(Decoder& in) {
    RequestHeader header;
    header.xid = in.int32();
    header.op = OpCode{in.int32()};
    return header;
}

ReplyHeader decode_reply_header(Decoder& in) {
    ReplyHeader header;
    header.xid = in.int32();
    header.zxid = Zxid{in.int64()};
    header.error = in.int32();
    return header;
}

void CreateRequest::encode(Encoder& out, OpCode op) const {
    out.ustring(path);
    out.buffer(data);
    encode_acl(out, acl);
    out.int32(flags);
    if (op == OpCode::create_ttl) out.int64(ttl_ms);
}

CreateRequest CreateRequest::decode(Decoder& in, OpCode op) {
    CreateRequest request;
    request.path = in.ustring();
    request.data = in.buffer();
    request.acl = in.acl();
    request.flags = in.int32();
    if (op == OpCode::create_ttl) request.ttl_ms = in.int64();
    return request;
}

void RemoveRequest::encode(Encoder& out) const {
    out.ustring(path);
    out.int32(version);
}

RemoveRequest RemoveRequest::decode(Decoder& in) {
    RemoveRequest request;
    request.path = in.ustring();
    request.version = in.int32();
    return request;
}

void SetDataRequest::encode(Encoder& out) const {
    out.ustring(path);
    out.buffer(data);
    out.int32(version);
}

SetDataRequest SetDataRequest::decode(Decoder& in) {
    SetDataRequest request;
    request.path = in.nullable_ustring().value_or(std::string_view());
    request.data = in.buffer();
    request.version = in.int32();
    return request;
}

void SetAclRequest::encode(Encoder& out) const {
    out.ustring(path);
    encode_acl(out, acl);
    out.int32(version);
}

SetAclRequest SetAclRequest::decode(Decoder& in) {
    SetAclRequest request;
    request.path = in.nullable_ustring().value_or(std::string_view());
    request.acl = in.acl();
    request.version = in.int32();
    return request;
}

void ReadRequest::encode(Encoder& out) const {
    out.ustring(path);
    out.boolean(watch);
}

ReadRequest ReadRequest::decode(Decoder& in) {
    ReadRequest request;
    request.path = in.ustring();
    request.watch = in.boolean();
    return request;
}

void WatchRequest::encode(Encoder& out) const {
    out.ustring(path);
    out.int32(mode);
    if (seen) out.int64(static_cast<std::int64_t>(*seen));
}

WatchRequest WatchRequest::decode(Decoder& in) {
    WatchRequest request;
    request.path = in.nullable_ustring().value_or(std::string_view());
    request.mode = in.int32();
    if (in.rest().size() >= sizeof(std::int64_t)) request.seen = Zxid{in.int64()};
    return request;
}

void MissedChanges::encode(Encoder& out) const {
    out.int64(static_cast<std::int64_t>(through));
    out.boolean(is_all);
    out.int32(static_cast<std::int32_t>(changes.size()));
    for (const auto& change : changes) coord::encode(out, change);
}

MissedChanges MissedChanges::decode(Decoder& in) {
    constexpr std::size_t event_bytes_min = 12;
    MissedChanges missed;
    missed.through = Zxid{in.int64()};
    missed.is_all = in.boolean();
    const auto count = in.count(event_bytes_min).value_or(0);
    missed.changes.reserve(count);
    for (std::size_t i = 0; i < count && !in.failed(); ++i) {
        missed.changes.push_back(decode_watcher_event(in));
    }
    return missed;
}

void SetWatchesRequest::encode(Encoder& out, OpCode op) const {
    out.int64(static_cast<std::int64_t>(relative_zxid));
    encode_strings(out, data);
    encode_strings(out, exist);
    encode_strings(out, child);
    if (op != OpCode::set_watches2) return;
    encode_strings(out, persistent);
    encode_strings(out, persistent_recursive);
}

SetWatchesRequest SetWatchesRequest::decode(Decoder& in, OpCode op) {
    SetWatchesRequest request;
    request.relative_zxid = Zxid{in.int64()};
    request.data = in.strings();
    request.exist = in.strings();
    request.child = in.strings();
    if (op != OpCode::set_watches2) return request;
    request.persistent = in.strings();
    request.persistent_recursive = in.strings();
    return request;
}

void AuthRequest::encode(Encoder& out) const {
    out.int32(type);
    out.ustring(scheme);
    out.buffer(auth);
}

AuthRequest AuthRequest::decode(Decoder& in) {
    AuthRequest request;
    request.type = in.int32();
    request.scheme = in.ustring();
    request.auth = in.buffer();
    return request;
}

void MultiHeader::encode(Encoder& out) const {
    out.int32(static_cast<std::int32_t>(op));
    out.boolean(done);
    out.int32(error);
}

MultiHeader MultiHeader::decode(Decoder& in) {
    MultiHeader header;
    header.op = OpCode{in.int32()};
    header.done = in.boolean();
    header.error = in.int32();
    return header;
}

void encode(Encoder& out, const WatcherEvent& event) {
    out.int32(static_cast<std::int32_t>(event.type));
    out.int32(static_cast<std::int32_t>(event.state));
    out.ustring(event.path);
}

WatcherEvent decode_watcher_event(Decoder& in) {
    WatcherEvent event;
    event.type = EventType{in.int32()};
    event.state = KeeperState{in.int32()};
    event.path = in.ustring();
    return event;
}

}  // namespace coord
