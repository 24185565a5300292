#include "http/routes.hpp"

#include "http/roster/openapi.hpp"
#include "tests/http/agent_face.hpp"
#include "tests/support/http_parts.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>
#include <sstream>
#include <string>

namespace http {
namespace {

TEST(RouteTable, has_every_pattern_once_and_a_handler_for_each) {
    std::set<std::string_view> patterns;
    for (const auto& route : support::all_routes()) {
        EXPECT_TRUE(patterns.insert(route.pattern).second) << route.pattern;
        EXPECT_TRUE(route.get.handler || route.put.handler || route.remove.handler)
            << route.pattern;
        EXPECT_TRUE(route.pattern.starts_with('/')) << route.pattern;
    }
}

// Every endpoint that the well-known clients of Consul call.
TEST(RouteTable, knows_what_the_clients_of_consul_ask_for) {
    std::set<std::string_view> patterns;
    for (const auto& route : support::all_routes()) patterns.insert(route.pattern);

    for (const auto* wanted : {"/v1/agent/self",
                               "/v1/agent/members",
                               "/v1/agent/services",
                               "/v1/agent/service/",
                               "/v1/agent/checks",
                               "/v1/agent/service/register",
                               "/v1/agent/service/deregister/",
                               "/v1/agent/service/maintenance/",
                               "/v1/agent/maintenance",
                               "/v1/agent/check/register",
                               "/v1/agent/check/deregister/",
                               "/v1/agent/check/pass/",
                               "/v1/agent/check/warn/",
                               "/v1/agent/check/fail/",
                               "/v1/agent/check/update/",
                               "/v1/agent/health/service/name/",
                               "/v1/agent/health/service/id/",
                               "/v1/agent/leave",
                               "/v1/agent/reload",
                               "/v1/catalog/services",
                               "/v1/catalog/service/",
                               "/v1/catalog/nodes",
                               "/v1/catalog/node/",
                               "/v1/catalog/node-services/",
                               "/v1/catalog/datacenters",
                               "/v1/catalog/register",
                               "/v1/catalog/deregister",
                               "/v1/health/service/",
                               "/v1/health/checks/",
                               "/v1/health/node/",
                               "/v1/health/state/",
                               "/v1/kv/",
                               "/v1/status/leader",
                               "/v1/status/peers"}) {
        EXPECT_TRUE(patterns.contains(wanted)) << wanted;
    }
}

TEST(RouteTable, every_own_route_refuses_unknown_parameters_and_bodies) {
    const AgentFace face;
    const auto expect_refused = [&](const Route& route, const char* verb, const Method& method) {
        if (method.handler == nullptr) return;
        const auto path = std::string(route.pattern) + (route.pattern.ends_with('/') ? "x" : "");
        EXPECT_TRUE(
            face.client().exchange(verb, path + "?typo=1").body.starts_with("Unknown parameter"))
            << verb << path;
        if (method.inputs && method.inputs->has_body) return;
        EXPECT_TRUE(
            face.client().exchange(verb, path, "[1]").body.starts_with("This route takes no body"))
            << verb << path;
    };
    for (const auto& route : support::all_routes()) {
        if (!route.pattern.starts_with("/v1/roster/")) continue;
        expect_refused(route, "GET", route.get);
        expect_refused(route, "PUT", route.put);
        expect_refused(route, "DELETE", route.remove);
    }
    EXPECT_EQ(face.put("/v1/roster/shares/a", R"({"Parts":2,"AtOnse":1})").body,
              "Unknown field \"AtOnse\"");
    EXPECT_EQ(face.put("/v1/roster/progress/a", R"({"Percent":2,"Txet":"a"})").status, 400);
    EXPECT_EQ(face.put("/v1/roster/progress/a", R"({"State":"failed","Text":"a"})").status, 400);
    EXPECT_EQ(face.get("/v1/roster/journal?since=1m&from=1").status, 400);
    EXPECT_EQ(face.get("/v1/catalog/services?typo=1").status, 200);
}

TEST(RouteTable, writes_nothing_that_is_meant_for_another_datacenter) {
    const AgentFace face;

    for (const std::string path :
         {"txn", "event/fire/a", "catalog/register", "query", "roster/ids/a"})
        EXPECT_EQ(face.put("/v1/" + path + "?dc=dc2").body, "No path to datacenter") << path;
    EXPECT_EQ(face.put("/v1/roster/ids/a?dc=dc1").status, 200);
}

TEST(RouteTable, refuses_in_the_words_of_consul) {
    const AgentFace face;

    EXPECT_EQ(face.remove("/v1/kv/a?recurse&cas=1").body, "Conflicting flags: cas=1&recurse=\n");
    EXPECT_EQ(face.put("/v1/agent/maintenance?enable=x").body, "Invalid value for enable: \"x\"");
}

// ---- the OpenAPI document

// The inputs of each operation, such as "put /v1/roster/drain/": {"flag now", "value node"}.
using InputsByOperation = std::map<std::string, std::set<std::string>>;

std::set<std::string> list_inputs(const Inputs& inputs) {
    std::set<std::string> all;
    for (const auto& [kind, names] : {std::pair("value ", inputs.values),
                                      std::pair("flag ", inputs.flags),
                                      std::pair("list ", inputs.lists)}) {
        std::istringstream words{std::string(names)};
        for (std::string name; words >> name;) all.insert(kind + name);
    }
    if (inputs.has_body) all.insert("body");
    return all;
}

// `operation` is one of `document`.
std::set<std::string> list_inputs(const boost::json::object& operation,
                                  const boost::json::value& document) {
    std::set<std::string> all;
    if (operation.contains("requestBody")) all.insert("body");
    if (!operation.contains("parameters")) return all;
    for (const auto& given : operation.at("parameters").as_array()) {
        const auto* link = given.as_object().if_contains("$ref");
        const auto& parameter =
            link != nullptr ? document.at_pointer(link->as_string().subview(1)) : given;
        if (parameter.at("in") != "query") continue;
        const auto& type = parameter.at("schema").at("type");
        const auto* kind = type == "boolean" ? "flag " : type == "array" ? "list " : "value ";
        all.insert(kind + std::string(parameter.at("name").as_string()));
    }
    return all;
}

InputsByOperation read_documented_operations() {
    const auto document = boost::json::parse(openapi_document());
    InputsByOperation all;
    for (const auto& path : document.at("paths").as_object()) {
        const std::string pattern(path.key().substr(0, path.key().find('{')));
        for (const auto& entry : path.value().as_object()) {
            if (entry.key() == "parameters") continue;
            const std::string method(entry.key() == "post" ? "put" : entry.key());
            all[method + " " + pattern] = list_inputs(entry.value().as_object(), document);
        }
    }
    return all;
}

InputsByOperation read_own_operations() {
    // These two ignore unknown input, so the table does not have theirs.
    const std::map<std::string_view, Inputs> lenient{
        {"/metrics", {}}, {"/v3/discovery:endpoints", {.has_body = true}}};
    InputsByOperation all;
    for (const auto& route : support::all_routes()) {
        for (auto [name, method] : {std::pair("get ", route.get),
                                    std::pair("put ", route.put),
                                    std::pair("delete ", route.remove)}) {
            if (lenient.contains(route.pattern)) method.inputs = lenient.at(route.pattern);
            if (method.handler != nullptr &&
                (method.inputs || route.pattern.starts_with("/v1/roster/")))
                all[name + std::string(route.pattern)] =
                    list_inputs(method.inputs.value_or(Inputs()));
        }
    }
    return all;
}

TEST(RouteTable, has_the_same_own_routes_and_inputs_as_the_openapi_document) {
    auto documented = read_documented_operations();

    for (const auto& [operation, inputs] : read_own_operations()) {
        EXPECT_TRUE(documented.contains(operation)) << operation;
        EXPECT_EQ(documented[operation], inputs) << operation;
        documented.erase(operation);
    }
    EXPECT_EQ(documented, InputsByOperation());
}

// ---- the journal

// Handlers record in the journal who changed someone else's service, key or session. Each of these
// requests makes such a change.
struct Deed {
    std::string_view method;
    std::string_view pattern;
    std::string rest = {};  // of the path
    std::string body = {};
};

// Writes that change nothing of others: the entries of a queue belong to all its users. The author of
// a job's cancellation needs an agent with orders, and so the system test of jobs.
// That of an expected number or a split needs a server's agent, and so expect_test.py or split_test.py.
// The permit for a restart changes no instance, and names its holder itself.
constexpr std::string_view harmless[] = {"/v1/roster/answers/",
                                         "/v1/roster/expected/",
                                         "/v1/roster/jobs/",
                                         "/v1/roster/progress/",
                                         "/v1/roster/shares/",
                                         "/v1/roster/site-confirmation",
                                         "/v1/roster/splits/",
                                         "/v1/roster/ids/",
                                         "/v1/roster/questions",
                                         "/v1/roster/queue/",
                                         "/v1/roster/restarts/",
                                         "/v1/session/create",
                                         "/v1/session/renew/",
                                         "/v3/discovery:endpoints"};

class WhoDidIt : public testing::Test {
protected:
    static ServerOptions held() {
        ServerOptions options;
        options.permissions = std::make_shared<const agent::rights::Permissions>(
            agent::config::AccessControl::on, std::vector<agent::config::Grant>(), ::geteuid());
        return options;
    }
    std::string created(const std::string& path, std::string_view body, std::string_view id) {
        const auto reply = face_.put(path, body);
        EXPECT_EQ(reply.status, 200) << path << reply.body;
        return std::string(agent::rights::text_in(boost::json::parse(reply.body).as_object(), id));
    }
    // Creates things that others own: services with checks, and a session that has locked two keys.
    void prepare() {
        for (const std::string name : {"a", "b"}) {
            const auto check = R"({"CheckID": ")" + name + R"(", "TTL": "1h"})";
            created_service(R"({"Name": ")" + name + R"(", "Check": )" + check + "}");
        }
        session_ = created("/v1/session/create?token=" + secret_, R"({"Checks": []})", "ID");
        for (const std::string key : {"k1", "k2", "k3"})
            face_.put("/v1/kv/" + key + "?token=" + secret_ + "&acquire=" + session_);
    }
    void created_service(const std::string& body) {
        const auto reply = face_.put("/v1/agent/service/register?token=" + secret_, body);
        EXPECT_EQ(reply.status, 200) << reply.body;
    }
    std::vector<Deed> deeds() const {
        const std::string txn = R"([{"KV": {"Verb": "delete", "Key": "k3"}}])";
        return {{"PUT", "/v1/agent/check/pass/", "a"},
                {"PUT", "/v1/agent/check/warn/", "a"},
                {"PUT", "/v1/agent/check/fail/", "a"},
                {"PUT", "/v1/agent/check/update/", "a", R"({"Status": "passing"})"},
                {"PUT",
                 "/v1/agent/check/register",
                 "",
                 R"({"Name": "x", "ServiceID": "a", "TTL": "1h"})"},
                {"PUT", "/v1/agent/check/deregister/", "a"},
                {"PUT", "/v1/agent/service/maintenance/", "a?enable=true"},
                {"PUT", "/v1/agent/service/register", "", R"({"Name": "a", "Port": 2})"},
                {"PUT", "/v1/roster/drain", "?node=host1"},
                {"DELETE", "/v1/roster/drain", "?node=host1"},
                {"PUT", "/v1/roster/drain/", "b"},
                {"DELETE", "/v1/roster/drain/", "b"},
                {"PUT", "/v1/agent/service/deregister/", "b"},
                {"PUT", "/v1/kv/", "k1?release=" + session_},
                {"DELETE", "/v1/kv/", "k2"},
                {"PUT", "/v1/txn", "", txn},
                {"PUT", "/v1/session/destroy/", session_}};
    }

