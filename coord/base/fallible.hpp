#pragma once
// The result of a step that has no value: success, or a failure.
//
// Holds:   code branches on code(), and only shows why(). A failure has a code if a caller needs one.

#include <string>
#include <system_error>
#include <utility>

namespace coord {

class [[nodiscard]] Fallible {
public:
    Fallible() = default;  // success
    friend Fallible failure(std::string why, std::errc code);

    [[nodiscard]] bool failed() const { return failed_; }
    [[nodiscard]] const std::string& why() const { return why_; }  // empty after a success
    [[nodiscard]] std::errc code() const { return code_; }

private:
    bool failed_ = false;
    std::errc code_ = {};
    std::string why_;
};

inline Fallible failure(std::string why, std::errc code = {}) {
    Fallible result;
    result.failed_ = true;
    result.code_ = code;
    result.why_ = std::move(why);
    return result;
}

}  // namespace coord
