#include "agent/cluster/authority/admissions.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/disposable_hosts.hpp"
#include "agent/cluster/authority/invitation_store.hpp"
#include "agent/cluster/authority/revocations.hpp"
#include "tests/agent/cluster/authority/admitting_core.hpp"

#include <gmock/gmock.h>

#include <fstream>

namespace agent::authority {
namespace {

using std::chrono_literals::operator""h;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

struct AdmissionsTest : AdmittingCore {
    // Whether a client with this certificate gets a session at the TLS port.
    bool connects(const std::string& certificate, const std::string& key) {
        std::ofstream(directory / "joined.pem") << certificate;
        std::ofstream(directory / "joined.key") << key;
        coord::ClientOptions options;
        options.connect = "127.0.0.1:" + std::to_string(core.tls_port());
        options.tls = coord::ClientTls{tls_files(directory / "authority"), {}};
        options.tls->files.certificate = directory / "joined.pem";
        options.tls->files.key = directory / "joined.key";
        const auto refused = core.metric("roster_coord_hosts_refused_total");
        coord::Client joined(io, options);
        joined.start();
        EXPECT_TRUE(coord::run_until(io, [&] {
            return joined.state() == coord::SessionState::connected ||
                   core.metric("roster_coord_hosts_refused_total") > refused;
        }));
        const bool is_in = joined.state() == coord::SessionState::connected;
        joined.abandon();
        return is_in;
    }

