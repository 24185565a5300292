#include "agent/cluster/authority/token_watch.hpp"

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "coord/base/reporter.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

namespace agent::authority {
namespace {

TEST(TokenWatch, a_host_counts_once_it_has_been_refused_for_a_while) {
    const auto reporter = std::make_shared<coord::Reporter>("");
    const coord::ReporterScope scope(reporter);
    TokenWatch watch;
    const TokenWatch::Time begun;

    watch.note_refused("a", "why", begun);
    watch.note_refused("b", "why", begun + TokenWatch::told_after);
    EXPECT_TRUE(reporter->list_faults().empty());
    watch.note_refused("a", "why", begun + TokenWatch::told_after);
    EXPECT_EQ(reporter->list_faults().size(), 1U);
    watch.note_admitted("a", begun + TokenWatch::told_after);
    EXPECT_TRUE(reporter->list_faults().empty());
}

TEST(TokenWatch, only_a_token_in_files_is_about_to_end) {
    const auto day = in_ms(std::chrono::days(1));
    Invitation token{.until_ms = 100 * day, .hosts = 100, .used = 1, .is_in_files = true};

    EXPECT_EQ(warn_of_end(token, 85 * day), "");
    EXPECT_NE(warn_of_end(token, 87 * day), "");
    token.used = 90;
    EXPECT_NE(warn_of_end(token, 0), "");
    token.is_in_files = false;
    EXPECT_EQ(warn_of_end(token, 99 * day), "");
    EXPECT_EQ(warn_of_end({.hosts = 0, .is_in_files = true, .since_ms = day}, 99 * day), "");
}

}  // namespace
}  // namespace agent::authority
