#pragma once
// The calls for sockets share these functions with those for all descriptors. They return like libc's.

#include "tests/simulation/simulator/descriptors.hpp"
#include "tests/simulation/simulator/libc.hpp"

#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>

namespace simulation {

// Repeats `attempt` while it returns -EAGAIN, if the descriptor blocks.
template <class Attempt>
::ssize_t retry(int number, bool may_wait, Attempt attempt) {
    const auto descriptor = find_descriptor(number);
    if (!descriptor) return fail(EBADF);
    while (true) {
        const ::ssize_t result = attempt(*descriptor);
        if (result >= 0) return result;
        if (result != -EAGAIN || !may_wait || descriptor->is_nonblocking)
            return fail(static_cast<int>(-result));
        wait_on(descriptor.get());
    }
}

::ssize_t read_parts(int number, std::span<const ::iovec> parts, bool may_wait);
std::string join_parts(std::span<const ::iovec> parts);
::ssize_t write_bytes(int number, std::string_view bytes, bool may_wait);

}  // namespace simulation