    std::string key = make_private_key();
};

TEST_F(AdmissionsTest, a_certificate_for_another_name_or_role_than_the_listed_one_is_refused) {
    ASSERT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
    const auto signed_for = [&](const std::string& node, HostRole role) {
        return issue(credentials.authority,
                     make_request(key),
                     {node, role, 7, {"127.0.0.1"}},
                     now_at_start)
            .value();
    };

    EXPECT_TRUE(connects(signed_for("web-1", HostRole::agent), key));
    EXPECT_FALSE(connects(signed_for("web-2", HostRole::agent), key));
    EXPECT_FALSE(connects(signed_for("web-1", HostRole::server), key));
}

TEST_F(AdmissionsTest, an_invitation_admits_as_many_hosts_as_it_is_for_even_if_all_come_at_once) {
    const auto token = invite(HostRole::agent, 40);
    ASSERT_THAT(join(token, "first", key).refusal, HasSubstr("first"));  // The server's own name.
    ASSERT_THAT(join(token, "web", key).refusal, IsEmpty());
    std::size_t answers = 0;
    const auto ask_as = [&](std::string node) -> coord::Task<void> {
        const JoinRequest request{token.secret, node, make_request(make_private_key())};
        co_await admissions.answer(encode(request), "127.0.0.1");
        ++answers;
    };

    for (int i = 0; i < 45; ++i) coord::spawn(io, "join", ask_as("web-" + std::to_string(i)));

    ASSERT_TRUE(coord::run_until(io, [&] { return answers == 45; }));
    const auto names = coord::run_task(
        io, client.get_children(authority_path(credentials.authority_name()) + "/names"));
    EXPECT_EQ(names.value().names.size(), 1U + 40U);
    EXPECT_EQ(std::get<0>(coord::run_task(io, read_invitations(admissions.tree()))).at(0).used, 40);
    EXPECT_THAT(join(token, "web", key).refusal, IsEmpty()) << "its answer may have been lost";
}

TEST_F(AdmissionsTest, hosts_beyond_a_full_line_are_told_at_once_to_try_again) {
    constexpr std::size_t beyond = attempts_per_minute + 1;
    const auto token = invite(HostRole::agent, 1000);
    std::vector<bool> waits;
    const auto ask_as = [&](std::string node) -> coord::Task<void> {
        const JoinRequest request{token.secret, node, make_request(make_private_key())};
        const auto answer = co_await admissions.answer(encode(request), "127.0.0.1");
        waits.push_back(decode_join_answer(answer).value->waits);
    };

    for (std::size_t i = 0; i < hosts_in_line_max + beyond; ++i)
        coord::spawn(io, "join", ask_as("web-" + std::to_string(i)));

    ASSERT_TRUE(coord::run_until(io, [&] { return waits.size() == hosts_in_line_max + beyond; }));
    std::vector<bool> expected(beyond, true);
    expected.resize(waits.size(), false);
    EXPECT_EQ(waits, expected);
    EXPECT_THAT(join(token, "late", key).refusal, IsEmpty())
        << "a full line is not a failed attempt";
}

TEST_F(AdmissionsTest, an_invited_host_gets_a_certificate_and_can_connect_until_it_is_revoked) {
    const auto answer = join(invite(), "web-1", key);

    ASSERT_THAT(answer.refusal, IsEmpty());
    EXPECT_EQ(answer.role, HostRole::agent);
    EXPECT_EQ(answer.address, "127.0.0.1");
    EXPECT_EQ(answer.servers, credentials.servers);
    EXPECT_TRUE(is_key_of(answer.certificate, key));
    EXPECT_TRUE(connects(answer.certificate, key));

    const auto revoked = coord::run_task(io, revoke_host(admissions.tree(), "web-1", {}, {}));

    EXPECT_EQ(std::get<HostRole>(revoked), HostRole::agent);
    EXPECT_FALSE(connects(answer.certificate, key));
    const auto renewal = ask(invite(), {{}, "web-1", make_request(key)});
    EXPECT_THAT(renewal.refusal, HasSubstr("has not admitted this host"));
}

TEST_F(AdmissionsTest, only_the_owner_of_a_revoked_key_learns_of_the_revocation) {
    const auto token = invite();
    ASSERT_THAT(join(token, "web-1", key).refusal, IsEmpty());
    const auto renew =
        [&](const std::string& node, const std::string& with, std::string_view secret = {}) {
            JoinRequest request{std::string(secret), node, make_request(with)};
            request.saved_authority = key_of(credentials.authority.certificate);
            return ask(token, std::move(request));
        };
    const auto listed = renew("web-1", key, no_invitation);
    EXPECT_FALSE(listed.is_unlisted);
    EXPECT_THAT(listed.certificate, IsEmpty());

    coord::run_task(io, revoke_host(admissions.tree(), "web-1", {}, {}));

    const auto told = renew("web-1", key);
    EXPECT_TRUE(told.is_unlisted);
    EXPECT_TRUE(renew("web-1", key, no_invitation).is_unlisted);
    const auto stranger = make_private_key();
    EXPECT_NE(renew("web-1", stranger).refusal, told.refusal);
    EXPECT_EQ(renew("web-1", stranger).refusal, renew("unknown", stranger).refusal);
    EXPECT_FALSE(renew("web-1", stranger, no_invitation).is_unlisted);
}

TEST_F(AdmissionsTest, a_certificate_of_the_authority_alone_opens_nothing) {
    const auto stolen = issue(credentials.authority,
                              make_request(key),
                              {"ghost", HostRole::agent, 0, {"127.0.0.1"}},
                              now_ms);

    EXPECT_FALSE(connects(*stolen, key));
}

TEST_F(AdmissionsTest, a_token_is_good_for_one_key_and_one_day) {
    const auto token = invite();
    ASSERT_THAT(join(token, "web-1", key).refusal, IsEmpty());

    EXPECT_THAT(join(token, "web-1", key).refusal, IsEmpty()) << "its answer may have been lost";
    EXPECT_THAT(join(token, "web-2", make_private_key()).refusal, HasSubstr("used"));
    EXPECT_THAT(join(token, "first", key).refusal, HasSubstr("admitted under the name web-1"));

    const auto late = invite();
    now_ms += in_ms(invitation_lasts) + 1;
    EXPECT_THAT(join(late, "web-3", key).refusal, HasSubstr("expired"));
    auto foreign = late;
    foreign.secret = make_secret();
    EXPECT_THAT(join(foreign, "web-3", key).refusal, HasSubstr("expired"));
}

TEST_F(AdmissionsTest, a_host_needs_an_address_that_others_know) {
    const auto request = encode(JoinRequest{invite().secret, "web-1", make_request(key)});

    const auto answer = coord::run_task(io, admissions.answer(request, "fe80::1%eth0"));

    EXPECT_THAT(decode_join_answer(answer).value->refusal, HasSubstr("link-local"));
}

TEST_F(AdmissionsTest, a_name_belongs_to_one_host) {
    ASSERT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
    const auto token = invite();

    const auto refused = join(token, "web-1", make_private_key());
    EXPECT_THAT(refused.refusal, HasSubstr("has a host named web-1"));
    EXPECT_THAT(join(token, "WEB-1", make_private_key()).refusal, HasSubstr("named WEB-1"));
    EXPECT_THAT(join(token, "first", make_private_key()).refusal, HasSubstr("named first"));
    EXPECT_THAT(join(token, "web-2", make_private_key()).refusal, IsEmpty())
        << "the token was not used up";
    EXPECT_THAT(join(invite(), "", make_private_key()).refusal, HasSubstr("name"));
    EXPECT_THAT(join(invite(), std::string(65, 'a'), make_private_key()).refusal,
                HasSubstr("name"));
}

TEST_F(AdmissionsTest, a_host_whose_join_has_failed_is_told_both_ways_to_go_on) {
    const auto first = invite();
    ASSERT_THAT(join(first, "web-1", key).refusal, IsEmpty());

    for (const auto* name : {"web-1", "renamed"}) {
        const auto why = join(invite(), name, key).refusal;
        EXPECT_THAT(why, HasSubstr("same token"));
        EXPECT_THAT(why, HasSubstr("'roster members revoke web-1'"));
    }

    EXPECT_THAT(join(first, "web-1", key).refusal, IsEmpty());
    coord::run_task(io, revoke_host(admissions.tree(), "web-1", {}, {}));
    EXPECT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
}

TEST_F(AdmissionsTest, a_certificate_is_renewed_up_to_90_days_after_it_has_expired) {
    const auto token = invite(HostRole::server);
    ASSERT_EQ(join(token, "db-1", key).role, HostRole::server);
    const JoinRequest renewal{{}, "db-1", make_request(key)};

    now_ms += in_ms(certificate_lasts + renewal_after_expiry_max - 1h);
    const auto renewed = ask(token, renewal);
    EXPECT_THAT(renewed.refusal, IsEmpty());
    EXPECT_EQ(renewed.role, HostRole::server) << "its role is unchanged";
    EXPECT_EQ(issued_ms(renewed.certificate) / 1000, now_ms / 1000);

    now_ms += in_ms(certificate_lasts + renewal_after_expiry_max + 1h);
    EXPECT_THAT(ask(token, renewal).refusal, HasSubstr("90 days"));
}

TEST_F(AdmissionsTest, failed_attempts_are_limited) {
    auto token = invite();
    token.secret = make_secret();
    for (std::size_t i = 0; i < attempts_per_minute; ++i)
        EXPECT_THAT(join(token, "web-1", key).refusal, HasSubstr("expired"));

    EXPECT_THAT(join(invite(), "web-1", key).refusal, HasSubstr("too many"));
    now_ms += 60'000;
    EXPECT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
}

TEST_F(AdmissionsTest, questions_of_members_during_an_outage_neither_wait_nor_count_as_failures) {
    ASSERT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
    JoinRequest request{{}, "web-1", make_request(key)};
    request.saved_authority = key_of(credentials.authority.certificate);
    core.stop();
    ASSERT_TRUE(
        coord::run_until(io, [this] { return client.state() != coord::SessionState::connected; }));

    for (std::size_t i = 0; i <= attempts_per_minute; ++i) {
        const auto answer = coord::run_task(io, admissions.answer(encode(request), "127.0.0.1"));
        ASSERT_TRUE(decode_join_answer(answer).value.value().waits);
    }
}

TEST_F(AdmissionsTest, of_two_servers_that_renew_a_certificate_at_once_one_is_refused) {
    ASSERT_THAT(join(invite(), "web-1", key).refusal, IsEmpty());
    const auto request = encode(JoinRequest{{}, "web-1", make_request(key)});
    Admissions other(admissions.tree());

    std::vector<std::string> refusals;
    for (auto* server : {&admissions, &other}) {
        coord::spawn(io, "renew", [&, server]() -> coord::Task<void> {
            const auto answer = co_await server->answer(request, "127.0.0.1");
            refusals.push_back(decode_join_answer(answer).value->refusal);
        });
    }
    EXPECT_TRUE(coord::run_until(io, [&] { return refusals.size() == 2; }));

    EXPECT_THAT(refusals, UnorderedElementsAre(IsEmpty(), HasSubstr("try again")));
}

struct SidecarAdmissions : AdmissionsTest {
    SidecarAdmissions() {
        for (const auto root : {hosts_root, nodes_root})
            EXPECT_TRUE(coord::run_task(io, client.ensure_path(std::string(root))));
    }
    JoinAnswer join_as_sidecar(const std::string& node, const std::string& with) {
        JoinRequest request{token.secret, node, make_request(with)};
        request.is_sidecar = true;
        return ask(token, request);
    }

