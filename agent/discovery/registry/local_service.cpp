#include "agent/discovery/registry/local_service.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/packer.hpp"
#include "agent/base/model/record_json.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <array>
#include <utility>

template class agent::Packed<agent::registry::LocalService>;

namespace agent::registry {

namespace json = boost::json;

namespace {

constexpr std::array<std::string_view, 4> source_names{"api", "config", "unit", "container"};

// Release 0.3.0 skips a check of this type. Otherwise it would keep it as one of health.
constexpr std::string_view tag_type = "tag";

std::string_view format(Source source) { return source_names[static_cast<std::size_t>(source)]; }

// Returns null for invalid JSON; no reader accepts null.
json::value parse_line(std::string_view text) {
    boost::system::error_code malformed;
    auto value = json::parse(text, malformed);
    return malformed ? json::value() : value;
}

Source read_source(const JsonReader& in) {
    const auto found = std::find(source_names.begin(), source_names.end(), in.text("source"));
    if (found != source_names.end()) return static_cast<Source>(found - source_names.begin());
    in.wrong("source", "api, config, unit or container");
    return Source::api;
}

}  // namespace

bool LocalService::belongs_to(const Owner& caller) const {
    if (source != Source::api) return false;
    if (owner.user.empty()) return true;
    return owner.user == caller.user || (!owner.unit.empty() && owner.unit == caller.unit);
}

std::string encode(const LocalService& service, const std::optional<Drain>& drain) {
    JsonWriter out;
    out.put_fields(service.definition);
    out.put("source", format(service.source));
    out.put("registeredMs", service.registered_ms);
    if (!service.owner.user.empty()) out.put("ownerUser", service.owner.user);
    if (!service.owner.unit.empty()) out.put("ownerUnit", service.owner.unit);
    const auto& seen = service.seen_port;
    if (seen.was_open) out.put("portWasOpen", true);
    if (seen.closed_ms != 0 && !seen.has_just_closed) out.put("portClosedMs", seen.closed_ms);
    if (seen.renewed_ms != 0) out.put("renewedMs", seen.renewed_ms);
    if (seen.has_expired) out.put("expired", true);
    if (service.overridden_tags) out.put("overriddenTags", *service.overridden_tags);
    if (!service.warm_at.empty()) out.put("warmAt", service.warm_at);
    put_maintenance(out, drain);
    return out.finish();
}

std::string encode(const SavedCheck& saved) {
    JsonWriter out;
    const auto& check = saved.check.definition;
    out.put_fields(check);
    out.put("type", check.tag.empty() ? format(check.kind) : tag_type);
    put_status(out, saved.check.status, output_bytes_published_max);
    out.put("source", format(saved.check.definition.source));
    const auto& [day_ms, stamp] = saved.reported;
    if (day_ms != 0) out.put("ttlSinceMs", day_ms);
    if (!stamp.boot_id.empty()) out.put("ttlSinceBoot", to_string(stamp));
    return out.finish();
}

Parsed<SavedService> decode_service(std::string_view json) {
    std::string error;
    const auto value = parse_line(json);
    const JsonReader in(value, error);
    LocalService service;
    service.definition = read_service(in);
    service.source = read_source(in);
    service.registered_ms = in.number("registeredMs");
    service.owner = {in.text("ownerUser"), in.text("ownerUnit")};
    service.seen_port = {.was_open = in.flag("portWasOpen", false),
                         .closed_ms = in.number("portClosedMs"),
                         .renewed_ms = in.number("renewedMs"),
                         .has_expired = in.flag("expired", false)};
    service.overridden_tags = in.get<decltype(service.overridden_tags)>("overriddenTags");
    service.warm_at = in.text("warmAt");
    mend_addresses(service.definition);
    // Release 0.4.0 accepted several ports without a default one.
    if (lacks_default_port(service.definition))
        service.definition.port = service.definition.ports.front().port;
    // Earlier releases accepted any address.
    const bool is_address_valid = find_address_fault(service.definition).empty();
    if (error.empty() && is_address_valid) error = validate(service.definition);
    if (!error.empty()) return {{}, error};
    return {SavedService{std::move(service), in.has("maintenance")}, {}};
}

Parsed<SavedCheck> decode_check(std::string_view json) {
    std::string error;
    const auto value = parse_line(json);
    const JsonReader in(value, error);
    auto check = read_check(in);
    if (in.text("type") == tag_type)
        check.definition.kind = kind_of(check.definition);
    else if (!parse_check_kind(in.text("type")))
        in.wrong("type", "a kind of check");
    check.definition.source = read_source(in);  // CheckRunner applies the current rules.
    host::SavedTime reported{in.number("ttlSinceMs"),
                             host::parse_boot_stamp(in.text("ttlSinceBoot"))};
    if (!error.empty()) return {{}, error};
    return {SavedCheck{std::move(check), std::move(reported)}, {}};
}

}  // namespace agent::registry
