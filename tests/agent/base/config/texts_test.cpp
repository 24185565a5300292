#include "agent/base/config/texts.hpp"

#include "agent/base/config/file.hpp"
#include "tests/agent/configuration_text.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <variant>
#include <vector>

namespace {

using agent::config::Config;
using tests::Lines;
using Errors = std::vector<agent::config::ConfigError>;

// A roster.toml with a roster.d beside it.
class ConfigTexts : public testing::Test {
protected:
    ConfigTexts() { std::filesystem::create_directory(folder_ / "roster.d"); }

    void write(const std::string& name, const std::string& text) {
        std::ofstream(folder_ / name) << text;
    }

    [[nodiscard]] std::string path(const std::string& name) const {
        return (folder_ / name).string();
    }

    [[nodiscard]] Config load() const {
        const auto loaded = agent::config::load_config(folder_ / "roster.toml");
        if (const auto* errors = std::get_if<Errors>(&loaded)) {
            for (const auto& error : *errors) ADD_FAILURE() << agent::config::format(error);
            return {};
        }
        return std::get<Config>(loaded);
    }

    [[nodiscard]] Lines errors() const {
        Lines found;
        const auto loaded = agent::config::load_config(folder_ / "roster.toml");
        const auto* errors = std::get_if<Errors>(&loaded);
        for (const auto& error : errors != nullptr ? *errors : Errors{}) {
            found.push_back(error.file + ":" + tests::gist(error));
        }
        return found;
    }

