#include "dns/names/grammar.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>

namespace dns {
namespace {

using PlaceKind = Place::Kind;

struct Located {
    PlaceKind kind;
    std::string key;  // as text with a final dot
    std::string apex;
    std::string address;

    bool operator==(const Located&) const = default;
};

void PrintTo(const Located& located, std::ostream* out) {
    *out << static_cast<int>(located.kind) << " key=" << located.key << " apex=" << located.apex
         << " address=" << located.address;
}

Located locate(const Grammar& grammar, const std::string& name) {
    const auto wire = parse_name(name).value();
    QueryName query;
    EXPECT_TRUE(read_name(octets(wire), 0, query));
    Place place;
    grammar.locate(query, place);
    if (place.kind == PlaceKind::outside) return {PlaceKind::outside, "", "", ""};
    return {place.kind,
            place.key.empty() ? "" : format_name(place.key),
            format_name(query.whole().subspan(place.apex_at)),
            place.kind == PlaceKind::address ? format_hex(place.address) : ""};
}

Grammar roster() { return {"Roster.internal", "DC1", {"10.0.0.0/8"}}; }

const std::string apex = "roster.internal.";

TEST(Grammar, returns_the_labels_before_the_domain_as_key) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "Web.Service.Roster.Internal"),
              (Located{PlaceKind::key, "web.service.", apex, ""}));
    EXPECT_EQ(locate(grammar, "primary.web.service.roster.internal"),
              (Located{PlaceKind::key, "primary.web.service.", apex, ""}));
    EXPECT_EQ(locate(grammar, "host1.node.roster.internal"),
              (Located{PlaceKind::key, "host1.node.", apex, ""}));
    EXPECT_EQ(locate(grammar, "nonsense.roster.internal"),
              (Located{PlaceKind::key, "nonsense.", apex, ""}));
}

TEST(Grammar, accepts_only_the_own_datacenter_before_the_domain) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "web.service.dc1.roster.internal"),
              (Located{PlaceKind::key, "web.service.", apex, ""}));
    EXPECT_EQ(locate(grammar, "web.service.dc2.roster.internal"),
              (Located{PlaceKind::key, "web.service.dc2.", apex, ""}));
    EXPECT_EQ(locate(grammar, "dc1.roster.internal"), (Located{PlaceKind::implied, "", apex, ""}));
    EXPECT_EQ(locate(grammar, "web.service.dc1.dc.roster.internal"),
              (Located{PlaceKind::key, "web.service.", apex, ""}));
    EXPECT_EQ(locate(grammar, "web.service.dc2.dc.roster.internal"),
              (Located{PlaceKind::key, "web.service.dc2.dc.", apex, ""}));
    EXPECT_EQ(locate(grammar, "dc1.dc.roster.internal"),
              (Located{PlaceKind::implied, "", apex, ""}));
}

TEST(Grammar, uses_dns_sd_names_as_keys) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "Web-1@host1._web._tcp.dc1.roster.internal"),
              (Located{PlaceKind::key, "web-1@host1._web._tcp.", apex, ""}));
    EXPECT_EQ(locate(grammar, "_dns-sd._udp.roster.internal"),
              (Located{PlaceKind::key, "_dns-sd._udp.", apex, ""}));
    EXPECT_EQ(locate(grammar, "_dns-sd._tcp.roster.internal"),
              (Located{PlaceKind::key, "dns-sd.service.", apex, ""}));
}

TEST(Grammar, has_no_key_for_names_that_start_with_an_asterisk) {
    EXPECT_FALSE(Grammar::service_key("*"));
    EXPECT_FALSE(Grammar::tags_key({"*"}, "web"));
    EXPECT_FALSE(Grammar::node_key("*"));
    EXPECT_FALSE(Grammar::node_key("*.example"));
    EXPECT_TRUE(Grammar::service_key("a*"));
}

TEST(Grammar, maps_underscored_names_to_the_services_key) {
    const auto grammar = roster();
    const Located web{PlaceKind::key, "web.service.", apex, ""};
    const Located primary{PlaceKind::key, "primary.web.service.", apex, ""};

    EXPECT_EQ(locate(grammar, "_web._tcp.roster.internal"), web);
    EXPECT_EQ(locate(grammar, "_web._tcp.service.roster.internal"), web);
    EXPECT_EQ(locate(grammar, "_web._TCP.dc1.roster.internal"), web);
    EXPECT_EQ(locate(grammar, "_web._primary.service.dc1.roster.internal"), primary);
    EXPECT_EQ(locate(grammar, "_web._primary.roster.internal"), primary);
    EXPECT_EQ(locate(grammar, "_._tcp.roster.internal").kind, PlaceKind::missing);
    EXPECT_EQ(locate(grammar, "_tcp.roster.internal"),
              (Located{PlaceKind::key, "_tcp.", apex, ""}));
}

