#include "dns/names/dynamic_answers.hpp"

#include "tests/support/dns_face.hpp"
#include "tests/support/dns_updates.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace dns {
namespace {

agent::dns_updates::DynamicPublication step(std::vector<agent::dns_updates::DynamicName> names,
                                            std::int64_t index) {
    agent::dns_updates::DynamicPublication made;
    made.zxid = coord::Zxid{index};
    for (auto& name : names) {
        made.changes.push_back(
            {nullptr, std::make_shared<const agent::dns_updates::DynamicName>(std::move(name))});
    }
    return made;
}

agent::dns_updates::DynamicPublication removal(const std::vector<std::string>& names) {
    agent::dns_updates::DynamicPublication made;
    made.zxid = coord::Zxid{251};
    for (const auto& name : names) {
        made.changes.push_back({std::make_shared<const agent::dns_updates::DynamicName>(
                                    agent::dns_updates::DynamicName{name, {}}),
                                nullptr});
    }
    return made;
}

TEST(DynamicAnswers, exist_as_long_as_the_name) {
    support::DnsFace face;
    face.publish({});
    face.compiler.apply(
        step({{"printer.office", {{rr::a, 60, support::address(9)}, {rr::txt, 60, "\1a"}}}}, 250));

    const auto reply = face.ask("Printer.office.roster.internal", rr::a);
    EXPECT_EQ(reply.rcode, 0U);
    EXPECT_EQ(reply.answers.size(), 1U);
    EXPECT_EQ(face.ask("office.roster.internal", rr::a).rcode, 0U);
    EXPECT_EQ(face.table.serial(), 250U);
    face.publish({});  // This index is older, and the serial must not decrease.
    EXPECT_EQ(face.table.serial(), 250U);

    face.compiler.apply(removal({"printer.office"}));
    EXPECT_EQ(face.ask("printer.office.roster.internal", rr::a).rcode, 3U);
    EXPECT_EQ(face.ask("office.roster.internal", rr::a).rcode, 3U);
}

TEST(DynamicAnswers, do_not_replace_names_of_the_configuration) {
    AnswerTable table;
    const Grammar grammar("roster.internal", "dc1", {});
    Compilation compilation{table, grammar, {.node = {}, .address = {}, .static_names = {"\3www"}}};
    ReverseNames reverse(compilation);
    DynamicAnswers answers(compilation, reverse);

    answers.apply(step({{"www", {{rr::a, 60, support::address(9)}}}, {"a..b", {}}}, 1));

    EXPECT_EQ(table.names(), 0U);
    EXPECT_EQ(compilation.counters.unpublishable.value(), 1U);
}

TEST(DynamicAnswers, do_not_have_invalid_records) {
    support::DnsFace face;
    face.publish({});
    const std::string srv("\0\1\0\1\0\1", 6);

    face.compiler.apply(step({{"printer",
                               {{rr::a, 60, std::string(2000, 'x')},
                                {rr::a, 60, support::address(9)},
                                {rr::srv, 60, ""},
                                {rr::srv, 60, srv}}},
                              {"alias", {{rr::cname, 60, "\1a"}}}},
                             250));

    EXPECT_EQ(face.ask("printer.roster.internal", rr::a).answers.size(), 1U);
    EXPECT_TRUE(face.ask("printer.roster.internal", rr::srv).answers.empty());
    EXPECT_TRUE(face.ask("alias.roster.internal", rr::a).answers.empty());
    EXPECT_EQ(face.compiler.counters().records_left_out.value(), 4U);
}

TEST(DynamicAnswers, are_a_notice_while_they_are_invalid) {
    const auto notices = [] {
        const auto faults = coord::current_reporter()->list_faults();
        return std::ranges::count(faults, "dns_name_invalid", &coord::RaisedFault::name);
    };
    support::DnsFace face;
    face.publish({});

    face.compiler.apply(step({{"printer", {{rr::srv, 60, ""}}}}, 250));
    EXPECT_EQ(notices(), 1);
    face.compiler.apply(step({{"printer", {{rr::a, 60, support::address(9)}}}}, 251));
    EXPECT_EQ(notices(), 0);

    face.compiler.apply(step({{"a..b", {}}, {"c..d", {}}}, 252));
    EXPECT_EQ(notices(), 1);
    face.compiler.apply(removal({"a..b", "c..d"}));
    EXPECT_EQ(notices(), 0);
}

// A CNAME is followed through a pointer to it, and pointers cannot lead to offsets above 16,383.
TEST(DynamicAnswers, have_at_most_one_cname) {
    support::DnsFace face;
    face.publish({});
    const std::string label(60, 'x');
    agent::dns_updates::DynamicName first{"first", {}};
    for (char c = 'a'; c <= 'z'; ++c) {
        const auto target = std::string(1, c) + "." + label + "." + label + ".roster.internal";
        first.records.push_back({rr::cname, 60, support::name_of(target)});
    }
    const auto more = first.records;
    face.compiler.apply(
        step({first, {"a." + label + "." + label, more}, {"b." + label + "." + label, more}}, 250));

    const auto reply = face.ask_tcp("first.roster.internal", rr::a);

    EXPECT_EQ(reply.rcode, 0U);
    EXPECT_LE(reply.answers.size(), 9U);
}

TEST(DynamicAnswers, do_not_replace_names_of_the_catalog) {
    support::DnsFace face;
    face.publish({support::make_service("web", {{.node = nullptr, .address = "10.0.0.1"}})});
    const std::vector<std::string> names{"web.service", "ns", "Printer"};
    for (const auto& name : names) {
        face.compiler.apply(step({{name, {{rr::a, 60, support::address(9)}}}}, 250));
    }
    EXPECT_EQ(face.ask("web.service.roster.internal", rr::a).answers.size(), 1U);
    EXPECT_EQ(face.ask("printer.roster.internal", rr::a).rcode, 3U);

    face.compiler.apply(removal(names));
    EXPECT_EQ(face.ask("web.service.roster.internal", rr::a).answers.size(), 1U);
    face.remove_services({"web"});
    EXPECT_EQ(face.ask("web.service.roster.internal", rr::a).rcode, 3U);
}

TEST(DynamicAnswers, can_have_dhcid_records) {
    support::DnsFace face;
    face.publish({});
    const std::string identity("\0\1\1digest", 9);
    face.compiler.apply(
        step({{"laptop", {{rr::a, 60, support::address(9)}, {rr::dhcid, 60, identity}}}}, 250));

    const auto reply = face.ask("laptop.roster.internal", rr::dhcid);

    ASSERT_EQ(reply.answers.size(), 1U);
    EXPECT_EQ(reply.answers[0].rdata_bytes, identity.size());
}

TEST(DynamicAnswers, replace_the_reverse_names_of_the_catalog) {
    support::DnsFace face;
    const std::string reverse = "1.0.0.10.in-addr.arpa";
    const auto pointer = [&] { return face.ask(reverse, rr::ptr).data(); };
    const std::vector<std::string> of_service{"web.service.dc1.roster.internal."};
    const std::vector<std::string> of_update{"laptop.roster.internal."};
    const auto name = support::name_of(of_update[0]);
    face.publish({support::make_service("web", {{.node = nullptr, .address = "10.0.0.1"}})});
    EXPECT_EQ(pointer(), of_service);

    face.compiler.apply(step({{reverse + ".", {{rr::ptr, 60, name}}}}, 250));
    EXPECT_EQ(pointer(), of_update);
    face.remove_services({"web"});
    EXPECT_EQ(pointer(), of_update);
    face.publish({support::make_service("web", {{.node = nullptr, .address = "10.0.0.1"}})});
    EXPECT_EQ(pointer(), of_update);

    face.compiler.apply(removal({reverse + "."}));
    EXPECT_EQ(pointer(), of_service);
    face.remove_services({"web"});
    EXPECT_EQ(face.ask(reverse, rr::ptr).rcode, 3U);
}

TEST(DynamicAnswers, must_be_known_before_the_table_is_synced) {
    AnswerTable table;
    const Grammar grammar("roster.internal", "dc1", {});
    AnswerCompiler compiler(
        table, grammar, {.node = "host1", .address = {}, .awaits_dynamic_names = true});

    compiler.apply(support::publication(1));
    EXPECT_EQ(table.freshness(), Freshness::unsynced);
    compiler.apply(step({}, 1));
    EXPECT_EQ(table.freshness(), Freshness::current);
}

}  // namespace
}  // namespace dns
