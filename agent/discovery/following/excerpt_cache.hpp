#pragma once
// Shows DNS and HTTP the catalog, and besides it what a server has told about other subjects.
//
// Fed by:  Following, with the catalog's publications and the servers' excerpts.
// Read by: dns and http, through the publications that it returns.
// Thread:  agent. Pure: the time is an argument.
// Holds:   each change has the view that was shown before. A view of the catalog is never replaced by
//          an excerpt. A cached view is shown as long as any excerpt has it.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/following/coverage.hpp"
#include "agent/discovery/following/subject.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::following {

class ExcerptCache {
public:
    using TimePoint = std::chrono::steady_clock::time_point;
    using Publication = catalog::Publication;

    // `coverage` tells what the catalog has.
    explicit ExcerptCache(const Coverage& coverage) : coverage_(coverage) {}

    Publication merge(const Publication& of_catalog);
    // Replaces an earlier excerpt of the subject. `asked_at`: when the server was asked.
    Publication
    put(const Subject& subject, const catalog::SavedCatalog& excerpt, TimePoint asked_at);
    // `is_over` gets each excerpt with its `asked_at`.
    Publication end(const std::function<bool(const Subject&, TimePoint)>& is_over);

    [[nodiscard]] std::optional<TimePoint> asked_at(const Subject& subject) const;
    // The services and nodes of an excerpt.
    [[nodiscard]] std::vector<Subject> contents(const Subject& subject) const;
    [[nodiscard]] std::vector<std::shared_ptr<const catalog::ServiceView>>
    find_service(std::string_view name) const;  // all spellings
    [[nodiscard]] std::vector<std::string> spellings_of_node(std::string_view name) const;
    [[nodiscard]] std::size_t size() const { return entries_.size(); }

private:
    struct Entry {
        TimePoint asked_at;
        std::vector<std::string> services = {};
        std::vector<std::string> nodes = {};
    };
    template <class View>
    struct Views {
        using Changes = std::vector<catalog::Change<View>>;
        struct Cached {
            std::shared_ptr<const View> shown;  // null: the catalog has taken over
            std::size_t excerpts = 0;
        };

        void add(const std::string& name, std::shared_ptr<const View> view, Changes& changes);
        void remove(const std::string& name, Changes& changes);
        std::shared_ptr<const View> hand_over(const std::string& name);

        catalog::ByAnyCase<Cached> views;
    };

    void release(const Entry& entry, Publication& to);

    const Coverage& coverage_;
    Publication state_;  // the catalog's last, without its changes
    std::map<Subject, Entry> entries_;
    Views<catalog::ServiceView> services_;
    Views<catalog::NodeView> nodes_;
};

}  // namespace agent::following
