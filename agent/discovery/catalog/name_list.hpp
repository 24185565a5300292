#pragma once
// An immutable set of names that takes little more memory than their text: an agent that follows a
// few services still knows the names of all.
//
// Fed by:  ChosenPart, with the names of all services; Following, with those that are followed.
// Read by: dns, http.
// Thread:  any.
// Holds:   the names are in AnyCaseOrder, each once.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

class NameList {
public:
    // By name: whether it is in the list from now on.
    using Changes = std::map<std::string, bool, std::less<>>;

    NameList() = default;
    explicit NameList(std::vector<std::string_view> names);

    // Takes linear time.
    [[nodiscard]] NameList with(const Changes& changes) const;

    [[nodiscard]] std::size_t size() const { return ends_.size(); }
    [[nodiscard]] std::string_view at(std::size_t index) const;
    [[nodiscard]] bool contains(std::string_view name) const;  // in exactly this case
    [[nodiscard]] bool contains_any_case(std::string_view name) const;
    [[nodiscard]] std::vector<std::string_view> spellings(std::string_view name) const;
    // The names that begin with `prefix`, in any case; at most `max`.
    [[nodiscard]] std::vector<std::string_view> starting_with(std::string_view prefix,
                                                              std::size_t max = SIZE_MAX) const;

private:
    // The index of the first name that is not before all spellings of `name`.
    [[nodiscard]] std::size_t find_first(std::string_view name) const;
    void append(std::string_view name);

    std::string text_;
    std::vector<std::uint32_t> ends_;
};

}  // namespace agent::catalog
