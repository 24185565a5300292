// Hosts for fleet_bench.py. Each has a certificate, an address, a session and one instance, and
// sends what an agent with `catalog.follow = "asked"` sends. README.md says what they leave out.
//
// usage: fleet_hosts TOKEN HOSTS PART PARTS SESSION_TIMEOUT_MS
//
// This process has the hosts whose number leaves PART - 1 when it is divided by PARTS. It reads
// commands, one a line, and answers each with its figures: join, follow, restart, figures.

#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/server_choice.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/client/handshake_timeout.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/feed.hpp"
#include "coord/proto/requests.hpp"
#include "tests/bench/arguments.hpp"
#include "tests/bench/fleet_link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <openssl/pem.h>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace {

namespace authority = agent::authority;
namespace bulletins = agent::bulletins;
using Clock = std::chrono::steady_clock;
using coord::Decoder;
using coord::Encoder;
using coord::FeedScope;
using coord::OpCode;
using Verb = coord::FollowRequest::Verb;
using Names = std::vector<std::string>;
using std::chrono::milliseconds;

constexpr std::size_t instances_per_service = 10;
constexpr std::size_t services_followed = 50;
constexpr std::size_t first_number = 1'000'000;  // in the names; the real hosts have smaller ones
constexpr std::size_t at_once = 8;               // hosts that carry out a command
constexpr std::size_t paths_per_read = 128;

struct Feed {
    std::string_view root;
    std::size_t depth = 1;
    FeedScope scope = FeedScope::everything;
};
// A feed's id is its position.
constexpr std::array<Feed, 16> feeds{{{"/services", 2, FeedScope::chosen_and_names},
                                      {"/roster/nodes", 1, FeedScope::chosen},
                                      {"/roster/repairs", 1, FeedScope::chosen},
                                      {"/roster/findings"},
                                      {"/roster/journal"},
                                      {"/roster/drained"},
                                      {"/roster/sites", 2},
                                      {"/roster/failover"},
                                      {"/roster/imported", 2, FeedScope::chosen_and_names},
                                      {"/roster/kv", 1, FeedScope::chosen},
                                      {"/roster/acl"},
                                      {"/roster/consul", 2},
                                      {"/roster/dns"},
                                      {"/roster/drained", 2},
                                      {"/roster/asks"},
                                      {"/roster/splits"}}};
constexpr std::size_t services_feed = 0;
constexpr std::size_t nodes_feed = 1;
constexpr std::size_t repairs_feed = 2;

std::string host_name(std::size_t number) { return fmt::format("host{}", number); }
std::string service_name(std::size_t service) { return fmt::format("service-{:05}", service); }

// Returns the number of the host that an instance's path names; 0 for other paths.
std::uint32_t host_in(std::string_view path) {
    constexpr std::string_view mark = "@host";
    const auto at = path.rfind(mark);
    std::uint32_t number = 0;
    if (at != std::string_view::npos) std::from_chars(&path[at + mark.size()], path.end(), number);
    return number;
}

std::int64_t wall_ms() {
    return std::chrono::system_clock::now().time_since_epoch() / milliseconds(1);
}

// The state that all hosts of the process share.
struct World {
    authority::JoinToken token;
    std::size_t hosts = 0;
    milliseconds timeout{};
    int epoll = ::epoll_create1(0);
    SSL_CTX* tls = ::SSL_CTX_new(::TLS_client_method());
    STACK_OF(X509) * chain = sk_X509_new_null();
    std::string authority_path = {};
    authority::Fleet fleet = {};
    std::map<std::string, coord::Zxid, std::less<>> bulletins_at = {};
    std::minstd_rand random{std::random_device{}()};
    std::uint64_t bytes = 0;  // received
    std::uint64_t connects = 0;
    std::uint64_t expired = 0;

