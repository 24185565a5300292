#include "dns/names/gaps.hpp"

#include "agent/discovery/following/subject.hpp"
#include "tests/support/partial_names.hpp"

#include <gtest/gtest.h>

namespace dns {
namespace {

// The subject of the name's gap; "query" for a prepared query; empty if there is no gap.
std::string gap_of(const std::string& whole) {
    const support::PartialNames names;
    QueryName name;
    Place place;
    EXPECT_TRUE(read_name(octets(parse_name(whole).value()), 0, name));
    names.face.grammar.locate(name, place);
    if (!names.gaps.has(place)) return {};
    const auto subject = Gaps::subject_of(place);
    return subject ? subject->text() : "query";
}

TEST(Gaps, every_name_of_a_service_that_is_not_followed_is_one) {
    for (const std::string name : {"db.service",
                                   "DB.service.dc1",
                                   "b.a.db.service",
                                   "_db._tcp",
                                   "_db._v1.service",
                                   "_admin._tcp.db.service",
                                   "x._db._tcp",
                                   "_v1._sub._db._tcp",
                                   "db.one"})
        EXPECT_EQ(gap_of(name + ".roster.internal"), "service/db") << name;
}

TEST(Gaps, other_names_are_answered_at_once) {
    for (const std::string name : {"web.service",
                                   "db.web.service",
                                   "nothing.service",
                                   "service",
                                   "db",
                                   "host1.node",
                                   "query",
                                   "a.db.one",
                                   "0a000001.addr",
                                   "_services._dns-sd._udp"})
        EXPECT_EQ(gap_of(name + ".roster.internal"), "") << name;
    EXPECT_EQ(gap_of("db.service.example"), "");
    EXPECT_EQ(gap_of("0.0.10.in-addr.arpa"), "");
}

TEST(Gaps, only_a_server_knows_nodes_and_addresses) {
    EXPECT_EQ(gap_of("a.b.node.roster.internal"), "node/a.b");
    EXPECT_EQ(gap_of("1.0.0.10.in-addr.arpa"), "address/10.0.0.1");
    EXPECT_EQ(gap_of("front.query.roster.internal"), "query");
}

}  // namespace
}  // namespace dns
