// After random changes, every name answers as in a table that is compiled anew, and as in the zone.

#include "dns/names/service_records.hpp"

#include "tests/support/dns_face.hpp"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

namespace dns {
namespace {

class RandomCatalog {
public:
    using Service = agent::catalog::ServiceView;
    using Instance = agent::catalog::InstanceView;
    using Texts = std::vector<std::string>;

    // Makes one change, and returns its publication.
    agent::catalog::Publication change() {
        auto step = support::publication(++index_);
        const auto name = pick({"web", "web", "web", "Web", "WEB", "db", "_a"});
        if (one_in(8)) {
            change_node(step);
        } else if (name != "web" && one_in(8)) {
            if (services_.erase(name) > 0) step.services.push_back(support::gone_service(name));
        } else {
            change_instances(name, step);
        }
        return step;
    }

    [[nodiscard]] agent::catalog::Publication whole() const {
        auto step = support::publication(index_);
        for (const auto& [name, view] : services_) step.services.push_back({.after = view});
        for (const auto& [name, view] : nodes_) step.nodes.push_back({.after = view});
        return step;
    }

    // Names that exist now and then, and some that never do.
    static Texts names() {
        Texts all{"_tcp", "_a", "_b.service", "_c", "_services._dns-sd._udp", "n1.node", "q.query"};
        for (const std::string service : {"web", "db", "_a"}) {
            all.push_back(service + ".one");
            for (const auto* labels : {"",
                                       "a.",
                                       "b.",
                                       "c.",
                                       "d.",
                                       "b.a.",
                                       "a.c.",
                                       "a.b.c.",
                                       "x.a.",
                                       "_tcp.",
                                       "_m._tcp.",
                                       "_https.",
                                       "_80._https.",
                                       "_dns.",
                                       "_81._dns.",
                                       "x._m._tcp."})
                all.push_back(labels + service + ".service");
            for (const auto* labels :
                 {"_sub", "_a._sub", "_d._sub", "i1@n1", "i2@n2", "i3@n3", "i70@n1", "x.i1@n1"})
                all.push_back(labels + ("._" + service) + "._tcp");
        }
        for (auto& name : all) name += ".roster.internal";
        for (const auto* host : {"1", "2", "3", "9"})
            all.push_back(host + std::string(".0.0.10.in-addr.arpa"));
        return all;
    }

    bool one_in(unsigned count) { return random_() % count == 0; }

private:
    std::string pick(const Texts& texts) { return texts[random_() % texts.size()]; }

    void change_node(agent::catalog::Publication& step) {
        const auto name = pick({"n1", "N1", "n2", "n3"});
        agent::NodeRecord record;
        record.zone = pick({"", "here", "there"});
        const auto node =
            one_in(4) ? nullptr
                      : support::make_node(name, pick({"10.0.0.1", "10.0.0.2", "fd00::1"}), record);
        if (!node && nodes_.erase(name) == 0) return;
        if (node) nodes_[name] = node;
        step.nodes.push_back(node ? coord::Change<agent::catalog::NodeView>{.after = node}
                                  : support::gone_node(name));
        for (const auto& [service, view] : services_) {
            std::vector<const Instance*> gone;
            std::vector<Instance> come;
            for (const auto& instance : view->instances) {
                if (instance.record.node() != name) continue;
                gone.push_back(&instance);
                come.emplace_back(instance).node = node;
            }
            put(service, view->instances.changed(gone, std::move(come)), step);
        }
    }

    // "web" grows to several blocks; the others stay small.
    void change_instances(const std::string& name, agent::catalog::Publication& step) {
        auto instances =
            services_.contains(name) ? services_[name]->instances : agent::catalog::Instances();
        for (int left = name == "web" ? 4 : 1; left > 0; --left) {
            const auto id =
                pick({"i", "i", "I"}) + std::to_string(random_() % (name == "web" ? 80 : 3));
            auto instance = make_instance(id, pick({"n1", "N1", "n2", "n3"}));
            std::vector<const Instance*> gone;
            const bool is_replaced = !instances.empty() && (one_in(3) || instances.size() > 120);
            if (is_replaced) instance = with_state(instances[random_() % instances.size()]);
            for (const auto& known : instances)
                if (known.record.znode() == instance.record.znode()) gone.push_back(&known);
            instances = instances.changed(
                gone, one_in(5) ? std::vector<Instance>() : std::vector{instance});
        }
        put(name, std::move(instances), step);
    }

    Instance make_instance(const std::string& id, const std::string& node) {
        agent::InstanceRecord record;
        record.node = node;
        auto& service = record.service;
        service.id = id;
        service.address =
            pick({"", "10.0.0.3", "10.0.1." + std::to_string(random_() % 99), "fd00::3"});
        if (one_in(6))
            service.address = pick({"a.example",
                                    "no host",
                                    "10.0.0.9",
                                    "web.service.roster.internal",
                                    "a.db.service.roster.internal",
                                    "db.one.roster.internal"});
        service.port = one_in(2) ? 80 : 81;
        service.zone = pick({"", "", "here", "there"});
        service.weights.passing = one_in(9) ? 5 : 1;
        for (const auto* tag : {"a", "B", "c", "d", "_e"})
            if (one_in(3)) service.tags.emplace_back(tag);
        if (one_in(9)) service.tagged_addresses["M"] = {pick({"", "10.0.0.9"}), 9};
        if (one_in(9)) service.tagged_addresses["lan_ipv6"] = {"fd00::9"};
        const std::map<std::string, Texts> meta{{"dns-priority", {"0", "2", "x"}},
                                                {"dns-ttl", {"7s", "9s"}},
                                                {"dns-none-healthy", {"all"}},
                                                {"dns-alpn", {"h2", "h3"}},
                                                {"dns-scheme", {"dns", "http"}},
                                                {"version", {"1", "2"}}};
        for (const auto& [key, values] : meta)
            if (one_in(8)) service.meta[key] = pick(values);
        Instance instance{agent::PackedRecord(record)};
        if (nodes_.contains(node)) instance.attach(nodes_[node]);
        return with_state(std::move(instance));
    }