    // Only the first host that gets a bulletin decodes it.
    void take(std::string_view path, std::string_view data, coord::Zxid written_at) {
        constexpr std::string_view folder = "/roster/findings/";
        if (!path.starts_with(folder)) return;
        const auto part = path.substr(folder.size());
        auto& known_at = bulletins_at[std::string(part)];
        if (known_at >= written_at) return;
        known_at = written_at;
        bulletins::Bulletins told;
        bulletins::take(part, data, told);
        if (told.hosts.known != 0) fleet.agents = told.hosts.known;
        if (!told.core.servers.empty()) fleet.servers.clear();
        for (const auto& server : told.core.servers) {
            fleet.servers.push_back({server.address.substr(0, server.address.find(':')),
                                     server.role == bulletins::ServerRole::standby,
                                     server.is_connected && !server.is_late && !server.is_full});
        }
    }
};

class SimulatedAgent {
public:
    SimulatedAgent(World& world, std::size_t index)
        : world_(world),
          index_(index),
          name_(host_name(first_number + index)),
          // Each third of the fleet has a network, so that it can vanish.
          address_(fmt::format("10.{}.{}.{}",
                               128 + index % 3 * 8 + index / 3 / 62'500,
                               index / 3 / 250 % 250,
                               1 + index / 3 % 250)),
          plan_(name_) {}

    void join() {
        key_.reset(::EVP_EC_gen("P-256"));
        connect();
    }

    void follow() {
        follows_others_ = true;
        if (stage_ != Stage::serving) return void(must_read_all_ = true);
        auto added = list_services();
        added.resize(added.size() - 2);
        ask_to_follow(Verb::add, services_feed, added);
        read_services(added);
        go_on();
    }

    // As under systemd, and in an upgrade: the session goes on, and everything is read again.
    void restart() {
        must_read_all_ = true;
        seen_ = last_zxid_ = {};
        untried_.clear();
        connect();
    }

    void on_socket() {
        if (!link_) return;
        const bool is_open = link_->receive([this](auto frame) { return take(frame); });
        is_open ? go_on() : lose();
    }

    void on_time(Clock::time_point now) {
        if (stage_ == Stage::unborn) return;
        if (stage_ == Stage::greeting && !has_tls_ && ::SSL_is_init_finished(link_->tls()) == 1) {
            has_tls_ = true;
            deadline_ = now + coord::HandshakeTimeout::longest(world_.timeout);
        }
        if (now >= deadline_) return link_ ? lose() : connect();
        if (stage_ != Stage::serving || now < look_at_) return;
        if (now >= sent_at_ + world_.timeout / 3) {
            ask(
                OpCode::ping, Reply::ignored, [](auto&) {}, coord::ping_xid);
            if (!link_->flush()) return lose();
        }
        look_at_ = std::min(sent_at_ + world_.timeout / 3, now + milliseconds(1000));
        const auto move = plan_.next(world_.fleet, server_, now);
        is_at_home_ = !move;
        if (move) look_at_ = std::min(look_at_, move->at);
        if (!move || now < move->at || !awaited_.empty()) return;
        plan_.tried();
        untried_ = {move->to, server_};
        connect();
    }

    // It has registered, and has read all that it follows.
    [[nodiscard]] bool is_ready() const {
        return stage_ == Stage::serving && is_registered_ && !must_read_all_ && awaited_.empty();
    }
    [[nodiscard]] bool is_at_home() const { return is_ready() && is_at_home_; }
    [[nodiscard]] std::size_t nodes() const { return nodes_.size(); }

private:
    enum class Stage : std::uint8_t { unborn, waiting, joining, greeting, serving };
    enum class Reply : std::uint8_t { ignored, names, lists, values, missed, node, instance, made };
    struct Awaited {
        Reply reply{};
        Names paths = {};
    };

    // ---- connections

    void connect() {
        link_.reset();
        awaited_.clear();
        to_read_ = to_list_ = new_nodes_ = {};
        plan_.disconnected();
        is_at_home_ = false;
        if (certificate_ && untried_.empty()) untried_ = rank_servers(name_, world_.fleet);
        const auto& inviter = world_.token.address;
        server_ = certificate_ ? untried_.front() : inviter.substr(0, inviter.find(':'));
        if (certificate_) untried_.erase(untried_.begin());
        const auto place = bench::FleetLink::place(server_, authority::client_tls_port);
        link_.emplace(world_.tls, world_.epoll, this, address_, place);
        ++world_.connects;
        certificate_ ? greet() : ask_for_certificate();
    }

