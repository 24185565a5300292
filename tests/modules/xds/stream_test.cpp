#include "modules/xds/stream.hpp"

#include "tests/support/xds_streams.hpp"

#include <gmock/gmock.h>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace agent::xds {
namespace {

using std::chrono_literals::operator""s;
using testing::ElementsAre;
using testing::IsEmpty;
using ResourceNames = std::vector<std::string>;

constexpr const char* cluster_url = "type.googleapis.com/envoy.config.cluster.v3.Cluster";
constexpr const char* endpoints_url =
    "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment";

class XdsStream : public testing::Test {
protected:
    XdsStream() {
        set_drained("web", 0);
        set_drained("api", 0);
    }

    // The service has three instances.
    void set_drained(const std::string& service, std::uint16_t count) {
        std::vector<support::Instance> instances;
        for (std::uint16_t port = 1; port <= 3; ++port)
            instances.push_back({.node = host, .port = port, .draining = port <= count});
        scene.set(service, instances);
    }
    [[nodiscard]] std::string encode_request(const ResourceNames& names,
                                             const std::string& version,
                                             const std::string& answered = "") const {
        std::string message;
        protozero::pbf_writer out(message);
        out.add_string(1, version);
        for (const auto& name : names) out.add_string(3, name);
        out.add_string(4, url);
        out.add_string(5, answered);
        return message;
    }
    void ask(const ResourceNames& names,
             const std::string& version = "",
             const std::string& answered = "",
             bool rejects = false) {
        const auto* const rejection = rejects ? "\x32\4\x12\2no" : "";
        EXPECT_FALSE(stream.receive(encode_request(names, version, answered) + rejection));
    }
    // Returns the names in the next response; none if there is no response.
    ResourceNames take() {
        ResourceNames names;
        const auto message = stream.next_message().value_or("");
        for (protozero::pbf_reader in(message); in.next();) {
            const auto number = in.tag();
            const auto value = in.get_view();
            if (number == 5) nonce = value.to_string();
            if (protozero::pbf_reader any(value); number == 2 && any.next(2))
                if (auto resource = any.get_message(); resource.next(1))
                    names.push_back(resource.get_string());
        }
        return names;
    }
    void follow(const ResourceNames& names) {
        ask(names);
        take();
        ask(names, nonce, nonce);
        scene.now += 1s;
    }
    sinks::SinkReport report() {
        const auto reports = scene.review().reports;
        return reports.empty() ? sinks::SinkReport() : reports.begin()->second;
    }

