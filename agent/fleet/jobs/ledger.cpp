#include "agent/fleet/jobs/ledger.hpp"

#include "coord/proto/path.hpp"

#include <algorithm>
#include <utility>

namespace agent::jobs {
namespace {

// The meaning of a path.
struct LedgerPath {
    enum class Kind { other, order, offers, turn, progress } kind{};
    std::string host = {};
    Number number = 0;
};

LedgerPath read_ledger_path(std::string_view path) {
    using Kind = LedgerPath::Kind;
    const auto parent = coord::parent_path(path);
    const auto name = coord::node_name(path);
    if (parent == progress_root) return {Kind::progress};
    const auto number = parse_number(name);
    if (parent == orders_root) return number ? LedgerPath{Kind::order, {}, *number} : LedgerPath();
    const bool is_folder = parent == turns_root;
    auto host = read_component(is_folder ? name : coord::node_name(parent));
    if (!host) return {};
    if (is_folder) return {Kind::offers, std::move(*host)};
    return number ? LedgerPath{Kind::turn, std::move(*host), *number} : LedgerPath();
}

}  // namespace

const Stored<Turn>* Job::find_turn(std::string_view host) const {
    const auto found = turns.find(host);
    if (found == turns.end()) return nullptr;
    const auto& steps = order->value.steps;
    const auto present = steps.begin() + order->value.step;
    const bool is_earlier = std::find(steps.begin(), present, found->second.value.step) != present;
    return is_earlier ? nullptr : &found->second;
}

TurnState Job::state_of(std::string_view host) const {
    if (const auto* turn = find_turn(host)) return turn->value.state;
    return is_running() ? TurnState::waiting : TurnState::skipped;
}

std::string Ledger::put(const coord::CachedZnode& znode) {
    const auto [kind, host, number] = read_ledger_path(znode.path);
    switch (kind) {
        case LedgerPath::Kind::order: return put_order(number, znode);
        case LedgerPath::Kind::turn: return put_turn(host, number, znode);
        case LedgerPath::Kind::progress: return put_progress(znode);
        case LedgerPath::Kind::offers: {
            auto read = decode_offers(znode.data);
            offers_[host] = std::move(read.value).value_or(Offers());
            ++stamp_;
            return read.error;
        }
        case LedgerPath::Kind::other: break;
    }
    return "its name is neither a host nor a number";
}

// An order that cannot be read keeps its number, and is removed like one that has failed.
std::string Ledger::put_order(Number number, const coord::CachedZnode& znode) {
    auto read = decode_order(znode.data);
    if (!read.value)
        read.value = Order{.state = OrderState::failed, .why = "malformed order: " + read.error};
    auto& job = jobs_[number];
    job.order = store(std::move(*read.value), znode.stat);
    job.stamp = stamp_;
    return read.error;
}

std::string
Ledger::put_turn(const std::string& host, Number number, const coord::CachedZnode& znode) {
    auto read = decode_turn(znode.data);
    if (read.value && read.value->state == TurnState::waiting) read = {{}, "it has no state"};
    if (!read.value)
        read.value = Turn{.state = TurnState::unknown, .why = "malformed report: " + read.error};
    auto& job = jobs_[number];
    job.turns.insert_or_assign(host, store(std::move(*read.value), znode.stat));
    job.stamp = stamp_;
    return read.error;
}

std::string Ledger::put_progress(const coord::CachedZnode& znode) {
    const auto name = read_progress_name(coord::node_name(znode.path));
    auto read = parse_progress(znode.data);
    if (!read) return "it is not a percentage and a text, such as \"40 copying\"";
    if (std::max(name.name.size(), name.node.size()) > progress_name_bytes_max)
        return "its name is too long";
    if (progress_.size() >= progress_max && !progress_.contains(name)) return "there are too many";
    progress_.insert_or_assign(name, Reported{store(std::move(*read), znode.stat)});
    touch_job_of(name);
    return {};
}

// The progress is shown as a part of the host's turn.
void Ledger::touch_job_of(const ProgressName& progress) {
    if (!progress.name.starts_with(job_progress)) return;
    const auto number = parse_number(std::string_view(progress.name).substr(job_progress.size()));
    const auto job = jobs_.find(number.value_or(0));
    if (job == jobs_.end()) return;
    const auto turn = job->second.turns.find(progress.node);
    if (turn != job->second.turns.end()) job->second.stamp = turn->second.stamp = stamp_;
}

void Ledger::remove(std::string_view path, std::int64_t now_ms) {
    const auto [kind, host, number] = read_ledger_path(path);
    ++stamp_;
    if (kind == LedgerPath::Kind::offers) offers_.erase(host);
    if (kind == LedgerPath::Kind::progress) {
        const auto found = progress_.find(read_progress_name(coord::node_name(path)));
        if (found == progress_.end()) return;
        auto& reported = found->second;
        reported.is_gone = true;
        if (reported.value.state == ProgressState::running) {
            reported.value.state = ProgressState::lost;
            reported.changed_ms = now_ms;
        }
        if (found->first.name.starts_with(job_progress)) progress_.erase(found);
    }
    const auto job = jobs_.find(number);
    if (job == jobs_.end()) return;
    if (kind == LedgerPath::Kind::order) job->second.order.reset();
    job->second.turns.erase(host);
    job->second.stamp = stamp_;
    if (!job->second.order && job->second.turns.empty()) jobs_.erase(job);
}

void Ledger::forget(std::int64_t now_ms) {
    const auto forgotten = std::erase_if(progress_, [&](const auto& entry) {
        const std::chrono::milliseconds age(now_ms - entry.second.changed_ms);
        return entry.second.is_gone && age >= progress_kept;
    });
    if (forgotten > 0) ++stamp_;
}

const Job* Ledger::find(Number number) const {
    const auto found = jobs_.find(number);
    return found == jobs_.end() || !found->second.order ? nullptr : &found->second;
}

bool Ledger::is_offered(std::string_view host, const Order& order) const {
    const auto found = offers_.find(host);
    return found != offers_.end() && found->second.has(order.kind, order.name);
}

}  // namespace agent::jobs