    void lose() {
        const bool was_serving = stage_ == Stage::serving;
        const bool was_silent = Clock::now() >= deadline_;
        // Unlike an agent, it does not know whether the server has accepted the connection.
        if (stage_ == Stage::greeting)
            was_silent ? handshake_timeout_.note_timeout() : handshake_timeout_.note_answer();
        link_.reset();
        stage_ = Stage::waiting;
        deadline_ = Clock::now();
        if (was_serving) {
            backoff_.reset();
            untried_ = rank_servers(name_, world_.fleet);
            std::ranges::stable_partition(untried_, [&](auto& each) { return each != server_; });
        }
        if (was_serving || untried_.empty()) deadline_ += backoff_.next_with_jitter(world_.random);
        if (!was_serving || was_silent) return;
        const auto spread = std::min(reconnect_spread(world_.fleet), world_.timeout / 5);
        deadline_ += milliseconds(std::uniform_int_distribution(0L, spread.count())(world_.random));
    }

    bool take(std::string_view frame) {
        world_.bytes += frame.size();
        if (stage_ == Stage::joining) return take_certificate(frame);
        if (stage_ == Stage::greeting) return take_session(frame);
        deadline_ = Clock::now() + world_.timeout * 2 / 3;
        Decoder in(frame);
        const auto header = coord::decode_reply_header(in);
        last_zxid_ = std::max(last_zxid_, header.zxid);
        if (header.xid == coord::changes_xid) take_changes(in);
        if (header.xid == coord::notification_xid) take_event(coord::decode_watcher_event(in));
        if (header.xid <= 0) return true;
        const auto awaited = std::move(awaited_.front());
        awaited_.pop_front();
        take_reply(awaited, coord::Errc{header.error}, in);
        return true;
    }

    // ---- joining

    void ask_for_certificate() {
        stage_ = Stage::joining;
        deadline_ = Clock::now() + std::chrono::seconds(10);
        const auto protocols =
            static_cast<char>(coord::join_protocol.size()) + std::string(coord::join_protocol);
        ::SSL_set_alpn_protos(link_->tls(),
                              reinterpret_cast<const unsigned char*>(protocols.data()),
                              static_cast<unsigned>(protocols.size()));
        const std::unique_ptr<X509_REQ, coord::Freed<::X509_REQ_free>> request(::X509_REQ_new());
        ::X509_REQ_set_pubkey(request.get(), key_.get());
        ::X509_REQ_sign(request.get(), key_.get(), ::EVP_sha256());
        const Bio pem(::BIO_new(::BIO_s_mem()));
        ::PEM_write_bio_X509_REQ(pem.get(), request.get());
        char* text = nullptr;
        const auto size = static_cast<std::size_t>(::BIO_get_mem_data(pem.get(), &text));
        const auto json = encode(authority::JoinRequest{world_.token.secret, name_, {text, size}});
        link_->add([&](Encoder& out) {
            for (const char each : json) out.octet(static_cast<std::uint8_t>(each));
        });
    }

    // The connection ends in any case.
    bool take_certificate(std::string_view json) {
        const auto answer = authority::decode_join_answer(json).value.value();
        if (answer.waits) return false;
        if (!answer.refusal.empty()) throw std::runtime_error(name_ + ": " + answer.refusal);
        const Bio pem(::BIO_new_mem_buf(answer.certificate.c_str(), -1));
        certificate_.reset(::PEM_read_bio_X509(pem.get(), nullptr, nullptr, nullptr));
        if (!world_.authority_path.empty()) return false;
        auto* const chain = ::PEM_read_bio_X509(pem.get(), nullptr, nullptr, nullptr);
        sk_X509_push(world_.chain, chain);
        world_.authority_path =
            "/roster/authority/" + authority::cluster_of(answer.authority) + "/current";
        for (const auto& server : answer.servers)
            world_.fleet.servers.push_back(
                {server, std::ranges::count(answer.standbys, server) > 0});
        return false;
    }

    // ---- the session

    void greet() {
        stage_ = Stage::greeting;
        has_tls_ = false;
        deadline_ = Clock::now() + handshake_timeout_.get(world_.timeout, 5);
        ::SSL_use_cert_and_key(link_->tls(), certificate_.get(), key_.get(), world_.chain, 1);
        link_->add([&](Encoder& out) {
            coord::ConnectRequest{last_zxid_,
                                  static_cast<std::int32_t>(world_.timeout.count()),
                                  session_,
                                  {password_.data(), password_.size()},
                                  false,
                                  true}
                .encode(out);
        });
    }

