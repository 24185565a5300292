#pragma once
// Makes executors for slow work. A part has its own if its work must not wait for that of others.

#include "agent/base/host/interface.hpp"
#include "coord/base/executor.hpp"

#include <cstddef>
#include <memory>

namespace agent::host {

class Threads : public Interface {
public:
    virtual std::unique_ptr<coord::Executor> make_executor(std::size_t threads) = 0;
};

inline Threads& linux_threads() {
    class LinuxThreads final : public Threads {
    public:
        std::unique_ptr<coord::Executor> make_executor(std::size_t threads) override {
            return std::make_unique<coord::ThreadPool>(threads);
        }
    };
    static LinuxThreads threads;
    return threads;
}

}  // namespace agent::host
