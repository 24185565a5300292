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

void put_check_fields(JsonWriter& out, const CheckDefinition& check, Secrets secrets) {
    if (secrets == Secrets::kept) return out.put_fields(check);
    out.put_fields(public_part(check));
}

// Only external checks keep their secrets: other agents do not run the checks of this one.
void put_checks(JsonWriter& out, const auto& record) {
    if (record.checks.empty()) return;
    out.put_key("checks");
    out.open('[');
    for (const auto& [check, status] : record.checks) {
        out.open('{');
        put_check_fields(out, check, record.external ? Secrets::kept : Secrets::left_out);
        // The first release skips an instance with a type that it does not know.
        out.put("type", format(check.kind <= CheckKind::script ? check.kind : CheckKind::ttl));
        if (check.source == Source::node_writer) out.put("ofNodeWriter", true);
        put_status(out, status, output_share(record.checks.size()));
        out.close('}');
    }
    out.close(']');
}

// A later release may have more types of checks. Its agents run them, so this one only shows them.
std::vector<Check> read_checks(const JsonReader& in, std::string_view service_id) {
    std::vector<Check> out;
    for (const auto& element : in.list("checks")) {
        const JsonReader one(element, in.error());
        out.push_back(read_check(one));
        auto& definition = out.back().definition;
        definition.service_id = service_id;
        if (one.flag("ofNodeWriter", false)) definition.source = Source::node_writer;
        if (definition.kind == CheckKind::ttl) definition.kind = kind_of(definition);
    }
    return out;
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
void put_problems(JsonWriter& out, const Problems& problems) {
    if (problems.empty()) return;
    out.put_key("problems");
    out.open('[');
    for (const auto& problem : problems) {
        out.open('{');
        out.put("name", problem.name);
        out.put("text", problem.text);
        out.put("severity", severity_words.at(static_cast<std::size_t>(problem.severity)));
        out.put("about", problem.about);
        out.put("service", problem.service);
        out.put("next", problem.next);
        out.put("since", problem.since_ms);
        out.close('}');
    }
    out.close(']');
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

ServiceDefinition read_service(const JsonReader& in) {
    ServiceDefinition out;
    read_fields(in, out);
    return out;
}

void put_check(JsonWriter& out, const CheckDefinition& check, Secrets secrets) {
    put_check_fields(out, check, secrets);
    out.put("type", format(check.kind));
}

CheckDefinition read_check_definition(const JsonReader& in) {
    CheckDefinition out;
    read_fields(in, out);
    out.kind = parse_check_kind(in.text("type")).value_or(CheckKind::ttl);
    return out;
}

void put_status(JsonWriter& out, const CheckStatus& status, std::size_t output_bytes_max) {
    out.put("status", status.health);
    if (!status.output.empty()) out.put("output", valid_utf8(status.output, output_bytes_max));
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

void put_maintenance(JsonWriter& out, const std::optional<Drain>& drain) {
    if (!drain) return;
    out.put_key("maintenance");
    out.open('{');
    out.put("reason", drain->reason);
    out.close('}');
}

std::optional<Drain> read_maintenance(const JsonReader& in) {
    const auto* found = in.find("maintenance");
    if (found == nullptr) return std::nullopt;
    return Drain{.reason = JsonReader(*found, in.error()).text("reason"), .now = true};
}

std::string encode(const InstanceRecord& record, const NodeRecord* node) {
    const auto& service = record.service;
    JsonWriter out;
    // A complete ServiceInstance of Curator, for programs that do not know our other fields. It
    // also has the fields that are left out as defaults.
    out.put("id", instance_name(service.id, record.node));
    out.put_fields(service, Defaults::left_out, "id");
    out.put_fields(record);
    if (service.address.empty()) out.put("address", record.node_address);
    if (service.port == 0) out.put("port", 0);
    out.put("sslPort", nullptr);
    out.put("payload", nullptr);
    if (record.registered_ms == 0) out.put("registrationTimeUTC", 0);
    out.put("serviceType", record.external ? "STATIC" : "DYNAMIC");
    out.put("uriSpec", nullptr);
    out.put("enabled", aggregate(record, node) != Health::critical);

    out.put("serviceId", service.id);
    if (!service.address.empty()) out.put("serviceAddress", service.address);
    put_maintenance(out, record.drain);
    put_checks(out, record);
    return out.finish();
}

std::string encode(const NodeRecord& record) {
    JsonWriter out;
    out.put_fields(record);
    put_maintenance(out, record.drain);
    put_checks(out, record);
    put_problems(out, record.problems);
    return out.finish();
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
