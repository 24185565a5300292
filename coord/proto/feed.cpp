#include "coord/proto/feed.hpp"

namespace coord {
namespace {

template <class Enum>
void encode_enumerator(Encoder& out, Enum value) {
    out.octet(static_cast<std::uint8_t>(value));
}

template <class Enum>
Enum decode_enumerator(Decoder& in, Enum last) {
    const auto value = in.octet();
    if (value <= static_cast<std::uint8_t>(last)) return Enum{value};
    in.fail();
    return {};
}

}  // namespace

void FollowRequest::encode(Encoder& out) const {
    encode_enumerator(out, verb);
    out.int32(static_cast<std::int32_t>(feed));
    if (verb == Verb::open) {
        out.ustring(root);
        out.octet(static_cast<std::uint8_t>(depth));
        encode_enumerator(out, scope);
    }
    if (verb == Verb::list) {
        for (const auto text : {root, prefix, after}) out.ustring(text);
        return;
    }
    if (verb == Verb::resume) return out.int64(static_cast<std::int64_t>(seen));
    out.int32(static_cast<std::int32_t>(children.size()));
    for (const auto child : children) out.ustring(child);
}

FollowRequest FollowRequest::decode(Decoder& in) {
    FollowRequest request;
    request.verb = decode_enumerator(in, Verb::list);
    request.feed = FeedId{in.int32()};
    if (request.verb == Verb::open) {
        request.root = in.ustring();
        request.depth = in.octet();
        request.scope = decode_enumerator(in, FeedScope::chosen_and_names);
        if (request.depth == 0 || request.depth > feed_depth_max) in.fail();
    }
    if (request.verb == Verb::resume) {
        request.seen = Zxid{in.int64()};
    } else if (request.verb == Verb::list) {
        for (auto* const text : {&request.root, &request.prefix, &request.after})
            *text = in.ustring();
    } else {
        request.children = in.strings();
    }
    return request;
}

void PageOfNames::encode(Encoder& out) const {
    out.strings(names);
    out.boolean(is_last);
}

PageOfNames PageOfNames::decode(Decoder& in) {
    const auto names = in.strings();
    PageOfNames page{{names.begin(), names.end()}, in.boolean()};
    if (page.names.empty() && !page.is_last) in.fail();
    return page;
}

void FeedChange::encode(Encoder& out) const {
    encode_enumerator(out, kind);
    if (kind == Kind::gap) return;
    out.int64(static_cast<std::int64_t>(zxid));
    out.ustring(path);
    if (kind != Kind::put) return;
    out.ustring(data);
    out.stat(stat);
}

FeedChange FeedChange::decode(Decoder& in) {
    FeedChange change;
    change.kind = decode_enumerator(in, Kind::gap);
    if (change.kind == Kind::gap) return change;
    change.zxid = Zxid{in.int64()};
    change.path = in.ustring();
    if (!change.path.starts_with('/')) in.fail();
    if (change.kind != Kind::put) return change;
    change.data = in.ustring();
    change.stat = in.stat();
    return change;
}

std::vector<FeedRecord> decode_feed_records(Decoder& in) {
    std::vector<FeedRecord> records;
    while (!in.failed() && !in.rest().empty()) {
        const FeedId feed{in.int32()};
        records.push_back({feed, FeedChange::decode(in)});
    }
    return records;
}

}  // namespace coord
