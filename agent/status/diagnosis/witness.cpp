#include "agent/status/diagnosis/witness.hpp"

#include "coord/base/awaited.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

namespace agent::diagnosis {
namespace {

namespace asio = boost::asio;
using Clock = std::chrono::steady_clock;

// For a port. The kernel would repeat a lost packet only after a second.
constexpr std::chrono::milliseconds patience{500};
constexpr std::chrono::milliseconds accepted_within{300};
constexpr std::chrono::seconds examine_every{10};
constexpr std::chrono::seconds written_every{1};
constexpr std::chrono::milliseconds reviewed_every{100};  // at most
constexpr std::size_t looks_max = 32;                     // at a time

bool is_loopback(const std::string& host) {
    boost::system::error_code is_name;
    const auto address = asio::ip::make_address(host, is_name);
    return is_name ? host == "localhost" : address.is_loopback();
}

coord::Task<Port> test_port(host::Prober& prober, net::HostPort to) {
    const host::PortTest test{std::move(to), patience};
    const auto result = co_await prober.test(test);
    switch (result.answer) {
        case host::PortAnswer::untried: break;
        case host::PortAnswer::no_route:
        case host::PortAnswer::silent: co_return Port::silent;
        case host::PortAnswer::refused: co_return Port::refused;
        case host::PortAnswer::open: co_return Port::open;
    }
    co_return Port::untried;
}

coord::Task<void> deliver(std::shared_ptr<coord::Awaited<Port>> to, coord::Task<Port> trying) {
    to->set(co_await std::move(trying));
}

}  // namespace

coord::Task<Port> try_port(host::Prober& prober, net::HostPort to, std::string near) {
    if (is_loopback(to.host) && !is_loopback(near)) co_return Port::untried;
    co_return co_await test_port(prober, std::move(to));
}

struct Witness::State : std::enable_shared_from_this<State> {
    struct Look {
        std::vector<net::HostPort> at;
        std::optional<Sighting> saw;
        bool is_running = false;
        Clock::time_point next{};
        Clock::time_point last{};
        Complaint check;  // about a patient of this host
    };

    State(coord::Client& client,
          const host::Network& its_network,
          host::Prober& its_prober,
          const IllList& all_ill,
          WitnessOptions given)
        : io(client.io()),
          network(its_network),
          prober(its_prober),
          ill(all_ill),
          options(std::move(given)),
          path(std::string(witnesses_root) + "/" + escape_component(options.node)),
          writer(
              io, client, {}, [this](const auto&) { return report(); }, [](const auto&) {}) {
        writer.restored(path);
        for (auto* const loop : {&writing, &looking, &reviewing}) loop->start_asleep();
    }

    [[nodiscard]] std::optional<std::string> report() const {
        Report all;
        for (const auto& [patient, look] : looks)
            if (look.saw && all.saw.size() < sightings_max) all.saw.push_back(*look.saw);
        return all.saw.empty() ? std::nullopt : std::optional(encode(all));
    }

    // Begins to look at new patients, and forgets those that are well.
    void review() {
        std::map<Patient, std::vector<net::HostPort>> wanted;
        for (const auto& [patient, illness] : ill.all()) wanted[patient] = {illness.at};
        for (const auto& host : lost) {
            // Just after its start, an agent may still be listed itself.
            if (host != options.node && !ill.hosts().contains(host))
                wanted[{"", "", host}] = ill.ports_of_lost(host);
        }
        const auto gone =
            std::erase_if(looks, [&](const auto& look) { return !wanted.contains(look.first); });
        if (gone > 0) writing.wake();
        for (auto& [patient, at] : wanted) looks[patient].at = std::move(at);
        // A new complaint outdates the sighting: a process that had ended may run again.
        for (const auto& [patient, illness] : ill.all()) {
            auto& look = looks[patient];
            if (patient.host != options.node || look.check == illness.check) continue;
            look.check = illness.check;
            look.next = std::min(look.next, look.last + written_every);
        }
        look_at_due();
    }

    // Only its own host knows anything of a patient without a port.
    [[nodiscard]] bool is_mine(const Patient& patient, const std::vector<net::HostPort>& at) const {
        if (patient.host == options.node) return true;
        if (at.empty() || at.front().port == 0) return false;
        const auto chosen = choose_witnesses(patient, ill.witnesses());
        return std::find(chosen.begin(), chosen.end(), options.node) != chosen.end();
    }

    void look_at_due() {
        if (looks.empty() || !looking.is_started()) return;
        const auto now = Clock::now();
        for (auto& [patient, look] : looks) {
            if (running >= looks_max) break;
            if (look.is_running || look.next > now) continue;
            look.last = now;
            look.next = now + examine_every;
            if (!is_mine(patient, look.at)) {
                if (std::exchange(look.saw, std::nullopt)) writing.wake();
                continue;
            }
            look.is_running = true;
            ++running;
            coord::spawn(io, "witness", examine(shared_from_this(), patient, look.at));
        }
        looking.wake_after(written_every);
    }

