#include "dns/names/static_name.hpp"

#include "dns/names/target.hpp"
#include "dns/wire/ip_address.hpp"
#include "dns/wire/query.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>
#include <string>

namespace dns {

namespace {

[[noreturn]] void refuse(const agent::config::DnsRecordConfig& record, const std::string& why) {
    throw std::runtime_error("dns.record \"" + record.name + "\": " + why);
}

// Parses a name. It is relative to the domain unless it ends with a dot (RFC 1035 §5.1).
std::optional<Labels> absolute(std::string_view name, const Grammar& grammar) {
    auto labels = parse_name(name);
    if (!labels || name.ends_with('.')) return labels;
    labels->pop_back();  // the root
    *labels += grammar.domain();
    if (labels->size() > name_bytes_max) return std::nullopt;
    return labels;
}

Labels key_of(const agent::config::DnsRecordConfig& record, const Grammar& grammar) {
    const auto whole = absolute(record.name, grammar);
    QueryName name;
    Place place;
    if (!whole || !read_name(octets(*whole), 0, name)) refuse(record, "not a valid name");
    grammar.locate(name, place);
    if (place.kind != Place::Kind::key || place.zone->space != Space::forward) {
        refuse(record, "must be a name below the domain");
    }
    if (!Grammar::is_free(text(place.key))) refuse(record, "reserved for services and nodes");
    return Labels(text(name.whole()).substr(0, place.apex_at));
}

}  // namespace

std::vector<std::string> find_faults(const std::vector<agent::config::DnsRecordConfig>& records,
                                     const Grammar& grammar) {
    std::vector<std::string> faults;
    std::set<Labels> keys;
    for (const auto& record : records) {
        try {
            const auto made = compile(record, grammar, std::chrono::seconds(0));
            if (!keys.insert(made.key).second) refuse(record, "defined twice");
        } catch (const std::runtime_error& wrong) {
            faults.emplace_back(wrong.what());
        }
    }
    return faults;
}

StaticName compile(const agent::config::DnsRecordConfig& record,
                   const Grammar& grammar,
                   std::chrono::seconds ttl) {
    StaticName made{key_of(record, grammar), {}};
    const auto seconds = static_cast<std::uint32_t>(record.ttl.value_or(ttl).count());
    AnswerBuilder a;
    AnswerBuilder aaaa;
    AnswerBuilder cname;
    AnswerBuilder txt;
    for (const auto& address : record.addresses) {
        const auto ip = parse_host_ip(address);
        if (!ip) refuse(record, "\"" + address + "\" is not an IP address");
        (ip->is_v4() ? a : aaaa).add(ip->is_v4() ? rr::a : rr::aaaa, seconds, ip->octets());
    }
    for (const auto& line : record.texts) txt.add(rr::txt, seconds, text_rdata(line));
    if (!record.cname.empty()) {
        const auto target = absolute(record.cname, grammar);
        if (!target) refuse(record, "\"" + record.cname + "\" is not a valid name");
        // RFC 1034 §3.6.2.
        if (!a.empty() || !aaaa.empty() || !txt.empty())
            refuse(record, "a cname cannot have other records");
        cname.add(rr::cname, seconds, octets(*target));
    }
    made.answers[Slot::a] = a.build();
    made.answers[Slot::aaaa] = aaaa.build();
    made.answers[Slot::cname] = cname.build();
    made.answers[Slot::txt] = txt.build();
    return made;
}

}  // namespace dns
