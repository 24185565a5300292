// Tested by: tests/system/containers_test.py
#include "modules/containers/command_check.hpp"

#include "agent/base/config/settings/services.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/base/config/unit_file.hpp"
#include "agent/base/host/local_socket.hpp"
#include "agent/base/host/root_helper.hpp"
#include "agent/base/host/trusted_config.hpp"
#include "agent/base/host/writers.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/json_writer.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/discovery/checks/probe.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "modules/containers/exec.hpp"
#include "modules/containers/root_duty.hpp"
#include "modules/containers/settings.hpp"

#include <boost/asio/io_context.hpp>
#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::containers {
namespace {

constexpr std::chrono::seconds permission_lasts{10};
constexpr const char* own_units = "/etc/systemd/system";

class CommandDuty {
public:
    CommandDuty(boost::asio::io_context& io, std::filesystem::path config)
        : config_(std::move(config)), exec_(io) {}

    coord::Task<std::string> answer(std::string request) {
        const auto read = decode_json<CheckDefinition>(request, read_check_definition);
        const auto check = read.value.value_or(CheckDefinition());
        checks::ProbeResult result;
        const auto allowed = allow(check);
        if (!allowed.failed()) result = co_await exec_.run(socket_, check);
        if (allowed.failed()) result.status.output = "Not run: " + allowed.why();
        JsonWriter reply;
        put_status(reply, result.status, output_bytes_kept_max);
        reply.put("timedOut", result.timed_out);
        co_return reply.finish();
    }

private:
    coord::Fallible allow(const CheckDefinition& check) {
        if (check.kind != CheckKind::docker || !find_fault(check).empty())
            return coord::failure("the request is not valid");
        const auto is_allowed = [&] {
            return !socket_.empty() && (allows_all_ || declared_.contains(command_of(check)));
        };
        if (is_allowed() && std::chrono::steady_clock::now() < valid_until_) return {};
        const auto doubt = read_files();
        if (is_allowed()) return {};
        return coord::failure(
            "no file owned by root declares this command, or sets checks.enable_script_checks" +
            (doubt.empty() ? "" : "; " + doubt));
    }

    // Returns why a file does not count.
    std::string read_files() {
        socket_.clear();
        declared_.clear();
        valid_until_ = std::chrono::steady_clock::now() + permission_lasts;
        const auto trusted = host::read_trusted_config(config_);
        if (!trusted.value) return trusted.error;
        const auto& settings = *trusted.value;
        socket_ = settings.modules.get<Settings>().socket;
        allows_all_ = settings.checks.enable_script_checks;
        std::string doubt = socket_.empty() ? config_.string() + " has no containers.socket" : "";
        if (allows_all_ || !settings.checks.enable_local_script_checks) return doubt;
        for (const auto& file : host::read_trusted_services(settings, doubt)) {
            declare(file.node_checks);
            for (const auto& service : file.services) declare(service.checks);
        }
        std::error_code error;
        for (std::filesystem::recursive_directory_iterator entry(own_units, error), end;
             !error && entry != end;
             entry.increment(error))
            declare_from_unit(entry->path(), doubt);
        return doubt;
    }

    void declare_from_unit(const std::filesystem::path& path, std::string& doubt) {
        const auto unit = path.extension() == ".conf" ? path.parent_path().stem() : path.filename();
        if (unit.extension() != ".service") return;
        const auto read = config::read_text(path);
        const auto* file = std::get_if<config::ConfigText>(&read);
        if (file == nullptr) return;
        const auto service = config::read_unit_files(unit.string(), {{path, file->text}}).service;
        if (!service) return;
        const auto trusted = host::check_writers(path);
        if (!trusted.failed()) declare(service->checks);
        if (trusted.failed() && doubt.empty()) doubt = trusted.why();
    }

    void declare(const std::vector<CheckDefinition>& checks) {
        for (const auto& check : checks)
            if (check.kind == CheckKind::docker) declared_.insert(command_of(check));
    }

    std::filesystem::path config_;
    Exec exec_;
    std::string socket_;
    bool allows_all_ = false;
    std::set<Command> declared_;
    std::chrono::steady_clock::time_point valid_until_;
};

class CommandCheck : public checks::Probe {
public:
    CommandCheck(CommandChecks& all, CheckDefinition check) : all_(all), check_(std::move(check)) {}

    coord::Task<checks::ProbeResult> run() override { return all_.run(check_); }

private:
    CommandChecks& all_;
    CheckDefinition check_;
};

}  // namespace

host::RootDuty make_command_duty(boost::asio::io_context& io, const std::filesystem::path& config) {
    return [duty = std::make_shared<CommandDuty>(io, config)](std::string request) {
        return duty->answer(std::move(request));
    };
}

std::unique_ptr<checks::Probe> CommandChecks::make_probe(const CheckDefinition& check) {
    return std::make_unique<CommandCheck>(*this, check);
}

coord::Task<checks::ProbeResult> CommandChecks::run(CheckDefinition check) {
    if (socket_.empty())
        co_return checks::ProbeResult{
            {Health::critical, "Not run: a command in a container needs containers.socket"}};
    if (!uses_helper(is_systemd_service_, socket_))
        co_return co_await exec_.run(socket_, std::move(check));
    while (at_helper_ >= host::root_helper_clients_max / 2)
        co_await turn_.async_wait(coord::use_tuple);
    ++at_helper_;
    auto result = co_await ask_helper(std::move(check));
    --at_helper_;
    turn_.cancel_one();
    co_return result;
}

coord::Task<checks::ProbeResult> CommandChecks::ask_helper(CheckDefinition check) {
    const host::LocalSocket helper{host::root_helper_socket,
                                   command_timeout(check) + std::chrono::seconds(30)};
    JsonWriter json;
    put_check(json, check, Secrets::kept);
    auto request = fmt::format("{} {}", command_duty_name, json.finish());
    const auto reply = co_await host::ask_root_helper(io_, helper, std::move(request));
    if (!reply.value) co_return checks::ProbeResult{{Health::critical, reply.error}};
    const auto read = decode_json<checks::ProbeResult>(*reply.value, [](const JsonReader& in) {
        if (!in.has("timedOut")) in.wrong("timedOut", "a flag");  // a helper of an earlier release
        return checks::ProbeResult{read_check(in).status, in.flag("timedOut")};
    });
    co_return read.value.value_or(
        checks::ProbeResult{{Health::critical, host::invalid_helper_reply}});
}

}  // namespace agent::containers
