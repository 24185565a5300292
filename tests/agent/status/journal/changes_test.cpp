#include "agent/status/journal/changes.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::journal {
namespace {

using catalog::Hold;
using catalog::InstanceView;
using catalog::NodeView;
using catalog::Publication;
using catalog::ServiceView;
using support::change_record;

std::shared_ptr<const NodeView> host(const std::string& name) {
    auto view = std::make_shared<NodeView>();
    view->record.name = name;
    view->record.address = "10.0.0.1";
    return view;
}

InstanceView instance(const std::string& id, std::shared_ptr<const NodeView> node) {
    InstanceRecord record;
    record.service.name = "web";
    record.service.id = id;
    record.node = node->record.name;
    record.node_address = node->record.address;
    InstanceView instance{PackedRecord(record)};
    instance.node = std::move(node);
    return instance;
}

InstanceView failing(InstanceView view, const std::string& output) {
    Check check;
    check.definition.id = "tcp:8080";
    check.definition.service_id = view.record.id();
    check.status = {Health::critical, output};
    change_record(view, [&](auto& record) { record.checks = {check}; });
    support::set_health(view, Health::critical);
    return view;
}

class ChangesTest : public testing::Test {
protected:
    void publish(std::vector<InstanceView> instances,
                 std::vector<std::shared_ptr<const NodeView>> nodes = {},
                 const std::vector<std::string>& removed_nodes = {}) {
        auto view = std::make_shared<ServiceView>();
        view->name = "web";
        view->index = CatalogIndex{++index_};
        view->instances = std::move(instances);
        Publication publication;
        publication.index = view->index;
        publication.synced = true;
        publication.services = {{.after = view}};
        for (auto& node : nodes) publication.nodes.push_back({.after = std::move(node)});
        for (const auto& name : removed_nodes)
            publication.nodes.push_back(support::gone_node(name));
        take(last_published_.complete(std::move(publication)));
    }
    void take(const Publication& publication) {
        for (auto& entry : changes_.of(publication, now_)) entries_.push_back(std::move(entry));
    }
    // The entries about services, in words.
    std::vector<std::string> told() {
        std::vector<std::string> all;
        for (const auto& entry : entries_) {
            if (entry.kind == Subject::host) continue;
            const auto of = entry.instance.empty() ? "" : entry.instance + "@" + entry.host;
            all.push_back(of + " " + describe(entry) + (entry.why.empty() ? "" : ": " + entry.why));
        }
        return all;
    }
    using Lines = std::vector<std::string>;

