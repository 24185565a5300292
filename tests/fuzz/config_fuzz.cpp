// Configuration text: roster.toml, files of services.d, units, keys, and the small grammars in their
// values.

#include "agent/base/config/coord.hpp"
#include "agent/base/config/file.hpp"
#include "agent/base/config/tsig_keys.hpp"
#include "agent/base/config/unit_file.hpp"
#include "agent/base/model/check_rules.hpp"
#include "agent/base/net/target.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

namespace {

using fuzz::expect;

template <class T>
const T* checked(const agent::config::Configured<T>& configured) {
    const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&configured);
    if (errors == nullptr) return &std::get<T>(configured);
    expect(!errors->empty());
    for (const auto& error : *errors) {
        expect(format(error).starts_with("fuzz.") && !error.message.empty());
    }
    return nullptr;
}

// What the files declare was checked: the registrar takes it as it is.
void check_services(const std::vector<agent::ServiceDefinition>& services) {
    for (auto service : services) {
        complete(service);
        expect(validate(service).empty());
    }
}

void check_line(std::string_view line) {
    if (const auto endpoint = agent::net::parse_host_port(line)) {
        expect(agent::net::parse_host_port(format(*endpoint)) == endpoint);
    }
    if (const auto target = agent::net::parse_target(line)) {
        expect(agent::net::parse_target(format(*target)) == target);
    }
    if (agent::net::is_listen_address(line)) expect(agent::net::parse_host_port(line).has_value());
    static_cast<void>(agent::net::is_listen_address_or_unix(line));
    static_cast<void>(agent::net::is_ip_prefix(line));
    static_cast<void>(agent::net::is_domain(line));
    static_cast<void>(agent::config::is_connect_string(line));
    static_cast<void>(agent::config::is_node_name(line));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    const auto text = fuzz::Input(bytes, size).rest();
    const auto config = agent::config::parse_config({{"fuzz.toml", std::string(text)}});
    if (const auto* good = checked(config)) {
        check_services(good->services);
        expect(agent::net::is_domain(good->domain));
    }
    for (const auto scripts : {agent::config::Scripts::allowed, agent::config::Scripts::refused}) {
        for (const auto* name : {"fuzz.toml", "fuzz.json", "fuzz.hcl"}) {
            const auto file = agent::config::parse_services_file(text, name, scripts);
            if (const auto* good = checked(file)) check_services(good->services);
        }
    }
    const auto unit =
        agent::config::read_unit_files("fuzz@1.service", {{"fuzz.conf", std::string(text)}});
    if (unit.service) check_services({*unit.service});
    static_cast<void>(agent::config::read_tsig_keys(text));
    static_cast<void>(agent::config::to_utf8(std::string(text)));
    check_line(text.substr(0, text.find('\n')));
    return 0;
}
