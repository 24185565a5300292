#pragma once
// A host that exists only in memory: the outside of an agent, and faces without sockets.

#include "agent/base/host/environment.hpp"
#include "agent/main/process.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::tests {

class FakeHost final : public host::Clocks,
                       public host::Threads,
                       public host::Network,
                       public host::Prober,
                       public host::Disks,
                       public host::Programs,
                       public host::Systemd,
                       public host::HookTable {
public:
    host::Environment environment() {
        return {io, *this, *this, *this, *this, *this, *this, *this, *this};
    }

    boost::asio::io_context io;
    std::set<std::uint16_t> ports;          // Programs listen there, on all addresses.
    std::map<std::string, int> exit_codes;  // by program
    std::uint64_t free_bytes = disk_bytes;

private:
    static constexpr std::uint64_t disk_bytes = std::uint64_t{1} << 40U;

    // Does its work as events of the agent's thread.
    struct LaterWork final : coord::Executor {
        using Queue = std::deque<std::function<void()>>;
        explicit LaterWork(boost::asio::io_context* of_agent) : io(of_agent) {}
        static void do_all(Queue& all) {
            while (!all.empty()) {
                const auto work = std::move(all.front());
                all.pop_front();
                work();
            }
        }
        void post(std::function<void()> work) override {
            if (!queue) return;
            queue->push_back(std::move(work));
            boost::asio::post(*io, [weak = std::weak_ptr(queue)] {
                if (const auto all = weak.lock()) do_all(*all);
            });
        }
        void join() override {
            if (queue) do_all(*queue);
            queue.reset();
        }

        boost::asio::io_context* io;
        std::shared_ptr<Queue> queue = std::make_shared<Queue>();
    };
    struct EndedChild final : host::Child {
        explicit EndedChild(int exit_code) : end{.exit_code = exit_code} {}
        coord::Fallible start() override { return {}; }
        coord::Task<host::ChildEnd> wait() override { co_return end; }
        [[nodiscard]] const host::ChildEnd& so_far() const override { return end; }
        void send(int /*signal*/) override {}
        void kill() override {}

        host::ChildEnd end;
    };
    struct NoSystemd final : host::Units, host::ShutdownDelay {
        void start() override {}
        void stop() override {}
        void look_at(const std::string& /*name*/) override {}
        [[nodiscard]] bool is_shutting_down() const override { return false; }
    };

    [[nodiscard]] std::int64_t wall_ms() const override { return host::linux_clocks().wall_ms(); }
    [[nodiscard]] std::chrono::nanoseconds since_boot() const override {
        return std::chrono::steady_clock::now().time_since_epoch();
    }
    [[nodiscard]] std::chrono::nanoseconds thread_time() const override { return {}; }
    [[nodiscard]] std::string boot_id() const override { return "first/1"; }

    std::unique_ptr<coord::Executor> make_executor(std::size_t /*threads*/) override {
        return std::make_unique<LaterWork>(&io);
    }

    [[nodiscard]] net::OwnAddresses list_addresses() const override {
        return {{"127.0.0.1", 8, "lo"}};
    }
    [[nodiscard]] std::string find_source_address(const std::string& /*other*/) const override {
        return {};
    }
    [[nodiscard]] bool routes_to_loopback(const std::string& /*interface*/) const override {
        return false;
    }
    [[nodiscard]] bool has_container_links() const override { return false; }
    [[nodiscard]] coord::Result<std::vector<host::Listener>>
    list_listeners(host::Transport transport) const override {
        std::vector<host::Listener> all;
        for (const auto port : ports)
            if (transport == host::Transport::tcp) all.push_back({.address = {}, .port = port});
        return all;
    }
    [[nodiscard]] std::set<std::uint16_t>
    listening_ports(const std::string& /*control_group*/) const override {
        return {};
    }
    [[nodiscard]] std::size_t waiting_connections(std::uint16_t /*port*/) const override {
        return 0;
    }
    [[nodiscard]] coord::Result<void> visit_connections(
        const std::function<void(const host::TcpConnection&)>& /*visit*/) const override {
        return {};
    }
    [[nodiscard]] std::optional<std::uint64_t> count_tcp_timeouts() const override { return 0; }
    [[nodiscard]] std::unique_ptr<host::FailedConnects> watch_failed_connects() const override {
        struct None final : host::FailedConnects {
            coord::Result<std::set<host::Endpoint>> take(bool /*expects_some*/) override {
                return std::set<host::Endpoint>();
            }
        };
        return std::make_unique<None>();
    }

    coord::Task<host::PortResult> test(host::PortTest test) override {
        co_return host::PortResult{ports.contains(test.to.port) ? host::PortAnswer::open
                                                                : host::PortAnswer::refused};
    }

    std::vector<host::Disk> list(const std::filesystem::path& data_dir) override {
        return {{.path = data_dir, .bytes = disk_bytes, .free_bytes = free_bytes}};
    }
    [[nodiscard]] host::Load read_load() const override { return {}; }

    std::shared_ptr<host::Child> make_child(boost::asio::io_context& /*io*/,
                                            host::ChildOptions options) override {
        return std::make_shared<EndedChild>(exit_codes.at(options.args.front()));
    }

    std::unique_ptr<host::Units> make_units(boost::asio::io_context& /*io*/,
                                            host::UnitReports /*reports*/) override {
        return std::make_unique<NoSystemd>();
    }
    std::unique_ptr<host::ShutdownDelay>
    make_shutdown_delay(boost::asio::io_context& /*io*/, host::ShutdownEvents /*events*/) override {
        return std::make_unique<NoSystemd>();
    }

    coord::Task<coord::Parsed<std::string>> ask(std::string /*verb*/,
                                                std::string /*data*/) override {
        co_return coord::Parsed<std::string>{std::nullopt, "this host has no kernel"};
    }
};

