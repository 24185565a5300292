#include "agent/cli/import/key_list.hpp"

#include "agent/base/model/field_reader.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/parsed.hpp"

#include <boost/json.hpp>

#include <utility>

namespace agent::cli {
namespace {

ListedKey read_listed_key(const JsonReader& in) {
    // The API's names begin with a capital.
    const auto name = [&](const char* of_file, const char* of_api) {
        return in.has(of_api) ? of_api : of_file;
    };
    ListedKey entry{in.text(name("key", "Key")), "", 0, in.text("Session")};
    if (entry.key.empty()) in.wrong("key", "a name");
    auto value = coord::from_base64(in.text(name("value", "Value")));
    if (!value) in.wrong("value", "Base64");
    entry.value = std::move(value).value_or("");
    if (const auto* flags = in.find(name("flags", "Flags"))) {
        boost::system::error_code wrong;
        entry.flags = flags->to_number<std::uint64_t>(wrong);
        if (wrong) in.wrong("flags", "a whole number of 64 bits");
    }
    for (const auto* scope : {"namespace", "partition"}) {
        const auto given = in.text(scope);
        if (!given.empty() && given != "default") in.wrong(scope, "\"default\"");
    }
    return entry;
}

}  // namespace

std::string format_listed_key(const ListedKey& entry) {
    return "\t{\n\t\t\"key\": " + boost::json::serialize(boost::json::string(entry.key)) +
           ",\n\t\t\"flags\": " + std::to_string(entry.flags) + ",\n\t\t\"value\": \"" +
           coord::to_base64(entry.value) + "\"\n\t}";
}

void KeyListReader::read(std::string_view piece, const Take& take) {
    for (const char c : piece) {
        if (!error_.empty()) return;
        if (c == '\n') ++line_;
        if (place_ != Place::in_entry) read_between(c);
        if (place_ != Place::in_entry || !read_within(c)) continue;
        place_ = Place::after_entry;
        auto entry = decode_json<ListedKey>(std::exchange(entry_, {}), read_listed_key);
        if (entry.value)
            take(std::move(*entry.value));
        else
            fail(entry_line_, entry.error);
    }
}

void KeyListReader::finish() {
    if (place_ != Place::after_list)
        fail(line_, place_ == Place::before_list ? "it is empty" : "it ends within the list");
}

void KeyListReader::read_between(char c) {
    if (c == ' ' || c == '\t' || c == '\r' || c == '\n') return;
    if (c == '[' && place_ == Place::before_list) {
        place_ = Place::at_first;
    } else if (c == '{' && (place_ == Place::at_first || place_ == Place::at_next)) {
        place_ = Place::in_entry;
        entry_line_ = line_;
    } else if (c == ',' && place_ == Place::after_entry) {
        place_ = Place::at_next;
    } else if (c == ']' && (place_ == Place::at_first || place_ == Place::after_entry)) {
        place_ = Place::after_list;
    } else {
        fail(line_, R"(expected one list of keys: [{"key": "a", "flags": 0, "value": "Yg=="}])");
    }
}

bool KeyListReader::read_within(char c) {
    if (entry_.size() == key_entry_bytes_max) {
        fail(entry_line_, "the entry exceeds 16 MiB");
        return false;
    }
    entry_ += c;
    if (std::exchange(is_escaped_, false)) return false;
    if (c == '"') is_in_string_ = !is_in_string_;
    if (is_in_string_) {
        is_escaped_ = c == '\\';
        return false;
    }
    if (c == '{') ++depth_;
    return c == '}' && --depth_ == 0;
}

void KeyListReader::fail(std::size_t line, const std::string& cause) {
    if (error_.empty()) error_ = "line " + std::to_string(line) + ": " + cause;
}

}  // namespace agent::cli
