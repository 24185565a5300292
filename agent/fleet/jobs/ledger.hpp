#pragma once
// All orders with their turns, what each host offers, and all progress.
//
// Fed by:  Board, with each znode that has changed.
// Read by: Planner, http.
// Thread:  agent; it has no clock.
// Holds:   a turn that cannot be read is `unknown`, so that no host can hold up an order with one.
//          Progress whose znode disappears without a result is `lost`, and is remembered.
// Fails:   put() returns why it skips a znode.

#include "agent/fleet/jobs/order.hpp"
#include "agent/fleet/jobs/progress.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace agent::jobs {

inline constexpr std::size_t progress_max = 20'000;
inline constexpr std::chrono::hours progress_kept{1};  // after its end

template <class T>
struct Stored {
    T value = {};
    std::int32_t version = 0;
    std::int64_t created_ms = 0;  // by the core's clock
    std::int64_t changed_ms = 0;
    std::uint64_t stamp = 0;  // of the ledger, when it took this
};

// An order with its turns.
struct Job {
    std::optional<Stored<Order>> order;  // missing: the turns were read first, or are left over
    std::map<std::string, Stored<Turn>, std::less<>> turns;  // by host
    std::uint64_t stamp = 0;                                 // of its last change

    [[nodiscard]] bool is_running() const {
        return order && order->value.state == OrderState::running;
    }
    // These need the order. Null if the host has no turn in its present step.
    [[nodiscard]] const Stored<Turn>* find_turn(std::string_view host) const;
    [[nodiscard]] TurnState state_of(std::string_view host) const;
};

class Ledger {
public:
    using Jobs = std::map<Number, Job>;
    struct Reported : Stored<Progress> {
        bool is_gone = false;  // its znode
    };

    explicit Ledger(std::uint64_t first_stamp = 1) : stamp_(first_stamp) {}

    // Returns an error message; empty if it has taken the znode.
    std::string put(const coord::CachedZnode& znode);
    void remove(std::string_view path, std::int64_t now_ms);
    // Forgets progress that has been gone for `progress_kept`.
    void forget(std::int64_t now_ms);

    [[nodiscard]] const Jobs& jobs() const { return jobs_; }
    // Null if there is no such order.
    [[nodiscard]] const Job* find(Number number) const;
    // By host. Every host with a folder for turns is there.
    [[nodiscard]] const std::map<std::string, Offers, std::less<>>& offers() const {
        return offers_;
    }
    [[nodiscard]] bool is_offered(std::string_view host, const Order& order) const;
    [[nodiscard]] const std::map<ProgressName, Reported>& progress() const { return progress_; }
    // Grows with each change.
    [[nodiscard]] std::uint64_t stamp() const { return stamp_; }

private:
    template <class T>
    Stored<T> store(T value, const coord::Stat& stat) {
        return {std::move(value), stat.version, stat.ctime, stat.mtime, ++stamp_};
    }
    std::string put_order(Number number, const coord::CachedZnode& znode);
    std::string put_turn(const std::string& host, Number number, const coord::CachedZnode& znode);
    std::string put_progress(const coord::CachedZnode& znode);
    void touch_job_of(const ProgressName& progress);

    Jobs jobs_;
    std::map<std::string, Offers, std::less<>> offers_;
    std::map<ProgressName, Reported> progress_;
    std::uint64_t stamp_;
};

}  // namespace agent::jobs
