#pragma once
// The services that have instances, and how the last instance of the others went, or the last but one.
//
// Fed by:  ServiceKeeper, with the catalog's publications and the failures that hosts report.
// Read by: ServiceKeeper, for service_book's review().
// Thread:  agent. Pure.
// Holds:   every agent that may become the master looks, so that it knows what went together with
//          the last master. An end counts as a deregistration unless there is evidence against
//          that. An instance that only the saved catalog had does not count as seen ending.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/expectations/failures.hpp"
#include "agent/status/overview/service_book.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace agent::overview {

class ServiceSightings {
public:
    using Living =
        std::map<std::string, std::shared_ptr<const catalog::ServiceView>, catalog::AnyCaseOrder>;
    static constexpr std::size_t ends_max = 200'000;
    static constexpr std::chrono::minutes ends_kept{10};

    void apply(const catalog::Publication& publication, Now now);
    // A host's report may come before or after the removal of its instance.
    void apply(const coord::Change<expectations::HostFailures>& change);
    // The service's record has been removed, so its end is dealt with.
    void forget_end(const std::string& service) { ends_.erase(service); }

    // The end that this agent has seen, unless the record has it already. `stored` may be null.
    [[nodiscard]] std::optional<ServiceEnd>
    find_end(const std::string& service, const expectations::StoredExpectation* stored) const;
    // For a record whose instances went while this agent did not look. Ask only when all hosts had
    // time to connect.
    [[nodiscard]] ServiceEnd infer_end(const expectations::StoredExpectation& stored,
                                       Now now) const;

    // How the other instances went, if one is left. Null if this agent has not just seen that.
    [[nodiscard]] const ServiceEnd* find_shrinking(const std::string& service) const;

    [[nodiscard]] const Living& living() const { return living_; }
    [[nodiscard]] const std::map<std::string, ServiceEnd>& ends() const { return ends_; }
    // Whether the catalog is that of the core, as it is now.
    [[nodiscard]] bool is_current() const { return is_current_; }

private:
    [[nodiscard]] std::string find_loss(const catalog::InstanceView& gone,
                                        std::int64_t now_ms) const;
    [[nodiscard]] const expectations::Failure* find_failure(std::string_view host,
                                                            const std::string& service) const;
    void explain(ServiceEnd& end) const;
    void note_living(const std::shared_ptr<const catalog::ServiceView>& service, Now now);
    void
    note_shrinking(const catalog::ServiceView& before, const catalog::ServiceView& after, Now now);

    Living living_;
    std::map<std::string, std::shared_ptr<const catalog::NodeView>, std::less<>> nodes_;
    std::map<std::string, std::shared_ptr<const expectations::HostFailures>, std::less<>> failures_;
    std::map<std::string, ServiceEnd> ends_;
    std::map<std::string, ServiceEnd> shrinkings_;  // `last` has only the instances that went
    SteadyTime pruned_at_;
    bool has_read_ = false;  // the catalog from the core
    bool is_current_ = false;
};

}  // namespace agent::overview
