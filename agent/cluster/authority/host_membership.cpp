#include "agent/cluster/authority/host_membership.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/auto_join.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/disposable_hosts.hpp"
#include "agent/cluster/authority/former_core.hpp"
#include "agent/cluster/authority/host_token_store.hpp"
#include "agent/cluster/authority/invitation_store.hpp"
#include "agent/cluster/authority/own_address.hpp"
#include "agent/cluster/authority/replacement.hpp"
#include "agent/cluster/authority/revocations.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace agent::authority {
namespace {

namespace asio = boost::asio;

constexpr const char* not_ready =
    "this server has not received the certificate authority's key yet: try again in a moment";

}  // namespace

// ---- at the start

HostMembership::HostMembership(asio::io_context& io,
                               const host::Network& network,
                               config::Config& config,
                               Options options)
    : io_(io),
      network_(network),
      options_(std::move(options)),
      data_dir_(config.data_dir),
      directory_(config.data_dir / "authority"),
      node_(config.node),
      connect_(config.coord.connect),
      peers_(config.coord.peer_address),
      has_tls_(!config.coord.tls.listen.empty()),
      cluster_(config.cluster),
      finds_address_(config.finds_address) {
    const auto hindrance = cluster_.joins_at_start() ? find_hindrance() : std::string();
    if (!hindrance.empty())
        throw std::runtime_error("[cluster] lets this host join, but " + hindrance);
    find_credentials();
    is_waiting_ = seeks_cluster() &&
                  !(cluster_.joins_at_start() ? keeps_core(data_dir_)
                                              : std::filesystem::exists(data_dir_ / "coord"));
    if (is_known_by_address()) {
        finds_address_ = finds_address_ && peers_.empty();
    } else if (finds_address_) {
        hints_ = find_address_hints(config);
        hints_.is_open = hints_.is_open || credentials_;
        if (credentials_ && hints_.peers.empty())
            hints_.peers =
                find_named_addresses(network_, credentials_->address, data_dir_ / "address");
        config.address = choose_address(hints_, config.address, read_routes(network_));
        finds_address_ = hints_.is_open && hints_.named.empty();
    }
    if (credentials_) take_credentials(config);
}

void HostMembership::find_credentials() {
    auto found = load_credentials(directory_);
    if (!found) return;
    const bool is_other = !peers_.empty() && found->role == HostRole::agent;
    if (!connect_.empty() || has_tls_ || is_other) {
        unused_.raise(fmt::format("roster.toml configures the core: the cluster {} is not used",
                                  found->authority_name()));
        return;
    }
    credentials_ = std::move(found);
    take_name();
}

// A server that was known by its address goes by its name once the configuration has one. It needs
// the authority's key for the new certificate.
void HostMembership::take_name() {
    auto name =
        peers_.empty() ? own_entry(network_, cluster_, node_) : net::parse_host_port(peers_)->host;
    bool is_new = net::is_host(name) && !net::is_ip_address(name);
    // With cluster.voters, the name by which it has gone may now lead to other servers as well.
    if (name.empty() && cluster_.voters > 0 && !is_known_by_address()) {
        const auto own =
            find_named_addresses(network_, credentials_->address, data_dir_ / "address");
        is_new = !own.empty();
        if (is_new) name = own.front();
    }
    if (!is_new || name == credentials_->address || credentials_->authority.key.empty()) return;
    credentials_ = moved(*credentials_, name);
    is_saved([&] { save_place(directory_, *credentials_); });
}

// Also without a secret or a token: a misspelt variable must not make each host a cluster.
bool HostMembership::seeks_cluster() const {
    const bool has_others = cluster_.sidecar || cluster_.servers.size() > 1 || cluster_.voters > 1;
    return !credentials_ && (cluster_.joins_at_start() ||
                             (has_others && peers_.empty() && find_hindrance().empty()));
}

bool HostMembership::is_known_by_address() const {
    return credentials_ && net::is_ip_address(credentials_->address);
}

std::string HostMembership::waits_for() const {
    return auto_join_ && is_waiting_ ? auto_join_->waits_for() : std::string();
}

void HostMembership::take_credentials(config::Config& config) {
    const auto published = is_known_by_address() ? std::string() : config.address;
    keeper_.emplace(io_, directory_, node_, *credentials_, options_.clock_ms, published);
    settle_core(data_dir_, *credentials_);
    complete_config(network_, config, *credentials_);
    if (credentials_->role == HostRole::server)
        keeper_->certify_server(options_.member_id(data_dir_ / "coord"));
    publish_state();
}

