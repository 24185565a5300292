#include "agent/discovery/sinks/template_text.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <vector>

namespace {

class TemplateTextTest : public testing::Test {
protected:
    std::string write(const std::string& name, const std::string& text) {
        std::ofstream(folder_ / name) << text;
        return folder_ / name;
    }
    std::string read(const std::string& text) {
        const auto whole = agent::sinks::read_template(write("main", text));
        return whole.value ? *whole.value : "error: " + whole.error;
    }

    coord::TemporaryDirectory folder_;
};

TEST_F(TemplateTextTest, an_included_template_stands_in_place_of_its_tag) {
    write("server.mustache", "server {{endpoint}}{{> options}};\n");
    write("options.mustache", " weight={{weight}}");

    EXPECT_EQ(read("{{#instances}}\n{{>server}}\n{{/instances}}\n"),
              "{{#instances}}\nserver {{endpoint}} weight={{weight}};\n{{/instances}}\n");
}

TEST_F(TemplateTextTest, what_cannot_be_included_is_an_error) {
    const auto loop = write("loop.mustache", "{{> loop}}");

    EXPECT_TRUE(read("{{> none}}").starts_with("error: " + (folder_ / "none.mustache").string()));
    EXPECT_TRUE(read("{{> loop}}").starts_with("error: " + loop));
}

TEST_F(TemplateTextTest, a_hostile_growth_is_refused) {
    write("a.mustache", std::string(1U << 20U, 'x'));

    std::string many;
    for (int i = 0; i < 17; ++i) many += "{{> a}}";

    EXPECT_TRUE(read(many).starts_with("error: "));
}

TEST_F(TemplateTextTest, no_file_is_read_that_is_not_trusted) {
    const auto other = write("other.mustache", "");

    const auto read =
        agent::sinks::read_template(write("main", "{{> other}}"), [&](const auto& file) {
            return file == other ? coord::failure("not " + other) : coord::Fallible();
        });

    EXPECT_EQ(read.error, "not " + other);
}

TEST(TemplateTags, are_found_with_their_kinds) {
    std::string kinds;
    std::string names;
    for (const auto& tag :
         agent::sinks::find_tags("{{a}} {{{ b }}}{{# c }}{{! {{> x}}{{&d}}{{=<% %>=}}{{e}}")) {
        kinds += tag.kind == 0 ? '-' : tag.kind;
        names += std::string(tag.name) + ",";
    }

    EXPECT_EQ(kinds, "-{#!&=");
    EXPECT_EQ(names, "a,b,c,{{> x,d,<% %>=,");
    EXPECT_TRUE(agent::sinks::find_tags("{{").empty());
}

}  // namespace
