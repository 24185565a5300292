// What a check reads from its target: HTTP/2 from any server, and an engine's frames.

#include "agent/discovery/checks/http2_exchange.hpp"
#include "modules/containers/exec.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    using agent::checks::HealthCall;
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    for (const auto& call : {std::optional<HealthCall>(), std::optional(HealthCall{"a:1", "b"})}) {
        agent::checks::Http2Exchange exchange(call);
        constexpr std::size_t piece_bytes = 13;
        for (std::size_t at = 0; at < size && !exchange.result(); at += piece_bytes) {
            fuzz::expect(exchange.take_output().size() < 1000);
            exchange.receive(text.substr(at, piece_bytes));
        }
        if (const auto& result = exchange.result()) fuzz::expect(result->output.size() < 300);
    }
    fuzz::expect(agent::containers::read_frames(text).size() <= size);
    return 0;
}
