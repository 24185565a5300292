#pragma once
// This host's clocks, except the steady one.
//
// Thread:  any.

#include "agent/base/host/interface.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace agent::host {

class Clocks : public Interface {
public:
    [[nodiscard]] virtual std::int64_t wall_ms() const = 0;  // since 1970
    // Unlike the steady clock, it goes on while the host is suspended.
    [[nodiscard]] virtual std::chrono::nanoseconds since_boot() const = 0;
    // The processor time that the calling thread has used.
    [[nodiscard]] virtual std::chrono::nanoseconds thread_time() const = 0;
    // It changes at each boot, also of a container. Up to its "/", it is the id of the kernel's boot.
    [[nodiscard]] virtual std::string boot_id() const = 0;
};

const Clocks& linux_clocks();

}  // namespace agent::host
