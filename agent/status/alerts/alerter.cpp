#include "agent/status/alerts/alerter.hpp"

#include "agent/status/alerts/open_alerts.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace agent::alerts {

struct Alerter::State : std::enable_shared_from_this<State> {
    State(boost::asio::io_context& io,
          bulletins::BulletinStore& store,
          Alerts& its_alerts,
          AlerterOptions given)
        : bulletins(store), alerts(its_alerts), options(std::move(given)), timer(io) {}

    // Reviews take a fifth of the thread's time at most, however many problems there are.
    void review_later(std::chrono::steady_clock::duration spent = {}) {
        constexpr int rest = 4;
        timer.expires_after(
            std::max<std::chrono::steady_clock::duration>(options.pause, rest * spent));
        timer.async_wait([weak = weak_from_this()](const auto& cancelled) {
            const auto self = weak.lock();
            if (!self || cancelled || self->fence == 0) return;
            const auto begun = std::chrono::steady_clock::now();
            self->review();
            self->review_later(std::chrono::steady_clock::now() - begun);
        });
    }

    void review() {
        if (!alerts.is_on() || !earlier_findings) return;
        const auto overview = options.look();
        if (!overview.core.is_reachable) return;
        const Moment at{options.now(), options.clock_ms()};
        if (open_fence != fence) take_over(overview, at);
        open->review(overview, alerts.after(), at);
        tell();
    }

    // If no other master has written since, this agent may know more than its last bulletin.
    void take_over(const overview::Overview& overview, Moment at) {
        const auto& last = bulletins.now().alerts;
        published = last.alerts;
        const auto known = open && last.fence <= open_fence ? open->all() : last.alerts;
        open.emplace(known, *earlier_findings, overview, at);
        earlier_findings->clear();
        open_fence = fence;
    }

    void tell() {
        if (open_fence != fence) return;
        if (auto all = open->all(); all != published) {
            published = all;
            bulletins.put(bulletins::AlertsBulletin{.alerts = std::move(all)});
        }
        for (const auto& alert : open->untold()) {
            alerts.tell(alert, [weak = weak_from_this(), alert] {
                const auto self = weak.lock();
                if (!self || !self->open) return;
                self->open->told(alert);
                self->tell();
            });
        }
    }

    bulletins::BulletinStore& bulletins;
    Alerts& alerts;
    const AlerterOptions options;
    std::int64_t fence = 0;  // 0: this agent is not the master
    // Of the last other master; empty: the bulletins have not been read.
    std::optional<std::vector<bulletins::Finding>> earlier_findings;
    std::optional<OpenAlerts> open;
    std::int64_t open_fence = 0;  // under which this agent has last reviewed them
    std::vector<bulletins::Alert> published;
    boost::asio::steady_timer timer;
};

Alerter::Alerter(boost::asio::io_context& io,
                 bulletins::BulletinStore& bulletins,
                 Alerts& alerts,
                 AlerterOptions options)
    : state_(std::make_shared<State>(io, bulletins, alerts, std::move(options))) {}
Alerter::~Alerter() { end(); }

void Alerter::begin(coord::Zxid fence) {
    state_->fence = static_cast<std::int64_t>(fence);
    state_->review_later();
}

void Alerter::end() {
    state_->fence = 0;
    state_->timer.cancel();
}

// Investigation may replace the findings before the first review.
void Alerter::publish(const bulletins::Bulletins& bulletins) {
    if (!state_->earlier_findings || bulletins.ill.fence != state_->fence)
        state_->earlier_findings = bulletins.ill.findings;
}

}  // namespace agent::alerts
