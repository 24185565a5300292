#pragma once
// Decides whether instances may be taken out of service now.
//
// Fed by:  Gate, with the catalog, the expected numbers, and the permits and problems of all hosts.
// Thread:  any; pure functions.
// Holds:   of a service with several instances, registered or expected, one that serves stays, and
//          half of the expected number. No more permits are held for it than the largest of their
//          batches. An instance under a permit does not count as staying. One that does not serve
//          may always go. The last one with a role, such as a primary, is not drained. The
//          numbers also hold for each host whose clients cannot reach some of the instances.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/unreached.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace agent::gate {

enum class Answer : std::uint8_t {
    go,
    wait,
    unknown,  // the core has not answered
};

struct Verdict {
    Answer answer = Answer::go;
    // "web would have no serving instance left". With `go` it is a warning, and usually empty.
    std::string why = {};
    std::string service = {};  // that `why` is about, if any

    [[nodiscard]] bool may_go() const { return answer == Answer::go; }
    bool operator==(const Verdict&) const = default;
};

struct Situation {
    const AllPermits& held;
    std::function<std::shared_ptr<const catalog::ServiceView>(const std::string&)> find_service;
    std::function<std::size_t(const std::string& service)> find_expected;  // 0: no number
    std::int64_t now_ms = 0;
    // An instance counts as staying once it has served this long.
    std::chrono::milliseconds settling{};
    UnreachedByClient unreached = {};
    SteadyTime steady = {};  // now
};

// After this time, a single host that cannot reach instances holds up only drains.
inline constexpr std::chrono::hours lone_client_blocks{1};

// How many instances of a service with several must go on serving.
std::size_t count_needed(std::size_t expected);

// `wanted` lists its instances, and says which of them serve. A permit of the same holder on `host`
// is ignored. Work on a whole host only gets a warning for a service that has no instance elsewhere.
Verdict judge(const std::string& host, const Permit& wanted, const Situation& situation);

}  // namespace agent::gate
