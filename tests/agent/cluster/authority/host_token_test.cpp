#include "agent/cluster/authority/host_token.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/certificate_client.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/disposable_hosts.hpp"
#include "agent/cluster/authority/host_token_store.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/replacement.hpp"
#include "agent/cluster/authority/revocations.hpp"
#include "coord/base/membership.hpp"
#include "tests/agent/cluster/authority/admitting_core.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

constexpr const char* servers_secret = "0123456789abcdefghijklmnopqrstuv";

// Tokens in images must work with all later releases. The values are those of `openssl kdf HKDF`.
TEST(HostToken, is_derived_from_the_secret_and_its_terms) {
    const auto token = make_host_token(servers_secret, {"web", true});

    EXPECT_EQ(token.secret, "dd226c658deaeaa40c2662d044d4d73b");
    EXPECT_EQ(token.authority, "4d425699f95de96b540864efc1c1314f");
    EXPECT_EQ(parse_token(format(token)), token);
    EXPECT_NE(make_host_token(servers_secret, {"web", false}).secret, token.secret);
}

TEST(HostToken, only_the_secret_can_sign_for_a_server) {
    const auto token = make_host_token(servers_secret, {});

    EXPECT_TRUE(is_signed_by(token.authority, "key", sign_server(servers_secret, "key")));
    EXPECT_FALSE(is_signed_by(token.authority, "other", sign_server(servers_secret, "key")));
    EXPECT_FALSE(is_signed_by(token.authority, "key", sign_server(token.secret, "key")));
    EXPECT_FALSE(is_signed_by(token.authority, "key", ""));
}

TEST(HostToken, a_file_may_have_several_as_people_save_them) {
    const coord::TemporaryDirectory directory;
    const auto read = [&](const std::string& text) {
        std::ofstream(directory / "token") << text;
        return read_tokens(directory / "token").value;
    };
    const auto old = make_host_token(servers_secret, {"web"});
    const auto next = make_host_token(servers_secret, {"web.2"});

    EXPECT_EQ(read("\xEF\xBB\xBF" + format(old) + "\r\n\r\n# next\r\n  " + format(next)),
              (std::vector{next, old}));
    EXPECT_FALSE(read(format(old) + "\n" + format(next).substr(1)));
    EXPECT_FALSE(read("\n"));
}

struct HostTokenAdmissions : AdmittingCore {
    HostTokenAdmissions()
        : AdmittingCore({.servers = {"localhost"},
                         .secret_file = "secret",
                         .voters = 3,
                         .tokens = {"web", "web.2", "db"}}) {
        std::ofstream(directory / "secret") << secret;
        for (const auto root : {hosts_root, nodes_root})
            EXPECT_TRUE(coord::run_task(io, client.ensure_path(std::string(root))));
    }

    bool gets_in(const JoinRequest& request, const Proofs& proofs) {
        now_ms += in_ms(std::chrono::minutes(1));
        const auto server = "127.0.0.1:" + std::to_string(core.tls_port());
        const auto answer =
            coord::run_task(io, request_certificate(io, server, "", request, proofs));
        return answer.refusal.empty();
    }
    bool joins(const TokenTerms& terms, const std::string& node) {
        const auto token = make_host_token(secret, terms);
        JoinRequest request{{}, node, make_request(make_private_key())};
        request.terms = token.terms;
        return gets_in(request, {token.secret, token.authority});
    }
    bool joins_as_server(const std::string& node, const std::string& proven) {
        return gets_in({{}, node, make_request(make_private_key()), 7}, {proven});
    }
    bool is_listed(const std::string& node) {
        return std::holds_alternative<AdmittedHost>(
            coord::run_task(io, admissions.tree().find(node)));
    }
    bool revoke(const std::string& node) {
        coord::MembershipAnswer members;
        members.servers = {{1, "127.0.0.1:2888"}};
        return std::holds_alternative<HostRole>(
            coord::run_task(io, revoke_host(admissions.tree(), node, members, next_authority)));
    }

    std::string secret = servers_secret;
    const MakeAuthority next_authority = [this](auto servers) {
        credentials.authority =
            replace_authority(credentials.authority, std::move(servers), now_ms);
        return credentials.authority;
    };
};

TEST_F(HostTokenAdmissions, a_token_works_while_it_is_listed_and_has_not_ended) {
    EXPECT_TRUE(joins({"web"}, "a"));
    EXPECT_FALSE(joins({"other"}, "b"));
    EXPECT_TRUE(joins({"web", false, now_ms + in_ms(std::chrono::hours(1))}, "c"));
    EXPECT_FALSE(joins({"web", false, now_ms}, "d"));

    coord::run_task(io, revoke_host_token(admissions.tree(), "web"));
    EXPECT_FALSE(joins({"web"}, "e"));
    EXPECT_TRUE(joins({"web.2"}, "e"));
}