std::string HostMembership::cluster() const {
    return credentials_ ? credentials_->authority_name() : std::string();
}

void HostMembership::complete(coord::ServerOptions& options) {
    const auto learn = [this](std::string secret) {
        asio::post(io_, [this, secret = std::move(secret)] { learn_authority(secret); });
    };
    if (!credentials_ && !peers_.empty() && !has_tls_) options.hosts.emplace().learn = learn;
    if (!credentials_ || credentials_->role != HostRole::server) return;
    const auto& authority = credentials_->authority;
    options.peers->names_members = peers_.empty();
    if (const auto& former = authority.former) {
        options.peers->accepts = [authority = key_of(former->certificate),
                                  servers = former->servers](const coord::TlsPeer& peer) {
            // A resumed TLS session does not name its authority, but servers never resume sessions.
            return (!peer.authority.empty() && peer.authority != authority) ||
                   std::find(servers.begin(), servers.end(), peer.key) != servers.end();
        };
    }
    auto& hosts = options.hosts.emplace();
    hosts.keys = authority_path(cluster()) + "/keys";
    if (!authority.key.empty()) hosts.secret = encode(authority);
    hosts.describes = AdmittedHost::describes;
    hosts.learn = learn;
    hosts.answer =
        [this](std::string request, std::string from, coord::HostAdmission::Reply reply) {
            auto answer = [this,
                           request = std::move(request),
                           from = std::move(from),
                           reply]() -> coord::Task<void> {
                auto text = encode(defer_host(not_ready));
                if (admissions_) text = co_await admissions_->answer(request, from);
                reply(std::move(text));
            };
            coord::spawn(io_, "join request", std::move(answer));
        };
}

// ---- while the agent runs

void HostMembership::start(Surroundings surroundings) {
    auto restart = [this, restart = std::move(surroundings.restart)](std::string why) {
        if (changes_ > 0) {
            why_restart_ = std::move(why);
            return;
        }
        is_starting_again_ = true;
        restart(std::move(why));
    };
    core_ = {std::move(surroundings.order),
             std::move(surroundings.retire),
             std::move(surroundings.note_replaced)};
    list_servers_ = std::move(surroundings.list_servers);
    here_.emplace(ThisHost{io_,
                           network_,
                           surroundings.client,
                           node_,
                           data_dir_,
                           options_.clock_ms,
                           std::move(surroundings.clock_ms),
                           std::move(surroundings.member),
                           options_.member_id,
                           std::move(restart),
                           cluster_,
                           !is_waiting_});
    founding_.emplace(*here_, peers_);
    joining_.emplace(*here_, credentials_);
    const bool may_serve =
        credentials_ && credentials_->role == HostRole::agent && !cluster_.secret_file.empty();
    if (seeks_cluster() || may_serve) auto_join_.emplace(*here_, *joining_, may_serve).start();
    if (!credentials_) return;
    auto& client = here_->client;
    if (!credentials_->authority.key.empty())
        admissions_.emplace(
            AuthorityTree{client, *credentials_, here_->cluster_clock_ms, cluster_});
    if (credentials_->role == HostRole::agent)
        mover_.emplace(client, node_of(credentials_->certificate), *credentials_).update();
    client.on_event([this, authority = current_authority_path(cluster())](const auto& event) {
        if (event.path == members_path) coord::spawn(io_, "follow servers", follow_servers());
        if (event.path == authority) coord::spawn(io_, "follow authority", keeper_->follow());
    });
    keeper_->start({client,
                    here_->member,
                    here_->restart,
                    [this]() -> coord::Task<void> {
                        if (admissions_) co_await end_replacement(admissions_->tree());
                    },
                    [this] { return look_after_list(); },
                    mover_ && (cluster_.sidecar || is_disposable()) ? cluster_.token_file : "",
                    cluster_.servers,
                    [this](const JoinAnswer& answer) { take_answer(answer); }});
}

coord::Task<void> HostMembership::look_after_list() {
    if (!admissions_) co_return;
    co_await delist_forgotten(admissions_->tree());
    if (core_.order) co_await clear_away_servers(admissions_->tree(), core_);
    co_await admissions_->token_watch().look_at_tokens(admissions_->tree());
    count_voters();
}

