// Tested by: tests/system/silent_hosts_test.py
#include "agent/discovery/silent_hosts/silent_host_watch.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::silent_hosts {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t witnesses_of_each_kind = 3;
constexpr std::size_t statement_bytes_max = 64U << 10U;
constexpr std::chrono::milliseconds between_steps{5};

std::string find_server(const catalog::Catalog& catalog, std::uint64_t member) {
    const auto id = fmt::format("{:016x}", member);
    const auto servers = catalog.find_service(servers_service);
    for (const auto& server : catalog::instances_of(servers.get()))
        if (server.node && server.node->record.raft_id == id) return server.node->record.name;
    return {};
}

}  // namespace

SilentHostWatch::SilentHostWatch(coord::Client& client,
                                 const catalog::Catalog& catalog,
                                 host::Prober& prober,
                                 bool is_server)
    : client_(client),
      catalog_(catalog),
      prober_(prober),
      is_server_(is_server),
      statement_path_(fmt::format("{}/{}", suspects_root, escape_component(node_))),
      marks_path_(fmt::format(
          "{}/{}{}", bulletins::findings_root, bulletins::silent_prefix, escape_component(node_))),
      open_ports_(client.io(), catalog, prober),
      suspects_([this](const auto& host) { return open_ports_.find(host) != nullptr; }),
      writer_(client.io(),
              client,
              {},
              std::bind_front(&SilentHostWatch::find_content, this),
              [](const auto&) {}),
      stepping_(client.io(), "silent hosts", {.pace = between_steps}, [this] { step(); }) {}

void SilentHostWatch::start() {
    stepping_.start_asleep();
    if (!is_server_) return;
    writer_.restored(marks_path_);
    follow_statements();
}

void SilentHostWatch::stop() {
    stepping_.stop();
    open_ports_.stop();
    statements_.reset();
    writer_.stop();
}

// ---- who is a witness

bool SilentHostWatch::comes_before(const catalog::NodeView* other) const {
    if (other == nullptr) return false;
    const auto& record = other->record;
    const std::hash<std::string> hash;
    return !record.external && !record.follows_asked && record.raft_id.empty() != is_server_ &&
           hash(record.name) < hash(node_);
}

void SilentHostWatch::publish(const catalog::Publication& publication) {
    if (!stepping_.is_started() || !publication.synced) return;
    for (const auto& [before, after] : publication.nodes) {
        rank_ += comes_before(after.get()) ? 1U : 0U;
        rank_ -= comes_before(before.get()) ? 1U : 0U;
        if (!before || (after && after->create_index == before->create_index)) continue;
        open_ports_.forget(before->record.name);
        suspects_.forget(before->record.name);
        stepping_.wake();
    }
    // The nodes of a saved catalog are in no publication.
    if (!has_rank_ && publication.connected && !publication.nodes.empty()) {
        const auto counts = [this](const auto& node) { return comes_before(node.get()); };
        rank_ = static_cast<std::size_t>(std::ranges::count_if(catalog_.list_nodes(), counts));
        has_rank_ = true;
    }
    set_witness(has_rank_ && rank_ < witnesses_of_each_kind);
    if (!is_witness_) return;
    for (const auto& service : publication.services)
        for (const auto& [before, after] : catalog::changed_instances(service))
            if (before == nullptr && after->record.node() != node_)
                open_ports_.try_soon(std::string(after->record.node()));
}

void SilentHostWatch::set_witness(bool is_witness) {
    if (std::exchange(is_witness_, is_witness) == is_witness) return;
    if (is_witness) {
        open_ports_.start();
        return follow_statements();
    }
    open_ports_.stop();
    if (is_server_) return;
    statements_.reset();
    suspects_.forget_statements();
    stepping_.wake();
}

// ---- what others say

void SilentHostWatch::follow_statements() {
    if (statements_) return;
    writer_.restored(statement_path_);
    statements_.emplace(client_,
                        std::string(suspects_root),
                        1,
                        coord::TreeCacheCallbacks{
                            .put = [this](const auto& znode) { read(znode.path, znode.data); },
                            .removed = [this](auto path, auto) { read(path, "{}"); },
                            .settled = [this](auto) { stepping_.wake(); }});
    statements_->start();
}