    coord::TemporaryDirectory folder_;
};

TEST_F(ConfigTexts, the_files_of_roster_d_are_merged_key_by_key_in_the_order_of_their_names) {
    write("roster.toml", R"(node = "a"
[dns]
listen = ["127.0.0.1:1"]
workers = 2
service_ttl = { "db" = "1s", "web" = "1s" }
[log.levels]
"dns" = "debug"
)");
    write("roster.d/20-last.toml", "[dns]\nlisten = [\"127.0.0.1:3\"]\n");
    write("roster.d/10-first.toml", R"(zone = "z"
[dns]
listen = ["127.0.0.1:2"]
service_ttl = { "web" = "5s" }
[coord.limits]
connections_max = 7
)");

    const auto config = load();

    EXPECT_EQ(config.node + config.zone, "az");
    EXPECT_EQ(config.dns.listen, Lines{"127.0.0.1:3"});
    EXPECT_EQ(config.dns.workers, 2U);
    EXPECT_EQ(config.dns.service_ttl.at("db").count(), 1);
    EXPECT_EQ(config.dns.service_ttl.at("web").count(), 5);
    EXPECT_EQ(config.coord.limits.connections_max, 7U);
    EXPECT_EQ(config.log.levels.at("dns"), "debug");
}

TEST_F(ConfigTexts, arrays_of_tables_are_joined) {
    write("roster.toml", "[[service]]\nname = \"a\"\n[[dns.record]]\nname = \"r\"\ntxt = \"1\"\n");
    write("roster.d/b.toml",
          "[service]\nname = \"b\"\n[[dns.key]]\nname = \"k\"\nsecret = \"YWJj\"\n");
    write("roster.d/c.toml",
          "[[service]]\nname = \"c\"\n[dns.update]\nkey = \"k\"\nnames = \"*\"\n");

    const auto config = load();

    ASSERT_EQ(config.services.size(), 3U);
    EXPECT_EQ(config.services[1].name, "b");
    EXPECT_EQ(config.services[2].name, "c");
    EXPECT_EQ(config.dns.records.size(), 1U);
    EXPECT_EQ(config.dns.updates.at(0).key, "k");
}

TEST_F(ConfigTexts, errors_name_the_file_and_the_line) {
    write("roster.toml", "[dns]\nworkers = 0\n[[service]]\nname = \"a\"\n");
    write("roster.d/b.toml", "\n[dns]\nlisen = []\n\n[[service]]\nname = \"a\"\n");

    const auto found = errors();

    ASSERT_EQ(found.size(), 3U);
    EXPECT_TRUE(found[0].starts_with(path("roster.toml") + ":2: workers")) << found[0];
    EXPECT_EQ(found[1], path("roster.d/b.toml") + ":3: lisen listen");
    EXPECT_EQ(found[2], path("roster.d/b.toml") + ":5: a");
}

TEST_F(ConfigTexts, every_file_that_is_no_toml_is_named) {
    write("roster.toml", "x = \n");
    write("roster.d/a.toml", "node = \"a\"\n\ny = \n");

    const auto found = errors();

    ASSERT_EQ(found.size(), 2U);
    EXPECT_TRUE(found[0].starts_with(path("roster.toml") + ":1:")) << found[0];
    EXPECT_TRUE(found[1].starts_with(path("roster.d/a.toml") + ":3:")) << found[1];
}

TEST_F(ConfigTexts, hidden_files_and_other_names_are_left_alone) {
    write("roster.toml", "");
    write("roster.d/.a.toml", "x");
    write("roster.d/a.toml~", "x");
    write("roster.d/README", "x");

    EXPECT_EQ(errors(), Lines{});
}

TEST_F(ConfigTexts, what_cannot_be_read_is_an_error) {
    write("roster.toml", "");
    std::filesystem::create_directory(folder_ / "roster.d/a.toml");
    EXPECT_EQ(errors(), Lines{path("roster.d/a.toml") + ":0:"});

    std::filesystem::remove_all(folder_ / "roster.d");
    EXPECT_EQ(errors(), Lines{});
    write("roster.d", "");
    EXPECT_EQ(errors(), Lines{path("roster.d") + ":0:"});
}

TEST_F(ConfigTexts, are_limited_in_number_and_size) {
    const std::string comment = "#" + std::string((std::size_t{9} << 20U) - 2, ' ') + "\n";
    write("roster.toml", comment);
    write("roster.d/a.toml", comment);
    EXPECT_EQ(errors(), Lines{path("roster.d/a.toml") + ":0:"});
    write("roster.toml", comment + comment);
    EXPECT_EQ(errors(), Lines{path("roster.toml") + ":0:"});

    write("roster.toml", "");
    for (int i = 0; i <= 1000; ++i) write("roster.d/" + std::to_string(i) + ".toml", "");
    EXPECT_EQ(errors(), Lines{path("roster.d") + ":0:"});
}

std::string utf16(std::u16string_view text, bool is_big_endian) {
    std::string out;
    for (const char16_t unit : text) {
        const auto high = static_cast<char>(unit >> 8U);
        const auto low = static_cast<char>(unit & 0xffU);
        out += is_big_endian ? high : low;
        out += is_big_endian ? low : high;
    }
    return out;
}

TEST(ConfigText, is_read_as_the_editors_of_windows_save_it) {
    const std::string text = "zone = \"b\u00fcro \U0001f600\"\r\n";
    const std::u16string wide = u"zone = \"b\u00fcro \U0001f600\"\r\n";

    EXPECT_EQ(agent::config::to_utf8(text), text);
    EXPECT_EQ(agent::config::to_utf8("\xef\xbb\xbf" + text), text);
    for (const bool is_big_endian : {false, true}) {
        EXPECT_EQ(agent::config::to_utf8(utf16(u"\ufeff" + wide, is_big_endian)), text);
        EXPECT_EQ(agent::config::to_utf8(utf16(wide, is_big_endian)), text);
    }
    EXPECT_EQ(agent::config::to_utf8(""), "");
    EXPECT_EQ(agent::config::to_utf8("a" + std::string(3, '\0')), std::nullopt);
    EXPECT_EQ(agent::config::to_utf8("\xff\xfe"
                                     "a"),
              std::nullopt);
}

TEST_F(ConfigTexts, may_be_utf_16) {
    std::ofstream(folder_ / "roster.toml") << utf16(u"\ufeffnode = \"a\"\r\n", false);

    EXPECT_EQ(load().node, "a");
}

}  // namespace
