#include "agent/status/overview/service_book.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace agent::overview {
namespace {

using expectations::Expectation;
using Registered = catalog::Instances::Range;

Registered registered_of(const catalog::ServiceView& service) {
    return {service.instances.begin(), service.instances.held().begin()};
}

bool has_host(Registered instances, std::string_view host) {
    return std::any_of(instances.begin(), instances.end(), [host](const auto& instance) {
        return instance.record.node() == host;
    });
}

// The number stays if the only host that declared it is gone: that is when it is needed.
void note_definitions(Expectation& record, Registered instances) {
    const auto largest =
        std::max_element(instances.begin(), instances.end(), [](const auto& a, const auto& b) {
            return a.record.expect() < b.record.expect();
        });
    if (const auto number = largest->record.expect()) {
        record.declared = number;
        record.declared_on = largest->record.node();
    } else if (!record.declared || has_host(instances, record.declared_on)) {
        record.declared.reset();
        record.declared_on.clear();
    }
}

// A service lives from its first registration for as long as an instance is not critical.
// Ephemeral instances come and go, so they do not establish it.
void note_age(Expectation& record, Registered instances, std::int64_t now_ms) {
    const bool is_ephemeral = std::all_of(
        instances.begin(), instances.end(), [](const auto& one) { return one.record.ephemeral(); });
    if (record.is_established && !is_ephemeral) return;
    if (record.since_ms == 0 || record.ended_ms != 0) {
        record.since_ms = now_ms;
        for (const auto& instance : instances) {
            const auto registered_ms = instance.record.registered_ms();
            if (registered_ms > 0) record.since_ms = std::min(record.since_ms, registered_ms);
        }
    }
    record.is_established =
        !is_ephemeral && std::any_of(instances.begin(), instances.end(), [&](const auto& one) {
            const auto until_ms = one.health == Health::critical ? one.since_ms : now_ms;
            return std::chrono::milliseconds(until_ms - record.since_ms) >= established_after;
        });
}

void note_instances(Expectation& record, Registered instances, std::int64_t now_ms) {
    note_definitions(record, instances);
    note_age(record, instances, now_ms);
    if (record.ended_ms != 0 && record.commanded == 0) record.commanded.reset();
    if (!has_host(instances, record.host)) {
        const auto& first = instances.front().record;
        record.host = first.external() ? std::string_view() : first.node();
    }
    if (instances.size() > 1) {
        record.lost_ms = 0;
        record.lost_on.clear();
    }
    if (instances.size() >= record.number().value_or(0))
        record.short_ms = 0;
    else if (record.short_ms == 0)
        record.short_ms = now_ms;
    record.ended_ms = 0;
    record.loss.clear();
    record.sink.clear();
}

}  // namespace

bool is_living(const catalog::ServiceView* service) {
    return service != nullptr && !registered_of(*service).empty();
}

std::optional<Expectation> review(Expectation known, const SeenService& seen, std::int64_t now_ms) {
    if (seen.living != nullptr) {
        note_instances(known, registered_of(*seen.living), now_ms);
        if (seen.shrinking != nullptr && !seen.shrinking->loss.empty()) {
            known.lost_ms = seen.shrinking->at_ms;
            known.lost_on = seen.shrinking->host;
        }
        return known;
    }
    if (const auto& end = seen.end) {
        if (end->last) note_instances(known, registered_of(*end->last), end->at_ms);
        known.ended_ms = end->at_ms;
        known.host = end->host;
        known.loss = end->loss;
    }
    if (known.ended_ms == 0) known.ended_ms = now_ms;
    known.sink = seen.sink;
    const std::chrono::milliseconds away(now_ms - known.ended_ms);
    if (away > missed_services_kept) {
        // While a sink has its name, a new record would miss it anew.
        if (known.commanded.value_or(0) == 0 && seen.sink.empty()) return std::nullopt;
        return Expectation{
            .commanded = known.commanded, .since_ms = known.since_ms, .ended_ms = known.ended_ms};
    }
    const bool may_return = known.is_established && away <= established_after;
    if (known.is_missed() || known.commanded || !seen.sink.empty() || may_return) return known;
    return std::nullopt;
}

}  // namespace agent::overview
