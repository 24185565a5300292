#pragma once
// The endpoints of each target that a stream subscribes to, encoded once for all of those streams.
//
// Fed by:  Server, with the services that have changed.
// Read by: Stream; review_streams().
// Thread:  http. It reaches the catalog only through Source.
// Holds:   the verdict is that for DNS. A list exists only while it has a subscriber.
//          One counter numbers the changes of all lists and all responses. So a response has every
//          change with a lower number.

#include "agent/base/host/interface.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/verdict/question.hpp"
#include "modules/xds/quota.hpp"
#include "modules/xds/target.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::xds {

using Revision = std::uint64_t;

struct EndpointList {
    Revision revision = 0;  // of `encoded`; 0: the service is not known yet, so nothing is sent
    std::string encoded;
    bool is_registered = false;
    bool is_awaited = true;  // by drains and splits; not if it is of another site, or has failed
    // The drains and the split, each with the first revision that follows it:
    std::map<std::string, Revision> drained;  // by instance_name()
    std::int64_t split = 0;                   // its version
    Revision split_since = 0;
};

// The result of looking a target up in the catalog.
struct Finding {
    std::shared_ptr<const catalog::ServiceView> service = {};  // the whole view; or null
    catalog::Where where = {catalog::Scope::plain};
    std::string failure = {};  // why it cannot be looked up
};

class Source : public host::Interface {
public:
    // Returns nothing if the service is not known yet. Call refresh() when it is.
    virtual std::optional<Finding> find(const Target& target) = 0;
    virtual void forget(const std::string& service) = 0;  // It has lost its last subscriber.
};

class EndpointLists {
    struct Entry;

public:
    // Keeps a list, until it is destroyed. `on_change` must not end or add a subscription.
    class Subscription {
    public:
        Subscription(EndpointLists& lists,
                     Target target,
                     const Account& account,
                     const std::function<void()>& on_change);
        ~Subscription();
        Subscription(const Subscription&) = delete;
        Subscription& operator=(const Subscription&) = delete;

        [[nodiscard]] const EndpointList& list() const;

    private:
        friend EndpointLists;
        EndpointLists& lists_;
        Target target_;
        const std::function<void()>& on_change_;
        Entry& entry_;
    };

    EndpointLists(Source& source, verdict::Question question);

    // Returns why the account cannot subscribe to the target; empty if it can.
    [[nodiscard]] std::string refuse(const Target& target, const Account& account) const;
    void refresh(const std::string& service);  // in lower case
    [[nodiscard]] bool has(const std::string& service) const { return lists_.contains(service); }
    [[nodiscard]] std::vector<std::string> services() const;
    Revision next_revision() { return ++revision_; }

private:
    struct Entry {
        explicit Entry(const Account& account) : lease(account, Use::variants) {}

        Lease lease;
        EndpointList list;
        std::set<const Subscription*> subscribers;
    };

    void refresh(const Target& target, Entry& entry);

    Source& source_;
    verdict::Question question_;
    std::map<std::string, std::map<Target, Entry>> lists_;  // by service
    Revision revision_ = 0;
};

}  // namespace agent::xds
