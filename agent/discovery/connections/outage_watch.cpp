// Tested by: tests/system/half_dead_test.py
#include "agent/discovery/connections/outage_watch.hpp"

#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"

#include <algorithm>
#include <optional>
#include <vector>

namespace agent::connections {
namespace {

constexpr std::chrono::milliseconds corrections_pace{20};
constexpr std::chrono::milliseconds refusal_seen_within{500};

// Clients of other hosts may read these answers. So they get no more than the tree would have.
void keep_first_lines(std::vector<Check>& checks) {
    for (auto& [definition, status] : checks)
        status.output.resize(std::min(status.output.find('\n'), status.output.size()));
}

}  // namespace

OutageWatch::OutageWatch(boost::asio::io_context& io, OutageOptions options)
    : options_(std::move(options)),
      loop_(io, "core outage", {.pace = corrections_pace}, [this] { step(); }) {}

void OutageWatch::start() {
    loop_.start();
    // The saved catalog must not give new clients to an instance that is drained, or has lost a tag.
    // Its roles may be withheld already, and now the registrar decides about them.
    if (has_core_ || (options_.answers.shows_catalog() && !has_unpublished_loss())) return;
    since_ -= core_is_away_after;
    step();
}

bool OutageWatch::has_unpublished_loss() const {
    const auto& node = options_.registrar.node();
    for (const auto& [none, service] : options_.everything().services) {
        for (const auto& listed : service->instances.on_node(node.name)) {
            const auto own = options_.registrar.find_instance(std::string(listed.record.id()));
            if (!own) continue;
            if ((own->drain || node.drain) && !listed.is_drained()) return true;
            if (own->service.tags.size() < listed.record.tags().size()) return true;
        }
    }
    return false;
}

void OutageWatch::note_core() {
    const bool has_core =
        is_connected_ && std::ranges::count(options_.registrar.problems(),
                                            std::string_view(registration_is_refused),
                                            &Problem::name) == 0;
    if (std::exchange(has_core_, has_core) == has_core) return;
    since_ = Clock::now();
    if (is_correcting_ && !has_core_) note_all();
    loop_.wake();
}

void OutageWatch::take(const std::shared_ptr<const catalog::Publication>& publication) {
    if (std::exchange(is_connected_, publication->connected) != publication->connected) note_core();
    options_.show(options_.answers.take(publication));
}

void OutageWatch::publish(const std::shared_ptr<const Unreachable>& unreachable) {
    unreachable_ = unreachable;
    if (!is_correcting_) return;
    options_.answers.set_unreachable(*unreachable);
    loop_.wake();
}

void OutageWatch::note_write(std::string_view path) {
    loop_.wake_after(refusal_seen_within);
    if (!is_correcting_ || !path.starts_with(services_root)) return;
    const auto name = coord::node_name(path);
    auto service = read_component(coord::node_name(coord::parent_path(path)));
    auto id = read_component(name.substr(0, name.rfind('@')));
    if (!service || !id || (has_core_ && !options_.answers.differs(*service, *id))) return;
    changed_.emplace(std::move(*service), std::move(*id));
    loop_.wake();
}

void OutageWatch::note_all() {
    for (const auto& [id, local] : options_.registrar.services())
        changed_.emplace(local.definition.name, id);
    for (const auto& [none, service] : options_.everything().services)
        for (const auto& instance : service->instances.on_node(options_.registrar.node().name))
            if (!instance.record.znode().starts_with('@'))  // a server of the core
                changed_.emplace(service->name, instance.record.id());
}

void OutageWatch::read_own() {
    if (changed_.empty()) return;
    auto own = options_.registrar.node();
    keep_first_lines(own.checks);
    const auto node = std::make_shared<const catalog::NodeView>(
        catalog::NodeView{decode_node(encode(own)).value.value_or(NodeRecord())});
    for (const auto& [service, id] : std::exchange(changed_, {})) {
        auto record = options_.registrar.find_instance(id);
        if (record) record = decode_instance(encode(*record)).value;  // without the secrets
        std::optional<catalog::InstanceView> view;
        if (record && record->service.name == service) {
            keep_first_lines(record->checks);
            view.emplace(PackedRecord(*record));
            view->since_ms = options_.clocks.wall_ms();
            view->changed_at = std::chrono::ceil<CoarseTicks>(steady_now());
            view->attach(node);
        }
        options_.answers.set_own(service, id, std::move(view));
    }
}

void OutageWatch::step() {
    note_core();
    if (is_connected_ && !options_.registrar.settled()) loop_.wake_after(refusal_seen_within);
    const auto due = since_ + (has_core_ ? options_.catches_up : core_is_away_after);
    if (is_correcting_ == has_core_ && Clock::now() < due) {
        loop_.wake_at(due);
    } else if (is_correcting_ == has_core_) {
        is_correcting_ = !has_core_;
        changed_.clear();
        options_.answers.clear();
        options_.on_change(is_correcting_);
        if (is_correcting_) {
            coord::logger("agent.connections")
                .info("the core is unreachable: this host corrects its answers from its own "
                      "observations");
            note_all();
            options_.answers.set_unreachable(*unreachable_);
        }
    }
    read_own();
    if (const auto shown = options_.answers.take_changes()) options_.show(shown);
}

}  // namespace agent::connections