// A new cluster, and a server that is replaced at its address, lack a voter for a moment.
void HostMembership::count_voters() {
    const auto voters = credentials_->servers.size() - credentials_->standbys.size();
    const auto now = std::chrono::steady_clock::now();
    if (voters >= cluster_.voters) {
        lacks_voters_since_.reset();
        too_few_voters_.clear();
    } else if (now - *(lacks_voters_since_ = lacks_voters_since_.value_or(now)) >=
               std::chrono::minutes(1)) {
        too_few_voters_.raise(
            fmt::format("the core has fewer voters than cluster.voters asks for, {} of {}: start "
                        "another server, or correct the setting on this host",
                        voters,
                        cluster_.voters));
    }
}

// This host has no session. The servers may all be new, or may have replaced this one.
void HostMembership::take_answer(const JoinAnswer& answer) {
    if (answer.refusal.empty()) return take_servers(answer.servers, answer.standbys);
    const bool is_trying = auto_join_.has_value();
    if (answer.may_return && cluster_.voters > 0 && !cluster_.secret_file.empty() && !is_trying)
        auto_join_.emplace(*here_, *joining_, true).start();
}

// An agent with --dev would forget everything if it restarted.
AddressWatchOptions HostMembership::address_options(const std::string& address) {
    AddressWatchOptions options{
        address, data_dir_ / "address", [this] { return network_.list_addresses(); }};
    if (!finds_address_ || !options_.is_lasting) return options;
    options.choose = [this, address](const std::string& former) {
        if (is_starting_again_) return address;
        return is_known_by_address() ? choose_address(*credentials_, former, read_routes(network_))
                                     : choose_address(hints_, address, read_routes(network_));
    };
    options.move = [this](const std::string& to) { move(to); };
    return options;
}

// Certificates, listeners and the core's members have the address, too. A restart renews them all.
void HostMembership::move(const std::string& address) {
    if (is_known_by_address()) {
        auto there = moved(*credentials_, address);
        if (there.role == HostRole::server && !find_port_fault(network_, address).empty()) return;
        if (!is_saved([&] { save_place(directory_, there); })) return;
        *credentials_ = std::move(there);
    }
    here_->restart("this host has a new address");
}

void HostMembership::stop() {
    if (auto_join_) auto_join_->stop();
    if (keeper_) keeper_->stop();
    if (mover_) mover_->stop();
}

void HostMembership::publish(const bulletins::Bulletins& bulletins) {
    if (mover_) mover_->publish(bulletins);
}

void HostMembership::on_session_state(coord::SessionState state) {
    if (mover_) mover_->on_session_state(state);
    if (keeper_) keeper_->on_session_state(state);
    if (!credentials_ || state != coord::SessionState::connected) return;
    coord::spawn(io_, "follow servers", follow_servers());
    coord::spawn(io_, "follow authority", keeper_->follow());
    if (admissions_) coord::spawn(io_, "list server", list_server());
}

coord::Task<void> HostMembership::list_server() {
    const auto done = co_await admissions_->tree().found(keeper_->self(here_->member()));
    if (const auto* refusal = std::get_if<Refusal>(&done))
        coord::logger("agent.authority").warn("this server is not listed why=\"{}\"", refusal->why);
}

// Another server has sent its authority over a link between members.
void HostMembership::learn_authority(const std::string& secret) {
    auto sent = decode_authority(secret);
    if (!sent) return;
    if (!credentials_)
        return coord::spawn(io_, "adopt authority", founding_->adopt(std::move(*sent)));
    auto& authority = credentials_->authority;
    if (!is_key_of(authority.certificate, sent->key)) {
        keeper_->prepare(std::move(*sent));
        return coord::spawn(io_, "follow authority", keeper_->follow());
    }
    if (!authority.key.empty()) return;
    authority = std::move(*sent);
    is_saved([&] { save_authority(directory_, authority); });
    admissions_.emplace(
        AuthorityTree{here_->client, *credentials_, here_->cluster_clock_ms, cluster_});
    coord::logger("agent.authority").info("this server can admit hosts now");
    coord::spawn(io_, "list server", list_server());
}

// Saves the servers' addresses, for the next connection and the next start.
coord::Task<void> HostMembership::follow_servers() {
    const auto found = co_await here_->client.get_data(members_path, true);
    if (!found) co_return;
    auto servers = parse_servers(found->data);
    // The list is empty if the core has a single server.
    if (found->data.find("server.") == std::string::npos && credentials_->role == HostRole::server)
        servers = {credentials_->address};
    take_servers(std::move(servers), parse_servers(found->data, "observer"));
    if (admissions_ && core_.order)
        coord::spawn(io_, "replaced servers", clear_away_servers(admissions_->tree(), core_));
}