void SilentHostWatch::read(std::string_view path, std::string_view data) {
    const auto name = read_component(coord::node_name(path));
    if (!name || *name == node_) return;
    Statement statement;
    if (data.size() <= statement_bytes_max)
        statement = decode_fields<Statement>(data).value.value_or(Statement());
    const auto writer = catalog_.find_node(*name);
    if (!is_witness_ || !writer || writer->record.raft_id.empty()) statement.asks.clear();
    if (!is_server_) statement.saw.clear();
    std::erase_if(statement.asks, [this](const auto& ask) { return ask.host == node_; });
    suspects_.take(*name, std::move(statement), Clock::now());
}

void SilentHostWatch::take(const coord::HostSilence& silence) {
    const auto host = silence.host.empty() ? find_server(catalog_, silence.member) : silence.host;
    if (silence.is_closed) {
        suspects_.note_closed(host, Clock::now());
    } else if (!silence.unanswered) {
        suspects_.acquit(host, Clock::now());
    } else if (host != node_ && !list_places(catalog_, host).empty()) {
        suspicions_.add();
        const auto id = static_cast<std::int64_t>(random_() >> 12U) + 1;  // It fits into a double.
        suspects_.suspect(host, id, *silence.unanswered, Clock::now());
    }
    stepping_.wake();
}

void SilentHostWatch::note_marked(const std::string& host) {
    if (is_server_) suspects_.note_marked(host, Clock::now());
}

// ---- knocking and writing

void SilentHostWatch::step() {
    for (const auto& host : suspects_.take_due(Clock::now())) knock_at(host);
    if (auto now = suspects_.statement(); now != statement_) {
        statement_ = std::move(now);
        writer_.changed(statement_path_);
    }
    if (auto now = suspects_.marks(); now != marks_) {
        marks_ = std::move(now);
        coord::logger("agent.guard").info("silent hosts marked hosts={}", marks_.size());
        writer_.changed(marks_path_);
    }
    if (const auto due = suspects_.next_due(); due != Clock::time_point::max())
        stepping_.wake_at(due);
}

// Each round tries the place that is known to answer, and one of the others.
void SilentHostWatch::knock_at(const std::string& host) {
    auto places = list_places(catalog_, host);
    if (places.empty()) return suspects_.note_untried(host);
    std::ranges::shuffle(places, random_);
    if (const auto* const open = open_ports_.find(host)) {
        std::erase(places, open->place);
        places.insert(places.begin(), open->place);
    }
    places.resize(std::min<std::size_t>(places.size(), 2));
    for (auto& place : places)
        coord::spawn(client_.io(), "knock", knock(host, std::move(place), stepping_.run()));
}

coord::Task<void>
SilentHostWatch::knock(std::string host, net::HostPort place, coord::Loop::Run run) {
    if (run.has_ended()) co_return;
    const auto asked = Clock::now();
    const host::PortTest test{std::move(place), knock_timeout, host::Approach::knock};
    const auto result = co_await prober_.test(test);
    if (run.has_ended()) co_return;
    const auto* const open = open_ports_.find(host);
    const bool is_known = open != nullptr && open->place == test.to;
    const bool has_waited = Clock::now() - asked - result.took > Suspects::round;
    if (result.answer >= host::PortAnswer::refused) {
        suspects_.note_answer(host,
                              Clock::now(),
                              result.answer == host::PortAnswer::refused &&
                                  !(is_known && open->has_refused));
        stepping_.wake();
    } else if (has_waited || (result.answer != host::PortAnswer::silent && is_known)) {
        suspects_.note_untried(host);
    }
}

std::optional<std::string> SilentHostWatch::find_content(const std::string& path) const {
    if (path == statement_path_) {
        if (statement_ == Statement()) return std::nullopt;
        return boost::json::serialize(fields_json(statement_, &Keys::znode));
    }
    if (marks_.empty()) return std::nullopt;
    return encode(bulletins::SilentBulletin{{marks_.begin(), marks_.end()},
                                            catalog_.options().guard.silent_after});
}

std::vector<coord::Metric> SilentHostWatch::metrics() const {
    auto all = metrics_.read();
    append(all, open_ports_.metrics());
    return all;
}

}  // namespace agent::silent_hosts
