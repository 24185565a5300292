// The rules of a policy, which HTTP clients write: parsed, merged and asked for names of the same text.

#include "agent/cluster/rights/policy.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    auto parsed = agent::rights::parse_policy(text);
    if (!parsed.error.empty()) return 0;
    for (const auto resource : {agent::rights::Resource::key, agent::rights::Resource::service}) {
        for (std::size_t i = 0; i < size && i < 64; ++i) {
            const auto name = text.substr(i, 8);
            const auto access = parsed.rules.find(resource, name);
            fuzz::expect(access <= agent::rights::Access::write);
            // What covers all below a name covers the name, unless a rule names just it.
            if (parsed.rules.covers(resource, name, agent::rights::Access::write))
                fuzz::expect(access == agent::rights::Access::write);
        }
    }
    auto merged = agent::rights::Rules::everything();
    merged.merge(parsed.rules);
    return 0;
}
