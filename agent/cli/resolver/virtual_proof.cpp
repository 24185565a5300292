// Tested by: tests/system/virtual_setup_test.py
#include "agent/cli/resolver/virtual_proof.hpp"

#include "agent/base/host/child_process.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/resolver/resolver_proof.hpp"
#include "agent/discovery/connections/address_keeper.hpp"
#include "agent/discovery/connections/close_request.hpp"
#include "agent/discovery/connections/closing.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/connections/root_duty.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <linux/filter.h>
#include <tuple>
#include <unistd.h>

namespace agent::cli {
namespace {

using std::chrono_literals::operator""s;

const std::string proof_service = "roster-setup";

// Joins the control group $2, connects to the name $1, sends a byte, and waits. It may have to try
// again: other hosts that are being set up have instances too.
constexpr const char* proof_client = R"([ -z "$2" ] || echo $$ >"$2/cgroup.procs" || exit
until exec 3<>"/dev/tcp/$1/80"; do sleep 0.02; done
echo >&3
exec cat <&3)";

Parsed<std::string> ask_root(const VirtualProof& proof, const char* verb, const std::string& data) {
    boost::asio::io_context io;
    connections::RootWork root(io, {proof.config.connections, proof.config.data_dir});
    if (proof.has_helper) root.use_helper();
    Parsed<std::string> reply;
    coord::spawn(io, "root", [&]() -> coord::Task<void> { reply = co_await root.ask(verb, data); });
    io.run();
    return reply;
}

// Returns what agents report about virtual addresses, each after "; ".
std::string list_reported(const VirtualProof& proof) {
    std::string all;
    std::ignore = read_object(proof.api.get("/v1/roster/overview"), [&](const JsonReader& in) {
        return read_list(in, "Wrong", [&](const JsonReader& line) {
            const auto name = line.text("Problem");
            if (name.starts_with("virtual_") ||
                (name.starts_with("hook_") && line.text("Host") == proof.config.node))
                all += "; " + line.text("Why");
            return true;
        });
    });
    return all;
}

// A control group below the configured one, which may not take processes itself.
class ProofGroup {
public:
    explicit ProofGroup(const std::string& cgroup) {
        if (cgroup == "/") return;
        path_ = host::root_of_groups() + cgroup + "/" + proof_service;
        std::error_code told_by_the_client;
        std::filesystem::create_directory(path_, told_by_the_client);
    }
    ~ProofGroup() { ::rmdir(path_.c_str()); }
    ProofGroup(const ProofGroup&) = delete;
    ProofGroup& operator=(const ProofGroup&) = delete;

