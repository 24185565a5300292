#include "http/server/list_writer.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace http {
namespace {

using agent::catalog::ServiceView;

struct ListWriterTest : testing::Test {
    ListWriterTest() {
        const auto node = support::make_node("host1", "10.0.0.1");
        web = *support::make_service("web", std::vector<support::Instance>(500, {node}));
        std::ranges::sort(support::edit(web), agent::catalog::in_order);
    }
    [[nodiscard]] std::shared_ptr<const List>
    write(Recipe recipe, std::shared_ptr<const List> previous = {}) const {
        recipe.finish = [](List& list) { join_array(list, false); };
        ListWriter writer(std::move(recipe), std::move(previous), counters);
        while (!writer.step()) {
        }
        return std::make_shared<const List>(writer.take());
    }
    [[nodiscard]] Recipe ports() const {
        return {.services = {std::make_shared<const ServiceView>(web)},
                .write = [](const ListItem& item, auto, std::string& out) {
                    out += std::to_string(item.instance->record.port());
                }};
    }
    void set_port(std::size_t place, std::uint16_t port) {
        auto instance = web.instances[place];
        support::change_record(instance, [&](auto& record) { record.service.port = port; });
        web.instances = web.instances.changed({&web.instances[place]}, {instance});
    }
    static std::size_t count_own_sections(const List& list, const List& other) {
        return static_cast<std::size_t>(std::ranges::count_if(list.sections, [&](const auto& one) {
            return std::ranges::find(other.sections, one) == other.sections.end();
        }));
    }

    ServiceView web;
    std::shared_ptr<ListCounters> counters = std::make_shared<ListCounters>();
};

TEST_F(ListWriterTest, writes_one_item_and_one_section_for_one_change) {
    const auto before = write(ports());
    set_port(200, 1);
    const auto after = write(ports(), before);

    EXPECT_EQ(counters->written, 501U);
    EXPECT_EQ(count_own_sections(*after, *before), 1U);
    EXPECT_NE(after->body->hash(), before->body->hash());
    EXPECT_EQ(after->body->join(), write(ports())->body->join());
}

TEST_F(ListWriterTest, shares_the_sections_of_its_base_from_which_it_takes_everything) {
    set_port(200, 1);
    const auto base = write(ports());
    const auto list = write({.base = base, .write = [](auto&, auto in_base, std::string& out) {
                                 if (in_base != "1") out += in_base;
                             }});

    EXPECT_EQ(count_own_sections(*list, *base), 1U);
    EXPECT_EQ(list->body->size(), base->body->size() - 2);
}

TEST_F(ListWriterTest, gives_the_same_text_the_same_hash_in_other_sections) {
    const auto before = write(ports());
    web.instances = web.instances.changed({&web.instances[0]}, {});
    auto last = web.instances.back();
    support::change_record(last, [](auto& record) { record.service.id = "z"; });
    web.instances = web.instances.changed({}, {last});
    const auto after = write(ports(), before);

    EXPECT_NE(after->sections.front()->rows.size(), before->sections.front()->rows.size());
    EXPECT_EQ(after->body->hash(), before->body->hash());
}

TEST_F(ListWriterTest, counts_the_memory_of_a_section_while_it_lives) {
    auto list = write(ports());
    EXPECT_GT(counters->section_bytes, list->body->size());
    list.reset();
    EXPECT_EQ(counters->section_bytes, 0U);
}

}  // namespace
}  // namespace http