// Keeps what DNS and HTTP would show.
class FakeFaces final : public main::Faces {
public:
    static constexpr bool has_no_problems = true;

    void publish(const catalog::Publication& publication) {
        for (const auto& service : publication.services)
            services[service.either().name] = service.after;
    }

    std::map<std::string, std::shared_ptr<const catalog::ServiceView>> services;
    Problems problems_of_host;
    const registry::Registrar* registrar = nullptr;

private:
    void open_dns(extension::Parts& /*parts*/, dns::ServerOptions /*options*/) override {}
    void start_dns(const Shown& restored, const Names& /*names*/) override {
        if (restored) publish(*restored);
    }
    void open_http(extension::Parts& /*parts*/,
                   http::ServerOptions /*options*/,
                   http::AgentParts behind) override {
        registrar = &behind.stores.registrar;
    }
    void restore_http(const Shown& /*restored*/,
                      const std::shared_ptr<const rights::AclTable>& /*tokens*/) override {}
    void add_to(extension::Parts& parts, extension::Parts::Catalog catalog) override {
        parts.add(*this, catalog);
    }
    std::vector<std::string> open(const http::ModuleListeners& /*listeners*/) override {
        return {};
    }
    void show(const Shown& publication) override { publish(*publication); }
    void show(const std::shared_ptr<const overview::OwnState>& own) override {
        problems_of_host = own->problems;
    }
    void reload(const std::shared_ptr<const rights::Permissions>& /*permissions*/) override {}
    void serve_http(const std::shared_ptr<coord::EstablishedTls>& /*client*/) override {}
    void when_answering(std::function<void()> told) override { told(); }
    [[nodiscard]] std::vector<std::string> dns_addresses() const override { return {}; }
    [[nodiscard]] std::vector<std::string> http_addresses() const override { return {}; }
    [[nodiscard]] std::optional<net::Ipv4>
    find_virtual(std::string_view /*service*/) const override {
        return std::nullopt;
    }
    [[nodiscard]] std::vector<coord::Metric> metrics() const override { return {}; }
};

}  // namespace agent::tests