    std::shared_ptr<const catalog::NodeView> host = support::make_node("h1", "10.0.0.1");
    support::XdsScene scene;
    Stream stream{scene.context, scene.client, [] {}};
    std::string url = endpoints_url;
    std::string nonce;
};

TEST_F(XdsStream, answers_new_names_and_changes_but_no_acknowledgement) {
    ask({"web", "unknown", "secret", "unread"});
    EXPECT_THAT(take(), ElementsAre("secret", "unknown", "web"));
    ask({"web"}, nonce, nonce);
    set_drained("web", 0);
    EXPECT_THAT(take(), IsEmpty());
    EXPECT_THAT(scene.forgotten, ElementsAre("unknown", "unread"));

    ask({"web", "api"}, nonce, nonce);
    EXPECT_THAT(take(), ElementsAre("api"));
    set_drained("web", 1);
    set_drained("web", 2);
    EXPECT_THAT(take(), ElementsAre("web"));
    EXPECT_THAT(take(), IsEmpty());
}

TEST_F(XdsStream, an_empty_list_asks_for_all_clusters_only_until_one_is_named) {
    url = cluster_url;
    ask({});
    EXPECT_THAT(take(), ElementsAre("api", "web"));
    ask({}, nonce, nonce);
    EXPECT_TRUE(stream.wants_all_clusters());

    ask({"db"}, nonce, nonce);
    EXPECT_THAT(take(), ElementsAre("db"));
    ask({}, nonce, nonce);
    ask({}, nonce, nonce);
    EXPECT_FALSE(stream.wants_all_clusters());
}

TEST_F(XdsStream, a_lost_right_ends_the_subscription) {
    follow({"web", "secret"});
    EXPECT_THAT(report().services, ElementsAre("web"));

    scene.forbidden = "web";
    stream.on_rights_changed();

    EXPECT_THAT(take(), ElementsAre("secret", "web"));
    EXPECT_THAT(report().services, ElementsAre("secret"));
}

TEST_F(XdsStream, releases_an_instance_with_the_first_list_without_it) {
    follow({"web"});
    set_drained("web", 1);
    take();
    const auto first = nonce;
    set_drained("web", 2);
    take();
    EXPECT_THAT(report().released, IsEmpty());

    ask({"web"}, first, first);
    EXPECT_THAT(report().released, ElementsAre("web-1@h1"));
    ask({"web"}, nonce, nonce);
    EXPECT_THAT(report().released, ElementsAre("web-1@h1", "web-2@h1"));
    EXPECT_FALSE(stream.silent_since());
}

TEST_F(XdsStream, is_reported_after_a_second_or_when_it_is_behind) {
    set_drained("web", 1);
    ask({"web"});
    EXPECT_THAT(scene.review().reports, IsEmpty());
    EXPECT_EQ(scene.next_review, scene.now + 1s);

    set_drained("web", 2);
    EXPECT_THAT(report().released, ElementsAre("web-1@h1"));
}

TEST_F(XdsStream, that_continues_an_earlier_one_may_still_call_a_drained_instance) {
    set_drained("web", 1);
    ask({"web"}, "77");

    EXPECT_THAT(report().services, ElementsAre("web"));
    EXPECT_THAT(report().released, IsEmpty());
}

TEST_F(XdsStream, lapses_after_fifteen_seconds_until_it_acknowledges) {
    follow({"web"});
    scene.now += 100s;
    set_drained("web", 1);
    scene.now += 14s;
    set_drained("web", 2);
    EXPECT_EQ(report().lapse, "");
    EXPECT_EQ(scene.next_review, scene.now + 1s);

    scene.now += 1s;
    EXPECT_NE(report().lapse, "");
    EXPECT_EQ(scene.review().problems.at(0).severity, Severity::notice);

    take();
    ask({"web"}, nonce, nonce);
    EXPECT_EQ(report().lapse, "");
    EXPECT_THAT(scene.review().problems, IsEmpty());
}

TEST_F(XdsStream, a_rejection_lasts_until_all_lists_are_accepted) {
    const ResourceNames both{"api", "web"};
    follow(both);
    const auto good = nonce;
    set_drained("web", 1);
    take();
    const auto bad = nonce;
    set_drained("api", 1);
    EXPECT_THAT(take(), ElementsAre("api"));

    ask(both, good, bad, true);
    ask(both, good, bad);
    ask(both, nonce, nonce);
    EXPECT_THAT(take(), IsEmpty());
    EXPECT_EQ(stream.rejection(), "no");
    EXPECT_THAT(report().released, IsEmpty());

    set_drained("api", 2);
    EXPECT_EQ(take(), both);
    ask(both, nonce, nonce);
    EXPECT_FALSE(stream.rejection());
    EXPECT_EQ(report().released.size(), 3U);
}

TEST_F(XdsStream, a_nonce_with_another_version_is_no_acknowledgement) {
    follow({"web"});
    set_drained("web", 1);
    take();
    ask({"web"}, "other", nonce);
    scene.now += 15s;

    EXPECT_NE(report().lapse, "");
}

TEST_F(XdsStream, a_client_with_many_names_leaves_room_for_others_in_the_report) {
    ResourceNames names;
    for (int i = 0; i < 2'000; ++i) {
        names.push_back(std::string(200, '"') + std::to_string(i));
        set_drained(names.back(), 0);
    }
    follow(names);
    auto other = scene.client;
    other.name = "user zoe";
    Stream modest(scene.context, other, [] {});
    ASSERT_FALSE(modest.receive(encode_request({"web"}, "1")));

    const auto reports = scene.review().reports;
    EXPECT_LT(encode(reports).size(), std::size_t{300} << 10U);
    EXPECT_THAT(reports.rbegin()->second.services, ElementsAre("web"));
}

TEST_F(XdsStream, only_so_many_names_get_a_list_of_their_own) {
    constexpr auto limit = user_limits[static_cast<std::size_t>(Use::variants)];
    ResourceNames names{"web", "WEB:1"};
    for (std::size_t port = 1; port <= limit + 1; ++port)
        names.push_back("web:" + std::to_string(port));
    ask(names);

    EXPECT_EQ(take().size(), names.size());
    const auto is_refused = [](const auto& one) { return !one.second.subscription; };
    EXPECT_EQ(std::ranges::count_if(stream.endpoints(), is_refused), 1);
}

TEST_F(XdsStream, stops_writing_a_response_that_is_too_large) {
    std::vector<support::Instance> instances;
    for (std::uint16_t port = 1; port <= 2'000; ++port)
        instances.push_back({.node = host, .port = port});
    scene.set("web", instances);
    ResourceNames spellings;
    for (std::size_t zeros = 0; zeros < 1'000; ++zeros)
        spellings.push_back("web:" + std::string(zeros, '0') + "1");
    ask(spellings);

    EXPECT_LT(stream.next_message().value_or("").size(), response_bytes_max + 100'000);
}

}  // namespace
}  // namespace agent::xds
