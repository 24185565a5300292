#pragma once
// A catalog for the tests of the page's lists, and a way to read them.

#include "tests/http/face.hpp"

#include <boost/json.hpp>

#include <string>
#include <vector>

namespace http::page {

using Names = std::vector<std::string>;

// "web" fails on host2 with version 2; "db" is well; "cache" is down.
inline agent::catalog::Publication shop_publication() {
    constexpr auto critical = agent::Health::critical;
    const auto host1 = support::make_node("host1", "10.0.0.1");
    const auto host2 = support::make_node("host2", "10.0.0.2");
    auto publication = support::publication(10);
    publication.nodes = {{.after = host1}, {.after = host2}};
    publication.services = {
        {.after =
             support::make_service("cache", {{.node = host2, .port = 6379, .health = critical}})},
        {.after = support::make_service("db", {{.node = host1, .port = 5432, .tags = {"sql"}}})},
        {.after = support::make_service(
             "web",
             {{.node = host1, .meta = {{"version", "1"}}},
              {.node = host2, .health = critical, .meta = {{"version", "2"}}}})}};
    return publication;
}

inline boost::json::value read_list(const Face& face, const std::string& target) {
    const auto reply = face.get("/v1/roster/page/" + target);
    EXPECT_EQ(reply.status, 200) << reply.body;
    return boost::json::parse(reply.body);
}

inline Names column_of(const boost::json::value& list, const std::string& field) {
    Names names;
    for (const auto& row : list.at("Rows").as_array())
        names.emplace_back(row.at(field).as_string());
    return names;
}

}  // namespace http::page
