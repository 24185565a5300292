#pragma once
// The journal on disk: entries appended to files of a few MiB, the oldest removed first.
//
// Fed by:  Journal, with the entries of about a second at once.
// Read by: Journal at its start, and questions about older entries.
// Thread:  Segments: one at a time. read_entries(): any, also while Segments writes.
// Holds:   each batch has a length and a checksum. A damaged or cut batch, and what follows it in
//          its file, is left out; other files are not affected. Everything stays for a week, unless it
//          is above the limit of size. A clock that jumps forward removes only a few files.
// Fails:   append() returns why it wrote nothing. Damaged files, and those of a later version, are
//          counted, and logged once. Nothing throws.

#include "agent/base/model/packed.hpp"
#include "agent/status/journal/entry.hpp"
#include "agent/status/journal/packing.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <limits>
#include <string>
#include <vector>

namespace agent::journal {

struct SegmentLimits {
    std::uintmax_t segment_bytes = std::uintmax_t{4} << 20U;
    std::uintmax_t bytes = std::uintmax_t{512} << 20U;  // of all
    std::chrono::hours segment_age{24};                 // then a new one begins
    std::chrono::hours age{7 * 24};
};

// One file of the journal, as far as it can be read.
struct Segment {
    std::int64_t begun_ms = 0;
    std::size_t intact = 0;  // octets from its begin
    std::string fault = {};  // why the rest cannot be read; empty: there is no rest
    Packer packer = {};      // to append more
};

class Segments {
public:
    explicit Segments(std::filesystem::path folder, SegmentLimits limits = {});
    ~Segments();
    Segments(const Segments&) = delete;
    Segments& operator=(const Segments&) = delete;

    // Cuts off a damaged end, so that appending goes on after what is intact. Returns the newest
    // entries of the last run. Call it before append().
    std::vector<Entry> open(std::size_t newest);
    // Returns the error; empty: everything is written.
    std::string append(const std::vector<Packed<Entry>>& entries, std::int64_t now_ms);

    [[nodiscard]] std::uint64_t damaged() const { return damaged_; }  // files, when it was opened
    [[nodiscard]] std::uintmax_t size() const;
    // When the oldest file began; 0: there is none.
    [[nodiscard]] std::int64_t since_ms() const { return since_ms_; }

private:
    struct File {
        std::filesystem::path path;
        std::uintmax_t bytes = 0;
    };
    [[nodiscard]] std::string begin_file(std::int64_t now_ms);
    void go_on(Segment segment);
    void close_file();
    void remove_old(std::int64_t now_ms);
    void remove_first();
    void find_since();

    const std::filesystem::path folder_;
    const SegmentLimits limits_;
    std::vector<File> files_;  // the last one is written if file_ is open
    int file_ = -1;
    std::uint64_t number_ = 0;  // of the last file
    std::int64_t begun_ms_ = 0;
    std::int64_t since_ms_ = 0;
    Packer packer_;
    std::uint64_t damaged_ = 0;
};

struct EntryQuestion {
    std::int64_t from_ms = 0;
    std::int64_t to_ms = std::numeric_limits<std::int64_t>::max();
    std::size_t limit = 100;                              // the newest
    std::function<bool(const Entry&)> matches = nullptr;  // null: all; called on any thread
};
// Whether the question asks for this entry.
bool asks_for(const EntryQuestion& question, const Entry& entry);

struct FoundEntries {
    std::vector<Entry> entries;  // the newest last
    std::int64_t since_ms = 0;   // when the oldest file began; 0: there is none
    bool is_cut = false;         // there are more than the limit
};
FoundEntries read_entries(const std::filesystem::path& folder, const EntryQuestion& question);

}  // namespace agent::journal
