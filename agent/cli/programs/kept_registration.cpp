#include "agent/cli/programs/kept_registration.hpp"

#include "agent/base/host/service_manager.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/registration.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace agent::cli {
namespace {

constexpr std::chrono::seconds process_ttl{10};
constexpr std::chrono::seconds report_every{3};
constexpr std::chrono::milliseconds deregister_every{250};
constexpr std::chrono::minutes keys_blamed_for{1};
constexpr std::chrono::hours failure_stays{72};  // as long as a service is missed
constexpr const char* replacing_path = "/v1/agent/service/register?replace-existing-checks";

CheckDefinition process_check(const std::string& service_id, const std::string& command) {
    CheckDefinition check;
    check.id = "process:" + service_id;
    check.name = "Process of 'roster " + command + "'";
    check.kind = CheckKind::ttl;
    check.ttl = process_ttl;
    check.deregister_critical_after = std::chrono::minutes(1);
    return check;
}

// Empty if the service goes on purpose.
std::string explain_end(int code) {
    if (code != 0) return "its program ended with exit code " + std::to_string(code);
    return host::ServiceManager::is_shutdown() ? "its host was shut down" : "";
}

}  // namespace

KeptRegistration::KeptRegistration(boost::asio::io_context& io,
                                   const Console& console,
                                   const std::string& command,
                                   const std::string& http_addr,
                                   ServiceDefinition service)
    : KeptEntry(io, console, {command, http_addr, "service " + service.id, report_every}),
      service_(std::move(service)) {
    service_.checks.push_back(process_check(service_.id, command));
}

// A service that a killed command has left behind has the same check, and may be replaced.
coord::Task<KeptEntry::Failure> KeptRegistration::find_other() {
    code_ = 0;
    service_.checks.back().initial_status.reset();
    const auto service = co_await get("/v1/agent/service/" + coord::percent_encode(service_.id));
    if (std::holds_alternative<ApiFailure>(service)) co_return std::nullopt;
    const auto found = read_members(co_await get("/v1/agent/checks"));
    const auto* checks = std::get_if<0>(&found);
    if (checks == nullptr || checks->contains(service_.checks.back().id)) co_return std::nullopt;
    co_return ApiFailure{exit_failed,
                         "this host has another service with the id " + service_.id +
                             ": choose another id"};
}

void KeptRegistration::started() {
    service_.checks.back().initial_status = Health::passing;
    KeptEntry::started();
}

void KeptRegistration::keys_changed(const std::vector<std::string>& keys) {
    constexpr std::size_t named_max = 3;
    const auto named = std::span(keys).first(std::min(keys.size(), named_max));
    changed_keys_ = fmt::format("the key{} {}{}",
                                keys.size() > 1 ? "s" : "",
                                fmt::join(named, ", "),
                                keys.size() > named_max ? " and others" : "");
    blames_keys_until_ = Clock::now() + keys_blamed_for;
}

coord::Task<KeptEntry::Failure> KeptRegistration::create() {
    const auto result = co_await put(replacing_path, encode_registration(service_));
    if (const auto* reply = std::get_if<net::HttpReply>(&result)) {
        const auto before = std::exchange(warning_, std::string(reply->find("X-Roster-Warning")));
        if (!warning_.empty() && warning_ != before) say("warning: " + warning_);
    }
    auto failure = failure_in(result);
    const bool is_refused = failure && failure->status >= 400 && failure->status <= 499;
    is_there_ = is_there_ || !is_refused;
    if (!failure && service_.checks.back().initial_status)
        passes_until_ = Clock::now() + process_ttl;
    co_return failure;
}

coord::Task<KeptEntry::Failure> KeptRegistration::renew() {
    const auto check = coord::percent_encode(service_.checks.back().id);
    auto failure = failure_in(co_await put("/v1/agent/check/pass/" + check));
    if (!failure) passes_until_ = Clock::now() + process_ttl;
    co_return failure;
}

coord::Task<void> KeptRegistration::remove() {
    if (!is_there_) co_return;
    auto why = explain_end(code_);
    if (code_ != 0 && Clock::now() < blames_keys_until_) {
        why += " after a change of " + changed_keys_;
        const bool stays = co_await leave_failed(why);
        is_there_ = !stays;
        if (stays) co_return;
    }
    auto path = "/v1/agent/service/deregister/" + coord::percent_encode(service_.id);
    if (!why.empty()) path += "?failure=" + coord::percent_encode(why);
    const auto failure = failure_in(co_await put(path));
    is_there_ = failure && failure->status == 0;
}

// The failure has a check of its own, because a renewal may still be on its way. That of the process
// stays, so that the next command may replace the service.
coord::Task<bool> KeptRegistration::leave_failed(std::string why) {
    auto process = service_.checks.back();
    process.deregister_critical_after = {};
    CheckDefinition failed;
    failed.id = "failure:" + service_.id;
    failed.name = "Failure of the program";
    failed.ttl = failed.deregister_critical_after = failure_stays;
    auto service = service_;
    service.checks = {failed, process};
    auto failure = failure_in(co_await put(replacing_path, encode_registration(service)));
    if (failure) co_return false;
    const auto path = "/v1/agent/check/fail/" + coord::percent_encode(failed.id) +
                      "?note=" + coord::percent_encode(why);
    failure = failure_in(co_await put(path));
    if (failure) co_return false;
    say(why + "; " + service_.id + " stays critical until it runs again, or is deregistered");
    co_return true;
}

coord::Task<void> KeptRegistration::finish() {
    const auto waits = [this] { return is_there_ && Clock::now() < passes_until_; };
    if (waits()) say("waiting for the agent, to deregister " + service_.id);
    while (waits()) {
        co_await pause(deregister_every);
        co_await remove();
    }
}

}  // namespace agent::cli
