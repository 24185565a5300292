#pragma once
// An untrusted regular expression, from a check's body_match or a filter.
//
// Fed by:  fields (validation), checks/http_check, http/consul/filter.
// Thread:  any; immutable.
// Holds:   matching takes linear time and no stack; the memory of a pattern is bounded. The syntax
//          is RE2's, as in Consul: no back references, no lookahead.
// Fails:   compile() returns an error message for an invalid or too large pattern.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}  // namespace re2

namespace agent {

struct CompiledPattern;

class Pattern {
public:
    static constexpr std::size_t bytes_max = 256;

    enum class Case { sensitive, insensitive };

    static CompiledPattern compile(std::string_view text, Case letters = Case::sensitive);

    [[nodiscard]] bool is_in(std::string_view text) const;

private:
    explicit Pattern(std::shared_ptr<const re2::RE2> compiled);
    std::shared_ptr<const re2::RE2> compiled_;
};

struct CompiledPattern {
    std::optional<Pattern> value;
    std::string error;  // set if there is no value
};

}  // namespace agent