    bool take_session(std::string_view frame) {
        const auto response = coord::ConnectResponse::decode(frame).value();
        if (response.timeout_ms <= 0) {
            ++world_.expired;
            session_ = {};
            is_registered_ = false;
            untried_.clear();
            return false;
        }
        handshake_timeout_.note_answer();
        session_ = response.session;
        password_ = response.password;
        stage_ = Stage::serving;
        deadline_ = Clock::now() + world_.timeout * 2 / 3;
        look_at_ = {};
        ask(OpCode::set_data, Reply::ignored, [](Encoder& out) {
            coord::SetDataRequest{"/roster/clock", ""}.encode(out);
        });
        look(OpCode::get_data, "/zookeeper/config", true);
        look(OpCode::get_data, world_.authority_path, true);
        look(OpCode::get_data, "/roster/repairs/" + name_);
        look(OpCode::exists, "/roster/clock/" + name_, true);
        look(OpCode::exists, "/roster/namesakes/0@" + name_);
        if (must_read_all_ || !is_registered_) start();
        for (std::size_t feed = 0; feed < feeds.size(); ++feed) open(feed);
        return true;
    }

    void start() {
        look(OpCode::get_data, "/roster/turns/" + name_);
        look(OpCode::get_children2, "/roster/progress");
        look(OpCode::get_children2, "/roster/imports");
        for (const auto* root : {"/roster/sinks/", "/roster/witnesses/"}) {
            ask(OpCode::remove, Reply::ignored, [&](Encoder& out) {
                coord::RemoveRequest{root + name_}.encode(out);
            });
        }
        is_registered_ = false;
        look(OpCode::get_data, "/roster/nodes/" + name_, false, Reply::node);
    }

    // ---- registering

    [[nodiscard]] std::string own_service() const {
        return service_name(index_ / instances_per_service);
    }
    [[nodiscard]] std::string instance_path() const {
        return fmt::format("/services/{0}/{0}@{1}", own_service(), name_);
    }

    void
    create(const std::string& path, const std::string& data, coord::CreateMode mode, Reply reply) {
        const auto op = is_ephemeral(mode) ? OpCode::create2 : OpCode::create_container;
        ask(op, reply, [&](Encoder& out) {
            coord::CreateRequest{
                path, data, coord::open_acl_unsafe, static_cast<std::int32_t>(mode)}
                .encode(out, op);
        });
    }

    void create_node() {
        const auto record =
            fmt::format(R"({{"id":"00000000-0000-4000-8000-{:012}","name":"{}","address":"{}",)"
                        R"("datacenter":"dc1","version":"0.5.0","followsAsked":true}})",
                        index_,
                        name_,
                        address_);
        create("/roster/nodes/" + name_, record, coord::CreateMode::ephemeral, Reply::ignored);
    }

    void create_instance() {
        const auto record = fmt::format(
            R"({{"id":"{0}@{1}","name":"{0}","port":80,"node":"{1}","nodeAddress":"{2}",)"
            R"("datacenter":"dc1","registrationTimeUTC":{3},"address":"{2}","sslPort":null,)"
            R"("payload":null,"serviceType":"DYNAMIC","uriSpec":null,"enabled":true,)"
            R"("serviceId":"{0}"}})",
            own_service(),
            name_,
            address_,
            wall_ms());
        create("/services/" + own_service(), "", coord::CreateMode::container, Reply::ignored);
        create(instance_path(), record, coord::CreateMode::ephemeral, Reply::made);
    }

    // ---- following

    // The last two are its own service and that of the servers.
    [[nodiscard]] Names list_services() const {
        const auto all = (world_.hosts + instances_per_service - 1) / instances_per_service;
        std::set<std::size_t> chosen{index_ / instances_per_service};
        std::mt19937 random(index_);
        while (follows_others_ && chosen.size() < std::min(all, services_followed))
            chosen.insert(random() % all);
        chosen.erase(index_ / instances_per_service);
        Names names;
        for (const auto service : chosen) names.push_back(service_name(service));
        names.insert(names.end(), {own_service(), "consul"});
        return names;
    }

