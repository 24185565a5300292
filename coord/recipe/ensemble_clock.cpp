#include "coord/recipe/ensemble_clock.hpp"

#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <limits>
#include <utility>

namespace coord {
namespace {

using std::chrono::milliseconds;

constexpr std::chrono::minutes look_every{10};
constexpr milliseconds wrong_min{2000};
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
    [[nodiscard]] milliseconds ahead() const {
        const milliseconds by(own_ms() - now_ms());
        return std::chrono::abs(by) < wrong_min ? milliseconds(0) : by;
    }
    void look();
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
    bool stopped = false;
};

void EnsembleClock::State::look() {
    spawn(client.io(), "ensemble clock", [state = shared_from_this()]() -> Task<void> {
        co_await state->measure();
    });
    timer.expires_after(look_every);
    timer.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto state = weak.lock();
        if (!cancelled && state && !state->stopped) state->look();
    });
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
    if (written)
        note(written->mtime, sent, since_boot_ms());
    else if (booted_ms == not_known && client.state() == SessionState::connected)
        booted_ms = own_ms() - since_boot_ms();
    tell();
}

// The core has written it between the two. What is known stays if it agrees with that.
void EnsembleClock::State::note(std::int64_t written_ms, std::int64_t sent, std::int64_t answered) {
    const auto earliest = written_ms - answered;
    const auto latest = written_ms - sent;
    const auto known = booted_ms.load();
    if (known < earliest || known > latest) booted_ms = earliest + (latest - earliest) / 2;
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
}

std::int64_t EnsembleClock::now_ms() const { return state_->now_ms(); }
bool EnsembleClock::is_known() const { return state_->booted_ms != not_known; }
milliseconds EnsembleClock::ahead() const { return state_->ahead(); }

}  // namespace coord
