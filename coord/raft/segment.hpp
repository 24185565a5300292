#pragma once
// The format of a log segment: a header, then records, then zeros up to the end of the file.
//
// Fed by:  LogStore.
// Holds:   each record says how much of its segment was on disk when it was written. This
//          distinguishes damage, which can be before that point, from an incomplete write in a
//          crash, which is always after it. Checksums include the segment's salt, so a record
//          inside another record's payload is not valid.

#include "coord/raft/entry.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

struct SegmentHeader {
    static constexpr std::size_t size = 40;

    Index first{};  // of the first record; replaces this and later entries of earlier segments
    Term previous_term{};  // of the entry before it; 0 if there is none
    bool fresh = false;    // a snapshot has replaced all earlier segments
    std::uint32_t salt = 0;
    std::uint32_t bytes = 0;  // of the whole file, which is never shorter
};

std::string encode(const SegmentHeader& header);
std::optional<SegmentHeader> decode_header(std::string_view segment);

struct SegmentRecord {
    Index index{};
    LogEntry entry;
    std::size_t end = 0;  // offset of the first byte after it
};

std::size_t record_size(const LogEntry& entry);
void append_record(std::string& out,
                   const LogEntry& entry,
                   Index index,
                   std::size_t durable,  // offset up to which the segment is on disk
                   std::uint32_t salt);

struct SegmentScan {
    enum class End { clean, torn, damaged };

    std::vector<SegmentRecord> records;
    std::size_t end = 0;       // offset after the last valid record
    std::size_t torn_end = 0;  // offset after the last byte that is not zero
    End state = End::clean;
};

// Reads entries `first` to `last` from `part`, which starts at the record of `first` or of an
// earlier entry. Stops at the end of `part` and at an invalid record.
std::vector<LogEntry>
read_records(std::string_view part, std::uint32_t salt, Index first, Index last);

// Reads all records. Checks the bytes of entries before `bytes_from` but does not return them.
SegmentScan scan_segment(std::string_view segment, const SegmentHeader& header, Index bytes_from);

}  // namespace coord
