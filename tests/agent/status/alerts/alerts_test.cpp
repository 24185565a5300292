#include "agent/status/alerts/alerts.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

namespace agent::alerts {
namespace {

using coord::run_until;

const bulletins::Alert hung_web{.id = "web/1@host1",
                                .kind = "hung",
                                .service = "web",
                                .instance = "1",
                                .host = "host1",
                                .since_ms = 5,
                                .cause = "its \"process\" hangs",
                                .key = "service web"};

std::string text_in(const std::filesystem::path& path) {
    std::ifstream in(path);
    return {std::istreambuf_iterator<char>(in), {}};
}

TEST(Alerts, the_command_gets_the_alert_on_its_standard_input) {
    const coord::TemporaryDirectory directory;
    const auto file = directory / "told";
    boost::asio::io_context io;
    Alerts alerts(
        io, host::linux_programs(), {{"/usr/bin/tee", "-a", file}, std::chrono::seconds(10)});
    int told = 0;
    const auto tell = [&](const bulletins::Alert& one) { alerts.tell(one, [&] { ++told; }); };

    tell(hung_web);
    tell(hung_web);  // The command runs already.
    ASSERT_TRUE(run_until(io, [&] { return told == 1; }));
    auto ended = hung_web;
    ended.ended_ms = 9;
    tell(ended);
    ASSERT_TRUE(run_until(io, [&] { return told == 2; }));

    EXPECT_EQ(text_in(file),
              R"({"state":"found","id":"web/1@host1","kind":"hung","service":"web","instance":"1",)"
              R"("host":"host1","since":5,"cause":"its \"process\" hangs","evidence":[],"hosts":1,)"
              R"("ended":0,"down":false})"
              "\n" +
                  encode_alert(ended));
    EXPECT_NE(encode_alert(ended).find(R"("state":"ended")"), std::string::npos);
}

TEST(Alerts, a_command_that_hangs_is_killed_and_not_repeated_at_once) {
    boost::asio::io_context io;
    Alerts alerts(
        io, host::linux_programs(), {{"/usr/bin/sleep", "1000"}, std::chrono::milliseconds(50)});
    const auto failures = [&] { return alerts.metrics().at(1).value; };

    alerts.tell(hung_web, [] { ADD_FAILURE() << "nobody was told"; });
    ASSERT_TRUE(run_until(io, [&] { return failures() == 1; }));
    alerts.tell(hung_web, [] {});

    EXPECT_FALSE(run_until(
        io, [&] { return failures() == 2; }, std::chrono::milliseconds(200)));
}

TEST(Alerts, without_a_command_nothing_happens) {
    boost::asio::io_context io;
    Alerts alerts(io, host::linux_programs(), {});
    alerts.tell(hung_web, [] { ADD_FAILURE(); });
    EXPECT_EQ(io.run(), 0U);
}

}  // namespace
}  // namespace agent::alerts
