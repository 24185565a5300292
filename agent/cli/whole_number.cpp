#include "agent/cli/whole_number.hpp"

#include "agent/base/net/decimal.hpp"

#include <string>

namespace agent::cli {

CLI::Validator whole_number(std::int64_t min, std::int64_t max) {
    return {[min, max](std::string& text) {
                const auto number = net::parse_decimal(text);
                if (!number || *number < min || *number > max) {
                    return "must be a whole number from " + std::to_string(min) + " to " +
                           std::to_string(max) + ", found \"" + text + "\"";
                }
                text = std::to_string(*number);
                return std::string();
            },
            ""};
}

}  // namespace agent::cli
