#pragma once
// The result of a step that has no value: success, or a failure with its reason for a person.

#include <string>
#include <utility>

namespace coord {

class [[nodiscard]] Fallible {
public:
    Fallible() = default;  // success
    friend Fallible failure(std::string why);

    [[nodiscard]] bool failed() const { return failed_; }
    [[nodiscard]] const std::string& why() const { return why_; }  // empty after a success

private:
    bool failed_ = false;
    std::string why_;
};

inline Fallible failure(std::string why) {
    Fallible result;
    result.failed_ = true;
    result.why_ = std::move(why);
    return result;
}

}  // namespace coord
