#include "agent/status/diagnosis/witness.hpp"

#include "agent/base/host/sockets.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

namespace agent::diagnosis {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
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

// Owns what it uses: the resolver may take longer than the caller waits.
coord::Task<coord::Fallible> open(std::shared_ptr<tcp::socket> socket, net::HostPort to) {
    co_return co_await net::connect(*socket, std::move(to), net::Reach::outsiders);
}

Port judge_connection(const coord::Fallible& opened) {
    if (!opened.failed()) return Port::open;
    switch (opened.code()) {
        case std::errc::connection_refused: return Port::refused;
        case std::errc::network_unreachable:
        case std::errc::host_unreachable:
        case std::errc::timed_out: return Port::silent;
        default: return Port::untried;
    }
}

struct Tried {
    Port port{};
    std::shared_ptr<tcp::socket> socket;  // open if the port is
};

coord::Task<Tried> connect(asio::io_context& io, net::HostPort to) {
    if (to.port == 0 || to.host.empty()) co_return Tried{};
    auto socket = std::make_shared<tcp::socket>(io);
    const auto opened = co_await net::within(io, patience, "witness", open(socket, to));
    const auto port = opened ? judge_connection(*opened) : Port::silent;
    if (port == Port::open) co_return Tried{port, std::move(socket)};
    boost::system::error_code ignored;
    socket->close(ignored);
    co_return Tried{port, {}};
}

coord::Task<void> deliver(std::shared_ptr<coord::Awaited<Port>> to, coord::Task<Port> trying) {
    to->set(co_await std::move(trying));
}

}  // namespace

coord::Task<Port> try_port(asio::io_context& io, net::HostPort to, std::string near) {
    if (is_loopback(to.host) && !is_loopback(near)) co_return Port::untried;
    co_return (co_await connect(io, std::move(to))).port;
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

    State(coord::Client& client, const IllList& all_ill, WitnessOptions given)
        : io(client.io()),
          ill(all_ill),
          options(std::move(given)),
          path(std::string(witnesses_root) + "/" + escape_component(options.node)),
          timer(io),
          write_timer(io),
          review_timer(io),
          writer(
              io, client, {}, [this](const auto&) { return report(); }, [](const auto&) {}) {
        writer.restored(path);
    }

    [[nodiscard]] std::optional<std::string> report() const {
        Report all;
        for (const auto& [patient, look] : looks)
            if (look.saw && all.saw.size() < sightings_max) all.saw.push_back(*look.saw);
        return all.saw.empty() ? std::nullopt : std::optional(encode(all));
    }

    void write_soon() {
        if (std::exchange(is_writing_soon, true)) return;
        write_timer.expires_at(std::max(Clock::now(), written + written_every));
        write_timer.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (cancelled || self->is_stopped) return;
            self->is_writing_soon = false;
            self->written = Clock::now();
            self->writer.changed(self->path);
        });
    }

    void review_soon() {
        if (is_reviewing_soon) return;
        if (Clock::now() >= reviewed + reviewed_every) return review();
        is_reviewing_soon = true;
        review_timer.expires_at(reviewed + reviewed_every);
        review_timer.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (cancelled || self->is_stopped) return;
            self->is_reviewing_soon = false;
            self->review();
        });
    }

    // Begins to look at new patients, and forgets those that are well.
    void review() {
        reviewed = Clock::now();
        std::map<Patient, std::vector<net::HostPort>> wanted;
        for (const auto& [patient, illness] : ill.all()) wanted[patient] = {illness.at};
        for (const auto& host : lost) {
            // Just after its start, an agent may still be listed itself.
            if (host != options.node && !ill.hosts().contains(host))
                wanted[{"", "", host}] = ill.ports_of_lost(host);
        }
        const auto gone =
            std::erase_if(looks, [&](const auto& look) { return !wanted.contains(look.first); });
        if (gone > 0) write_soon();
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
        if (looks.empty() || is_stopped) return;
        const auto now = Clock::now();
        for (auto& [patient, look] : looks) {
            if (running >= looks_max) break;
            if (look.is_running || look.next > now) continue;
            look.last = now;
            look.next = now + examine_every;
            if (!is_mine(patient, look.at)) {
                if (std::exchange(look.saw, std::nullopt)) write_soon();
                continue;
            }
            look.is_running = true;
            ++running;
            coord::spawn(io, "witness", examine(shared_from_this(), patient, look.at));
        }
        timer.expires_after(written_every);
        timer.async_wait([self = shared_from_this()](const auto& cancelled) {
            if (!cancelled) self->look_at_due();
        });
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
        if (look == self->looks.end() || self->is_stopped) co_return;
        look->second.is_running = false;
        if (look->second.saw == saw) co_return;
        look->second.saw = std::move(saw);
        self->write_soon();
    }

    // Tries all ports at once. Any that answers proves that the host is up.
    coord::Task<void> look_there(const std::vector<net::HostPort>& at, Sighting& saw) {
        std::vector<std::shared_ptr<coord::Awaited<Port>>> tries;
        for (const auto& place : at) {
            tries.push_back(std::make_shared<coord::Awaited<Port>>(io));
            coord::spawn(
                io, "witness", deliver(tries.back(), try_port(io, place, options.address)));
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
        const auto tried = co_await connect(io, at);
        if (tried.port == Port::untried) co_return;
        if (tried.port == Port::open) {
            asio::steady_timer moment(io, accepted_within);
            co_await moment.async_wait(coord::use_tuple);
        }
        if (tried.port != Port::refused)
            saw.has_queue = host::waiting_connections(at.port) > 0;
        else if (const auto ports = host::open_ports())
            saw.is_port_unused = !ports->contains(at.port);
        // The service may use UDP. So a closed TCP port counts only if a failed check uses it.
        if (tried.port != Port::open && !saw.has_queue && !saw.is_port_checked) co_return;
        saw.port = tried.port;
        saw.asked = at.port;
    }

    asio::io_context& io;
    const IllList& ill;
    const WitnessOptions options;
    const std::string path;
    std::set<std::string> lost;  // hosts
    std::map<Patient, Look> looks;
    std::size_t running = 0;
    bool is_stopped = false;
    bool is_writing_soon = false;
    bool is_reviewing_soon = false;
    std::optional<std::uint64_t> revision;  // of `ill`; empty: it has not come from the core yet
    Clock::time_point written{};
    Clock::time_point reviewed{};
    asio::steady_timer timer;
    asio::steady_timer write_timer;
    asio::steady_timer review_timer;
    coord::Reconciler writer;
};

Witness::Witness(coord::Client& client, const IllList& ill, WitnessOptions options)
    : state_(std::make_shared<State>(client, ill, std::move(options))) {}
Witness::~Witness() { stop(); }

void Witness::publish(const catalog::Publication& publication) {
    if (!publication.synced || !publication.connected) return;
    const auto revision = state_->ill.revision();
    if (std::exchange(state_->revision, revision) != revision) state_->review_soon();
}

void Witness::publish(const bulletins::Bulletins& bulletins) {
    std::set<std::string> lost;
    for (const auto& host : bulletins.hosts.absent)
        if (host.why == bulletins::Absence::lost) lost.insert(host.node);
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
    state_->is_stopped = true;
    state_->timer.cancel();
    state_->write_timer.cancel();
    state_->review_timer.cancel();
    state_->writer.stop();
}

}  // namespace agent::diagnosis
