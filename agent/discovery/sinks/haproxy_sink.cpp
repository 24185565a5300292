#include "agent/discovery/sinks/haproxy_sink.hpp"

#include "agent/base/config/texts.hpp"
#include "agent/base/host/command.hpp"
#include "agent/base/host/workers.hpp"
#include "agent/discovery/sinks/haproxy_inherited.hpp"
#include "agent/discovery/sinks/root_sink.hpp"
#include "agent/discovery/sinks/sink_pace.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

namespace agent::sinks {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::seconds haproxy_patience{5};  // for a reply, and for a reload
constexpr std::chrono::seconds write_interval_min{1};
constexpr std::chrono::seconds write_interval_max{30};
constexpr int write_share =
    10;  // if a write took a second, the next one begins ten seconds after it began
constexpr std::size_t small_reply_bytes = std::size_t{64} << 10U;
constexpr std::chrono::seconds reload_interval{5};
constexpr std::size_t command_line_bytes_max = 8'000;  // HAProxy's own limit is 16 KiB

std::string first_line(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of('\n'), text.size()));
    return std::string(text.substr(0, text.find('\n')));
}

// The files that HAProxy has read before the sink's own.
struct EarlierFiles {
    std::vector<std::string> texts = {};
    std::string unreadable = {};
};

EarlierFiles read_earlier(const std::vector<std::string>& files, const std::filesystem::path& own) {
    EarlierFiles earlier;
    for (const auto& file : files) {
        if (file == own) break;
        auto read = config::read_text(file);
        if (auto* text = std::get_if<config::ConfigText>(&read))
            earlier.texts.push_back(std::move(text->text));
        else
            earlier.unreadable = file;
    }
    return earlier;
}

}  // namespace

coord::Task<Parsed<std::string>>
ask_haproxy(asio::io_context& io, host::LocalSocket to, std::vector<std::string> commands) {
    Parsed<std::string> all{std::string(), {}};
    for (auto next = commands.begin(); next != commands.end();) {
        std::string line = *next++;
        while (next != commands.end() && line.size() + next->size() < command_line_bytes_max)
            line += ";" + *next++;
        const auto reply = co_await host::exchange_line(io, to, std::move(line));
        if (!reply.value)
            co_return Parsed<std::string>{
                {}, "HAProxy does not answer at " + to.path + ": " + reply.error};
        *all.value += *reply.value;
    }
    co_return all;
}

// The file is written in parallel with the commands, so that the next change does not wait for the
// disk and the validation.
struct HaproxySink::File {
    std::unique_ptr<Sink> target;
    DesiredSet set = {};  // that it holds, or will when it is written
    Clock::time_point next_at = {};
    bool is_busy = false;
    Outcome outcome = {};  // of the last write

    static coord::Task<void> write(std::shared_ptr<File> self, DesiredSet set) {
        self->is_busy = true;
        self->set = std::move(set);
        const auto begun_at = Clock::now();
        self->outcome = co_await self->target->apply(self->set);
        const auto took = Clock::now() - begun_at;
        self->next_at = begun_at + std::clamp<Clock::duration>(
                                       write_share * took, write_interval_min, write_interval_max);
        self->is_busy = false;
    }
};

HaproxyFile::HaproxyFile(asio::io_context& io,
                         host::Programs& programs,
                         coord::Executor& disk,
                         const config::SinkConfig& config)
    : disk_(disk),
      config_(config),
      placing_(io, programs, disk, {config.into, config.validate, {{}, config.timeout}}) {}

coord::Task<Parsed<std::string>> HaproxyFile::render(DesiredSet set) {
    co_return co_await on_disk(disk_, [this, &set] {
        return Parsed<std::string>{haproxy_file(set, config_), {}};
    });
}

coord::Task<Outcome> HaproxyFile::apply(DesiredSet set) {
    auto rendered = co_await render(std::move(set));
    co_return co_await placing_.place(std::move(*rendered.value));
}

HaproxySink::HaproxySink(asio::io_context& io,
                         host::Programs& programs,
                         coord::Executor& disk,
                         const config::SinkConfig& config,
                         std::function<Clock::time_point()> now)
    : io_(io),
      programs_(programs),
      disk_(disk),
      config_(config),
      now_(std::move(now)),
      socket_{config.socket, std::min<std::chrono::milliseconds>(config.timeout, haproxy_patience)},
      file_(std::make_shared<File>(File{
          with_rights(io, config, std::make_unique<HaproxyFile>(io, programs, disk, config))})),
      keywords_(dynamic_keywords({}, config)) {}

coord::Task<Parsed<std::string>> HaproxySink::render(DesiredSet set) {
    return file_->target->render(std::move(set));
}

