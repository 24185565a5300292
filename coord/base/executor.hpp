#pragma once
// Where slow work runs, such as a write to a disk, so that no event loop waits for it.
//
// Read by: on_disk(), which waits for the result.
// Thread:  any.
// Holds:   an executor with one thread does its work in the order of post(). Work that has not begun
//          is dropped when the executor is destroyed.

#include <cstddef>
#include <functional>
#include <memory>

namespace coord {

class Executor {
public:
    Executor() = default;
    virtual ~Executor() = default;
    Executor(const Executor&) = delete;
    Executor& operator=(const Executor&) = delete;

    virtual void post(std::function<void()> work) = 0;
    // Returns when all work has ended. Later work never runs.
    virtual void join() = 0;
};

class ThreadPool final : public Executor {
public:
    explicit ThreadPool(std::size_t threads);
    ~ThreadPool() override;

    void post(std::function<void()> work) override;
    void join() override;

private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace coord