    support::LastPublished last_published_;
    std::int64_t now_ = 1000;
    std::uint64_t index_ = 0;
    Changes changes_;
    std::vector<Entry> entries_;
    std::shared_ptr<const NodeView> host1_ = host("host1");
    std::shared_ptr<const NodeView> host2_ = host("host2");
};

TEST_F(ChangesTest, an_instance_is_not_gone_before_it_came_if_the_clock_is_a_little_late) {
    auto registered = instance("web-1", host1_);
    registered.since_ms = now_ + 3;
    publish({});
    publish({registered});
    publish({});

    ASSERT_EQ(entries_.size(), 2U);
    EXPECT_EQ(entries_[1].time_ms, entries_[0].time_ms);
}

TEST_F(ChangesTest, a_closed_port_has_entries_only_if_it_lasts) {
    const auto open = instance("web-1", host("host9"));
    const auto closed = [&](std::string_view name) {
        auto view = failing(open, "closed");
        change_record(view, [&](auto& record) {
            record.checks.front().definition.id = std::string(reach_check_prefix) + "web-1";
            record.checks.front().definition.name = name;
        });
        return view;
    };
    publish({open});

    for (const auto& view : {closed(just_closed_name), open, closed(just_closed_name)})
        publish({view});
    EXPECT_EQ(told(), Lines());

    publish({closed(closed_name)});
    publish({open});
    EXPECT_EQ(told(),
              (Lines{"web-1@host9 passing -> critical: check _service_reachable:web-1: closed",
                     "web-1@host9 critical -> passing: it listens again"}));
}

TEST_F(ChangesTest, does_not_count_as_change_what_was_there_at_first) {
    publish({instance("a", host1_)}, {host1_});

    EXPECT_EQ(told(), Lines{});
}

TEST_F(ChangesTest, notes_who_came_and_went) {
    publish({instance("a", host1_)}, {host1_, host2_});

    publish({instance("a", host1_), instance("b", host2_)});
    publish({instance("b", host2_)});

    EXPECT_EQ(told(), (Lines{"b@host2 registered: by node host2", "a@host1 gone: deregistered"}));
    EXPECT_EQ(entries_[1].service, "web");
    EXPECT_EQ(entries_[1].index, 3U);
    EXPECT_EQ(entries_[1].time_ms, 1000);
    EXPECT_EQ(entries_[1].from, "passing");
    EXPECT_EQ(entries_[1].at, "10.0.0.1:0");
}

TEST_F(ChangesTest, tells_another_program_and_the_catalog_apart) {
    publish({});
    auto curator = instance("8f2c", host1_);
    change_record(curator, [](auto& record) { record.external = true; });
    auto external = curator;
    curator.record = PackedRecord(curator.record.unpack(), "8f2c");
    change_record(external, [](auto& record) { record.service.id = "x"; });

    publish({curator, external});

    EXPECT_EQ(told(),
              (Lines{"8f2c@host1 registered: by another program",
                     "x@host1 registered: through the catalog"}));
}

TEST_F(ChangesTest, blames_the_session_of_a_node_that_went_before) {
    publish({instance("a", host1_)}, {host1_});

    auto alone = instance("a", host1_);
    alone.node = nullptr;
    publish({alone}, {}, {"host1"});
    publish({});

    EXPECT_EQ(told(), Lines{"a@host1 gone: the session of node host1 ended"});
}

TEST_F(ChangesTest, can_blame_the_session_of_a_node_that_went_right_after) {
    publish({instance("a", host1_), instance("b", host2_)}, {host1_, host2_});
    publish({});

    for (auto& entry : entries_) blame_session(entry, "host1");

    EXPECT_EQ(
        told(),
        (Lines{"a@host1 gone: the session of node host1 ended", "b@host2 gone: deregistered"}));
}

TEST_F(ChangesTest, notes_what_is_held_and_for_how_long) {
    publish({instance("a", host1_), instance("b", host2_)}, {host1_, host2_});

    auto held = instance("a", host1_);
    held.set_hold(Hold::many);
    publish({instance("b", host2_), held}, {}, {"host1"});
    publish({instance("b", host2_)});

    EXPECT_EQ(told(),
              (Lines{"a@host1 gone: the session of node host1 ended",
                     "a@host1 held: its host is lost, like many other hosts of the service",
                     "a@host1 no longer held"}));
}

TEST_F(ChangesTest, names_the_check_that_turned_the_health) {
    publish({instance("a", host1_)}, {host1_});

    publish({failing(instance("a", host1_), "connection refused\nsecond line")});
    publish({instance("a", host1_)});

    EXPECT_EQ(told(),
              (Lines{"a@host1 passing -> critical: check tcp:8080: connection refused",
                     "a@host1 changed: checks",
                     "a@host1 critical -> passing: a check was removed",
                     "a@host1 changed: checks"}));
}

TEST_F(ChangesTest, names_the_check_of_the_node) {
    publish({instance("a", host1_)}, {host1_});
    auto sick = std::make_shared<NodeView>(*host1_);
    Check check;
    check.definition.id = "disk";
    check.status = {Health::warning, "90 %"};
    sick->record.checks = {check};
    auto after = instance("a", sick);
    support::set_health(after, Health::warning);

    publish({after}, {sick});

    EXPECT_EQ(told(), Lines{"a@host1 passing -> warning: check of the node disk: 90 %"});
}

TEST_F(ChangesTest, notes_maintenance_with_its_reason) {
    publish({instance("a", host1_)}, {host1_});
    auto kept = instance("a", host1_);
    change_record(kept, [](auto& record) { record.drain = Drain{.reason = "disk", .now = true}; });
    kept.set(catalog::Reason::maintenance);
    support::set_health(kept, Health::critical);

    publish({kept});
    publish({instance("a", host1_)});

    EXPECT_EQ(told(), (Lines{"a@host1 maintenance on: disk", "a@host1 maintenance off"}));
}

TEST_F(ChangesTest, names_what_was_changed_but_no_outputs) {
    publish({failing(instance("a", host1_), "x")}, {host1_});
    auto after = failing(instance("a", host1_), "another output");
    change_record(after, [](auto& record) {
        record.service.port = 9090;
        record.service.tags = {"new"};
    });

    publish({after});
    publish({failing(after, "again")});

    EXPECT_EQ(told(), Lines{"a@host1 changed: port, tags (+new)"});
}

TEST_F(ChangesTest, names_the_old_and_the_new_version_also_across_a_restart) {
    const auto release = [&](const std::string& version) {
        auto one = instance("a", host1_);
        change_record(one, [&](auto& record) { record.service.meta = {{"version", version}}; });
        return one;
    };
    publish({release("1")}, {host1_});

    publish({release("2")});
    publish({});
    publish({release("3")});

    EXPECT_EQ(told(),
              (Lines{"a@host1 changed: version 1 -> 2",
                     "a@host1 gone: deregistered",
                     "a@host1 registered: by node host1, version 2 -> 3"}));
}

TEST_F(ChangesTest, notes_the_instances_of_a_service_that_goes_as_a_whole) {
    publish({instance("a", host1_)}, {host1_});
    Publication last;
    last.synced = true;
    last.services = {{.before = std::make_shared<ServiceView>(ServiceView{
                          "web", CatalogIndex{1}, std::vector{instance("a", host1_)}})}};

    take(last);

    EXPECT_EQ(told(), Lines{"a@host1 gone: deregistered"});
}

TEST_F(ChangesTest, takes_time_and_index_from_the_tree) {
    publish({instance("a", host1_)}, {host1_});
    auto after = failing(instance("a", host1_), "refused");
    after.modify_index = CatalogIndex{77};
    after.since_ms = 5000;

    publish({after});

    ASSERT_FALSE(entries_.empty());
    EXPECT_EQ(entries_[0].time_ms, 5000);
    EXPECT_EQ(entries_[0].index, 77U);
    EXPECT_EQ(entries_[0].from, "passing");
    EXPECT_EQ(entries_[0].to, "critical");
}

// Two agents may publish at different indexes that something is gone.
TEST_F(ChangesTest, gives_a_removal_the_same_id_on_all_agents) {
    auto one = instance("a", host1_);
    one.create_index = CatalogIndex{5};
    publish({one}, {host1_});
    publish({});
    const auto first = entries_.back();
    entries_.clear();
    publish({one});
    index_ += 10;
    now_ += 50;
    publish({});

    EXPECT_NE(entries_.back().index, first.index);
    EXPECT_EQ(id_of(entries_.back()), id_of(first));
    EXPECT_NE(id_of(entries_.front()), id_of(first)) << "its registration is another change";
}

TEST_F(ChangesTest, notes_hosts_that_come_go_and_are_drained) {
    publish({}, {host1_});
    auto drained = std::make_shared<NodeView>(*host2_);
    drained->record.drain = Drain{.reason = "new disk"};
    drained->modified_ms = 4000;

    publish({}, {host2_});
    publish({}, {drained});
    publish({}, {}, {"host2"});

    std::vector<std::string> lines;
    for (const auto& entry : entries_)
        lines.push_back(entry.host + " " + describe(entry) + ": " + entry.why);
    EXPECT_EQ(lines,
              (Lines{"host2 registered: ",
                     "host2 draining on: new disk",
                     "host2 gone: the session of its agent ended"}));
    EXPECT_EQ(entries_[1].time_ms, 4000);
}

TEST_F(ChangesTest, says_what_happened_while_the_agent_was_away) {
    const auto saved = std::make_shared<ServiceView>(ServiceView{
        "web", CatalogIndex{1}, std::vector{instance("a", host1_), instance("b", host1_)}});
    const auto now = std::make_shared<ServiceView>(ServiceView{
        "web", CatalogIndex{9}, std::vector{failing(instance("b", host1_), "refused")}});
    Publication first;
    first.synced = first.connected = true;
    first.services = {{.before = saved, .after = now}};
    changes_.restored();

    take(first);

    EXPECT_EQ(told(),
              (Lines{"a@host1 gone: while this agent was away",
                     "b@host1 passing -> critical: while this agent was away: check tcp:8080: "
                     "refused",
                     "b@host1 changed: while this agent was away: checks"}));
}

// The journal limits the number of entries, and a znode may have names of 1 MiB.
TEST_F(ChangesTest, keeps_the_beginning_of_long_texts) {
    publish({});
    publish({instance(std::string(1U << 20U, 'x'), host(std::string(1U << 20U, 'y')))});

    EXPECT_EQ(entries_.back().what, "registered");
    EXPECT_LE(entries_.back().instance.size() + entries_.back().why.size(), 2 * text_bytes_max);
}

TEST_F(ChangesTest, leaves_out_what_is_too_much_at_once_and_says_so) {
    publish({});
    std::vector<InstanceView> many;
    for (std::size_t i = 0; i < changes_at_once_max + 7; ++i)
        many.push_back(instance("w" + std::to_string(100'000 + i), host1_));

    publish(many);

    EXPECT_EQ(entries_.size(), changes_at_once_max + 1);
    EXPECT_EQ(entries_.back().to, "7 changes");
}

}  // namespace
}  // namespace agent::journal
