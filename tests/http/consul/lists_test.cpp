#include "http/consul/lists.hpp"

#include "agent/base/model/record_json.hpp"
#include "agent/cluster/rights/acl_table.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "coord/base/encoding.hpp"
#include "http/server/json.hpp"
#include "tests/http/face.hpp"
#include "tests/http/inflate.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

#include <deque>
#include <random>
#include <set>

namespace http {
namespace {

using agent::catalog::InstanceView;
using agent::catalog::ServiceView;

struct Asked {
    std::string path;  // below /v1/
    std::string name = {};
    std::string tag = {};
    bool passing = false;
    std::string near = {};
    bool rack = false;
    std::string filter = {};
    bool pretty = false;
    std::string token = {};

    [[nodiscard]] std::string target() const {
        return "/v1/" + path + name + "?tag=" + tag + (passing ? "&passing" : "") +
               "&near=" + near + (rack ? "&node-meta=rack:1" : "") +
               "&filter=" + coord::percent_encode(filter) + (pretty ? "&pretty" : "");
    }
};

// Changes a catalog at random, and computes each reply from it in the plainest way.
struct Lists : testing::Test {
    static ServerOptions with_rights() {
        ServerOptions options;
        options.permissions = std::make_shared<const agent::rights::Permissions>(
            agent::config::AccessControl::on, std::vector<agent::config::Grant>(), ::geteuid());
        return options;
    }
    Lists() {
        for (std::size_t host = 0; host < 12; ++host) change_node("host" + std::to_string(host));
        for (int count = 0; count < 130; ++count) add("web");
        for (const auto& name : names) add(name);
        publish();
        change_tokens();
    }

    template <class List>
    typename List::value_type any_of(const List& list) {
        return *std::next(list.begin(), static_cast<std::ptrdiff_t>(random() % list.size()));
    }
    std::string any(std::initializer_list<const char*> texts) { return any_of(texts); }

    void change_tokens() {
        using agent::rights::Access;
        using agent::rights::Resource;
        auto table = std::make_shared<agent::rights::AclTable>();
        table->is_current = true;
        for (const std::string token : {"one", "two"}) {
            agent::rights::Rules rules;
            rules.set_prefix(Resource::service, "", Access::read);
            rules.set_prefix(Resource::node, "", Access::read);
            hidden[token] = {any({"", "db", "WEB"}), any({"", "host1", "host2"})};
            const auto& [service, node] = hidden[token];
            if (!service.empty()) rules.set(Resource::service, service, Access{});
            if (!node.empty()) rules.set(Resource::node, node, Access{});
            table->by_secret_hash[agent::rights::hash_secret(token)] = {
                token, std::make_shared<const agent::rights::Rules>(std::move(rules))};
        }
        face.server().publish(std::shared_ptr<const agent::rights::AclTable>(std::move(table)));
    }

    InstanceView make(const std::string& service, const std::string& id, const std::string& node) {
        agent::InstanceRecord record;
        record.service.name = service;
        record.service.id = id;
        record.service.port = static_cast<std::uint16_t>(1 + random() % 3);
        record.service.tags = {any({"a", "b", "c"}), "t" + std::to_string(random() % 200)};
        record.node = node;
        for (auto count = random() % 3; count > 0; --count) {
            auto& check = record.checks.emplace_back();
            check.definition.id = id + std::to_string(count);
            check.status.health = static_cast<agent::Health>(random() % 5 % 3);
        }
        InstanceView instance{agent::PackedRecord(record)};
        instance.attach(nodes.at(node));
        instance.modify_index = agent::CatalogIndex{index};
        return instance;
    }
    void change(const std::string& name,
                const std::vector<const InstanceView*>& gone,
                std::vector<InstanceView> come) {
        const auto before = services[name];
        auto instances = instances_of(before.get()).changed(gone, std::move(come));
        services[name] = std::make_shared<const ServiceView>(
            ServiceView{name, agent::CatalogIndex{index}, std::move(instances)});
        changed.insert(name);
    }
    void add(const std::string& name) {
        change(name, {}, {make(name, std::to_string(++last_id), any_of(nodes).first)});
    }
    void change_node(const std::string& name) {
        agent::NodeRecord record;
        record.meta = {{"rack", std::to_string(random() % 2)}};
        nodes[name] = support::make_node(name, "10.0.0." + std::to_string(random() % 200), record);
        next.nodes.push_back({.after = nodes[name]});
        for (const auto& [service, view] : services) {
            std::vector<const InstanceView*> gone;
            std::vector<InstanceView> come;
            for (const auto& instance : view->instances.on_node(name)) {
                gone.push_back(&instance);
                come.emplace_back(instance).attach(nodes[name]);
            }
            if (!gone.empty()) change(service, gone, std::move(come));
        }
    }
    void change_at_random() {
        const auto name = random() % 2 == 0 ? "web" : any_of(names);
        const auto kind = random() % 12;
        const auto found = services.find(name);
        if (kind == 0) return change_tokens();
        if (kind == 1) return change_node(any_of(nodes).first);
        if (kind < 5 || found == services.end() || found->second->instances.empty())
            return add(name);
        const auto& instances = found->second->instances;
        const auto& one = instances[random() % instances.size()];
        if (kind < 7) return change(name, {&one}, {});
        if (kind > 7 || name == "web") {
            const auto& record = one.record;
            return change(
                name, {&one}, {make(name, std::string(record.id()), std::string(record.node()))});
        }
        services.erase(found);
        next.services.push_back(support::gone_service(name));
    }
    void publish() {
        for (const auto& name : std::exchange(changed, {}))
            next.services.push_back({.after = services.at(name)});
        face.publish(std::exchange(next, support::publication(index + 1)));
        ++index;
    }

