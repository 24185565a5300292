#include "http/consul/acl.hpp"

#include "tests/http/agent_face.hpp"
#include "tests/support/http_parts.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <unistd.h>

namespace http {
namespace {

// Tokens only count if access control is on.
ServerOptions held() {
    ServerOptions options;
    options.permissions = std::make_shared<const agent::rights::Permissions>(
        agent::config::AccessControl::on, std::vector<agent::config::Grant>(), ::geteuid());
    return options;
}

class Acl : public testing::Test {
protected:
    boost::json::object created(std::string_view path, std::string_view body) {
        const auto reply = face_.put(path, body);
        EXPECT_EQ(reply.status, 200) << reply.body;
        return boost::json::parse(reply.body).as_object();
    }
    static std::string text(const boost::json::object& object, std::string_view key) {
        return std::string(agent::rights::text_in(object, key));
    }
    RawReply get_with(const std::string& secret, const std::string& path) {
        return face_.get(path + (path.find('?') == std::string::npos ? "?" : "&") +
                         "token=" + secret);
    }
    RawReply
    put_with(const std::string& secret, const std::string& path, std::string_view body = "") {
        return face_.put(path + "?token=" + secret, body);
    }

    AgentFace face_{held()};
};

TEST_F(Acl, a_cluster_is_bootstrapped_once) {
    const auto first = created("/v1/acl/bootstrap", "");
    const auto again = face_.put("/v1/acl/bootstrap");

    EXPECT_EQ(text(first, "ID"), text(first, "SecretID"));
    EXPECT_EQ(first.at("Policies").at(0).at("Name"), "global-management");
    EXPECT_EQ(again.status, 403);
    EXPECT_EQ(again.body, "Permission denied: ACL bootstrap no longer allowed (reset index: 1)");
    EXPECT_EQ(get_with(text(first, "SecretID"), "/v1/acl/tokens").status, 200);
}

TEST_F(Acl, a_token_reaches_what_its_policy_names) {
    created("/v1/acl/bootstrap", "");
    created("/v1/acl/policy",
            R"({"Name": "app", "Rules": "key_prefix \"app/\" { policy = \"write\" }"})");
    const auto token = created("/v1/acl/token", R"({"policies": [{"name": "app"}]})");
    const auto secret = text(token, "SecretID");

    EXPECT_EQ(put_with(secret, "/v1/kv/app/x", "1").status, 200);
    const auto refused = put_with(secret, "/v1/kv/other", "1");
    EXPECT_EQ(refused.status, 403);
    EXPECT_EQ(refused.body,
              "Permission denied: token with AccessorID '" + text(token, "AccessorID") +
                  "' lacks permission 'key:write' on \"other\"");
    EXPECT_EQ(get_with(secret, "/v1/acl/tokens").status, 403);
    EXPECT_EQ(text(boost::json::parse(get_with(secret, "/v1/acl/token/self").body).as_object(),
                   "SecretID"),
              secret);
    const auto shown = face_.get("/v1/acl/token/" + text(token, "AccessorID")).body;
    EXPECT_EQ(shown.find(secret), std::string::npos);
    EXPECT_EQ(shown.find("SecretHash"), std::string::npos);
}

TEST_F(Acl, an_unknown_token_is_refused_and_a_deleted_one_unknown) {
    EXPECT_EQ(get_with("x", "/v1/catalog/services").status, 200) << "there are no tokens yet";
    created("/v1/acl/bootstrap", "");
    const auto token = created("/v1/acl/token", "{}");
    const auto unknown = get_with("x", "/v1/catalog/services");
    EXPECT_EQ(unknown.status, 403);
    EXPECT_EQ(unknown.body, "ACL not found") << "Consul's clients compare it";
    EXPECT_NE(unknown.find("x-roster-explanation").find("mistyped"), std::string::npos);

    EXPECT_EQ(face_.remove("/v1/acl/token/" + text(token, "AccessorID")).status, 200);

    EXPECT_EQ(get_with(text(token, "SecretID"), "/v1/kv/a").body, unknown.body);
    EXPECT_EQ(face_.get("/v1/acl/token/" + text(token, "AccessorID")).status, 404);
}

TEST_F(Acl, lists_leave_out_what_a_token_may_not_read) {
    created("/v1/acl/bootstrap", "");
    created("/v1/acl/policy",
            R"({"Name": "web", "Rules": "service \"web\" { policy = \"read\" }"})");
    const auto secret =
        text(created("/v1/acl/token", R"({"Policies": [{"Name": "web"}]})"), "SecretID");
    for (const auto* name : {"web", "db"})
        face_.put("/v1/agent/service/register",
                  R"({"Port": 1, "Name": ")" + std::string(name) + "\"}");

    const auto services =
        boost::json::parse(get_with(secret, "/v1/catalog/services").body).as_object();
    const auto local = boost::json::parse(get_with(secret, "/v1/agent/services").body).as_object();

    EXPECT_TRUE(services.contains("web"));
    EXPECT_FALSE(services.contains("db"));
    EXPECT_EQ(local.size(), 1U);
    EXPECT_EQ(get_with(secret, "/v1/health/service/db").status, 403);
    EXPECT_EQ(get_with(secret, "/v1/catalog/nodes").body, "[]");
}

