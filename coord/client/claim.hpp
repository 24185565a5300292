#pragma once
// Whether a client holds the znode that stands for its name. Another client may have the same name.
//
// Fed by:  the Reconciler that keeps this znode. Without one, the claim counts as held.
// Read by: everything else that acts under that name, such as the client's other Reconcilers.
// Thread:  the Client's.

#include <functional>
#include <utility>
#include <vector>

namespace coord {

class Claim {
public:
    [[nodiscard]] bool is_held() const { return is_held_; }
    // Adds a callback for each time that the client gains the claim.
    void on_held(std::function<void()> callback) { callbacks_.push_back(std::move(callback)); }

    void set_held(bool is_held) {
        if (std::exchange(is_held_, is_held) || !is_held) return;
        for (const auto& callback : std::vector(callbacks_)) callback();
    }

private:
    bool is_held_ = true;
    std::vector<std::function<void()>> callbacks_;
};

}  // namespace coord
