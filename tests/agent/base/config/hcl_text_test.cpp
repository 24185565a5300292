#include "agent/base/config/hcl_text.hpp"

#include "agent/base/config/file.hpp"

#include <gtest/gtest.h>

#include <string>

namespace {

using agent::config::WrittenValue;

// "a.hcl:2: column 9"; empty if there is no fault.
std::string hcl_fault(const std::string& text) {
    const auto read = agent::config::parse_hcl(text, "a.hcl");
    const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&read);
    if (errors == nullptr) return {};
    const auto fault = agent::config::format(errors->at(0));
    return fault.substr(0, fault.find(": ", fault.find("column")));
}

WrittenValue::Members read_hcl(const std::string& text) {
    const auto read = agent::config::parse_hcl(text, "a.hcl");
    EXPECT_EQ(hcl_fault(text), "");
    const auto* value = std::get_if<WrittenValue>(&read);
    return value == nullptr ? WrittenValue::Members() : *value->get_if<WrittenValue::Members>();
}

TEST(HclText, has_assignments_blocks_and_comments) {
    const auto file = read_hcl("# one\n// two\n/* three\n */ service {\n  name = \"a \\\"b\\\"\"\n"
                               "  port = 80, on = true\n  tags = [\"x\",\n \"y\",]\n}\n"
                               "service = { \"name\": \"b\" }\nratio = -1.5\n");

    ASSERT_EQ(file.size(), 3U);
    const auto& service = *file[0].value.get_if<WrittenValue::Members>();
    EXPECT_EQ(file[0].key, "service");
    EXPECT_EQ(file[0].value.line, 4U);
    EXPECT_EQ(*service.at(0).value.get_if<std::string>(), "a \"b\"");
    EXPECT_EQ(service.at(1).value.line, 6U);
    EXPECT_EQ(*service.at(1).value.get_if<std::int64_t>(), 80);
    EXPECT_EQ(*service.at(2).value.get_if<bool>(), true);
    EXPECT_EQ(service.at(3).value.get_if<WrittenValue::List>()->size(), 2U);
    EXPECT_EQ(file[1].key, "service");
    EXPECT_EQ(*file[2].value.get_if<double>(), -1.5);
}

std::string hcl_string(const std::string& value) {
    return *read_hcl("a = " + value).at(0).value.get_if<std::string>();
}

TEST(HclText, a_heredoc_loses_only_the_indentation_of_its_end) {
    EXPECT_EQ(hcl_string("<<END\n x\ny\nEND\nb = 1"), " x\ny\n");
    EXPECT_EQ(hcl_string("<<-END\n\tx\n\tEND\n"), "x\n");
    EXPECT_EQ(hcl_string("<<-END\n  if a:\n    b\n  END\n"), "if a:\n  b\n");
    EXPECT_EQ(hcl_string("<<END \nx \nEND \nb = <<END\ny\nEND\n"), "x \n");
    EXPECT_EQ(hcl_string("<<-END\n x\n   y\n  END\n"), " x\n   y\n");
    EXPECT_EQ(hcl_string("<<END\r\n\\d # /*\r\nEND x\r\nEND\r\n"), "\\d # /*\nEND x\n");
}

TEST(HclText, has_the_escapes_of_its_specification) {
    EXPECT_EQ(hcl_string(R"("\a\b\f\n\r\t\v\\\"")"), "\a\b\f\n\r\t\v\\\"");
    EXPECT_EQ(hcl_string(R"("\101\x42\u00e9\xc3\xa9\U0001F600")"), "ABéé\U0001F600");
    EXPECT_EQ(hcl_string(R"("${f("a\\b", {})}\t")"), "${f(\"a\\\\b\", {})}\t");
    EXPECT_EQ(hcl_fault(R"(a = "C:\data")"), "a.hcl:1: column 8");
    for (const std::string text :
         {"\\'", "\\x4", "\\u12", "\\ud800", "\\U00110000", "\\400", "\\8", "\\xff", "\xe9", "${"})
        EXPECT_NE(hcl_fault("a = \"" + text + "\""), "") << text;
}

TEST(HclText, has_numbers_in_three_bases) {
    const auto file = read_hcl("a = 0x1F b = 017 c = -0 d = 1e+3 e = .5");

    EXPECT_EQ(*file.at(0).value.get_if<std::int64_t>(), 31);
    EXPECT_EQ(*file.at(1).value.get_if<std::int64_t>(), 15);
    EXPECT_EQ(*file.at(2).value.get_if<std::int64_t>(), 0);
    EXPECT_EQ(*file.at(3).value.get_if<double>(), 1000);
    EXPECT_EQ(*file.at(4).value.get_if<double>(), 0.5);
    for (const std::string text : {"080", "0x", "30s", "--1", "-inf", "9223372036854775808"})
        EXPECT_EQ(hcl_fault("a = " + text), "a.hcl:1: column 5") << text;
}

TEST(HclText, labels_are_nested_blocks) {
    const auto file = read_hcl("a \"b\" c { d = 1 }");

    const auto& b = file.at(0).value.get_if<WrittenValue::Members>()->at(0);
    const auto& c = b.value.get_if<WrittenValue::Members>()->at(0);
    EXPECT_EQ(b.key + c.key + c.value.get_if<WrittenValue::Members>()->at(0).key, "bcd");
    EXPECT_TRUE(b.is_label && c.is_label && !file[0].is_label);
    EXPECT_NE(hcl_fault("a b = {}"), "");
    EXPECT_NE(hcl_fault("a “b” {}"), "");
}

TEST(HclText, never_drops_the_rest_of_a_file) {
    EXPECT_EQ(hcl_fault("a = 1\n/* b\nc = 2\n"), "a.hcl:2: column 1");
    EXPECT_EQ(hcl_fault("/*/ a = 1"), "a.hcl:1: column 1");
    EXPECT_EQ(hcl_fault("# b\rc = 2\r"), "a.hcl:1: column 1");
    EXPECT_EQ(hcl_fault(std::string("a = 1\n\0b = 2", 12)), "a.hcl:2: column 1");
}

TEST(HclText, with_a_fault_says_where) {
    EXPECT_EQ(hcl_fault("service {\n  name \"a\"\n}"), "a.hcl:2: column 8");
    EXPECT_EQ(hcl_fault("name = web"), "a.hcl:1: column 8");
    EXPECT_EQ(hcl_fault("a = [1 2]"), "a.hcl:1: column 8");
    for (const auto* text : {"a {",
                             "a = \"x",
                             "a = \"x\ny\"",
                             "a = [1,",
                             "a = <<E\nx",
                             "a",
                             "a =",
                             "}",
                             "a = 1 }",
                             "= 1",
                             "a = 10.0.0.5",
                             "\xff",
                             "a = 1e",
                             "a = 1e999"}) {
        EXPECT_TRUE(hcl_fault(text).starts_with("a.hcl:")) << text;
    }
}

TEST(HclText, is_not_nested_without_end) {
    std::string deep = "a = ";
    for (int i = 0; i < 100'000; ++i) deep += "[";
    EXPECT_TRUE(hcl_fault(deep).starts_with("a.hcl:1:")) << hcl_fault(deep);
    std::string labels;
    for (int i = 0; i < 100'000; ++i) labels += "a ";
    EXPECT_TRUE(hcl_fault(labels + "{}").starts_with("a.hcl:1:"));
}

}  // namespace
