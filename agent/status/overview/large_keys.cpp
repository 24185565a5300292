// Tested by: tests/system/replays_test.py
#include "agent/status/overview/large_keys.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

constexpr std::size_t keys_are_large_from = 50'000'000;  // bytes
constexpr std::size_t prefixes_named_max = 3;
constexpr std::size_t prefix_shown_max = 40;

using BytesByName = std::map<std::string_view, std::size_t>;

std::vector<std::pair<std::string_view, std::size_t>> list_largest(const BytesByName& all,
                                                                   std::size_t count) {
    std::vector<std::pair<std::string_view, std::size_t>> largest(std::min(count, all.size()));
    std::partial_sort_copy(
        all.begin(), all.end(), largest.begin(), largest.end(), [](const auto& a, const auto& b) {
            return a.second > b.second;
        });
    return largest;
}

// Two digits, because each change of a problem's text is a write.
std::string in_megabytes(std::size_t bytes) {
    std::size_t unit = 1;
    const auto megabytes = (bytes + 999'999) / 1'000'000;
    while (megabytes / unit >= 100) unit *= 10;
    return fmt::format("{} MB", megabytes / unit * unit);
}

}  // namespace

LargeKeys::LargeKeys(boost::asio::io_context& io,
                     const keys::KvStore& kv,
                     const journal::Notes& notes,
                     std::size_t data_bytes_max)
    : kv_(kv),
      notes_(notes),
      data_bytes_max_(data_bytes_max),
      looking_(io, "large keys", {.every = std::chrono::seconds(10)}, [this] { look(); }) {}

void LargeKeys::end() {
    looking_.stop();
    found_.clear();
    bytes_ = 0;
}

void LargeKeys::look() {
    const auto bytes = kv_.bytes();
    const auto near_limit = data_bytes_max_ / 2;
    if (bytes < std::min(keys_are_large_from, near_limit)) return found_.clear();
    if (!found_.empty() && in_megabytes(bytes) == in_megabytes(bytes_)) return;
    bytes_ = bytes;
    BytesByName of_prefixes;
    for (const auto& [key, entry] : kv_.entries()) {
        const auto slash = key.find('/');
        of_prefixes[std::string_view(key).substr(0, slash == std::string::npos ? 0 : slash + 1)] +=
            key.size() + entry->value.size();
    }
    std::vector<std::string> named;
    for (const auto& [prefix, size] : list_largest(of_prefixes, prefixes_named_max))
        named.push_back(fmt::format("{} in {}",
                                    in_megabytes(size),
                                    prefix.empty() ? "keys without a slash"
                                                   : prefix.substr(0, prefix_shown_max)));
    BytesByName of_writers;
    for (const auto& [name, note] : notes_.entries()) {
        std::size_t size = 0;
        std::from_chars(note->to.data(), note->to.data() + note->to.size(), size);
        if (note->kind == journal::Subject::key) of_writers[note->by] += size;
    }
    auto text = fmt::format("keys take {} of the core's {}: {}",
                            in_megabytes(bytes),
                            in_megabytes(data_bytes_max_),
                            fmt::join(named, ", "));
    for (const auto& [writer, size] : list_largest(of_writers, 1))
        text += fmt::format("; lately {} has written the most", writer);
    found_ = {{.name = "keys_large",
               .text = std::move(text),
               .severity = bytes >= near_limit ? Severity::soon : Severity::notice,
               .next = "roster journal --since 1h"}};
}

}  // namespace agent::overview
