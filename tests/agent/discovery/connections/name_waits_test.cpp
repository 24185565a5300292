#include "agent/discovery/connections/name_waits.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

class NameWaitsTest : public testing::Test {
protected:
    using Outcomes = std::map<std::string, bool>;

    static coord::Task<std::optional<bool>> is_coming(std::string service) {
        if (service == "unknown") co_return std::nullopt;
        co_return service == "new";
    }
    void ask(const std::string& service) {
        coord::spawn(io, "test", [this, service]() -> coord::Task<void> {
            const bool is_known = co_await waits.know(service);
            outcomes[service] = is_known;
        });
    }
    const Outcomes& run() {
        io.restart();
        io.poll();
        return outcomes;
    }

    boost::asio::io_context io;
    NameWaits waits{io, is_coming};
    Outcomes outcomes;
};

TEST_F(NameWaitsTest, all_wait_for_the_first_names_and_then_only_those_that_are_coming) {
    for (const auto* service : {"old", "new", "missing", "unknown"}) ask(service);
    EXPECT_EQ(run(), Outcomes());

    waits.publish({{{"old", {}, 1}}});
    EXPECT_EQ(run(), (Outcomes{{"old", true}, {"missing", true}, {"unknown", false}}));

    waits.publish({{{"new", {}, 2}}});
    EXPECT_TRUE(run().at("new"));
}

}  // namespace
}  // namespace agent::connections
