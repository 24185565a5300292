#include "agent/discovery/dns_updates/names.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/record_json.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/owner.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <cassert>
#include <charconv>
#include <optional>
#include <utility>

namespace agent::dns_updates {
namespace {

namespace json = boost::json;

std::optional<std::string> from_hex(std::string_view hex) {
    if (hex.size() % 2 != 0) return std::nullopt;
    std::string octets;
    for (std::size_t i = 0; i < hex.size(); i += 2) {
        unsigned octet = 0;
        const auto* const end = hex.data() + i + 2;
        if (std::from_chars(hex.data() + i, end, octet, 16).ptr != end) return std::nullopt;
        octets += static_cast<char>(octet);
    }
    return octets;
}

DynamicRecord read_record(const JsonReader& in) {
    DynamicRecord record;
    record.type = in.port("type");
    record.ttl = static_cast<std::uint32_t>(in.number("ttl", 0, 0x7FFF'FFFF));
    auto rdata = from_hex(in.text("data"));
    if (!rdata) in.wrong("data", "hexadecimal digits");
    record.rdata = std::move(rdata).value_or("");
    record.key = in.text("key");
    record.expires_ms = in.number("expires");
    record.deadline = in.get<Deadline>(deadline_key);
    return record;
}

Parsed<DynamicName> read_dynamic(const std::string& name, std::string_view content) {
    auto read = decode_dynamic_name(content);
    if (read.value) read.value->name = name;
    return read;
}

}  // namespace

std::string encode(const DynamicName& name) {
    json::array records;
    for (const auto& record : name.records) {
        json::object out;
        out["type"] = record.type;
        out["ttl"] = record.ttl;
        out["data"] = coord::to_hex(record.rdata);
        if (!record.key.empty()) out["key"] = valid_utf8(record.key);
        if (record.expires_ms != 0) out["expires"] = record.expires_ms;
        if (record.deadline != Deadline())
            out[deadline_key] = fields_json(record.deadline, &Keys::znode);
        records.emplace_back(std::move(out));
    }
    return json::serialize(json::object{{"records", std::move(records)}});
}

Parsed<DynamicName> decode_dynamic_name(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    if (malformed) return {std::nullopt, "not JSON: " + malformed.message()};
    std::string error;
    const JsonReader in(value, error);
    DynamicName name;
    for (const auto& record : in.list("records")) {
        name.records.push_back(read_record(JsonReader(record, error)));
    }
    if (!error.empty()) return {std::nullopt, error};
    return {std::move(name), {}};
}

std::string dynamic_path(std::string_view name) {
    return std::string(dynamic_root) + '/' + escape_component(name);
}

struct DynamicNames::State {
    explicit State(coord::Client& client)
        : cache(client, std::string(dynamic_root), 1, names.callbacks()) {
        cache.take_forbidden_root_as_empty();  // DNS must not wait for ever.
        names.subscribe([this](const auto&) { size.set(names.entries().size()); });
    }

    coord::Owner owner;
    coord::MetricSet metrics;
    coord::Gauge size{
        metrics, "roster_dns_dynamic_names", "Names created by DNS UPDATE, not counting services."};
    coord::SkippedZnodes malformed{
        "agent.dynamic_names",
        metrics,
        "roster_dns_dynamic_malformed_total",
        "Znodes skipped because they are not a valid name created by DNS UPDATE."};
    coord::SkippedZnodes over_limit{
        "agent.dynamic_names",
        metrics,
        "roster_dns_dynamic_over_limit_total",
        "Names created by DNS UPDATE left out because there are too many."};
    coord::Mirror<DynamicName> names{
        {.read = [](const auto& name, const auto& znode) { return read_dynamic(name, znode.data); },
         .malformed = malformed,
         .entries_max = dynamic_names_max,
         .over_limit = over_limit}};
    coord::TreeCache cache;
};

DynamicNames::DynamicNames(coord::Client& client) : state_(std::make_shared<State>(client)) {}
DynamicNames::~DynamicNames() { stop(); }

void DynamicNames::subscribe(DynamicSubscriber subscriber) {
    state_->names.subscribe(std::move(subscriber));
}

std::shared_ptr<const DynamicPublication>
DynamicNames::restore(const catalog::SavedCatalog& saved) {
    auto& names = state_->names;
    auto publication = std::make_shared<DynamicPublication>();
    for (const auto& [name, content] : saved.dynamic_names) {
        auto read = read_dynamic(name, content);
        if (!read.value || names.is_full()) continue;
        const auto entry = std::make_shared<const DynamicName>(std::move(*read.value));
        names.restore(name, entry);
        publication->changes.push_back({nullptr, entry});
    }
    return publication;
}

std::vector<std::shared_ptr<const DynamicName>> DynamicNames::all() const {
    std::vector<std::shared_ptr<const DynamicName>> all;
    for (const auto& [name, known] : state_->names.entries()) all.push_back(known);
    return all;
}

void DynamicNames::start() { state_->cache.start(); }
void DynamicNames::stop() { state_->cache.stop(); }

coord::Task<coord::Result<void>> DynamicNames::reached(coord::Zxid zxid,
                                                       std::chrono::milliseconds patience) {
    const auto state = state_;
    assert(state->owner.here());
    co_return co_await state->cache.reached(zxid, patience);
}

std::optional<CatalogIndex> DynamicNames::exact_at() const {
    const auto& s = *state_;
    if (!s.names.is_published() || !s.cache.idle()) return std::nullopt;
    return to_index(s.cache.changed_at());
}

bool DynamicNames::is_full() const { return state_->names.is_full(); }

std::vector<coord::Metric> DynamicNames::metrics() const { return state_->metrics.read(); }

}  // namespace agent::dns_updates
