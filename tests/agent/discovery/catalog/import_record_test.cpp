#include "agent/discovery/catalog/import_record.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

TEST(ImportRecord, a_path_tells_any_names) {
    const ImportName name{"we/b@", "1@2%", "ho@st/..", "west"};

    EXPECT_EQ(parse_import_path(import_path(name)), name);
    EXPECT_EQ(import_path({"web", "1", "host1", "west"}), "/roster/imported/web/1@host1@west");
}

TEST(ImportRecord, an_instance_has_only_one_path) {
    for (const std::string below : {"web",
                                    "web/1@west",
                                    "web/@host1@west",
                                    "web/1@host1@",
                                    "%77eb/1@host1@west",
                                    "../services/web/1@host1@west",
                                    "web/1@host1@we.st"})
        EXPECT_EQ(parse_import_path("/roster/imported/" + below), std::nullopt) << below;
}

}  // namespace
}  // namespace agent::catalog
