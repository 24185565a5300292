#include "modules/fleet/files/version.hpp"

#include <gmock/gmock.h>

namespace agent::files {
namespace {

TEST(FilesVersion, any_bytes_come_back_as_they_were) {
    const Files files{{"a b", {std::string("x1 a\n\0\xff", 7), true}}, {"empty/", {}}, {"ü/c", {}}};

    EXPECT_EQ(decode_files(encode(files)).value, files);
}

TEST(FilesVersion, a_name_stays_within_its_folder) {
    for (const auto* name : {"",
                             "/",
                             "/etc/passwd",
                             "..",
                             "../a",
                             "a/../../b",
                             "a//b",
                             "./a",
                             "a/.",
                             "a//",
                             "a\nb",
                             "a\x1b[2J",
                             "\xff"}) {
        EXPECT_FALSE(decode_files(encode(Files{{name, {}}})).value) << name;
    }
}

TEST(FilesVersion, a_name_is_a_file_or_a_folder) {
    EXPECT_TRUE(check_files({{"a", {}}, {"a.b", {}}, {"a/b", {}}}).failed());
    EXPECT_TRUE(check_files({{"a/", {"content"}}}).failed());
    EXPECT_TRUE(check_files({}).failed());
}

TEST(FilesVersion, the_limits_name_the_largest_file) {
    Files files{{"small", {"x"}}, {"large", {}}};
    files["large"].content.resize(version_bytes_max - size_of(files));
    EXPECT_EQ(decode_files(encode(files)).value, files);

    files["large"].content += 'x';
    EXPECT_THAT(check_files(files).why(), testing::HasSubstr("large"));

    Files many;
    for (std::size_t i = 0; i <= files_max; ++i) many[std::to_string(i)] = {};
    EXPECT_TRUE(check_files(many).failed());
}

TEST(FilesVersion, bytes_that_we_would_not_write_are_refused) {
    for (const auto* bytes : {"-2 a\nx",
                              "-01 a\nx",
                              "?1 a\nx",
                              "-0 b\n-0 a\n",
                              "-0 a\n-0 a\n",
                              " \n",
                              "-99999999999999999999999 a\n",
                              "-0a\n"})
        EXPECT_FALSE(decode_files(bytes).value) << bytes;
}

TEST(FilesVersion, a_folder_replaces_all_below_it_and_a_file_only_itself) {
    const Files others{
        {"a/1", {"old"}}, {"a/2", {"old"}}, {"b/1", {"old"}}, {"c/", {}}, {"d/1", {}}};

    EXPECT_EQ(combine({{"a/1", {"new"}}, {"b/", {}}, {"b/2", {}}, {"c/1", {}}, {"d/", {}}}, others),
              (Files{{"a/1", {"new"}}, {"a/2", {"old"}}, {"b/2", {}}, {"c/1", {}}, {"d/", {}}}));
}

}  // namespace
}  // namespace agent::files