    [[nodiscard]] Names list_chosen(std::size_t feed) const {
        if (feed == services_feed) return list_services();
        Names names;
        if (feed == repairs_feed) names.push_back(name_);
        if (feed == nodes_feed)
            for (const auto number : nodes_) names.push_back(host_name(number));
        return names;
    }

    void open(std::size_t feed) {
        if (!must_read_all_) look(OpCode::exists, std::string(feeds.at(feed).root));
        ask_to_follow(Verb::open, feed, list_chosen(feed));
        must_read_all_ ? read_all(feed) : ask_to_follow(Verb::resume, feed, {});
    }

    void read_all(std::size_t feed) {
        const auto& [root, depth, scope] = feeds.at(feed);
        if (scope == FeedScope::everything)
            return look(OpCode::get_children2, std::string(root), false, Reply::names);
        look(OpCode::exists, std::string(root));
        if (scope == FeedScope::chosen_and_names)
            read(OpCode::get_children, {std::string(root)}, Reply::ignored);
        if (feed == services_feed) return read_services(list_services());
        for (const auto& child : list_chosen(feed))
            to_read_.push_back(fmt::format("{}/{}", root, child));
    }

    void read_services(const Names& services) {
        for (const auto& service : services) {
            to_read_.push_back("/services/" + service);
            to_list_.push_back("/services/" + service);
        }
    }

    // It follows the nodes of the instances that it knows.
    void note_instance(std::string_view path, bool exists) {
        const auto number = host_in(path);
        const auto at = std::ranges::lower_bound(nodes_, number);
        if (number == 0 || exists == (at != nodes_.end() && *at == number)) return;
        if (exists) {
            nodes_.insert(at, number);
            return new_nodes_.push_back(host_name(number));
        }
        nodes_.erase(at);
        ask_to_follow(Verb::drop, nodes_feed, {host_name(number)});
    }

    void take_changes(Decoder& in) {
        using Kind = coord::FeedChange::Kind;
        for (const auto& [feed, change] : coord::decode_feed_records(in)) {
            const auto id = static_cast<std::size_t>(feed);
            if (change.kind == Kind::gap) ask_to_follow(Verb::resume, id, {});
            if (change.kind == Kind::put) world_.take(change.path, change.data, change.stat.mzxid);
            if (id == services_feed) note_instance(change.path, change.kind == Kind::put);
        }
    }

    void take_event(const coord::WatcherEvent& event) {
        const bool asks_for_time = event.path.starts_with("/roster/clock/");
        if (asks_for_time && event.type != coord::EventType::node_deleted) {
            ask(OpCode::set_data, Reply::ignored, [&](Encoder& out) {
                coord::SetDataRequest{event.path, std::to_string(wall_ms())}.encode(out);
            });
        }
        look(asks_for_time ? OpCode::exists : OpCode::get_data, event.path, true);
    }

    void take_reply(const Awaited& awaited, coord::Errc error, Decoder& in) {
        const bool is_missing = error == coord::Errc::no_node;
        if (error == coord::Errc::throttled_op || error == coord::Errc::no_auth)
            throw std::runtime_error(name_ + ": " + make_error_code(error).message());
        switch (awaited.reply) {
            case Reply::ignored: return;
            case Reply::names: return take_names(awaited.paths.front(), in);
            case Reply::lists:
            case Reply::values: return take_results(awaited.paths, in);
            case Reply::missed: return take_missed(std::stoul(awaited.paths.front()), in);
            case Reply::node:
                if (is_missing) create_node();
                return look(OpCode::get_data, instance_path(), false, Reply::instance);
            case Reply::instance:
            case Reply::made:
                is_registered_ = error == coord::Errc::ok;
                if (is_missing) create_instance();
        }
    }

    void take_names(const std::string& parent, Decoder& in) {
        for (const auto name : in.strings()) to_read_.push_back(fmt::format("{}/{}", parent, name));
    }

