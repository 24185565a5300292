#include "agent/discovery/sinks/haproxy_sink.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iterator>

namespace {

using testing::HasSubstr;

namespace asio = boost::asio;
using asio::local::stream_protocol;

// Answers each line of commands as a test says. The system test has the real HAProxy.
class HaproxySinkTest : public testing::Test {
protected:
    // `statistics` answers `show stat`, `reply` all else.
    void serve(std::string reply, std::string statistics = "") {
        reply_ = std::move(reply);
        acceptor_.emplace(io_, stream_protocol::endpoint(socket_));
        coord::spawn(io_, "haproxy", [this, statistics]() -> coord::Task<void> {
            for (;;) {
                auto [error, client] = co_await acceptor_->async_accept(coord::use_tuple);
                if (error) co_return;
                std::string line;
                co_await asio::async_read_until(
                    client, asio::dynamic_buffer(line), '\n', coord::use_tuple);
                lines_.push_back(line);
                auto answer = line.starts_with("show stat ") ? statistics : reply_;
                if (line.starts_with("set server ") && line.find("show") == std::string::npos)
                    answer = "\n";
                co_await asio::async_write(client, asio::buffer(answer), coord::use_tuple);
            }
        });
    }
    agent::sinks::Outcome apply(std::size_t instances = 1) {
        auto config = support::make_template_sink("edge", "", folder_ / "roster.cfg");
        config.socket = socket_;
        config.timeout = std::chrono::milliseconds(100);
        if (!sink_)
            sink_.emplace(
                io_, agent::host::linux_programs(), disk, config, [this] { return now_; });
        agent::sinks::DesiredSet set{std::make_shared<const agent::sinks::DesiredService>(
            agent::sinks::resize({.name = "web", .instances = {}}, instances))};
        return coord::run_task(io_, sink_->apply(std::move(set)));
    }
    // How often HAProxy was told so.
    std::ptrdiff_t told(const std::string& command) const {
        return std::count(lines_.begin(), lines_.end(), command + "\n");
    }

    coord::TemporaryDirectory folder_;
    std::string socket_ = folder_ / "socket";
    asio::io_context io_;
    coord::ThreadPool disk{1};
    std::optional<stream_protocol::acceptor> acceptor_;
    std::string reply_;  // NOLINT(*-identifier-naming)
    std::vector<std::string> lines_;
    agent::sinks::HaproxySink::Clock::time_point now_ = agent::sinks::HaproxySink::Clock::now();
    std::optional<agent::sinks::HaproxySink> sink_;
};

TEST_F(HaproxySinkTest, the_file_is_written_also_while_haproxy_is_away) {
    const auto outcome = apply();

    EXPECT_THAT(outcome.result.why(), HasSubstr(socket_));
    ASSERT_TRUE(
        coord::run_until(io_, [&] { return std::filesystem::exists(folder_ / "roster.cfg"); }));
    std::ifstream in(folder_ / "roster.cfg");
    const std::string text(std::istreambuf_iterator<char>(in), {});
    EXPECT_NE(text.find("server web-1.example 192.0.2.1:80 "), std::string::npos) << text;
}

TEST_F(HaproxySinkTest, a_socket_that_hangs_is_given_up) {
    acceptor_.emplace(io_, stream_protocol::endpoint(socket_));

    EXPECT_THAT(apply().result.why(), HasSubstr(socket_));
}

TEST_F(HaproxySinkTest, a_refusal_is_quoted) {
    serve("\nNo way.\n\n# name\nweb\n\n");

    const auto outcome = apply();

    EXPECT_THAT(outcome.result.why(),
                HasSubstr("`add server web/web-1.example 192.0.2.1:80 weight 1 pool-purge-delay 1s "
                          "pool-max-conn -1 check inter 1s`"));
    EXPECT_THAT(outcome.result.why(), HasSubstr("No way."));
    EXPECT_TRUE(
        lines_.front().ends_with(";show backend;show servers state web;show servers conn web\n"));
}

TEST_F(HaproxySinkTest, a_missing_backend_needs_a_reload) {
    serve("# name\nother\n\n");

    EXPECT_THAT(apply().result.why(), HasSubstr("backend web"));
}

// "old" went and is in maintenance.
constexpr std::string_view tables = R"(# name
web

# be_id be_name srv_id srv_name srv_addr srv_admin_state srv_uweight srv_port
3 web 1 web-1.example 192.0.2.1 0 1 80
3 web 2 old.host1 10.0.0.1 1 1 80

)";

