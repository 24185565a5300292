#include "agent/cluster/authority/address_watch.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

namespace agent::authority {
namespace {

class AddressWatchTest : public testing::Test {
protected:
    using Addresses = std::vector<std::string>;

    // With an empty choice, the address is configured.
    AddressWatch make(const std::string& address) {
        AddressWatchOptions options{
            address, directory.path() / "address", [this] { return addresses; }};
        if (!chosen.empty()) options.choose = [this](const auto&) { return chosen; };
        options.move = [this](const auto& to) { moves.push_back(to); };
        return {io, options};
    }
    std::size_t count_problems(const std::string& address) {
        auto watch = make(address);
        for (int i = 0; i < 3; ++i) watch.look();
        return watch.problems().size();
    }

    boost::asio::io_context io;
    coord::TemporaryDirectory directory;
    net::OwnAddresses addresses{{"10.0.0.5", 24}};
    std::string chosen;
    Addresses moves;
};

TEST_F(AddressWatchTest, a_host_moves_after_two_looks_with_the_same_result) {
    chosen = "10.0.0.5";
    auto watch = make("10.0.0.5");

    for (const auto* choice : {"10.0.0.5", "10.0.0.5", "10.0.0.6", "10.0.0.7", "10.0.0.7"}) {
        chosen = choice;
        watch.look();
    }

    EXPECT_EQ(moves, Addresses{"10.0.0.7"});
}

TEST_F(AddressWatchTest, only_the_first_start_with_a_new_address_moves_registrations) {
    chosen = "10.0.0.5";
    EXPECT_EQ(make("10.0.0.5").moved_from(), "");
    addresses = {{"10.0.0.6", 24}};
    chosen = "10.0.0.6";

    EXPECT_EQ(make("10.0.0.6").moved_from(), "10.0.0.5");

    auto later = make("10.0.0.6");
    later.look();
    EXPECT_EQ(later.moved_from(), "");
    EXPECT_EQ(later.lost(), Addresses{"10.0.0.5"});
}

TEST_F(AddressWatchTest, a_configured_address_is_missed_also_after_a_restart) {
    EXPECT_EQ(count_problems("10.0.0.5"), 0U);
    addresses = {{"192.168.1.5", 24}};

    EXPECT_EQ(count_problems("10.0.0.5"), 1U);
}

TEST_F(AddressWatchTest, an_address_that_it_never_had_may_be_behind_nat) {
    EXPECT_EQ(count_problems("203.0.113.9"), 0U);
    EXPECT_EQ(count_problems("10.0.0.9"), 1U);
}

}  // namespace
}  // namespace agent::authority
