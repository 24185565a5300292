#include "agent/status/journal/segments.hpp"

#include "coord/base/log.hpp"

#include <boost/crc.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <fstream>
#include <iterator>
#include <limits>
#include <optional>
#include <string_view>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace agent::journal {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view suffix = ".entries";
constexpr std::string_view magic = "roster journal 1\n";
constexpr std::size_t time_bytes = 8;
constexpr std::size_t header_bytes = magic.size() + time_bytes;
constexpr std::size_t frame_bytes = 8;  // length and checksum
// A file that is older than a week may hold newer times, and the other way round, because a clock
// was wrong: look at this much more.
constexpr std::int64_t wrong_clock_ms = std::chrono::milliseconds(std::chrono::hours(25)).count();
// Per new file, so that a clock in the far future cannot remove everything.
constexpr int removed_at_once_max = 2;

void put(std::uint64_t number, std::size_t bytes, std::string& to) {
    for (std::size_t i = 0; i < bytes; ++i) to += static_cast<char>(number >> (8 * i));
}
std::uint64_t take(std::string_view octets, std::size_t bytes) {
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < bytes; ++i)
        number |= std::uint64_t{static_cast<unsigned char>(octets[i])} << (8 * i);
    return number;
}

std::uint32_t checksum(std::string_view octets) {
    boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc;
    crc.process_bytes(octets.data(), octets.size());
    return crc.checksum();
}

std::string reason() { return std::generic_category().message(errno); }

bool write_all(int file, std::string_view octets) {
    while (!octets.empty()) {
        const auto written = ::write(file, octets.data(), octets.size());
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return false;
        octets.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
}

struct Listed {
    std::uint64_t number = 0;
    fs::path path;
};

// The oldest first.
std::vector<Listed> list(const fs::path& folder) {
    std::vector<Listed> files;
    std::error_code error;
    for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
        const auto name = at->path().filename().string();
        const auto digits = name.find_first_not_of("0123456789");
        if (digits == 0 || digits == std::string::npos || digits > 18 ||
            std::string_view(name).substr(digits) != suffix)
            continue;
        files.push_back({std::stoull(name.substr(0, digits)), at->path()});
    }
    std::sort(files.begin(), files.end(), [](const auto& a, const auto& b) {
        return a.number < b.number;
    });
    return files;
}

std::string read_file(const fs::path& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

// Returns the time in a file's header, or 0 if it is negative. No checksum covers it.
std::int64_t take_begin(std::string_view header) {
    const auto time_ms = static_cast<std::int64_t>(take(header.substr(magic.size()), time_bytes));
    return std::max<std::int64_t>(time_ms, 0);
}

// When the file began; 0: it cannot be read.
std::int64_t read_begin(const fs::path& path) {
    std::ifstream in(path, std::ios::binary);
    std::string header(header_bytes, '\0');
    in.read(header.data(), static_cast<std::streamsize>(header.size()));
    if (!in || !header.starts_with(magic)) return 0;
    return take_begin(header);
}

// Calls visit(entry) for each entry, up to the first damage.
template <class Visit>
Segment read_segment(std::string_view octets, Visit visit) {
    Segment segment;
    if (octets.size() < header_bytes || !octets.starts_with(magic)) {
        const bool is_later = octets.starts_with(magic.substr(0, magic.find('1')));
        segment.fault = is_later && octets.size() >= header_bytes ? "a later version wrote it"
                                                                  : "its first line is damaged";
        return segment;
    }
    segment.begun_ms = take_begin(octets);
    segment.intact = header_bytes;
    std::vector<Entry> entries;  // of one batch
    while (segment.intact < octets.size()) {
        auto rest = octets.substr(segment.intact);
        const auto size = rest.size() < frame_bytes ? rest.size() : take(rest, 4);
        if (rest.size() < frame_bytes || size > rest.size() - frame_bytes) {
            segment.fault = "its end is missing";
            return segment;
        }
        auto batch = rest.substr(frame_bytes, size);
        bool is_intact = checksum(batch) == take(rest.substr(4), 4);
        while (is_intact && !batch.empty()) {
            auto entry = segment.packer.unpack(batch);
            is_intact = entry.has_value();
            if (entry) entries.push_back(std::move(*entry));
        }
        if (!is_intact) {
            segment.fault = "it is damaged";
            return segment;
        }
        for (auto& entry : entries) visit(std::move(entry));
        entries.clear();
        segment.intact += frame_bytes + size;
    }
    return segment;
}

}  // namespace

// ---- writing

Segments::Segments(fs::path folder, SegmentLimits limits)
    : folder_(std::move(folder)), limits_(limits) {}

Segments::~Segments() { close_file(); }

std::vector<Entry> Segments::open(std::size_t newest) {
    std::deque<Entry> entries;
    const auto listed = list(folder_);
    for (const auto& [number, path] : listed) {
        std::error_code error;
        const auto bytes = fs::file_size(path, error);
        files_.push_back({path, error ? 0 : bytes});
        number_ = number;
    }
    for (auto file = listed.rbegin(); file != listed.rend() && entries.size() < newest; ++file) {
        const auto octets = read_file(file->path);
        std::deque<Entry> here;
        auto segment = read_segment(octets, [&](Entry entry) {
            here.push_back(std::move(entry));
            if (here.size() > newest - entries.size()) here.pop_front();
        });
        entries.insert(
            entries.begin(), std::move_iterator(here.begin()), std::move_iterator(here.end()));
        if (!segment.fault.empty()) {
            ++damaged_;
            coord::logger("agent.journal")
                .warn("part of the journal is left out file={} octets={} why=\"{}\"",
                      file->path.string(),
                      octets.size() - segment.intact,
                      segment.fault);
            // The packer may have learned texts and times from the batch that is left out.
            const auto intact = std::string_view(octets).substr(0, segment.intact);
            segment.packer = read_segment(intact, [](const Entry&) {}).packer;
        }
        if (file == listed.rbegin()) go_on(std::move(segment));
    }
    find_since();
    return {std::move_iterator(entries.begin()), std::move_iterator(entries.end())};
}

