// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/redirector.hpp"

#include "agent/discovery/connections/host_state.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::milliseconds hook_check_interval{1000};
constexpr std::chrono::seconds hook_answers_within{3};
// The root helper may have been ending just then.
constexpr std::chrono::milliseconds first_retry_pause{20};
// After a write, changes wait for four times its length, within these bounds.
constexpr int rest_share = 4;
constexpr std::chrono::milliseconds rest_min{10};
constexpr std::chrono::milliseconds rest_max{250};
constexpr std::size_t counted_names_max = 1000;  // in the metrics
// The pauses before the tests of a host at which UDP sockets are stuck. Then the hook looks for them again.
constexpr std::array stuck_pauses_s{1, 5, 5, 5, 5, 5};
constexpr std::chrono::seconds stuck_test_timeout{4};     // The kernel sends at least three SYNs.
constexpr std::chrono::seconds too_many_stuck_lasts{60};  // longer than all tests of a host
// ARP gives up after three seconds. A firewall that rejects causes the same error, but sooner.
constexpr std::chrono::milliseconds down_after{2500};

std::string read_first_line(const std::filesystem::path& file) {
    std::string line;
    std::ifstream text(file);
    std::getline(text, line);
    return line;
}

std::string name_kernel_boot(const host::Clocks& clocks) {
    const auto id = clocks.boot_id();
    return "boot " + id.substr(0, id.find('/'));
}

std::optional<Problem> find_hook_problem(const coord::Parsed<HookReport>& reply) {
    if (!reply.value)
        return Problem{.name = hook_fails,
                       .text = "cannot update virtual addresses: " + reply.error,
                       .next_here = reply.code == needs_setup ? setup_command : ""};
    const auto& [map, trouble, stuck] = *reply.value;
    if (map == 0) return Problem{hook_fails, "virtual addresses are off: " + trouble};
    if (trouble.empty()) return std::nullopt;
    return Problem{"hook_impaired", "virtual addresses: " + trouble};
}

}  // namespace

Redirector::Redirector(boost::asio::io_context& io,
                       coord::Executor& disk,
                       RedirectorOptions options)
    : io_(io),
      disk_(disk),
      hook_table_(options.hook_table),
      prober_(options.prober),
      closer_(options.closer),
      settings_(std::move(options.settings)),
      this_boot_(name_kernel_boot(options.clocks)),
      book_({std::move(options.question), settings_.connections.range}),
      loop_(io, "hook", {}, [this](const auto& run) {
          return settings_.connections.is_virtual ? keep_hook(run) : remove_old_hook(run);
      }) {}

void Redirector::publish(const catalog::Publication& publication) {
    if (settings_.connections.is_virtual) book_.take(publication, std::chrono::steady_clock::now());
    wake();
}

void Redirector::publish(const VirtualAddresses& addresses) {
    book_.take(addresses);
    loop_.wake();  // also without a change: the first names may be none
}

void Redirector::publish(const Unreachable& unreachable) {
    book_.take(unreachable);
    wake();
}

void Redirector::wake() {
    if (book_.has_changes()) loop_.wake();
}

void Redirector::count_targets(const RedirectionBook::Batch& batch) {
    std::map<net::Ipv4, std::size_t> counts;
    for (const auto& each : batch.redirections)
        counts[each.address] = std::max(each.any.of_containers.size(), each.any.of_host.size());
    const std::scoped_lock lock(of_counts_);
    for (const auto& [name, address] : batch.names) {
        if (!address)
            target_counts_.erase(name);
        else if (counts.contains(*address) &&
                 (target_counts_.size() < counted_names_max || target_counts_.contains(name)))
            target_counts_[name] = counts.at(*address);
    }
}

std::vector<coord::Metric> Redirector::metrics() const {
    std::vector<coord::Metric> metrics;
    const std::scoped_lock lock(of_counts_);
    for (const auto& [name, count] : target_counts_)
        metrics.push_back({coord::MetricKind::gauge,
                           "roster_virtual_targets",
                           "Instances to which this host sends the connections to a virtual name.",
                           static_cast<double>(count),
                           {{"name", name}}});
    return metrics;
}

bool Redirector::is_overdue() const {
    return asked_at_ && std::chrono::steady_clock::now() > *asked_at_ + hook_answers_within;
}

Problems Redirector::problems() const {
    if (is_overdue() && (!problem_ || problem_->name != hook_fails))
        return {
            {.name = hook_fails,
             .text =
                 "cannot update virtual addresses: the root helper or the kernel does not answer",
             .next_here = setup_command}};
    if (problem_) return {*problem_};
    if (std::chrono::steady_clock::now() >= too_many_stuck_until_) return {};
    return {{"hook_impaired",
             "virtual addresses: UDP sockets use " + std::to_string(stuck_sockets_max) +
                 " or more instances that have left the answers. Some of them get no error if "
                 "their instance's host goes down"}};
}

std::optional<std::vector<Destination>>
Redirector::explain(const catalog::ServiceView& service) const {
    auto all = book_.explain(service);
    if (!all || (was_answered_ && !is_overdue())) return all;
    for (auto& one : *all)
        if (!one.name.empty())
            one.why = "not in force: this host cannot update its virtual addresses";
    return all;
}

void Redirector::set_problem(std::optional<Problem> problem) {
    if (problem && problem != problem_)
        coord::logger("agent.connections").warn("{}", problem->text);
    problem_ = std::move(problem);
}

coord::Task<coord::Parsed<HookReport>> Redirector::send(const RedirectionBook::Batch& batch) {
    auto data = static_cast<char>(batch.how) + encode(batch.redirections);
    auto reply = co_await hook_table_.ask(redirect_verb, std::move(data));
    coord::Parsed<HookReport> report{std::nullopt, std::move(reply.error), reply.code};
    if (reply.value) report = {parse_hook_report(*reply.value), host::invalid_helper_reply};
    co_return report;
}

