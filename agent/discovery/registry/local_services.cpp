#include "agent/discovery/registry/local_services.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/discovery/registry/local_services_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <utility>

namespace agent::registry {

namespace {

Rejection invalid(std::string message) { return {Rejection::Kind::invalid, std::move(message)}; }

Rejection unknown_service(const std::string& id) {
    return {Rejection::Kind::not_found,
            "Unknown service ID \"" + id +
                "\". Ensure that the service ID is passed, not the service name."};
}

std::string address_and_port(const ServiceDefinition& service) {
    return fmt::format("{} {}", service.address, service.port);
}

// Collects why entries of the configuration were rejected, one line each.
class Refusals {
public:
    // Returns whether the entry was refused.
    bool add(const char* noun, const std::string& id, const Verdict& verdict) {
        constexpr std::size_t told_max = 20;
        if (!verdict) return false;
        if (!all_) all_ = Rejection{verdict->kind, ""};
        if (++count_ <= told_max)
            all_->message += (count_ == 1 ? "" : "\n") + std::string(noun) + " \"" + id +
                             "\": " + verdict->message;
        else if (count_ == told_max + 1)
            all_->message += "\nand others";
        return true;
    }
    [[nodiscard]] const Verdict& verdict() const { return all_; }

private:
    Verdict all_;
    std::size_t count_ = 0;
};

}  // namespace

Registrations::Registrations(NodeRecord node,
                             std::size_t services_max,
                             std::size_t checks_max,
                             Outputs outputs)
    : node_(std::move(node)),
      services_max_(services_max),
      checks_max_(checks_max),
      outputs_(outputs) {
    assert(!node_.name.empty());
    touch_node();
}

Rejection Registrations::over_limit(std::string_view what, std::size_t max) {
    return {Rejection::Kind::limit,
            "too many " + std::string(what) + " on this agent (limit: " + std::to_string(max) +
                ")"};
}

// ---- services

Verdict Registrations::put_service(ServiceDefinition service,
                                   Source source,
                                   bool replace_checks,
                                   std::int64_t now_ms) {
    mend_addresses(service);
    complete(service);
    for (auto& check : service.checks) check.source = source;
    if (auto refused = refuse_service(service, replace_checks)) return refused;
    auto checks = std::exchange(service.checks, {});
    const auto id = service.id;
    store_service(std::move(service), source, now_ms);
    if (replace_checks) {
        for (const auto& old : checks_of(id)) {
            const auto is_kept = [&](const CheckDefinition& check) { return check.id == old; };
            if (std::none_of(checks.begin(), checks.end(), is_kept)) erase_check(old);
        }
    }
    for (auto& check : checks) store_check(std::move(check), now_ms);
    return {};
}

Verdict Registrations::refuse_service(const ServiceDefinition& service, bool replace) const {
    if (auto wrong = validate(service); !wrong.empty()) return invalid(std::move(wrong));
    if (!services_.contains(service.id) && services_.size() >= services_max_)
        return over_limit("services", services_max_);
    if (!has_room_for(service))
        return Rejection{Rejection::Kind::limit,
                         "too many services on this agent: " + std::string(coord::session_is_full)};
    const auto kept = replace ? std::vector<std::string>() : checks_of(service.id);
    std::set<std::string> ids(kept.begin(), kept.end());
    std::size_t added = 0;
    for (const auto& check : service.checks) {
        ids.insert(check.id);
        if (!checks_.contains(check.id)) ++added;
    }
    if (ids.size() > checks_per_service_max)
        return invalid("Validation failed: a service may have at most 64 checks");
    if (checks_.size() + added > checks_max_) return over_limit("checks", checks_max_);
    return {};
}

bool Registrations::has_room_for(const ServiceDefinition& service) const {
    if (!room_.is_limited()) return true;
    const auto bytes = instance_path(service.name, service.id, node_.name).size();
    const auto known = services_.find(service.id);
    if (known == services_.end()) return room_.holds(services_.size() + 1, path_bytes_ + bytes);
    const auto before = path_of(known->second).size();
    return bytes <= before || room_.holds(services_.size(), path_bytes_ + bytes - before);
}

void Registrations::store_service(ServiceDefinition service, Source source, std::int64_t now_ms) {
    const auto id = service.id;
    auto known = services_.get(id);
    const bool is_new = !known;
    auto local = std::move(known).value_or(LocalService{.definition = {}, .registered_ms = now_ms});
    changes_.registered.insert(id);
    const bool is_same = !is_new && local.definition == service && local.source == source;
    if (is_same && source != Source::api) return;
    // An instance that gets the setting while it serves is warm already.
    if (!is_new && local.definition.warm_up.count() == 0 && service.warm_up.count() > 0)
        local.warm_at = to_string(boot_clock_());
    renew(local, service, now_ms);
    if (is_same) return services_.put(id, local);
    const bool is_renamed = !is_new && local.definition.name != service.name;
    if (is_renamed) leave(path_of(local));
    if (is_new) count(local.owner, 1, 0);
    if (!service.enable_tag_override || service.tags != local.definition.tags)
        local.overridden_tags.reset();
    has_warm_ups_ = has_warm_ups_ || service.warm_up.count() > 0;
    local.definition = std::move(service);
    const bool was_of_container = std::exchange(local.source, source) == Source::container;
    services_.put(id, local);
    auto path = path_of(local);
    if (was_of_container || source == Source::container)
        changes_.keys.insert(to_key(leaving_key, path));  // see line()
    if (is_new || is_renamed) path_bytes_ += path.size();
    confirm_gone(path);  // It should exist after all.
    changes_.keys.insert(to_key(service_key, id));
    changes_.paths.insert(std::move(path));
}

// A program may register before it listens, also when it restarts.
void Registrations::renew(LocalService& local,
                          const ServiceDefinition& service,
                          std::int64_t now_ms) {
    const auto& before = local.definition;
    if (before.address != service.address || before.port != service.port) {
        const auto restart = restarting_.extract(service.id);
        local.seen_port = {};
        local.warm_at.clear();
        if (restart && restart.mapped() == address_and_port(service))
            local.seen_port = {.was_open = true, .closed_ms = now_ms, .has_just_closed = true};
    }
    local.seen_port.has_expired = false;
    local.seen_port.renewed_ms = service.ephemeral ? now_ms : 0;
    if (service.ephemeral) changes_.keys.insert(to_key(service_key, service.id));
}

Verdict Registrations::refuse_user(const ServiceDefinition& service, const Owner& owner) const {
    const auto found = usage_.find(owner.user);
    if (found == usage_.end() || owner.user.empty() || owner.user == "0") return {};
    const auto& usage = found->second;
    const auto is_new = [&](const auto& check) { return !checks_.contains(check.id); };
    const auto added = std::count_if(service.checks.begin(), service.checks.end(), is_new);
    if (!services_.contains(service.id) && services_.size() + usage.services >= services_max_)
        return over_limit("services of this user", usage.services);
    if (added > 0 && checks_.size() + usage.checks + static_cast<std::size_t>(added) > checks_max_)
        return over_limit("checks of this user", usage.checks);
    return {};
}

void Registrations::count(const Owner& owner, std::ptrdiff_t services, std::ptrdiff_t checks) {
    const auto usage = usage_.try_emplace(owner.user).first;
    usage->second.services += static_cast<std::size_t>(services);
    usage->second.checks += static_cast<std::size_t>(checks);
    if (usage->second.services == 0) usage_.erase(usage);
}

void Registrations::set_owner(const std::string& id, Owner owner) {
    auto service = services_.at(id);
    if (service.owner == owner) return;
    const auto checks = static_cast<std::ptrdiff_t>(checks_of(id).size());
    count(service.owner, -1, -checks);
    service.owner = std::move(owner);
    count(service.owner, 1, checks);
    services_.put(id, service);
    changes_.keys.insert(to_key(service_key, id));
}

Verdict Registrations::override_tags(const std::string& id, std::vector<std::string> tags) {
    auto service = services_.get(id);
    if (!service || !service->definition.enable_tag_override) return unknown_service(id);
    service->overridden_tags = std::move(tags);
    services_.put(id, *service);
    changes_.keys.insert(to_key(service_key, id));
    touch_owner(id);
    return {};
}

Verdict Registrations::remove_service(const std::string& id) {
    if (!services_.contains(id)) return unknown_service(id);
    erase_service(id);
    return {};
}

void Registrations::erase_service(const std::string& id) {
    for (const auto& check : checks_of(id)) erase_check(check);
    const auto service = services_.at(id);
    leave(path_of(service));
    count(service.owner, -1, 0);
    services_.erase(id);
    warming_.erase(id);
    changes_.keys.insert(to_key(service_key, id));
}

// The file keeps the path until the removal is confirmed. If the agent restarts within the session,
// the znode may still exist.
void Registrations::leave(const std::string& path) {
    path_bytes_ -= path.size();
    stale_outputs_.erase(path);
    leaving_.insert(path);
    changes_.keys.insert(to_key(leaving_key, path));
    changes_.paths.insert(path);
}

void Registrations::confirm_gone(const std::string& path) {
    if (leaving_.erase(path) > 0) changes_.keys.insert(to_key(leaving_key, path));
}

void Registrations::expect_restart(const std::string& id) {
    const auto found = services_.find(id);
    if (found == services_.end() || !found->second.seen_port.was_open) return;
    if (restarting_.size() >= services_max_) restarting_.clear();
    restarting_[id] = address_and_port(found->second.definition);
}

void Registrations::move_from(const std::string& former) {
    for (const auto& [id, local] : services_) {
        if (local.source != Source::api) continue;
        auto service = local.definition;
        replace_address(service, former, node_.address);
        store_service(std::move(service), Source::api, local.registered_ms);
    }
    for (const auto& [id, known] : checks_) {
        if (known.definition.source != Source::api) continue;
        auto check = known.definition;
        replace_address(check, former, node_.address);
        store_check(std::move(check), 0);  // The time is for TTL checks, which do not change.
    }
}

// ---- configuration

Verdict Registrations::apply_config(std::vector<ServiceDefinition> services,
                                    std::vector<CheckDefinition> node_checks,
                                    std::int64_t now_ms,
                                    Undeclared undeclared) {
    Refusals refused;
    std::set<std::string> declared_services;
    std::set<std::string> declared_checks;
    std::erase_if(services, [&](ServiceDefinition& service) {
        mend_addresses(service);
        complete(service);
        declared_services.insert(service.id);
        const auto wrong = validate(service);
        if (!wrong.empty())
            for (const auto& check : checks_of(service.id)) declared_checks.insert(check);
        for (const auto& check : service.checks) declared_checks.insert(check.id);
        return refused.add("service", service.id, wrong.empty() ? Verdict() : invalid(wrong));
    });
    for (auto& check : node_checks) {
        if (check.id.empty()) check.id = check.name;
        declared_checks.insert(check.id);
    }
    if (undeclared == Undeclared::removed) forget_config(declared_services, declared_checks);

    for (auto& service : services) {
        const auto id = service.id;
        refused.add("service", id, put_service(std::move(service), Source::config, false, now_ms));
    }
    for (auto& check : node_checks) {
        const auto id = check.id;
        refused.add("check", id, put_check(std::move(check), Source::config, now_ms));
    }
    return refused.verdict();
}

void Registrations::forget_config(const std::set<std::string>& but_services,
                                  const std::set<std::string>& but_checks) {
    std::vector<std::string> gone;
    for (const auto& [id, local] : services_) {
        if (local.source == Source::config && !but_services.contains(id)) gone.push_back(id);
    }
    for (const auto& id : gone) erase_service(id);
    gone.clear();
    for (const auto& [id, check] : checks_) {
        if (check.definition.source == Source::config && !but_checks.contains(id))
            gone.push_back(id);
    }
    for (const auto& id : gone) erase_check(id);
}

}  // namespace agent::registry
