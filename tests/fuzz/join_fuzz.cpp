// What a host that wants to join sends, what it is answered, and the token that a person has copied.

#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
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
    return 0;
}
