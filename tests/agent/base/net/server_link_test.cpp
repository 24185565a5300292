#include "agent/base/net/server_link.hpp"

#include "tests/support/certificate.hpp"
#include "tests/support/fake_agent.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <fstream>
#include <list>

namespace agent::net {
namespace {

// Servers that never answer. The system test of jobs has real ones.
class ServerLinkTest : public testing::Test {
protected:
    ServerLinkTest() {
        const tests::Certificate own;
        std::ofstream(folder / "pem") << own.pem;
        std::ofstream(folder / "key") << own.key_pem;
    }
    std::string add_server() {
        auto& server = servers.emplace_back(
            io, boost::asio::ip::tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
        server.async_accept([this](const auto& error, auto) { accepted += error ? 0 : 1; });
        return "127.0.0.1:" + std::to_string(server.local_endpoint().port());
    }
    bool fails(const std::string& method,
               std::vector<std::string> configured,
               bool is_repeatable = false) {
        const coord::TlsOptions certificate{folder / "pem", folder / "key", folder / "pem"};
        ServerLink link(io, {certificate, std::move(configured)});
        HttpRequest request;
        request.method = method;
        request.url = "/v1/roster/jobs";
        request.is_repeatable = is_repeatable;
        return std::holds_alternative<HttpFailure>(coord::run_task(io, link.send(request, {})));
    }

    coord::TemporaryDirectory folder;
    boost::asio::io_context io;
    std::list<boost::asio::ip::tcp::acceptor> servers;
    int accepted = 0;
};

TEST_F(ServerLinkTest, a_read_tries_every_server) {
    EXPECT_TRUE(fails("GET", {add_server(), add_server()}));

    EXPECT_EQ(accepted, 2);
}

TEST_F(ServerLinkTest, a_write_goes_on_to_the_next_server_if_the_first_refuses_the_connection) {
    const std::vector configured{add_server(), add_server()};
    servers.pop_front();

    EXPECT_TRUE(fails("PUT", configured));

    EXPECT_EQ(accepted, 1);
}

TEST_F(ServerLinkTest, a_write_is_sent_twice_only_if_it_is_repeatable) {
    EXPECT_TRUE(fails("PUT", {add_server(), add_server()}));
    EXPECT_EQ(accepted, 1);

    EXPECT_TRUE(fails("PUT", {add_server(), add_server()}, true));
    EXPECT_EQ(accepted, 3);
}

// Answers with its name.
struct NamedServer {
    NamedServer(const std::string& name, bool has_core)
        : fake([this, name, has_core](const auto&, const auto&) {
              const bool is_needed =
                  fake.last_header().find(needs_core_header) != std::string::npos;
              if (has_core || !is_needed) return tests::FakeReply{200, name};
              return tests::FakeReply{503, "", std::string(needs_core_header) + ": 1\r\n"};
          }) {}

    tests::FakeAgent fake;
};

std::string find_answerer(const NamedServer& one, const NamedServer& other, const char* method) {
    boost::asio::io_context io;
    ServerLink link(io, {.urls = {one.fake.address(), other.fake.address()}});
    HttpRequest request;
    request.method = method;
    request.url = "/v1/roster/jobs";
    request.header.emplace_back(needs_core_header, "1");
    const auto answer = coord::run_task(io, link.send(request, {}));
    const auto* const reply = std::get_if<HttpReply>(&answer);
    return reply == nullptr ? "nobody" : reply->body;
}

TEST_F(ServerLinkTest, a_server_without_the_core_answers_only_if_no_other_has_it) {
    const NamedServer lost("lost", false);
    const NamedServer also_lost("lost", false);
    const NamedServer well("well", true);

    for (const auto* method : {"GET", "PUT"}) {
        EXPECT_EQ(find_answerer(lost, well, method), "well") << method;
        EXPECT_EQ(find_answerer(well, lost, method), "well") << method;
        EXPECT_EQ(find_answerer(lost, also_lost, method), "lost") << method;
    }
}

}  // namespace
}  // namespace agent::net