    void take_results(const Names& paths, Decoder& in) {
        for (const auto& path : paths) {
            const auto op = coord::MultiHeader::decode(in).op;
            if (op == OpCode::get_children) {
                take_names(path, in);
                continue;
            }
            if (op == OpCode::get_data) {
                const auto data = in.buffer().value_or("");
                world_.take(path, data, in.stat().mzxid);
            } else {
                in.int32();
            }
            if (!in.failed()) note_instance(path, op == OpCode::get_data);
        }
    }

    void take_missed(std::size_t feed, Decoder& in) {
        if (in.rest().empty()) return read_all(feed);
        const auto missed = coord::MissedChanges::decode(in);
        for (const auto& change : missed.changes) to_read_.push_back(change.path);
        if (!missed.is_all) read_all(feed);
    }

    // Sends the requests that the responses have led to.
    void go_on() {
        if (!new_nodes_.empty()) ask_to_follow(Verb::add, nodes_feed, new_nodes_);
        for (const auto& node : std::exchange(new_nodes_, {}))
            to_read_.push_back("/roster/nodes/" + node);
        read(OpCode::get_data, std::exchange(to_read_, {}), Reply::values);
        read(OpCode::get_children, std::exchange(to_list_, {}), Reply::lists);
        if (stage_ == Stage::serving && awaited_.empty()) {
            must_read_all_ = false;
            seen_ = last_zxid_;
        }
        if (!link_->flush()) lose();
    }

    // ---- requests

    template <class Write>
    void ask(OpCode op, Reply reply, Write write, std::int32_t xid = 1) {
        link_->add([&](Encoder& out) {
            encode(out, coord::RequestHeader{xid, op});
            write(out);
        });
        if (xid > 0) awaited_.push_back({reply});
        sent_at_ = Clock::now();
    }

    void look(OpCode op, std::string path, bool watches = false, Reply reply = Reply::ignored) {
        ask(op, reply, [&](Encoder& out) { coord::ReadRequest{path, watches}.encode(out); });
        awaited_.back().paths.push_back(std::move(path));
    }

    void read(OpCode op, Names paths, Reply reply) {
        for (auto first = paths.begin(); first != paths.end();) {
            const auto end = first + std::min<std::ptrdiff_t>(paths_per_read, paths.end() - first);
            ask(OpCode::multi_read, reply, [&](Encoder& out) {
                for (auto path = first; path != end; ++path) {
                    coord::MultiHeader{op, false}.encode(out);
                    coord::ReadRequest{*path}.encode(out);
                }
                coord::MultiHeader{}.encode(out);
            });
            awaited_.back().paths.assign(std::move_iterator(first), std::move_iterator(end));
            first = end;
        }
    }

    void ask_to_follow(Verb verb, std::size_t feed, const Names& children) {
        const auto& [root, depth, scope] = feeds.at(feed);
        const coord::FollowRequest request{verb,
                                           static_cast<coord::FeedId>(feed),
                                           root,
                                           depth,
                                           scope,
                                           {children.begin(), children.end()},
                                           seen_};
        ask(OpCode::follow, Reply::ignored, [&](Encoder& out) { request.encode(out); });
        if (verb == Verb::resume) awaited_.back() = {Reply::missed, {std::to_string(feed)}};
    }

    using Bio = std::unique_ptr<BIO, coord::Freed<::BIO_free_all>>;

    World& world_;
    const std::size_t index_;
    const std::string name_;
    const std::string address_;
    std::unique_ptr<EVP_PKEY, coord::Freed<::EVP_PKEY_free>> key_;
    std::unique_ptr<X509, coord::Freed<::X509_free>> certificate_;

    Stage stage_ = Stage::unborn;
    std::optional<bench::FleetLink> link_;
    std::string server_;
    Names untried_;  // servers
    authority::MovePlan plan_;
    coord::Backoff backoff_{milliseconds(10), milliseconds(1000)};
    coord::HandshakeTimeout handshake_timeout_;
    Clock::time_point deadline_;  // for the server to say something; without one, to connect
    Clock::time_point sent_at_;
    Clock::time_point look_at_;  // whether to ping, or to move

