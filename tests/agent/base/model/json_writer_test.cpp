#include "agent/base/model/json_writer.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

template <class Noun>
void expect_the_text_of_its_tree(const Noun& noun) {
    for (const auto defaults : {Defaults::left_out, Defaults::written}) {
        JsonWriter out;
        out.put_fields(noun, defaults);
        EXPECT_EQ(out.finish(), boost::json::serialize(fields_json(noun, &Keys::znode, defaults)));
    }
}

TEST(JsonWriter, writes_the_same_text_as_a_tree_for_any_byte) {
    for (int byte = 0; byte < 256; ++byte) {
        const auto text = "a" + std::string(1, static_cast<char>(byte));
        ServiceDefinition service;
        service.name = text;
        service.tags = {text, "", "größer"};
        service.meta = {{text, text}, {"b", ""}};
        service.ports = {{text, 80, true}, {"admin", 81}};
        service.tagged_addresses = {{"wan", {text, 443}}};
        service.weights.warning = 0;
        service.expect = 3;
        expect_the_text_of_its_tree(service);

        CheckDefinition check;
        check.header = {{text, text}, {"b", "c"}};
        check.expected_status = {200, 204};
        check.interval = std::chrono::milliseconds(1500);
        check.initial_status = Health::warning;
        expect_the_text_of_its_tree(check);
    }
}

TEST(JsonWriter, writes_the_same_text_as_a_tree_for_blank_nouns) {
    expect_the_text_of_its_tree(ServiceDefinition());
    expect_the_text_of_its_tree(CheckDefinition());
    expect_the_text_of_its_tree(InstanceRecord());
    expect_the_text_of_its_tree(NodeRecord());
}

}  // namespace
}  // namespace agent
