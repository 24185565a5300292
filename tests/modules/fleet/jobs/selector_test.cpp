#include "modules/fleet/jobs/selector.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(SelectorGrammar, a_key_begins_a_term_and_a_word_ends_one) {
    const auto read = parse_selector({"a,b*,service=web,db,tag=x.enable=true", "all", "c"});

    ASSERT_TRUE(read.value) << read.error;
    std::vector<std::string> terms;
    for (const auto& term : *read.value) terms.push_back(term.name + " " + term.text);
    EXPECT_EQ(terms,
              (std::vector<std::string>{
                  "host a,b*", "service service=web,db", "tag tag=x.enable=true", "host c"}));
    EXPECT_TRUE(read.value->front().allows("B7"));
    EXPECT_FALSE(read.value->front().allows("a7"));
}

TEST(SelectorGrammar, refuses_what_it_does_not_have) {
    for (const auto* word : {"",
                             ",",
                             "a,",
                             "=a",
                             "zone=",
                             "zone!=a",
                             "zone==a",
                             "service=web,zoen=a",
                             "service=web, zone=a",
                             "service=web zone=a",
                             "service=web&zone=a",
                             "meta.=1",
                             "!web1",
                             "*-db",
                             "web[1-3]",
                             "web?",
                             "a|b",
                             "{}"})
        EXPECT_FALSE(parse_selector({word}).value) << word;
}

TEST(SelectorGrammar, has_limits) {
    EXPECT_TRUE(parse_selector(std::vector<std::string>(terms_max, "a")).value);
    EXPECT_FALSE(parse_selector(std::vector<std::string>(terms_max + 1, "a")).value);
    std::string word = "a";
    for (std::size_t i = 1; i < values_max; ++i) word += ",a";
    EXPECT_TRUE(parse_selector({word}).value);
    EXPECT_FALSE(parse_selector({word, "a"}).value);
}

}  // namespace
}  // namespace agent::jobs
