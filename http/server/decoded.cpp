#include "http/server/decoded.hpp"

#include "coord/base/log.hpp"
#include "http/server/cross_origin.hpp"

#include <algorithm>
#include <set>

namespace http {
namespace {

constexpr std::size_t ignored_names_max = 256;  // remembered as logged
constexpr std::size_t ignored_told_max = 16;    // in one response: clients limit the header
constexpr std::size_t ignored_name_bytes_max = 64;

}  // namespace

void add_ignored(const Request& request, Response& response) {
    thread_local std::set<std::string> logged;  // of one agent's http thread
    const auto& fields = request.ignored_fields;
    std::string names;
    for (std::size_t i = 0; i < std::min(fields.size(), ignored_told_max); ++i) {
        const auto name = shown(std::string_view(fields[i]).substr(0, ignored_name_bytes_max));
        if (!names.empty()) names += ", ";
        names += name;
        if (logged.size() < ignored_names_max && logged.insert(name).second) {
            coord::logger("http.agent").info("field ignored field={}", name);
        }
    }
    if (fields.size() > ignored_told_max) names += ", ...";
    if (!names.empty()) response.header.emplace_back("X-Roster-Ignored-Fields", std::move(names));
}

}  // namespace http