TEST_F(Acl, callers_who_see_different_hosts_share_no_list) {
    created("/v1/acl/bootstrap", "");
    created("/v1/acl/policy",
            R"({"Name": "web", "Rules": "service \"web\" { policy = \"read\" }"})");
    const auto secret =
        text(created("/v1/acl/token", R"({"Policies": [{"Name": "web"}]})"), "SecretID");
    face_.put("/v1/agent/service/register", R"({"Port": 1, "Name": "web"})");

    for (const std::string path : {"/v1/health/service/web", "/v1/catalog/service/web"}) {
        EXPECT_EQ(get_with(secret, path).body, "[]");
        EXPECT_EQ(face_.json(path).as_array().size(), 1U);
        EXPECT_EQ(get_with(secret, path).body, "[]");
    }
}

TEST_F(Acl, a_rule_for_a_service_covers_all_its_spellings) {
    created("/v1/acl/bootstrap", "");
    created("/v1/acl/policy", R"({"Name": "web", "Rules":
        "service \"web\" { policy = \"read\" } node_prefix \"\" { policy = \"read\" }"})");
    const auto secret =
        text(created("/v1/acl/token", R"({"Policies": [{"Name": "web"}]})"), "SecretID");
    const std::string path = "/v1/catalog/service/web";

    face_.put("/v1/agent/service/register", R"({"Port": 1, "Name": "Web"})");
    face_.put("/v1/agent/service/register", R"({"Port": 2, "Name": "web"})");

    EXPECT_EQ(face_.json(path).as_array().size(), 2U);
    EXPECT_EQ(boost::json::parse(get_with(secret, path).body).as_array().size(), 2U);
}

TEST_F(Acl, what_has_a_name_is_read_with_a_right_to_that_name) {
    created("/v1/acl/bootstrap", "");
    created("/v1/acl/policy",
            R"({"Name": "web", "Rules": "service \"web\" { policy = \"read\" } )"
            R"(event \"deploy\" { policy = \"read\" } session \"host1\" { policy = \"read\" }"})");
    const auto secret =
        text(created("/v1/acl/token", R"({"Policies": [{"Name": "web"}]})"), "SecretID");
    const auto stranger = text(created("/v1/acl/token", "{}"), "SecretID");
    for (const auto* name : {"web", "db"})
        face_.put("/v1/agent/service/register",
                  R"({"Port": 1, "Name": ")" + std::string(name) + "\"}");
    for (const auto* name : {"deploy", "other"}) face_.put("/v1/event/fire/" + std::string(name));
    const auto session = text(created("/v1/session/create", R"({"Checks": []})"), "ID");
    const auto count = [&](const std::string& token, const std::string& path) {
        return boost::json::parse(get_with(token, path).body).as_array().size();
    };

    for (const std::string path : {"/v1/agent/service/", "/v1/agent/health/service/id/"}) {
        EXPECT_EQ(get_with(secret, path + "web").status, 200) << path;
        EXPECT_EQ(get_with(secret, path + "db").status, 403) << path;
        EXPECT_EQ(get_with(secret, path + "none").status, 404) << path;
    }
    EXPECT_EQ(count(secret, "/v1/session/info/" + session), 1U);
    EXPECT_EQ(count(stranger, "/v1/session/info/" + session), 0U);
    EXPECT_EQ(count(secret, "/v1/event/list"), 1U);
    EXPECT_EQ(count(stranger, "/v1/event/list"), 0U);
    EXPECT_EQ(count(secret, "/v1/roster/prometheus"), 0U) << "a target is the address of a host";
}

TEST_F(Acl, the_agent_says_whether_it_takes_tokens) {
    const auto is_enabled = [](const AgentFace& face) {
        return face.json("/v1/agent/self").at("DebugConfig").at("ACLsEnabled").as_bool();
    };

    EXPECT_TRUE(is_enabled(face_));
    EXPECT_FALSE(is_enabled(AgentFace()));
}

