#include "agent/base/host/signals.hpp"

#include <atomic>
#include <csignal>
#include <cstdint>

namespace agent::host {
namespace {

constexpr int signal_code_base = 128;
std::atomic<std::uint64_t> noted_signals = 0;  // a bit for each

std::uint64_t bit_of_signal(int signal) {
    return std::uint64_t{1} << static_cast<unsigned>(signal);
}

}  // namespace

std::vector<int> without_ignored(std::vector<int> signals) {
    std::erase_if(signals, [](int signal) {
        struct ::sigaction now {};
        return ::sigaction(signal, nullptr, &now) == 0 && now.sa_handler == SIG_IGN;
    });
    return signals;
}

int note_signal(int signal) {
    noted_signals |= bit_of_signal(signal);
    return signal_code_base + signal;
}

void end_by_noted_signal(int code) {
    const int signal = code - signal_code_base;
    const bool is_stop = signal == SIGHUP || signal == SIGINT || signal == SIGTERM;
    if (!is_stop || (noted_signals & bit_of_signal(signal)) == 0) return;
    std::signal(signal, SIG_DFL);
    std::raise(signal);
}

}  // namespace agent::host
