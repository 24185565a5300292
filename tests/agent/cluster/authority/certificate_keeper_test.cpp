#include "agent/cluster/authority/certificate_keeper.hpp"

#include "agent/cluster/authority/replacement.hpp"
#include "tests/agent/cluster/authority/admitting_core.hpp"

namespace agent::authority {
namespace {

using std::chrono_literals::operator""s;

struct CertificateKeeperTest : AdmittingCore {
    CertificateKeeper::Surroundings surroundings() {
        return {client,
                [] { return 1; },
                [this](const auto&) { ++restarts; },
                [this]() -> coord::Task<void> { co_await end_replacement(admissions.tree()); }};
    }

    int restarts = 0;
    CertificateKeeper keeper{
        io, directory / "authority", "first", credentials, [this] { return now_ms; }};
};

TEST(TurnOf, servers_restart_one_after_the_other_in_the_order_of_their_addresses) {
    const std::vector<std::string> servers{"10.0.0.2", "10.0.0.3", "10.0.0.1"};

    EXPECT_LT(0s, turn_of("10.0.0.1", servers));
    EXPECT_LT(turn_of("10.0.0.1", servers), turn_of("10.0.0.2", servers));
    EXPECT_LT(turn_of("10.0.0.2", servers), turn_of("10.0.0.3", servers));
}

TEST_F(CertificateKeeperTest, a_server_signs_its_own_certificate) {
    now_ms += std::chrono::milliseconds(2 * certificate_lasts).count();

    keeper.certify_server(1);

    const auto saved = load_credentials(directory / "authority");
    ASSERT_TRUE(saved);
    EXPECT_GT(issued_ms(saved->certificate), now_at_start);
    EXPECT_EQ(saved->certificate, credentials.certificate);
    EXPECT_TRUE(is_key_of(saved->certificate, credentials.key));
}

TEST_F(CertificateKeeperTest, a_server_restarts_once_the_cluster_has_accepted_the_next_authority) {
    const auto former = key_of(credentials.authority.certificate);
    keeper.start(surroundings());
    coord::run_task(io, keeper.follow());
    ASSERT_FALSE(keeper.is_taking_over());

    const auto replaced =
        coord::run_task(io, replace_in_tree(admissions.tree(), [this](auto servers) {
                            return keeper.replace_authority(std::move(servers));
                        }));
    ASSERT_TRUE(std::holds_alternative<std::monostate>(replaced));
    EXPECT_EQ(key_of(credentials.authority.certificate), former);
    coord::run_task(io, keeper.follow());

    EXPECT_TRUE(coord::run_until(io, [this] { return restarts == 1; }));
    EXPECT_TRUE(keeper.is_taking_over());
    EXPECT_NE(key_of(load_credentials(directory / "authority")->authority.certificate), former);
    keeper.stop();
}

}  // namespace
}  // namespace agent::authority