TEST_F(Acl, mistakes_have_a_sentence) {
    created("/v1/acl/bootstrap", "");
    const auto refused = [&](std::string_view path, std::string_view body) {
        const auto reply = face_.put(path, body);
        EXPECT_EQ(reply.status, 400) << reply.body;
        return reply.body;
    };

    EXPECT_EQ(refused("/v1/acl/policy", "{}"), "Invalid Policy: no Name is set");
    EXPECT_EQ(
        refused("/v1/acl/policy", R"({"Name": "a b"})"),
        "Invalid Policy: invalid Name. Only alphanumeric characters, '-' and '_' are allowed");
    EXPECT_EQ(refused("/v1/acl/policy", R"({"Name": "a", "Rules": "key"})"),
              R"(Failed to parse ACL rules: line 1: column 4: "=" or "{" is missing after "key")");
    EXPECT_EQ(refused("/v1/acl/token", R"({"Policies": [{"Name": "none"}]})"),
              "No such ACL policy with name \"none\"");
    EXPECT_EQ(refused("/v1/acl/token", R"({"SecretID": "easy"})"),
              "Invalid Token: AccessorID or SecretID - not a valid UUID");
    EXPECT_EQ(refused("/v1/acl/token", "[1]"), "Request decode failed: the body must be an object");
    EXPECT_EQ(refused("/v1/acl/policy", R"({"ID": "x", "Name": "a"})"),
              "Cannot specify the ID when creating a new policy");
}

// A kind of resource, and a text that only callers who can read this kind should see.
struct RecordKind {
    std::string_view name;
    std::string_view canary;
    std::set<std::string_view> open;  // routes that show it on purpose
};

TEST_F(Acl, no_read_shows_what_the_token_may_not_read) {
    const std::vector<RecordKind> kinds{
        // Everyone can read metrics, and a query names its service.
        {"service", "canary-service", {"/metrics", "/v1/agent/metrics", "/v1/query"}},
        // These show the addresses of the core and of this agent, or have examples.
        {"node",
         "10.0.0.1",
         {"/v1/agent/self",
          "/v1/operator/raft/configuration",
          "/v1/roster/cluster",
          "/v1/roster/openapi"}},
        {"key", "canary-key", {}},
        {"session", "canary-session", {}},
        {"event", "canary-event", {"/v1/roster/journal"}},  // Operators see what was done.
        {"query", "canary-query", {}}};
    created("/v1/acl/bootstrap", "");
    const auto* registration = R"({"Name": "canary-service", "Port": 1, "Check": {"TTL": "1h"}})";
    face_.put("/v1/agent/service/register", registration);
    face_.put("/v1/event/fire/canary-event");
    const auto session =
        text(created("/v1/session/create", R"({"Name": "canary-session", "Checks": []})"), "ID");
    face_.put("/v1/kv/canary-key?acquire=" + session, "1");
    created("/v1/query", R"({"Name": "canary-query", "Service": {"Service": "canary-service"}})");
    std::map<std::string, std::string> bodies;  // the replies to root, by target
    for (const auto& route : support::all_routes()) {
        if (route.get.handler == nullptr) continue;
        const std::string pattern(route.pattern);
        const auto read = [&](const std::string& of) {
            const auto reply = face_.get(pattern + of);
            if (reply.status == 200) bodies.emplace(pattern + of, reply.body);
        };
        read("");
        if (pattern.ends_with('/'))
            for (const auto* of : {"canary-service", "host1", "any", "canary-key", "?recurse"})
                read(of);
    }
    bodies.emplace("/v1/query/canary-query/execute",
                   face_.get("/v1/query/canary-query/execute").body);

    for (const auto& hidden : kinds) {
        std::string rules = R"(operator = \"read\" agent_prefix \"\" { policy = \"read\" })";
        for (const auto& kind : kinds)
            if (kind.name != hidden.name)
                rules += " " + std::string(kind.name) + R"(_prefix \"\" { policy = \"read\" })";
        const std::string name(hidden.name);
        created("/v1/acl/policy", R"({"Name": "no-)" + name + R"(", "Rules": ")" + rules + "\"}");
        const auto secret =
            text(created("/v1/acl/token", R"({"Policies": [{"Name": "no-)" + name + "\"}]}"),
                 "SecretID");
        std::size_t tried = 0;
        for (const auto& [target, body] : bodies) {
            const auto is_open = [&target = target](auto route) {
                return target.starts_with(route);
            };
            const bool is_echo = target.find(hidden.canary) != std::string::npos;
            if (is_echo || body.find(hidden.canary) == std::string::npos ||
                std::any_of(hidden.open.begin(), hidden.open.end(), is_open))
                continue;
            ++tried;
            const auto reply = get_with(secret, target);
            const bool is_shown = reply.body.find(hidden.canary) != std::string::npos;
            EXPECT_FALSE(reply.status == 200 && is_shown) << target << " without " << name;
        }
        EXPECT_GE(tried, 1U) << name;
    }
}

