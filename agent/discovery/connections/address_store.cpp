// Tested by: tests/system/virtual_addresses_test.py
#include "agent/discovery/connections/address_store.hpp"

#include "agent/discovery/connections/saved_addresses.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <system_error>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::seconds address_comes_within{3};
constexpr std::size_t saved_bytes_max = std::size_t{32} << 20U;

Parsed<SavedAddresses> load_addresses(const std::filesystem::path& path) {
    try {
        const coord::File file(path, coord::File::Mode::read);
        return decode_saved_addresses(file.read(0, std::min(file.size(), saved_bytes_max)));
    } catch (const std::system_error& unreadable) {
        if (unreadable.code() == std::errc::no_such_file_or_directory) return {};
        return {std::nullopt, unreadable.what()};
    }
}

// The tags that an instance has, or that one of its checks decides about.
std::set<std::string> list_possible_tags(const catalog::ServiceView& service) {
    std::set<std::string> tags;
    for (const auto& offered : verdict::find_offered(service, {catalog::Scope::plain})) {
        for (const auto& instance : *offered.instances) {
            for (const auto tag : instance.record.tags()) tags.insert(fold_case(tag));
            for (const auto& check : instance.record.checks())
                tags.insert(fold_case(check.definition.tag));
        }
    }
    return tags;
}

}  // namespace

AddressStore::AddressStore(coord::Client& client,
                           coord::Executor& disk,
                           AddressStoreOptions options)
    : client_(client),
      disk_(disk),
      options_(std::move(options)),
      not_saved_(std::make_shared<coord::Fault>(
          "agent.connections", "virtual_addresses_not_saved", Severity::soon)),
      mirror_({.read = [this](const auto& name, const auto& znode) { return read(name, znode); },
               .malformed = skipped_,
               .entries_max = 2 * addresses_max}),
      cache_(client,
             std::string(virtual_root),
             1,
             mirror_.callbacks(),
             options_.follow ? coord::Following::chosen : coord::Following::everything) {
    cache_.take_missing_root_as_empty();  // Only the master may create it.
    mirror_.subscribe([this](const auto& step) { take(step->changes); });
}

void AddressStore::subscribe(
    std::function<void(const std::shared_ptr<const VirtualAddresses>&)> subscriber) {
    subscriber_ = std::move(subscriber);
}

void AddressStore::start() {
    if (!options_.config.is_virtual) {
        std::error_code ignored;
        std::filesystem::remove(options_.file, ignored);
        return;
    }
    saving_.start_asleep();
    restore();
    activate();
}

void AddressStore::activate() {
    if (std::exchange(is_active_, true)) return;
    for (const auto& change : options_.everything().services) take(change);
    cache_.start();
}

void AddressStore::stop() {
    cache_.stop();
    saving_.stop();
    if (is_unsaved_) save();
}

// ---- records

Parsed<StoredAddress> AddressStore::read(const std::string& service,
                                         const coord::CachedZnode& znode) const {
    if (!is_addressable(service)) return {std::nullopt, "a service of this name has no address"};
    const auto record = decode_address(znode.data).value;
    StoredAddress stored{service,
                         record.value_or(AddressRecord()),
                         znode.stat.version,
                         static_cast<std::int64_t>(znode.stat.mzxid),
                         !record};
    if (const auto before = mirror_.find(service); before && !record) {
        stored.record = before->record;
        stored.written_at = before->written_at;
    }
    return {std::move(stored), {}};
}

void AddressStore::take(const std::vector<coord::Change<StoredAddress>>& changes) {
    std::set<std::string> affected;
    for (const auto& change : changes) book_.apply(change, affected);
    if (changed_) std::for_each(affected.begin(), affected.end(), changed_);
    if (!options_.config.is_virtual) return;
    for (const auto& service : affected) {
        if (const auto number = book_.number_of(service); number != 0) own_.add(service, number);
        note_lack(service);
    }
    tell_changes();
}

