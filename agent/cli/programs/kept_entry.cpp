#include "agent/cli/programs/kept_entry.hpp"

#include <utility>

namespace agent::cli {
namespace {

// No program waits longer for an agent that does not answer.
constexpr std::chrono::seconds reply_patience_max{2};

}  // namespace

KeptEntry::Failure failure_in(const ApiResult& result) {
    const auto* failure = std::get_if<ApiFailure>(&result);
    return failure == nullptr ? std::nullopt : std::optional(*failure);
}

KeptEntry::KeptEntry(boost::asio::io_context& io, const Console& console, Keeping keeping)
    : io_(io),
      console_(console),
      keeping_(std::move(keeping)),
      api_(keeping_.http_addr),
      pause_(io) {}

coord::Task<KeptEntry::Failure> KeptEntry::begin() {
    is_ending_ = false;
    if (auto other = co_await find_other()) co_return other;
    auto failure = co_await create();
    const bool is_refused = failure && failure->status >= 400 && failure->status <= 499;
    if (is_refused) co_return failure;
    warn(failure);
    co_return std::nullopt;
}

void KeptEntry::started() { coord::spawn(io_, "keep entry", keep()); }

coord::Task<void> KeptEntry::keep() {
    while (!is_ending_) {
        auto failure = co_await renew();
        const bool is_missing = failure && failure->code == exit_not_found;
        if (is_missing && !is_ending_) failure = co_await create();
        warn(failure);
        if (!is_ending_) co_await pause(keeping_.renew_every);
    }
}

coord::Task<void> KeptEntry::end() {
    is_ending_ = true;
    pause_.cancel();
    co_await remove();
}

void KeptEntry::say(const std::string& text) const {
    console_.err << "roster " << keeping_.command << ": " << printable(text) << std::endl;
}

coord::Task<void> KeptEntry::pause(std::chrono::milliseconds time) {
    pause_.expires_after(time);
    co_await pause_.async_wait(coord::use_tuple);
}

coord::Task<ApiResult> KeptEntry::get(std::string path) const {
    return api_.get(io_, std::move(path), reply_patience_max);
}

coord::Task<ApiResult> KeptEntry::put(std::string path, std::string body) const {
    return api_.put(io_, std::move(path), std::move(body), reply_patience_max);
}

// Warns once, until it works again.
void KeptEntry::warn(const Failure& failure) {
    if (failure && !is_failing_ && !is_ending_)
        say(keeping_.entry + " is missing for now, retrying: " + failure->message);
    is_failing_ = failure.has_value();
}

}  // namespace agent::cli
