#include "http/consul/metrics.hpp"

#include "tests/http/face.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <limits>

namespace http {
namespace {

using coord::Metric;
using coord::MetricKind;

TEST(Prometheus, has_one_help_and_type_for_a_family_from_several_rooms) {
    const auto text = format_prometheus({
        {MetricKind::counter, "roster_a_total", "Of a.", 1, {{"room", "x"}}},
        {MetricKind::gauge, "roster_b", "Of b.", 0.5, {}},
        {MetricKind::counter, "roster_a_total", "Of a.", 2, {{"room", "y"}}},
    });

    EXPECT_EQ(text,
              "# HELP roster_a_total Of a.\n# TYPE roster_a_total counter\n"
              "roster_a_total{room=\"x\"} 1\nroster_a_total{room=\"y\"} 2\n"
              "# HELP roster_b Of b.\n# TYPE roster_b gauge\nroster_b 0.5\n");
}

TEST(Prometheus, escapes_labels_and_help) {
    const auto text = format_prometheus(
        {{MetricKind::gauge, "roster_x", "A \\ and\nmore.", 1, {{"path", "a\"b\\c\nd\xff"}}}});

    EXPECT_EQ(text,
              "# HELP roster_x A \\\\ and\\nmore.\n# TYPE roster_x gauge\n"
              "roster_x{path=\"a\\\"b\\\\c\\nd\uFFFD\"} 1\n");
}

TEST(Prometheus, prints_large_and_special_numbers) {
    const auto text = format_prometheus(
        {{MetricKind::gauge, "roster_x", "X.", 1234567890123456.0, {}},
         {MetricKind::gauge, "roster_y", "Y.", std::numeric_limits<double>::infinity(), {}}});

    EXPECT_NE(text.find("roster_x 1234567890123456"), std::string::npos) << text;
    EXPECT_NE(text.find("roster_y +Inf"), std::string::npos);
}

TEST(MetricsApi, counts_the_instances_of_so_many_services_by_status) {
    using agent::Health;
    const auto node = support::make_node("host1", "10.0.0.1");
    auto publication = support::publication(5);
    publication.services = {
        {.after = support::make_service("api", {})},
        {.after = support::make_service("db",
                                        {{.node = node},
                                         {.node = node},
                                         {.node = node, .health = Health::warning},
                                         {.node = node, .health = Health::critical},
                                         {.node = node, .maintenance = true},
                                         {.node = node, .draining = true},
                                         {.node = node, .hold = agent::catalog::Hold::last}})},
        {.after = support::make_service("web", {{.node = node}})}};
    ServerOptions options;
    options.config.service_metrics_max = 2;
    Face face(std::move(options));
    EXPECT_NE(face.get("/metrics").body.find("\nroster_catalog_connected 0\n"), std::string::npos);

    face.publish(std::move(publication));
    const auto text = face.get("/metrics").body;

    for (const auto* line : {"roster_service_instances{service=\"api\",status=\"passing\"} 0\n",
                             "roster_service_instances{service=\"db\",status=\"passing\"} 2\n",
                             "roster_service_instances{service=\"db\",status=\"warning\"} 1\n",
                             "roster_service_instances{service=\"db\",status=\"critical\"} 1\n",
                             "roster_service_instances{service=\"db\",status=\"maintenance\"} 1\n",
                             "roster_service_instances{service=\"db\",status=\"draining\"} 1\n",
                             "roster_service_instances{service=\"db\",status=\"held\"} 1\n",
                             "\nroster_services_left_out 1\n",
                             "\nroster_catalog_connected 1\n"}) {
        EXPECT_NE(text.find(line), std::string::npos) << line << text;
    }
    EXPECT_EQ(text.find("service=\"web\""), std::string::npos);
}

// Go's clients read a count into an int, and a gauge into a float32.
TEST(MetricsApi, numbers_fit_the_types_of_consuls_go_client) {
    ServerOptions options;
    options.metrics.emplace_back([] {
        return std::vector<coord::Metric>{
            {MetricKind::counter, "seconds", "", 0.002},
            {MetricKind::counter, "many", "", 12345678901.5},
            {MetricKind::gauge, "huge", "", 1e300},
            {MetricKind::gauge, "none", "", std::numeric_limits<double>::quiet_NaN()},
            {MetricKind::gauge, "endless", "", std::numeric_limits<double>::infinity()}};
    });
    const Face face(std::move(options));

    const auto metrics = boost::json::parse(face.get("/v1/agent/metrics").body);

    for (const auto& counter : metrics.at("Counters").as_array()) {
        EXPECT_TRUE(counter.at("Count").is_int64()) << counter;
        const bool is_wanted = counter.at("Name") != "seconds" || counter.at("Sum") == 0.002;
        EXPECT_TRUE(is_wanted) << counter;
    }
    for (const auto& gauge : metrics.at("Gauges").as_array()) {
        const auto value = gauge.at("Value").to_number<double>();
        EXPECT_LE(std::abs(value), std::numeric_limits<float>::max()) << gauge;
    }
}

TEST(MetricsApi, counts_this_hosts_connections_to_what_is_out_of_service) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    tcp::acceptor listener(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
    tcp::socket client(io);
    client.connect(listener.local_endpoint());
    const auto node = support::make_node("host1", "127.0.0.1");
    const auto port = listener.local_endpoint().port();
    auto publication = support::publication(5);
    publication.services = {
        {.after = support::make_service("db", {{.node = node, .port = port}})},
        {.after = support::make_service(
             "web", {{.node = node, .port = port, .health = agent::Health::critical}})}};
    Face face;

    face.publish(std::move(publication));

    const auto text = face.get("/metrics").body;
    EXPECT_NE(text.find("roster_connections_left{service=\"web\"} 1\n"), std::string::npos) << text;
    EXPECT_EQ(text.find("roster_connections_left{service=\"db\"}"), std::string::npos);
}

TEST(MetricsApi, leaves_the_services_to_the_servers_of_the_core) {
    Face face;
    face.publish(web_publication(10));

    EXPECT_EQ(face.get("/metrics").body.find("roster_service"), std::string::npos);
}

TEST(MetricsApi, passes_promtool) {
    if (std::system("command -v promtool >/dev/null 2>&1") != 0)
        GTEST_SKIP() << "needs the package prometheus";
    Face face;
    face.publish(web_publication(10));
    face.get("/v1/catalog/nodes");
    face.get("/nowhere");

    const auto reply = face.get("/metrics");
    EXPECT_EQ(reply.find("content-type"), "text/plain; version=0.0.4");
    const auto file = testing::TempDir() + "metrics.prom";
    std::ofstream(file) << reply.body;

    EXPECT_EQ(std::system(("promtool check metrics < " + file).c_str()), 0) << reply.body;
    std::remove(file.c_str());
}

TEST(MetricsApi, adds_the_samples_of_the_other_rooms) {
    ServerOptions options;
    options.metrics.push_back([] {
        return std::vector<Metric>{{MetricKind::gauge, "roster_elsewhere", "There.", 4, {}}};
    });
    const Face face(std::move(options));

    EXPECT_NE(face.get("/metrics").body.find("roster_elsewhere 4\n"), std::string::npos);
    EXPECT_EQ(face.get("/v1/agent/metrics?format=prometheus").find("content-type"),
              "text/plain; version=0.0.4");
    const auto json = boost::json::parse(face.get("/v1/agent/metrics").body);
    EXPECT_FALSE(json.at("Gauges").as_array().empty());
    EXPECT_FALSE(json.at("Counters").as_array().empty());
    for (const auto& counter : json.at("Counters").as_array()) {
        EXPECT_TRUE(counter.at("Count").is_int64()) << counter;
    }
    EXPECT_EQ(json.at("Timestamp").as_string(), "1970-01-01 00:00:00 +0000 UTC");
}

}  // namespace
}  // namespace http
