#include "agent/cluster/rights/denials.hpp"

#include <cstddef>

namespace agent::rights {
namespace {

constexpr std::chrono::hours log_again_after{1};
constexpr std::size_t logged_max = 1'000;

}  // namespace

bool Denials::is_news(const std::string& line) {
    const auto now = Clock::now();
    const std::lock_guard lock(mutex_);
    if (logged_.size() >= logged_max)
        std::erase_if(logged_, [&](const auto& old) { return now - old.second > log_again_after; });
    if (logged_.size() >= logged_max) return false;
    const auto [known, is_new] = logged_.emplace(line, now);
    if (!is_new && now - known->second < log_again_after) return false;
    known->second = now;
    return true;
}

}  // namespace agent::rights
