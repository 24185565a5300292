#include "tests/coord/simulation/site_server.hpp"

#include "agent/discovery/catalog/remote_tree.hpp"

#include <utility>

namespace coord {
namespace {

using std::chrono_literals::operator""ms;

// The address is a hostname, so no keeper tries its port.
std::string site_instance(const std::string& service, const std::string& id, std::uint64_t port) {
    agent::InstanceRecord record;
    record.service.name = service;
    record.service.id = id;
    record.service.address = "host.invalid";
    record.service.port = static_cast<std::uint16_t>(port);
    record.node = "host";
    record.external = true;
    return encode(record);
}

auto clock_of(SimulatedWorld& world) {
    return [&world] { return 1'000'000 + world.clock.now() / 1ms; };
}

void add_ports(SiteServer::Ports& to, const agent::catalog::Instances& instances) {
    for (const auto& one : instances)
        to[std::string(one.record.service()) + "/" + std::string(one.record.id())] =
            one.record.port();
}

}  // namespace

// ---- the link

Task<std::optional<std::string>> SimulatedSiteLink::read() {
    while (arrived_.empty() && !is_closed) co_await arrival_.async_wait(use_tuple);
    if (is_closed) co_return std::nullopt;
    auto frame = std::move(arrived_.front());
    arrived_.pop_front();
    co_return frame;
}

Task<bool> SimulatedSiteLink::write(std::string frame) {
    insist(frame.size() <= agent::sites::frame_bytes_max, "a frame is too large");
    if (!is_closed) send(std::move(frame));
    co_return !is_closed;
}

void SimulatedSiteLink::close() {
    if (!std::exchange(is_closed, true)) send(std::nullopt);
    arrival_.cancel();
}

void SimulatedSiteLink::send(std::optional<std::string> frame) {
    if (is_cut) return;
    last_arrival_ = std::max(last_arrival_, world_.clock.now() + world_.dice.time(20ms, 60ms));
    world_.clock.at(last_arrival_, [to = other, sent = std::move(frame)] {
        const auto end = to.lock();
        if (!end) return;
        end->arrived_.push_back(sent);
        end->arrival_.cancel();
    });
}

// ---- the server

// Each thinks that it is the master.
SiteServer::SiteServer(SimulatedWorld& world,
                       SimulatedCluster& cluster,
                       ClientNetwork& network,
                       Names names)
    : ClientMachine(world, cluster, network),
      names_(std::move(names)),
      client_(io(), options_in_chroot()),
      exchange_(client_, *prober_, catalog_, {names_.node, clock_of(world)}) {
    exchange_.begin();
}

ClientOptions SiteServer::options_in_chroot() {
    auto options = client_options();
    options.connect += "/" + names_.site;
    return options;
}

void SiteServer::start() {
    client_.on_state(
        [this](SessionState state) { catalog_.set_connected(state == SessionState::connected); });
    catalog_.subscribe_to_all_sites([this](const auto& publication) {
        check(*publication);
        exchange_.publish(publication);
    });
    catalog_.start();
    exchange_.start();
    client_.start();
    spawn(io(), "live", live());
    ClientMachine::start();
}

void SiteServer::finish() {
    exchange_.stop();
    catalog_.stop();
    spawn(io(), "finish", client_.close(std::chrono::seconds(60)));
}

std::shared_ptr<SimulatedSiteLink> SiteServer::open_link() {
    auto link = std::make_shared<SimulatedSiteLink>(world(), io());
    spawn(io(), "link", exchange_.use(names_.other_site, {}, link));
    return link;
}

void SiteServer::check(const agent::catalog::Publication& publication) {
    const bool has_lasting = catalog_.remote().services().contains("lasting");
    insist(has_lasting || !has_lasting_, "a remote instance is gone, though its original exists");
    has_lasting_ = has_lasting;
    if (publication.sites && std::exchange(was_linked_, is_linked()) != is_linked())
        ++world().tally[was_linked_ ? "site linked" : "site stale"];
}

Task<void> SiteServer::live() {
    boost::asio::steady_timer pause(io());
    agent::NodeRecord node;
    node.name = names_.node;
    node.raft_id = "1";
    bool is_founded = false;
    while (!is_over()) {
        pause.expires_after(world().dice.time(1ms, 300ms));
        co_await pause.async_wait(use_tuple);
        if (!is_founded) is_founded = co_await found_site();
        if (!catalog_.find_node(node.name))
            co_await client_.create(
                agent::node_path(node.name), encode(node), CreateMode::ephemeral);
        is_quiet_ = is_founded && !is_changing_;
        if (is_changing_) co_await change_instance();
    }
}

Task<bool> SiteServer::found_site() {
    namespace sites = agent::sites;
    const std::map<std::string, std::string> znodes{
        {sites::site_path(names_.site), encode(sites::SiteRecord{.is_own = true})},
        {sites::site_path(names_.other_site), encode(sites::SiteRecord())},
        {agent::instance_path("lasting", "1", "host"), site_instance("lasting", "1", 80)}};
    for (const auto& [path, content] : znodes) {
        co_await client_.ensure_path(path.substr(0, path.rfind('/')));
        const auto made = co_await client_.create(path, content, CreateMode::persistent);
        if (!made && made.error() != Errc::node_exists) co_return false;
    }
    co_return true;
}

Task<void> SiteServer::change_instance() {
    auto& dice = world().dice;
    const auto service = "service" + std::to_string(dice.below(4));
    const auto id = std::to_string(dice.below(6));
    const auto path = agent::instance_path(service, id, "host");
    const auto content = site_instance(service, id, dice.between(1, 9999));
    if (dice.once_in(3)) {
        co_await client_.remove(path);
        co_return;
    }
    co_await client_.ensure_path(agent::service_path(service));
    const auto made = co_await client_.create(path, content, CreateMode::persistent);
    if (!made) co_await client_.set_data(path, content);
}

SiteServer::Ports SiteServer::exported() const {
    agent::catalog::SavedCatalog all;
    catalog_.save(all);
    Ports ports;
    for (const auto& service : all.services) add_ports(ports, service->instances);
    return ports;
}

SiteServer::Ports SiteServer::remote() const {
    Ports ports;
    for (const auto& [service, parts] : catalog_.remote().services())
        for (const auto& part : parts) add_ports(ports, part.instances);
    return ports;
}

bool SiteServer::is_linked() const {
    const auto sites = catalog_.sites();
    const auto* const site = sites ? sites->find(names_.other_site) : nullptr;
    return site != nullptr && site->record.state == agent::sites::SiteState::linked;
}

}  // namespace coord