void HostMembership::take_servers(std::vector<std::string> servers,
                                  std::vector<std::string> standbys) {
    const bool is_known = servers == credentials_->servers && standbys == credentials_->standbys;
    if (servers.empty() || is_known) return;
    credentials_->servers = std::move(servers);
    credentials_->standbys = std::move(standbys);
    is_saved([&] { save_place(directory_, *credentials_); });
    publish_state();
    if (admissions_) count_voters();
    if (mover_) mover_->update();
}

void HostMembership::publish_state() {
    ClusterState fresh{cluster(), credentials_->role, credentials_->address, credentials_->servers};
    const std::lock_guard lock(mutex_);
    state_ = std::move(fresh);
}

// ---- orders

ClusterDoor HostMembership::door() {
    return {
        .create = [this] { return refuse_if_thrown(create()); },
        .replace = [this] { return answer_first(replace()); },
        .invite =
            [this](InvitationTerms terms, std::string address) {
                return refuse_if_thrown(invite(std::move(terms), std::move(address)));
            },
        .list_invitations = [this] { return list_invitations(); },
        .revoke_invitation = [this](std::string id) { return revoke_invitation(std::move(id)); },
        .join = [this](std::string token, bool discard) { return join(std::move(token), discard); },
        .revoke = [this](std::string node) { return answer_first(revoke(std::move(node))); },
        .replace_server = std::bind_front(&HostMembership::replace_server, this),
        .change = [this] { return find_change(); },
        .state =
            [this] {
                const std::lock_guard lock(mutex_);
                return state_;
            }};
}

std::string HostMembership::find_hindrance() const {
    if (!connect_.empty()) {
        return "this agent uses the ensemble " + connect_ +
               ", which admits its clients itself: see coord.connect in roster.toml";
    }
    if (has_tls_)
        return "roster.toml has certificates for this server's clients: see [coord.tls] there";
    if (!options_.is_lasting) return "an agent with --dev forgets everything: give it a --data-dir";
    return {};
}

std::string HostMembership::find_hindrance_to_invite(HostRole role) const {
    if (auto why = find_hindrance(); !why.empty()) return why;
    if (is_waiting_ && (cluster_.joins_at_start() || cluster_.sidecar)) return waits_for();
    if (role == HostRole::server && !peers_.empty())
        return "the servers of this cluster are in roster.toml: 'roster servers add' adds one";
    if (role == HostRole::server && !cluster_.secret_file.empty() && cluster_.servers.size() == 1 &&
        cluster_.voters == 0) {
        return "add the new server to cluster.servers: as the only one there, this server would "
               "start a second cluster if it lost its data";
    }
    if (!peers_.empty() && !credentials_) {
        return "the servers of roster.toml have no certificate authority for other hosts yet: "
               "'roster authority create' creates one";
    }
    return {};
}

const Credentials* HostMembership::server_credentials() const {
    return credentials_ && credentials_->role == HostRole::server ? &*credentials_ : nullptr;
}

ClusterAnswer HostMembership::check_for_link() const {
    if (is_starting_again_) return {.restarts = true};
    if (!connect_.empty())
        return refuse("sites need Roster's own servers, but this agent uses the ensemble " +
                      connect_);
    if (auto why = find_hindrance_to_invite(HostRole::agent); !why.empty())
        return refuse(std::move(why));
    if (is_waiting_) return refuse(waits_for());
    if (credentials_ && credentials_->role == HostRole::agent)
        return refuse(fmt::format("only servers can link sites: run this on one of {}",
                                  fmt::join(credentials_->servers, ", ")));
    return {};
}

ClusterAnswer HostMembership::found_for_link(const std::string& address) const {
    if (is_starting_again_) return {.restarts = true};
    const bool is_own = net::is_ip_address(address) && is_of_this_host(network_, address);
    if (!is_own && find_default_address(network_).empty())
        return refuse("this host has no default route: name its address with 'roster invite "
                      "--address IP' first");
    try {
        return founding_->found(is_own ? address : "");
    } catch (const std::exception& failure) {  // The disk has failed.
        return refuse(failure.what());
    }
}

coord::Task<ClusterAnswer> HostMembership::create() {
    if (auto why = find_hindrance(); !why.empty()) co_return refuse(std::move(why));
    if (is_waiting_) co_return refuse(waits_for());
    if (credentials_)
        co_return refuse(
            "this cluster already has a certificate authority: 'roster invite' admits hosts");
    co_return co_await founding_->create();
}