TEST(Grammar, keeps_the_order_of_tags) {
    const auto grammar = roster();
    const Located both{PlaceKind::key, "b.a.web.service.", apex, ""};

    EXPECT_EQ(locate(grammar, "b.a.web.service.roster.internal"), both);
    EXPECT_EQ(locate(grammar, "B.A.Web.service.dc1.roster.internal"), both);
    EXPECT_EQ(Grammar::tag_key("v1.0.1", "Web"),
              Grammar::tags_key({"v1", "0", "1"}, "web").value());
    for (const auto* tag : {"", "v1.", ".v1", "v1..2", "v1._tcp", "_v1.2", "*.v1"})
        EXPECT_FALSE(Grammar::tag_key(tag, "web")) << tag;
    EXPECT_EQ(locate(grammar, "b.a.web.node.roster.internal").key, "b.a.web.node.");
}

TEST(Grammar, handles_the_longest_underscored_name) {
    const auto grammar = roster();
    const std::string label(62, 'a');

    const auto located = locate(grammar, "_" + label + "._" + label + ".roster.internal");

    EXPECT_EQ(located, (Located{PlaceKind::key, label + "." + label + ".service.", apex, ""}));
}

TEST(Grammar, parses_addresses_in_labels) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "0A000001.addr.dc1.roster.internal"),
              (Located{PlaceKind::address, "", apex, "0a000001"}));
    EXPECT_EQ(locate(grammar, "0a00000.addr.roster.internal").kind, PlaceKind::missing);
    EXPECT_EQ(locate(grammar, "x.0a000001.addr.roster.internal").kind, PlaceKind::missing);
    EXPECT_EQ(locate(grammar, "addr.roster.internal").key, "addr.");
}

TEST(Grammar, compares_the_domain_only_at_label_boundaries) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "roster.internal").kind, PlaceKind::apex);
    EXPECT_EQ(locate(grammar, "internal").kind, PlaceKind::outside);
    EXPECT_EQ(locate(grammar, "web.service.consul").kind, PlaceKind::outside);
    EXPECT_EQ(locate(grammar, "xroster.internal").kind, PlaceKind::outside);
    // This is one label whose last octets are equal to the domain.
    EXPECT_EQ(locate(grammar, "a\\006roster\\008internal").kind, PlaceKind::outside);
    EXPECT_EQ(locate(grammar, ".").kind, PlaceKind::outside);
}

TEST(Grammar, owns_the_reverse_names_of_the_prefixes_and_loopback) {
    const auto grammar = roster();

    EXPECT_EQ(locate(grammar, "1.2.3.10.in-addr.arpa"),
              (Located{PlaceKind::key, "1.2.3.10.in-addr.", "10.in-addr.arpa.", ""}));
    EXPECT_EQ(locate(grammar, "1.0.0.127.IN-ADDR.ARPA").apex, "127.in-addr.arpa.");
    EXPECT_EQ(locate(grammar, "10.in-addr.arpa").kind, PlaceKind::apex);
    EXPECT_EQ(locate(grammar, "1.2.3.11.in-addr.arpa").kind, PlaceKind::outside);
    EXPECT_EQ(locate(grammar, "arpa").kind, PlaceKind::outside);
    std::string loopback = "1.";
    for (int i = 0; i < 31; ++i) loopback += "0.";
    const auto located = locate(grammar, loopback + "ip6.arpa");
    EXPECT_EQ(located.kind, PlaceKind::apex);
    EXPECT_EQ(located.key, loopback + "ip6.");
}

TEST(Grammar, splits_a_prefix_that_ends_within_an_octet_into_zones) {
    const Grammar grammar("roster.internal", "dc1", {"192.168.64.0/18", "fd00::/10", "0.0.0.0/0"});
    const Grammar narrow("roster.internal", "dc1", {"192.168.64.0/18", "fd00::/10"});

    EXPECT_EQ(locate(narrow, "1.64.168.192.in-addr.arpa").apex, "64.168.192.in-addr.arpa.");
    EXPECT_EQ(locate(narrow, "1.127.168.192.in-addr.arpa").apex, "127.168.192.in-addr.arpa.");
    EXPECT_EQ(locate(narrow, "1.63.168.192.in-addr.arpa").kind, PlaceKind::outside);
    EXPECT_EQ(locate(narrow, "1.128.168.192.in-addr.arpa").kind, PlaceKind::outside);
    EXPECT_EQ(locate(narrow, "3.d.f.ip6.arpa").kind, PlaceKind::apex);
    EXPECT_EQ(locate(narrow, "4.d.f.ip6.arpa").kind, PlaceKind::outside);
    EXPECT_EQ(locate(grammar, "1.128.168.192.in-addr.arpa").apex, "in-addr.arpa.");
}