void AddressStore::tell_changes() {
    VirtualAddresses addresses{options_.config.range, own_.take_changes()};
    if (std::exchange(has_published_, true) && addresses.changes.empty()) return;
    is_unsaved_ = true;
    saving_.wake();
    published_at_ = Clock::now();
    subscriber_(std::make_shared<const VirtualAddresses>(std::move(addresses)));
}

bool AddressStore::is_needed(const std::string& name) const {
    const auto [tag, service] = split_name(name);
    if (tag.empty()) return is_living(name) || book_.find(name) != nullptr;
    const auto view = options_.find(service);
    if (!view) return false;
    if (std::exchange(tags_of_, view).lock() != view) tags_ = list_possible_tags(*view);
    return tags_.contains(tag);
}

coord::Task<bool> AddressStore::catch_up() {
    const auto synced = co_await client_.sync(std::string(virtual_root));
    if (!synced) co_return false;
    const auto reached = co_await cache_.reached(client_.last_zxid(), std::chrono::seconds(1));
    co_return reached.has_value();
}

// ---- services

void AddressStore::publish(const catalog::Publication& publication) {
    const bool is_connected = publication.synced && publication.connected;
    connected_since_ =
        is_connected ? std::min(connected_since_, Clock::now()) : Clock::time_point::max();
    if (!is_active_) return;
    for (const auto& change : publication.services) take(change);
}

void AddressStore::take(const catalog::Change<catalog::ServiceView>& change) {
    if (!change.before && !change.after) return;
    const auto& name = change.either().name;
    const auto service = fold_case(name);
    if (!is_addressable(service)) return;
    const auto is_named = [&](const auto& pattern) { return catalog::covers(pattern, name); };
    if (options_.follow && std::any_of(options_.always.begin(), options_.always.end(), is_named))
        follow(service);
    const bool has_instances =
        change.after && (!change.after->instances.empty() || change.after->abroad);
    if (has_instances ? !living_.insert(name).second : living_.erase(name) == 0) return;
    note_lack(service);
    if (changed_) changed_(service);
}

std::set<std::string> AddressStore::list_services() const {
    std::set<std::string> all;
    for (const auto& name : living_) all.insert(fold_case(name));
    for (const auto& [service, stored] : book_.records()) all.insert(service);
    return all;
}

void AddressStore::follow(const std::string& service) {
    if (!asked_.insert(service).second) return;
    cache_.follow(service);
    note_lack(service);
}

coord::Task<std::optional<bool>> AddressStore::ask(std::string name) {
    const auto tag = split_name(name).tag;
    const auto service = split_name(name).service;
    if (!is_addressable(service) || (!tag.empty() && !is_addressable(tag))) co_return false;
    const bool has_core = client_.state() == coord::SessionState::connected;
    if (!has_core && options_.follow && !own_.contains(service) && options_.find(service)) {
        adopt(service, 0);
        tell_changes();
    }
    if (options_.follow && !asked_.contains(service)) {
        if (!has_core) co_return std::nullopt;
        // Names that do not exist must not use up catalog.follow_max.
        auto found = co_await client_.exists(address_path(service));
        if (!found && found.error() == coord::Errc::no_node)
            found = co_await client_.exists(std::string(services_root) + "/" + service);
        if (!found && found.error() == coord::Errc::no_node) co_return false;
        if (!found) co_return std::nullopt;
        const bool is_followed = co_await options_.follow(service);
        if (!is_followed) co_return std::nullopt;
        follow(service);
        const bool is_read = co_await catch_up();
        if (!is_read) co_return std::nullopt;
    }
    if (!tag.empty() && !own_.contains(name)) co_return add_tagged(name);
    if (own_.contains(name)) co_return Clock::now() < published_at_ + address_comes_within;
    const auto lack = lacking_.find(service);
    co_return lack != lacking_.end() && !is_overdue(lack->second);
}

std::optional<bool> AddressStore::add_tagged(const std::string& name) {
    if (!has_published_) return std::nullopt;
    if (!is_needed(name)) return false;
    without_room_ = own_.add(name, 0) ? "" : name;
    tell_changes();
    return without_room_.empty();
}

