#include "modules/page/listing.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PageListing, pages_through_the_ranks_in_their_order) {
    const auto page_at = [](std::size_t offset) {
        Ranked<std::size_t> rows(offset);
        for (std::size_t row = 0; row < 500; ++row) rows.add(row % 2, row);
        return rows.encode([](std::size_t row) { return boost::json::value(row); });
    };

    EXPECT_EQ(page_at(0).at("Total"), 500);
    EXPECT_EQ(page_at(0).at("Rows").as_array().size(), rows_max);
    EXPECT_EQ(page_at(200).at("Rows").at(49), 498);
    EXPECT_EQ(page_at(200).at("Rows").at(50), 1);
    EXPECT_TRUE(page_at(500).at("Rows").as_array().empty());
}

TEST(PageListing, refuses_malformed_parameters) {
    Face face;
    face.publish(shop_publication());
    for (const std::string query : {"offset=-1", "offset=x", "offset=2000001", "from=1e3"})
        EXPECT_EQ(face.get("/v1/roster/page/services?" + query).status, 400) << query;
}

TEST(PageListing, does_not_call_an_unread_catalog_empty) {
    EXPECT_EQ(Face().get("/v1/roster/page/services").status, 500);
}

}  // namespace
}  // namespace http::page
