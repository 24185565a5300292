#include "agent/base/model/field_json.hpp"

#include "coord/base/encoding.hpp"

#include <algorithm>

namespace agent {

std::string valid_utf8(std::string_view text, std::size_t bytes_max) {
    const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
    if (std::all_of(text.begin(), text.end(), is_ascii))
        return std::string(text.substr(0, bytes_max));
    std::string out;
    out.reserve(std::min(text.size(), bytes_max));
    while (!text.empty()) {
        const auto [bytes, point] = coord::first_character(text);
        const auto next = point ? text.substr(0, bytes) : coord::replacement_character;
        if (next.size() > bytes_max - out.size()) break;
        out += next;
        text.remove_prefix(point ? bytes : 1);
    }
    return out;
}

boost::json::object consul_json(const ServiceDefinition& service, Defaults defaults) {
    auto out = fields_json(service, &Keys::consul, defaults);
    if (!service.zone.empty() || !service.region.empty()) {
        out["Locality"] = {{"Region", valid_utf8(service.region)},
                           {"Zone", valid_utf8(service.zone)}};
    }
    return out;
}

}  // namespace agent
