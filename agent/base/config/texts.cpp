#include "agent/base/config/texts.hpp"

#include "agent/base/model/secret_text.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>

namespace agent::config {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t files_max = 1'000;

// Returns the files of roster.d to read, by name; none if the folder does not exist.
Configured<std::vector<fs::path>> files_of(const fs::path& folder) {
    std::vector<fs::path> files;
    std::error_code error;
    for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error)) {
        const auto name = entry->path().filename().string();
        if (name.ends_with(".toml") && !name.starts_with('.')) files.push_back(entry->path());
        if (files.size() > files_max) {
            return std::vector<ConfigError>{{folder.string(), 0, "has more than 1000 files"}};
        }
    }
    if (error && error != std::errc::no_such_file_or_directory) {
        return std::vector<ConfigError>{{folder.string(), 0, "cannot read: " + error.message()}};
    }
    std::sort(files.begin(), files.end());
    return files;
}

// UTF-16 has two octets for most characters, and four for those above U+FFFF.
std::string from_utf16(std::string_view text, bool is_big_endian) {
    const auto unit = [&](std::size_t at) -> char32_t {
        const auto first = static_cast<unsigned char>(text[at + (is_big_endian ? 0 : 1)]);
        const auto second = static_cast<unsigned char>(text[at + (is_big_endian ? 1 : 0)]);
        return static_cast<char32_t>(first << 8U | second);
    };
    std::string out;
    for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
        auto point = unit(i);
        const auto next = i + 3 < text.size() ? unit(i + 2) : U'\0';
        if (point >= 0xd800 && point < 0xdc00 && next >= 0xdc00 && next < 0xe000) {
            point = 0x10000 + ((point - 0xd800) << 10U) + (next - 0xdc00);
            i += 2;
        }
        out += coord::utf8_of(point);
    }
    return out;
}

}  // namespace

std::optional<std::string> to_utf8(std::string text) {
    using std::string_view_literals::operator""sv;
    const std::string_view all = text;
    // Without a byte order mark, the first character decides: configuration files begin with ASCII.
    const bool is_little = all.starts_with("\xff\xfe"sv) || (all.size() > 1 && all[1] == '\0');
    const bool is_big = all.starts_with("\xfe\xff"sv) || (all.size() > 1 && all[0] == '\0');
    if (is_little || is_big) {
        if (all.size() % 2 != 0) return std::nullopt;
        text = from_utf16(all, !is_little);
    }
    if (text.find('\0') != std::string::npos) return std::nullopt;
    return std::string(coord::without_byte_order_mark(text));
}

Configured<ConfigText> read_text(const fs::path& file) {
    const auto failed = [&](std::string message) {
        return std::vector<ConfigError>{{file.string(), 0, std::move(message)}};
    };
    std::error_code unknown;
    if (fs::is_directory(file, unknown)) return failed("is a directory");
    std::ifstream in(file, std::ios::binary);
    if (!in) {
        const auto why = std::string("cannot open: ") + std::strerror(errno);
        return std::vector<ConfigError>{{name_missing_file(file.string()), 0, why}};
    }
    std::string text;
    std::array<char, 65'536> piece{};
    do {
        in.read(piece.data(), piece.size());
        text.append(piece.data(), static_cast<std::size_t>(in.gcount()));
    } while (in && text.size() <= texts_bytes_max);
    if (in.bad()) return failed(std::string("cannot read: ") + std::strerror(errno));
    if (text.size() > texts_bytes_max) return failed("is larger than 16 MiB");
    auto decoded = to_utf8(std::move(text));
    if (!decoded) return failed("is not a text file: save it as UTF-8");
    return ConfigText{file.string(), std::move(*decoded)};
}

Configured<std::vector<ConfigText>> read_texts(const fs::path& file) {
    auto found = files_of(file.parent_path() / "roster.d");
    if (auto* errors = std::get_if<std::vector<ConfigError>>(&found)) return std::move(*errors);
    auto& files = std::get<std::vector<fs::path>>(found);
    files.insert(files.begin(), file);
    return read_all_texts(files);
}

Configured<std::vector<ConfigText>> read_all_texts(const std::vector<fs::path>& files) {
    std::vector<ConfigText> texts;
    std::vector<ConfigError> errors;
    std::size_t bytes = 0;
    for (const auto& one : files) {
        auto read = read_text(one);
        if (auto* wrong = std::get_if<std::vector<ConfigError>>(&read)) {
            std::move(wrong->begin(), wrong->end(), std::back_inserter(errors));
            continue;
        }
        texts.push_back(std::get<ConfigText>(std::move(read)));
        bytes += texts.back().text.size();
        if (bytes <= texts_bytes_max) continue;
        errors.push_back({one.string(), 0, "exceeds 16 MiB together with the files before it"});
        break;
    }
    if (!errors.empty()) return errors;
    return texts;
}

}  // namespace agent::config
