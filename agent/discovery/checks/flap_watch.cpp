#include "agent/discovery/checks/flap_watch.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/checks/flap_book.hpp"
#include "agent/discovery/gate/unreached.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::checks {
namespace {

constexpr std::chrono::milliseconds flaps_reviewed_every{100};  // at most
constexpr std::size_t flap_problems_max = 16;  // The host's other problems need room, too.

bool was_told_to_stop(const Check& check) {
    const bool is_of_unit =
        check.definition.kind == CheckKind::systemd || is_of_container(check.definition);
    return is_of_unit && !has_unit_failed(check.definition, check.status);
}

// For an empty id, it returns an instance without checks, which stands for the host.
std::optional<InstanceRecord> find_own(const registry::Registrar& registrar,
                                       const std::string& id) {
    return id.empty() ? InstanceRecord() : registrar.find_instance(id);
}

Problem problem_of_series(const FlapBook::Series& series, bool is_kept_out) {
    const auto& service = series.last.service;
    return {.name = is_flapping,
            .text = series.text + (is_kept_out ? "; it is kept out of the answers" : ""),
            .about = series.last.id,
            .service = service,
            .next = service.empty() ? "" : "roster journal " + shell_argument(service)};
}

}  // namespace

FlapWatch::FlapWatch(boost::asio::io_context& io,
                     registry::Registrar& registrar,
                     FlapWatchOptions options)
    : registrar_(registrar),
      options_(std::move(options)),
      book_(options_.time_out_max),
      reviewing_(io, "flapping", {.pace = flaps_reviewed_every}, [this] { review(); }) {}

void FlapWatch::start() {
    registrar_.on_failing([this](const auto& failing) { note(failing); });
    reviewing_.start_asleep();
}

void FlapWatch::publish(const catalog::Publication& publication) {
    if (is_any_due_out_ && !publication.services.empty()) reviewing_.wake();
}

void FlapWatch::note(const registry::Failing& failing) {
    const auto& [id, check, end] = failing;
    const auto& node = registrar_.node();
    auto instance = find_own(registrar_, id);
    if (!instance || instance->drain || node.drain || (check && was_told_to_stop(*check))) return;
    const auto& service = instance->service.name;
    if (planned_.find_instance(node.name, service, id, options_.clock_ms()) != nullptr) return;
    std::erase_if(instance->checks, is_flap_check);
    const auto role = check ? check->definition.tag : "";
    const auto loss = role.empty() ? "" : "it has lost the tag " + role + " because of ";
    book_.note({.id = id,
                .service = service,
                .why = check ? loss + verdict::describe(*check) : end,
                .registered_ms = instance->registered_ms,
                .did_serve = lasting_health(instance->checks) != Health::critical &&
                             aggregate(node) != Health::critical,
                .is_end = !check,
                .is_reported = check && check->definition.ttl.count() > 0 &&
                               !options_.runner.timed_out(check->definition.id),
                .is_of_role = !role.empty(),
                .is_crash = check && has_unit_crashed(check->definition, check->status)},
               std::chrono::steady_clock::now());
    reviewing_.wake();
}

void FlapWatch::review() {
    const auto now = std::chrono::steady_clock::now();
    book_.pass_time(now);
    problems_.clear();
    is_any_due_out_ = false;
    std::map<std::string, std::string> kept_out;
    gate::UnreachedByClient unreached;
    for (const auto& [id, series] : book_.all()) {
        if (series.text.empty()) continue;
        auto instance = find_own(registrar_, id);
        if (!instance && series.last.is_end) {
            // It is about to return, and must not be answered meanwhile.
            instance.emplace();
            instance->node = registrar_.node().name;
            instance->service.id = id;
            instance->service.name = series.last.service;
        }
        if (!instance || instance->service.name != series.last.service) continue;
        if (now < series.out_until) {
            if (!std::exchange(is_any_due_out_, true))
                unreached = gate::list_unreached(options_.catalog.list_nodes());
            const auto all = catalog::unite(options_.catalog.find_spellings(series.last.service));
            if (all && has_stand_in(*all, *instance, unreached))
                kept_out[id] = "it is flapping, and is kept out for " +
                               net::short_duration(series.time_out) + " after its latest failure";
        }
        if (!instance->drain && !registrar_.node().drain && problems_.size() < flap_problems_max)
            problems_.push_back(problem_of_series(series, kept_out.contains(id)));
    }
    registrar_.set_kept_out(std::move(kept_out));
    if (!book_.all().empty()) reviewing_.wake_after(std::chrono::seconds(1));
}

}  // namespace agent::checks