coord::Task<Outcome> HaproxySink::apply(DesiredSet set) {
    const auto now = now_();
    const bool is_full = now - compared_at_ >= SinkPace::recheck;
    if (is_full) settled_.clear();
    auto due = co_await send_changes(set);
    auto steered = co_await steer(std::move(due));
    const auto lacks = steered.value.value_or(HaproxyDifference());
    for (const auto& service : lacks.settled)
        settled_[service->name] = {service, lacks.retired.at(haproxy_name(service->name))};
    if (is_full) compared_at_ = now;
    for (const auto& [backend, idle] : lacks.retired) retired_.saw(backend, idle, now);
    const auto old = steered.value ? retired_.take_due(now) : std::vector<HaproxyPlace>();
    for (const auto& server : old)
        if (!co_await remove(server)) break;

    std::vector<std::string> needs;
    for (const auto& backend : lacks.missing) needs.push_back("HAProxy has no backend " + backend);
    if (!lacks.refusal.empty()) needs.push_back(lacks.refusal);
    const bool lacks_lines = process_.id != 0 && !process_.has_lines;
    if (lacks_lines)
        needs.emplace_back("HAProxy has not read the current " + config_.into.string());
    if (needs.empty() && !reload_failure_.empty()) needs.emplace_back("HAProxy needs a reload");

    const bool is_stale = is_full || file_->set != set || file_->outcome.result.failed();
    if (is_stale && !file_->is_busy && !needs.empty()) {
        co_await File::write(file_, set);
    } else if (is_stale && !file_->is_busy && now >= file_->next_at) {
        coord::spawn(io_, "haproxy file", File::write(file_, set));
    }
    Outcome outcome{.result = steered.value ? file_->outcome.result : coord::failure(steered.error),
                    .leaving = lacks.leaving,
                    .busy = lacks.busy,
                    .is_old_served = processes_.any_left(process_.id)};
    outcome.is_stopped = !steered.value;
    outcome.overwrote = std::exchange(file_->outcome.overwrote, false);
    outcome.is_unfinished = file_->is_busy || file_->set != set || !old.empty();
    if (!outcome.result.failed()) co_await make_up_for(std::move(needs), set, outcome);
    outcome.is_confirmed = outcome.note.empty();
    if (outcome.is_confirmed && !unreadable_.empty())
        outcome.note = "the agent cannot read " + unreadable_ +
                       ": servers added at run time lack the settings of its default-server";
    co_return outcome;
}

coord::Task<DesiredSet> HaproxySink::send_changes(DesiredSet set) {
    DesiredSet due;
    DesiredSet sent;
    HaproxyChanges all;
    auto questions = haproxy_questions({}, config_);
    for (const auto& service : set) {
        const auto known = settled_.find(service->name);
        if (known != settled_.end() && known->second.service == service) continue;
        const auto more =
            known == settled_.end() ? std::nullopt : advance(known->second, service, keywords_);
        (more ? sent : due).push_back(service);
        if (!more) continue;
        all.commands.insert(all.commands.end(), more->commands.begin(), more->commands.end());
        all.leaving.insert(all.leaving.end(), more->leaving.begin(), more->leaving.end());
        if (!more->leaving.empty())
            questions.push_back("show servers conn " + haproxy_name(service->name));
    }
    if (!sent.empty()) {
        const auto replies = co_await ask_haproxy(io_, socket_, std::move(all.commands));
        Parsed<std::string> state;
        if (replies.value && are_accepted(*replies.value))
            state = co_await ask_haproxy(io_, socket_, std::move(questions));
        // After a reload, HAProxy has the servers of the file, which may be older.
        if (!state.value || parse_haproxy_process(*state.value, config_).id != process_.id ||
            !are_idle(*state.value, all.leaving))
            due.insert(due.end(), sent.begin(), sent.end());
    }
    for (const auto& service : due) settled_.erase(service->name);
    co_return due;
}

