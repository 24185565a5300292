// Tested by: tests/system/main_job_test.py
// Writes the changes of the registrations to their file and to the ensemble.
#include "agent/discovery/registry/external_entries.hpp"
#include "agent/discovery/registry/registrar_state.hpp"
#include "agent/discovery/registry/tag_request.hpp"
#include "coord/proto/path.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace agent::registry {

Registrar::State::State(boost::asio::io_context& io,
                        host::Threads& threads,
                        coord::Client& of_agent,
                        RegistrarOptions given)
    : options(std::move(given)),
      client(of_agent),
      registrations(options.node, options.services_max, options.checks_max, options.outputs),
      file(
          io,
          threads,
          file_path(),
          [this](const auto& write) { registrations.each_line(write); },
          [this] { host::stamp_file(file_path(), options.boot_clock()); }),
      earlier(io, threads, options.data_dir, options.boot_clock),
      conflict(client, options.node, options.data_dir),
      reconciler(
          io,
          client,
          {.session_percent = services_session_percent,
           .parent_mode = parent_mode,
           .logger = "agent.registrar",
           .claim = node_path(options.node.name),
           .may_claim = [this] { return conflict.may_claim(); },
           .on_rival =
               [this](const auto&, const auto& theirs) {
                   conflict.note_owner(decode_node(theirs).value.value_or(NodeRecord()));
                   name_taken.set(true);
               },
           .on_claimed =
               [this] {
                   conflict.note_claimed();
                   name_taken.set(false);
               },
           .lacks_parent = [this](auto path) { return lacks_parent(path); }},
          [this](const auto& path) { return wanted(path); },
          [this](const auto& path) {
              registrations.confirm_gone(path);
              write_lines();
          }),
      drains(
          client,
          options.node.name,
          options.deadlines,
          [this] { return options.boot_clock().time; },
          [this](const auto& drained, const auto* changed) {
              set_drained(drained, changed);
              apply();
              if (drains.pending() && !earlier.has_change()) earlier.keep(*drains.pending());
              // At once: a restart must not repeat a change that others have since taken back.
              if (!drains.pending() && earlier.has_change()) earlier.confirm(drained);
              if (!drains.pending() && std::exchange(drains_confirmed, false))
                  confirming_drains.wake_after(std::chrono::seconds(1));
              if (!std::exchange(drained_known, true)) reconciler.on_session_state(session);
          }),
      failures(client, options.node.name),
      tag_answers(client, tags_root),
      telling_checks(
          io, "tell checks", {}, [this] { checks_changed(std::exchange(untold_checks, {})); }),
      syncing_outputs(
          io, "sync outputs", {.every = options.output_sync_interval}, [this] { sync_outputs(); }),
      confirming_drains(io, "confirm drains", {}, [this] { confirm_drains(); }),
      ending_drains(io, "end drains", {}, [this] { end_unpublished_drains(); }),
      raising_weights(io, "raise weights", {}, [this] {
          registrations.raise_weights();
          apply();
      }) {
    for (auto* loop :
         {&telling_checks, &syncing_outputs, &confirming_drains, &ending_drains, &raising_weights})
        loop->start_asleep();
    registrations.set_boot_clock(options.boot_clock);
    add_write_metrics();
    name_taken.set(!conflict.describe().empty());
}

std::filesystem::path Registrar::State::file_path() const {
    return options.data_dir.empty() ? options.data_dir : options.data_dir / "registrations.json";
}

Rejection Registrar::State::not_committed(const std::string& what) const {
    if (const auto why = conflict.describe(); !why.empty())
        return {Rejection::Kind::unavailable, what + " is accepted, but not written: " + why};
    return {Rejection::Kind::unavailable,
            what + " is accepted, but the coordination core has not committed it yet; the agent "
                   "keeps trying"};
}

void Registrar::State::add_write_metrics() {
    using Kind = coord::MetricKind;
    const auto add = [this](Kind kind, const char* name, const char* help, const auto& count) {
        metrics.add({kind, name, help}, [&count] { return static_cast<double>(count.value()); });
    };
    const auto& counts = reconciler.counts();
    add(Kind::gauge,
        "roster_registrar_unsettled",
        "Znodes of this agent with a change that is not written yet.",
        counts.unsettled);
    add(Kind::counter,
        "roster_registrar_writes_total",
        "Znodes created, changed and removed.",
        counts.writes);
    add(Kind::counter,
        "roster_registrar_refused_total",
        "Writes refused by the ensemble; they are retried.",
        counts.refusals);
    add(Kind::counter,
        "roster_registrar_takeovers_total",
        "Znodes left by an earlier session of this agent and replaced.",
        counts.takeovers);
}

