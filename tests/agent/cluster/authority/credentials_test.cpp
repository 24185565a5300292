#include "agent/cluster/authority/credentials.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <stdexcept>

namespace agent::authority {
namespace {

namespace fs = std::filesystem;

struct CredentialsTest : testing::Test {
    CredentialsTest() {
        credentials.role = HostRole::server;
        credentials.address = "10.0.0.1";
        credentials.servers = {"10.0.0.1", "10.0.0.2"};
        credentials.authority = make_authority(1'800'000'000'000);
        credentials.key = make_private_key();
        credentials.certificate = issue(credentials.authority,
                                        make_request(credentials.key),
                                        {"a", HostRole::server, 1, {"10.0.0.1"}},
                                        1'800'000'000'000)
                                      .value();
    }

    const coord::TemporaryDirectory directory;
    const fs::path path = directory / "authority";
    Credentials credentials;
};

TEST_F(CredentialsTest, are_there_at_the_next_start) {
    EXPECT_FALSE(load_credentials(path));

    save_credentials(path, credentials);
    credentials.servers = {"10.0.0.3"};
    credentials.begins_anew = true;
    save_place(path, credentials);
    const auto found = load_credentials(path);

    ASSERT_TRUE(found);
    EXPECT_EQ(found->role, HostRole::server);
    EXPECT_EQ(found->address, "10.0.0.1");
    EXPECT_EQ(found->servers, credentials.servers);
    EXPECT_TRUE(found->begins_anew);
    EXPECT_EQ(found->key, credentials.key);
    EXPECT_EQ(found->certificate, credentials.certificate);
    EXPECT_EQ(found->authority.key, credentials.authority.key);
    EXPECT_EQ(found->authority_name(), credentials.authority_name());
    EXPECT_FALSE(coord::find_fault(coord::TlsRole::server, tls_files(path)));
}

TEST_F(CredentialsTest, know_the_former_authority_until_all_hosts_have_followed_to_the_next) {
    const auto former = key_of(credentials.authority.certificate);
    const auto next = replace_authority(credentials.authority, {"a key"}, 1'800'000'000'000);
    save_credentials(path, credentials);
    save_next_authority(path, next);
    EXPECT_EQ(load_next_authority(path)->key, next.key);
    EXPECT_EQ(key_of(load_credentials(path)->authority.certificate), former);

    save_authority(path, next);
    EXPECT_FALSE(load_next_authority(path));
    EXPECT_EQ(load_credentials(path)->authority.key, next.key);
    EXPECT_EQ(load_credentials(path)->authority.former, next.former);
    EXPECT_EQ(decode_authority(encode(next))->former, next.former);

    auto alone = next;
    alone.former.reset();
    save_authority(path, alone);
    EXPECT_FALSE(load_credentials(path)->authority.former);
}

TEST_F(CredentialsTest, can_be_read_by_nobody_else) {
    save_credentials(path, credentials);

    EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_all);
    for (const auto& file : fs::directory_iterator(path)) {
        EXPECT_EQ(file.status().permissions(), fs::perms::owner_read | fs::perms::owner_write)
            << file;
    }
}

TEST_F(CredentialsTest, of_another_cluster_replace_them_and_the_old_ones_remain) {
    save_credentials(path, credentials);
    const auto before = credentials.authority_name();
    credentials.authority = make_authority(1'800'000'000'000);
    save_credentials(path, credentials);

    EXPECT_EQ(load_credentials(path)->authority_name(), credentials.authority_name());
    EXPECT_EQ(load_credentials(directory / "authority.replaced")->authority_name(), before);
}

TEST_F(CredentialsTest, that_are_damaged_stop_the_agent_with_what_to_do) {
    save_credentials(path, credentials);
    std::ofstream(path / "host.pem") << "nonsense";

    EXPECT_THROW(load_credentials(path), std::runtime_error);
}

}  // namespace
}  // namespace agent::authority
