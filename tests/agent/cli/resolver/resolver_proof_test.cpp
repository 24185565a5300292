#include "agent/cli/resolver/resolver_proof.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <thread>

namespace {

namespace asio = boost::asio;

// Answers 10.0.0.1 for "own.x", and each other name with a response code.
class FakeServer {
public:
    explicit FakeServer(char rcode) : rcode_(rcode), thread_([this] { serve(); }) {}
    ~FakeServer() {
        asio::ip::udp::socket last(io_, asio::ip::udp::v4());
        last.send_to(asio::buffer("", 0), socket_.local_endpoint());
        thread_.join();
    }
    FakeServer(const FakeServer&) = delete;
    FakeServer& operator=(const FakeServer&) = delete;

    [[nodiscard]] agent::cli::AgentProof proof(std::vector<std::string> search = {}) const {
        return {{"127.0.0.1", socket_.local_endpoint().port()}, "own.x", std::move(search)};
    }
    [[nodiscard]] agent::cli::AgentProof instead_of(const FakeServer& present) const {
        auto made = proof();
        made.present = {present.proof().server};
        return made;
    }

private:
    void serve() {
        for (std::array<char, 512> buffer{};;) {
            asio::ip::udp::endpoint from;
            const auto size = socket_.receive_from(asio::buffer(buffer), from);
            if (size == 0) return;
            std::string reply(buffer.data(), size);
            const bool is_own = reply.find("\3own\1x") != std::string::npos;
            const bool is_known = reply.find("\4corp") != std::string::npos;
            const bool asks_a = reply[size - 3] == 1;
            reply[2] = '\x81';
            reply[3] = is_own || is_known ? '\0' : rcode_;
            reply[7] = is_own && asks_a ? '\1' : '\0';
            if (is_own && asks_a)
                reply += std::string("\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x0a\0\0\1", 16);
            socket_.send_to(asio::buffer(reply), from);
        }
    }

    asio::io_context io_;
    asio::ip::udp::socket socket_{io_, {asio::ip::address_v4::loopback(), 0}};
    char rcode_;
    std::thread thread_;
};

TEST(ResolverProof, an_agent_that_answers_for_others_too_is_well) {
    EXPECT_FALSE(agent::cli::prove_agent(FakeServer('\0').proof()).failed());
    EXPECT_FALSE(agent::cli::prove_agent(FakeServer('\3').proof()).failed())
        << "the name may be missing";
}

TEST(ResolverProof, an_agent_that_does_not_forward_is_told_apart_from_one_without_servers) {
    const FakeServer refusing('\5');
    const FakeServer failing('\2');
    const FakeServer present('\0');

    EXPECT_NE(
        agent::cli::prove_agent(refusing.instead_of(present)).why().find("dns.forward has changed"),
        std::string::npos);
    EXPECT_NE(agent::cli::prove_agent(failing.instead_of(present))
                  .why()
                  .find("check dns.forward.servers"),
              std::string::npos);
    EXPECT_FALSE(agent::cli::prove_agent(failing.proof({"lan", "corp"})).failed())
        << "a network of its own has no example.com";
}

TEST(ResolverProof, the_agent_need_not_find_names_that_the_host_does_not_find_now) {
    const FakeServer failing('\2');

    EXPECT_FALSE(agent::cli::prove_agent(failing.instead_of(FakeServer('\2'))).failed());
    EXPECT_FALSE(agent::cli::prove_agent(failing.instead_of(FakeServer('\5'))).failed());
    EXPECT_FALSE(agent::cli::prove_agent(FakeServer('\5').proof()).failed()) << "no server at all";
}

TEST(ResolverProof, an_agent_that_is_silent_or_another_is_told) {
    const FakeServer other('\3');
    auto proof = other.proof();
    proof.node_name = "host1.node.x";

    EXPECT_NE(agent::cli::prove_agent(proof).why().find("does not answer for its own node"),
              std::string::npos);
    EXPECT_NE(
        agent::cli::prove_agent({{"127.0.0.1", 1}, "own.x", {}}).why().find("no agent answers"),
        std::string::npos);
}

TEST(ResolverProof, the_host_is_asked_by_a_new_process) {
    EXPECT_EQ(agent::cli::ask_host_anew("127.0.0.1").addresses,
              std::vector<std::string>{"127.0.0.1"});
    EXPECT_FALSE(agent::cli::prove_host("127.0.0.1", std::chrono::seconds(0)).failed());
}

}  // namespace