TEST_F(Acl, a_policy_for_another_datacenter_grants_nothing_here) {
    created("/v1/acl/bootstrap", "");
    const auto token_for = [this](const std::string& datacenter) {
        created("/v1/acl/policy",
                R"({"Name": ")" + datacenter + R"(", "Datacenters": [")" + datacenter +
                    R"("], "Rules": "key_prefix \"\" { policy = \"write\" }"})");
        return text(created("/v1/acl/token", R"({"Policies": [{"Name": ")" + datacenter + "\"}]}"),
                    "SecretID");
    };

    EXPECT_EQ(put_with(token_for("dc1"), "/v1/kv/a", "1").status, 200);
    EXPECT_EQ(put_with(token_for("dc2"), "/v1/kv/a", "1").status, 403);
    const auto shown = face_.json("/v1/acl/policy/name/dc2");
    EXPECT_EQ(shown.at("Datacenters"), boost::json::array{"dc2"});
}

TEST_F(Acl, what_a_token_keeps_cannot_be_changed) {
    created("/v1/acl/bootstrap", "");
    const auto token = created("/v1/acl/token", R"({"ExpirationTime": "2027-01-30T10:15:00Z"})");
    const auto path = "/v1/acl/token/" + text(token, "AccessorID");
    auto read = face_.json(path).as_object();
    const auto status_with = [&](std::string_view key, const boost::json::value& value) {
        auto changed = read;
        changed[key] = value;
        return face_.put(path, boost::json::serialize(changed)).status;
    };

    EXPECT_EQ(text(read, "ExpirationTime"), "2027-01-30T10:15:00Z");
    EXPECT_EQ(status_with("Description", "what was read may be sent back"), 200);
    for (const auto* key : {"AccessorID", "SecretID"})
        EXPECT_EQ(status_with(key, "12345678-1234-1234-1234-123456789012"), 400) << key;
    EXPECT_EQ(status_with("Local", true), 400);
    EXPECT_EQ(status_with("ExpirationTTL", "1h"), 400);
    EXPECT_EQ(status_with("ExpirationTime", "2028-01-30T10:15:00Z"), 400);
}

TEST_F(Acl, lists_are_filtered_and_have_the_headers_of_reads) {
    created("/v1/acl/bootstrap", "");
    const auto policy = text(created("/v1/acl/policy", R"({"Name": "a"})"), "ID");
    const auto role =
        text(created("/v1/acl/role", R"({"Name": "r", "Policies": [{"Name": "a"}]})"), "ID");
    created("/v1/acl/role", R"({"Name": "other"})");
    created("/v1/acl/token", R"({"Description": "p", "Policies": [{"Name": "a"}]})");
    created("/v1/acl/token", R"({"Description": "r", "Roles": [{"Name": "r"}]})");
    created("/v1/acl/token",
            R"({"Description": "s", "ServiceIdentities": [{"ServiceName": "web"}]})");
    const auto found = [this](const std::string& path) {
        std::string all;
        const auto list = face_.json(path);
        for (const auto& each : list.as_array())
            all += text(each.as_object(),
                        path.find("roles") == std::string::npos ? "Description" : "Name");
        return all;
    };

    EXPECT_EQ(found("/v1/acl/tokens?policy=" + policy), "p");
    EXPECT_EQ(found("/v1/acl/tokens?role=" + role), "r");
    EXPECT_EQ(found("/v1/acl/tokens?servicename=web"), "s");
    EXPECT_EQ(found("/v1/acl/tokens?authmethod=kubernetes"), "");
    EXPECT_EQ(found("/v1/acl/roles?policy=" + policy), "r");
    for (const auto& path :
         std::vector<std::string>{"tokens", "policies", "roles", "role/" + role}) {
        const auto reply = face_.get("/v1/acl/" + path);
        EXPECT_GE(reply.index(), 1U) << path;
        EXPECT_EQ(reply.find("x-consul-knownleader"), "true") << path;
        EXPECT_EQ(reply.find("x-consul-default-acl-policy"), "deny") << path;
    }
    EXPECT_FALSE(face_.json("/v1/acl/role/" + role).as_object().contains("ServiceIdentities"))
        << "Consul leaves out what is empty";
}

TEST(AclOff, has_no_tokens) {
    const AgentFace face;

    EXPECT_EQ(face.get("/v1/acl/tokens").status, 401);
    EXPECT_EQ(face.get("/v1/acl/tokens").body, "ACL support disabled");
}

}  // namespace
}  // namespace http
