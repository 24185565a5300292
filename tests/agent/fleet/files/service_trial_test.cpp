#include "agent/fleet/files/service_trial.hpp"

#include "tests/agent/fleet/files/on_disk.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>

namespace agent::files {
namespace {

TEST(FilesServiceTrial, only_checks_that_passed_before_must_pass_again) {
    const coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    checks::CheckRunner runner(io, {}, {[](const auto&, auto) {}, [](const auto&) {}});
    std::vector<Check> all;
    for (const auto* id : {"ill", "well"}) {
        auto& check = all.emplace_back().definition;
        check.id = check.name = id;
        check.kind = CheckKind::script;
        check.interval = std::chrono::hours(1);
        check.args = {"/bin/sh", "-c", "test -e " + (folder / id).string() + " || exit 2"};
    }
    runner.set_checks(all);
    write_text(folder / "well", "");
    ServiceTrial trial(io, runner);
    coord::run_task(io, trial.begin({"ill", "well"}));

    EXPECT_FALSE(coord::run_task(io, trial.await_passing(coord::test_patience)).failed());

    std::filesystem::remove(folder / "well");
    EXPECT_THAT(coord::run_task(io, trial.await_passing({})).why(), testing::HasSubstr("well"));
}

TEST(FilesServiceTrial, services_are_named_by_name_or_id) {
    std::map<std::string, registry::LocalService> services;
    std::map<std::string, Check> checks;
    for (const std::string name : {"api", "db", "web"}) {
        services[name + "-1"].definition.name = name;
        services[name + "-1"].definition.id = checks[name].definition.service_id = name + "-1";
    }

    EXPECT_THAT(find_checks({"web", "api-1"}, services, checks),
                testing::ElementsAre("api", "web"));
}

}  // namespace
}  // namespace agent::files
