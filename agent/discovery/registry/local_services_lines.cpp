// Tested by: tests/system/released_data_test.py
// Writes Registrations as the lines of their file, and restores them from those.
#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/local_services_file.hpp"
#include "agent/discovery/registry/recent_drains.hpp"

#include <utility>

namespace agent::registry {

void Registrations::each_line(
    const std::function<void(std::string_view, std::string_view)>& write) const {
    const auto write_key = [&](const std::string& key) { write(key, line(key).value()); };
    if (!drained_.empty()) write_key(std::string(drained_key));
    if (drained_.host) write_key(std::string(node_key));
    for (const auto& [id, service] : services_) {
        write_key(to_key(service_key, id));
        if (service.source == Source::container) write_key(to_key(leaving_key, path_of(service)));
    }
    for (const auto& [id, check] : checks_) write_key(to_key(check_key, id));
    for (const auto& path : leaving_) write_key(to_key(leaving_key, path));
}

std::optional<std::string> Registrations::line(const std::string& key) const {
    if (key.starts_with(service_key)) {
        const auto found = services_.find(key.substr(service_key.size()));
        if (found == services_.end()) return std::nullopt;
        return encode(found->second, drained_.find(found->first));
    }
    if (key.starts_with(check_key)) {
        const auto id = key.substr(check_key.size());
        auto check = checks_.get(id);
        if (!check) return std::nullopt;
        const auto published = published_.find(id);
        // The status in the znode, so that a restart changes nothing.
        if (published != published_.end()) check->status = published->second;
        SavedCheck saved{std::move(*check)};
        if (ttl_since_.contains(id)) saved.reported = ttl_since_.at(id);
        return encode(saved);
    }
    if (key.starts_with(leaving_key)) {
        // Release 0.3.0 skips the service of a container. With this line it removes the znode, too.
        const auto path = key.substr(leaving_key.size());
        const auto service = find_service_at(path);
        const auto is_leaving =
            leaving_.contains(path) || (service && service->source == Source::container);
        return is_leaving ? std::optional<std::string>("true") : std::nullopt;
    }
    if (key == node_key) {
        if (!drained_.host) return std::nullopt;
        JsonWriter out;
        put_maintenance(out, drained_.host);
        return out.finish();
    }
    if (key.starts_with(recent_drain_key)) {
        const auto id = key.substr(recent_drain_key.size());
        return encode_recent(id, drained_.find(id));
    }
    assert(key == drained_key);
    return drained_.empty() ? std::nullopt : std::optional(encode(drained_));
}

std::vector<std::string> Registrations::restore(const std::map<std::string, std::string>& lines) {
    std::vector<std::string> faults;
    // The line stays in the file: a later release may have written it.
    const auto note = [&](const std::string& key, const std::string& fault) {
        if (!fault.empty()) faults.push_back(key + ": " + fault);
    };
    // Keys are sorted, so checks come before their services.
    for (const auto& [key, text] : lines) {
        if (key.starts_with(service_key)) note(key, restore_service(key, text));
    }
    for (const auto& [key, text] : lines) {
        if (key.starts_with(check_key)) note(key, restore_check(key, text));
        if (key.starts_with(leaving_key)) leaving_.insert(key.substr(leaving_key.size()));
        std::vector<std::string> changed;
        if (key.starts_with(recent_drain_key)) note(key, apply_recent(text, drained_, changed));
        has_recent_drains_ = has_recent_drains_ || !changed.empty();
        if (key != drained_key) continue;  // It comes before the newest changes.
        auto drained = decode_drained(text);
        note(key, drained.error);
        drained_ = std::move(drained.value).value_or(Drained());
        node_.drain = drained_.host;
    }
    // A path may have been removed and registered again.
    std::erase_if(leaving_, [&](const auto& path) { return find_service_at(path).has_value(); });
    changes_.paths.insert(leaving_.begin(), leaving_.end());
    touch_node();
    // The second release drains and undrains without updating `maintenance`.
    if (drained_.host.has_value() != lines.contains(std::string(node_key)))
        outdated_.emplace(node_key);
    for (const auto& [id, drain] : drained_.services) {
        const auto key = to_key(service_key, id);
        if (services_.contains(id) && outdated_.erase(key) == 0) outdated_.insert(key);
    }
    changes_.keys = std::exchange(outdated_, {});  // The file has all others already.
    return faults;
}

std::string Registrations::restore_service(const std::string& key, std::string_view text) {
    auto saved = decode_service(text);
    if (!saved.value) return saved.error;
    auto& [service, has_maintenance] = *saved.value;
    const auto id = service.definition.id;
    if (key != to_key(service_key, id)) return "it holds another id: " + id;
    path_bytes_ += path_of(service).size();
    has_warm_ups_ = has_warm_ups_ || service.definition.warm_up.count() > 0;
    services_.put(id, service);
    count(service.owner, 1, 0);
    if (has_maintenance) outdated_.insert(key);
    return {};
}

std::string Registrations::restore_check(const std::string& key, std::string_view text) {
    auto saved = decode_check(text);
    if (!saved.value) return saved.error;
    auto& [check, reported] = *saved.value;
    const auto id = check.definition.id;
    const auto service_id = check.definition.service_id;
    if (key != to_key(check_key, id)) return "it holds another id: " + id;
    if (!service_id.empty() && !services_.contains(service_id)) {
        outdated_.insert(key);
        return {};
    }
    attach(check.definition);
    if (reported.day_ms > 0) ttl_since_[id] = reported;
    output_bytes_ += check.status.output.size();
    checks_.put(id, check);
    changes_.checks.insert(id);
    return {};
}

}  // namespace agent::registry