    // Who made this request, by the entries after the first `before`.
    std::vector<std::string> authors_of(const std::string& request, std::size_t before) {
        std::vector<std::string> authors;
        const auto journal = face_.json("/v1/roster/journal?limit=1000").as_array();
        for (auto entry = before; entry < journal.size(); ++entry) {
            const auto& object = journal[entry].as_object();
            if (agent::rights::text_in(object, "What").starts_with(request))
                authors.emplace_back(agent::rights::text_in(object, "By"));
        }
        return authors;
    }

    AgentFace face_{held()};
    std::string secret_ = created("/v1/acl/bootstrap", "", "SecretID");
    std::string session_ = {};
};

TEST_F(WhoDidIt, is_in_the_journal_for_every_write_to_what_others_have) {
    prepare();
    for (const auto& [method, pattern, rest, body] : deeds()) {
        const auto path = std::string(pattern) + rest;
        const auto before = face_.json("/v1/roster/journal?limit=1000").as_array().size();

        const auto reply = face_.client().exchange(method, path, body);

        EXPECT_EQ(reply.status, 200) << path << " " << reply.body;
        // The note comes back through the tree.
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        auto authors = authors_of(std::string(method) + " " + path, before);
        while (authors.empty() && std::chrono::steady_clock::now() < deadline)
            authors = authors_of(std::string(method) + " " + path, before);
        ASSERT_FALSE(authors.empty()) << method << " " << path;
        // A transaction has an entry for each key. A lock that is taken away has a second one.
        const bool has_several = path == "/v1/txn" || rest.find("?release=") != std::string::npos;
        EXPECT_TRUE(authors.size() == 1 || has_several) << method << " " << path;
        EXPECT_TRUE(authors[0].starts_with("user ")) << authors[0];
    }
}

// The router records changes by a new route, or deeds() needs a request that proves its handler
// does.
TEST_F(WhoDidIt, is_known_of_every_route) {
    const auto is_above = [known = deeds()](std::string_view method, std::string_view pattern) {
        return std::any_of(known.begin(), known.end(), [&](const auto& deed) {
            return deed.method == method && deed.pattern == pattern;
        });
    };
    const std::set<std::string_view> others(std::begin(harmless), std::end(harmless));
    for (const auto& route : support::all_routes()) {
        for (const auto& [name, method] :
             {std::pair("PUT", route.put), std::pair("DELETE", route.remove)}) {
            const bool is_refused = method.need.access == agent::rights::Access::deny;
            if (method.handler == nullptr || is_refused || method.need.changes_common()) continue;
            EXPECT_TRUE(is_above(name, route.pattern) || others.contains(route.pattern))
                << name << " " << route.pattern;
        }
    }
}

TEST_F(WhoDidIt, is_not_said_of_what_is_ones_own) {
    const auto session = created("/v1/session/create", R"({"Checks": []})", "ID");
    face_.put("/v1/agent/service/register", R"({"Name": "mine", "Port": 1})");
    face_.put("/v1/kv/mine?acquire=" + session);

    EXPECT_EQ(face_.remove("/v1/kv/mine").status, 200);
    EXPECT_EQ(face_.put("/v1/session/destroy/" + session).status, 200);
    EXPECT_EQ(face_.put("/v1/agent/service/deregister/mine").status, 200);

    // The last note to come back through the tree.
    const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
    EXPECT_EQ(face_.put("/v1/kv/last").status, 200);
    while (authors_of("PUT /v1/kv/last", 0).empty() && std::chrono::steady_clock::now() < deadline)
        std::this_thread::yield();

    // Keys are told in any case: they belong to everybody.
    EXPECT_EQ(authors_of("PUT /v1/acl/bootstrap", 0).size(), 1U);
    EXPECT_EQ(authors_of("DELETE /v1/kv/mine", 0).size(), 1U);
    for (const auto* own : {"PUT /v1/session", "PUT /v1/agent"})
        EXPECT_TRUE(authors_of(own, 0).empty()) << own;
}

}  // namespace
}  // namespace http