coord::Task<ClusterAnswer> HostMembership::join(std::string token, bool discard) {
    if (auto why = find_hindrance(); !why.empty()) co_return refuse(std::move(why));
    if (!peers_.empty())
        co_return refuse(
            "roster.toml makes this host a server of another cluster: see peer_listen");
    co_return co_await joining_->join(std::move(token), discard);
}

coord::Task<ClusterAnswer> HostMembership::invite(InvitationTerms terms, std::string address) {
    // `roster invite` asks again until the next process answers.
    if (is_starting_again_) co_return ClusterAnswer{.restarts = true};
    if (auto why = find_hindrance_to_invite(terms.role); !why.empty())
        co_return refuse(std::move(why));
    if (!address.empty() &&
        (address.find('%') != std::string::npos || !net::is_ip_address(address) ||
         asio::ip::make_address(address).is_unspecified()))
        co_return refuse(address + " is not the address of a host");
    if (!credentials_) co_return founding_->found(address);
    if (credentials_->role == HostRole::agent) {
        co_return refuse(fmt::format("only servers can invite: run this on one of {}",
                                     fmt::join(credentials_->servers, ", ")));
    }
    if (!admissions_) co_return refuse(not_ready);
    if (keeper_->is_taking_over())
        co_return refuse("this server is adopting the cluster's new certificate authority: try "
                         "again in a moment");
    if (!address.empty() && address != credentials_->address) {
        const auto hosts =
            co_await here_->client.get_children(authority_path(cluster()) + "/names");
        if (!peers_.empty() || !is_known_by_address() || !hosts || hosts->names.size() > 1)
            co_return refuse("the cluster reaches this server at " + credentials_->address);
        if (auto why = find_port_fault(network_, address); !why.empty())
            co_return refuse(std::move(why));
        const auto there = moved(*credentials_, address);
        if (!is_saved([&] { save_place(directory_, there); }))
            co_return refuse("the address cannot be saved: the agent's log says why");
        here_->restart("it opens its ports for other hosts at another address");
        co_return ClusterAnswer{.restarts = true};
    }
    // The agent may have just started, and not have created the list yet.
    const auto listed = co_await admissions_->tree().found(keeper_->self(here_->member()));
    if (const auto* refusal = std::get_if<Refusal>(&listed)) co_return refuse(refusal->why);
    auto invited = co_await create_invitation(admissions_->tree(), std::move(terms));
    if (const auto* refusal = std::get_if<Refusal>(&invited)) co_return refuse(refusal->why);
    co_return ClusterAnswer{.token = format(std::get<JoinToken>(invited))};
}

coord::Task<ClusterAnswer> HostMembership::list_invitations() {
    if (!credentials_ && find_hindrance().empty()) co_return ClusterAnswer();  // before the first
    if (!admissions_) co_return refuse("only a server that has invited hosts can do this");
    auto open = co_await read_invitations(admissions_->tree());
    if (const auto* refusal = std::get_if<Refusal>(&open)) co_return refuse(refusal->why);
    auto all = std::get<std::vector<Invitation>>(std::move(open));
    const auto tokens = co_await list_host_tokens(admissions_->tree());
    all.insert(all.end(), tokens.begin(), tokens.end());
    co_return ClusterAnswer{.invitations = std::move(all)};
}

coord::Task<std::vector<Invitation>> HostMembership::list_usable_invitations() {
    auto all = co_await list_invitations();
    std::erase_if(all.invitations,
                  [](const auto& one) { return one.hosts > 0 && one.used >= one.hosts; });
    co_return all.invitations;
}

coord::Task<ClusterAnswer> HostMembership::revoke_invitation(std::string id) {
    if (!credentials_ && find_hindrance().empty())
        co_return ClusterAnswer{.refusal = "this host has not created any invitation",
                                .is_unknown = true};
    if (!admissions_) co_return refuse("only a server that has invited hosts can do this");
    const bool is_host_token = std::ranges::count(cluster_.tokens, id) > 0;
    auto ending = is_host_token ? revoke_host_token(admissions_->tree(), id)
                                : remove_invitation(admissions_->tree(), id);
    const auto done = co_await std::move(ending);
    const auto* const refusal = std::get_if<Refusal>(&done);
    if (refusal == nullptr) co_return ClusterAnswer();
    co_return ClusterAnswer{.refusal = refusal->why, .is_unknown = refusal->is_unknown};
}

