// Tested by: tests/system/xds_test.py
#include "modules/xds/server.hpp"

#include "agent/discovery/catalog/lookup_times.hpp"
#include "coord/base/condition.hpp"
#include "coord/base/fault.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "modules/xds/catalog_source.hpp"
#include "modules/xds/connection.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

namespace agent::xds {
namespace {

// A client may begin a call with its old list up to 75 ms after it has acknowledged the new one.
constexpr std::chrono::milliseconds calls_begin_within{200};
constexpr std::chrono::milliseconds push_pace{5};
constexpr std::chrono::seconds refusal_shown{60};  // until the next one replaces it

// Streams carry no tokens, so the anonymous one adds nothing either.
http::Principal without_anonymous_token(const http::Principal& who) {
    return {who.caller, who.granted ? who.granted : who.rules, who.from};
}

class Server final : public http::ModuleServer {
public:
    Server(http::Api& api, ServerOptions options) : api_(api), options_(std::move(options)) {
        pushing_.start_asleep();
        reviewing_.start_asleep();
    }
    ~Server() override {
        reviewing_.stop();
        for (const auto& [key, peer] : peers_) peer->connection->close();
    }
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    void serve(Connection::Socket socket, http::Who who) override;
    void on_catalog_changed(const http::Touched& touched) override;
    void on_rights_changed() override;

private:
    struct Peer {
        explicit Peer(const Account& account) : lease(account, Use::connections) {}

        Lease lease;
        http::Who who;
        Client client;
        std::shared_ptr<Connection> connection;
    };

    coord::Task<void> begin(std::shared_ptr<Peer> peer);
    coord::Task<void> renew_rights();
    [[nodiscard]] bool may_read(const Peer& peer, const std::string& service) const;
    std::string admit(const Peer& peer, const std::string& service);
    void note_refusal(const std::string& client, const std::string& why);
    const Clusters& find_clusters();
    void push();
    coord::Task<void> review(coord::Loop::Run run);

