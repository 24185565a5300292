#include "agent/cluster/authority/certificate_client.hpp"

#include "tests/agent/cluster/authority/admitting_core.hpp"

#include <gmock/gmock.h>

namespace agent::authority {
namespace {

using testing::HasSubstr;

using CertificateClientTest = AdmittingCore;

TEST_F(CertificateClientTest, says_nothing_to_a_server_of_another_authority) {
    auto token = invite();
    token.authority = hash_of("another").substr(0, 2 * token_part_bytes);

    const auto answer = join(token, "web-1", make_private_key());

    EXPECT_THAT(answer.refusal,
                HasSubstr("not a server of the expected cluster: nothing was sent"));
    EXPECT_EQ(core.metric("roster_coord_join_requests_total"), 0);
}

TEST_F(CertificateClientTest, says_nothing_to_a_host_of_the_cluster_that_is_no_server) {
    const auto agent = issue(credentials.authority,
                             make_request(credentials.key),
                             {"web-9", HostRole::agent, 0, {"127.0.0.1"}},
                             now_ms);
    save_certificate(directory / "authority", *agent);
    restart_core();
    const JoinToken token{HostRole::agent,
                          key_of(credentials.authority.certificate),
                          make_secret(),
                          "127.0.0.1:" + std::to_string(core.tls_port())};

    EXPECT_THAT(join(token, "web-1", make_private_key()).refusal, HasSubstr("nothing was sent"));
}

TEST_F(CertificateClientTest, does_not_look_at_dates) {
    const auto old = issue(credentials.authority,
                           make_request(credentials.key),
                           {"first", HostRole::server, 1, {"127.0.0.1"}},
                           0);
    save_certificate(directory / "authority", *old);
    restart_core();

    EXPECT_EQ(join(invite(), "web-1", make_private_key()).refusal, "");
}

TEST_F(CertificateClientTest, says_which_port_to_open) {
    const auto token = invite();
    core.stop();

    const auto answer = join(token, "web-1", make_private_key());

    EXPECT_THAT(answer.refusal, HasSubstr("cannot reach the cluster at " + token.address));
    core.start();
}

}  // namespace
}  // namespace agent::authority