    Asked ask_at_random() {
        const std::vector<Asked> kinds{
            {.path = "health/service/", .filter = "Service.Port == 2"},
            {.path = "health/service/", .filter = "Checks.Status matches \"^w\""},
            {.path = "catalog/service/", .filter = "a in ServiceTags"},
            {.path = "health/checks/", .filter = "Status != passing"},
            {.path = "health/state/", .filter = "ServiceName != db"},
            {.path = "catalog/services", .filter = "ServicePort == 1"},
            {.path = "catalog/nodes", .filter = "Meta.rack == 0"}};
        auto asked = any_of(kinds);
        if (asked.path.ends_with('/')) asked.name = any({"web", "web", "db", "missing"});
        if (asked.path == "health/state/") asked.name = any({"any", "warning"});
        if (random() % 2 == 0) asked.filter.clear();
        if (!asked.name.empty()) asked.tag = any({"", "", "a"});
        asked.passing = !asked.name.empty() && random() % 3 == 0;
        asked.near = any({"", "", "host3"});
        asked.rack = random() % 4 == 0;
        asked.pretty = random() % 6 == 0;
        return asked;
    }
    RawReply get(const Asked& asked, bool gzip) {
        client.send("GET " + asked.target() + " HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: " +
                    asked.token + (gzip ? "\r\nAccept-Encoding: gzip" : "") + "\r\n\r\n");
        auto reply = client.receive();
        if (reply.find("content-encoding") == "gzip") reply.body = gunzip(reply.body);
        return reply;
    }

    static bool is_in_rack(const Asked& asked, const agent::catalog::NodeView& node) {
        return !asked.rack || node.record.meta.at("rack") == "1";
    }
    std::vector<InstanceView> choose(const Asked& asked, const ServiceView* view) {
        const bool shows_hosts = asked.path != "catalog/services";
        const auto& [no_service, no_node] = hidden[asked.token];
        std::vector<InstanceView> chosen;
        for (const auto& one : instances_of(view)) {
            if (agent::catalog::is_same_name(one.record.service(), no_service) ||
                (shows_hosts && one.record.node() == no_node))
                continue;
            if ((asked.tag.empty() || has_tag(one, asked.tag)) && is_in_rack(asked, *one.node) &&
                (!asked.passing || one.health() == agent::Health::passing))
                chosen.push_back(one);
        }
        std::stable_partition(chosen.begin(), chosen.end(), [&](const auto& one) {
            return one.record.node() == asked.near;
        });
        return chosen;
    }
    json::object compute_names(const Asked& asked) {
        const auto filter = parse_filter(asked.filter, Filtered::catalog_service).filter;
        json::object all;
        if (filter.empty()) all["consul"] = json::array();
        for (const auto& [name, view] : services) {
            std::set<std::string> tags;
            for (const auto& one : choose(asked, view.get()))
                if (filter.matches(encode_catalog_service(one)))
                    for (const auto tag : one.record.tags()) tags.emplace(tag);
            if (!tags.empty()) all[name] = json::array(tags.begin(), tags.end());
        }
        return all;
    }
    json::array compute_of_service(const Asked& asked, const ServiceView* view) {
        json::array all;
        for (const auto& one : choose(asked, view)) {
            if (asked.path == "health/service/")
                all.push_back(encode_service_entry(one));
            else if (asked.path == "catalog/service/")
                all.push_back(encode_catalog_service(one));
            else
                std::ranges::copy(encode_instance_checks(one, agent::Secrets::left_out),
                                  std::back_inserter(all));
        }
        return all;
    }
    json::array compute_unfiltered(const Asked& asked) {
        const bool is_of_nodes = asked.path == "catalog/nodes";
        if (!is_of_nodes && asked.path != "health/state/")
            return compute_of_service(asked, unite(spellings(services, asked.name)).get());
        json::array all;
        for (const auto& [name, node] : nodes) {
            if (name == hidden[asked.token].second || !is_in_rack(asked, *node)) continue;
            if (is_of_nodes)
                all.insert(name == asked.near ? all.begin() : all.end(), encode_node(*node));
            else
                std::ranges::copy(encode_node_checks(*node, agent::Secrets::left_out),
                                  std::back_inserter(all));
        }
        if (is_of_nodes) return all;
        for (const auto& [name, view] : services)
            std::ranges::copy(compute_of_service(asked, view.get()), std::back_inserter(all));
        return all;
    }
    std::string compute(const Asked& asked) {
        const auto write = [&](const json::value& value) {
            return asked.pretty ? pretty(value) : json::serialize(value);
        };
        if (asked.path == "catalog/services") return write(compute_names(asked));
        const std::map<std::string, Filtered> kinds{{"health/service/", Filtered::service_entry},
                                                    {"catalog/service/", Filtered::catalog_service},
                                                    {"health/checks/", Filtered::check},
                                                    {"health/state/", Filtered::check},
                                                    {"catalog/nodes", Filtered::node}};
        const auto filter = parse_filter(asked.filter, kinds.at(asked.path)).filter;
        json::array all;
        for (auto& one : compute_unfiltered(asked))
            if (filter.matches(one.as_object()) &&
                (asked.name != "warning" || one.at("Status") == "warning"))
                all.push_back(std::move(one));
        return write(all);
    }

