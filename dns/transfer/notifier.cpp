#include "dns/transfer/notifier.hpp"

#include "coord/base/backoff.hpp"
#include "coord/base/loop.hpp"
#include "dns/transfer/transfer_message.hpp"
#include "dns/wire/message.hpp"

#include <boost/asio/buffer.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <optional>
#include <random>
#include <utility>

namespace dns {

namespace {

namespace asio = boost::asio;
using asio::ip::udp;
using Clock = std::chrono::steady_clock;

constexpr std::size_t notify_bytes_max = 1232;
constexpr std::size_t reply_bytes_max = 4096;
constexpr std::uint8_t notify_opcode = 4;

// The notification of one secondary about one zone.
struct Notification {
    std::string soa;      // the newest
    bool pending = true;  // not acknowledged yet
    std::uint16_t id = 0;
    std::string mac;  // of the last message
    std::size_t attempts = 0;
    Clock::time_point last{};
    Clock::time_point next{};
};

struct Secondary {
    Secondary(asio::io_context& io, const NotifyTarget& to)
        : target(to), socket(io, to.endpoint.protocol()) {
        boost::system::error_code ignored;  // The kernel reports the error again when we send.
        socket.connect(target.endpoint, ignored);
    }

    NotifyTarget target;
    udp::socket socket;
    std::map<Labels, Notification> notifications;  // by apex
};

}  // namespace

struct Notifier::State {
    State(asio::io_context& with, NotifierOptions how) : io(with), options(std::move(how)) {
        resending.start_asleep();
        for (const auto& target : options.targets) {
            secondaries.push_back(std::make_unique<Secondary>(io, target));
        }
    }

    [[nodiscard]] std::uint32_t now() const {
        return options.unix_seconds ? options.unix_seconds() : 0;
    }
    void send_due();
    void send(Secondary& secondary, const Labels& apex, Notification& notification);
    void take(Secondary& secondary, Octets reply);
    coord::Task<void> receive(Secondary& secondary, std::shared_ptr<State> alive);

    asio::io_context& io;
    NotifierOptions options;
    std::vector<std::unique_ptr<Secondary>> secondaries;
    std::random_device random;  // for IDs: an attacker who guesses one can fake an acknowledgement
    bool receiving = false;
    bool stopped = false;

    coord::MetricSet metrics;
    coord::MetricFamily notifies{metrics,
                                 "roster_dns_notifies_total",
                                 "NOTIFY messages to secondaries, by result.",
                                 "result"};
    coord::Counter sent{notifies, "sent"};
    coord::Counter unsent{notifies, "unsent"};
    coord::Counter answered{notifies, "answered"};
    coord::Counter refused{notifies, "refused"};
    coord::Counter ignored{notifies, "ignored"};
    coord::Gauge waiting{metrics,
                         "roster_dns_notifies_waiting",
                         "Zones for which a secondary has not answered yet."};
    coord::Loop resending{io, "dns.notify", {}, [this] { send_due(); }};
};

// Sends all notifications that are due and plans the next one.
void Notifier::State::send_due() {
    const auto current = Clock::now();
    for (auto& secondary : secondaries) {
        for (auto& [apex, notification] : secondary->notifications) {
            if (!notification.pending) continue;
            if (notification.next <= current) send(*secondary, apex, notification);
            resending.wake_at(notification.next);
        }
    }
}

// RFC 1996 §3.7: a notification has AA, the question, and the new SOA in the answer section.
void Notifier::State::send(Secondary& secondary, const Labels& apex, Notification& notification) {
    notification.id = static_cast<std::uint16_t>(random());
    TransferMessage message(notification.id, notify_bytes_max);
    message.add_question(apex, rr::soa);
    message.add(apex, {octets(notification.soa)});
    auto bytes = message.finish(header_flag::authoritative | notify_opcode << 11U);
    notification.mac.clear();
    if (secondary.target.key != nullptr) {
        TsigSigner signer(*secondary.target.key);
        signer.sign(bytes, now());
        notification.mac = signer.mac();
    }
    boost::system::error_code error;
    secondary.socket.send(asio::buffer(bytes), 0, error);
    (error ? unsent : sent).add();
    const coord::Backoff backoff(options.interval, options.retry_max);
    notification.last = Clock::now();
    notification.next = notification.last + backoff.after(notification.attempts++);
}

void Notifier::State::take(Secondary& secondary, Octets reply) {
    const auto message = parse_message(reply);
    if (!message || !message->response || message->opcode != notify_opcode ||
        message->questions.size() != 1) {
        return ignored.add();
    }
    const auto found = secondary.notifications.find(fold(message->questions[0].name));
    if (found == secondary.notifications.end() || found->second.id != message->id)
        return ignored.add();
    auto& notification = found->second;
    if (secondary.target.key != nullptr) {
        TsigVerifier verifier(*secondary.target.key, notification.mac);
        if (!verifier.verify(reply, *message, now())) return ignored.add();
    }
    if (!notification.pending) return;
    (message->rcode == 0 ? answered : refused).add();
    if (notification.attempts == 0) return;  // The reply is about the SOA before the newest.
    notification.pending = false;
    waiting.add(-1);
}

coord::Task<void> Notifier::State::receive(Secondary& secondary,
                                           [[maybe_unused]] std::shared_ptr<State> alive) {
    std::array<std::uint8_t, reply_bytes_max> room;
    while (!stopped) {
        const auto into = asio::buffer(room);
        const auto [error, size] = co_await secondary.socket.async_receive(into, coord::use_tuple);
        // An error means that the secondary's port is closed. send_due() retransmits, as it does if
        // there is no reply.
        if (stopped || error == asio::error::operation_aborted) co_return;
        if (!error) take(secondary, Octets(room).first(size));
    }
}

Notifier::Notifier(asio::io_context& io, NotifierOptions options)
    : state_(std::make_shared<State>(io, std::move(options))) {}

Notifier::~Notifier() { stop(); }

void Notifier::notify(const std::vector<Notice>& notices) {
    auto& state = *state_;
    if (state.stopped) return;
    if (!std::exchange(state.receiving, true)) {
        for (auto& secondary : state.secondaries) {
            coord::spawn(state.io, "dns.notify receive", state.receive(*secondary, state_));
        }
    }
    for (auto& secondary : state.secondaries) {
        for (const auto& notice : notices) {
            const auto [at, is_new] = secondary->notifications.try_emplace(notice.apex);
            auto& notification = at->second;
            if (is_new || !std::exchange(notification.pending, true)) state.waiting.add(1);
            notification.soa = notice.soa;
            notification.attempts = 0;
            notification.next = notification.last + state.options.interval;
        }
    }
    state.send_due();
}

void Notifier::stop() {
    state_->stopped = true;
    state_->resending.stop();
    boost::system::error_code ignored;
    for (auto& secondary : state_->secondaries) secondary->socket.close(ignored);
}

std::vector<coord::Metric> Notifier::metrics() const { return state_->metrics.read(); }

}  // namespace dns
