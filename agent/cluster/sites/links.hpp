#pragma once
// Links this cluster to other sites: invites, joins and removes them, and keeps the connections.
//
// Fed by:  the HTTP API; the core's TLS port, with connections of other sites; Master.
// Read by: the LinkUser, which gets each connection once both sides have proved who they are.
// Thread:  agent. On a host without a server, it only refuses.
// Holds:   the servers of the site that has joined dial, and any server accepts. The first that gets
//          through holds an ephemeral znode while it has the link, so a site has one caller. Another
//          caller is a copy of that site, and is refused while the link lives. A secret is sent
//          only to a server of the authority that its token names. A server has one connection to
//          a site at most, and closes it when the trust or the terms change. The holder of a token
//          replaces a linked site only with a certificate of that site.
// Fails:   an order returns a sentence for the user. A connection that fails is dialled again.
//          Broken trust is a problem of the master; silence is not, because it shows in the
//          site's record.

#include "agent/base/model/ages.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/cluster/sites/greeting.hpp"
#include "agent/cluster/sites/link.hpp"
#include "agent/cluster/sites/pinning.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/cluster/sites/trust_store.hpp"
#include "coord/base/fallible.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace coord {
struct EstablishedTls;
}

namespace agent::sites {

class TlsLink;

// Connections that have not proved their site yet.
inline constexpr std::size_t unproved_max = 128;
inline constexpr std::size_t unproved_per_address_max = 8;
inline constexpr std::chrono::seconds greeting_patience{5};

// The options of `roster sites invite` and `roster sites join`.
struct LinkOrder {
    std::string name = {};  // of this site; empty: its present one, or else the datacenter
    ExportTerms terms = {};
    bool no_wan = false;                      // see complete_terms()
    std::vector<std::string> addresses = {};  // only to invite; empty: this server's
    std::string token = {};                   // only to join
    std::string by = {};
};

struct LinkAnswer {
    std::string refusal = {};  // empty: done
    bool is_unknown = false;   // refused, because there is no such site
    bool restarts = false;     // the agent restarts, to open its port: ask again afterwards
    std::string own = {};      // this site's name
    std::string site = {};     // the other's
    std::string token = {};
    std::string exports = {};  // what this site will give, in words
};

struct LinksOptions {
    std::string node = {};
    std::string datacenter = {};
    std::function<std::int64_t()> clock_ms = {};  // the cluster's
    // This server's, which stay up to date. Null unless its cluster has an authority.
    const authority::Credentials* credentials = nullptr;
    // See HostMembership.
    std::function<authority::ClusterAnswer()> check_host = [] {
        return authority::ClusterAnswer{.refusal = "this agent cannot link sites"};
    };
    std::function<authority::ClusterAnswer(const std::string& address)> found = {};
    // Waits until the catalog has all that the client has seen.
    std::function<coord::Task<void>()> await_catalog = {};
    std::function<std::vector<NodeRecord>()> list_servers = {};             // those that are here
    std::function<std::string(const std::string& node)> find_version = {};  // empty: unknown
    std::function<SiteRecord(const std::string& site)> find_record = {};
    // Whether something that is sent now crosses the site's link, on whichever server.
    std::function<coord::Task<bool>(std::string site)> test_link = {};
    // For the journal.
    std::function<void(std::string site, std::string what, std::string by)> note = {};
    LinkUser use = {};
};

class Links {
public:
    Links(coord::Client& client, LinksOptions options);

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const std::shared_ptr<const bulletins::Bulletins>& bulletins);
    // As a duty of the master.
    void begin();
    void end();

    void accept(const std::shared_ptr<coord::EstablishedTls>& client);

    coord::Task<LinkAnswer> invite(LinkOrder order);
    coord::Task<LinkAnswer> join(LinkOrder order);
    coord::Task<LinkAnswer> remove(std::string name, std::string by);

    [[nodiscard]] Problems problems() const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Open {
        LinkedSite site;  // as it was at the proof; without addresses unless it was dialled
        std::shared_ptr<TlsLink> link;
    };
    struct Dialler {
        std::string invitation;
        std::uint64_t number = 0;  // tells its coroutine from earlier ones
    };

    // ---- links.cpp
    void arrange();
    [[nodiscard]] Greeting make_greeting(const std::string& to = {}) const;
    [[nodiscard]] std::vector<std::string> server_addresses() const;
    coord::Task<void> serve(std::shared_ptr<TlsLink> link);
    // Sets `proved` if the connection is to be used.
    coord::Task<coord::Fallible>
    judge(Greeting asked, std::shared_ptr<TlsLink> link, LinkedSite& proved);
    coord::Task<bool> is_second_caller(LinkedSite site, std::string caller, std::int64_t restores);
    [[nodiscard]] std::string find_second_caller(const LinkedSite* site) const;
    [[nodiscard]] std::chrono::milliseconds since_second_call(const LinkedSite& site) const;
    [[nodiscard]] bool may_dial() const;
    // Gives up this server's own turn. Returns whether no server has one then.
    coord::Task<bool> free_turn(std::string name);
    coord::Task<void> keep_dialling(std::string name, std::uint64_t number);
    // Returns when the connection has ended. Fails if it was never used.
    coord::Task<coord::Fallible> call(LinkedSite site, std::string address, std::uint64_t number);
    static coord::Task<std::optional<Greeting>> ask(std::shared_ptr<TlsLink> link, Greeting own);
    // Stores what has been learnt, unless the link has changed since `before`. Returns whether the
    // tree has it.
    coord::Task<bool> remember(LinkedSite before, LinkedSite after);
    coord::Task<void> learn_news(LinkedSite site, Greeting news);
    coord::Task<void> use(LinkedSite site, std::shared_ptr<TlsLink> link);
    [[nodiscard]] bool dials(const std::string& name, std::uint64_t number) const;

    // ---- links_orders.cpp
    // Completes the order's name. Returns nothing if the order may go on.
    coord::Task<std::optional<LinkAnswer>> prepare(LinkOrder& order);
    coord::Task<coord::Fallible> check_servers();
    // The inviting side of join().
    coord::Task<coord::Fallible> admit(Greeting asked, Certificates shown);
    // Completes `site`. A refusal that `waits` lets join() try the next address.
    coord::Task<Greeting>
    use_token(SiteToken token, std::string address, std::string own, LinkedSite& site);
    coord::Task<void> tell_removal(LinkedSite site, Greeting greeting);

    coord::Client& client_;
    const LinksOptions options_;
    std::string bridge_;  // to this server's authority, if that was new at the start
    coord::MetricSet metrics_;
    coord::Counter opened_{metrics_,
                           "roster_site_connections_total",
                           "Connections to other sites that were authenticated."};
    coord::Counter refused_{metrics_,
                            "roster_site_connections_refused_total",
                            "Connections refused: not from a linked site, or too many at once."};
    TrustStore store_{client_, metrics_, [this] { arrange(); }};
    std::shared_ptr<const bulletins::Bulletins> bulletins_;
    std::map<std::string, Open> open_;         // by site
    std::map<std::string, Dialler> diallers_;  // by site
    std::set<std::string> taken_;  // sites that have refused this server as a second caller
    Ages second_calls_;
    bool has_sites_ = false;  // as of the last arrange()
    std::uint64_t last_dialler_ = 0;
    std::multiset<std::string> unproved_;  // their addresses
    bool is_running_ = false;
    bool is_master_ = false;
    bool is_dialling_ = false;  // may_dial(), as of the last arrange()
    bool is_saving_bridge_ = false;
};

}  // namespace agent::sites
