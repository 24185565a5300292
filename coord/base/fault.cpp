#include "coord/base/fault.hpp"

#include "coord/base/log.hpp"

namespace coord {

void Fault::raise(const std::string& text, std::optional<std::chrono::seconds> lasts) {
    const auto until = lasts ? std::chrono::steady_clock::now() + *lasts : Reporter::Time::max();
    if (!reporter_->put(this, {name_, severity_, text, scope_}, until)) return;
    const auto level = severity_ == Severity::notice ? spdlog::level::warn : spdlog::level::err;
    logger(log_).log(level, "{}", text);
}

}  // namespace coord
