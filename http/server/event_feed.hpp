#pragma once
// Holds the newest changes and the overview as text, once for all event streams.
//
// Fed by:  Server, with the catalog's publications and the journal's news.
// Read by: roster/event_stream.
// Thread:  http.
// Holds:   the last changes_max changes, so a client that reconnects soon misses none. The overview
//          is written once for all callers who see the same.

#include "agent/base/model/packed.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/journal/journal.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace http {

class EventFeed {
public:
    explicit EventFeed(std::size_t changes_max = 10'000) : changes_max_(changes_max) {}

    // `index`: of the catalog after the publication.
    void add(const agent::catalog::Publication& publication, std::uint64_t index);
    void add(const agent::journal::News& news);
    void forget_overviews() { overviews_.clear(); }

    // The services that changed after `index`; nothing if that is too long ago.
    [[nodiscard]] std::optional<std::set<std::string>> changed_since(std::uint64_t index) const;
    // Calls `visit` for each entry of the journal after number `seen`, or after the transaction
    // `index`. Returns the number of the newest one.
    using Visit = std::function<void(const agent::journal::Entry&)>;
    [[nodiscard]] std::uint64_t
    visit_journal(std::uint64_t seen, std::uint64_t index, const Visit& visit) const;
    // Of the journal's last news.
    [[nodiscard]] std::uint64_t journal_revision() const { return journal_revision_; }
    // `view`: equal for callers who see the same. `write` is called for the first of them.
    std::shared_ptr<const std::string> overview(const std::string& view,
                                                const std::function<std::string()>& write);

private:
    struct Changed {
        std::uint64_t index;
        std::string service;
    };

    std::size_t changes_max_;
    std::deque<Changed> changes_;    // by index
    std::uint64_t complete_from_{};  // all changes after this index are there
    std::deque<agent::Packed<agent::journal::Entry>> entries_;
    std::uint64_t entries_told_ = 0;  // in total; the number of the newest one
    std::uint64_t journal_revision_ = 0;
    std::map<std::string, std::shared_ptr<const std::string>> overviews_;
};

}  // namespace http