// ---- problems

void AddressStore::note_lack(const std::string& service) {
    const bool is_wanted = options_.config.is_virtual && (!options_.follow || was_asked(service));
    // No user has registered the core's own service, so a problem must not name it.
    if (is_wanted && service != servers_service && is_living(service) && !own_.contains(service))
        lacking_.try_emplace(service, Clock::now());
    else
        lacking_.erase(service);
}

bool AddressStore::is_overdue(Clock::time_point lacks_since) const {
    return std::max(lacks_since, connected_since_) < Clock::now() - address_comes_within;
}

Problems AddressStore::problems() const {
    const auto lack = std::find_if(lacking_.begin(), lacking_.end(), [this](const auto& one) {
        return is_overdue(one.second);
    });
    const auto& range = options_.config.range;
    const auto tell_full = [&range](const std::string& name) {
        return Problems{{.name = "virtual_range_too_small",
                         .text = fmt::format("{} has no virtual address here: {} is full; set a "
                                             "larger connections.range",
                                             name,
                                             net::format(range))}};
    };
    if (!without_room_.empty() && is_needed(without_room_)) return tell_full(without_room_);
    if (lack == lacking_.end()) return {};
    if (range.address(book_.number_of(lack->first))) return tell_full(lack->first);
    const auto which = lack->first + (lacking_.size() > 1 ? " and other services have" : " has");
    if (book_.number_of(lack->first) != 0)
        return {{.name = "virtual_range_too_small",
                 .text = fmt::format("{} no virtual address here: connections.range = \"{}\" is "
                                     "smaller than it is or was on other hosts; use one range "
                                     "everywhere, and the master renumbers within ten minutes",
                                     which,
                                     net::format(range))}};
    // The master reports a full range. The first test saves counting.
    const auto records = book_.records().size();
    if (records >= addresses_max ||
        (records >= range.size() && book_.count_taken(range.size()) == range.size()))
        return {};
    return {{.name = "virtual_addresses_missing",
             .text = which +
                     " no virtual address: " + (options_.follow ? "the range is full, or " : "") +
                     "the master assigns none. A master of release 0.3.0 cannot assign addresses, "
                     "so upgrade the agents of all servers",
             .next = "roster members"}};
}

// ---- the file

void AddressStore::restore() {
    const auto saved = load_addresses(options_.file);
    if (!saved.error.empty())
        coord::logger("agent.connections")
            .warn("saved virtual addresses ignored why=\"{}\"", saved.error);
    if (!saved.value) return;
    if (saved.value->origin != options_.origin) {
        if (options_.follow) tell_changes();  // Lookups wait for the first publication.
        return;
    }
    for (const auto* numbers : {&saved.value->numbers, &saved.value->tagged})
        for (const auto& [name, number] : *numbers) adopt(name, number);
    tell_changes();
}

void AddressStore::adopt(const std::string& name, std::uint32_t number) {
    own_.add(name, number);
    const auto service = split_name(name).service;
    note_lack(service);
    if (!options_.follow || was_asked(service)) return;
    follow(service);
    coord::spawn(client_.io(), "virtual address", [this, service]() -> coord::Task<void> {
        co_await options_.follow(service);
    });
}

// Saves at once after a quiet second: a crash must not lose an address that a program has.
void AddressStore::save() {
    is_unsaved_ = false;
    saving_.rest(std::chrono::seconds(1 + own_.numbers().size() / 10'000));
    SavedAddresses saved{options_.origin, {}};
    for (const auto& [name, number] : own_.numbers())
        (is_addressable(name) ? saved.numbers : saved.tagged).emplace(name, number);
    disk_.post([saved = std::move(saved), file = options_.file, fault = not_saved_] {
        try {
            coord::replace_file(file, encode(saved));
            fault->clear();
        } catch (const std::system_error& unwritable) {
            fault->raise(fmt::format("virtual addresses not saved for the next start why=\"{}\"",
                                     unwritable.what()));
        }
    });
}

}  // namespace agent::connections
