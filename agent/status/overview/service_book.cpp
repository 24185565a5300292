#include "agent/status/overview/service_book.hpp"

#include <algorithm>
#include <utility>

namespace agent::overview {
namespace {

using catalog::Instances;
using expectations::Expectation;

Instances::Range registered_of(const Instances& all) { return {all.begin(), all.held().begin()}; }

bool has_host(const Instances& all, std::string_view host) { return !all.on_node(host).empty(); }

// Returns an empty text if the instance comes from somebody who may change all of its name.
// Everybody may create a znode without a host in its name, and write anything into it.
std::string_view user_of(const catalog::InstanceView& instance) {
    const bool has_owner = instance.record.znode().find('@') != std::string_view::npos;
    return has_owner ? instance.record.registered_by() : "a program";
}

void forget_definitions(Expectation& record) {
    record.declared.reset();
    record.declared_on.clear();
    record.declared_by.clear();
    record.is_shared = false;
    record.is_declared_by_right = false;
}

void forget_command(Expectation& record) {
    record.commanded.reset();
    record.commanded_by.clear();
    record.is_commanded_by_right = false;
}

// The number stays if the only host that declared it is gone: that is when it is needed. Any
// definition raises it, but only one with the rights of its author lowers it.
void note_definitions(Expectation& record, const Instances& all) {
    const bool is_unclaimed = record.is_unclaimed();
    const auto rights_of = [&](const catalog::InstanceView& instance) {
        const auto user = user_of(instance);
        return user.empty() ? 2 : static_cast<int>(is_unclaimed || user == record.declared_by);
    };
    std::optional<std::uint16_t> largest;
    const catalog::InstanceView* author = nullptr;
    for (const auto& instance : registered_of(all)) {
        const auto number = instance.record.expect();
        if (!number) continue;
        largest = std::max(largest, number);
        if (author == nullptr || std::pair(rights_of(instance), number) >
                                     std::pair(rights_of(*author), author->record.expect()))
            author = &instance;
    }
    const auto on_host = all.on_node(record.declared_on);
    const bool may_lower =
        std::any_of(on_host.begin(), on_host.end(), [&](auto& one) { return rights_of(one) > 0; });
    if (author == nullptr) {
        if (may_lower || !record.declared) forget_definitions(record);
    } else if (may_lower || rights_of(*author) > 0 || record.declared.value_or(0) == 0) {
        // What a user has registered with 0.4.0 looks like root's. A larger number is newer.
        record.is_declared_by_right = user_of(*author).empty() &&
                                      (!is_unclaimed || author->record.expect() > record.declared);
        record.declared = largest;
        record.declared_on = author->record.node();
        record.declared_by = user_of(*author);
    } else {
        record.declared = std::max(record.declared, largest);
    }
    // A user's 0 counts only for a service that is wholly their own.
    const auto is_own = [&](const auto& one) { return user_of(one) == record.declared_by; };
    record.is_shared = !record.declared_by.empty() && !std::all_of(all.begin(), all.end(), is_own);
    if (record.has_zero_of_user() && record.is_shared) forget_definitions(record);
}

// The 0 of a command ends when the service is back. A short absence never reaches the record, but
// then all instances are newer than the record. A user's 0 also ends with an instance of another.
void end_commanded_zero(Expectation& record, const Instances& all, std::int64_t written_at) {
    if (record.commanded != 0) return;
    const auto is_newer = [&](const auto& one) {
        return static_cast<std::int64_t>(one.create_index) > written_at;
    };
    const auto is_own = [&](const auto& one) {
        return expectations::names_user(record.commanded_by, user_of(one));
    };
    const auto registered = registered_of(all);
    const bool is_back =
        record.ended_ms != 0 || std::all_of(registered.begin(), registered.end(), is_newer);
    const bool is_allowed = record.is_final() || std::all_of(all.begin(), all.end(), is_own);
    if (is_back || !is_allowed) forget_command(record);
}

// A user's 0 does not count for a service that a sink follows.
void note_sink(Expectation& record, const std::string& sink) {
    record.sink = sink;
    if (sink.empty()) return;
    if (record.has_zero_of_user()) forget_definitions(record);
    if (record.commanded == 0 && !record.is_final()) forget_command(record);
}

// A service lives from its first registration for as long as an instance is not critical.
// Ephemeral instances come and go, so they do not establish it.
void note_age(Expectation& record, Instances::Range instances, Now now, Ages& ages) {
    const bool is_ephemeral = std::all_of(
        instances.begin(), instances.end(), [](const auto& one) { return one.record.ephemeral(); });
    if (record.is_established && !is_ephemeral) return;
    if (record.since_ms == 0 || record.ended_ms != 0) {
        auto first = now.steady;
        for (const auto& instance : instances)
            first = std::min<SteadyTime>(first, instance.changed_at);
        record.since_ms = now.day_ms_at(first);
    }
    const auto age = ages.note(record.since_ms, now);
    record.is_established =
        !is_ephemeral && std::any_of(instances.begin(), instances.end(), [&](const auto& one) {
            const bool lives = one.is_healthy();
            return (lives ? age : age - age_at(one.changed_at, now.steady)) >= established_after;
        });
}

void note_instances(Expectation& record, const Instances& instances, Now now, Ages& ages) {
    note_definitions(record, instances);
    note_age(record, registered_of(instances), now, ages);
    if (!has_host(instances, record.host)) {
        const auto& first = instances.front().record;
        record.host = first.external() ? std::string_view() : first.node();
    }
    const auto registered = instances.size() - instances.held().size();
    if (registered > 1) {
        record.lost_ms = 0;
        record.lost_on.clear();
    }
    if (registered >= record.number().value_or(0))
        record.short_ms = 0;
    else if (record.short_ms == 0)
        record.short_ms = now.day_ms;
    record.ended_ms = 0;
    record.loss.clear();
    record.sink.clear();
}

void note_last_but_one(Expectation& record, const ServiceEnd* shrinking) {
    if (shrinking == nullptr || shrinking->loss.empty()) return;
    record.lost_ms = shrinking->at.day_ms;
    record.lost_on = shrinking->host;
}

// The master ends the time for which the gate counts a lost instance.
void time_loss(Expectation& record, Now now, Ages& ages) {
    record.is_loss_timed = record.lost_ms != 0 &&
                           ages.note(record.lost_ms, now) < expectations::lost_instances_count_for;
    if (record.is_loss_timed) return;
    record.lost_ms = 0;
    record.lost_on.clear();
}

// Of several hosts that were lost together, one counts as the last but one.
void note_joint_loss(Expectation& record, const ServiceEnd& end) {
    if (end.loss.empty()) return;
    for (const auto& instance : registered_of(end.last->instances)) {
        if (instance.record.external() || instance.record.node() == end.host) continue;
        record.lost_ms = end.at.day_ms;
        record.lost_on = instance.record.node();
    }
}

}  // namespace

bool is_living(const catalog::ServiceView* service) {
    return service != nullptr && !service->instances.empty() &&
           !service->instances.front().is_held();
}

bool needs_review(const catalog::Change<catalog::ServiceView>& service) {
    if (!service.before || !service.after) return true;
    return std::ranges::any_of(catalog::changed_instances(service), [](const auto& change) {
        const auto& [was, is] = change;
        return was == nullptr || is == nullptr || was->create_index != is->create_index ||
               was->record.expect() != is->record.expect() ||
               was->record.ephemeral() != is->record.ephemeral() || user_of(*was) != user_of(*is);
    });
}

std::optional<Expectation> review(Expectation known, const SeenService& seen, Now now, Ages& ages) {
    if (seen.living != nullptr) {
        // If all were lost and only one is back, another is still lost.
        if (!known.loss.empty() && known.has_recent_loss(known.ended_ms) &&
            has_host(seen.living->instances, known.lost_on)) {
            known.lost_ms = known.ended_ms;
            known.lost_on = known.host;
        }
        end_commanded_zero(known, seen.living->instances, seen.record_written_at);
        note_instances(known, seen.living->instances, now, ages);
        note_last_but_one(known, seen.shrinking);
        time_loss(known, now, ages);
        return known;
    }
    if (const auto& end = seen.end) {
        if (end->last) {
            end_commanded_zero(known, end->last->instances, seen.record_written_at);
            note_instances(known, end->last->instances, end->at, ages);
            note_last_but_one(known, seen.shrinking);
            note_joint_loss(known, *end);
        }
        known.ended_ms = end->at.day_ms;
        ages.note(known.ended_ms, end->at);
        known.host = end->host;
        known.loss = end->loss;
    }
    if (known.ended_ms == 0) known.ended_ms = now.day_ms;
    note_sink(known, seen.sink);
    known.is_loss_timed = false;
    const auto away = ages.note(known.ended_ms, now);
    if (away > missed_services_kept) {
        // While a sink has its name, a new record would miss it anew.
        if (known.commanded.value_or(0) == 0 && seen.sink.empty()) return std::nullopt;
        return Expectation{.commanded = known.commanded,
                           .since_ms = known.since_ms,
                           .ended_ms = known.ended_ms,
                           .commanded_by = known.commanded_by,
                           .is_commanded_by_right = known.is_commanded_by_right};
    }
    const bool may_return = known.is_established && away <= established_after;
    if (known.is_missed() || known.commanded || !seen.sink.empty() || may_return) return known;
    return std::nullopt;
}

}  // namespace agent::overview
