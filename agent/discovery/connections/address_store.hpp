#pragma once
// Follows the records of virtual addresses and the services that need one, and publishes the
// addresses of this host.
//
// Fed by:  the znodes below /roster/virtual; the catalog; its file, at the start.
// Read by: Redirector, through publications; AddressKeeper; NameWaits.
// Thread:  agent. The file is written on the disk thread.
// Holds:   it does nothing unless this host has `virtual = true`, or the master calls activate().
//          With `follow = "asked"` it follows only the services of `always`, and those that ask()
//          has named since the host booted: a program may keep an address for ever. Without the
//          core, ask() gives a spare number to a service that the catalog has. A service keeps its
//          address while its record is damaged.
// Fails:   a file that cannot be read is ignored. Missing addresses are problems.

#include "agent/base/config/settings/connections.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/connections/address_book.hpp"
#include "agent/discovery/connections/host_addresses.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/mirror.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct AddressStoreOptions {
    config::ConnectionsConfig config;
    std::filesystem::path file;
    std::string origin;                                // a file of any other is ignored
    std::function<catalog::Publication()> everything;  // the whole catalog
    // Returns all spellings of a service as one, with other sites; or null.
    std::function<std::shared_ptr<const catalog::ServiceView>(const std::string& service)> find;
    // Only with `follow = "asked"`: makes the catalog follow a service, and waits until it is read.
    std::function<coord::Task<bool>(std::string service)> follow = {};
    std::vector<std::string> always = {};  // patterns
};

class AddressStore {
public:
    AddressStore(coord::Client& client, coord::Executor& disk, AddressStoreOptions options);

    void subscribe(std::function<void(const std::shared_ptr<const VirtualAddresses>&)> subscriber);
    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    [[nodiscard]] Problems problems() const;

    // Returns whether the name has just got its address or will in a moment; nothing if only the
    // core could tell. With `follow = "asked"`, the service is followed from now on. A name with a
    // tag gets its address now, if an instance has that tag or a check that decides about it.
    coord::Task<std::optional<bool>> ask(std::string name);
    [[nodiscard]] bool was_asked(const std::string& service) const {
        return asked_.contains(service);
    }

    // For the master. `changed` gets each service that has come or gone, or whose record has.
    void activate();
    void on_change(std::function<void(const std::string&)> changed) {
        changed_ = std::move(changed);
    }
    // Waits until the book has everything that is committed now. Returns false after a second.
    coord::Task<bool> catch_up();
    [[nodiscard]] const AddressBook& book() const { return book_; }
    [[nodiscard]] bool is_living(std::string_view service) const {
        return living_.contains(catalog::AnyCase{service});
    }
    [[nodiscard]] std::set<std::string> list_services() const;  // living, or with a record

private:
    using Clock = std::chrono::steady_clock;

    [[nodiscard]] Parsed<StoredAddress> read(const std::string& service,
                                             const coord::CachedZnode& znode) const;
    void restore();
    void adopt(const std::string& name, std::uint32_t number);
    void take(const std::vector<coord::Change<StoredAddress>>& changes);
    void take(const catalog::Change<catalog::ServiceView>& change);
    void tell_changes();
    std::optional<bool> add_tagged(const std::string& name);  // returns as ask()
    [[nodiscard]] bool is_needed(const std::string& name) const;
    void follow(const std::string& service);
    void note_lack(const std::string& service);
    [[nodiscard]] bool is_overdue(Clock::time_point lacks_since) const;
    void save();

    coord::Client& client_;
    coord::Executor& disk_;
    const AddressStoreOptions options_;
    std::function<void(const std::shared_ptr<const VirtualAddresses>&)> subscriber_;
    std::function<void(const std::string&)> changed_;
    AddressBook book_;
    std::set<std::string, catalog::AnyCaseOrder> living_;  // services with instances, as spelled
    std::set<std::string> asked_;
    HostAddresses own_{options_.config.range, [this](const auto& name) { return is_needed(name); }};
    std::string without_room_;  // the last name with a tag that got no address
    // A program may ask for a wrong tag all the time, so the tags of the last service are kept.
    mutable std::weak_ptr<const catalog::ServiceView> tags_of_;
    mutable std::set<std::string> tags_;
    std::map<std::string, Clock::time_point> lacking_;  // living services without an address
    Clock::time_point connected_since_ = Clock::time_point::max();
    Clock::time_point published_at_;
    bool is_active_ = false;
    bool has_published_ = false;
    bool is_unsaved_ = false;
    std::shared_ptr<coord::Fault> not_saved_;  // shared with the disk thread
    coord::MetricSet unreported_;
    coord::SkippedZnodes skipped_{"agent.connections", unreported_, "", ""};
    coord::Mirror<StoredAddress> mirror_;
    coord::TreeCache cache_;
    coord::Loop saving_{client_.io(), "save addresses", {}, [this] { save(); }};
};

}  // namespace agent::connections