    const JoinToken token = invite(HostRole::agent, 10);
};

TEST_F(SidecarAdmissions, one_that_the_master_has_forgotten_is_out_until_it_shows_its_token) {
    const auto gone = join_as_sidecar("gone", key);
    const auto other_key = make_private_key();
    const auto known = join_as_sidecar("known", other_key);
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(std::string(hosts_root) + "/known")));

    coord::run_task(io, delist_forgotten(admissions.tree()));
    EXPECT_TRUE(connects(gone.certificate, key)) << "it has had no time to connect";
    now_ms += in_ms(1h);
    coord::run_task(io, delist_forgotten(admissions.tree()));
    EXPECT_FALSE(connects(gone.certificate, key));
    EXPECT_TRUE(connects(known.certificate, other_key));

    EXPECT_THAT(join_as_sidecar("gone", key).refusal, IsEmpty());
    EXPECT_TRUE(connects(gone.certificate, key));
    now_ms += in_ms(48h);
    EXPECT_THAT(join_as_sidecar("gone", key).refusal, IsEmpty()) << "a renewal needs no token";
}

TEST_F(SidecarAdmissions, its_name_is_free_only_while_it_has_no_session) {
    const auto first = join_as_sidecar("pod", key);
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(node_path("pod"))));
    EXPECT_NE(join_as_sidecar("pod", make_private_key()).refusal, "");

    ASSERT_TRUE(coord::run_task(io, client.remove(node_path("pod"))));
    EXPECT_EQ(join_as_sidecar("pod", make_private_key()).refusal, "");
    EXPECT_FALSE(connects(first.certificate, key));
}

}  // namespace
}  // namespace agent::authority
