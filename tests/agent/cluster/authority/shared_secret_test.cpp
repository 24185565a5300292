#include "agent/cluster/authority/shared_secret.hpp"

#include "agent/base/config/settings/cluster.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace agent::authority {
namespace {

struct SharedSecret : testing::Test {
    SharedSecret() { std::ofstream(cluster.secret_file) << secret << "\r\n"; }

    bool admits(const JoinRequest& asked, const std::string& from = "127.0.0.2") {
        return refuse_stranger(cluster, "key", asked).empty() &&
               coord::run_task(io, refuse_place(io, cluster, asked.address, from)).empty();
    }
    [[nodiscard]] JoinRequest proven(const std::string& address, const std::string& key) const {
        JoinRequest request{{}, "s2", "request", 7, address};
        request.proof = prove_request(secret, key, request);
        return request;
    }

    const coord::TemporaryDirectory directory;
    const std::string secret = make_secret() + make_secret();
    const config::ClusterConfig cluster{{"127.0.0.1", "127.0.0.2"}, directory / "secret"};
    boost::asio::io_context io;
};

TEST_F(SharedSecret, must_be_long_and_varied) {
    EXPECT_EQ(read_secret(cluster.secret_file).value, secret);
    for (const auto& weak : {std::string(), secret.substr(0, 31), std::string(64, 'a')}) {
        std::ofstream(cluster.secret_file) << weak;
        EXPECT_FALSE(read_secret(cluster.secret_file).value) << weak;
    }
    EXPECT_FALSE(read_secret(directory / "missing").value);
    EXPECT_FALSE(read_secret("/dev/zero").value);
}

TEST_F(SharedSecret, admits_only_a_listed_server_from_its_own_address) {
    EXPECT_TRUE(admits(proven("127.0.0.2", "key")));
    EXPECT_FALSE(admits(proven("127.0.0.2", "key"), "127.0.0.3"));
    EXPECT_FALSE(admits(proven("127.0.0.3", "key"), "127.0.0.3"));
}

TEST_F(SharedSecret, a_proof_is_good_for_one_server_and_one_request) {
    auto request = proven("127.0.0.2", "key");
    EXPECT_EQ(encode(request).find(secret), std::string::npos);
    request.certificate = "another request";

    EXPECT_FALSE(admits(request));
    EXPECT_FALSE(admits(proven("127.0.0.2", "another key")));
}

}  // namespace
}  // namespace agent::authority