TEST_F(HaproxySinkTest, a_server_that_went_is_deleted_after_minutes_without_use) {
    serve(std::string(tables), "# pxname,svname,qcur,scur,lastsess,\nweb,old.host1,0,0,300,\n\n");

    EXPECT_FALSE(apply().result.failed());
    now_ += agent::sinks::RetiredServers::quiet_time - std::chrono::seconds(1);
    EXPECT_FALSE(apply().result.failed());
    EXPECT_EQ(told("del server web/old.host1"), 0);
    now_ += std::chrono::seconds(1);
    EXPECT_FALSE(apply().result.failed());

    EXPECT_EQ(told("show stat 3 4 2"), 1);
    EXPECT_EQ(told("del server web/old.host1"), 1);
}

TEST_F(HaproxySinkTest, a_server_to_which_requests_still_try_to_get_stays) {
    serve(std::string(tables), "# pxname,svname,qcur,scur,lastsess,\nweb,old.host1,0,0,1,\n\n");

    apply();
    now_ += agent::sinks::RetiredServers::quiet_time;
    EXPECT_FALSE(apply().result.failed());

    EXPECT_EQ(told("show stat 3 4 2"), 1);
    EXPECT_EQ(told("del server web/old.host1"), 0);
}

// A backend of 60 servers. The last one is in maintenance if it `is_off`, and has `sessions`.
std::string describe_large_backend(int process, bool is_off = false, int sessions = 0) {
    const auto all = agent::sinks::resize({.name = "web", .instances = {}}, 60);
    std::string state = "# be_name srv_name srv_addr srv_port srv_uweight srv_admin_state\n";
    std::string connections = "# bkname/svname used_cur\n";
    for (const auto& one : all.instances) {
        const bool is_last = one == all.instances.back();
        state += "web " + one.id + ".example " + one.address + " 80 1 ";
        state += is_last && is_off ? "1\n" : "0\n";
        connections +=
            "web/" + one.id + ".example " + std::to_string(is_last ? sessions : 3) + "\n";
    }
    return "Pid: " + std::to_string(process) + "\n\n# name\nweb\n\n" + state + "\n" + connections;
}

class LargeBackendTest : public HaproxySinkTest {
protected:
    void SetUp() override {
        serve(describe_large_backend(1));
        apply(60);
        lines_.clear();
    }
    [[nodiscard]] bool was_compared() const {
        return std::ranges::any_of(lines_, [](const auto& line) {
            return line.find("show servers state") != std::string::npos;
        });
    }
};

TEST_F(LargeBackendTest, an_idle_server_is_removed_without_a_comparison) {
    EXPECT_TRUE(apply(59).leaving.empty());

    EXPECT_EQ(told("set server web/web-60.example state maint"), 1);
    EXPECT_FALSE(was_compared());
}

TEST_F(LargeBackendTest, the_sessions_of_a_removed_server_show_at_once) {
    reply_ = describe_large_backend(1, true, 2);

    EXPECT_THAT(apply(59).leaving, testing::ElementsAre(testing::Pair("web/web-60.example", 2)));
}

TEST_F(LargeBackendTest, the_first_change_after_a_reload_compares_all_servers) {
    reply_ = describe_large_backend(2, true);

    apply(59);

    EXPECT_TRUE(was_compared());
}

}  // namespace
