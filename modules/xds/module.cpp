// Tested by: tests/system/xds_test.py
#include "modules/xds/module.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/extension/agent.hpp"
#include "coord/base/log.hpp"
#include "modules/xds/server.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace agent::xds {
namespace {

struct Settings {
    std::vector<std::string> listen;
    bool is_off = false;  // The list is given, and empty.
};

// The stream has no TLS, and only a caller on this host has a user.
bool is_local_listener(const std::string& address) {
    const auto place = net::parse_host_port(address);
    return net::is_listen_address_or_unix(address) &&
           (address.starts_with("unix:") || (place && net::is_loopback_host(place->host)));
}

void read_keys(config::TableReader& in, Settings& xds) {
    in.take_list(
        "listen",
        xds.listen,
        config::text_that(R"(a loopback address such as "127.0.0.1:8502", or "unix:" and a path)",
                          is_local_listener));
    xds.is_off = in.has("listen") && xds.listen.empty();
    in.finish();
}

void read_settings(config::TableReader& top, config::Config& config) {
    config::read_section(top, "xds", config.modules.edit<Settings>(), read_keys);
}

// The bootstrap file of the package names the socket in the service's directory.
std::vector<std::string> list_addresses(const Settings& settings) {
    auto listen = settings.listen;
    const auto* const directory = std::getenv("RUNTIME_DIRECTORY");
    if (directory == nullptr || settings.is_off) return listen;
    auto own = "unix:" + std::string(directory) + "/xds.sock";
    if (std::ranges::count(listen, own) == 0) listen.push_back(std::move(own));
    return listen;
}

// The module's part on the agent thread. It tells the other hosts and `roster status` about the clients.
class ClientReporter {
public:
    explicit ClientReporter(sinks::SinkReports& reports) : reports_(reports) {}

    void take(Review review) {
        for (const auto& [name, report] : last_.reports)
            if (!review.reports.contains(name)) reports_.put(name, {});
        for (const auto& [name, report] : review.reports) reports_.put(name, report);
        last_ = std::move(review);
    }
    void stop() { *is_stopping_ = true; }
    void note_failure(const std::string& why) {
        coord::logger("agent.xds").error("{}", why);
        failures_.push_back({.name = "xds_not_listening", .text = why, .about = why});
    }

    [[nodiscard]] const std::shared_ptr<Counters>& counters() const { return counters_; }
    [[nodiscard]] std::shared_ptr<const std::atomic<bool>> is_stopping() const {
        return is_stopping_;
    }
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return counters_->metrics.read(); }
    [[nodiscard]] Problems problems() const {
        auto all = failures_;
        add_problems(all, last_.problems);
        return all;
    }

private:
    sinks::SinkReports& reports_;
    std::shared_ptr<Counters> counters_ = std::make_shared<Counters>();
    std::shared_ptr<std::atomic<bool>> is_stopping_ = std::make_shared<std::atomic<bool>>();
    Problems failures_;
    Review last_;
};

void build_parts(const extension::Agent& agent) {
    const auto listen = list_addresses(agent.config.modules.get<Settings>());
    if (listen.empty()) return;
    auto& reporter = agent.parts.make<ClientReporter>(agent.sink_reports);
    const auto report = [&io = agent.environment.io, &reporter](Review review) {
        boost::asio::post(io, [&reporter, review = std::move(review)]() mutable {
            reporter.take(std::move(review));
        });
    };
    const ServerOptions options{
        reporter.counters(), reporter.is_stopping(), report, agent.config.catalog.keep};
    const auto make = [&](http::Api& api) { return make_server(api, options); };
    for (const auto& failure : agent.listen({"xds", listen, make})) reporter.note_failure(failure);
}

}  // namespace

void attach(extension::Program& program) {
    program.sections.present.push_back({"xds", read_settings});
    program.tools.push_back(build_parts);
}

}  // namespace agent::xds