    http::Api& api_;
    boost::asio::io_context& io_ = api_.agent.http_io();
    const ServerOptions options_;
    Quota quota_;
    coord::Fault refused_{"agent.xds", "xds_client_refused", Severity::notice};
    Time refusal_shown_until_;
    CatalogSource source_{api_, options_.keep, [this](const auto& name) {
                              lists_.refresh(name);
                              reviewing_.wake();
                          }};
    EndpointLists lists_{source_, api_.options.dns_question};
    StreamContext context_{.lists = lists_,
                           .counters = *options_.counters,
                           .domain = api_.options.domain,
                           .now = std::chrono::steady_clock::now,
                           .find_clusters = [this]() -> const Clusters& { return find_clusters(); },
                           .on_change = [this] { reviewing_.wake(); }};
    std::map<const Connection*, std::shared_ptr<Peer>> peers_;
    coord::Condition catalog_known_;
    std::set<std::string> changed_;     // services with subscribers
    std::optional<Clusters> clusters_;  // only while a stream wants all
    bool may_clusters_differ_ = false;
    std::array<const catalog::NameList*, 2> directories_{};  // only to see that one is replaced
    Review reported_;
    coord::Loop pushing_{io_, "xds push", {.pace = push_pace}, [this] { push(); }};
    coord::Loop reviewing_{io_,
                           "xds review",
                           {.pace = std::chrono::milliseconds(50)},
                           [this](coord::Loop::Run run) { return review(std::move(run)); }};
};

// ---- clients

void Server::serve(Connection::Socket socket, http::Who who) {
    const auto user = host::account_of(who->caller);
    const auto account = quota_.find(user);
    const auto peer = std::make_shared<Peer>(account);
    if (!peer->lease.resize(1)) return note_refusal(user, peer->lease.describe());
    peer->who = std::move(who);
    peer->client = {.name = {},
                    .account = account,
                    .may_read = std::bind_front(&Server::may_read, this, std::cref(*peer)),
                    .admit = std::bind_front(&Server::admit, this, std::cref(*peer))};
    peer->connection = std::make_shared<Connection>(
        std::move(socket), [this](const Connection& closed) { peers_.erase(&closed); });
    peers_[peer->connection.get()] = peer;
    coord::spawn(io_, "xds connection", begin(peer));
}

// A saved catalog may be older than the client's lists, so it is used only if the core stays away.
coord::Task<void> Server::begin(std::shared_ptr<Peer> peer) {
    while (!api_.catalog.synced()) co_await catalog_known_.wait(Time::max());
    co_await api_.catalog.await_connection();
    peer->who = co_await api_.gate.complete(peer->who);
    if (*options_.is_stopping) co_return;
    auto& client = peer->client;
    client.name = peer->who->describe();
    peer->connection->start(
        {.method = discovery_method,
         .account = client.account,
         .make_call =
             [this, &client](auto wake) {
                 return std::make_unique<Stream>(context_, client, std::move(wake));
             },
         .on_output = {},
         .on_refusal = [this,
                        &client](const auto& why) { note_refusal(client.name, why.message); }});
}

void Server::note_refusal(const std::string& client, const std::string& why) {
    options_.counters->refusals.add();
    if (const auto now = std::chrono::steady_clock::now(); now >= refusal_shown_until_) {
        refusal_shown_until_ = now + refusal_shown;
        refused_.raise("an xDS client of " + client + " was refused: " + why, 2 * refusal_shown);
    }
}

bool Server::may_read(const Peer& peer, const std::string& service) const {
    const auto& who = *peer.who;
    const auto& rules = who.granted ? who.granted : who.rules;
    return !api_.gate.is_enforcing() ||
           rules->find(rights::Resource::service, service) >= rights::Access::read;
}

std::string Server::admit(const Peer& peer, const std::string& service) {
    auto refusal = api_.gate.refuse(without_anonymous_token(*peer.who),
                                    rights::Resource::service,
                                    service,
                                    rights::Access::read);
    if (refusal) return std::move(refusal->message);
    if (api_.options.lookups != nullptr)
        api_.options.lookups->note(catalog::LookupWay::http, service, steady_now());
    return {};
}

void Server::on_rights_changed() {
    if (!peers_.empty()) coord::spawn(io_, "xds rights", renew_rights());
}

// A peer without a name has not begun, and gets the present rights when it does.
coord::Task<void> Server::renew_rights() {
    std::vector<std::shared_ptr<Peer>> outdated;
    for (const auto& [key, peer] : peers_)
        if (!peer->client.name.empty() && !api_.gate.is_current(*peer->who))
            outdated.push_back(peer);
    if (outdated.empty()) co_return;
    for (const auto& peer : outdated) peer->who = co_await api_.gate.complete(peer->who);
    for (auto* const stream : context_.streams) stream->on_rights_changed();
    reviewing_.wake();
}

// ---- changes

void Server::on_catalog_changed(const http::Touched& touched) {
    if (peers_.empty()) return clusters_.reset();
    catalog_known_.notify();
    const std::array directories{api_.catalog.directory(), api_.catalog.remote_directory()};
    const bool is_all = touched.restored || touched.all_services;
    if (std::exchange(directories_, directories) != directories || is_all)
        may_clusters_differ_ = true;
    if (is_all)
        for (auto& service : lists_.services()) changed_.insert(std::move(service));
    const auto prefix = http::service_key("");
    for (const auto& key : touched.keys) {
        if (key == http::services_key || key == http::whole_services_key || key == http::sites_key)
            may_clusters_differ_ = true;
        if (key.starts_with(prefix) && lists_.has(key.substr(prefix.size())))
            changed_.insert(key.substr(prefix.size()));
    }
    if (!changed_.empty() || (clusters_ && may_clusters_differ_)) pushing_.wake();
}

const Clusters& Server::find_clusters() {
    if (!clusters_) clusters_ = source_.list_clusters();
    return *clusters_;
}

void Server::push() {
    if (*options_.is_stopping) return;
    for (const auto& service : std::exchange(changed_, {})) lists_.refresh(service);
    reviewing_.wake();
    if (!std::exchange(may_clusters_differ_, false) || !clusters_) return;
    const auto before = std::exchange(clusters_, std::nullopt);
    const auto& streams = context_.streams;
    if (std::ranges::none_of(streams, &Stream::wants_all_clusters) || before == find_clusters())
        return;
    for (auto* const stream : streams) stream->on_clusters_changed();
}

coord::Task<void> Server::review(coord::Loop::Run run) {
    std::optional<Time> next;
    auto review = review_streams(context_.streams, std::chrono::steady_clock::now(), next);
    if (next) reviewing_.wake_at(*next);
    if (review == reported_) co_return;
    reported_ = review;
    boost::asio::steady_timer pause(io_, calls_begin_within);
    co_await pause.async_wait(coord::use_tuple);
    if (!run.has_ended()) options_.report(std::move(review));
}

}  // namespace

std::unique_ptr<http::ModuleServer> make_server(http::Api& api, ServerOptions options) {
    return std::make_unique<Server>(api, std::move(options));
}

}  // namespace agent::xds
