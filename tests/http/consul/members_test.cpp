#include "http/consul/members.hpp"

#include "tests/http/agent_face.hpp"
#include "tests/http/face.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace http {
namespace {

TEST(MembersApi, describes_this_agent_in_objects_of_objects) {
    const AgentFace face;

    const auto self = face.json("/v1/agent/self").as_object();

    for (const auto& section : self) {
        EXPECT_TRUE(section.value().is_object() || section.value().is_null()) << section.key();
    }
    EXPECT_EQ(self.at("Config").at("Datacenter").as_string(), "dc1");
    EXPECT_EQ(self.at("Config").at("NodeName").as_string(), "host1");
    EXPECT_EQ(self.at("Config").at("NodeID").as_string(), "id-of-host1");
    EXPECT_EQ(self.at("Member").at("Addr").as_string(), "10.0.0.1");
    EXPECT_EQ(self.at("Stats").at("agent").at("services").as_string(), "0");
    EXPECT_EQ(face.json("/v1/agent/version").at("Roster").as_string(), "0.1.0");
}

TEST(MembersApi, has_the_commit_where_consul_has_one) {
    ServerOptions options;
    options.commit = "627740b";
    const Face face(std::move(options));

    const auto self = boost::json::parse(face.get("/v1/agent/self").body);
    const auto version = boost::json::parse(face.get("/v1/agent/version").body);

    EXPECT_EQ(self.at("Config").at("Revision"), "roster-0.1.0+627740b");
    EXPECT_EQ(self.at("Stats").at("build").at("revision"), "roster-0.1.0+627740b");
    EXPECT_EQ(version.at("SHA"), "roster-0.1.0+627740b");
}

// Nomad places jobs with services only where semver >= 1.8.0 holds, and wants a colon in `build`.
TEST(MembersApi, reports_the_version_of_consul_whose_api_it_serves) {
    const AgentFace face;

    const auto self = face.json("/v1/agent/self");
    const auto version = std::string(self.at("Config").at("Version").as_string());

    const auto minor = std::stoi(version.substr(2));
    EXPECT_TRUE(version.starts_with("1.") && minor >= 8) << version;
    EXPECT_EQ(self.at("DebugConfig").at("Version").as_string(), version);
    EXPECT_EQ(self.at("Stats").at("build").at("version").as_string(), version);
    EXPECT_EQ(face.json("/v1/agent/version").at("HumanVersion").as_string(), version);
    const auto member = face.json("/v1/agent/members").at(0);
    for (const auto& of : {self.at("Member"), member}) {
        const auto build = std::string(of.at("Tags").at("build").as_string());
        EXPECT_TRUE(build.starts_with(version + ":")) << build;
        EXPECT_EQ(of.at("Tags").at("segment"), "");
        EXPECT_TRUE(of.as_object().contains("Version")) << "Roster's own";
    }
}

TEST(MembersApi, lists_the_members_that_live) {
    const AgentFace face;
    face.put("/v1/catalog/register", R"({"Node":"db1","Address":"10.1.0.1"})");

    const auto members = face.json("/v1/agent/members").as_array();

    ASSERT_EQ(members.size(), 1U);
    EXPECT_EQ(members[0].at("Name").as_string(), "host1");
    EXPECT_EQ(members[0].at("Status").as_int64(), 1);
    EXPECT_EQ(members[0].at("Tags").at("dc").as_string(), "dc1");
}

TEST(MembersApi, lists_absent_hosts_with_consuls_status_and_the_reason) {
    using agent::bulletins::Absence;
    Face face;
    face.publish(web_publication(10));
    agent::bulletins::Bulletins bulletins;
    bulletins.hosts.absent = {
        {"lost", "10.0.0.8", Absence::lost, 7, {"web"}, "0.3.0"},
        {"off", "10.0.0.9", Absence::stopped, 8, {}, "0.3.0"},
    };
    bulletins.ill.findings = {{.host = "lost", .cause = "no route to it"}};
    face.publish(bulletins);

    const auto members = boost::json::parse(face.get("/v1/agent/members").body).as_array();

    ASSERT_GE(members.size(), 2U);
    const auto& lost = members.at(members.size() - 2);
    EXPECT_EQ(lost.at("Name"), "lost");
    EXPECT_EQ(lost.at("Status"), 4);
    EXPECT_EQ(lost.at("State"), "lost");
    EXPECT_EQ(lost.at("Why"), "no route to it");
    EXPECT_EQ(lost.at("SinceMs"), 7);
    EXPECT_EQ(lost.at("Services").at(0), "web");
    EXPECT_EQ(members.back().at("Status"), 3);
    EXPECT_EQ(members.back().at("State"), "stopped");
    EXPECT_EQ(boost::json::parse(face.get("/v1/agent/members?wan=1").body).as_array().size(), 0U);
    EXPECT_EQ(face.put("/v1/agent/force-leave/host2").status, 409) << "it is not absent";
}

ServerOptions of_server() {
    ServerOptions options;
    options.address = "10.0.0.1";
    options.dns_listen = {"127.0.0.1:8600"};
    options.coord_status = [] {
        return CoordStatus{.known_leader = true,
                           .leader = "10.0.0.1:2888",
                           .peers = {"10.0.0.1:2888", "10.0.0.2:2888"},
                           .is_server = true,
                           .leads = true,
                           .last_zxid = 42};
    };
    return options;
}

// python-consul compares leader_addr with /v1/status/leader; Nomad and Diplomat read the rest.
TEST(MembersApi, has_what_consuls_clients_read_of_a_server) {
    const Face face(of_server());

    const auto self = boost::json::parse(face.get("/v1/agent/self").body);

    EXPECT_EQ(self.at("Config").at("Server"), true);
    const auto& stats = self.at("Stats");
    EXPECT_EQ(stats.at("consul").at("leader"), "true");
    EXPECT_EQ(stats.at("consul").at("leader_addr"), "10.0.0.1:2888");
    EXPECT_EQ(face.get("/v1/status/leader").body, "\"10.0.0.1:2888\"");
    EXPECT_EQ(stats.at("raft").at("applied_index"), "42");
    const auto& debug = self.at("DebugConfig");
    EXPECT_EQ(debug.at("AdvertiseAddrLAN"), "10.0.0.1");
    EXPECT_EQ(debug.at("DNSPort"), 8600);
    EXPECT_EQ(debug.at("DNSAddrs").at(0), "udp://127.0.0.1:8600");
    EXPECT_EQ(debug.at("GRPCPort"), -1);
    EXPECT_EQ(debug.at("ConnectEnabled"), false);
}

TEST(MembersApi, tells_servers_apart_and_lists_them_alone_for_the_wan) {
    Face face;
    agent::NodeRecord server;
    server.raft_id = "00000000000000ff";
    server.raft_address = "10.0.0.1:2888";
    auto publication = web_publication(10);
    publication.nodes = {{.after = support::make_node("host1", "10.0.0.1", server)},
                         {.after = support::make_node("host2", "10.0.0.2")}};
    face.publish(std::move(publication));

    const auto all = boost::json::parse(face.get("/v1/agent/members").body).as_array();
    const auto wan = boost::json::parse(face.get("/v1/agent/members?wan=1").body).as_array();

    ASSERT_EQ(all.size(), 2U);
    EXPECT_EQ(all[0].at("Tags").at("role"), "consul");
    EXPECT_EQ(all[0].at("Tags").at("port"), "2888");
    EXPECT_EQ(all[1].at("Tags").at("role"), "node");
    ASSERT_EQ(wan.size(), 1U);
    EXPECT_EQ(wan[0].at("Name"), "host1.dc1");
    EXPECT_EQ(face.get("/v1/agent/members").find("x-consul-knownleader"), "true");
}

}  // namespace
}  // namespace http
