#include "agent/base/model/record_json.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/net/url.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace agent {

namespace json = boost::json;

namespace {

// Returns how many bytes of each output a record with this number of checks may contain.
std::size_t output_share(std::size_t checks) {
    return std::min(output_bytes_published_max,
                    outputs_bytes_max / std::max<std::size_t>(checks, 1));
}

// Only external checks keep their secrets: other agents do not run the checks of this one.
void put_checks(json::object& out, const auto& record) {
    if (record.checks.empty()) return;
    const auto secrets = record.external ? Secrets::kept : Secrets::left_out;
    auto& checks = out["checks"].emplace_array();
    for (const auto& check : record.checks) {
        auto one = to_json(check, secrets, output_share(record.checks.size()));
        // The first release skips an instance with a type that it does not know.
        if (check.definition.kind == CheckKind::systemd) one["type"] = format(CheckKind::ttl);
        checks.push_back(std::move(one));
    }
}

// A later release may have more types of checks. Its agents run them, so this one only shows them.
std::vector<Check> read_checks(const JsonReader& in, std::string_view service_id) {
    std::vector<Check> out;
    for (const auto& element : in.list("checks")) {
        out.push_back(read_check(JsonReader(element, in.error())));
        auto& definition = out.back().definition;
        definition.service_id = service_id;
        const bool is_of_unit = definition.kind == CheckKind::ttl && !definition.systemd.empty();
        if (is_of_unit) definition.kind = CheckKind::systemd;
    }
    return out;
}

// The first release knows maintenance, but no drains.
void put_maintenance(json::object& out, const std::optional<Drain>& drain) {
    if (drain) out["maintenance"] = maintenance_json(*drain);
}

// Returns the word in a payload or its metadata that takes the instance out of service; empty if it
// is in service. Clients of Spring Cloud ZooKeeper use only instances whose instance_status is UP.
// Other programs write Eureka's words, or anything else, to `status`.
std::string find_refusal(const json::object& in) {
    constexpr std::array<std::string_view, 5> refusals{
        "down", "out_of_service", "starting", "stopping", "offline"};
    const auto word_of = [&](std::string_view key) {
        const auto* found = in.if_contains(key);
        return found != nullptr && found->is_string() ? to_text(*found) : std::string();
    };
    const auto own = word_of("instance_status");
    if (!own.empty() && fold_case(own) != "up") return own;
    const auto status = word_of("status");
    const bool is_refusal =
        std::find(refusals.begin(), refusals.end(), fold_case(status)) != refusals.end();
    return is_refusal ? status : std::string();
}

void add_refusal(InstanceRecord& to, std::string name, std::string why) {
    Check refusal;
    refusal.definition.id = "service:" + to.service.id;
    refusal.definition.name = std::move(name);
    refusal.definition.service_id = to.service.id;
    refusal.status = {Health::critical, std::move(why)};
    to.checks.push_back(std::move(refusal));
}

// Reads another program's ServiceInstance. Spring Cloud's metadata in the payload becomes our
// metadata.
InstanceRecord read_curator_instance(const JsonReader& in) {
    InstanceRecord out;
    out.external = true;
    out.service.name = in.text("name");
    out.service.id = in.text("id");
    out.service.address = in.text("address");
    out.service.port = in.port("port", in.port("sslPort"));
    out.node = out.service.address.empty() ? "curator" : out.service.address;
    out.node_address = out.service.address;
    out.registered_ms = in.number("registrationTimeUTC");
    const auto* payload = in.find("payload");
    const auto* metadata = payload != nullptr && payload->is_object()
                               ? payload->as_object().if_contains("metadata")
                               : nullptr;
    if (metadata != nullptr && metadata->is_object()) {
        for (const auto& [key, text] : metadata->as_object()) {
            if (text.is_string()) out.service.meta[key] = to_text(text);
        }
    }
    std::string refusal;
    if (payload != nullptr && payload->is_object()) refusal = find_refusal(payload->get_object());
    if (refusal.empty() && metadata != nullptr && metadata->is_object())
        refusal = find_refusal(metadata->get_object());
    if (!in.flag("enabled", true))
        add_refusal(out, "Curator's enabled flag", "disabled by its owner");
    else if (!refusal.empty())
        add_refusal(out, "Status in the payload", std::move(refusal));
    return out;
}

InstanceRecord read_own_instance(const JsonReader& in) {
    InstanceRecord out;
    read_fields(in, out);
    if (!out.drain) out.drain = read_maintenance(in);
    out.service = read_service(in);
    // `id` and `address` are Curator's: they are always set, and may differ from the registration.
    out.service.id = in.text("serviceId");
    out.service.address = in.text("serviceAddress");
    out.checks = read_checks(in, out.service.id);
    return out;
}

void require(const JsonReader& in, const char* key, const std::string& text) {
    if (text.empty() && in.error().empty()) in.error() = std::string(key) + " is missing";
}

void limit(std::map<std::string, std::string>& conditions) {
    std::erase_if(conditions, [](const auto& one) {
        return one.first.size() > condition_bytes_max || one.second.size() > condition_bytes_max;
    });
    while (conditions.size() > conditions_max) conditions.erase(std::prev(conditions.end()));
}

constexpr std::array<std::string_view, 3> severity_words{"problem", "soon", "notice"};

// Problem::next_here stays on its host.
void put_problems(json::object& out, const Problems& problems) {
    if (problems.empty()) return;
    auto& list = out["problems"].emplace_array();
    for (const auto& problem : problems) {
        list.emplace_back(json::object{
            {"name", valid_utf8(problem.name)},
            {"text", valid_utf8(problem.text)},
            {"severity", severity_words.at(static_cast<std::size_t>(problem.severity))},
            {"about", valid_utf8(problem.about)},
            {"service", valid_utf8(problem.service)},
            {"next", valid_utf8(problem.next)},
            {"since", problem.since_ms}});
    }
}

// A severity of a later release becomes a notice. People copy `next` into a shell, so another host
// can name only a plain command of ours.
Problems read_problems(const JsonReader& in) {
    constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                       "0123456789 ._-";
    Problems out;
    for (const auto& element : in.list("problems")) {
        if (out.size() == problems_max) break;
        const JsonReader one(element, in.error());
        const auto text = [&](const char* key) {
            return valid_utf8(one.text(key), problem_bytes_max);
        };
        const auto* const word =
            std::find(severity_words.begin(), severity_words.end() - 1, text("severity"));
        auto next = text("next");
        if (!next.starts_with("roster ") || next.find_first_not_of(plain) != std::string::npos)
            next.clear();
        out.push_back({.name = text("name"),
                       .text = text("text"),
                       .severity = static_cast<Severity>(word - severity_words.begin()),
                       .about = text("about"),
                       .service = text("service"),
                       .next = std::move(next),
                       .since_ms = one.number("since")});
    }
    return out;
}

}  // namespace

