#pragma once
// Holds a value that one thread replaces as a whole, and that other threads read.
//
// Thread:  any.
// Holds:   a reader keeps the value that it has loaded for as long as it likes.
//
// An atomic shared_ptr would do the same. But in GCC 12, its load() releases the internal lock without
// ordering, so the load races with the next store.

#include <memory>
#include <mutex>
#include <utility>

namespace coord {

template <class Value>
class Latest {
public:
    explicit Latest(Value value) : value_(std::make_shared<const Value>(std::move(value))) {}

    [[nodiscard]] std::shared_ptr<const Value> load() const {
        const std::lock_guard lock(mutex_);
        return value_;
    }

    void store(Value value) {
        auto other = std::make_shared<const Value>(std::move(value));
        const std::lock_guard lock(mutex_);
        value_.swap(other);  // The old value is freed after the lock is released.
    }

private:
    mutable std::mutex mutex_;
    std::shared_ptr<const Value> value_;
};

}  // namespace coord
