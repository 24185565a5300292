#include "coord/recipe/ensemble_clock.hpp"

#include "coord/base/backoff.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

namespace coord {
namespace {

using std::chrono::milliseconds;

constexpr std::chrono::minutes look_every{10};
// A larger difference may be reported, and it may be the server's clock that is then corrected.
constexpr milliseconds reported_min{4000};
constexpr std::chrono::seconds wrong_look_every{20};
constexpr milliseconds wrong_min{2000};
constexpr std::size_t confirmations = 5;
constexpr auto not_known = std::numeric_limits<std::int64_t>::min();

}  // namespace

struct EnsembleClock::State : std::enable_shared_from_this<State> {
    State(Client& with,
          std::string znode,
          std::function<std::int64_t()> clock,
          std::function<std::chrono::nanoseconds()> boot_clock,
          std::function<void(milliseconds)> listener)
        : client(with),
          path(std::move(znode)),
          own_ms(std::move(clock)),
          since_boot(std::move(boot_clock)),
          timer(client.io()),
          told(std::move(listener)) {}

    [[nodiscard]] std::int64_t since_boot_ms() const { return since_boot() / milliseconds(1); }
    [[nodiscard]] std::int64_t now_ms() const {
        const auto boot = booted_ms.load();
        return boot == not_known ? own_ms() : boot + since_boot_ms();
    }
    [[nodiscard]] milliseconds difference() const {
        const milliseconds by(own_ms() - now_ms());
        return std::chrono::abs(by) < wrong_min ? milliseconds(0) : by;
    }
    [[nodiscard]] milliseconds ahead() const {
        return differing < confirmations ? milliseconds(0) : difference();
    }
    void look();
    void look_after(milliseconds pause);
    void watch_own_clock();
    Task<void> measure();
    void note(std::int64_t written_ms, std::int64_t sent, std::int64_t answered);
    void tell();

    Client& client;
    std::string path;
    std::function<std::int64_t()> own_ms;
    std::function<std::chrono::nanoseconds()> since_boot;
    boost::asio::steady_timer timer;
    std::atomic<std::int64_t> booted_ms{not_known};  // when this machine did, by the core's clock
    std::function<void(milliseconds)> told;
    milliseconds last_told{0};
    milliseconds noticed{0};    // the difference, as of its last change
    std::size_t differing = 0;  // writes in a row that have found a difference
    Backoff pauses{std::chrono::seconds(1), look_every};  // between those
    bool stopped = false;
    Loop watching{client.io(), "own clock", {.every = std::chrono::seconds(1)}, [this] {
                      watch_own_clock();
                  }};
};

void EnsembleClock::State::look() {
    spawn(client.io(), "ensemble clock", [state = shared_from_this()]() -> Task<void> {
        co_await state->measure();
    });
    look_after(look_every);
    if (!watching.is_started()) watching.start();
}

void EnsembleClock::State::look_after(milliseconds pause) {
    timer.expires_after(pause);
    timer.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto state = weak.lock();
        if (!cancelled && state && !state->stopped) state->look();
    });
}

void EnsembleClock::State::watch_own_clock() {
    const auto by = difference();
    if (by == milliseconds(0)) differing = 0;
    tell();
    if (std::chrono::abs(by - noticed) < wrong_min) return;
    noticed = by;
    pauses.reset();
    if (by != milliseconds(0)) look();
}

Task<void> EnsembleClock::State::measure() {
    auto sent = since_boot_ms();
    auto written = co_await client.set_data(path, "");
    if (!written && written.error() == Errc::no_node) {
        static_cast<void>(co_await client.ensure_path(path));
        sent = since_boot_ms();
        written = co_await client.set_data(path, "");
    }
    if (stopped) co_return;
    const bool is_first = booted_ms == not_known;
    if (written)
        note(written->mtime, sent, since_boot_ms());
    else if (is_first && client.state() == SessionState::connected)
        booted_ms = own_ms() - since_boot_ms();
    noticed = difference();
    if (noticed == milliseconds(0)) {
        differing = 0;
        pauses.reset();
    } else if (written) {
        differing += is_first ? confirmations : 1;
        const milliseconds pause = pauses.next();
        look_after(std::chrono::abs(noticed) < reported_min
                       ? pause
                       : std::min<milliseconds>(pause, wrong_look_every));
    }
    tell();
}

// The core has written it between the two. What is known stays if it agrees with that.
void EnsembleClock::State::note(std::int64_t written_ms, std::int64_t sent, std::int64_t answered) {
    const auto earliest = written_ms - answered;
    const auto latest = written_ms - sent;
    const auto known = booted_ms.load();
    if (known >= earliest && known <= latest) return;
    booted_ms = earliest + (latest - earliest) / 2;
}

void EnsembleClock::State::tell() {
    const auto by = ahead();
    if (std::chrono::abs(by - last_told) < wrong_min) return;
    last_told = by;
    if (told) told(by);
}

EnsembleClock::EnsembleClock(Client& client,
                             std::string path,
                             std::function<std::int64_t()> own_ms,
                             std::function<std::chrono::nanoseconds()> since_boot,
                             std::function<void(milliseconds ahead)> told)
    : state_(std::make_shared<State>(
          client, std::move(path), std::move(own_ms), std::move(since_boot), std::move(told))) {}

EnsembleClock::~EnsembleClock() { stop(); }

void EnsembleClock::look() {
    if (!state_->stopped) state_->look();
}

void EnsembleClock::stop() {
    state_->stopped = true;
    state_->timer.cancel();
    state_->watching.stop();
}

std::int64_t EnsembleClock::now_ms() const { return state_->now_ms(); }
bool EnsembleClock::is_known() const { return state_->booted_ms != not_known; }
milliseconds EnsembleClock::ahead() const { return state_->ahead(); }

}  // namespace coord
