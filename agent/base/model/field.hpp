#pragma once
// The row that describes a field of a noun, such as a service: its keys and its limits.
//
// Fed by:  fields_of(), a function beside each noun.
// Read by: see fields.hpp.
// Thread:  any; constants.

#include "agent/base/model/pattern.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/target.hpp"
#include "agent/base/net/url.hpp"
#include "agent/base/net/written_host.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace agent {

enum class CheckKind;  // see check.hpp

struct Keys {
    std::string_view toml = {};  // HTTP bodies may use it as well
    std::string_view consul = {};
    std::string_view znode = {};
    std::string_view toml_alias = {};
};

// The keys of one format, such as &Keys::consul.
using Form = std::string_view Keys::*;

struct TextRule {
    std::string_view expected = {};  // "a URL"
    // Returns a reason, which may be empty, if the text is invalid.
    std::optional<std::string> (*find_fault)(const std::string& text) = nullptr;
};

struct FieldRule {
    std::int64_t max = std::numeric_limits<std::int64_t>::max();  // a number, or bytes of text
    std::int64_t min = 0;                                         // a number, or milliseconds
    std::size_t entries_max = std::numeric_limits<std::size_t>::max();
    TextRule text = {};
    bool secret = false;                 // may hold credentials
    bool optional = false;               // the HTTP API leaves it out when it is empty
    std::optional<CheckKind> kind = {};  // only this kind of check uses it
    std::string_view missing =
        {};  // set if this kind of check needs the field: the error without it
};

// An enum that is written as a word. Its namespace has `constexpr std::array<std::string_view, N>
// words(Enum)`, with a word for each value in order.
template <class T>
concept Worded = std::is_enum_v<T> && requires(T value) {
    words(value).size();
};

template <class Noun, class T>
struct Field {
    T Noun::*member;
    Keys keys;
    FieldRule rule = {};
};
template <class Noun, class T>
Field(T Noun::*, Keys, FieldRule = {}) -> Field<Noun, T>;

inline constexpr TextRule url_text{
    "a URL such as \"http://127.0.0.1:8080/health\"", [](const std::string& text) {
        return net::parse_url(text) ? std::nullopt : std::optional<std::string>("");
    }};
inline constexpr TextRule host_text{"an IP address or a host name", [](const std::string& text) {
                                        const auto fault = net::read_host(text).fault;
                                        return fault.empty() ? std::nullopt
                                                             : std::optional("it is " + fault);
                                    }};
inline constexpr TextRule address_text{
    "an address such as \"127.0.0.1:80\"", [](const std::string& text) {
        return net::parse_target(text) ? std::nullopt : std::optional<std::string>("");
    }};
inline constexpr TextRule grpc_text{
    "an address such as \"127.0.0.1:50051\" or \"127.0.0.1:50051/SERVICE\"",
    [](const std::string& text) {
        return address_text.find_fault(text.substr(0, text.find('/')));
    }};
// It becomes a part of a URL.
inline constexpr TextRule container_text{
    "the name or id of a container", [](const std::string& text) {
        constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                             "0123456789_.-";
        const bool is_plain = !text.empty() && !text.starts_with('.') &&
                              text.find_first_not_of(allowed) == std::string::npos;
        return is_plain ? std::nullopt : std::optional<std::string>("");
    }};
inline constexpr TextRule pattern_text{"a regular expression", [](const std::string& text) {
                                           auto read = Pattern::compile(text);
                                           return read.value ? std::nullopt
                                                             : std::optional(std::move(read.error));
                                       }};

inline constexpr TextRule unit_text{
    "a unit such as \"postgresql.service\"", [](const std::string& text) {
        return text.ends_with(".service") ? std::nullopt : std::optional<std::string>("");
    }};

}  // namespace agent
