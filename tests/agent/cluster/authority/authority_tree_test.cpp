#include "agent/cluster/authority/authority_tree.hpp"

#include "tests/agent/cluster/authority/admitting_core.hpp"

#include <gmock/gmock.h>

namespace agent::authority {
namespace {

using AuthorityTreeTest = AdmittingCore;

TEST_F(AuthorityTreeTest, other_clients_can_neither_read_nor_write_the_list) {
    coord::ClientOptions options;
    options.connect = "127.0.0.1:" + std::to_string(core.port());
    coord::Client other(io, options);
    other.start();
    const auto root = authority_path(credentials.authority_name());

    EXPECT_EQ(coord::run_task(io, other.get_children(root)).error(), coord::Errc::no_auth);
    EXPECT_EQ(coord::run_task(io, other.get_data(root + "/names/first")).error(),
              coord::Errc::no_auth);
    EXPECT_EQ(
        coord::run_task(io, other.create(root + "/keys/mine", "", coord::CreateMode::persistent))
            .error(),
        coord::Errc::no_auth);
    EXPECT_EQ(coord::run_task(io, other.remove(root + "/names/first")).error(),
              coord::Errc::no_auth);
    EXPECT_EQ(coord::run_task(io, other.remove(root)).error(), coord::Errc::not_empty);
    other.abandon();
}

}  // namespace
}  // namespace agent::authority
