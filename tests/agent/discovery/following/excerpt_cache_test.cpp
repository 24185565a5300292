#include "agent/discovery/following/excerpt_cache.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <random>

namespace agent::following {
namespace {

// DNS and HTTP apply each change to what they have. In any order of events, it must fit.
class ExcerptCacheTest : public testing::Test {
protected:
    using View = std::shared_ptr<const catalog::ServiceView>;

    void show(const catalog::Publication& publication) {
        for (const auto& change : publication.services) {
            auto& view = shown[change.either().name];
            EXPECT_EQ(view, change.before);
            view = change.after;
        }
    }
    void publish(const std::string& name, View view) {
        auto step = support::publication(1);
        step.services = {{std::exchange(followed[name], view), view}};
        if (!step.services[0].before && !view) return;
        coverage.remove_gone(step);
        show(cache.merge(step));
        coverage.add_new(step);
    }
    void put(const Subject& subject, std::vector<View> views) {
        show(cache.put(subject, catalog::collect(std::move(views), {}), {}));
    }

    Coverage coverage;
    ExcerptCache cache{coverage};
    std::map<std::string, View> followed;
    std::map<std::string, View> shown;
};

TEST_F(ExcerptCacheTest, a_service_that_the_server_no_longer_has_goes_at_once) {
    const Subject web(Subject::Kind::service, "web");
    put(web, {support::make_service("web", {})});
    EXPECT_NE(shown["web"], nullptr);

    put(web, {});

    EXPECT_EQ(shown["web"], nullptr);
}

TEST_F(ExcerptCacheTest, the_catalog_always_wins_and_nothing_is_left_over) {
    std::minstd_rand random(1);
    const auto name = [&] { return std::string(1, "abc"[random() % 3]); };
    for (int step = 0; step < 2000; ++step) {
        const auto service = name();
        const auto view = support::make_service(service, {});
        const Subject subject(Subject::Kind::host, name());
        const auto event = random() % 4;
        if (event < 2) publish(service, event == 0 ? view : nullptr);
        if (event == 2) put(subject, {view});
        if (event == 3) show(cache.end([&](const auto& one, auto) { return one == subject; }));

        ASSERT_TRUE(event != 2 || shown[service]) << step;
        for (const auto& [called, own] : followed) ASSERT_TRUE(!own || shown[called] == own);
    }
    show(cache.end([](const auto&, auto) { return true; }));

    for (const auto& [called, view] : shown) EXPECT_EQ(view, followed[called]);
}

}  // namespace
}  // namespace agent::following
