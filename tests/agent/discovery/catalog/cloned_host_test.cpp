#include "agent/discovery/catalog/cloned_host.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

std::shared_ptr<const NodeView>
host(const std::string& name, const std::string& address, std::uint64_t created) {
    NodeRecord record;
    record.id = "one";
    auto view = *support::make_node(name, address, record);
    view.create_index = CatalogIndex{created};
    return std::make_shared<const NodeView>(view);
}

struct ClonedHostTest : testing::Test {
    // How many times this host, "web-1", forgets its id when it sees the other one.
    int forgets(const std::shared_ptr<const NodeView>& other) {
        int times = 0;
        ClonedHost cloned(
            self->record, [this](auto) { return self; }, [&] { ++times; });
        auto publication = support::publication(9);
        publication.nodes = {{nullptr, other}};
        cloned.publish(publication);
        cloned.publish(publication);
        return times;
    }

    std::shared_ptr<const NodeView> self = host("web-1", "10.0.0.1", 5);
};

TEST_F(ClonedHostTest, the_later_of_two_hosts_with_one_id_gets_another) {
    EXPECT_EQ(forgets(host("web-2", "10.0.0.2", 4)), 1);
    EXPECT_EQ(forgets(host("web-2", "10.0.0.2", 6)), 0);
}

TEST_F(ClonedHostTest, this_host_under_its_former_name_is_no_clone) {
    EXPECT_EQ(forgets(host("old-name", "10.0.0.1", 4)), 0);
    EXPECT_EQ(forgets(self), 0);
}

}  // namespace
}  // namespace agent::catalog
