#include "coord/raft/peer_dialler.hpp"

#include "coord/base/backoff.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace coord {

struct PeerDialler::Target {
    Target(boost::asio::io_context& io, std::string where, const Options& options)
        : address(std::move(where)), pause(io), backoff(options.first, options.longest) {}

    const std::string address;
    boost::asio::steady_timer pause;
    Backoff backoff;
    bool due = true;
    bool dropped = false;
};

PeerDialler::PeerDialler(boost::asio::io_context& io, Options options, Calls calls)
    : io_(io), options_(options), calls_(std::move(calls)), random_(options.seed) {}

void PeerDialler::set_addresses(const std::set<std::string>& addresses) {
    for (auto target = targets_.begin(); target != targets_.end();) {
        if (addresses.contains(target->first)) {
            ++target;
            continue;
        }
        target->second->dropped = true;
        target->second->pause.cancel();
        target = targets_.erase(target);
    }
    for (const auto& address : addresses) {
        auto& target = targets_[address];
        if (target) continue;
        target = std::make_shared<Target>(io_, address, options_);
        spawn(io_, "peer dialler", [this, target] { return keep(target); });
    }
}

void PeerDialler::wake(const std::string& address) {
    const auto found = targets_.find(address);
    if (found == targets_.end()) return;
    auto& target = *found->second;
    target.due = true;
    target.backoff.reset();
    target.pause.cancel();
}

void PeerDialler::wake_all() {
    for (const auto& [address, target] : targets_) wake(address);
}

void PeerDialler::stop() { set_addresses({}); }

Task<void> PeerDialler::keep(std::shared_ptr<Target> target) {
    while (!target->dropped) {
        target->due = false;
        if (calls_.is_wanted(target->address)) co_await calls_.dial(target->address);
        if (target->dropped) break;
        if (target->due) continue;
        if (calls_.is_wanted(target->address)) {
            target->pause.expires_after(target->backoff.next_with_jitter(random_));
        } else {
            target->pause.expires_at(std::chrono::steady_clock::time_point::max());
        }
        co_await target->pause.async_wait(use_tuple);
    }
}

}  // namespace coord
