#include "agent/cli/programs/key_environment.hpp"

#include "agent/cli/reply.hpp"
#include "agent/cli/stored_keys.hpp"

#include <algorithm>
#include <cctype>
#include <csignal>
#include <cstring>

namespace agent::cli {
namespace {

// Linux starts no program with a longer "NAME=VALUE": see MAX_ARG_STRLEN in execve(2).
constexpr std::size_t variable_bytes_max = 128U << 10U;
constexpr std::chrono::milliseconds gathering_time{200};
constexpr std::chrono::seconds first_read_patience{10};
constexpr std::chrono::seconds key_query_patience{340};  // the query waits for five minutes

}  // namespace

std::string find_variable_fault(const std::string& text) {
    const auto equals = text.find('=');
    const auto name = std::string_view(text).substr(0, equals);
    const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
    const bool is_valid = equals != std::string::npos && equals + 1 < text.size() &&
                          !name.empty() && std::all_of(name.begin(), name.end(), is_plain) &&
                          std::isdigit(static_cast<unsigned char>(name.front())) == 0;
    return is_valid ? "" : "must be NAME=KEY, such as COLOR=app/color";
}

std::optional<int> parse_signal_name(std::string_view name) {
    if (name.starts_with("SIG")) name.remove_prefix(3);
    for (int signal = 1; signal <= SIGSYS; ++signal) {
        const auto* const known = ::sigabbrev_np(signal);
        if (known != nullptr && name == known) return signal;
    }
    return std::nullopt;
}

KeyEnvironment::KeyEnvironment(boost::asio::io_context& io,
                               const Console& console,
                               const std::string& http_addr,
                               const std::vector<std::string>& wanted)
    : io_(io), console_(console), api_(http_addr), gathering_(io) {
    for (const auto& text : wanted) {
        const auto equals = text.find('=');
        auto name = text.substr(0, equals);
        std::erase_if(followed_, [&](const auto& one) { return one.name == name; });
        followed_.push_back({std::move(name), text.substr(equals + 1)});
    }
}

coord::Task<std::optional<ApiFailure>> KeyEnvironment::read() {
    for (auto& one : followed_) {
        auto failure = co_await fetch(one);
        if (failure) co_return failure;
    }
    co_return std::nullopt;
}

coord::Task<std::optional<ApiFailure>> KeyEnvironment::fetch(Followed& one) {
    const auto patience = one.index == "0" ? first_read_patience : key_query_patience;
    const auto path = path_of_key(one.key) + "?wait=50s&index=" + one.index;
    const auto result = co_await api_.get(io_, path, patience);
    const auto the_key = "the key \"" + one.key + "\" for " + one.name;
    if (const auto* failure = std::get_if<ApiFailure>(&result)) {
        one.index = failure->index.empty() ? "0" : failure->index;
        if (failure->index.empty()) co_return *failure;
        auto message = the_key + " does not exist";
        if (const auto warning = warn_of_slash(one.key); !warning.empty())
            message += "; " + warning;
        co_return ApiFailure{exit_not_found, std::move(message)};
    }
    const auto& reply = std::get<net::HttpReply>(result);
    auto keys = parse_keys(reply.body);
    const std::string index(reply.find("X-Consul-Index"));
    const bool is_valid = keys && keys->size() == 1 && !index.empty();
    one.index = is_valid ? index : "0";
    if (!is_valid) co_return unexpected_reply("it lacks the key or its index");
    auto& value = keys->begin()->second.value;
    if (value.find('\0') != std::string::npos)
        co_return ApiFailure{exit_failed, the_key + " has a zero byte, which no variable can hold"};
    if (one.name.size() + value.size() + 2 > variable_bytes_max)
        co_return ApiFailure{exit_failed, the_key + " exceeds 128 KiB, the limit of a variable"};
    if (one.value != value) last_change_ = std::max(last_change_, keys->begin()->second.index);
    one.value = std::move(value);
    co_return std::nullopt;
}

void KeyEnvironment::follow(std::function<void()> changed) {
    changed_ = std::move(changed);
    for (auto& one : followed_) coord::spawn(io_, "follow key", keep_following(one));
}

coord::Task<void> KeyEnvironment::keep_following(Followed& one) {
    boost::asio::steady_timer pause(io_);
    for (bool was_failing = false;;) {
        const auto before = one.value;
        const auto failure = co_await fetch(one);
        if (failure && !was_failing)
            console_.err << "roster run: " << one.name
                         << " keeps its value: " << printable(failure->message) << std::endl;
        was_failing = failure.has_value();
        if (one.value != before && gathering_.expiry() <= std::chrono::steady_clock::now()) {
            gathering_.expires_after(gathering_time);
            gathering_.async_wait([this](const auto& cancelled) {
                if (!cancelled) changed_();
            });
        }
        if (one.index != "0") continue;
        pause.expires_after(std::chrono::seconds(1));
        co_await pause.async_wait(coord::use_tuple);
    }
}

KeyEnvironment::Variables KeyEnvironment::variables() const {
    Variables all;
    for (const auto& one : followed_) all.emplace_back(one.name, one.value);
    return all;
}

std::vector<std::string> KeyEnvironment::find_changed_keys(const Variables& earlier) const {
    std::vector<std::string> keys;
    for (std::size_t i = 0; i < earlier.size(); ++i) {
        const auto& one = followed_[i];
        if (one.value != earlier[i].second && std::ranges::count(keys, one.key) == 0)
            keys.push_back(one.key);
    }
    return keys;
}

}  // namespace agent::cli
