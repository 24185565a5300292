#include "agent/cli/resolver/json_text.hpp"

#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <vector>

namespace agent::cli {
namespace {

namespace json = boost::json;

constexpr std::string_view json_blanks = " \t\r\n";

struct Member {
    std::string key;
    std::size_t key_at;
    std::size_t value_at;
    std::size_t end;  // of the value
};

bool is_blank(std::string_view text) {
    return text.find_first_not_of(json_blanks) == std::string_view::npos;
}

std::size_t skip_blanks(std::string_view text, std::size_t at) {
    return std::min(text.find_first_not_of(json_blanks, at), text.size());
}

// These two expect valid JSON.
std::size_t end_of_string(std::string_view text, std::size_t at) {
    for (++at; text[at] != '"'; ++at) {
        if (text[at] == '\\') ++at;
    }
    return at + 1;
}

std::size_t end_of_value(std::string_view text, std::size_t at) {
    std::size_t end = at;
    for (int depth = 0;;) {
        const char c = text[at];
        if (depth == 0 && (c == ',' || c == '}')) return end;
        if (c == '{' || c == '[') ++depth;
        if (c == '}' || c == ']') --depth;
        at = c == '"' ? end_of_string(text, at) : at + 1;
        if (json_blanks.find(c) == std::string_view::npos) end = at;
    }
}

coord::Fallible check_object(std::string_view text) {
    json::stream_parser parser;
    boost::system::error_code error;
    const auto read = parser.write(text.data(), text.size(), error);
    if (!error) parser.finish(error);
    if (error) {
        const auto line =
            1 + std::count(text.begin(), text.begin() + static_cast<long>(read), '\n');
        return coord::failure("line " + std::to_string(line) +
                              " is not valid JSON: " + error.message());
    }
    if (parser.release().is_object()) return {};
    return coord::failure("it is not a JSON object");
}

std::vector<Member> members_of(std::string_view text) {
    std::vector<Member> members;
    auto at = skip_blanks(text, text.find('{') + 1);
    while (text[at] == '"') {
        Member member{{}, at, 0, 0};
        const auto key_end = end_of_string(text, at);
        member.key = json::value_to<std::string>(json::parse(text.substr(at, key_end - at)));
        member.value_at = skip_blanks(text, text.find(':', key_end) + 1);
        member.end = end_of_value(text, member.value_at);
        at = skip_blanks(text, member.end);
        if (text[at] == ',') at = skip_blanks(text, at + 1);
        members.push_back(std::move(member));
    }
    return members;
}

// The last of equal keys wins, as in Go and most other parsers.
const Member* find(const std::vector<Member>& members, std::string_view key) {
    const Member* found = nullptr;
    for (const auto& member : members) {
        if (member.key == key) found = &member;
    }
    return found;
}

}  // namespace

Parsed<std::optional<std::string>> find_member(std::string_view object, std::string_view key) {
    const auto text = coord::without_byte_order_mark(object);
    if (is_blank(text)) return {std::optional<std::string>(), {}};
    if (const auto checked = check_object(text); checked.failed())
        return {std::nullopt, checked.why()};
    const auto members = members_of(text);
    const auto* member = find(members, key);
    if (member == nullptr) return {std::optional<std::string>(), {}};
    return {std::string(text.substr(member->value_at, member->end - member->value_at)), {}};
}

Parsed<std::string>
with_member(std::string_view object, std::string_view key, std::string_view value) {
    const auto pair = "\"" + std::string(key) + "\": " + std::string(value);
    const auto text = coord::without_byte_order_mark(object);
    if (is_blank(text)) return {"{\n  " + pair + "\n}\n", {}};
    if (const auto checked = check_object(text); checked.failed())
        return {std::nullopt, checked.why()};
    const auto shift = object.size() - text.size();
    const auto members = members_of(text);
    std::string changed(object);
    if (const auto* member = find(members, key)) {
        changed.replace(shift + member->value_at, member->end - member->value_at, value);
    } else if (members.empty()) {
        changed.insert(shift + text.find('{') + 1, "\n  " + pair + "\n");
    } else {
        // The new key gets a line like that of the first one.
        const auto from = text.find('{') + 1;
        const auto before = text.substr(from, members.front().key_at - from);
        changed.insert(shift + from, std::string(before) + pair + ",");
    }
    return {std::move(changed), {}};
}

Parsed<std::string> without_member(std::string_view object, std::string_view key) {
    const auto text = coord::without_byte_order_mark(object);
    if (is_blank(text)) return {std::string(object), {}};
    if (const auto checked = check_object(text); checked.failed())
        return {std::nullopt, checked.why()};
    const auto shift = object.size() - text.size();
    const auto members = members_of(text);
    std::string changed(object);
    const auto* member = find(members, key);
    if (member == nullptr) return {std::move(changed), {}};
    auto from = text.find_last_not_of(json_blanks, member->key_at - 1) + 1;
    auto end = skip_blanks(text, member->end);
    if (text[end] == ',') {
        ++end;
    } else {
        end = member->end;
        if (text[from - 1] == ',') --from;
    }
    changed.erase(shift + from, end - from);
    return {std::move(changed), {}};
}

}  // namespace agent::cli
