#include "tests/coord/simulation/client_machine.hpp"

#include "coord/proto/jute.hpp"

#include <algorithm>
#include <array>
#include <iostream>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace coord {
namespace {

using std::chrono_literals::operator""ms;

constexpr SimulatedTime turn_every = 10ms;  // timers are up to this much late

}  // namespace

void insist(bool holds, const char* what) {
    if (!holds) std::cerr << what << '\n';
    demand(holds, what);
}

ClientMachine::ClientMachine(SimulatedWorld& world,
                             SimulatedCluster& cluster,
                             ClientNetwork& network)
    : world_(world), cluster_(cluster), network_(network) {}

ClientMachine::~ClientMachine() {
    if (wire_ >= 0) ::close(wire_);
}

ClientOptions ClientMachine::client_options() {
    ClientOptions options;
    options.connect = "127.0.0.1:1";  // not used, because of `dial`
    options.session_timeout = std::chrono::milliseconds(world_.dice.between(1000, 3000));
    options.dial = [this] { return dial(); };
    return options;
}

void ClientMachine::start() { keep_turning(); }

void ClientMachine::keep_turning() {
    turn();
    if (!is_over()) world_.clock.after(turn_every, [this] { keep_turning(); });
}

// Runs the process until it has nothing more to do now.
void ClientMachine::turn() {
    if (world_.clock.now() < stalled_until_ || std::exchange(is_turning_, true)) return;
    for (std::size_t done = 1; done > 0; pass_on()) {
        deliver();
        io_.restart();
        done = io_.poll();
    }
    is_turning_ = false;
    for (auto* owners : owned_) begin(*owners);  // What has not expired during a stall continues.
}

void ClientMachine::stall(SimulatedTime time) {
    stalled_until_ = std::max(stalled_until_, world_.clock.now() + time);
    for (auto* owners : owned_) owners->running.erase(this);
    stop_reading(time);
}

void ClientMachine::stop_reading(SimulatedTime time) {
    if (link_) link_->unread_until = std::max(link_->unread_until, world_.clock.now() + time);
}

void ClientMachine::begin(Owners& owners) {
    owned_.insert(&owners);
    owners.running.insert(this);
    insist(owners.running.size() <= owners.count_max, owners.violation);
}

void ClientMachine::end(Owners& owners) {
    owned_.erase(&owners);
    owners.running.erase(this);
}

// ---- the connection

int ClientMachine::dial() {
    hang_up();
    std::array<int, 2> ends{};
    const int kind = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    insist(::socketpair(AF_UNIX, kind, 0, ends.data()) == 0, "no sockets");
    wire_ = ends[1];
    sent_.clear();
    arriving_.clear();
    const auto& seats = cluster_.seats();
    auto& seat = *seats.at(world_.dice.below(seats.size()));
    const auto wire = wire_;
    link_ = network_.connect(seat,
                             {[this, wire](const std::string& bytes) {
                                  if (wire != wire_) return;
                                  arriving_ += bytes;
                                  deliver();
                                  turn();
                              },
                              [this, wire] {
                                  if (wire != wire_) return;
                                  hang_up();
                                  turn();
                              }});
    return ends[0];
}

void ClientMachine::deliver() {
    if (wire_ < 0 || arriving_.empty()) return;
    const auto size = ::send(wire_, arriving_.data(), arriving_.size(), MSG_NOSIGNAL);
    if (size > 0) arriving_.erase(0, static_cast<std::size_t>(size));
}

// The network transfers whole frames without their lengths.
void ClientMachine::pass_on() {
    std::array<char, 4096> chunk{};
    while (wire_ >= 0) {
        const auto size = ::read(wire_, chunk.data(), chunk.size());
        if (size < 0) return;
        if (size == 0) return hang_up();
        sent_.append(chunk.data(), static_cast<std::size_t>(size));
        while (sent_.size() >= 4) {
            const auto length = static_cast<std::size_t>(Decoder(sent_).int32());
            if (sent_.size() < 4 + length) break;
            network_.send(link_, sent_.substr(4, length));
            sent_.erase(0, 4 + length);
        }
    }
}

void ClientMachine::hang_up() {
    if (wire_ < 0) return;
    ::close(std::exchange(wire_, -1));
    network_.close(std::exchange(link_, nullptr));
}

void ClientMachine::drop() {
    hang_up();
    turn();
}

void ClientMachine::silence() {
    if (link_) link_->is_silent = true;
}

}  // namespace coord
