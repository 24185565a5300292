// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/redirector.hpp"

#include "agent/discovery/connections/host_state.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <utility>

namespace agent::connections {
namespace {

constexpr std::chrono::milliseconds hook_check_interval{1000};
// The root helper may have been ending just then.
constexpr std::chrono::milliseconds first_retry_pause{20};
// After a write, changes wait for four times its length, within these bounds.
constexpr int rest_share = 4;
constexpr std::chrono::milliseconds rest_min{10};
constexpr std::chrono::milliseconds rest_max{250};

std::string read_first_line(const std::filesystem::path& file) {
    std::string line;
    std::ifstream text(file);
    std::getline(text, line);
    return line;
}

// No hook outlasts a reboot.
std::string name_this_boot() {
    return "boot " + read_first_line("/proc/sys/kernel/random/boot_id");
}

std::optional<Problem> find_hook_problem(const coord::Parsed<HookReport>& reply) {
    if (!reply.value)
        return Problem{.name = "hook_failing",
                       .text = "cannot update virtual addresses: " + reply.error,
                       .next_here = reply.code == needs_setup ? setup_command : ""};
    const auto& [map, trouble] = *reply.value;
    if (map == 0) return Problem{"hook_failing", "virtual addresses are off: " + trouble};
    if (trouble.empty()) return std::nullopt;
    return Problem{"hook_impaired", "virtual addresses: " + trouble};
}

}  // namespace

Redirector::Redirector(boost::asio::io_context& io,
                       boost::asio::thread_pool& disk,
                       RootWork& root,
                       catalog::Question question)
    : io_(io), disk_(disk), root_(root), pause_(io), rest_(io) {
    const auto& config = root.settings().connections;
    if (config.is_virtual) book_.emplace(TargetRules{std::move(question), config.range});
}

void Redirector::start() { coord::spawn(io_, "hook", book_ ? keep_hook() : remove_old_hook()); }

void Redirector::stop() {
    is_stopped_ = true;
    pause_.cancel();
    rest_.cancel();
}

void Redirector::publish(const catalog::Publication& publication) {
    if (book_) book_->take(publication, std::chrono::steady_clock::now());
    wake();
}

void Redirector::publish(const VirtualAddresses& addresses) {
    if (!book_) return;
    book_->take(addresses);
    pause_.cancel();  // also without a change: the first names may be none
}

void Redirector::publish(const Unreachable& unreachable) {
    if (book_) book_->take(unreachable);
    wake();
}

void Redirector::wake() {
    if (book_ && book_->has_changes()) pause_.cancel();
}

Problems Redirector::problems() const { return problem_ ? Problems{*problem_} : Problems(); }

void Redirector::set_problem(std::optional<Problem> problem) {

    if (problem && problem != problem_)
        coord::logger("agent.connections").warn("{}", problem->text);
    problem_ = std::move(problem);
}

coord::Task<coord::Parsed<HookReport>> Redirector::send(const RedirectionBook::Batch& batch) {
    auto data = static_cast<char>(batch.how) + encode(batch.redirections);
    auto reply = co_await root_.ask(redirect_verb, std::move(data));
    coord::Parsed<HookReport> report{std::nullopt, std::move(reply.error), reply.code};
    if (reply.value) report = {parse_hook_report(*reply.value), host::invalid_helper_reply};
    co_return report;
}

coord::Task<void> Redirector::keep_hook() {
    const auto& settings = root_.settings();
    bool was_answered = true;
    std::uint32_t last_map = 0;
    while (!is_stopped_) {
        const auto begun = std::chrono::steady_clock::now();
        const auto batch = book_->make_batch(begun);
        const auto reply = co_await send(batch);
        if (is_stopped_) co_return;
        const auto map = reply.value ? std::optional(reply.value->map) : std::nullopt;
        const bool is_first_failure = std::exchange(was_answered, map.has_value()) && !map;
        if (!is_first_failure) set_problem(find_hook_problem(reply));
        if (auto names = book_->settle(batch, map); names && subscriber_)
            subscriber_(std::make_shared<const VirtualNames>(std::move(*names)));
        if (map && std::exchange(last_map, *map) != *map && *map != 0) {
            coord::logger("agent.connections")
                .info("redirecting range={} cgroup={}",
                      net::format(settings.connections.range),
                      settings.connections.cgroup);
            boost::asio::post(disk_, [file = settings.data_dir / hook_mark] {
                std::ofstream(file) << name_this_boot() << '\n';
            });
            continue;
        }
        if (!batch.names.empty()) {
            const auto took = std::chrono::steady_clock::now() - begun;
            rest_.expires_after(std::clamp<std::chrono::steady_clock::duration>(
                rest_share * took, rest_min, rest_max));
            co_await rest_.async_wait(coord::use_tuple);
        }
        if (is_stopped_ || book_->has_changes()) continue;
        pause_.expires_after(is_first_failure ? first_retry_pause : hook_check_interval);
        co_await pause_.async_wait(coord::use_tuple);
    }
}

coord::Task<void> Redirector::remove_old_hook() {
    const auto is_left = [file = root_.settings().data_dir / hook_mark] {
        const auto boot = read_first_line(file);
        return !boot.empty() && boot == name_this_boot();
    };
    while (!is_stopped_) {
        const bool has_hook = co_await coord::on_disk(disk_, is_left);
        if (!has_hook || is_stopped_) break;
        const auto reply = co_await root_.ask(unhook_verb, "");
        if (reply.value || is_stopped_) break;
        const Problem left{.name = "hook_failing",
                           .text = "cannot remove the virtual addresses: " + reply.error,
                           .next_here = reply.code == needs_setup ? setup_command
                                                                  : "roster resolver remove"};
        set_problem(left);
        pause_.expires_after(hook_check_interval);
        co_await pause_.async_wait(coord::use_tuple);
    }
    problem_.reset();
}

}  // namespace agent::connections
