#pragma once
// A value read from text that any program may have written, or why there is none.
//
// Fed by:  the functions that decode znodes, files and requests.
// Thread:  any.

#include <optional>
#include <string>
#include <system_error>

namespace coord {

template <class T>
struct [[nodiscard]] Parsed {
    std::optional<T> value;
    std::string error;    // set if there is no value
    std::errc code = {};  // of the error, if a caller branches on it
};

}  // namespace coord
