#pragma once
// The simulator replaces functions of libc by defining their symbols: the dynamic linker prefers
// those of the program, also for calls from libraries.

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <dlfcn.h>

// NOLINTBEGIN(cppcoreguidelines-macro-usage, bugprone-macro-parentheses): both need the name as text.

// Begins the definition of a replacement. It has a name of its own, so libc's headers may say
// anything about the original.
#define REPLACE(result, name, parameters)                                                          \
    extern "C" result simulated_##name parameters __asm__(#name);                                  \
    result simulated_##name parameters

// The original.
#define REAL(name)                                                                                 \
    [] {                                                                                           \
        static auto* const real = ::dlsym(RTLD_NEXT, #name);                                       \
        return reinterpret_cast<decltype(&::name)>(real);                                          \
    }()

// NOLINTEND(cppcoreguidelines-macro-usage, bugprone-macro-parentheses)

namespace simulation {

inline int fail(int error) {
    errno = error;
    return -1;
}

// An error code might go unnoticed, and look like a fault of the agent.
inline int refuse(const char* what) {
    std::fprintf(stderr, "the simulator lacks %s\n", what);
    std::abort();
}

inline std::chrono::nanoseconds to_time(const ::timespec& time) {
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

inline ::timespec to_timespec(std::chrono::nanoseconds time) {
    constexpr std::chrono::seconds second{1};
    return {time / second, (time % second).count()};
}

}  // namespace simulation
