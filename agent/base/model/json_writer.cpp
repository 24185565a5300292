#include "agent/base/model/json_writer.hpp"

#include <boost/json/serialize.hpp>

#include <utility>

namespace agent {

JsonWriter::JsonWriter() {
    constexpr std::size_t usual_bytes = 1000;
    text_.reserve(usual_bytes);
    text_ += '{';
}

void JsonWriter::separate() {
    const char last = text_.back();
    if (last != '{' && last != '[' && last != ':') text_ += ',';
}

void JsonWriter::put_key(std::string_view key) {
    put_text(key);
    text_ += ':';
}

void JsonWriter::open(char bracket) {
    separate();
    text_ += bracket;
}

void JsonWriter::put_word(std::string_view word) {
    separate();
    text_ += word;
}

void JsonWriter::put_text(std::string_view text) {
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte < 0x20 || byte >= 0x80 || c == '"' || c == '\\')
            return put_word(boost::json::serialize(valid_utf8(text)));
    }
    open('"');
    text_ += text;
    close('"');
}

std::string JsonWriter::finish() {
    close('}');
    return std::move(text_);
}

}  // namespace agent
