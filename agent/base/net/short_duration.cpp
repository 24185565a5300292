#include "agent/base/net/short_duration.hpp"

#include "agent/base/net/duration.hpp"

namespace agent::net {

std::string short_duration(std::chrono::milliseconds duration) {
    auto text = format_duration(duration);
    if (text.ends_with("m0s")) text.resize(text.size() - 2);
    if (const auto hours = text.find("h0m"); hours != std::string::npos) text.erase(hours + 1, 2);
    return text;
}

}  // namespace agent::net
