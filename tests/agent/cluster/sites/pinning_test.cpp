#include "agent/cluster/sites/pinning.hpp"

#include "agent/cluster/authority/certificates.hpp"
#include "coord/base/freed.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <openssl/pem.h>

namespace agent::sites {
namespace {

using authority::CertificateAuthority;
using authority::HostRole;

// All of these have expired long ago.
struct Pinning : testing::Test {
    static std::string certify(const CertificateAuthority& by,
                               HostRole role = HostRole::server,
                               const std::string& key = authority::make_private_key()) {
        const authority::CertifiedHost host{"host1", role, 1, {"10.0.0.1"}};
        return authority::certificate_in(
            authority::issue(by, authority::make_request(key), host, 0).value_or(""));
    }

    static std::string sign_again(const std::string& certificate, const std::string& key) {
        const std::unique_ptr<BIO, coord::Freed<::BIO_free_all>> pem(::BIO_new(::BIO_s_mem()));
        ::BIO_puts(pem.get(), (certificate + key).c_str());
        const std::unique_ptr<X509, coord::Freed<::X509_free>> read(
            ::PEM_read_bio_X509(pem.get(), nullptr, nullptr, nullptr));
        const std::unique_ptr<EVP_PKEY, coord::Freed<::EVP_PKEY_free>> signer(
            ::PEM_read_bio_PrivateKey(pem.get(), nullptr, nullptr, nullptr));
        ::X509_sign(read.get(), signer.get(), ::EVP_sha256());
        ::PEM_write_bio_X509(pem.get(), read.get());
        char* text = nullptr;
        const auto size = ::BIO_get_mem_data(pem.get(), &text);
        return {text, static_cast<std::size_t>(size)};
    }

    const CertificateAuthority first = authority::make_authority(0);
    const CertificateAuthority second = authority::replace_authority(first, {}, 0);
    const CertificateAuthority third = authority::replace_authority(second, {}, 0);
};

TEST_F(Pinning, accepts_a_server_of_the_pinned_authority_whatever_the_date) {
    EXPECT_EQ(follow_authority(first.certificate, {certify(first)}, {}), first.certificate);
}

TEST_F(Pinning, refuses_agents_strangers_and_nonsense) {
    const auto stranger = authority::make_authority(0);
    const auto& pinned = first.certificate;

    EXPECT_EQ(follow_authority(pinned, {certify(first, HostRole::agent)}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {certify(stranger), stranger.certificate}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {pinned}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {}, {}), "");
    EXPECT_EQ(follow_authority(pinned, {"nonsense"}, {""}), "");
    EXPECT_EQ(follow_authority("", {certify(first), pinned}, {}), "");
}

TEST_F(Pinning, follows_bridges_in_the_greeting_and_in_the_chain) {
    const auto server = certify(third);
    const auto& earlier = second.former->bridge;
    const auto& later = third.former->bridge;

    EXPECT_EQ(follow_authority(first.certificate, {server}, {earlier, later}), later);
    EXPECT_EQ(follow_authority(first.certificate, {server, later}, {earlier}), later);
    EXPECT_EQ(follow_authority(later, {server, third.certificate}, {earlier, later}), later);
    EXPECT_EQ(follow_authority(first.certificate, {server}, {later}), "");
}

TEST_F(Pinning, never_goes_back_to_a_former_authority) {
    const auto& pinned = second.former->bridge;

    EXPECT_EQ(follow_authority(pinned, {certify(first), first.certificate}, {pinned}), "");
}

TEST_F(Pinning, takes_no_certificate_of_a_host_as_a_bridge) {
    const auto key = authority::make_private_key();
    const auto host = certify(first, HostRole::agent, key);
    const auto server = sign_again(certify(second), key);

    EXPECT_EQ(follow_authority(first.certificate, {server}, {host}), "");
    EXPECT_NE(follow_authority(first.certificate, {sign_again(server, first.key)}, {host}), "");
}

}  // namespace
}  // namespace agent::sites
