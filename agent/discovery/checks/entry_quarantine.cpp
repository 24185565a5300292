#include "agent/discovery/checks/entry_quarantine.hpp"

#include "agent/base/model/service.hpp"
#include "coord/base/file.hpp"
#include "coord/proto/path.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <fcntl.h>
#include <fstream>
#include <limits>
#include <stdexcept>
#include <unistd.h>
#include <utility>

namespace agent::checks {
namespace {

constexpr std::chrono::seconds crash_follows_within{2};
constexpr std::chrono::seconds first_trial_after{3};  // Checks and sources start sooner.
constexpr std::chrono::milliseconds between_trials{150};
// An entry that changes all the time must not cause one crash after the other.
constexpr std::chrono::minutes changed_is_tried_after{1};
constexpr std::chrono::seconds save_again_after{5};
constexpr std::size_t suspects_max = 4096;

std::atomic<const EntryQuarantine*> newest_quarantine = nullptr;

bool is_key(std::string_view path) {
    return path.starts_with(kv_root) && path.substr(kv_root.size()).starts_with('/');
}

// Only its own agent may write an ephemeral znode with the name of a host.
std::string find_writer(std::string_view path, const coord::Stat& stat) {
    constexpr std::array areas_of_hosts{
        "nodes", "sinks", "witnesses", "repairs", "placed", "failures"};
    const auto name = coord::node_name(path);
    const auto area = coord::node_name(coord::parent_path(path));
    const auto session = static_cast<std::uint64_t>(stat.ephemeral_owner);
    const auto at = name.rfind('@');
    const bool is_of_host =
        at != std::string_view::npos || std::ranges::count(areas_of_hosts, area) > 0;
    if (session != 0 && is_of_host) return fmt::format("the agent of {}", name.substr(at + 1));
    if (session != 0) return fmt::format("the ZooKeeper session {:#x}", session);
    return fmt::format("a client in the transaction {}", static_cast<std::int64_t>(stat.mzxid));
}

}  // namespace

EntryQuarantine::EntryQuarantine(boost::asio::io_context& io,
                                 std::filesystem::path file,
                                 std::function<Clock::time_point()> now)
    : file_(std::move(file)),
      now_(std::move(now)),
      started_(now_()),
      trying_(io, "try entries", {}, [this] { try_next(); }) {
    load();
    trying_.start_asleep();
    newest_quarantine = this;
}

EntryQuarantine::~EntryQuarantine() {
    const auto* self = this;
    newest_quarantine.compare_exchange_strong(self, nullptr);
}

// ---- the file: a line for each crash of each entry, with the digest and the path

void EntryQuarantine::Reading::fill(std::string_view path, std::size_t digest) {
    auto* const space = std::to_chars(line.begin(), line.end(), digest).ptr;
    bytes = 0;
    if (std::cmp_greater(path.size() + 2, line.end() - space)) return;
    *space = ' ';
    auto* const end = std::ranges::copy(path, std::next(space)).out;
    *end = '\n';
    bytes = static_cast<std::size_t>(end - line.begin()) + 1;
}

void EntryQuarantine::load() {
    std::ifstream in(file_, std::ios::binary);
    for (std::string line; std::getline(in, line) && !in.eof();) {
        const auto space = line.find(" /");
        if (space == std::string::npos) continue;
        const auto path = line.substr(space + 1);
        if (suspects_.size() >= suspects_max && !suspects_.contains(path)) continue;
        auto& suspect = suspects_[path];
        suspect.crashes = std::min(suspect.crashes + 1, crashes_max);
        std::from_chars(line.data(), &line[space], suspect.digest);
    }
}

bool EntryQuarantine::save() {
    std::string lines;
    for (const auto& [path, suspect] : suspects_)
        for (int i = 0; i < suspect.crashes; ++i)
            lines += fmt::format("{} {}\n", suspect.digest, path);
    try {
        coord::replace_file(file_, lines);
    } catch (const std::runtime_error& unwritable) {
        unsaved_.raise(std::string("the quarantine of entries is not saved: ") + unwritable.what());
        trying_.wake_after(save_again_after);
        return is_saved_ = false;
    }
    unsaved_.clear();
    return is_saved_ = true;
}

void EntryQuarantine::note_crash() {
    const auto* const self = newest_quarantine.load();
    if (self == nullptr) return;
    const int file = ::open(self->file_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    const auto note = [file](const Reading& entry) {
        return ::write(file, entry.line.data(), entry.bytes) >= 0;
    };
    // If the agent has hung, the watchdog comes long after the entry.
    const auto since = self->step_began_.value_or(self->now_()) - crash_follows_within;
    if (self->is_parsing_) note(self->parsed_);
    for (const auto& entry : self->recent_)
        if (!self->is_parsing_ && entry.at > since && !note(entry)) break;
    ::close(file);
}

// ---- entries

EntryQuarantine::Verdict EntryQuarantine::begin_entry(const std::string& path,
                                                      std::string_view data,
                                                      const coord::Stat& stat) {
    if (is_key(path)) return Verdict::read;
    const auto digest = std::hash<std::string_view>()(data);
    auto rank = stat.mzxid;
    if (const auto suspect = suspects_.find(path); suspect != suspects_.end()) {
        suspect->second.writer = find_writer(path, stat);
        if (const auto verdict = judge(suspect->second, digest); verdict != Verdict::read)
            return verdict;
        rank = coord::Zxid{std::numeric_limits<std::int64_t>::max()};
    }
    parsed_.fill(path, digest);
    remember(rank);
    is_parsing_ = true;
    return Verdict::read;
}

EntryQuarantine::Verdict EntryQuarantine::judge(Suspect& suspect, std::size_t digest) {
    using enum Suspect::State;
    if (suspect.state == on_trial) return Verdict::read;
    trying_.wake();
    if (suspect.state == released) {
        suspect.state = on_trial;
        suspect.since = last_trial_ = now_();
        was_last_alone_ = suspect.crashes > 1;
        return Verdict::read;
    }
    const bool is_proven = suspect.crashes == crashes_max;
    suspect.state = is_proven && digest == suspect.digest ? left_out : waiting;
    return is_proven ? Verdict::leave_out : Verdict::wait;
}

// Keeps the entry that is being parsed among the recent ones, unless all of them are newer.
void EntryQuarantine::remember(coord::Zxid rank) {
    const auto now = now_();
    const auto worth = [&](const Reading& one) {
        return now - one.at < crash_follows_within ? one.rank : coord::Zxid{-1};
    };
    const std::string_view line(parsed_.line.data(), parsed_.bytes);
    const auto path = line.substr(line.find(' ') + 1);
    auto* place = std::ranges::find_if(recent_, [&](const Reading& one) {
        const std::string_view known(one.line.data(), one.bytes);
        return known.ends_with(path) && known.size() - known.find(' ') == path.size() + 1;
    });
    if (place == recent_.end()) place = std::ranges::min_element(recent_, {}, worth);
    if (worth(*place) > rank) return;
    std::ranges::copy(line, place->line.begin());
    place->bytes = line.size();
    place->rank = rank;
    place->at = now;
}

// An entry that is left out stays known, because its writer may create it again.
void EntryQuarantine::removed(std::string_view path) {
    const auto suspect = suspects_.find(path);
    if (suspect != suspects_.end()) suspect->second.state = Suspect::State::unseen;
}

// ---- trials

void EntryQuarantine::on_release(std::weak_ptr<const Release> release) {
    std::erase_if(releases_, [](const auto& one) { return one.expired(); });
    releases_.push_back(std::move(release));
}

void EntryQuarantine::release(const std::string& path) {
    for (const auto& weak : releases_)
        if (const auto read_again = weak.lock()) (*read_again)(path);
}

void EntryQuarantine::end_trials() {
    const auto passed = std::erase_if(suspects_, [now = now_()](const auto& one) {
        const auto& suspect = one.second;
        return suspect.state == Suspect::State::on_trial &&
               now - suspect.since >= crash_follows_within;
    });
    if (passed == 0) return;
    std::erase_if(suspects_, [](const auto& one) {
        return one.second.state == Suspect::State::unseen && one.second.crashes == 1;
    });
    save();
}

void EntryQuarantine::try_next() {
    using enum Suspect::State;
    if (!is_saved_) save();
    end_trials();
    auto next = suspects_.end();
    bool has_work = false;
    for (auto at = suspects_.begin(); at != suspects_.end(); ++at) {
        const auto& suspect = at->second;
        has_work = has_work || suspect.state >= waiting;
        if (suspect.state != waiting && suspect.state != released) continue;
        if (next == suspects_.end() || suspect.crashes < next->second.crashes) next = at;
    }
    if (has_work) trying_.wake_after(between_trials);
    if (next == suspects_.end()) return;
    const auto crashes = next->second.crashes;
    const auto now = now_();
    if (now - started_ < (crashes == crashes_max ? changed_is_tried_after : first_trial_after))
        return;
    if ((crashes > 1 || was_last_alone_) && now - last_trial_ < crash_follows_within) return;
    // If no cache reads it, as without the core, the others go on.
    for (auto at = next; at != suspects_.end(); ++at) {
        if (at->second.crashes != crashes) continue;
        if (at->second.state != waiting && at->second.state != released) continue;
        const bool is_new = std::exchange(at->second.state, released) == waiting;
        release(at->first);
        if (is_new) break;
    }
}

// ---- for operators

std::vector<EntryQuarantine::LeftOut> EntryQuarantine::list() const {
    std::vector<LeftOut> all;
    for (const auto& [path, suspect] : suspects_) {
        const bool is_out =
            suspect.state != Suspect::State::unseen && suspect.state != Suspect::State::on_trial;
        if (is_out && suspect.crashes == crashes_max)
            all.push_back({path, suspect.writer, suspect.crashes});
    }
    return all;
}

EntryQuarantine::Restored EntryQuarantine::restore(const std::string& path) {
    const auto suspect = suspects_.find(path);
    if (suspect == suspects_.end() || suspect->second.crashes < crashes_max)
        return Restored::unknown;
    auto taken = suspects_.extract(suspect);
    if (!save()) {
        suspects_.insert(std::move(taken));
        return Restored::not_saved;
    }
    release(path);
    return Restored::yes;
}

Problems EntryQuarantine::problems() const {
    constexpr std::size_t named_max = 5;
    Problems all;
    for (const auto& entry : list()) {
        if (all.size() == named_max) break;
        all.push_back({.name = "entry_quarantined",
                       .text = fmt::format("its agent leaves {} out, because it has crashed three "
                                           "times on that entry; it was written by {}",
                                           entry.path,
                                           entry.writer),
                       .about = entry.path,
                       .next_here = "roster quarantine"});
    }
    return all;
}

}  // namespace agent::checks
