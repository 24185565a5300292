#include "agent/discovery/sinks/root_duty.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/host/command.hpp"
#include "agent/base/host/trusted_config.hpp"
#include "agent/base/host/writers.hpp"
#include "agent/discovery/sinks/root_request.hpp"
#include "agent/discovery/sinks/sink_kinds.hpp"
#include "agent/discovery/sinks/template_text.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/log.hpp"

#include <boost/pfr/ops.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace agent::sinks {
namespace {

struct Known {
    config::SinkConfig config;
    std::unique_ptr<Sink> sink;
    bool is_busy = false;
    std::string line;  // of the last request with instances
    DesiredSet set;    // the same
};

bool follows_all(const config::SinkConfig& config, const DesiredSet& set) {
    return std::all_of(set.begin(), set.end(), [&](const auto& service) {
        return follows(config.services, service->name);
    });
}

// Returns the sink from the configuration, or why it must not be applied as root.
Parsed<config::SinkConfig> find_root_sink(const std::filesystem::path& config,
                                          const std::string& name) {
    auto trusted = host::read_trusted_config(config);
    if (!trusted.value) return {{}, std::move(trusted.error)};
    auto& sinks = trusted.value->sinks;
    const auto found = std::find_if(sinks.begin(), sinks.end(), [&](const auto& sink) {
        return sink.name == name && sink.as_root;
    });
    if (found == sinks.end())
        return {{}, config.string() + " has no sink \"" + name + "\" with as_root = true"};
    // For the target, only the folder is checked: the file may belong to the program that reads it.
    std::error_code unknown;
    const auto into = std::filesystem::weakly_canonical(found->into, unknown);
    if (!found->source.empty()) {
        auto source = read_template(found->source, host::check_writers);
        if (!source.value) return {{}, std::move(source.error)};
    }
    for (const auto& file : {found->into.parent_path() / "new", into.parent_path() / "new"}) {
        if (const auto checked = host::check_writers(file); checked.failed())
            return {{}, checked.why()};
    }
    return {std::move(*found), {}};
}

class SinkDuty {
public:
    SinkDuty(boost::asio::io_context& io, std::filesystem::path config)
        : io_(io), config_(std::move(config)) {}

    coord::Task<std::string> answer(std::string line) {
        const auto outcome = co_await perform(std::move(line));
        co_return encode(outcome);
    }

private:
    coord::Task<Outcome> perform(std::string line) {
        auto request = co_await on_disk(disk_, [&] { return parse_root_request(line); });
        if (!request) co_return Outcome{coord::failure("the root helper got a malformed request")};
        auto config =
            co_await on_disk(disk_, [&] { return find_root_sink(config_, request->sink); });
        if (!config.value) co_return Outcome{coord::failure(std::move(config.error))};
        if (request->set && !follows_all(*config.value, *request->set))
            co_return Outcome{coord::failure("the sink does not follow this service")};
        auto& known = sinks_[request->sink];
        if (known.is_busy)
            co_return Outcome{coord::failure("the root helper is still busy with the last change")};
        if (!known.sink || !boost::pfr::eq(known.config, *config.value)) {
            known = Known();
            known.config = std::move(*config.value);
            known.sink =
                find_row(known.config.kind)
                    .make_for_root_helper(io_, host::linux_programs(), disk_, known.config);
        }
        known.is_busy = true;
        auto outcome = co_await apply(known, std::move(*request), std::move(line));
        known.is_busy = false;
        co_return outcome;
    }

    coord::Task<Outcome> apply(Known& known, RootRequest request, std::string line) {
        auto& log = coord::logger("agent.root");
        if (!request.set) {
            log.info("reload sink={}", request.sink);
            host::Command reload{known.config.reload, known.config.timeout};
            auto reloaded =
                co_await host::run_command(io_, host::linux_programs(), std::move(reload));
            co_return Outcome{std::move(reloaded)};
        }
        if (line != known.line) {
            log.info("instances changed sink={}", request.sink);
            known.line = std::move(line);
            known.set = std::move(*request.set);
        }
        co_return co_await known.sink->apply(known.set);
    }

    boost::asio::io_context& io_;
    std::filesystem::path config_;
    coord::ThreadPool disk_{host::root_helper_clients_max};
    std::map<std::string, Known> sinks_;
};

}  // namespace

host::RootDuty make_root_duty(boost::asio::io_context& io, std::filesystem::path config) {
    return [duty = std::make_shared<SinkDuty>(io, std::move(config))](std::string line) {
        return duty->answer(std::move(line));
    };
}

}  // namespace agent::sinks
