#include "agent/cluster/authority/certificates.hpp"

#include "coord/base/freed.hpp"
#include "coord/base/tls_peer.hpp"
#include "tests/support/authority.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <openssl/x509_vfy.h>

namespace agent::authority {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::int64_t now_ms = 1'800'000'000'000;

tests::OwnedCertificate read(const std::string& pem) {
    auto* const in = ::BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
    tests::OwnedCertificate found(::PEM_read_bio_X509(in, nullptr, nullptr, nullptr), &::X509_free);
    ::BIO_free(in);
    return found;
}

// Whether a TLS client that knows `authority` alone trusts a server that shows these certificates.
bool is_trusted(std::string shown, const std::string& authority) {
    const auto leaf = read(shown);
    const std::unique_ptr<STACK_OF(X509), void (*)(STACK_OF(X509)*)> others(
        sk_X509_new_null(), [](auto* all) { sk_X509_pop_free(all, ::X509_free); });
    const std::string end = "-----END CERTIFICATE-----\n";
    for (shown.erase(0, shown.find(end) + end.size()); !shown.empty();
         shown.erase(0, shown.find(end) + end.size()))
        sk_X509_push(others.get(), read(shown).release());
    const std::unique_ptr<X509_STORE, coord::Freed<::X509_STORE_free>> trusted(::X509_STORE_new());
    ::X509_STORE_add_cert(trusted.get(), read(authority).get());
    const std::unique_ptr<X509_STORE_CTX, coord::Freed<::X509_STORE_CTX_free>> judge(
        ::X509_STORE_CTX_new());
    ::X509_STORE_CTX_init(judge.get(), trusted.get(), leaf.get(), others.get());
    ::X509_STORE_CTX_set_time(judge.get(), 0, now_ms / 1000);
    ::X509_STORE_CTX_set_purpose(judge.get(), X509_PURPOSE_SSL_SERVER);
    return ::X509_verify_cert(judge.get()) == 1;
}

struct CertificatesTest : testing::Test {
    std::string certify(const CertifiedHost& host) {
        return issue(authority, make_request(key), host, now_ms).value();
    }

    CertificateAuthority authority = make_authority(now_ms);
    std::string name = cluster_of(authority.certificate);
    std::string key = make_private_key();
};

TEST_F(CertificatesTest, a_server_is_named_with_its_role_its_member_id_and_its_addresses) {
    const auto certificate =
        read(certify({"db-1", HostRole::server, 0xab, {"10.0.0.1", "fd00::1"}}));
    const auto peer = coord::describe(certificate.get());

    EXPECT_EQ(name.size(), 23U);
    EXPECT_EQ(peer.subject, "CN=db-1,O=" + name);
    EXPECT_THAT(peer.uris, ElementsAre("roster:role:server", "roster:member:00000000000000ab"));
    EXPECT_THAT(peer.addresses, ElementsAre("10.0.0.1", "fd00::1"));
    EXPECT_EQ(peer.key, requested_key(make_request(key)));
}

TEST_F(CertificatesTest, an_agents_is_no_servers_for_any_client) {
    const auto server = read(certify({"a", HostRole::server, 1, {"10.0.0.1"}}));
    const auto agent = read(certify({"a", HostRole::agent, 0, {"10.0.0.1"}}));

    EXPECT_EQ(::X509_check_purpose(server.get(), X509_PURPOSE_SSL_SERVER, 0), 1);
    EXPECT_EQ(::X509_check_purpose(server.get(), X509_PURPOSE_SSL_CLIENT, 0), 1);
    EXPECT_EQ(::X509_check_purpose(agent.get(), X509_PURPOSE_SSL_SERVER, 0), 0);
    EXPECT_EQ(::X509_check_purpose(agent.get(), X509_PURPOSE_SSL_CLIENT, 0), 1);
    EXPECT_EQ(::X509_check_purpose(agent.get(), X509_PURPOSE_SSL_CLIENT, 1), 0) << "no authority";
}

TEST_F(CertificatesTest, only_the_key_itself_can_request_a_certificate_for_it) {
    auto request = make_request(key);
    EXPECT_TRUE(requested_key(request));
    request[90] = request[90] == 'A' ? 'B' : 'A';

    EXPECT_FALSE(requested_key(request));
    EXPECT_FALSE(issue(authority, request, {"a", HostRole::agent, 0, {}}, now_ms));
    EXPECT_FALSE(requested_key("nonsense"));
    EXPECT_FALSE(requested_key(""));
}

TEST_F(CertificatesTest, a_new_authority_is_known_to_hosts_that_know_only_the_former_one) {
    const auto next = replace_authority(authority, {"a key"}, now_ms);
    const CertifiedHost server{"db-1", HostRole::server, 1, {"10.0.0.1"}};
    const auto before = certify(server);
    const auto after = issue(next, make_request(key), server, now_ms).value();

    EXPECT_EQ(cluster_of(next.certificate), name);
    EXPECT_EQ(cluster_of(after), name);
    EXPECT_TRUE(is_trusted(after, authority.certificate));
    EXPECT_TRUE(is_trusted(after, next.certificate));
    EXPECT_FALSE(is_trusted(before, next.certificate));
    EXPECT_FALSE(is_trusted(after, make_authority(now_ms).certificate));
}

TEST_F(CertificatesTest, it_is_known_when_one_was_issued) {
    EXPECT_EQ(issued_ms(certify({"a", HostRole::agent, 0, {}})), now_ms);
    EXPECT_EQ(issued_ms("nonsense"), 0);
}

TEST_F(CertificatesTest, a_private_key_belongs_to_one_certificate) {
    const auto certificate = certify({"a", HostRole::agent, 0, {}});

    EXPECT_TRUE(is_key_of(certificate, key));
    EXPECT_TRUE(is_key_of(authority.certificate, authority.key));
    EXPECT_FALSE(is_key_of(authority.certificate, key));
    EXPECT_FALSE(is_key_of(certificate, "nonsense"));
    EXPECT_THAT(key_of("nonsense"), IsEmpty());
}

}  // namespace
}  // namespace agent::authority