void Redirector::watch_stuck(const coord::Loop::Run& run,
                             const RedirectionBook::Batch& batch,
                             const std::set<StuckSockets>& all) {
    if (batch.how == Writing::missing) return;  // The hook has not looked at sockets.
    std::set<net::Ipv4> written;
    for (const auto& each : batch.redirections) written.insert(each.address);
    bool has_too_many = all.size() >= stuck_sockets_max;
    for (const auto& [name, address] : batch.names) {
        if (!address || !written.contains(*address)) continue;
        for (auto& [host, names] : stuck_) names.erase(name);
        for (auto one = all.lower_bound({*address}); one != all.end() && one->asked == *address;
             ++one) {
            const bool is_new = !stuck_.contains(one->address);
            if (is_new && stuck_.size() >= stuck_sockets_max) {
                has_too_many = true;
                continue;
            }
            stuck_[one->address].insert(name);
            if (is_new) coord::spawn(io_, "test a host", test_host(run, *one));
        }
    }
    if (has_too_many)
        too_many_stuck_until_ = std::chrono::steady_clock::now() + too_many_stuck_lasts;
}

// Also an instance with only UDP has a kernel that refuses the test. A host gets one test for all its
// instances, because a firewall sends only one rejection a second.
coord::Task<void> Redirector::test_host(coord::Loop::Run run, StuckSockets stuck) {
    if (run.has_ended()) co_return;
    const host::PortTest test{{net::format_ipv4(stuck.address), stuck.port}, stuck_test_timeout};
    boost::asio::steady_timer timer(io_);
    std::optional<net::Ipv4> silent;
    for (const auto pause : stuck_pauses_s) {
        timer.expires_after(std::chrono::seconds(pause));
        co_await timer.async_wait(coord::use_tuple);
        if (run.has_ended()) co_return;
        if (stuck_.at(stuck.address).empty()) break;
        auto tried = co_await prober_.test(test);
        if (run.has_ended()) co_return;
        // Datagrams may have started ARP before this test. The next one waits for all of its probes.
        if (tried.answer == host::PortAnswer::silent && tried.took < down_after)
            tried = co_await prober_.test(test);
        if (run.has_ended()) co_return;
        if (tried.answer != host::PortAnswer::silent || tried.took < down_after) continue;
        silent = stuck.address;
        break;
    }
    const auto tested = stuck_.extract(stuck.address);
    for (const auto& name : tested.mapped()) {
        if (silent)
            coord::logger("agent.connections")
                .warn("the host of the last instance of UDP sockets is silent name={} "
                      "address={}",
                      name,
                      test.to.host);
        book_.write_again(name, silent);
    }
    wake();
}

coord::Task<void> Redirector::keep_hook(coord::Loop::Run run) {
    const auto begun = std::chrono::steady_clock::now();
    const auto batch = book_.make_batch(begun);
    asked_at_ = std::chrono::steady_clock::now();
    const auto reply = co_await send(batch);
    if (run.has_ended()) co_return;
    const bool was_overdue = is_overdue();
    asked_at_.reset();
    const auto map = reply.value ? std::optional(reply.value->map) : std::nullopt;
    const bool is_first_failure =
        std::exchange(was_answered_, map.has_value()) && !map && !was_overdue;
    if (!is_first_failure) set_problem(find_hook_problem(reply));
    if (settings_.connections.close_dead)
        untagged_.insert(batch.untagged.begin(), batch.untagged.end());
    if (map.value_or(0) != 0) {
        closer_.close(std::exchange(untagged_, {}));
        count_targets(batch);
        watch_stuck(run, batch, reply.value->stuck);
    }
    if (auto names = book_.settle(batch, map); names && subscriber_)
        subscriber_(std::make_shared<const VirtualNames>(std::move(*names)));
    if (map && std::exchange(last_map_, *map) != *map && *map != 0) {
        coord::logger("agent.connections")
            .info("redirecting range={} cgroup={}",
                  net::format(settings_.connections.range),
                  settings_.connections.cgroup);
        disk_.post([file = settings_.data_dir / hook_mark, boot = this_boot_] {
            std::ofstream(file) << boot << '\n';
        });
        co_return loop_.wake();
    }
    const auto took = std::chrono::steady_clock::now() - begun;
    coord::Loop::Duration rest{};
    if (!batch.names.empty())
        rest = std::clamp<coord::Loop::Duration>(rest_share * took, rest_min, rest_max);
    loop_.rest(is_first_failure ? rest + first_retry_pause : rest);
    if (is_first_failure || book_.has_changes()) co_return loop_.wake();
    loop_.wake_after(rest + hook_check_interval);
}

coord::Task<void> Redirector::remove_old_hook(coord::Loop::Run run) {
    const auto is_left = [file = settings_.data_dir / hook_mark, boot = this_boot_] {
        return read_first_line(file) == boot;
    };
    const bool has_hook = co_await coord::on_disk(disk_, is_left);
    if (run.has_ended()) co_return;
    if (!has_hook) co_return problem_.reset();
    const auto reply = co_await hook_table_.ask(unhook_verb, "");
    if (run.has_ended()) co_return;
    if (reply.value) co_return problem_.reset();
    const Problem left{.name = hook_fails,
                       .text = "cannot remove the virtual addresses: " + reply.error,
                       .next_here =
                           reply.code == needs_setup ? setup_command : "roster resolver remove"};
    set_problem(left);
    loop_.wake_after(hook_check_interval);
}

}  // namespace agent::connections