    [[nodiscard]] const std::string& path() const { return path_; }  // empty: any group will do

private:
    std::string path_;
};

// Drops every packet that comes, as a dead host would: a connection that answers is not closed.
void fall_silent(boost::asio::ip::tcp::socket& accepted) {
    ::sock_filter drop{BPF_RET | BPF_K, 0, 0, 0};
    const ::sock_fprog filter{1, &drop};
    ::setsockopt(accepted.native_handle(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

// Agents test the listener too, but they send nothing.
coord::Task<void> accept_client(boost::asio::ip::tcp::acceptor& listener,
                                boost::asio::ip::tcp::socket& accepted,
                                bool& has_client) {
    while (!has_client && listener.is_open()) {
        accepted.close();
        const auto [error] = co_await listener.async_accept(accepted, coord::use_tuple);
        if (error || !listener.is_open()) co_return;
        char byte = 0;
        const auto [ended, size] =
            co_await accepted.async_read_some(boost::asio::buffer(&byte, 1), coord::use_tuple);
        has_client = size == 1;
    }
}

coord::Fallible close_own(const VirtualProof& proof, const host::Endpoint& listener) {
    // A socket that has heard from its peer since this time would be spared.
    const auto since = std::chrono::steady_clock::now() + 1s;
    const connections::CloseRequest request{.dead = {{listener, since}}};
    const auto closed = ask_root(proof, connections::close_verb, encode(request));
    if (!closed.value) return coord::failure("cannot close a connection: " + closed.error);
    return {};
}

coord::Fallible connect_and_close(const VirtualProof& proof,
                                  const std::string& name,
                                  boost::asio::io_context& io,
                                  boost::asio::ip::tcp::acceptor& listener) {
    const ProofGroup group(proof.config.connections.cgroup);
    host::ChildProcess client(io,
                              {.args = {"bash", "-c", proof_client, "bash", name, group.path()},
                               .own_group = true,
                               .capture = true,
                               .output_bytes_max = 1024,
                               .dies_with_us = true});
    if (const auto started = client.start(); started.failed())
        return coord::failure("cannot run bash as a client: " + started.why());
    std::optional<host::ChildEnd> end;
    coord::spawn(io, "client", [&]() -> coord::Task<void> { end = co_await client.wait(); });
    boost::asio::ip::tcp::socket accepted(io);
    bool has_client = false;
    coord::spawn(io, "listener", accept_client(listener, accepted, has_client));
    const auto run_until = [&](const auto& is_done) {
        const auto until = std::chrono::steady_clock::now() + 10s;
        while (!is_done() && !end && std::chrono::steady_clock::now() < until)
            io.run_one_until(until);
        return is_done();
    };
    coord::Fallible result;
    if (run_until([&] { return has_client; })) {
        proof.console.out << "a program has reached a listener at " << name << "\n";
        fall_silent(accepted);
        result = close_own(proof, listener.local_endpoint());
        if (!result.failed() && !run_until([&] { return end.has_value(); }))
            result = coord::failure("a test connection that should have been closed is still open");
    }
    if (!end) client.kill();
    listener.close();
    accepted.close();
    io.run();
    if (has_client) return result;
    auto said = end.value().output;
    while (said.ends_with('\n')) said.pop_back();
    return coord::failure("a test program cannot reach " + name + " (" +
                          said.substr(said.rfind('\n') + 1) + ")");
}

// Asks the agent first: the host's resolver would remember that the name does not exist.
coord::Fallible await_name(const VirtualProof& proof, const std::string& name) {
    const auto agent = agent_dns(proof.config);
    if (!agent.value) return coord::failure(agent.error);
    const auto is_known = [&] { return !ask_agent(agent.value->server, name).addresses.empty(); };
    if (repeat_until(20s, is_known)) return {};
    const auto reported = list_reported(proof);
    return coord::failure(
        "the agent does not answer for " + name +
        (reported.empty() ? "; it must read this configuration, and have a master" : reported));
}

}  // namespace

std::string find_unusable_names(const ApiClient& api) {
    std::string found;
    std::ignore = read_object(api.get("/v1/roster/overview"), [&](const JsonReader& in) {
        for (const auto* list : {"Wrong", "Notices"}) {
            std::ignore = read_list(in, list, [&](const JsonReader& line) {
                if (line.text("Problem") == connections::virtual_needs_ipv4)
                    found = line.text("Why");
                return true;
            });
        }
        return true;
    });
    return found;
}

coord::Fallible attach_hook(const VirtualProof& proof) {
    const auto reply = ask_root(
        proof, connections::redirect_verb, {static_cast<char>(connections::Writing::missing)});
    if (!reply.value) return coord::failure(reply.error);
    const auto report = connections::parse_hook_report(*reply.value);
    if (!report) return coord::failure(host::invalid_helper_reply);
    return report->map == 0 ? coord::failure(report->trouble) : coord::Fallible();
}

coord::Fallible prove_virtual(const VirtualProof& proof) {
    boost::asio::io_context io;
    boost::asio::ip::tcp::acceptor listener(io, {boost::asio::ip::address_v4::loopback(), 0});
    const boost::json::object service{{"Name", proof_service},
                                      {"Address", "127.0.0.1"},
                                      {"Port", listener.local_endpoint().port()}};
    const auto registered =
        proof.api.put("/v1/agent/service/register?ephemeral", boost::json::serialize(service));
    const auto* refused = std::get_if<ApiFailure>(&registered);
    const auto name = proof_service + ".virtual." + proof.config.domain;
    auto result = refused == nullptr
                      ? await_name(proof, name)
                      : coord::failure("cannot register a test service: " + refused->message);
    if (!result.failed()) result = connect_and_close(proof, name, io, listener);
    if (!result.failed()) proof.console.out << "its connection has been closed\n";
    // If this fails, the agent deregisters it: it is ephemeral.
    std::ignore = proof.api.put("/v1/agent/service/deregister/" + proof_service, {});
    return result;
}

}  // namespace agent::cli
