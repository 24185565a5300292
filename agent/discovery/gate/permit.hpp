#pragma once
// Permits to take instances out of service on purpose: the records, and their znodes.
//
//   /roster/repairs/<node>    the HostPermits of a host, which writes them
//
// The path says "repairs" because release 0.3.0 keeps the turns of its repairs there. So both
// releases see each other's.
//
// Thread:  any; these are values.
// Fails:   decoding returns an error message for a malformed or oversized record.

#include "agent/base/model/deadline.hpp"
#include "agent/base/model/fields.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::gate {

inline constexpr std::string_view permits_root = "/roster/repairs";
inline constexpr std::size_t permits_max = 100;  // of a host
inline constexpr std::size_t listed_max = 200;   // instances of a permit
inline constexpr std::size_t permits_bytes_max = 512U << 10U;

enum class Work : std::uint8_t { job, push, repair, restart, drain };
constexpr std::array<std::string_view, 5> words(Work) {
    return {"job", "push", "repair", "restart", "drain"};
}

struct Instance {
    std::string service = {};
    std::string id = {};
    bool served = true;  // when the permit was taken; Gate sets it

    bool operator==(const Instance&) const = default;
};

struct Permit {
    std::string holder = {};  // unique on its host, and shown to people: "job 17"
    Work work{};
    std::string by = {};   // "user deploy on host1"
    std::string why = {};  // "restart-web"
    std::vector<Instance> instances = {};
    bool is_whole_host = false;     // any instance of the host may go; Gate lists them
    bool reboots = false;           // the host goes too, so the permit outlasts its session
    std::uint32_t batch = 1;        // permits for one service at a time; 0: any number
    std::int64_t until_ms = 0;      // its end, by the core's clock; OwnPermits sets it
    std::string drained_host = {};  // of a drain, which any host may order
    Deadline deadline = {};         // It counts from the last write of its host.

    // Its host or the master removes a permit that is over. Those of earlier releases just lapse.
    [[nodiscard]] bool is_valid(std::int64_t now_ms) const {
        return deadline.lasts_ms != 0 || now_ms < until_ms;
    }
    // The host of its instances, if `holding` has written the permit.
    [[nodiscard]] const std::string& host(const std::string& holding) const {
        // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): callers pass a member.
        return work == Work::drain && !drained_host.empty() ? drained_host : holding;
    }
    bool operator==(const Permit&) const = default;
};

struct HostPermits {
    std::string host = {};  // from the path
    std::vector<Permit> permits = {};
    // For the budgets of repair, which release 0.3.0 shares: services in lower case. An empty name
    // stands for the host itself.
    std::vector<std::string> repairing = {};
    std::vector<std::string> unmended = {};  // an attempt has not helped

    bool operator==(const HostPermits&) const = default;
};
using AllPermits = std::vector<std::shared_ptr<const HostPermits>>;  // ordered by host

// clang-format off
constexpr auto fields_of(const Instance*) {
    return std::tuple{
        Field{&Instance::service, {.znode = "service"}},
        Field{&Instance::id, {.znode = "id"}},
        Field{&Instance::served, {.znode = "served"}},
    };
}
constexpr auto fields_of(const Permit*) {
    return std::tuple{
        Field{&Permit::holder, {.znode = "holder"}},
        Field{&Permit::work, {.znode = "work"}},
        Field{&Permit::by, {.znode = "by"}},
        Field{&Permit::why, {.znode = "why"}},
        Field{&Permit::instances, {.znode = "instances"}},
        Field{&Permit::is_whole_host, {.znode = "wholeHost"}},
        Field{&Permit::reboots, {.znode = "reboots"}},
        Field{&Permit::batch, {.znode = "batch"}},
        Field{&Permit::until_ms, {.znode = "until"}},
        Field{&Permit::drained_host, {.znode = "drainedHost"}},
        Field{&Permit::deadline, {.znode = deadline_key}, {.optional = true}},
    };
}
constexpr auto fields_of(const HostPermits*) {
    return std::tuple{
        Field{&HostPermits::permits, {.znode = "permits"}},
        Field{&HostPermits::repairing, {.znode = "repairing"}},
        Field{&HostPermits::unmended, {.znode = "unmended"}},
    };
}
// clang-format on

std::string encode(const HostPermits& permits);
Parsed<HostPermits> decode_permits(std::string_view host, std::string_view json);
std::string permits_path(std::string_view host);

// "job 17 (restart-web)"
std::string describe(const Permit& permit);

}  // namespace agent::gate
