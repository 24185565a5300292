#include "modules/fleet/files/version_store.hpp"

#include "modules/fleet/files/rollout.hpp"
#include "tests/modules/fleet/files/files_rig.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

using jobs::Refusal;

class FilesVersionStore : public FilesRig {
protected:
    StoredVersion read(std::uint32_t number) {
        return coord::run_task(io, first().store.read("web", number));
    }
};

TEST_F(FilesVersionStore, a_rollback_pushes_the_version_before) {
    EXPECT_EQ(submit({.set = "web", .rollback = 0}).refusal, Refusal::missing);
    ASSERT_EQ(push("one"), Outcome::activated);
    ASSERT_EQ(push("two"), Outcome::activated);

    EXPECT_EQ(await_outcome(submit({.set = "web", .rollback = 0})), Outcome::activated);

    EXPECT_TRUE(a.show("one") && b.show("one"));
    EXPECT_EQ(read(0).number, 1U);
    EXPECT_EQ(read(2).files, files_with("two"));
    EXPECT_EQ(read(3).refusal, Refusal::missing);
}

TEST_F(FilesVersionStore, a_push_may_keep_the_other_files) {
    ASSERT_EQ(push("one"), Outcome::activated);
    auto expected = files_with("one");
    expected["site/a"] = {"two"};

    EXPECT_EQ(await_outcome(submit({"web", {{"site/a", {"two"}}}, true})), Outcome::activated);

    EXPECT_EQ(b.shown(), contents_of(expected));
}

TEST_F(FilesVersionStore, a_name_that_no_host_takes_is_refused_alone_and_named_in_a_whole_version) {
    auto files = files_with("one");
    files["README"] = {};
    const auto whole = submit({"web", files});
    ASSERT_EQ(await_outcome(whole), Outcome::activated);

    EXPECT_EQ(whole.job.params.at(ignored_param), "README");
    for (const auto* name : {"mian.conf", "a", "site", "sites/a", "main.conf/"})
        EXPECT_EQ(submit({"web", {{name, {}}}, true}).refusal, Refusal::invalid) << name;
    EXPECT_EQ(await_outcome(submit({"web", {{"site/new", {}}}, true})), Outcome::activated);
}

TEST_F(FilesVersionStore, chosen_hosts_keep_the_files_of_their_own_version) {
    const auto add = [&](const std::string& name, const std::string& on) {
        return submit({.set = "web", .files = {{name, {"x"}}}, .keeps = true, .targets = {{on}}});
    };
    ASSERT_EQ(push("one"), Outcome::activated);
    ASSERT_EQ(await_outcome(add("site/first", "b")), Outcome::activated);

    EXPECT_EQ(await_outcome(add("site/second", "b")), Outcome::activated);

    EXPECT_TRUE(b.shown().contains("site/first") && b.shown().contains("site/second"));
    EXPECT_EQ(add("site/third", "a,b").refusal, Refusal::invalid);
}

TEST_F(FilesVersionStore, a_revoked_host_is_not_listed) {
    end_second_session();
    bulletins::Bulletins bulletins;
    auto& host = bulletins.hosts.absent.emplace_back();
    host.node = "b";
    host.why = bulletins::Absence::stopped;
    first().engine.publish(bulletins);
    EXPECT_EQ(view().hosts.size(), 2U);

    host.why = bulletins::Absence::revoked;
    first().engine.publish(bulletins);

    EXPECT_EQ(view().hosts.size(), 1U);
}

TEST_F(FilesVersionStore, the_largest_version_arrives) {
    auto files = files_with("one");
    auto& content = files["main.conf"].content;
    content.resize(content.size() + version_bytes_max - size_of(files), '\xff');

    EXPECT_EQ(await_outcome(submit({"web", files})), Outcome::activated);

    EXPECT_TRUE(b.shown() == contents_of(files));
}

TEST_F(FilesVersionStore, a_dry_run_and_a_push_without_hosts_leave_nothing) {
    const auto dry =
        submit({.set = "web", .files = files_with("one"), .targets = {.is_dry_run = true}});

    EXPECT_EQ(dry.job.hosts, (std::vector<std::string>{"a", "b"}));
    EXPECT_EQ(submit({"other", files_with("one")}).refusal, Refusal::missing);
    EXPECT_TRUE(
        coord::run_task(io, first().client.get_children(std::string(files_root)))->names.empty());
}

TEST_F(FilesVersionStore, of_two_pushes_at_once_one_is_accepted) {
    write_text(a.root / "hold", "");
    std::multimap<Refusal, jobs::JobAnswer> results;
    const auto push_on = [&](FilesAgent& agent, std::string text) -> coord::Task<void> {
        const PushRequest request{"web", files_with(text)};
        const auto answer = co_await agent.store.push(request);
        results.emplace(answer.refusal, answer);
    };
    coord::spawn(io, "push", push_on(first(), "one"));
    coord::spawn(io, "push", push_on(*second, "two"));
    ASSERT_TRUE(await([&] { return results.size() == 2; }));
    remove(a.root / "hold");

    ASSERT_EQ(results.count(Refusal::conflict), 1U);
    EXPECT_EQ(await_outcome(results.begin()->second), Outcome::activated);
    EXPECT_EQ(view().pushes.size(), 1U);
}

TEST_F(FilesVersionStore, versions_go_with_their_last_push) {
    write_text(a.root / "refuse", "");
    end_second_session();

    for (std::size_t i = 0; i <= pushes_max; ++i)
        ASSERT_EQ(push(std::to_string(i)), Outcome::refused);

    EXPECT_EQ(read(1).refusal, Refusal::missing);
    EXPECT_EQ(read(2).files, files_with("1"));
}

TEST_F(FilesVersionStore, a_dry_run_refuses_a_version_that_lacks_what_a_host_needs) {
    PushRequest request{
        .set = "web", .files = {{"main.conf", {"two"}}}, .targets = {.is_dry_run = true}};
    ASSERT_EQ(push("one"), Outcome::activated);

    EXPECT_EQ(submit(request).refusal, Refusal::invalid);
    request.keeps = true;
    EXPECT_EQ(submit(request).refusal, Refusal::none);
}

}  // namespace
}  // namespace agent::files
