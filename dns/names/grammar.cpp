#include "dns/names/grammar.hpp"

#include "dns/names/apex.hpp"

#include <algorithm>
#include <cstring>
#include <stdexcept>
#include <utility>

namespace dns {

namespace {

constexpr std::string_view arpa{"\4arpa\0", 6};
constexpr std::string_view service_label{"\7service"};

bool is_service_label(std::string_view name) {
    return !has_dot(name) && name.size() <= label_bytes_max && name != "*";
}

// Returns the labels of <name>.<kind>. Dots in the name separate labels.
std::optional<Labels> dotted(std::string_view name, std::string_view kind) {
    if (name == "*" || name.starts_with("*.")) return std::nullopt;
    Labels labels;
    while (!name.empty()) {
        const auto dot = name.find('.');
        if (!append_label(labels, name.substr(0, dot))) return std::nullopt;
        name.remove_prefix(dot == std::string_view::npos ? name.size() : dot + 1);
    }
    if (labels.empty() || labels.size() > name_bytes_max) return std::nullopt;
    append_label(labels, kind);
    if (Grammar::is_challenge(labels)) return std::nullopt;
    return labels;
}

std::string_view last_label(std::string_view labels) {
    std::string_view last;
    for (auto rest = labels; !rest.empty(); rest.remove_prefix(1 + last.size()))
        last = rest.substr(1, static_cast<std::uint8_t>(rest.front()));
    return last;
}

// Returns the first label if the key has only that and `kind`; otherwise it is empty.
std::string_view label_before(Octets key, std::string_view kind) {
    const auto labels = text(key);
    if (!labels.ends_with(kind) || key.size() != 1U + key[0] + kind.size()) return {};
    return labels.substr(1, key[0]);
}

bool is_underscored(Octets label) { return label[0] == '_'; }

constexpr std::string_view queries_label{"\5query"};

// Returns the labels before _<protocol>.query; nothing for any other key.
std::optional<std::string_view> before_query_protocol(Octets key) {
    auto labels = text(key);
    if (!labels.ends_with(queries_label) || !Grammar::is_query(key)) return std::nullopt;
    labels.remove_suffix(queries_label.size());
    const auto protocol = last_label(labels);
    if (!protocol.starts_with('_')) return std::nullopt;
    return labels.substr(0, labels.size() - 1 - protocol.size());
}

// True for _web._tcp and _web._primary, but not for _dns-sd._udp, the parent of DNS-SD's own names.
bool is_service_spelling(const QueryName& name) {
    if (!is_underscored(name.label(0)) || !is_underscored(name.label(1))) return false;
    return text(name.label(0)) != "_dns-sd" || text(name.label(1)) != "_udp";
}

// Converts _web._tcp to web.service, and _web._primary to primary.web.service. Returns false if a
// label is only "_".
bool compose(Octets service, Octets tag, Place& place) {
    std::size_t at = 0;
    const auto put = [&](Octets label) {
        place.composed[at++] = static_cast<std::uint8_t>(label.size());
        std::memcpy(&place.composed[at], label.data(), label.size());
        at += label.size();
    };
    if (service.size() < 2 || tag.size() < 2) return false;
    if (text(tag) != "_tcp") put(tag.subspan(1));
    put(service.subspan(1));
    std::memcpy(&place.composed[at], service_label.data(), service_label.size());
    place.key = Octets(place.composed).first(at + service_label.size());
    return true;
}

// Returns the spellings of a key below the domain: web.service is also _web._tcp.service and
// _web._tcp, primary.web.service is _web._primary.service and _web._primary.
std::vector<Labels> spelled_below(std::string_view key) {
    std::vector<Labels> spelled{Labels(key)};
    if (!key.ends_with(service_label)) return spelled;
    std::vector<std::string_view> labels;
    for (auto rest = key.substr(0, key.size() - service_label.size()); !rest.empty();) {
        const std::size_t end = 1U + static_cast<std::uint8_t>(rest[0]);
        labels.push_back(rest.substr(1, end - 1));
        rest.remove_prefix(end);
    }
    if (labels.empty() || labels.size() > 2) return spelled;
    Labels composed;
    const auto tag = labels.size() == 1 ? "tcp" : labels[0];
    if (!append_label(composed, "_" + std::string(labels.back()))) return spelled;
    if (!append_label(composed, "_" + std::string(tag))) return spelled;
    spelled.push_back(composed + std::string(service_label));
    spelled.push_back(composed);
    return spelled;
}

}  // namespace

Grammar::Grammar(std::string_view domain,
                 std::string_view datacenter,
                 const std::vector<std::string>& reverse_prefixes,
                 const std::vector<std::string>& forwarded_domains)
    : datacenter_(datacenter), datacenter_label_(fold(datacenter)) {
    const auto apex = parse_name(domain);
    // Names below the domain need at least 64 octets.
    if (!apex || apex->size() == 1 || apex->size() > name_bytes_max - 64) {
        throw std::runtime_error("\"" + std::string(domain) + "\" is not a valid domain for DNS");
    }
    if (datacenter.empty() || datacenter.size() > label_bytes_max) {
        throw std::runtime_error("datacenter \"" + std::string(datacenter) +
                                 "\" is not a valid DNS label");
    }
    for (const auto* kind : {"service", "node", "addr", "ns"}) {
        if (datacenter_label_ != kind) continue;
        throw std::runtime_error("datacenter \"" + std::string(datacenter) +
                                 "\" would hide the names below " + kind + ".<domain>");
    }
    // The longest generated name is <IPv6 address in hex>.addr.<datacenter>.<domain>.
    if (1 + 32 + 5 + 1 + datacenter.size() + apex->size() > name_bytes_max) {
        throw std::runtime_error(
            "the domain and the datacenter are too long for DNS; shorten one of them");
    }
    forward_ = {Space::forward, fold(*apex)};
    // RFC 6762 §3, RFC 6761 §6: resolvers never send us queries for these.
    for (const auto* reserved : {"local", "localhost", "invalid", "onion"}) {
        if (!forward_.apex.ends_with(*parse_name(reserved))) continue;
        throw std::runtime_error("\"" + std::string(domain) +
                                 "\" is not a valid domain for DNS: ." + reserved + " is reserved");
    }
    for (const auto& forwarded : forwarded_domains) {
        auto name = fold(parse_name(forwarded).value_or(Labels()));
        if (name != forward_.apex && name.ends_with(forward_.apex))
            delegated_.push_back(std::move(name));
    }
    number(forward_);
    add_reverse(*parse_prefix("127.0.0.0/8"), false);
    add_reverse(*parse_prefix("::1/128"), false);
    for (const auto& text : reverse_prefixes) {
        const auto prefix = parse_prefix(text);
        if (!prefix)
            throw std::runtime_error("dns.reverse: \"" + text + "\" is not an address prefix");
        add_reverse(*prefix, true);
    }
}

void Grammar::number(Zone& zone) {
    zone.number = static_cast<std::uint16_t>(zones_.size());
    zones_.push_back(&zone);
}

// A prefix that does not end at an octet boundary (IPv6: a nibble boundary) needs several zones, at
// most 128 (IPv6: 8).
void Grammar::add_reverse(const IpPrefix& prefix, bool is_numbered) {
    const std::size_t unit_bits = prefix.address.is_v4() ? 8 : 4;
    const std::size_t units = (prefix.bits + unit_bits - 1) / unit_bits;
    const std::size_t zones = std::size_t{1} << (units * unit_bits - prefix.bits);
    prefixes_.push_back(prefix);
    IpAddress address = prefix.address;
    for (std::size_t i = 0; i < zones; ++i) {
        if (units > 0) {
            const std::size_t last = (units * unit_bits - 1) / 8;
            const std::size_t shift = (8 - units * unit_bits % 8) % 8;
            const auto keep = static_cast<std::uint8_t>(~((zones - 1) << shift));
            address.bytes[last] =
                static_cast<std::uint8_t>((prefix.address.bytes[last] & keep) | i << shift);
        }
        Labels apex = reverse_labels(address, units);
        apex += arpa;
        const auto [zone, is_new] = reverse_.emplace(apex, Zone{Space::reverse, apex});
        if (is_new && is_numbered) number(zone->second);
    }
}

bool Grammar::is_ours(const IpAddress& address) const { return contains(prefixes_, address); }

bool Grammar::is_delegated(const QueryName& name, const Place& place) const {
    if (delegated_.empty() || place.kind != Place::Kind::key || place.zone != &forward_ ||
        place.end != place.apex_at || !is_free(text(place.key)))
        return false;
    for (std::size_t i = 0; i < name.labels; ++i)
        if (std::ranges::count(delegated_, text(name.whole().subspan(name.label_at[i]))) > 0)
            return true;
    return false;
}

bool Grammar::map_one_to_service(Place& place) {
    const auto key = text(place.key);
    if (!key.ends_with(one_label) || key.size() != 1U + place.key[0] + one_label.size())
        return false;
    const auto service = place.key.first(1U + place.key[0]);
    std::memmove(place.composed.data(), service.data(), service.size());
    std::memcpy(&place.composed[service.size()], service_label.data(), service_label.size());
    place.key = Octets(place.composed).first(service.size() + service_label.size());
    return place.one = true;
}

bool Grammar::map_to_query(Place& place) {
    const auto name = before_query_protocol(place.key).value_or("");
    if (name.empty() || name[0] < 2 || name[1] != '_') return false;
    place.composed[0] = static_cast<std::uint8_t>(name[0] - 1);
    std::memmove(&place.composed[1], &name[2], name.size() - 2);
    std::memcpy(&place.composed[name.size() - 1], queries_label.data(), queries_label.size());
    place.key = Octets(place.composed).first(name.size() - 1 + queries_label.size());
    return true;
}

bool Grammar::is_above_query(Octets key) { return before_query_protocol(key).has_value(); }

std::string Grammar::virtual_name(Octets key) {
    if (!text(key).ends_with(virtual_label)) return {};
    const auto first = text(key).substr(1, key[0]);
    if (has_dot(first)) return {};
    if (!label_before(key, virtual_label).empty()) return std::string(first);
    const auto service = label_before(key.subspan(1U + key[0]), virtual_label);
    if (service.empty() || has_dot(service)) return {};
    return std::string(first) + "." + std::string(service);
}

std::string_view Grammar::service_of(Octets key) { return label_before(key, service_label); }

std::string_view Grammar::asked_service(Octets key) {
    std::size_t name_at = 0;
    std::size_t kind_at = 0;
    for (std::size_t at = 0; at < key.size(); at += 1U + key[at])
        name_at = std::exchange(kind_at, at);
    const auto kind = text(key).substr(kind_at);
    if (kind_at == 0 || (kind != service_label && kind != one_label && kind != virtual_label))
        return {};
    return text(key).substr(name_at + 1, kind_at - name_at - 1);
}

std::optional<BelowService> Grammar::split_at_service(std::string_view key) {
    std::size_t name_at = 0;
    std::size_t kind_at = 0;
    for (std::size_t at = 0; at < key.size(); at += 1U + static_cast<std::uint8_t>(key[at]))
        name_at = std::exchange(kind_at, at);
    if (name_at == 0) return std::nullopt;
    const auto name = key.substr(name_at + 1, kind_at - name_at - 1);
    const auto kind = key.substr(kind_at);
    if (kind == service_label) return BelowService{key.substr(0, name_at), name};
    if (kind != "\4_tcp" || !name.starts_with('_')) return std::nullopt;
    return BelowService{key.substr(0, name_at), name.substr(1), true};
}

void Grammar::locate(const QueryName& name, Place& place) const {
    place.kind = Place::Kind::outside;
    place.key = {};
    place.one = place.is_virtual = place.is_wildcard = place.is_stale = false;
    place.site = {};
    place.underscored = name.labels > 0 && is_underscored(name.label(0));
    const auto whole = text(name.whole());
    const std::string_view apex = forward_.apex;
    if (whole.ends_with(apex)) {
        place.apex_at = whole.size() - apex.size();
        // The domain must start at a label boundary.
        for (std::size_t i = 0; i <= name.labels; ++i) {
            const std::size_t at = i < name.labels ? name.label_at[i] : name.bytes - 1U;
            if (at < place.apex_at) continue;
            if (at > place.apex_at) break;
            place.zone = &forward_;
            return locate_forward(name, i, place);
        }
    }
    if (whole.ends_with(arpa)) locate_reverse(name, place);
}

// `labels` is the number of labels before the domain.
void Grammar::locate_forward(const QueryName& name, std::size_t labels, Place& place) const {
    place.kind = Place::Kind::apex;
    if (labels == 0) return;
    if (labels > 1 && text(name.label(labels - 1)) == "dc" &&
        text(name.label(labels - 2)) == datacenter_label_) {
        --labels;
    }
    if (text(name.label(labels - 1)) == datacenter_label_) --labels;
    locate_before(name, labels, place);
}

SiteSuffix Grammar::split_at_site(const QueryName& name, const Place& place) {
    std::size_t last = 0;
    while (last + 1 < name.labels && name.label_at[last + 1] < place.apex_at) ++last;
    const auto label = text(name.label(last));
    if (last > 0 && (label == "dc" || label == "peer")) --last;
    return {text(name.label(last)), last};
}

void Grammar::locate_before(const QueryName& name, std::size_t labels, Place& place) {
    using Kind = Place::Kind;
    place.kind = Kind::implied;
    place.key = {};
    if (labels == 0) return;
    const std::size_t end = place.end = name.label_at[labels];
    const auto kind = text(name.label(labels - 1));
    if (kind == "addr" && labels > 1) {
        const auto address = labels == 2 ? parse_hex(name.label(0)) : std::nullopt;
        place.kind = address ? Kind::address : Kind::missing;
        if (address) place.address = *address;
        return;
    }
    place.kind = Kind::key;
    place.key = name.whole().first(end);
    const std::size_t service_labels = kind == "service" ? labels - 1 : labels;
    if (service_labels == 2 && is_service_spelling(name) &&
        !compose(name.label(0), name.label(1), place)) {
        place.kind = Kind::missing;
        place.key = {};
    }
}

void Grammar::locate_reverse(const QueryName& name, Place& place) const {
    const auto whole = text(name.whole());
    for (std::size_t i = 0; i < name.labels; ++i) {
        const auto zone = reverse_.find(whole.substr(name.label_at[i]));
        if (zone == reverse_.end()) continue;
        place.kind = i == 0 ? Place::Kind::apex : Place::Kind::key;
        place.zone = &zone->second;
        place.apex_at = name.label_at[i];
        // In a zone for a single address, the pointer is at the apex.
        place.key = name.whole().first(name.bytes - arpa.size());
        return;
    }
}

const Zone* Grammar::zone_of(Space space, std::string_view key) const {
    if (space == Space::forward) return &forward_;
    const auto whole = Labels(key).append(arpa);
    QueryName name;
    Place place;
    if (!read_name(octets(whole), 0, name)) return nullptr;
    locate(name, place);
    return place.kind == Place::Kind::outside ? nullptr : place.zone;
}

std::vector<Labels> Grammar::spellings(Space space, std::string_view key) const {
    std::vector<Labels> wholes;
    if (space == Space::reverse) {
        wholes.push_back(Labels(key).append(arpa));
    } else if (is_free(key)) {
        if (fits(Labels(key))) wholes.push_back(Labels(key) + forward_.apex);
        return wholes;
    } else {
        Labels datacenter;
        append_label(datacenter, datacenter_label_);
        for (const auto& below : spelled_below(key)) {
            wholes.push_back(below + forward_.apex);
            wholes.push_back(below + datacenter + forward_.apex);
        }
    }
    // Keep only names that locate() maps to the key.
    std::erase_if(wholes, [&](const auto& whole) {
        QueryName name;
        Place place;
        if (!read_name(octets(whole), 0, name)) return true;
        locate(name, place);
        return place.kind != Place::Kind::address && text(place.key) != key;
    });
    return wholes;
}

bool Grammar::is_free(std::string_view key) {
    const auto last = last_label(key);
    return is_challenge(key) || (last != "service" && last != "node" && last != "addr" &&
                                 last != "_tcp" && last != "_udp" && key != apex::name_server);
}

bool Grammar::is_challenge(std::string_view key) {
    constexpr std::string_view label{"\17_acme-challenge"};
    if (!key.starts_with(label)) return false;
    const auto rest = key.substr(label.size());
    return rest.empty() || rest[1] != '_';
}

std::optional<Labels> Grammar::service_key(std::string_view service) {
    if (!is_service_label(service)) return std::nullopt;
    return dotted(fold(service), "service");
}

std::optional<Labels> Grammar::virtual_key(std::string_view name) {
    const auto dot = name.find('.');
    if (!is_service_label(name.substr(dot + 1)) || name.starts_with('.')) return std::nullopt;
    return dotted(fold(name), "virtual");
}

std::optional<Labels> Grammar::tags_key(const std::vector<std::string>& tags,
                                        std::string_view service) {
    const auto rest = service_key(service);
    Labels labels;
    for (const auto& tag : tags) {
        if (!is_service_label(tag) || !append_label(labels, tag)) return std::nullopt;
    }
    if (!rest || labels.size() + rest->size() > name_bytes_max) return std::nullopt;
    if (is_challenge(labels + *rest)) return std::nullopt;
    return labels + *rest;
}

// A leading underscore would turn a label into a port or protocol.
std::optional<Labels> Grammar::tag_key(std::string_view tag, std::string_view service) {
    if (tag.size() > name_bytes_max) return std::nullopt;
    std::vector<std::string> parts;
    for (std::size_t at = 0; at <= tag.size(); at += parts.back().size() + 1) {
        parts.emplace_back(tag.substr(at, tag.find('.', at) - at));
        if (parts.back().starts_with('_')) return std::nullopt;
    }
    return tags_key(parts, service);
}

std::optional<Labels> Grammar::port_key(std::string_view port, std::string_view service) {
    return tags_key({"_" + fold(port), "_tcp"}, service);
}

std::optional<Labels>
Grammar::binding_key(std::uint16_t port, std::string_view scheme, std::string_view service) {
    std::vector<std::string> labels;
    if (port != 0) labels.push_back("_" + std::to_string(port));
    labels.push_back("_" + std::string(scheme));
    return tags_key(labels, service);
}

std::optional<Labels> Grammar::node_key(std::string_view node) {
    return dotted(fold(node), "node");
}

std::optional<Labels> Grammar::query_key(std::string_view query) {
    return dotted(fold(query), "query");
}

bool Grammar::is_query(Octets key) { return last_label(text(key)) == "query"; }

std::optional<Labels> Grammar::type_of(std::string_view service) {
    Labels labels;
    if (!is_service_label(service) || !append_label(labels, "_" + std::string(service))) {
        return std::nullopt;
    }
    append_label(labels, "_tcp");
    return labels;
}

std::optional<Labels> Grammar::subtype_key(std::string_view tag, std::string_view service) {
    const auto type = type_of(service);
    Labels labels;
    if (!type || has_dot(tag) || !append_label(labels, "_" + fold(tag))) return std::nullopt;
    append_label(labels, "_sub");
    return labels + fold(*type);
}

std::vector<Labels> Grammar::implied_by_tag(std::string_view tag) {
    Labels labels;
    if (has_dot(tag) || !append_label(labels, "_" + fold(tag))) return {};
    return {labels, labels + std::string(service_label)};
}

std::optional<Labels> Grammar::target(std::optional<Labels> labels) const {
    if (!labels) return std::nullopt;
    append_label(*labels, datacenter_);
    if (!fits(*labels)) return std::nullopt;
    return labels;
}

std::optional<Labels> Grammar::node_target(std::string_view node) const {
    return target(dotted(node, "node"));
}

std::optional<Labels> Grammar::service_target(std::string_view service) const {
    if (!is_service_label(service)) return std::nullopt;
    return target(dotted(service, "service"));
}

Labels Grammar::address_target(const IpAddress& address) const {
    return target(dotted(format_hex(address), "addr")).value();
}

}  // namespace dns
