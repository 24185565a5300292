#pragma once
// Reads keys of the key-value store as variables of a program's environment, and follows them.
//
// Fed by:  `roster run --env`.
// Thread:  main's.
// Holds:   a variable keeps its last value while its key is missing or unusable, or the agent is
//          away. Keys that change together are reported once.
// Fails:   read() returns the first failure. Later ones are printed once, and retried.

#include "agent/cli/api_client.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::cli {

inline constexpr std::size_t key_variables_max = 100;

// Returns why "NAME=KEY" is invalid; empty if it is valid.
std::string find_variable_fault(const std::string& text);
// Reads "HUP" or "SIGHUP".
std::optional<int> parse_signal_name(std::string_view name);

class KeyEnvironment {
public:
    using Variables = std::vector<std::pair<std::string, std::string>>;

    // `wanted`: valid texts "NAME=KEY".
    KeyEnvironment(boost::asio::io_context& io,
                   const Console& console,
                   const std::string& http_addr,
                   const std::vector<std::string>& wanted);

    coord::Task<std::optional<ApiFailure>> read();
    // Call it once, after read(). `changed` is called when variables() may differ from before.
    void follow(std::function<void()> changed);
    [[nodiscard]] Variables variables() const;
    // Returns the keys whose values differ from an earlier result of variables().
    [[nodiscard]] std::vector<std::string> find_changed_keys(const Variables& earlier) const;
    // The index of the latest write that changed a value; it is the same on all hosts.
    [[nodiscard]] std::uint64_t last_change() const { return last_change_; }

private:
    struct Followed {
        std::string name;
        std::string key;
        std::string value = {};
        std::string index = "0";  // of the last answer; 0: do not wait for a change
    };

    coord::Task<std::optional<ApiFailure>> fetch(Followed& one);
    coord::Task<void> keep_following(Followed& one);

    boost::asio::io_context& io_;
    const Console& console_;
    ApiClient api_;
    std::vector<Followed> followed_;
    std::uint64_t last_change_ = 0;
    std::function<void()> changed_;
    boost::asio::steady_timer gathering_;
};

}  // namespace agent::cli
