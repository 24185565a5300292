#pragma once
// Describes each field of a service, a check and a node once: its keys and its limits.
//
// Fed by:  developers: to add a field, add a member to the noun and a row to its fields_of().
// Read by: all code that reads, writes or validates these nouns: configuration files, the HTTP API,
//          the command line, znodes.
// Thread:  any; constants.

#include "agent/base/model/field.hpp"
#include "agent/base/model/service.hpp"

#include <cstddef>
#include <tuple>
#include <type_traits>

namespace agent {

// The fields of a noun: one function beside each noun, in the noun's namespace.
template <class Noun>
constexpr std::tuple<> fields_of(const Noun*) {
    return {};
}

template <class Noun>
inline constexpr auto fields = fields_of(static_cast<const Noun*>(nullptr));

template <class T>
inline constexpr std::size_t field_count =
    std::tuple_size_v<std::remove_const_t<decltype(fields<T>)>>;
template <class T>
inline constexpr bool has_fields = field_count<T> != 0;

// Calls visit(field) for each row, in order.
template <class Noun, class Visit>
void each_field(Visit visit) {
    std::apply([&](const auto&... field) { (visit(field), ...); }, fields<Noun>);
}

}  // namespace agent
