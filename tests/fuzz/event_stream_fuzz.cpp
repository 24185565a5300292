// The stream of events that a command reads: any program may listen at the agent's address.

#include "agent/base/net/event_reader.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    constexpr std::size_t bytes_max = 256;
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    const auto whole = agent::net::EventReader(bytes_max).read(text);

    // Byte by byte, the result is the same.
    agent::net::EventReader reader(bytes_max);
    std::vector<agent::net::StreamEvent> all;
    for (std::size_t at = 0; at < size; ++at) {
        const auto events = reader.read(text.substr(at, 1));
        if (!events) {
            fuzz::expect(!whole);
            return 0;
        }
        all.insert(all.end(), events->begin(), events->end());
    }
    fuzz::expect(whole == all);
    for (const auto& event : all) fuzz::expect(event.data.size() <= bytes_max);
    return 0;
}