    Instance with_state(Instance instance) {
        support::set_health(instance, static_cast<agent::Health>(random_() % 3));
        instance.set(agent::catalog::Reason::maintenance, one_in(12));
        instance.set(agent::catalog::Reason::draining, one_in(12));
        instance.set_hold(one_in(12) ? agent::catalog::Hold::many : agent::catalog::Hold::none);
        return instance;
    }

    void put(const std::string& name,
             agent::catalog::Instances instances,
             agent::catalog::Publication& step) {
        const auto view = std::make_shared<const Service>(
            Service{.name = name, .instances = std::move(instances)});
        step.services.push_back({std::exchange(services_[name], view), view});
    }

    std::minstd_rand random_{support::seed()};
    std::uint64_t index_ = 0;
    std::map<std::string, std::shared_ptr<const Service>> services_;
    std::map<std::string, std::shared_ptr<const agent::catalog::NodeView>> nodes_;
};

// The records of a name, in the order in which they were compiled; "" for one without any.
std::optional<std::string>
compiled_at(const support::DnsFace& face, const std::string& name, Slot slot) {
    const ReadSection section;
    QueryName read;
    Place place;
    EXPECT_TRUE(read_name(octets(parse_name(name).value()), 0, read));
    face.grammar.locate(read, place);
    Grammar::map_one_to_service(place);
    const auto* answers = face.table.find(place.zone->space, place.key);
    if (answers == nullptr) return std::nullopt;
    const auto* answer = answers->find(slot);
    if (answer == nullptr) return "";
    std::vector<std::uint8_t> reply(answer->memory_bytes());
    Random random(1);
    return std::string(text(Octets(reply).first(answer->copy(reply, {}, random).bytes)));
}

void add_query_for_tag_a(support::DnsFace& face) {
    agent::consul::PreparedQuery query;
    query.id = query.name = "q";
    query.service.service = "web";
    query.service.tags = {"a"};
    agent::consul::ConsulPublication step;
    step.queries = {{nullptr, std::make_shared<const agent::consul::PreparedQuery>(query)}};
    face.compiler.apply(step);
}

void compare_after_random_changes(const support::DnsFaceOptions& options) {
    RandomCatalog catalog;
    support::DnsFace face(options);
    add_query_for_tag_a(face);
    const auto names = RandomCatalog::names();
    std::size_t answered = 0;
    for (int round = 0; round < 300; ++round) {
        face.compiler.apply(catalog.change());
        if (!catalog.one_in(3)) continue;
        support::DnsFace anew(options);
        add_query_for_tag_a(anew);
        anew.compiler.apply(catalog.whole());
        std::map<std::pair<std::string, Slot>, std::optional<std::string>> asked;
        for (const auto& name : names) {
            for (std::size_t i = 0; i < slot_count; ++i) {
                const auto slot = static_cast<Slot>(i);
                if (catalog.one_in(2)) asked[{name, slot}] = compiled_at(face, name, slot);
            }
        }
        for (const auto& [question, answer] : asked) {
            const auto& [name, slot] = question;
            ASSERT_EQ(answer, compiled_at(anew, name, slot))
                << name << ", slot " << static_cast<int>(slot) << ", round " << round;
            answered += answer && !answer->empty() ? 1U : 0U;
        }
    }
    EXPECT_GT(answered, 1000U);
}

TEST(ServiceRecords, are_the_same_after_random_changes_as_when_compiled_anew) {
    compare_after_random_changes({});
}

TEST(ServiceRecords, are_the_same_with_a_zone_and_at_the_limits) {
    compare_after_random_changes(
        {.only_passing = true, .zone = "here", .records_max = 9, .tags_max = 3, .tag_sets_max = 2});
}

// The zone of a compiler, as a secondary would have it.
struct DraftedZone {
    void apply(const agent::catalog::Publication& step, bool is_drafted) {
        compiler.apply(step);
        if (!is_drafted) return;
        compiler.draft();
        for (const auto& [name, records] : draft.take()) {
            if (records)
                names[name.key] = text(records->octets());
            else
                names.erase(name.key);
        }
    }

    AnswerTable table;
    Grammar grammar{"roster.internal", "dc1", {"10.0.0.0/8"}};
    ZoneDraft draft{grammar, 10};
    AnswerCompiler compiler{table,
                            grammar,
                            {.node = "n1",
                             .address = "10.0.0.1",
                             .browse = {"*"},
                             .draft = &draft,
                             .defers_draft = true}};
    std::map<Labels, std::string> names;
};

TEST(ServiceRecords, make_the_same_zone_after_random_changes_as_when_compiled_anew) {
    RandomCatalog catalog;
    DraftedZone zone;
    for (int round = 0; round < 300; ++round) {
        const bool is_drafted = catalog.one_in(5);
        zone.apply(catalog.change(), is_drafted);
        if (!is_drafted) continue;
        DraftedZone anew;
        anew.apply(catalog.whole(), true);
        ASSERT_EQ(zone.names, anew.names) << "round " << round;
    }
    EXPECT_GT(zone.names.size(), 50U);
}

}  // namespace
}  // namespace dns
