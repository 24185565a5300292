#include "agent/discovery/sinks/polling_sinks.hpp"

namespace agent::sinks {
namespace {

constexpr std::size_t polling_sinks_max = 1'000;

}  // namespace

void PollingSinks::asked(const PollingSink& sink, std::uint64_t version) {
    const auto found = services_.find(sink.service);
    const bool is_new = found == services_.end() || !found->second.sinks.contains(sink.name);
    if (is_new && count_ >= polling_sinks_max) return;
    if (is_new) ++count_;
    auto& service = services_[sink.service];
    auto& known = service.sinks.try_emplace(sink.name, io_).first->second;
    known.silence.expires_after(patience_);
    known.silence.async_wait([this, sink](const auto& cancelled) {
        if (!cancelled) forget(sink);
    });
    if (version != known.version) known.applied.reset();
    known.version = version;
    if (version == known.answered.version) known.applied = known.answered;
    report(sink, service.newest, known);
}

void PollingSinks::forget(const PollingSink& sink) {
    auto& sinks = services_[sink.service].sinks;
    count_ -= sinks.erase(sink.name);
    if (sinks.empty()) services_.erase(sink.service);
    report_(sink.name, {});
}

void PollingSinks::changed(const std::string& service, SinkAnswer newest) {
    const auto found = services_.find(service);
    if (found == services_.end()) return;
    found->second.newest = std::move(newest);
    for (auto& [name, known] : found->second.sinks)
        report({name, service}, found->second.newest, known);
}

void PollingSinks::answered(const PollingSink& sink, std::uint64_t version) {
    const auto service = services_.find(sink.service);
    if (service == services_.end()) return;
    const auto known = service->second.sinks.find(sink.name);
    if (known == service->second.sinks.end()) return;
    known->second.answered = service->second.newest;
    known->second.answered.version = version;
}

void PollingSinks::report(const PollingSink& sink, const SinkAnswer& newest, Known& known) {
    // After a restart of this agent, the balancer's version still tells what it has, unless there
    // is a newer one.
    if (!known.applied && newest.version != 0 && known.version >= newest.version)
        known.applied = newest;
    // A split may change without changing the response, which is then not sent again.
    if (known.applied && newest.digest != 0 && known.applied->digest == newest.digest)
        known.applied = newest;
    SinkReport report{{sink.service}};
    for (const auto& instance : newest.drained)
        if (known.applied && !known.applied->active.contains(instance))
            report.released.insert(instance);
    if (known.applied && known.applied->split != 0)
        report.splits.emplace(fold_case(sink.service), known.applied->split);
    if (std::exchange(known.reported, report) != report) report_(sink.name, std::move(report));
}

}  // namespace agent::sinks
