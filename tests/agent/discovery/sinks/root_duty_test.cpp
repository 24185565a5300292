#include "agent/discovery/sinks/root_duty.hpp"

#include "agent/discovery/sinks/root_sink.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <sys/stat.h>
#include <unistd.h>

namespace {

using testing::HasSubstr;

using boost::asio::local::stream_protocol;

// The helper, and the agent's side of it, as the user who runs the test.
class SinkRootDuty : public testing::Test {
protected:
    void SetUp() override {
        std::ofstream(folder / "template")
            << "{{#services}}{{#instances}}{{id}} {{/instances}}{{/services}}";
        configure("as_root = true");
        helper.start();
    }
    void configure(const std::string& more) {
        std::ofstream(config)
            << "[[sink]]\nname = \"edge\"\nkind = \"template\"\nservices = [\"web\"]\n"
            << "template = \"" << (folder / "template").string() << "\"\n"
            << "into = \"" << out.string() << "\"\nreload = \"echo >> "
            << (folder / "reloads").string() << "\"\n"
            << more << "\n";
    }
    std::string apply(std::size_t count, const std::string& service = "web") {
        agent::sinks::RootSink sink(io, support::make_sink("edge"), nullptr, folder / "socket");
        agent::sinks::DesiredSet set{std::make_shared<const agent::sinks::DesiredService>(
            agent::sinks::resize({.name = service, .instances = {}}, count))};
        return coord::run_task(io, sink.apply(std::move(set))).result.why();
    }
    static std::string read(const std::filesystem::path& path) {
        std::ifstream in(path);
        return {std::istreambuf_iterator<char>(in), {}};
    }

    coord::TemporaryDirectory folder;
    std::filesystem::path config = folder / "roster.toml";
    std::filesystem::path out = folder / "out";
    boost::asio::io_context io;
    agent::host::RootHelper helper{
        io,
        stream_protocol::acceptor(io, (folder / "socket").string()),
        {.user = ::geteuid(), .default_duty = agent::sinks::make_root_duty(io, config)}};
};

TEST_F(SinkRootDuty, a_change_is_written_and_reloaded_once) {
    EXPECT_EQ(apply(2), "");
    EXPECT_EQ(apply(2), "");

    EXPECT_EQ(read(out), "web-1 web-2 ");
    EXPECT_EQ(read(folder / "reloads"), "\n");
}

TEST_F(SinkRootDuty, only_sinks_that_say_so_are_done_as_root) {
    configure("");

    EXPECT_THAT(apply(1), HasSubstr("as_root"));
    EXPECT_FALSE(std::filesystem::exists(out));
}

TEST_F(SinkRootDuty, a_service_that_the_sink_does_not_follow_is_refused) {
    EXPECT_NE(apply(1, "admin"), "");
    EXPECT_FALSE(std::filesystem::exists(out));
}

TEST_F(SinkRootDuty, files_that_others_can_change_are_not_trusted) {
    std::ofstream(folder / "template") << "{{> other}}";
    std::ofstream(folder / "other.mustache") << "{{#services}}{{name}}{{/services}}";
    for (const auto& file : {config, folder / "template", folder / "other.mustache"}) {
        ::chmod(file.c_str(), 0666);
        EXPECT_THAT(apply(1), HasSubstr(file.string()));
        ::chmod(file.c_str(), 0644);
    }
    std::filesystem::create_directory(folder / "shared");
    ::chmod((folder / "shared").c_str(), 0777);
    out = folder / "shared" / "out";
    configure("as_root = true");

    EXPECT_THAT(apply(1), HasSubstr((folder / "shared").string()));
    EXPECT_FALSE(std::filesystem::exists(out));
}

TEST_F(SinkRootDuty, a_broken_configuration_is_told) {
    configure("as_root = 1");

    EXPECT_TRUE(apply(1).starts_with(config.string() + ":8: ")) << apply(1);
}

}  // namespace
