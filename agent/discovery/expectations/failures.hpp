#pragma once
// Tells the master which instances of this host were deregistered without anybody asking for it.
//
// Fed by:  Registrar, just before it removes such an instance.
// Read by: ServiceKeeper, on the servers. It takes any other removal from a living host for an
//          explicit one, so a host of an earlier release raises no false alarm.
// Thread:  agent; the pure functions on any.
// Holds:   the ephemeral znode /roster/failures/<node> has the last failure of each service. The
//          oldest make room for new ones, and each new one removes those older than ten minutes.
// Fails:   decoding returns an error message for a malformed list.

#include "agent/base/model/fields.hpp"
#include "agent/base/model/now.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/reconciler.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

namespace agent::expectations {

inline constexpr std::string_view failures_root = "/roster/failures";
inline constexpr std::size_t failure_bytes_max = 200;  // of one `why`

struct Failure {
    std::int64_t registered_ms = 0;  // of the instance: it tells it from a later one
    std::string why = {};            // "its unit failed"

    bool operator==(const Failure&) const = default;
};

struct HostFailures {
    std::string host = {};  // from the path
    std::map<std::string, Failure> services = {};

    bool operator==(const HostFailures&) const = default;
};

constexpr auto fields_of(const Failure*) {
    return std::tuple{
        Field{&Failure::registered_ms, {.znode = "of"}},
        Field{&Failure::why, {.znode = "why"}},
    };
}
constexpr auto fields_of(const HostFailures*) {
    return std::tuple{Field{&HostFailures::services, {.znode = "services"}}};
}

std::string encode(const HostFailures& failures);
Parsed<HostFailures> decode_failures(std::string_view host, std::string_view json);

// The newest failures of one host. Pure.
class RecentFailures {
public:
    static constexpr std::size_t bytes_max = 768U << 10U;  // as JSON

    void add(const std::string& service, Failure failure, SteadyTime now);
    [[nodiscard]] HostFailures list() const;

private:
    struct Entry {
        std::string service;
        Failure failure;
        SteadyTime at;
        std::size_t bytes = 0;
    };
    std::deque<Entry> entries_;  // the oldest first
    std::size_t bytes_ = 0;
};

class FailureReports {
public:
    FailureReports(coord::Client& client, std::string_view node);

    void add(const std::string& service, Failure failure);
    void on_session_state(coord::SessionState state) { writer_.on_session_state(state); }
    void stop() { writer_.stop(); }

private:
    std::string path_;
    RecentFailures recent_;
    coord::Reconciler writer_;
};

}  // namespace agent::expectations