coord::Task<Parsed<HaproxyDifference>> HaproxySink::steer(DesiredSet due) {
    std::vector<std::string> commands;
    HaproxyDifference lacks;
    for (int round = 0; round < 2 && !due.empty(); ++round) {
        const auto asked = haproxy_questions(due, config_);
        commands.insert(commands.end(), asked.begin(), asked.end());
        const auto replies = co_await ask_haproxy(io_, socket_, std::move(commands));
        if (!replies.value) co_return Parsed<HaproxyDifference>{{}, replies.error};
        co_await meet(parse_haproxy_process(*replies.value, config_));
        const auto compare = [&] {
            return compare_haproxy(due, parse_haproxy(*replies.value), keywords_);
        };
        // Parsing megabytes would block the agent's thread.
        if (replies.value->size() <= small_reply_bytes)
            lacks = compare();
        else
            lacks = co_await on_disk(disk_, compare);
        commands = lacks.commands;
        if (commands.empty()) break;
    }
    if (commands.empty()) co_return Parsed<HaproxyDifference>{std::move(lacks), {}};
    const std::vector<std::string> again{commands.front()};
    const auto reply = co_await ask_haproxy(io_, socket_, again);
    lacks.refusal =
        "HAProxy refuses `" + again.front() + "`: " + first_line(reply.value.value_or(reply.error));
    co_return Parsed<HaproxyDifference>{std::move(lacks), {}};
}

// A new process has read its files again.
coord::Task<void> HaproxySink::meet(HaproxyProcess process) {
    const bool is_new = process.id != process_.id;
    process_ = std::move(process);
    if (!is_new) co_return;
    reload_failure_.clear();
    settled_.clear();
    // If HAProxy runs in a container, another process may have this number here.
    const bool is_here = co_await on_disk(
        disk_, [this] { return host::program_of(process_.id).starts_with("haproxy"); });
    if (is_here) processes_.add(process_.id);
    auto earlier =
        co_await on_disk(disk_, [this] { return read_earlier(process_.files, config_.into); });
    unreadable_ = std::move(earlier.unreadable);
    keywords_ = dynamic_keywords(find_defaults(earlier.texts), config_);
}

coord::Task<bool> HaproxySink::remove(HaproxyPlace server) {
    const std::vector<std::string> question{"show stat " + server.id};
    const auto reply = co_await ask_haproxy(io_, socket_, question);
    if (!reply.value) co_return false;
    // HAProxy has also counted requests between two comparisons.
    if (!has_been_unused(*reply.value, server, RetiredServers::quiet_time_min)) co_return true;
    const std::vector<std::string> command{"del server " + server.backend + "/" + server.server};
    co_return (co_await ask_haproxy(io_, socket_, command)).value.has_value();
}

coord::Task<coord::Fallible> HaproxySink::reload() {
    if (config_.as_root) return reload_as_root(io_, config_);
    return host::run_command(io_, programs_, host::Command{config_.reload, config_.timeout});
}

coord::Task<void>
HaproxySink::make_up_for(std::vector<std::string> lacks, const DesiredSet& set, Outcome& outcome) {
    if (lacks.empty()) {
        reloaded_for_.clear();
        co_return;
    }
    // If HAProxy lacks only the settings from the file, it still has all servers.
    const bool is_served = lacks.size() == 1 && !process_.has_lines && process_.id != 0;
    const auto complain = [&](const std::string& advice) {
        if (is_served)
            outcome.note = lacks.front() + advice;
        else
            outcome.result = coord::failure(lacks.front() + advice);
    };
    if (config_.reload.empty()) {
        complain(": reload it, or set \"reload\"");
    } else if (lacks == reloaded_for_) {
        complain(", even after a reload: does it read " + config_.into.string() + "?");
    } else if (file_->is_busy || file_->set != set || now_() - reloaded_at_ < reload_interval) {
        outcome.is_behind = true;
        if (!reload_failure_.empty()) outcome.result = coord::failure(reload_failure_);
    } else {
        reloaded_at_ = now_();
        outcome.result = co_await reload();
        if (!outcome.result.failed()) {
            const bool is_taken_up = co_await has_new_process();
            if (!is_taken_up)
                outcome.result =
                    coord::failure(lacks.front() +
                                   ", and did not start a new process after a reload: see its log");
        }
        reload_failure_ = outcome.result.why();
        reloaded_for_.clear();
        if (outcome.result.failed()) co_return;
        reloaded_for_ = std::move(lacks);
        compared_at_ = {};  // The next attempt compares everything.
        outcome.is_behind = true;
    }
}

// Waits for a new process. A master process that has only just started misses the signal to reload.
coord::Task<bool> HaproxySink::has_new_process() {
    const auto deadline = Clock::now() + haproxy_patience;
    asio::steady_timer pause(io_);
    while (Clock::now() < deadline) {
        auto questions = haproxy_questions(DesiredSet(), config_);
        const auto reply = co_await ask_haproxy(io_, socket_, std::move(questions));
        if (reply.value && parse_haproxy_process(*reply.value, config_).id != process_.id)
            co_return true;
        pause.expires_after(std::chrono::milliseconds(50));
        co_await pause.async_wait(coord::use_tuple);
    }
    co_return false;
}

}  // namespace agent::sinks
