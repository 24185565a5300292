#pragma once
// Watches a process read the entries of the tree, and may keep an entry from its readers.
//
// Fed by:  every TreeCache of a Client.
// Thread:  the Client's.

#include "coord/proto/records.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace coord {

class EntryScreen {
public:
    enum class Verdict {
        read,
        wait,  // It will be released within seconds.
        leave_out,
    };
    using Release = std::function<void(const std::string& path)>;

    EntryScreen() = default;
    EntryScreen(const EntryScreen&) = delete;
    EntryScreen& operator=(const EntryScreen&) = delete;
    virtual ~EntryScreen() = default;

    // The entry is parsed between these two. Call both, whatever the verdict is.
    virtual Verdict
    begin_entry(const std::string& path, std::string_view data, const Stat& stat) = 0;
    virtual void end_entry() = 0;
    // The parsed entries are published between these two.
    virtual void begin_step() = 0;
    virtual void end_step() = 0;
    virtual void removed(std::string_view path) = 0;
    // `release` is called for an entry that should be read again, for as long as it exists.
    virtual void on_release(std::weak_ptr<const Release> release) = 0;
};

}  // namespace coord