// A new authority restarts this agent. The caller gets the response first.
coord::Task<ClusterAnswer> HostMembership::answer_first(coord::Task<ClusterAnswer> change) {
    ++changes_;
    auto answer = co_await refuse_if_thrown(std::move(change));
    --changes_;
    if (!why_restart_.empty()) here_->restart(std::exchange(why_restart_, {}));
    co_return answer;
}

coord::Task<ClusterAnswer> HostMembership::revoke(std::string node) {
    if (auto why = find_hindrance(); !why.empty()) co_return refuse(std::move(why));
    if (!credentials_)
        co_return ClusterAnswer{.refusal = "the cluster has admitted no host named " + node,
                                .is_unknown = true};
    if (!admissions_) co_return refuse("only a server that has invited hosts can do this");
    const auto replace = [this](auto servers) {
        return keeper_->replace_authority(std::move(servers));
    };
    // The server may have been removed a moment ago.
    static_cast<void>(co_await here_->client.sync(members_path));
    co_await follow_servers();
    auto core = co_await list_servers_();
    auto ended = co_await list_usable_invitations();
    // An interrupted command has left only the revocation.
    const auto claim = co_await here_->client.exists(admissions_->tree().path(claim_of(node)));
    const auto note = co_await here_->client.exists(admissions_->tree().path(revocation_of(node)));
    const bool was_listed = claim || note;
    auto turn = co_await replacing_.lock();
    const auto done = co_await revoke_host(admissions_->tree(), node, std::move(core), replace);
    turn.reset();
    const auto replaced = co_await admissions_->tree().list("replaced");
    const auto* const namesake = replaced ? find_server(*replaced, node) : nullptr;
    std::string advice;
    if (namesake != nullptr && was_listed)
        advice = fmt::format("A server that was replaced had this name too. To revoke that one, "
                             "run 'roster members revoke {:016x}'",
                             namesake->host.member);
    if (const auto* refusal = std::get_if<Refusal>(&done))
        co_return ClusterAnswer{.refusal = refusal->why + (advice.empty() ? "" : ". " + advice),
                                .is_unknown = refusal->is_unknown};
    if (was_listed) co_await core_.retire(std::move(node));
    if (std::get<HostRole>(done) == HostRole::agent) {
        co_await end_replacement(admissions_->tree());  // It may have been the last one to follow.
        co_return ClusterAnswer{.advice = advice};
    }
    co_await keeper_->follow();
    co_return ClusterAnswer{.restarts = true,
                            .invitations = std::move(ended),
                            .distrusts_secret = cluster_.voters > 0 || !cluster_.tokens.empty(),
                            .advice = advice};
}

coord::Task<ClusterAnswer> HostMembership::replace() {
    if (auto why = find_hindrance(); !why.empty()) co_return refuse(std::move(why));
    if (!admissions_) co_return refuse("only a server that has invited hosts can do this");
    auto ended = co_await list_usable_invitations();
    std::erase_if(ended, [](const auto& one) { return one.hosts == 0; });  // Host tokens go on.
    const auto turn = co_await replacing_.lock();
    const auto done = co_await replace_in_tree(admissions_->tree(), [this](auto servers) {
        return keeper_->replace_authority(std::move(servers));
    });
    if (const auto* refusal = std::get_if<Refusal>(&done)) co_return refuse(refusal->why);
    co_await keeper_->follow();
    co_return ClusterAnswer{.restarts = true, .invitations = std::move(ended)};
}

coord::Task<ServerSwap> HostMembership::replace_server(std::string old, std::string successor) {
    if (!credentials_ || !peers_.empty())
        co_return ServerSwap{"this is available only if the servers have joined by invitations or "
                             "a secret: use 'roster servers add' and 'remove'"};
    if (credentials_->role == HostRole::agent)
        co_return ServerSwap{fmt::format("only servers can do this: run it on one of {}",
                                         fmt::join(credentials_->servers, ", "))};
    if (!admissions_) co_return ServerSwap{.refusal = not_ready, .waits = true};
    co_return co_await swap_server(
        admissions_->tree(), core_, std::move(old), std::move(successor));
}

coord::Task<AuthorityChange> HostMembership::find_change() {
    if (admissions_) co_return co_await find_replacement(admissions_->tree());
    co_return AuthorityChange();
}

}  // namespace agent::authority
