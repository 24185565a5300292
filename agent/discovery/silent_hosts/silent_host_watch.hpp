#pragma once
// Lets a server mark the hosts that have fallen silent, and lets a few agents act as its witnesses.
//
// Fed by:  the embedded core, with silent connections; the catalog; /roster/suspects/<node>, where
//          servers ask and witnesses reply.
// Read by: Marks on every agent, through the bulletin /roster/findings/silent-<node>.
// Thread:  agent.
// Holds:   the witnesses are three servers, and three other agents that follow all services. Only they
//          and the servers follow /roster/suspects. A knock ends before a program could see it.
// Fails:   without a second witness, no host is marked. A malformed statement is skipped.

#include "agent/discovery/silent_hosts/open_ports.hpp"
#include "agent/discovery/silent_hosts/suspects.hpp"
#include "coord/base/host_silence.hpp"
#include "coord/recipe/reconciler.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <chrono>
#include <optional>
#include <random>
#include <string>
#include <string_view>

namespace agent::silent_hosts {

inline constexpr std::string_view suspects_root = "/roster/suspects";

class SilentHostWatch {
public:
    static constexpr bool has_no_problems = true;

    // The catalog must follow all services.
    SilentHostWatch(coord::Client& client,
                    const catalog::Catalog& catalog,
                    host::Prober& prober,
                    bool is_server);

    void start();
    void stop();
    void on_session_state(coord::SessionState state) { writer_.on_session_state(state); }
    void publish(const catalog::Publication& publication);
    void take(const coord::HostSilence& silence);
    void note_marked(const std::string& host);
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    [[nodiscard]] bool comes_before(const catalog::NodeView* other) const;
    void set_witness(bool is_witness);
    void follow_statements();
    void read(std::string_view path, std::string_view data);
    void step();
    void knock_at(const std::string& host);
    coord::Task<void> knock(std::string host, net::HostPort place, coord::Loop::Run run);
    [[nodiscard]] std::optional<std::string> find_content(const std::string& path) const;

    coord::Client& client_;
    const catalog::Catalog& catalog_;
    host::Prober& prober_;
    const bool is_server_;
    const std::string& node_ = catalog_.options().node;
    const std::string statement_path_;
    const std::string marks_path_;
    std::size_t rank_ = 0;  // how many agents of its kind are chosen as witnesses before this one
    bool has_rank_ = false;
    bool is_witness_ = false;
    OpenPorts open_ports_;
    Suspects suspects_;
    Statement statement_;
    Suspects::Names marks_;
    std::mt19937_64 random_{std::random_device{}()};
    coord::MetricSet metrics_;
    coord::Counter suspicions_{metrics_,
                               "roster_hosts_suspected_total",
                               "Times that the connection of a host to this server fell silent."};
    std::optional<coord::TreeCache> statements_;
    coord::Reconciler writer_;
    coord::Loop stepping_;
};

}  // namespace agent::silent_hosts