bool Registrar::State::lacks_parent(std::string_view path) const {
    const auto parent = coord::parent_path(path);
    if (!is_new_service || coord::parent_path(parent) != services_root) return false;
    const auto name = read_component(parent.substr(services_root.size() + 1));
    return name && is_new_service(*name);
}

// Writes the file first: if the agent is killed, the file must not be older than the znode.
std::optional<std::string> Registrar::State::wanted(const std::string& path) {
    auto content = registrations.znode(path);
    write_lines();
    return content;
}

// If a full disk or a crash interrupts this, only checks without a service are left over, and
// restore() drops them. Keys are sorted, so checks come before services.
void Registrar::State::write_lines() {
    auto changes = registrations.take_changes();
    assert(changes.paths.empty());
    changes.keys.merge(std::exchange(unwritten, {}));
    std::vector<std::pair<std::string_view, std::optional<std::string>>> lines;
    for (const auto& key : changes.keys) lines.emplace_back(key, registrations.line(key));
    std::for_each(lines.rbegin(), lines.rend(), [this](const auto& line) {
        if (!line.second) file.erase(line.first);
    });
    for (const auto& [key, line] : lines)
        if (line) file.put(key, *line);
    file.flush();
}

// Writes all changes of the registrations. The reconciler usually asks for the first znode at once. That changes the lines of its checks, so
// they are written only then.
void Registrar::State::apply() {
    auto changes = registrations.take_changes();
    unwritten.merge(changes.keys);
    for (const auto& path : changes.paths) {
        if (writes) writes(path);
        reconciler.changed(path);
    }
    write_lines();
    for (const auto& id : changes.registered)
        if (registered) registered(id);
    for (const auto& id : changes.checks)
        if (!registrations.checks().contains(id)) late_reports.erase(id);
    tell_checks_soon(std::move(changes.checks));
    if (const auto wait = registrations.time_to_next_weight()) raising_weights.wake_after(*wait);
    service_count.set(registrations.services().size());
    check_count.set(registrations.checks().size());
}

void Registrar::State::set_drained(const Drained& drained,
                                   const std::vector<std::string>* changed) {
    constexpr std::size_t few = 10;
    const bool is_simple = changed != nullptr && changed->size() <= few &&
                           std::find(changed->begin(), changed->end(), "") == changed->end();
    if (!is_simple) return registrations.set_drained(drained);
    for (const auto& id : *changed) registrations.set_drained(id, drained.find(id));
}

// Empty for an unknown service.
std::string Registrar::State::path_of_service(const std::string& id) const {
    const auto service = registrations.services().find(id);
    return service == registrations.services().end() ? "" : registrations.path_of(service->second);
}

// The znode that holds the check; the node's for an unknown check.
std::string Registrar::State::path_of_check(const std::string& id) const {
    const auto check = registrations.checks().find(id);
    if (check == registrations.checks().end()) return registrations.own_path();
    const auto& service_id = check->second.definition.service_id;
    if (service_id.empty()) return registrations.own_path();
    return registrations.path_of(registrations.services().at(service_id));
}

// Completes once the change is on disk, and `path` is in the ensemble.
coord::Task<Verdict> Registrar::State::commit(Verdict refused, std::string path, std::string what) {
    const auto self = shared_from_this();
    if (refused) {
        rejected.add();
        co_return refused;
    }
    apply();
    reconciler.compare(path);  // Even without a change, success means that the znode exists.
    if (auto failed = co_await keep()) co_return failed;
    if (co_await reconciler.reached(path, options.patience)) co_return std::nullopt;
    if (!reconciler.crowded_out().contains(path)) co_return not_committed(what);
    co_return Rejection{
        Rejection::Kind::unavailable,
        what + " is accepted, but not written: " + std::string(coord::session_is_full)};
}

coord::Task<Verdict> Registrar::State::keep() {
    const auto self = shared_from_this();
    const auto kept = co_await file.durable();
    if (kept) co_return Verdict{};
    co_return Rejection{Rejection::Kind::unavailable,
                        "accepted, but not stored for a restart: " + file_path().string() + ": " +
                            kept.error().message()};
}

// In the next turn of the event loop: the receiver may call the registrar.
void Registrar::State::tell_checks_soon(std::set<std::string> ids) {
    if (!checks_changed || ids.empty()) return;
    untold_checks.merge(ids);
    telling_checks.wake();
}

void Registrar::State::sync_outputs() {
    for (const auto& path : registrations.take_stale_outputs()) reconciler.changed(path);
    reconciler.compare();
}

// These lines have the whole list, so they are written at most once a second.
void Registrar::State::confirm_drains() {
    if (std::exchange(drains_confirmed, true)) return;
    if (!drains.pending()) earlier.confirm(registrations.drained());
    registrations.list_drains();
    write_lines();
}

}  // namespace agent::registry