    std::minstd_rand random{7};  // NOLINT(cert-msc51-cpp): the same changes in each run
    const std::vector<std::string> names{"WEB", "db", "mail", "queue"};
    Face face{with_rights()};
    RawClient client = face.client();
    agent::catalog::ByAnyCase<std::shared_ptr<const ServiceView>> services;
    agent::catalog::ByAnyCase<std::shared_ptr<const agent::catalog::NodeView>> nodes;
    std::map<std::string, std::pair<std::string, std::string>> hidden;  // by token: service, node
    std::uint64_t index = 1;
    int last_id = 0;
    agent::catalog::Publication next = support::publication(1);
    std::set<std::string> changed;  // since the last publication
};

TEST_F(Lists, are_after_random_changes_as_if_computed_anew) {
    std::vector<Asked> questions(40);
    for (auto& asked : questions) asked = ask_at_random();
    std::map<std::string, RawReply> earlier;
    for (int step = 0; step < 500; ++step) {
        if (random() % 3 == 0) {
            change_at_random();
            publish();
        }
        auto asked = any_of(questions);
        asked.token = any({"", "one", "two"});
        auto reply = get(asked, random() % 2 == 0);
        const auto name = asked.target() + " by " + asked.token;
        if (!asked.name.empty() &&
            agent::catalog::is_same_name(asked.name, hidden[asked.token].first)) {
            ASSERT_EQ(reply.status, 403) << step << " " << name;
            continue;
        }

        ASSERT_TRUE(reply.body == compute(asked))
            << step << " " << name << reply.body.substr(0, 99);
        auto& before = earlier[name];
        ASSERT_GE(reply.index(), before.index()) << step << " " << name;
        // The index of the list of services also moves with their instances.
        if (asked.path != "catalog/services" || reply.body != before.body) {
            ASSERT_EQ(reply.index() == before.index(), reply.body == before.body)
                << step << " " << name;
        }
        before = std::move(reply);
    }
}

TEST_F(Lists, write_one_instance_for_a_change_that_many_wait_for) {
    std::vector<Asked> questions{{.path = "health/service/", .name = "web"}};
    questions.push_back({.path = "health/service/", .name = "web", .filter = "Service.Port != 9"});
    questions.push_back({.path = "health/service/", .name = "web", .near = "host3"});
    std::deque<RawClient> watchers;
    for (std::size_t count = 0; count < 30; ++count) {
        const auto& asked = questions[count % questions.size()];
        const auto known = std::to_string(get(asked, false).index());
        watchers.emplace_back(face.port()).ask("GET", asked.target() + "&index=" + known);
    }
    ASSERT_TRUE(face.parked(30));
    services.erase("WEB");
    next.services.push_back(support::gone_service("WEB"));
    publish();
    for (std::size_t count = 0; count < 30; ++count) {
        const auto& asked = questions[count % questions.size()];
        const auto reply = watchers[count].receive();
        ASSERT_TRUE(reply.body == compute(asked));
        watchers[count].ask("GET", asked.target() + "&index=" + std::to_string(reply.index()));
    }
    ASSERT_TRUE(face.parked(30));
    const auto written = face.metric("roster_http_list_items_written_total");
    add("web");
    add("db");
    publish();

    for (std::size_t count = 0; count < 30; ++count)
        EXPECT_TRUE(watchers[count].receive().body == compute(questions[count % questions.size()]));
    EXPECT_EQ(face.metric("roster_http_list_items_written_total"), written + 1);
}

}  // namespace
}  // namespace http
