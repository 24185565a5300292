#include "tests/simulation/simulator/simulated_environment.hpp"

#include "agent/discovery/connections/close_request.hpp"
#include "agent/discovery/connections/closing.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/encoding.hpp"
#include "tests/simulation/simulator/sockets.hpp"

#include <boost/asio/steady_timer.hpp>

#include <csignal>
#include <map>
#include <memory>
#include <unistd.h>
#include <utility>
#include <vector>

namespace simulation {
namespace {

namespace host = agent::host;
namespace connections = agent::connections;
using Reply = coord::Parsed<std::string>;

template <class Visit>
void visit_streams(const Host& machine, Visit visit) {
    for (const auto& [number, socket] : machine.sockets)
        if (auto* const stream = dynamic_cast<Stream*>(socket); stream && !stream->is_unix)
            visit(*stream);
}

host::TcpConnection describe(const Stream& stream) {
    host::TcpConnection connection{
        .peer = {boost::asio::ip::address_v4(stream.remote->ip), stream.remote->port},
        .inode = stream.number,
        // An agent without root closes no connection of its own user.
        .user = stream.is_of_program ? 0 : ::geteuid(),
        .retransmits = stream.retransmits(),
        .has_stalled = stream.retransmits() && stream.is_open(),
        .has_unread_data = !stream.inbox.empty(),
        .own = {boost::asio::ip::address_v4(stream.local.ip), stream.local.port},
        .is_established = stream.is_open(),
        .has_freebind = !stream.is_of_program};
    if (stream.heard) connection.heard = std::chrono::steady_clock::now() - (now() - *stream.heard);
    return connection;
}

// Like Linux's, it misses the first failure after a quiet minute.
class SimulatedFailedConnects final : public host::FailedConnects {
public:
    explicit SimulatedFailedConnects(Host& machine) : host_(machine) {
        host_.failed_connects.emplace();
    }
    ~SimulatedFailedConnects() override { host_.failed_connects.reset(); }

    coord::Result<std::set<host::Endpoint>> take(bool expects_some) override {
        const auto failed = std::exchange(*host_.failed_connects, {});
        std::set<host::Endpoint> peers;
        if (expects_some || now() < listens_until_)
            for (const auto& [ip, port] : failed)
                peers.emplace(boost::asio::ip::address_v4(ip), port);
        if (!failed.empty()) listens_until_ = now() + std::chrono::minutes(1);
        return peers;
    }

private:
    Host& host_;
    Time listens_until_{};
};

class SimulatedNetwork final : public host::Network {
public:
    explicit SimulatedNetwork(Host& machine) : host_(machine) {}

    [[nodiscard]] agent::net::OwnAddresses list_addresses() const override {
        return agent::net::list_own_addresses();
    }
    [[nodiscard]] std::string find_source_address(const std::string& other) const override {
        return host::linux_network().find_source_address(other);
    }
    [[nodiscard]] bool routes_to_loopback(const std::string& /*interface*/) const override {
        return false;
    }
    [[nodiscard]] bool has_container_links() const override { return false; }

    [[nodiscard]] coord::Result<std::vector<host::Listener>>
    list_listeners(host::Transport transport) const override {
        const bool is_tcp = transport == host::Transport::tcp;
        std::vector<host::Listener> all;
        for (const auto& [number, socket] : host_.sockets) {
            if (!socket->listens() || socket->is_unix || socket->is_stream() != is_tcp) continue;
            all.push_back({.address = boost::asio::ip::address_v4(socket->local.ip),
                           .port = socket->local.port,
                           .is_tcp = is_tcp});
        }
        return all;
    }
    [[nodiscard]] std::set<std::uint16_t>
    listening_ports(const std::string& /*control_group*/) const override {
        return {};
    }
    [[nodiscard]] std::size_t waiting_connections(std::uint16_t port) const override {
        std::size_t count = 0;
        visit_streams(host_, [&](const Stream& stream) {
            if (stream.local.port == port) count += stream.backlog.size();
        });
        return count;
    }
    [[nodiscard]] coord::Result<void>
    visit_connections(const std::function<void(const host::TcpConnection&)>& visit) const override {
        visit_streams(host_, [&](const Stream& stream) {
            if (stream.is_open() || stream.is_connecting()) visit(describe(stream));
        });
        return {};
    }
    [[nodiscard]] std::optional<std::uint64_t> count_tcp_timeouts() const override {
        return host_.tcp_timeouts;
    }
    [[nodiscard]] std::unique_ptr<host::FailedConnects> watch_failed_connects() const override {
        return std::make_unique<SimulatedFailedConnects>(host_);
    }

private:
    Host& host_;
};

class SimulatedDisks final : public host::Disks {
public:
    std::vector<host::Disk> list(const std::filesystem::path& data_dir) override {
        return {host::read_disk(data_dir).value()};
    }
    [[nodiscard]] host::Load read_load() const override { return {}; }
};

class DrivenChild;
std::map<Id, DrivenChild*> running_children;

class DrivenChild final : public host::Child {
public:
    DrivenChild(boost::asio::io_context& io, Id owner, host::ChildOptions options)
        : owner_(owner), options_(std::move(options)), has_ended_(io) {}
    ~DrivenChild() override { running_children.erase(id_); }

