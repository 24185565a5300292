#pragma once
// A value in a JSON or HCL file, with its line.
//
// Fed by:  json_text.cpp and hcl_text.cpp.
// Read by: consul_services.cpp, file.cpp and rights/policy.cpp.
// Thread:  any; a value.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::config {

struct WrittenMember;

struct WrittenValue {
    using List = std::vector<WrittenValue>;
    using Members = std::vector<WrittenMember>;  // in the order of the file; a key may occur twice

    std::variant<std::monostate, bool, std::int64_t, double, std::string, List, Members> value;
    std::size_t line = 0;

    template <class T>
    [[nodiscard]] const T* get_if() const {
        return std::get_if<T>(&value);
    }
};

struct WrittenMember {
    std::string key;
    WrittenValue value;
    bool is_label = false;  // as "web" in `service "web" {…}`
};

inline constexpr std::size_t written_depth_max = 32;

}  // namespace agent::config