TEST(Grammar, locates_the_keys_that_the_compiler_uses) {
    const auto grammar = roster();
    const auto text_of = [](const std::optional<Labels>& labels) {
        return labels ? format_name(octets(*labels)) : "none";
    };

    EXPECT_EQ(text_of(Grammar::service_key("Web")), "web.service.");
    EXPECT_EQ(text_of(Grammar::tags_key({"primary"}, "Web")), "primary.web.service.");
    EXPECT_EQ(text_of(Grammar::node_key("Host.Example")), "host.example.node.");
    EXPECT_EQ(text_of(grammar.node_target("Host")), "Host.node.DC1.");
    EXPECT_EQ(text_of(grammar.service_target("Web")), "Web.service.DC1.");
    EXPECT_EQ(text_of(grammar.address_target(*parse_ip("10.0.0.1"))), "0a000001.addr.DC1.");
    ASSERT_EQ(Grammar::implied_by_tag("Primary").size(), 2U);
    EXPECT_EQ(text_of(Grammar::implied_by_tag("Primary")[0]), "_primary.");
    EXPECT_EQ(text_of(Grammar::implied_by_tag("Primary")[1]), "_primary.service.");
}

TEST(Grammar, has_no_key_for_names_that_dns_cannot_represent) {
    const auto grammar = roster();

    EXPECT_FALSE(Grammar::service_key("a.b"));
    EXPECT_FALSE(Grammar::service_key(""));
    EXPECT_FALSE(Grammar::service_key(std::string(64, 'a')));
    EXPECT_FALSE(Grammar::tags_key({"v1.2"}, "web"));
    EXPECT_FALSE(Grammar::node_key("a..b"));
    EXPECT_TRUE(Grammar::service_key("a b\377"));
    std::string deep;
    for (int i = 0; i < 100; ++i) deep += "aa.";
    EXPECT_FALSE(Grammar::node_key(deep + "a"));
    EXPECT_FALSE(grammar.node_target(deep.substr(0, 236) + "a"));
    EXPECT_TRUE(Grammar::implied_by_tag(std::string(63, 'a')).empty());
}

TEST(Grammar, throws_if_the_domain_or_datacenter_is_invalid) {
    EXPECT_THROW(Grammar("a..b", "dc1", {}), std::runtime_error);
    EXPECT_THROW(Grammar("", "dc1", {}), std::runtime_error);
    EXPECT_THROW(Grammar("roster.internal", "", {}), std::runtime_error);
    EXPECT_THROW(Grammar("roster.internal", "dc1", {"10.0.0.0/99"}), std::runtime_error);
    EXPECT_THROW(Grammar("roster.internal", "Service", {}), std::runtime_error);
    EXPECT_THROW(Grammar("office.local", "dc1", {}), std::runtime_error);
    EXPECT_NO_THROW(Grammar("notlocal", "dc1", {}));
}

std::vector<std::string> spelled(const Grammar& grammar, const std::string& key) {
    auto labels = parse_name(key).value();
    labels.pop_back();
    std::vector<std::string> names;
    for (const auto& name : grammar.spellings(Space::forward, labels)) {
        names.push_back(format_name(octets(name)));
        EXPECT_EQ(locate(grammar, names.back()).kind == PlaceKind::address
                      ? key + "."
                      : locate(grammar, names.back()).key,
                  key + ".");
    }
    return names;
}

TEST(Grammar, lists_every_spelling_of_a_key) {
    const auto grammar = roster();
    using Names = std::vector<std::string>;

    EXPECT_EQ(spelled(grammar, "web.service"),
              (Names{"web.service.roster.internal.",
                     "web.service.dc1.roster.internal.",
                     "_web._tcp.service.roster.internal.",
                     "_web._tcp.service.dc1.roster.internal.",
                     "_web._tcp.roster.internal.",
                     "_web._tcp.dc1.roster.internal."}));
    EXPECT_EQ(spelled(grammar, "v1.web.service").size(), 6U);
    EXPECT_EQ(spelled(grammar, "tcp.web.service").size(), 2U)
        << "_web._tcp is the service without a tag";
    EXPECT_EQ(spelled(grammar, "a.b.web.service"),
              (Names{"a.b.web.service.roster.internal.", "a.b.web.service.dc1.roster.internal."}));
    EXPECT_EQ(spelled(grammar, "_http._tcp.web.service").size(), 2U);
    EXPECT_EQ(spelled(grammar, "host1.node").size(), 2U);
    EXPECT_EQ(spelled(grammar, "0a000001.addr").size(), 2U);
    EXPECT_EQ(spelled(grammar, "ns").size(), 2U);
}

TEST(Grammar, lists_the_domain_and_the_configured_reverse_zones_for_transfers) {
    const auto grammar = roster();

    ASSERT_EQ(grammar.zones().size(), 2U);
    EXPECT_EQ(format_name(octets(grammar.zones()[0]->apex)), "roster.internal.");
    EXPECT_EQ(format_name(octets(grammar.zones()[1]->apex)), "10.in-addr.arpa.");
}

}  // namespace
}  // namespace dns
