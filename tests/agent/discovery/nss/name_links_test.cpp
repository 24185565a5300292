#include "agent/discovery/nss/name_links.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace agent::nss {
namespace {

namespace fs = std::filesystem;

const auto names_host = support::make_node("host1", "10.0.0.1");

class NameLinksTest : public testing::Test {
protected:
    NameLinksTest() {
        fs::create_directories(folder_);
        fs::create_symlink("9999999999 10.0.0.9", folder_ / "old.service.roster.internal");
    }

    NameLinks& start(std::optional<bool> wanted) {
        NameLinkOptions options;
        options.rules.domain = "roster.internal";
        options.folder = folder_;
        options.module = run_ / "lib*/libnss_roster.so.2";
        options.wanted = wanted;
        links_.emplace(
            io_, host::linux_clocks(), host::linux_threads(), options, [this] { return catalog_; });
        links_->start();
        return *links_;
    }
    [[nodiscard]] bool has(const std::string& service) const {
        return fs::is_symlink(folder_ / (service + ".service.roster.internal"));
    }
    template <class Done>
    bool eventually(Done done) {
        return coord::run_until(io_, done);
    }
    static catalog::Change<catalog::ServiceView> service(const std::string& name) {
        return {nullptr, support::make_service(name, {{.node = names_host}})};
    }

    const coord::TemporaryDirectory run_;
    const fs::path folder_ = run_ / "names";
    boost::asio::io_context io_;
    catalog::Publication catalog_;
    std::optional<NameLinks> links_;
};

TEST_F(NameLinksTest, links_of_an_earlier_run_stay_until_the_catalog_is_complete) {
    catalog_.services = {service("web")};
    auto& links = start(true);
    EXPECT_TRUE(eventually([&] { return has("web"); }));
    EXPECT_TRUE(has("old"));

    catalog::Publication complete;
    complete.synced = complete.connected = true;
    links.publish(complete);

    EXPECT_TRUE(eventually([&] { return !has("old"); }));
    EXPECT_TRUE(has("web"));
}

TEST_F(NameLinksTest, follow_the_services) {
    auto& links = start(true);
    catalog::Publication change;
    change.services = {service("web")};
    EXPECT_TRUE(eventually([&] {
        links.publish(change);
        return has("web");
    }));

    change.services = {{change.services[0].after, nullptr}};
    links.publish(change);

    EXPECT_TRUE(eventually([&] { return !has("web"); }));
}

TEST_F(NameLinksTest, without_the_module_there_are_none) {
    catalog_.services = {service("web")};
    start({});

    EXPECT_TRUE(eventually([&] { return !has("old"); }));
    links_->stop(host::Ending::leaves);
    EXPECT_TRUE(fs::is_empty(folder_));
}

TEST_F(NameLinksTest, with_the_module_of_any_architecture_there_are) {
    fs::create_directory(run_ / "lib1");
    std::ofstream(run_ / "lib1/libnss_roster.so.2") << "module";
    catalog_.services = {service("web")};
    start({});

    EXPECT_TRUE(eventually([&] { return has("web"); }));
}

TEST_F(NameLinksTest, stay_for_an_agent_that_starts_again_and_else_go) {
    catalog_.services = {service("web")};
    start(true);
    EXPECT_TRUE(eventually([&] { return has("web"); }));
    links_->stop(host::Ending::restarts);
    EXPECT_TRUE(has("web"));

    start(true);
    EXPECT_TRUE(eventually([&] { return links_->metrics()[0].value == 1; }));
    links_->stop(host::Ending::leaves);
    EXPECT_TRUE(fs::is_empty(folder_));
}

}  // namespace
}  // namespace agent::nss
