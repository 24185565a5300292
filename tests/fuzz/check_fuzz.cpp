// A service with its checks, from the octets of its registration to what other hosts read of it:
// decoded, validated, kept and restored, run against a server, published, read.
//
// The input is text: the body of the registration, a line "---", what the server answers.

#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/url.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/base/async.hpp"
#include "http/consul/bodies.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using fuzz::expect;
using std::chrono::milliseconds;

agent::NodeRecord this_node() {
    agent::NodeRecord node;
    node.name = "host1";
    node.address = "10.0.0.1";
    return node;
}

std::map<std::string, std::string> lines_of(const agent::registry::Registrations& registrations) {
    std::map<std::string, std::string> lines;
    registrations.each_line([&](auto key, auto json) { lines[std::string(key)] = json; });
    return lines;
}

// Runs checks against a server of its own: nothing leaves this process.
class Host {
public:
    explicit Host(std::string_view answer) : answer_(answer) {
        coord::spawn(io_, "server", serve());
    }
    ~Host() {
        acceptor_.close();
        runner_.stop();
        io_.restart();
        io_.run_for(milliseconds(100));
    }
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;

    std::map<std::string, agent::CheckStatus> run(const agent::registry::LocalChecks& checks) {
        std::set<std::string> awaited;
        for (const auto& [id, check] : checks) {
            runner_.put(tame(check));
            if (check.definition.kind != agent::CheckKind::ttl) awaited.insert(id);
        }
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
        while (found_.size() < awaited.size()) {
            expect(std::chrono::steady_clock::now() < deadline);
            io_.run_one_for(milliseconds(100));
        }
        return found_;
    }

private:
    // To our server, soon, and nowhere else.
    [[nodiscard]] agent::Check tame(agent::Check check) const {
        const agent::net::HostPort server{"127.0.0.1", acceptor_.local_endpoint().port()};
        auto& definition = check.definition;
        const bool is_ttl = definition.kind == agent::CheckKind::ttl;
        definition.interval = milliseconds(is_ttl ? 0 : 1);
        definition.timeout = milliseconds(500);
        definition.failures_before_critical = definition.failures_before_warning = 0;
        definition.success_before_passing = 0;
        definition.start_period = {};
        definition.tcp = format(server);
        definition.disable_redirects = answer_.find("//") != std::string_view::npos;
        if (auto url = agent::net::parse_url(definition.http)) {
            url->scheme = agent::net::Url::Scheme::http;
            url->host = server.host;
            url->port = server.port;
            definition.http = format(*url);
        }
        check.status.output = "before";
        return check;
    }
    coord::Task<void> serve() {
        for (;;) {
            auto [error, socket] = co_await acceptor_.async_accept(coord::use_tuple);
            if (error) co_return;
            std::array<char, 4096> request{};
            co_await socket.async_read_some(asio::buffer(request), coord::use_tuple);
            co_await asio::async_write(socket, asio::buffer(answer_), coord::use_tuple);
        }
    }
    static agent::checks::CheckRunnerOptions options() {
        agent::checks::CheckRunnerOptions options;
        options.seed = 1;
        options.interval_min = milliseconds(1);
        options.run_scripts_of_api = false;
        return options;
    }

    std::string_view answer_;
    std::map<std::string, agent::CheckStatus> found_;
    asio::io_context io_;
    tcp::acceptor acceptor_{io_, {asio::ip::address_v4::loopback(), 0}};
    agent::checks::CheckRunner runner_{
        io_,
        agent::host::linux_programs(),
        options(),
        {.status = [this](const auto& id, auto status) { found_[id] = std::move(status); },
         .deregister = [](const auto&) {}}};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    const auto text = fuzz::Input(bytes, size).rest();
    const auto end = text.find("\n---\n");
    const auto answer = end == std::string_view::npos ? "" : text.substr(end + 5);
    auto decoded = http::decode_service(text.substr(0, end));
    if (!decoded.value) return 0;
    agent::registry::Registrations registered(this_node(), 10, 100);
    if (registered.put_service(std::move(*decoded.value), agent::Source::api, true, 1)) return 0;

    const auto kept = lines_of(registered);
    agent::registry::Registrations restored(this_node(), 10, 100);
    restored.restore(kept);
    expect(lines_of(restored) == kept);

    if (!restored.checks().empty()) {
        for (auto& [id, status] : Host(answer).run(restored.checks())) {
            expect(!status.output.empty());
            restored.set_status(id, std::move(status));
        }
    }

    const auto service = restored.services().begin();
    const auto znode = restored.znode(restored.path_of(service->second));
    expect(znode.has_value() && znode->size() < 1'000'000);
    const auto read = agent::decode_instance(*znode);
    expect(read.value.has_value() && encode(*read.value) == *znode);
    expect(read.value->checks.size() == restored.checks().size());
    return 0;
}