    static coord::Task<void>
    examine(std::shared_ptr<State> self, Patient patient, std::vector<net::HostPort> at) {
        Sighting saw{.service = patient.service, .instance = patient.id, .host = patient.host};
        if (patient.host == self->options.node) {
            co_await self->look_here(patient, at.front(), saw);
            if (self->options.find_tried) saw.tried = self->options.find_tried(patient.id);
        } else {
            co_await self->look_there(at, saw);
        }
        --self->running;
        const auto look = self->looks.find(patient);
        if (look == self->looks.end()) co_return;
        look->second.is_running = false;
        if (look->second.saw == saw) co_return;
        look->second.saw = std::move(saw);
        self->writing.wake();
    }

    // Tries all ports at once. Any that answers proves that the host is up.
    coord::Task<void> look_there(const std::vector<net::HostPort>& at, Sighting& saw) {
        std::vector<std::shared_ptr<coord::Awaited<Port>>> tries;
        for (const auto& place : at) {
            tries.push_back(std::make_shared<coord::Awaited<Port>>(io));
            coord::spawn(
                io, "witness", deliver(tries.back(), try_port(prober, place, options.address)));
        }
        for (std::size_t i = 0; i < at.size(); ++i) {
            const auto tried = co_await tries[i]->wait();
            const auto port = tried.value_or(Port::untried);
            const bool says_more = saw.port == Port::untried || port == Port::open ||
                                   (saw.port == Port::silent && port == Port::refused);
            if (port == Port::untried || !says_more) continue;
            saw.port = port;
            saw.asked = at[i].port;
            if (port == Port::open) co_return;
        }
    }

    coord::Task<void> look_here(const Patient& patient, net::HostPort at, Sighting& saw) {
        if (options.find_full_disk) saw.full_disk = co_await options.find_full_disk();
        if (options.look_at_process && !patient.id.empty())
            options.look_at_process(patient.id, saw);
        const auto port = co_await test_port(prober, at);
        if (port == Port::untried) co_return;
        if (port == Port::open) {
            // The closed connection stays in the port's queue until it is accepted.
            asio::steady_timer moment(io, accepted_within);
            co_await moment.async_wait(coord::use_tuple);
        }
        if (port != Port::refused)
            saw.has_queue = network.waiting_connections(at.port) > 0;
        else if (const auto ports = network.open_ports())
            saw.is_port_unused = !ports->contains(at.port);
        // The service may use UDP. So a closed TCP port counts only if a failed check uses it.
        if (port != Port::open && !saw.has_queue && !saw.is_port_checked) co_return;
        saw.port = port;
        saw.asked = at.port;
    }

    asio::io_context& io;
    const host::Network& network;
    host::Prober& prober;
    const IllList& ill;
    const WitnessOptions options;
    const std::string path;
    std::set<std::string> lost;  // hosts
    std::map<Patient, Look> looks;
    std::size_t running = 0;
    std::optional<std::uint64_t> revision;  // of `ill`; empty: it has not come from the core yet
    coord::Reconciler writer;
    coord::Loop writing{io, "witness", {.pace = written_every}, [this] { writer.changed(path); }};
    coord::Loop looking{io, "witness", {}, [this] { look_at_due(); }};
    coord::Loop reviewing{io, "witness", {.pace = reviewed_every}, [this] { review(); }};
};

Witness::Witness(coord::Client& client,
                 const host::Network& network,
                 host::Prober& prober,
                 const IllList& ill,
                 WitnessOptions options)
    : state_(std::make_shared<State>(client, network, prober, ill, std::move(options))) {}
Witness::~Witness() { stop(); }

void Witness::publish(const catalog::Publication& publication) {
    if (!publication.synced || !publication.connected) return;
    const auto revision = state_->ill.revision();
    if (std::exchange(state_->revision, revision) != revision) state_->reviewing.wake();
}

void Witness::publish(const bulletins::Bulletins& bulletins) {
    std::set<std::string> lost;
    for (const auto& host : bulletins.hosts.absent)
        if (host.why == bulletins::Absence::lost && !host.is_terminated) lost.insert(host.node);
    if (lost == state_->lost) return;
    state_->lost = std::move(lost);
    if (state_->revision) state_->review();
}

void Witness::on_session_state(coord::SessionState state) {
    state_->writer.on_session_state(state);
}

coord::Task<Sighting> Witness::examine(std::string id, net::HostPort at) {
    const auto state = state_;
    const Patient patient{.id = std::move(id)};
    Sighting saw;
    co_await state->look_here(patient, std::move(at), saw);
    co_return saw;
}

void Witness::stop() {
    state_->reviewing.stop();
    state_->looking.stop();
    state_->writing.stop();
    state_->writer.stop();
}

}  // namespace agent::diagnosis
