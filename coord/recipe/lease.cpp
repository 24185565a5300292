#include "coord/recipe/lease.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <utility>

namespace coord {
namespace {

using Clock = std::chrono::steady_clock;

// How old the last proof may be, in percent of the session timeout: to begin a lease, and to count
// a resumed session as a proof.
constexpr int begin_percent = 60;
constexpr int resumed_percent = 90;

// Requests per session timeout: of the owner, and of a client that waits.
constexpr int owner_requests = 12;
constexpr int waiter_requests = 4;

constexpr int silences_per_timeout = 5;  // we leave a server that does not answer for a fifth of it

bool confirms(SignsOfLife::Request sync,
              SignsOfLife::Request earlier,
              std::chrono::milliseconds session_timeout) {
    return earlier.sent <= sync.sent - session_timeout / 4 &&
           earlier.answered <= sync.answered - session_timeout / 8;
}

}  // namespace

// Of the requests that a `sync` can confirm, only the latest matters, so older ones are dropped.
void SignsOfLife::heard(Request request, std::chrono::milliseconds session_timeout) {
    requests_.push_back(request);
    while (requests_.size() > 1 && confirms(request, requests_[1], session_timeout))
        requests_.pop_front();
}

void SignsOfLife::confirmed(Request request, std::chrono::milliseconds session_timeout) {
    heard(request, session_timeout);
    if (confirms(request, requests_.front(), session_timeout)) opened(requests_.front().sent);
}

struct Lease::State : std::enable_shared_from_this<Lease::State> {
    explicit State(Client& owner)
        : client(owner), pace(owner.io()), silence(owner.io()), wakeup(owner.io()) {
        if (client.state() == SessionState::connected) signs.opened(client.attached_after());
    }

    void start() {
        client.on_state([weak = weak_from_this()](SessionState state) {
            if (const auto self = weak.lock()) self->changed(state);
        });
        client.on_event([weak = weak_from_this()](const WatcherEvent& event) {
            const auto self = weak.lock();
            if (!self || event.path != self->path || event.type != EventType::node_deleted) return;
            self->end();
        });
    }

    void changed(SessionState state) {
        if (state == SessionState::connected) {
            // After 90 percent, the leader may have decided to end the session before it heard from
            // us.
            const bool is_in_time = !signs.last_proof() || Clock::now() < end_of(resumed_percent);
            if (is_in_time) signs.opened(client.attached_after());
        } else if (state == SessionState::expired) {
            signs = {};
            end();
        } else if (state == SessionState::closed) {
            end();
        }
    }

    void end() {
        path.clear();
        is_wanted = false;
        pace.cancel();
        wakeup.cancel();
    }

    void start_requests() {
        is_wanted = true;
        if (is_running) return;
        is_running = true;
        spawn(client.io(), "lease", send_requests(shared_from_this()));
    }

    // The requests do not wait for each other: with slow disks, a `sync` takes seconds.
    static Task<void> send_requests(std::shared_ptr<State> self) {
        while (self->is_wanted) {
            const bool owns = !self->path.empty();
            if (self->in_flight < owner_requests)
                spawn(self->client.io(), "lease", prove(self, owns));
            const Clock::duration timeout = self->client.session_timeout();
            self->pace.expires_after(timeout / (owns ? owner_requests : waiter_requests));
            co_await self->pace.async_wait(use_tuple);
        }
        self->is_running = false;
    }

    // A waiting client sends only reads, which cost the leader nothing.
    static Task<void> prove(std::shared_ptr<State> self, bool owns) {
        if (!self->is_wanted) co_return;
        const auto sent = Clock::now();
        const auto session = self->client.session().id;
        if (owns && self->syncs++ == 0) self->leave_silent_server();
        ++self->in_flight;
        const bool is_answered = co_await self->send_request(owns);
        --self->in_flight;
        if (owns && --self->syncs == 0) self->silence.cancel();
        if (!self->is_wanted || !is_answered || session != self->client.session().id) co_return;
        if (owns)
            self->signs.confirmed({sent, Clock::now()}, self->client.session_timeout());
        else
            self->signs.heard({sent, Clock::now()}, self->client.session_timeout());
        self->wakeup.cancel();
    }

    // Makes the client change servers if this one does not answer.
    void leave_silent_server() {
        const auto timeout = client.session_timeout() / silences_per_timeout;
        silence.expires_after(timeout);
        silence.async_wait([weak = weak_from_this(), timeout](const Error& answered) {
            const auto self = weak.lock();
            if (!self || answered || !self->is_wanted) return;
            self->client.leave_if_silent(timeout);
            self->leave_silent_server();
        });
    }

    Task<bool> send_request(bool owns) {
        if (owns) {
            const auto synced = co_await client.sync("/");
            co_return synced.has_value();
        }
        const auto found = co_await client.exists("/");
        co_return found.has_value();
    }

    // The time when `percent` of the timeout will have passed since the last proof.
    [[nodiscard]] Clock::time_point end_of(int percent) const {
        const auto proof = signs.last_proof();
        return proof ? *proof + client.session_timeout() * percent / 100 : Clock::time_point::min();
    }

    Task<void> wait_until(Clock::time_point time) {
        wakeup.expires_at(time);
        co_await wakeup.async_wait(use_tuple);
    }

    Client& client;
    std::string path;  // empty if there is no znode, or it is gone
    std::uint64_t term = 0;
    SignsOfLife signs;
    boost::asio::steady_timer pace;     // until the next request
    boost::asio::steady_timer silence;  // since the last request without a reply
    boost::asio::steady_timer wakeup;   // cancelled when something has changed
    int in_flight = 0;
    int syncs = 0;  // among those
    bool is_wanted = false;
    bool is_running = false;  // send_requests()
};

Lease::Lease(Client& client) : state_(std::make_shared<State>(client)) { state_->start(); }

Lease::~Lease() { state_->end(); }

void Lease::prepare() { state_->start_requests(); }

Task<bool> Lease::begin(std::string path) {
    const auto state = state_;
    ++state->term;
    state->wakeup.cancel();
    state->path = path;
    state->pace.cancel();
    state->start_requests();
    while (!state->path.empty()) {
        const auto found = co_await state->client.exists(path, true);
        if (found) break;
        if (found.error() != Errc::connection_loss) state->end();
    }
    while (!state->path.empty() && Clock::now() >= state->end_of(begin_percent))
        co_await state->wait_until(Clock::time_point::max());
    co_return !state->path.empty();
}

Task<void> Lease::runs_out(int percent) {
    const auto state = state_;
    const auto term = state->term;
    while (term == state->term && !state->path.empty() && Clock::now() < state->end_of(percent))
        co_await state->wait_until(state->end_of(percent));
}

Clock::time_point Lease::runs_out_at(int percent) const {
    return state_->path.empty() ? Clock::time_point::min() : state_->end_of(percent);
}

void Lease::end() { state_->end(); }

}  // namespace coord