// Appends to the newest file, after what is intact. Otherwise, a new one begins.
void Segments::go_on(Segment segment) {
    auto& file = files_.back();
    const auto intact = static_cast<off_t>(segment.intact);
    if (intact == 0 || (!segment.fault.empty() && ::truncate(file.path.c_str(), intact) != 0))
        return;
    file.bytes = segment.intact;
    begun_ms_ = segment.begun_ms;
    packer_ = std::move(segment.packer);
    file_ = ::open(file.path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
}

void Segments::find_since() {
    since_ms_ = 0;
    for (auto file = files_.begin(); file != files_.end() && since_ms_ == 0; ++file)
        since_ms_ = read_begin(file->path);
}

std::string Segments::append(const std::vector<Packed<Entry>>& entries, std::int64_t now_ms) {
    if (entries.empty()) return "";
    const auto age = std::chrono::milliseconds(now_ms - begun_ms_);
    const bool is_full =
        file_ >= 0 && (files_.back().bytes >= limits_.segment_bytes || age >= limits_.segment_age);
    if (is_full) close_file();
    if (file_ < 0)
        if (auto failure = begin_file(now_ms); !failure.empty()) return failure;
    std::string batch;
    for (const auto& entry : entries) packer_.pack(entry.unpack(), batch);
    std::string octets;
    put(batch.size(), 4, octets);
    put(checksum(batch), 4, octets);
    octets += batch;
    if (write_all(file_, octets)) {
        files_.back().bytes += octets.size();
        return "";
    }
    auto failure = files_.back().path.string() + ": " + reason();
    // The next batch would refer to texts of this one, so it begins a new file.
    if (::ftruncate(file_, static_cast<off_t>(files_.back().bytes)) != 0)
        failure += "; its end cannot be cut off: " + reason();
    close_file();
    return failure;
}

std::string Segments::begin_file(std::int64_t now_ms) {
    std::error_code error;
    fs::create_directories(folder_, error);
    remove_old(now_ms);
    const auto path = folder_ / fmt::format("{:010}{}", number_ + 1, suffix);
    file_ = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file_ < 0) return path.string() + ": " + reason();
    std::string header(magic);
    put(static_cast<std::uint64_t>(now_ms), time_bytes, header);
    if (!write_all(file_, header)) {
        auto failure = path.string() + ": " + reason();
        ::close(std::exchange(file_, -1));
        fs::remove(path, error);
        return failure;
    }
    ++number_;
    files_.push_back({path, header.size()});
    begun_ms_ = now_ms;
    packer_ = Packer();
    find_since();
    return "";
}

void Segments::close_file() {
    if (file_ < 0) return;
    ::fdatasync(file_);
    ::close(std::exchange(file_, -1));
}

void Segments::remove_old(std::int64_t now_ms) {
    while (!files_.empty() && size() + limits_.segment_bytes > limits_.bytes) remove_first();
    for (int i = 0; i < removed_at_once_max && files_.size() > 1; ++i) {
        struct ::stat last = {};
        if (::stat(files_.front().path.c_str(), &last) != 0) return;
        const auto written_ms = std::int64_t{last.st_mtim.tv_sec} * 1000;
        if (std::chrono::milliseconds(now_ms - written_ms) <= limits_.age) return;
        remove_first();
    }
}

void Segments::remove_first() {
    std::error_code ignored;
    fs::remove(files_.front().path, ignored);
    files_.erase(files_.begin());
}

std::uintmax_t Segments::size() const {
    std::uintmax_t bytes = 0;
    for (const auto& file : files_) bytes += file.bytes;
    return bytes;
}

// ---- reading

bool asks_for(const EntryQuestion& question, const Entry& entry) {
    return entry.time_ms >= question.from_ms && entry.time_ms <= question.to_ms &&
           (!question.matches || question.matches(entry));
}

FoundEntries read_entries(const fs::path& folder, const EntryQuestion& question) {
    FoundEntries found;
    const auto files = list(folder);
    const auto enough_ms = std::max<std::int64_t>(question.from_ms, 0) - wrong_clock_ms;
    std::deque<Entry> entries;
    for (auto file = files.rbegin(); file != files.rend() && !found.is_cut; ++file) {
        std::deque<Entry> here;
        auto newest_ms = std::numeric_limits<std::int64_t>::min();
        const auto wanted = question.limit - entries.size();
        const auto segment = read_segment(read_file(file->path), [&](Entry entry) {
            newest_ms = std::max(newest_ms, entry.time_ms);
            if (!asks_for(question, entry)) return;
            here.push_back(std::move(entry));
            if (here.size() <= wanted) return;
            here.pop_front();
            found.is_cut = true;
        });
        entries.insert(
            entries.begin(), std::move_iterator(here.begin()), std::move_iterator(here.end()));
        const bool is_read = segment.intact > 0;
        if (is_read && newest_ms < enough_ms &&
            newest_ms != std::numeric_limits<std::int64_t>::min())
            break;
    }
    for (const auto& file : files) {
        if (found.since_ms == 0) found.since_ms = read_begin(file.path);
    }
    found.entries.assign(std::move_iterator(entries.begin()), std::move_iterator(entries.end()));
    return found;
}

}  // namespace agent::journal
