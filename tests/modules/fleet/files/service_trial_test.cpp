#include "modules/fleet/files/service_trial.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>

namespace agent::files {
namespace {

TEST(FilesServiceTrial, only_checks_that_passed_before_must_pass_again) {
    const coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    checks::CheckRunner runner(io,
                               agent::host::linux_programs(),
                               {},
                               {[](const auto&, const auto&) {}, [](const auto&) {}});
    std::vector<Check> all;
    for (const auto* id : {"ill", "well"}) {
        auto& check = all.emplace_back().definition;
        check.id = check.name = id;
        check.kind = CheckKind::script;
        check.interval = std::chrono::hours(1);
        check.args = {"/bin/sh", "-c", "test -e " + (folder / id).string() + " || exit 2"};
    }
    for (const auto& check : all) runner.put(check);
    write_text(folder / "well", "");
    ServiceTrial trial(io, runner);
    coord::run_task(io, trial.begin({"ill", "well"}));

    EXPECT_FALSE(coord::run_task(io, trial.await_passing(coord::test_patience)).failed());

    std::filesystem::remove(folder / "well");
    EXPECT_THAT(coord::run_task(io, trial.await_passing({})).why(), testing::HasSubstr("well"));
}

TEST(FilesServiceTrial, services_are_named_by_name_or_id) {
    registry::LocalServices services;
    registry::LocalChecks checks;
    for (const std::string name : {"api", "db", "web"}) {
        registry::LocalService service;
        Check check;
        service.definition.name = name;
        service.definition.id = check.definition.service_id = name + "-1";
        services.put(name + "-1", service);
        checks.put(name, check);
    }

    EXPECT_THAT(find_checks({"web", "api-1"}, services, checks),
                testing::ElementsAre("api", "web"));
}

}  // namespace
}  // namespace agent::files
