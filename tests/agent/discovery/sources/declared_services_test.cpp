#include "agent/discovery/sources/declared_services.hpp"

#include "tests/support/notify_socket.hpp"
#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>

namespace agent::sources {
namespace {

using Ids = std::vector<std::string>;

// Reports web.service within start(), as a bus does that answers faster than the agent reads.
struct QuickSystemd final : host::Systemd {
    struct Units final : host::Units {
        explicit Units(host::UnitReports told) : reports(std::move(told)) {}
        void start() override {
            host::Unit unit;
            unit.name = "web.service";
            unit.active_state = "active";
            reports.loaded(unit);
            reports.settled();
        }
        void stop() override {}
        void look_at(const std::string&) override {}
        [[nodiscard]] bool is_shutting_down() const override { return false; }

        host::UnitReports reports;
    };

    std::unique_ptr<host::Units> make_units(boost::asio::io_context&,
                                            host::UnitReports reports) override {
        return std::make_unique<Units>(std::move(reports));
    }
    std::unique_ptr<host::ShutdownDelay> make_shutdown_delay(boost::asio::io_context&,
                                                             host::ShutdownEvents) override {
        return nullptr;
    }
};

struct DeclaredServicesTest : testing::Test {
    DeclaredServicesTest() {
        std::ofstream((directory / "web.toml").string())
            << "[[service]]\nname = \"web\"\nport = 80\n";
        agent.start();
        declared.configure({{test_service("db", "db-1")}, {}});
        declared.start();
    }
    ~DeclaredServicesTest() override { declared.stop(); }

    bool await(const Ids& ids) {
        return coord::run_until(io, [&] {
            Ids registered;
            for (const auto& [id, service] : agent.registrar().services()) registered.push_back(id);
            return registered == ids;
        });
    }

    const tests::WithoutSystemBus no_bus;
    const coord::TemporaryDirectory directory;
    const coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    RunningAgent agent{io, {.connect = address_of(core)}};
    DeclaredServices declared{
        io,
        host::linux_systemd(),
        host::linux_network(),
        agent.registrar(),
        {directory.path(), config::Scripts::refused, [](const auto&, const auto&) {}}};
};

TEST_F(DeclaredServicesTest, files_and_the_configuration_are_registered_together) {
    EXPECT_TRUE(await({"db-1", "web"}));
    EXPECT_EQ(declared.find_declaration("web"), (directory / "web.toml").string());
    EXPECT_EQ(declared.find_declaration("db-1"), "the configuration");
}

TEST_F(DeclaredServicesTest, a_repair_with_an_unknown_command_is_reported) {
    std::ofstream((directory / "api.toml").string())
        << "[[service]]\nname = \"api\"\nport = 81\nrepair = \"clean\"\n";
    ASSERT_TRUE(await({"api", "db-1", "web"}));

    const auto faults = coord::run_task(io, declared.apply());

    EXPECT_TRUE(faults.starts_with((directory / "api.toml").string())) << faults;
    declared.configure({}, {{.name = "clean"}});
    EXPECT_EQ(coord::run_task(io, declared.apply()), "");
}

TEST_F(DeclaredServicesTest, a_newline_in_the_name_of_a_file_begins_no_line_of_the_errors) {
    std::ofstream((directory / "a\nb.toml").string()) << "[[service";
    std::ofstream((directory / "c\nd.toml").string())
        << "[[service]]\nname = \"api\"\nport = 81\nrepair = \"clean\"\n";
    ASSERT_TRUE(await({"api", "db-1", "web"}));

    const auto faults = coord::run_task(io, declared.apply());

    EXPECT_EQ(std::count(faults.begin(), faults.end(), '\n'), 2) << faults;
}

TEST_F(DeclaredServicesTest, what_is_no_longer_declared_is_deregistered) {
    ASSERT_TRUE(await({"db-1", "web"}));

    declared.configure({});

    EXPECT_EQ(coord::run_task(io, declared.apply()), "");
    EXPECT_TRUE(await({"web"}));
}

TEST(DeclaredServicesStart, a_restored_service_stays_if_its_unit_is_reported_at_once) {
    const coord::TemporaryDirectory directory;
    std::ofstream((directory / "web.toml").string())
        << "[[service]]\nname = \"web\"\nport = 80\nunit = \"web.service\"\n";
    const coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    RunningAgent agent{io, {.connect = address_of(core)}};
    agent.start();
    auto restored = test_service("web", "web");
    restored.unit = "web.service";
    ASSERT_FALSE(
        coord::run_task(io, agent.registrar().register_service(restored, Source::unit, true)));
    QuickSystemd systemd;
    DeclaredServices declared{
        io,
        systemd,
        host::linux_network(),
        agent.registrar(),
        {directory.path(), config::Scripts::refused, [](const auto&, const auto&) {}}};

    declared.start();

    EXPECT_EQ(coord::run_task(io, declared.apply()), "");
    EXPECT_TRUE(agent.registrar().services().contains("web"));
    declared.stop();
}

}  // namespace
}  // namespace agent::sources
