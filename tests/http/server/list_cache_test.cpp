#include "http/server/list_cache.hpp"

#include "http/server/catalog_view.hpp"
#include "http/server/workers.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <atomic>

namespace http {
namespace {

// Its body is its name, the catalog's index, and padding.
struct PaddedQuery : ListQuery {
    PaddedQuery(const CatalogView& its_catalog, std::string its_name)
        : catalog(its_catalog), name(std::move(its_name)) {}

    [[nodiscard]] Scope find_scope() const override {
        return {name, catalog.version(), catalog.index()};
    }
    [[nodiscard]] Recipe make_recipe() const override {
        ++made;
        return {.finish =
                    [text = name + std::to_string(catalog.index()), code = status, size = bytes](
                        List& list) {
                        list.body = std::make_shared<const Body>(text);
                        list.own_bytes = size;
                        list.status = code;
                    },
                .is_slow = true};
    }

    const CatalogView& catalog;
    std::string name;
    int status = 200;
    std::size_t bytes = 10'000;
    mutable int made = 0;
};

struct ListCacheTest : testing::Test {
    ListCacheTest() {
        workers.start(1);
        publish(1);
    }
    void publish(std::uint64_t index) { catalog.apply(support::publication(index), {}); }
    std::shared_ptr<PaddedQuery> query(const std::string& name) {
        return std::make_shared<PaddedQuery>(catalog, name);
    }
    coord::Task<void> fetch(ListCache& cache, std::shared_ptr<PaddedQuery> wanted) {
        auto answer = co_await cache.fetch(wanted);
        answers.push_back(std::move(answer));
    }
    void ask(ListCache& cache, const std::shared_ptr<PaddedQuery>& wanted) {
        coord::spawn(io, "test", fetch(cache, wanted));
        io.restart();
        io.run();
    }

    boost::asio::io_context io;
    Workers workers{io};
    CatalogView catalog;
    std::vector<Answer> answers;
};

TEST_F(ListCacheTest, writes_a_list_once_for_all_who_ask_and_again_after_a_change) {
    ListCache cache(workers);
    const auto web = query("web");
    for (int client = 0; client < 100; ++client) coord::spawn(io, "test", fetch(cache, web));
    ask(cache, web);
    EXPECT_EQ(web->made, 1);
    EXPECT_EQ(answers.front().response.shared, answers.back().response.shared);

    publish(2);
    EXPECT_EQ(web->made, 1);
    ask(cache, web);
    EXPECT_EQ(answers.back().response.shared->join(), "web2");
}

TEST_F(ListCacheTest, gives_no_request_a_list_that_was_begun_before_a_change_that_it_follows) {
    ListCache cache(workers);
    const auto web = query("web");
    coord::spawn(io, "test", fetch(cache, web));
    while (web->made == 0) io.run_one();
    publish(2);
    ask(cache, web);

    ASSERT_EQ(answers.size(), 2U);
    EXPECT_EQ(std::tuple(answers[0].index, answers[0].is_behind), std::tuple(1U, true));
    EXPECT_EQ(std::tuple(answers[1].index, answers[1].is_behind), std::tuple(2U, false));
    EXPECT_EQ(answers[1].response.shared->join(), "web2");
}

TEST_F(ListCacheTest, returns_no_list_from_before_a_restore) {
    ListCache cache(workers);
    const auto web = query("web");
    publish(9);
    coord::spawn(io, "test", fetch(cache, web));
    while (web->made == 0) io.run_one();
    publish(3);
    io.run();

    EXPECT_EQ(answers.at(0).response.shared->join(), "web3");
}

TEST_F(ListCacheTest, makes_room_with_the_list_that_was_not_asked_for_longest) {
    ListCache cache(workers, 25'000);
    const auto a = query("a");
    const auto b = query("b");
    for (const auto& one : {a, b, a, query("c"), a, b}) ask(cache, one);

    EXPECT_EQ(std::tuple(a->made, b->made), std::tuple(1, 2));
    EXPECT_LE(cache.bytes(), 25'000U);
}

TEST_F(ListCacheTest, keeps_neither_a_list_beyond_its_limit_nor_a_refusal) {
    ListCache small(workers, 100);
    ask(small, query("web"));
    EXPECT_EQ(answers.back().response.shared->join(), "web1");
    EXPECT_EQ(small.bytes(), 0U);

    ListCache cache(workers);
    const auto refused = query("web");
    refused->status = 400;
    ask(cache, refused);
    EXPECT_EQ(answers.back().response.status, 400);
    EXPECT_EQ(cache.bytes(), 0U);
}

TEST_F(ListCacheTest, keeps_a_large_list_only_from_its_second_request_on) {
    ListCache cache(workers);
    const auto web = query("web");
    web->bytes = 1'000'000;
    ask(cache, web);
    EXPECT_LT(cache.bytes(), 1'000U);

    for (int count = 0; count < 3; ++count) ask(cache, web);
    EXPECT_EQ(web->made, 2);
}

TEST_F(ListCacheTest, gives_a_list_that_is_behind_no_index_from_before_its_request) {
    struct OnBase : PaddedQuery {
        using PaddedQuery::PaddedQuery;
        [[nodiscard]] Scope find_scope() const override {
            return {name, changed_at, catalog.index()};
        }
        [[nodiscard]] std::string name_base() const override { return "base"; }
        std::uint64_t changed_at = 1;
    };
    ListCache cache(workers);
    ask(cache, std::make_shared<OnBase>(catalog, "first"));
    publish(5);  // of other items
    const auto second = std::make_shared<OnBase>(catalog, "second");
    coord::spawn(io, "test", fetch(cache, second));
    io.restart();
    while (second->made == 0) io.run_one();
    publish(6);
    second->changed_at = catalog.version();
    io.run();

    EXPECT_EQ(std::tuple(answers.at(1).index, answers.at(1).is_behind), std::tuple(5U, true));
}

TEST_F(ListCacheTest, forgets_a_list_that_nobody_asks_for) {
    const auto start = std::chrono::steady_clock::now();
    ListCache cache(workers);
    ask(cache, query("web"));

    cache.forget_idle(start + ListCache::kept_for);
    EXPECT_GT(cache.bytes(), 0U);
    cache.forget_idle(start + 2 * ListCache::kept_for);
    EXPECT_EQ(cache.bytes(), 0U);
}

}  // namespace
}  // namespace http
