// What a host that wants to join sends, what it is answered, and the token that a person has copied.
// The same for a site.

#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/sites/greeting.hpp"
#include "agent/cluster/sites/pinning.hpp"
#include "agent/cluster/sites/trust.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>

using fuzz::expect;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    const auto text = fuzz::Input(bytes, size).rest();
    static_cast<void>(agent::authority::requested_key(text));
    if (const auto request = agent::authority::decode_join_request(text).value) {
        static_cast<void>(agent::authority::requested_key(request->certificate));
        expect(agent::authority::decode_join_request(encode(*request)).value.has_value());
    }
    if (const auto answer = agent::authority::decode_join_answer(text).value)
        expect(agent::authority::decode_join_answer(encode(*answer)).value.has_value());
    if (const auto token = agent::authority::parse_token(text))
        expect(agent::authority::parse_token(format(*token)) == token);
    if (const auto greeting = agent::sites::decode_greeting(text).value) {
        expect(agent::sites::decode_greeting(encode(*greeting)).value.has_value());
        const auto& shown = greeting->bridges;
        if (!shown.empty()) agent::sites::follow_authority(shown.back(), shown, shown);
    }
    if (const auto token = agent::sites::parse_site_token(text).value)
        expect(agent::sites::parse_site_token(format(*token)).value == token);
    if (const auto trust = agent::sites::decode_trust(text).value) {
        expect(agent::sites::decode_trust(encode(*trust)).value.has_value());
        for (const auto& site : trust->sites) static_cast<void>(trust->check_link(site, "a", "b"));
    }
    return 0;
}
