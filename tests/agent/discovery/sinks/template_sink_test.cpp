#include "agent/discovery/sinks/template_sink.hpp"

#include "agent/base/config/settings/sinks.hpp"
#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

namespace {

using testing::HasSubstr;

agent::sinks::DesiredSet sized_set(std::vector<std::size_t> counts) {
    agent::sinks::DesiredSet set;
    for (const auto count : counts) {
        agent::sinks::DesiredService service{.name = "web" + std::to_string(set.size()),
                                             .instances = {}};
        set.push_back(std::make_shared<const agent::sinks::DesiredService>(
            resize(std::move(service), count)));
    }
    return set;
}

class TemplateSinkTest : public testing::Test {
protected:
    agent::config::SinkConfig config(const std::filesystem::path& source) {
        return support::make_template_sink("edge", source, folder_ / "out");
    }
    std::string render(const std::filesystem::path& source, agent::sinks::DesiredSet set) {
        agent::sinks::TemplateSink sink(io_, agent::host::linux_programs(), disk, config(source));
        const auto rendered = coord::run_task(io_, sink.render(std::move(set)));
        return rendered.value ? *rendered.value : "error: " + rendered.error;
    }

    coord::TemporaryDirectory folder_;
    boost::asio::io_context io_;
    coord::ThreadPool disk{1};
};

TEST_F(TemplateSinkTest, a_change_of_the_template_counts_at_the_next_attempt) {
    const auto source = folder_ / "in";
    std::ofstream(source) << "{{#services}}{{name}} {{/services}}";
    agent::sinks::TemplateSink sink(io_, agent::host::linux_programs(), disk, config(source));
    EXPECT_FALSE(coord::run_task(io_, sink.apply(sized_set({1, 0}))).result.failed());
    std::ofstream(source) << "now {{#services}}{{name}}{{/services}}";
    EXPECT_FALSE(coord::run_task(io_, sink.apply(sized_set({1}))).result.failed());

    std::ifstream in(folder_ / "out");
    EXPECT_EQ(std::string(std::istreambuf_iterator<char>(in), {}), "now web0");
}

TEST_F(TemplateSinkTest, hosts_need_no_port) {
    const auto node = support::make_node("host1", "10.0.0.1");
    const auto db = support::make_service("db", {{.node = node, .port = 0}, {.node = node}});
    const agent::sinks::DesiredSet set{
        std::make_shared<const agent::sinks::DesiredService>(agent::sinks::desire(*db, {}))};

    for (const auto* name : {"hosts", "dnsmasq"}) {
        const auto text = render(TEMPLATES + std::string(name) + ".mustache", set);
        EXPECT_TRUE(text.ends_with("\n10.0.0.1 db.service\n")) << text;
    }
}

TEST_F(TemplateSinkTest, an_unknown_name_is_found_before_an_instance_needs_it) {
    const auto source = folder_ / "in";
    std::ofstream(source) << "{{#services}}{{#instances}}{{prot}}{{/instances}}{{/services}}";

    EXPECT_THAT(render(source, sized_set({0})), HasSubstr("\"port\""));
    EXPECT_TRUE(render("/no/template", {}).starts_with("error: /no/template: "));
}

TEST_F(TemplateSinkTest, the_targets_for_prometheus_are_json) {
    const auto json = render(TEMPLATES "prometheus.mustache", sized_set({2, 0, 1}));

    boost::system::error_code malformed;
    const auto groups = boost::json::parse(json, malformed);
    ASSERT_FALSE(malformed) << json;
    ASSERT_EQ(groups.as_array().size(), 3U);
    EXPECT_EQ(boost::json::serialize(groups.at(0)),
              R"({"targets":["192.0.2.1:80","192.0.2.2:80"],)"
              R"("labels":{"__meta_roster_service":"web0"}})");
}

TEST_F(TemplateSinkTest, each_template_that_comes_along_works) {
    for (const auto& file : std::filesystem::directory_iterator(TEMPLATES)) {
        const auto text = render(file.path(), sized_set({1, 2}));
        EXPECT_FALSE(text.starts_with("error")) << file << ": " << text;
        EXPECT_NE(text.find("web1"), std::string::npos) << file << ": " << text;
    }
}

}  // namespace
