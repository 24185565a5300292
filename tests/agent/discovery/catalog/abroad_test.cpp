#include "agent/discovery/catalog/abroad.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/connections/targets.hpp"
#include "agent/discovery/nss/name_link_table.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/publications.hpp"
#include "tests/support/remote_instances.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// This site is the west. The north is nearer than the east.
class AbroadTest : public testing::Test {
protected:
    using Some = std::vector<support::Instance>;

    static support::Instance at(const std::string& address, Health health = Health::passing) {
        return {.node = support::make_node("host1", address), .health = health};
    }
    [[nodiscard]] std::shared_ptr<const ServiceView> whole(const std::string& name = "web") const {
        std::vector<SitePart> parts{{"east", support::make_service(name, east)->instances},
                                    {"north", support::make_service(name, north)->instances}};
        const auto own = here.empty() ? nullptr : support::make_service(name, here);
        return make_whole(name, arrange(own, std::move(parts), all, all.rule_of(name)));
    }
    [[nodiscard]] std::vector<std::string> answer(const verdict::Question& question) const {
        const auto view = whole();
        std::vector<std::string> addresses;
        for (const auto& choice : select(*view, question))
            if (is_first(choice.rule)) addresses.emplace_back(choice.instance->address());
        return addresses;
    }
    [[nodiscard]] std::vector<std::string> answer(Scope scope, const std::string& site = {}) const {
        return answer({.minds_meta = true, .where = {scope, site}});
    }
    sites::SiteRecord& record_of(std::size_t site) { return all.all.at(site).record; }

    sites::Sites all{{support::linked_site("east", 80),
                      support::linked_site("north", 20),
                      support::own_site("west")}};
    Some here{at("10.0.0.1")};
    Some east{at("10.1.0.1")};
    Some north{at("10.2.0.1")};
};

TEST_F(AbroadTest, reads_the_names_of_sites) {
    EXPECT_EQ(find_where("EAST", &all, "dc1"), (Where{Scope::site, "east"}));
    EXPECT_EQ(find_where("west", &all, "dc1"), Where());
    EXPECT_EQ(find_where("DC1", nullptr, "dc1"), Where());
    EXPECT_EQ(find_where("any", nullptr, "dc1"), Where{Scope::any});
    EXPECT_EQ(find_where("south", &all, "dc1"), std::nullopt);
}

TEST_F(AbroadTest, only_a_rule_lets_the_plain_name_fail_over) {
    here.front().health = Health::critical;
    EXPECT_THAT(answer(Scope::plain), IsEmpty());
    EXPECT_THAT(answer(Scope::any), ElementsAre("10.2.0.1"));
    EXPECT_THAT(answer(Scope::all), ElementsAre("10.2.0.1", "10.1.0.1"));
    EXPECT_THAT(answer(Scope::site, "east"), ElementsAre("10.1.0.1"));
    here.clear();
    EXPECT_EQ(narrow(whole(), Scope::plain), nullptr);

    all.rules = {{"web"}};

    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.2.0.1"));
    EXPECT_THAT(answer(Scope::home), IsEmpty());
    EXPECT_NE(narrow(whole(), Scope::plain), nullptr);
    EXPECT_EQ(narrow(whole(), Scope::home), nullptr);
}

TEST_F(AbroadTest, a_rule_may_fix_the_order_and_put_this_site_last) {
    all.rules = {{"web", 2, {"east"}}};
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.1", "10.1.0.1"));
    east.clear();
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.1")) << "the north is not listed";

    all.rules = {{"web", 1, {"north", "west"}}};
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.2.0.1"));
}

TEST_F(AbroadTest, a_stale_site_comes_after_linked_ones_but_does_not_promote_this_one) {
    record_of(1) = {.state = sites::SiteState::stale};
    all.rules = {{"web", 1, {"north", "west"}}};
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.2.0.1"));
    record_of(1).state = sites::SiteState::lost;
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.1"));

    record_of(1).state = sites::SiteState::stale;
    all.rules.clear();
    here.clear();
    EXPECT_THAT(answer(Scope::any), ElementsAre("10.1.0.1"));
}

TEST_F(AbroadTest, a_tag_finds_the_nearest_site_that_has_it) {
    east.front().tags = {"primary"};

    EXPECT_THAT(answer({.tags = {"primary"}, .where = {Scope::any}}), ElementsAre("10.1.0.1"));
}

TEST_F(AbroadTest, stand_bys_here_count_and_each_site_has_its_own_priorities) {
    here.push_back(at("10.0.0.2"));
    here.back().meta = {{"dns-priority", "2"}};
    north.front().meta = {{"dns-priority", "0"}};
    all.rules = {{"web", 2}};
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.1"));

    here.front().health = Health::critical;

    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.2", "10.2.0.1"));
}

TEST_F(AbroadTest, failing_open_comes_last) {
    here.front().health = Health::critical;
    here.front().meta = {{"dns-none-healthy", "all"}};
    all.rules = {{"web", 1, {"north"}}};
    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.2.0.1"));

    record_of(1).is_draining = true;

    EXPECT_THAT(answer(Scope::plain), ElementsAre("10.0.0.1"));
    EXPECT_THAT(answer(Scope::site, "north"), IsEmpty());
}

TEST_F(AbroadTest, balancers_get_the_next_site_as_backups_and_drain_this_one) {
    const auto servers = [this] {
        std::vector<std::string> found;
        for (const auto& one : sinks::desire(*whole(), {}).instances)
            found.push_back(one.node + (one.backup ? " backup" : "") +
                            (one.draining ? " drains" : ""));
        return found;
    };
    EXPECT_THAT(servers(), ElementsAre("host1"));
    all.rules = {{"web"}};
    north.push_back(at("10.2.0.2"));
    north.back().meta = {{"dns-priority", "2"}};
    EXPECT_THAT(servers(), ElementsAre("host1", "host1.north backup")) << "not its stand-by";
    north.pop_back();

    all.all.back().drain.emplace();
    EXPECT_THAT(servers(), ElementsAre("host1 drains", "host1.north", "host1.east backup"));

    all.all.back().drain.reset();
    here.push_back(at("10.0.0.2"));
    here.back().meta = {{"dns-priority", "2"}};
    EXPECT_THAT(servers(), ElementsAre("host1", "host1 backup"));
}

TEST_F(AbroadTest, the_virtual_address_and_the_link_for_nss_follow_the_plain_name) {
    const verdict::Question plain{.where = {Scope::plain}};
    all.rules = {{"web"}};
    here.clear();
    nss::NameLinkRules rules;
    rules.domain = "roster.internal";
    rules.question = plain;

    const auto redirection = connections::choose_targets(1, *whole(), {plain, {0, 24}});
    const auto link = nss::NameLinkTable(rules).put("web", whole(), {});

    ASSERT_EQ(redirection.any.of_containers.size(), 1U);
    EXPECT_EQ(net::format_ipv4(redirection.any.of_containers.front().address), "10.2.0.1");
    EXPECT_THAT(link.value().target, testing::EndsWith(" 10.2.0.1"));
}

TEST_F(AbroadTest, spellings_are_united_in_each_site) {
    const auto lower = whole("web");
    here.clear();
    north.clear();

    const auto united = unite({whole("Web"), lower});

    EXPECT_EQ(narrow(united, Scope::home)->instances.size(), 1U);
    EXPECT_EQ(united->abroad->find("east")->instances.size(), 2U);
    EXPECT_EQ(united->abroad->parts.front().site, "north");
}

}  // namespace
}  // namespace agent::catalog
