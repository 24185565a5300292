#include "dns/names/gaps.hpp"

#include "agent/discovery/following/coverage.hpp"
#include "agent/discovery/following/subject.hpp"
#include "dns/names/dynamic_records.hpp"

namespace dns {
namespace {

using agent::following::Presence;
using agent::following::Subject;

// The end of a key: "primary.web.service" has the kind "service" after the name "web".
struct KeyEnd {
    explicit KeyEnd(Octets key) {
        for (auto rest = text(key); !rest.empty(); rest.remove_prefix(1 + kind.size())) {
            name = kind;
            kind = rest.substr(1, static_cast<std::uint8_t>(rest.front()));
            ++labels;
        }
    }

    // Empty if the key is none of a service.
    [[nodiscard]] std::string_view service() const {
        if (kind == "service" || (kind == "one" && labels == 2)) return name;
        return kind == "_tcp" && name.starts_with('_') ? name.substr(1) : std::string_view();
    }

    std::string_view name;
    std::string_view kind;
    std::size_t labels = 0;
};

std::string node_in(Octets key) {
    constexpr std::string_view node_label{"\4node"};
    return dynamic_name(Labels(text(key.first(key.size() - node_label.size()))));
}

}  // namespace

bool Gaps::has(const Place& place) const {
    if (place.key.empty()) return false;
    if (place.zone->space == Space::reverse) return parse_reverse(text(place.key)).has_value();
    const KeyEnd end(place.key);
    if (end.labels < 2 || Grammar::is_challenge(text(place.key))) return false;
    if (end.kind == "node") return coverage_.find_node(node_in(place.key)) == Presence::elsewhere;
    if (end.kind == "query") return true;
    const auto service = end.service();
    return !service.empty() && coverage_.find_service(service) == Presence::elsewhere;
}

std::optional<Subject> Gaps::subject_of(const Place& place) {
    if (place.zone->space == Space::reverse) {
        const auto address = parse_reverse(text(place.key));
        if (!address) return std::nullopt;
        return Subject(Subject::Kind::address, format_ip(*address));
    }
    const KeyEnd end(place.key);
    if (end.kind == "node") return Subject(Subject::Kind::node, node_in(place.key));
    if (end.service().empty()) return std::nullopt;
    return Subject(Subject::Kind::service, end.service());
}

bool Gaps::may_be_parent(const Place& place) {
    if (place.key.empty()) return false;
    if (place.zone->space == Space::reverse) return !parse_reverse(text(place.key));
    const KeyEnd end(place.key);
    return place.key[1] == '_' && (end.labels == 1 || (end.labels == 2 && end.kind == "service"));
}

}  // namespace dns
