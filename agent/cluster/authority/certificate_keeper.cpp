#include "agent/cluster/authority/certificate_keeper.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/certificate_client.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <utility>

namespace agent::authority {
namespace {

using std::chrono_literals::operator""s;

constexpr std::chrono::seconds looks_every = 600s;
constexpr std::chrono::seconds looks_often_every = 30s;
constexpr std::chrono::seconds between_servers = 5s;
constexpr std::chrono::hours authority_expires_soon{24 * 365};

void add_once(std::vector<std::string>& to, const std::string& server, const std::string& except) {
    if (server != except && std::ranges::count(to, server) == 0) to.push_back(server);
}

}  // namespace

std::chrono::seconds turn_of(std::string_view address, std::vector<std::string> servers) {
    std::sort(servers.begin(), servers.end());
    const auto own = std::find(servers.begin(), servers.end(), address);
    return between_servers * (1 + (own - servers.begin()));
}

CertificateKeeper::CertificateKeeper(boost::asio::io_context& io,
                                     std::filesystem::path directory,
                                     std::string node,
                                     Credentials& credentials,
                                     std::function<std::int64_t()> clock_ms,
                                     std::string published)
    : io_(io),
      directory_(std::move(directory)),
      node_(std::move(node)),
      published_(std::move(published)),
      credentials_(credentials),
      clock_ms_(std::move(clock_ms)),
      next_(load_next_authority(directory_)) {}

CertifiedHost CertificateKeeper::self(std::uint64_t member) const {
    CertifiedHost host{node_, credentials_.role, member, {credentials_.address}};
    if (net::is_host(published_)) host.addresses.push_back(published_);
    return host;
}

void CertificateKeeper::certify_server(std::uint64_t member) {
    if (credentials_.authority.key.empty()) return;
    if (!is_certifiable(node_)) {
        unrenewed_.raise(fmt::format("this host's name is not valid in a certificate, so the old "
                                     "certificate stays: change \"node\" in roster.toml node={}",
                                     node_));
        return;
    }
    const auto request = make_request(credentials_.key);
    const auto certificate = issue(credentials_.authority, request, self(member), clock_ms_());
    assert(certificate);
    if (is_saved([&] { save_certificate(directory_, *certificate); }))
        credentials_.certificate = *certificate;
}

void CertificateKeeper::start(Surroundings surroundings) {
    around_.emplace(std::move(surroundings));
    loop_.start();
    const auto issued = std::chrono::milliseconds(issued_ms(credentials_.authority.certificate));
    const auto left = issued + authority_lasts - std::chrono::milliseconds(clock_ms_());
    if (credentials_.role == HostRole::server && left < authority_expires_soon)
        expiring_.raise(
            fmt::format("the cluster's certificate authority expires days={} help=\"'roster "
                        "authority replace' on a server creates a new one\"",
                        left / std::chrono::hours(24)));
}

void CertificateKeeper::on_session_state(coord::SessionState state) {
    if (state == coord::SessionState::connected) {
        is_lost_ = false;
        revoked_.clear();
    } else if (!is_lost_) {
        loop_.wake();
    }
}

// ---- a new authority

CertificateAuthority CertificateKeeper::replace_authority(std::vector<std::string> servers) {
    next_ = agent::authority::replace_authority(
        credentials_.authority, std::move(servers), clock_ms_());
    next_after_ = 0s;
    save_next_authority(directory_, *next_);
    return *next_;
}

void CertificateKeeper::prepare(CertificateAuthority next) {
    next_ = std::move(next);
    next_after_ = turn_of(credentials_.address, credentials_.servers);
}

bool CertificateKeeper::is_behind() const {
    return !current_.empty() && current_ != key_of(credentials_.authority.certificate);
}

bool CertificateKeeper::is_awaited() const {
    return credentials_.role == HostRole::agent && has_former_ && confirmed_ != current_;
}

coord::Task<void> CertificateKeeper::follow() {
    auto path = current_authority_path(credentials_.authority_name());
    const auto found = co_await around_->client.get_data(std::move(path), true);
    if (!found) co_return;
    const auto current = decode_current_authority(found->data);
    current_ = current.key;
    has_former_ = current.until_ms != 0;
    if (!is_behind() && !is_awaited()) {
        if (!has_former_ && credentials_.authority.former) forget_former();
    } else {
        backoff_.reset();
        loop_.wake();
    }
}

// After the restart, the core knows which servers may still use the former authority's
// certificates. The restart also closes all other connections.
coord::Task<void> CertificateKeeper::take_next() {
    // The next start needs this file. If it cannot be written now, this is retried.
    if (!is_saved([&] { save_authority(directory_, *next_); })) co_return;
    credentials_.authority = *std::exchange(next_, std::nullopt);
    certify_server(around_->member());
    coord::logger("agent.authority").warn("the cluster has a new certificate authority");
    is_taking_over_ = true;
    boost::asio::steady_timer turn(io_, next_after_);
    co_await turn.async_wait(coord::use_tuple);
    around_->restart("the cluster has a new certificate authority");
}

void CertificateKeeper::forget_former() {
    credentials_.authority.former.reset();
    is_saved([&] { save_authority(directory_, credentials_.authority); });
    certify_server(around_->member());
}

// ---- renewal

coord::Task<void> CertificateKeeper::work() {
    if (is_behind() && next_ && key_of(next_->certificate) == current_) co_await take_next();
    const bool was_behind = is_behind();
    if (is_due()) co_await renew();
    if (was_behind && !is_behind() && is_awaited()) co_await renew();  // This one confirms it.
    if (!credentials_.authority.key.empty() && is_still_lost()) co_await ask_servers();
    if (!is_due() && is_certifiable(node_)) unrenewed_.clear();
    const bool is_changing = credentials_.authority.former.has_value();
    if (is_changing) co_await around_->end_change();
    const bool is_connected = around_->client.state() == coord::SessionState::connected;
    if (is_connected && around_->look_after_list) co_await around_->look_after_list();
    const bool was_lost = std::exchange(is_lost_, !is_connected);
    // If all hosts asked after a short interruption, the servers would renew all certificates.
    if (is_lost_ && !was_lost)
        loop_.wake_after(around_->token_file.empty() ? around_->client.session_timeout() : 2s);
    // A server signs its own certificate. It checks often, as its clock may have been wrong at the
    // start.
    const bool looks_often = is_lost_ || credentials_.role == HostRole::server;
    if (!is_changing && !is_behind() && !is_awaited())
        co_return loop_.wake_after(looks_often ? looks_often_every : looks_every);
    loop_.wake_after(backoff_.next());
}

bool CertificateKeeper::is_still_lost() const {
    return is_lost_ && around_->client.state() != coord::SessionState::connected;
}

bool CertificateKeeper::needs_certificate() const {
    const auto age = std::chrono::milliseconds(clock_ms_() - issued_ms(credentials_.certificate));
    const bool is_old = age < certificate_begins || age >= certificate_renewed;
    return is_old || is_awaited() || (credentials_.role == HostRole::agent && is_behind());
}

// An agent without a session may learn the reason when it requests a certificate.
bool CertificateKeeper::is_due() const {
    return needs_certificate() || (credentials_.role == HostRole::agent && is_still_lost());
}

coord::Task<void> CertificateKeeper::renew() {
    if (!credentials_.authority.key.empty()) co_return certify_server(around_->member());
    const auto answer = co_await ask_servers();
    if (answer.refusal.empty()) co_return take(answer);
    // Without a server, the certificate is not the problem unless it is old.
    if (answer.is_unlisted || (answer.waits && !needs_certificate())) {
        unrenewed_.clear();
        co_return;
    }
    unrenewed_.raise(fmt::format(
        "certificate not renewed why=\"{}\" help=\"a host that was off for too long must join "
        "again: 'roster invite' on a server, 'roster join TOKEN' here\"",
        answer.refusal));
}

coord::Task<JoinAnswer> CertificateKeeper::ask_servers() {
    ++rounds_;
    const auto own = net::format(net::HostPort{credentials_.address, client_tls_port});
    const auto itself = credentials_.authority.key.empty() ? std::string() : own;
    std::vector<std::string> servers;
    const auto add = [&](const std::string& server) { add_once(servers, server, itself); };
    for (const auto& host : rank_servers(node_, fleet_of(credentials_)))
        add(net::format(net::HostPort{host, client_tls_port}));
    const auto known = servers.size();
    auto best = refuse_host("this host knows no server of the cluster");
    std::size_t foreign = 0;
    for (std::size_t i = 0; i <= servers.size(); ++i) {
        if (i == known && !best.is_unlisted) {
            const auto listed = co_await find_join_ports(io_, around_->listed_servers);
            std::ranges::for_each(listed, add);
        }
        if (i == servers.size()) break;
        auto answer = co_await ask(servers[i]);
        if (around_->on_answer && is_still_lost()) around_->on_answer(answer);
        if (answer.refusal.empty()) {
            revoked_.clear();
            co_return answer;
        }
        if (answer.is_foreign) ++foreign;
        if (!best.is_unlisted) best = std::move(answer);
        if (!is_still_lost() && !needs_certificate()) break;  // The connection is back.
    }
    // No server of a new authority can prove anything to a host that has only the former one.
    if (!best.is_unlisted && 2 * foreign > servers.size()) {
        best.is_unlisted = true;
        best.refusal =
            "this host was revoked, or has missed the change of the cluster's certificate "
            "authority: to bring it back, run 'roster invite' on a server, and 'roster join' here";
    }
    if (best.is_unlisted && around_->client.state() != coord::SessionState::connected)
        revoked_.raise(coord::printable(best.refusal));
    co_return best;
}

coord::Task<JoinAnswer> CertificateKeeper::ask(std::string server) {
    JoinRequest request{{}, node_, make_request(credentials_.key)};
    Proofs proofs;
    if (!around_->token_file.empty()) {
        const auto tokens = read_tokens(around_->token_file).value;
        const auto token = tokens ? tokens->at(rounds_ % tokens->size()) : JoinToken();
        (token.terms.empty() ? request.secret : proofs.secret) = token.secret;
        request.terms = token.terms;
        request.is_sidecar = request.is_from_file = true;
    }
    if (!credentials_.authority.key.empty()) request.secret = no_invitation;  // It signs its own.
    const auto saved = key_of(credentials_.authority.certificate);
    request.saved_authority = saved;
    const auto trusted = unsaved_.empty() ? saved : unsaved_;
    auto answer = co_await request_certificate(io_, server, trusted, std::move(request), proofs);
    if (!answer.refusal.empty()) co_return answer;
    const auto key = key_of(answer.authority);
    if (key.empty() || !is_key_of(answer.certificate, credentials_.key))
        co_return refuse_host(server + " has sent a certificate that is not for this host");
    if (is_behind() && key != current_)
        co_return refuse_host(server + " does not have the new certificate authority yet");
    if (key == saved) confirmed_ = key;
    co_return answer;
}

// Connections use the files. So what cannot be saved is requested again later. Its authority is
// trusted for that, because a server of release 0.4.0 may end the replacement meanwhile.
void CertificateKeeper::take(const JoinAnswer& answer) {
    auto authority = credentials_.authority;
    authority.certificate = answer.authority;
    const bool is_kept = is_saved([&] {
        save_authority(directory_, authority);
        save_certificate(directory_, answer.certificate);
    });
    unsaved_ = is_kept ? "" : key_of(answer.authority);
    if (!is_kept)
        return unrenewed_.raise("certificate not renewed why=\"it cannot be saved\" help=\"make "
                                "room on the disk of the data directory\"");
    credentials_.authority = std::move(authority);
    credentials_.certificate = answer.certificate;
}

}  // namespace agent::authority
