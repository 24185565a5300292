#include "modules/xds/target.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/decimal.hpp"

#include <algorithm>
#include <array>

namespace agent::xds {
namespace {

bool remove_suffix(std::string& name, std::string_view suffix) {
    if (name.size() <= suffix.size() || !name.ends_with(suffix)) return false;
    name.resize(name.size() - suffix.size());
    return true;
}

// Returns the last label. It is the whole name if that has no dot.
std::string remove_label(std::string& name) {
    const auto dot = name.rfind('.');
    auto label = name.substr(dot + 1);
    name.resize(dot == std::string::npos ? 0 : dot);
    return label;
}

std::uint16_t remove_port(std::string& name) {
    const auto colon = name.rfind(':');
    if (colon == std::string::npos) return 0;
    const auto port = net::parse_decimal(std::string_view(name).substr(colon + 1));
    if (!port || *port < 1 || *port > UINT16_MAX) return 0;
    name.resize(colon);
    return static_cast<std::uint16_t>(*port);
}

bool remove_kind(std::string& name) {
    return std::ranges::any_of(std::array{".service", ".virtual", ".one"},
                               [&](const auto* kind) { return remove_suffix(name, kind); });
}

// Removes ".service", or ".service.west" with an optional ".dc" or ".peer". Returns the site.
std::string remove_kind_and_site(std::string& name) {
    if (remove_kind(name)) return {};
    auto rest = name;
    if (!remove_suffix(rest, ".dc")) remove_suffix(rest, ".peer");
    auto site = remove_label(rest);
    if (!remove_kind(rest)) return {};
    name = rest;
    return site;
}

}  // namespace

Target parse_target(std::string_view name, std::string_view domain) {
    auto rest = fold_case(name);
    auto ending = "." + fold_case(domain);
    Target target;
    target.port = remove_port(rest);
    remove_suffix(rest, ".");
    remove_suffix(ending, ".");
    remove_suffix(rest, ending);
    target.site = remove_kind_and_site(rest);
    target.service = remove_label(rest);
    target.tags = rest;
    return target;
}

}  // namespace agent::xds