TEST_F(HostTokenAdmissions, its_holder_can_neither_change_its_terms_nor_become_a_server) {
    const auto token = make_host_token(secret, {"web"});
    JoinRequest request{{}, "a", make_request(make_private_key()), 7};
    request.terms = format(TokenTerms{"web", true});

    EXPECT_FALSE(gets_in(request, {token.secret, token.authority}));
    EXPECT_FALSE(joins_as_server("a", token.secret));
    EXPECT_FALSE(is_listed("a"));
}

TEST_F(HostTokenAdmissions, a_host_refuses_a_server_that_cannot_sign) {
    const auto token = make_host_token(secret, {"web"});
    JoinRequest request{{}, "a", make_request(make_private_key())};
    request.terms = token.terms;

    EXPECT_FALSE(gets_in(request, {token.secret, signer_of("another secret")}));
}

TEST_F(HostTokenAdmissions, a_name_passes_only_to_the_same_token_or_its_successor) {
    ASSERT_TRUE(joins({"web", true}, "a"));
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(node_path("a"))));
    EXPECT_FALSE(joins({"web", true}, "a")) << "it has a session";
    ASSERT_TRUE(coord::run_task(io, client.remove(node_path("a"))));
    ASSERT_TRUE(coord::run_task(io, client.ensure_path("/roster/drained/a/recent")));

    EXPECT_FALSE(joins({"db", true}, "a"));
    EXPECT_FALSE(joins({"web", false}, "a"));
    EXPECT_NE(join(invite(), "a", make_private_key()).refusal, "");
    EXPECT_TRUE(joins({"web", true}, "A"));
    EXPECT_TRUE(joins({"web.2", true}, "a"));
    EXPECT_FALSE(joins({"web", true}, "a"));
    EXPECT_FALSE(coord::run_task(io, client.exists("/roster/drained/a")));
}

TEST_F(HostTokenAdmissions, no_name_passes_from_a_server_or_from_a_revoked_or_lasting_host) {
    ASSERT_TRUE(joins({"web", true}, "revoked") && revoke("revoked"));
    ASSERT_TRUE(joins({"web", false}, "lasting"));

    for (const auto* node : {"first", "revoked", "lasting"})
        EXPECT_FALSE(joins({"web", true}, node)) << node;
    ASSERT_TRUE(joins({"web", false}, "revoked") && revoke("revoked"));
    EXPECT_FALSE(joins({"web", true}, "revoked"));
}

TEST_F(HostTokenAdmissions, a_forgotten_host_is_delisted_later_if_it_is_drained) {
    ASSERT_TRUE(joins({"web", true}, "gone") && joins({"web", true}, "drained"));
    ASSERT_TRUE(coord::run_task(io, client.ensure_path("/roster/drained/drained")));

    now_ms += in_ms(std::chrono::hours(1));
    coord::run_task(io, delist_forgotten(admissions.tree()));
    EXPECT_FALSE(is_listed("gone"));
    EXPECT_TRUE(is_listed("drained"));

    now_ms += in_ms(std::chrono::hours(72));
    coord::run_task(io, delist_forgotten(admissions.tree()));
    EXPECT_FALSE(is_listed("drained"));
    EXPECT_FALSE(coord::run_task(io, client.exists("/roster/drained/drained")));
}

TEST_F(HostTokenAdmissions, revoking_a_server_suspends_the_secret_until_it_changes) {
    ASSERT_TRUE(joins_as_server("s2", secret));
    ASSERT_TRUE(revoke("s2"));

    EXPECT_FALSE(joins({"web"}, "a"));
    EXPECT_FALSE(joins_as_server("s3", secret));

    std::ofstream(directory / "secret") << (secret = make_secret());
    EXPECT_TRUE(joins({"web"}, "a"));
    EXPECT_FALSE(joins_as_server("s2", secret));
    EXPECT_TRUE(joins_as_server("s3", secret)) << "at the address of the revoked one";
}

TEST_F(HostTokenAdmissions, a_new_authority_waits_only_for_hosts_that_are_not_forgotten) {
    ASSERT_TRUE(joins({"web"}, "off") && joins({"web"}, "forgotten"));
    ASSERT_TRUE(coord::run_task(io, client.ensure_path(host_record_of("off"))));
    const auto& tree = admissions.tree();
    coord::run_task(io, replace_in_tree(tree, next_authority));
    coord::run_task(io, tree.found({"first", HostRole::server, 1, {"127.0.0.1"}}));
    const auto has_ended = [&] {
        now_ms += in_ms(std::chrono::hours(1));
        coord::run_task(io, end_replacement(tree));
        return coord::run_task(io, find_replacement(tree)).until_ms == 0;
    };

    EXPECT_FALSE(has_ended());
    ASSERT_TRUE(coord::run_task(io, client.remove(host_record_of("off"))));
    EXPECT_TRUE(has_ended());
    EXPECT_TRUE(joins({"web"}, "new")) << "the token survives";
}

}  // namespace
}  // namespace agent::authority
