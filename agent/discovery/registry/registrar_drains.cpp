// Tested by: tests/system/drain_test.py
// Changes the drains of this host: through the ensemble, or here first while that takes no writes.
#include "agent/base/model/service.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/drained_znodes.hpp"
#include "agent/discovery/registry/drains.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/registry/registrar_state.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client_options.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace agent::registry {
namespace {

Rejection report_unpublished(const std::string& what) {
    return {Rejection::Kind::unpublished,
            what + " is in force on this host, but other hosts do not know of it. The agent will "
                   "publish it when the core is back"};
}

// While the core refuses writes, instances can leave this host's answers, but cannot enter them.
Rejection report_refused(const std::string& what, bool is_drain, const Rejection& refused) {
    return {Rejection::Kind::unpublished,
            what + (is_drain ? " is in force on this host" : " is accepted") +
                ", but other hosts do not know of it. The agent keeps trying, because " +
                refused.message};
}

}  // namespace

// While one change waits for the ensemble, all later ones join it, so that they keep their order.
coord::Task<Verdict> Registrar::State::drain_here(std::string id, std::optional<TimedDrain> drain) {
    const auto self = shared_from_this();
    const auto has_core = [this] { return client.state() == coord::SessionState::connected; };
    const auto what = std::string(drain ? "the drain of " : "the end of the drain of ") +
                      (id.empty() ? "the host" : "service \"" + id + "\"");
    bool is_written = false;
    Verdict refused;
    if (has_core() && client.claim().is_held() && !drains.pending()) {
        const DrainTarget target{options.node.name, id};
        refused = co_await drains.set(target, drain);
        if (refused && refused->kind != Rejection::Kind::unavailable)
            co_return co_await commit(refused, "", what);
        is_written = !refused;
    }
    if (!is_written) {
        if (auto too_many = drain_without_core(id, drain)) co_return too_many;
        const auto kept = co_await earlier.durable();
        if (!kept)
            co_return Rejection{
                Rejection::Kind::unavailable,
                what + " is accepted, but is neither published yet nor stored for a restart: " +
                    kept.error().message()};
        is_written = co_await drains.await_amended(options.patience);
    }
    if (!is_written) {
        if (const auto why = reconciler.find_refusal(); !why.empty()) refused = refuse_drain(why);
        if (refused && has_core()) co_return report_refused(what, drain.has_value(), *refused);
        co_return report_unpublished(what);
    }
    const auto path = id.empty() ? registrations.own_path() : path_of_service(id);
    if (path.empty()) co_return Verdict{};
    auto failed = co_await commit(Verdict(), path, what);
    if (failed && !has_core()) co_return report_unpublished(what);
    co_return failed;
}

Verdict Registrar::State::drain_without_core(const std::string& id,
                                             std::optional<TimedDrain> drain) {
    auto drained = registrations.drained();
    auto change = drains.pending().value_or(DrainChange{drained, drained});
    change.set(id, drain);
    if (std::max(encode(change.before).size(), encode(change.after).size()) > drained_bytes_max)
        return Rejection{Rejection::Kind::limit,
                         "this host has too many drains to change them without the core"};
    earlier.keep(change);
    drains.amend(std::move(change));
    drained.set(id, std::move(drain));
    registrations.set_drained(drained);
    apply();
    ending_drains.wake();
    return {};
}

// The master ends the drains that the ensemble has.
void Registrar::State::end_unpublished_drains() {
    const auto change = drains.pending().value_or(DrainChange());
    for (const auto& id : change.changed()) {
        const auto drain = change.after.find(id);
        if (!drain || drain->until_ms == 0 || drain->deadline.at) continue;
        const auto left = drain->deadline.length(drain->until_ms, options.clock_ms());
        if (left.count() > 1)
            ending_drains.wake_after(
                std::min<std::chrono::milliseconds>(left, std::chrono::seconds(10)));
        else
            drain_without_core(id, std::nullopt);
    }
}

}  // namespace agent::registry
