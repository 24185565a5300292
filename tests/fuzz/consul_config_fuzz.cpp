// The configuration of a Consul agent, as `roster import consul` converts it.

#include "agent/base/config/config.hpp"
#include "agent/base/config/file.hpp"
#include "modules/consul_move/commands/address_template.hpp"
#include "modules/consul_move/commands/consul_config.hpp"
#include "modules/consul_move/commands/conversion.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    const std::string text(fuzz::Input(bytes, size).rest());
    const agent::cli::consul_move::HostAddresses host{
        {{"127.0.0.1", 8, "lo"}, {"10.0.0.1", 24, "eth0"}, {"fd00::1", 64, "eth0"}}, "eth0"};
    static_cast<void>(agent::cli::consul_move::evaluate_addresses(text, host));
    const auto converted =
        agent::cli::consul_move::convert_consul_config({{"fuzz.hcl", text}}, host, "fuzz");
    const auto* done = std::get_if<agent::cli::consul_move::Conversion>(&converted);
    if (done == nullptr || done->losses > 0) return 0;
    const auto read = agent::config::parse_config({{"roster.toml", done->files.at("roster.toml")}});
    fuzz::expect(std::holds_alternative<agent::config::Config>(read));
    return 0;
}
