#include "agent/base/model/process_label.hpp"

#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <pwd.h>
#include <unistd.h>

namespace agent {
namespace {

namespace json = boost::json;

constexpr std::size_t label_bytes_max = 200;

std::string tidy(std::string_view text) {
    return coord::printable(text.substr(0, label_bytes_max));
}

std::string user_name() {
    const auto* const found = ::getpwuid(::geteuid());
    return found == nullptr ? std::to_string(::geteuid()) : found->pw_name;
}

}  // namespace

ProcessLabel label_of(const std::vector<std::string>& program, const std::string& node) {
    std::array<char, 256> host{};
    ::gethostname(host.data(), host.size() - 1);
    std::string command;
    for (const auto& word : program) command += (command.empty() ? "" : " ") + word;
    return {node.empty() ? host.data() : node, ::getpid(), user_name(), tidy(command)};
}

std::string encode(const ProcessLabel& label) {
    return json::serialize(json::object{{"host", label.host},
                                        {"pid", label.pid},
                                        {"user", label.user},
                                        {"command", label.command}});
}

ProcessLabel parse_label(std::string_view znode) {
    json::error_code error;
    const auto value = json::parse({znode.data(), znode.size()}, error);
    const auto* from = error ? nullptr : value.if_object();
    if (from == nullptr) return {.command = tidy(znode)};
    const auto read = [from](std::string_view key) {
        const auto* found = from->if_contains(key);
        const auto* text = found == nullptr ? nullptr : found->if_string();
        return text == nullptr ? std::string() : tidy(*text);
    };
    const auto* pid = from->if_contains("pid");
    return {read("host"),
            pid != nullptr && pid->is_int64() ? pid->get_int64() : 0,
            read("user"),
            read("command")};
}

std::string format(const ProcessLabel& label) {
    auto text = label.host;
    if (label.pid != 0) text += ", pid " + std::to_string(label.pid);
    if (!label.command.empty()) text += (text.empty() ? "" : ": ") + label.command;
    return text.empty() ? "unknown" : text;
}

}  // namespace agent