    coord::SessionId session_{};
    coord::Password password_{};
    coord::Zxid last_zxid_{};
    coord::Zxid seen_{};  // it has all changes up to this one
    std::deque<Awaited> awaited_;
    Names to_read_;
    Names to_list_;
    Names new_nodes_;
    std::vector<std::uint32_t> nodes_;  // in order
    bool is_registered_ = false;
    bool must_read_all_ = true;
    bool follows_others_ = false;
    bool has_tls_ = false;
    bool is_at_home_ = false;
};

// Lets the hosts carry out a command, a few at a time.
class Hosts {
public:
    Hosts(World& world, std::size_t part, std::size_t parts) : world_(world) {
        for (auto index = part; index < world.hosts; index += parts)
            all_.emplace_back(world, index);
        next_ = all_.size();
        epoll_event input{EPOLLIN, {.ptr = nullptr}};
        ::epoll_ctl(world.epoll, EPOLL_CTL_ADD, STDIN_FILENO, &input);
    }

    // Returns false at the end of the input.
    bool turn() {
        constexpr milliseconds tick{20};
        std::array<epoll_event, 64> events{};
        const int count = ::epoll_wait(world_.epoll, events.data(), events.size(), tick.count());
        for (int i = 0; i < count; ++i) {
            auto* const host = events.at(static_cast<std::size_t>(i)).data.ptr;
            if (host != nullptr) static_cast<SimulatedAgent*>(host)->on_socket();
            if (host == nullptr && !take_command()) return false;
        }
        std::erase_if(busy_, [](const auto* host) { return host->is_ready(); });
        while (busy_.size() < at_once && next_ < all_.size())
            (busy_.emplace_back(&all_[next_++])->*command_)();
        if (const auto now = Clock::now(); now >= ticked_at_ + tick) {
            ticked_at_ = now;
            for (auto& host : all_) host.on_time(now);
        }
        return true;
    }

private:
    bool take_command() {
        std::string line;
        if (!std::getline(std::cin, line)) return false;
        if (line != "figures") next_ = 0;
        if (line == "join") command_ = &SimulatedAgent::join;
        if (line == "follow") command_ = &SimulatedAgent::follow;
        if (line == "restart") command_ = &SimulatedAgent::restart;
        std::size_t nodes = 0;
        for (const auto& host : all_) nodes += host.nodes();
        std::cout << fmt::format(R"({{"busy":{},"ready":{},"at_home":{},"nodes":{},"connects":{},)"
                                 R"("expired":{},"bytes":{}}})",
                                 all_.size() - next_ + busy_.size(),
                                 std::ranges::count_if(all_, &SimulatedAgent::is_ready),
                                 std::ranges::count_if(all_, &SimulatedAgent::is_at_home),
                                 nodes,
                                 world_.connects,
                                 world_.expired,
                                 world_.bytes)
                  << '\n'
                  << std::flush;
        return true;
    }

    World& world_;
    std::deque<SimulatedAgent> all_;
    std::vector<SimulatedAgent*> busy_;
    std::size_t next_ = 0;
    void (SimulatedAgent::*command_)() = nullptr;
    Clock::time_point ticked_at_;
};

}  // namespace

int main(int count, char** arguments) try {
    const Names given(arguments + 1, arguments + count);
    if (given.size() != 5)
        throw std::runtime_error("usage: fleet_hosts TOKEN HOSTS PART PARTS SESSION_TIMEOUT_MS");
    static_cast<void>(std::signal(SIGPIPE, SIG_IGN));
    static World world{authority::parse_token(given[0]).value(),
                       bench::parse<std::size_t>(given[1]),
                       milliseconds(bench::parse<int>(given[4]))};
    // OpenSSL's first choice by default. A machine may prefer curves that take ten times as long.
    int group = NID_X25519;
    ::SSL_CTX_set1_groups(world.tls, &group, 1);
    ::SSL_CTX_set_read_ahead(world.tls, 1);
    ::SSL_CTX_set_mode(world.tls,
                       SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                           SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_NO_AUTO_CHAIN);
    Hosts hosts(
        world, bench::parse<std::size_t>(given[2]) - 1, bench::parse<std::size_t>(given[3]));
    while (hosts.turn()) {
    }
    return 0;
} catch (const std::exception& failure) {
    std::cerr << "fleet_hosts: " << failure.what() << '\n';
    return 1;
}