CheckDefinition public_part(CheckDefinition check) {
    each_field<CheckDefinition>([&](const auto& field) {
        if (field.rule.secret) check.*field.member = {};
    });
    if (!check.http.empty()) check.http = net::without_secrets(check.http);
    return check;
}

json::object to_json(const ServiceDefinition& service) {
    return fields_json(service, &Keys::znode);
}

ServiceDefinition read_service(const JsonReader& in) {
    ServiceDefinition out;
    read_fields(in, out);
    return out;
}

json::object to_json(const CheckDefinition& check, Secrets secrets) {
    auto out = fields_json(secrets == Secrets::kept ? check : public_part(check), &Keys::znode);
    out["type"] = format(check.kind);
    return out;
}

CheckDefinition read_check_definition(const JsonReader& in) {
    CheckDefinition out;
    read_fields(in, out);
    out.kind = parse_check_kind(in.text("type")).value_or(CheckKind::ttl);
    return out;
}

json::object to_json(const Check& check, Secrets secrets, std::size_t output_bytes_max) {
    auto out = to_json(check.definition, secrets);
    out["status"] = format(check.status.health);
    if (!check.status.output.empty())
        out["output"] = valid_utf8(check.status.output, output_bytes_max);
    return out;
}

Check read_check(const JsonReader& in) {
    Check out{read_check_definition(in), {}};
    if (const auto* status = in.find("status"))
        read_value(in, "status", *status, out.status.health);
    out.status.output = in.text("output");
    return out;
}

json::object to_json(const Drain& drain) {
    return fields_json(drain, &Keys::znode, Defaults::written);
}

std::optional<Drain> read_drain(const JsonReader& in, std::string_view key) {
    std::optional<Drain> out;
    if (const auto* found = in.find(key)) read_value(in, key, *found, out);
    return out;
}

json::object maintenance_json(const Drain& drain) { return {{"reason", valid_utf8(drain.reason)}}; }

std::optional<Drain> read_maintenance(const JsonReader& in) {
    const auto* found = in.find("maintenance");
    if (found == nullptr) return std::nullopt;
    return Drain{.reason = JsonReader(*found, in.error()).text("reason"), .now = true};
}

std::string encode(const InstanceRecord& record, const NodeRecord* node) {
    const auto& service = record.service;
    auto out = to_json(service);
    for (auto& [key, value] : fields_json(record, &Keys::znode)) out[key] = std::move(value);
    // A complete ServiceInstance of Curator, for programs that do not know our other fields.
    out["id"] = instance_name(service.id, record.node);
    out["address"] = valid_utf8(service.address.empty() ? record.node_address : service.address);
    out["port"] = service.port;
    out["sslPort"] = nullptr;
    out["payload"] = nullptr;
    out["registrationTimeUTC"] = record.registered_ms;
    out["serviceType"] = record.external ? "STATIC" : "DYNAMIC";
    out["uriSpec"] = nullptr;
    out["enabled"] = aggregate(record, node) != Health::critical;

    out["serviceId"] = valid_utf8(service.id);
    if (!service.address.empty()) out["serviceAddress"] = valid_utf8(service.address);
    put_maintenance(out, record.drain);
    put_checks(out, record);
    return json::serialize(out);
}

std::string encode(const NodeRecord& record) {
    auto out = fields_json(record, &Keys::znode);
    put_maintenance(out, record.drain);
    put_checks(out, record);
    put_problems(out, record.problems);
    return json::serialize(out);
}

Parsed<InstanceRecord> decode_instance(std::string_view text) {
    return decode_json<InstanceRecord>(text, [](const JsonReader& in) {
        auto record = in.has("node") ? read_own_instance(in) : read_curator_instance(in);
        mend_addresses(record.service);  // Earlier releases accepted any text.
        require(in, "name", record.service.name);
        require(in, "id", record.service.id);
        return record;
    });
}

Parsed<NodeRecord> decode_node(std::string_view text) {
    return decode_json<NodeRecord>(text, [text](const JsonReader& in) {
        NodeRecord record;
        read_fields(in, record);
        mend_addresses(record);
        if (!record.drain) record.drain = read_maintenance(in);
        record.checks = read_checks(in, "");
        // Later releases begin with the id, which every agent has.
        record.follows_drains = record.id.empty() || !text.starts_with(R"({"name":)");
        limit(record.conditions);
        record.problems = read_problems(in);
        require(in, "name", record.name);
        return record;
    });
}

}  // namespace agent
