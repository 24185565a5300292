#include "agent/discovery/sinks/root_helper.hpp"

#include "agent/base/config/file.hpp"
#include "agent/base/host/writers.hpp"
#include "agent/discovery/sinks/command.hpp"
#include "agent/discovery/sinks/root_request.hpp"
#include "agent/discovery/sinks/sink_kinds.hpp"
#include "agent/discovery/sinks/template_text.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/read_until.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/write.hpp>
#include <boost/pfr/ops.hpp>

#include <algorithm>
#include <map>
#include <sys/socket.h>
#include <utility>
#include <variant>
#include <vector>

namespace agent::sinks {
namespace {

namespace asio = boost::asio;

using Client = asio::local::stream_protocol::socket;

constexpr std::size_t clients_max = 16;  // more wait in the socket's queue
constexpr std::size_t request_bytes_max = std::size_t{64} << 20U;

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

}  // namespace

Parsed<config::Config> read_trusted_config(const std::filesystem::path& config) {
    const auto texts = config::read_texts(config);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&texts))
        return {{}, config::format(errors->front())};
    const auto& files = std::get<std::vector<config::ConfigText>>(texts);
    for (const auto& text : files) {
        if (auto fault = host::find_other_writers(text.file); !fault.empty()) return {{}, fault};
    }
    auto parsed = config::parse_config(files);
    if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&parsed))
        return {{}, config::format(errors->front())};
    return {std::move(std::get<config::Config>(parsed)), {}};
}

Parsed<config::SinkConfig> find_root_sink(const std::filesystem::path& config,
                                          const std::string& name) {
    auto trusted = read_trusted_config(config);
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
        auto source = read_template(found->source, host::find_other_writers);
        if (!source.value) return {{}, std::move(source.error)};
    }
    for (const auto& file : {found->into.parent_path() / "new", into.parent_path() / "new"}) {
        if (auto fault = host::find_other_writers(file); !fault.empty()) return {{}, fault};
    }
    return {std::move(*found), {}};
}

struct RootHelper::State {
    State(asio::io_context& context, Acceptor listening, RootHelperOptions given)
        : io(context),
          acceptor(std::move(listening)),
          options(std::move(given)),
          disk(clients_max),
          idle(io) {}

    void start() {
        wait_for_work();
        for (std::size_t i = 0; i < clients_max; ++i) coord::spawn(io, "root helper", work());
    }

    void wait_for_work() {
        idle.expires_after(options.idle);
        idle.async_wait([this](const auto& cancelled) {
            if (cancelled || at_work > 0) return;
            is_over = true;
            acceptor.cancel();  // Clients that are already connected are still served.
        });
    }

    coord::Task<void> work() {
        while (!is_over) {
            const auto client = std::make_shared<Client>(io);
            const auto [error] = co_await acceptor.async_accept(*client, coord::use_tuple);
            if (error) continue;
            ++at_work;
            co_await serve(client);
            --at_work;
            wait_for_work();
        }
    }

    coord::Task<void> serve(std::shared_ptr<Client> client) {
        asio::steady_timer deadline(io, options.patience);
        deadline.async_wait([client](const auto& cancelled) {
            if (!cancelled) client->close();
        });
        std::string line;
        const auto [error, size] = co_await asio::async_read_until(
            *client, asio::dynamic_buffer(line, request_bytes_max), '\n', coord::use_tuple);
        deadline.cancel();
        line.resize(error ? 0 : size);
        auto reply = encode(Outcome{"only root and the agent's user may use the root helper"});
        if (is_heard(*client)) reply = co_await answer(std::move(line));
        co_await asio::async_write(*client, asio::buffer(reply), coord::use_tuple);
    }

    // The request of a sink is JSON alone, without the name of a duty.
    coord::Task<std::string> answer(std::string line) {
        const auto duty = options.duties.find(std::string_view(line).substr(0, line.find(' ')));
        if (duty == options.duties.end()) co_return encode(co_await perform(std::move(line)));
        line.erase(0, duty->first.size() + 1);
        co_return co_await duty->second(std::move(line));
    }

    bool is_heard(Client& client) const {
        ::ucred peer{};
        ::socklen_t size = sizeof peer;
        return ::getsockopt(client.native_handle(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
               (peer.uid == 0 || peer.uid == options.user);
    }

    coord::Task<Outcome> perform(std::string line) {
        auto request = co_await on_disk(disk, [&] { return parse_root_request(line); });
        if (!request) co_return Outcome{"the root helper got a malformed request"};
        auto config =
            co_await on_disk(disk, [&] { return find_root_sink(options.config, request->sink); });
        if (!config.value) co_return Outcome{std::move(config.error)};
        if (request->set && !follows_all(*config.value, *request->set))
            co_return Outcome{"the sink does not follow this service"};
        auto& known = sinks[request->sink];
        if (known.is_busy) co_return Outcome{"the root helper is still busy with the last change"};
        if (!known.sink || !boost::pfr::eq(known.config, *config.value)) {
            known = Known();
            known.config = std::move(*config.value);
            known.sink = find_row(known.config.kind).make_for_root_helper(io, disk, known.config);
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
            Command reload{known.config.reload, known.config.timeout};
            auto failure = co_await run_command(io, std::move(reload));
            co_return Outcome{std::move(failure)};
        }
        if (line != known.line) {
            log.info("instances changed sink={}", request.sink);
            known.line = std::move(line);
            known.set = std::move(*request.set);
        }
        co_return co_await known.sink->apply(known.set);
    }

    asio::io_context& io;
    Acceptor acceptor;
    RootHelperOptions options;
    asio::thread_pool disk;
    asio::steady_timer idle;
    std::size_t at_work = 0;
    bool is_over = false;
    std::map<std::string, Known> sinks;
};

RootHelper::RootHelper(asio::io_context& io, Acceptor acceptor, RootHelperOptions options)
    : state_(std::make_shared<State>(io, std::move(acceptor), std::move(options))) {}

void RootHelper::start() { state_->start(); }

}  // namespace agent::sinks