    coord::Fallible start() override {
        running_children[id_] = this;
        report(owner_,
               "child",
               {{"id", id_},
                {"args", boost::json::value_from(options_.args)},
                {"input", coord::to_hex(options_.input)}});
        return {};
    }
    coord::Task<host::ChildEnd> wait() override {
        co_await has_ended_.wait();
        co_return end_;
    }
    [[nodiscard]] const host::ChildEnd& so_far() const override { return end_; }
    void send(int signal) override { end({.signal = signal}); }
    void kill() override { send(SIGKILL); }

    void end(host::ChildEnd how) {
        if (running_children.erase(id_) == 0) return;
        end_ = std::move(how);
        has_ended_.set(true);
    }

private:
    const Id id_ = make_id();
    const Id owner_;
    const host::ChildOptions options_;
    host::ChildEnd end_;
    coord::Awaited<bool> has_ended_;
};

class DrivenPrograms final : public host::Programs {
public:
    explicit DrivenPrograms(Id owner) : owner_(owner) {}
    std::shared_ptr<host::Child> make_child(boost::asio::io_context& io,
                                            host::ChildOptions options) override {
        return std::make_shared<DrivenChild>(io, owner_, std::move(options));
    }

private:
    Id owner_;
};

class NoSystemd final : public host::Systemd {
    struct Nothing final : host::Units, host::ShutdownDelay {
        void start() override {}
        void stop() override {}
        void look_at(const std::string& /*name*/) override {}
        [[nodiscard]] bool is_shutting_down() const override { return false; }
    };

    std::unique_ptr<host::Units> make_units(boost::asio::io_context& /*io*/,
                                            host::UnitReports /*reports*/) override {
        return std::make_unique<Nothing>();
    }
    std::unique_ptr<host::ShutdownDelay>
    make_shutdown_delay(boost::asio::io_context& /*io*/, host::ShutdownEvents /*events*/) override {
        return std::make_unique<Nothing>();
    }
};

// Stands in for the root duty of [connections].
class SimulatedHookTable final : public host::HookTable {
public:
    SimulatedHookTable(boost::asio::io_context& io, Host& machine) : io_(io), host_(machine) {}

    coord::Task<Reply> ask(std::string verb, std::string data) override {
        co_await boost::asio::post(io_, coord::use_tuple);
        if (verb == connections::redirect_verb) co_return redirect(data);
        if (verb == connections::close_verb) co_return co_await close_dead(std::move(data));
        host_.redirections.reset();
        co_return Reply{"", {}};
    }

private:
    Reply redirect(std::string_view data) {
        const auto how = static_cast<connections::Writing>(data.front());
        if (!host_.redirections || how == connections::Writing::everything)
            host_.redirections.emplace();
        auto& table = *host_.redirections;
        const auto redirections = connections::parse_redirections(data.substr(1));
        for (const auto& each : redirections.value()) {
            if (how == connections::Writing::missing && table.contains(each.address)) continue;
            table[each.address] = each;
            if (each == connections::Redirection{each.address}) table.erase(each.address);
        }
        return {encode(connections::HookReport{static_cast<std::uint32_t>(host_.boot)}), {}};
    }

    [[nodiscard]] Stream* find_stream(std::uint64_t number) const {
        const auto found = host_.sockets.find(number);
        return found == host_.sockets.end() ? nullptr : dynamic_cast<Stream*>(found->second);
    }

    void reset(const std::set<std::uint64_t>& sockets) const {
        for (const auto number : sockets)
            if (auto* const stream = find_stream(number)) stream->reset(ECONNRESET);
    }

    coord::Task<Reply> close_dead(std::string line) {
        std::vector<host::TcpConnection> all;
        visit_streams(host_, [&](const Stream& stream) {
            if (stream.is_of_program && (stream.is_open() || stream.is_connecting()))
                all.push_back(describe(stream));
        });
        const auto request = connections::decode_close_request(line).value();
        reset(choose_unwanted(
            request, all, [this](auto number) { return find_stream(number)->asked; }));
        auto chosen = choose_sockets(request, all);
        const auto quiet = connections::find_quiet(chosen, all);
        for (const auto& connection : quiet) {
            chosen.erase(connection.inode);
            find_stream(connection.inode)->probe();
        }
        reset(std::exchange(chosen, {}));
        const auto probed = now();
        boost::asio::steady_timer pause(io_, std::chrono::milliseconds(quiet.empty() ? 0 : 1200));
        co_await pause.async_wait(coord::use_tuple);
        for (const auto& connection : quiet) {
            const auto* const stream = find_stream(connection.inode);
            if (stream != nullptr && stream->heard < probed) chosen.insert(connection.inode);
        }
        reset(chosen);
        co_return Reply{connections::nothing_closed, {}};
    }

    boost::asio::io_context& io_;
    Host& host_;
};

}  // namespace

void with_environment(Id owner, const std::function<void(const host::Environment&)>& work) {
    auto& machine = running_process()->host;
    boost::asio::io_context io{1};
    const SimulatedNetwork network(machine);
    const auto prober = host::make_linux_prober(io);
    SimulatedDisks disks;
    DrivenPrograms programs(owner);
    NoSystemd systemd;
    SimulatedHookTable hook_table(io, machine);
    work({io,
          host::linux_clocks(),
          host::linux_threads(),
          network,
          *prober,
          disks,
          programs,
          systemd,
          hook_table});
}

void end_child(Id child, int exit_code, std::string output) {
    const auto found = running_children.find(child);
    const auto size = output.size();
    if (found != running_children.end())
        found->second->end({exit_code, 0, std::move(output), size});
}

}  // namespace simulation
