#pragma once
// The fixture for tests of shares: a core, and a session for each worker.

#include "modules/fleet/shares/membership.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>

namespace agent::shares {

class WithCore : public testing::Test {
protected:
    [[nodiscard]] coord::ClientOptions options() const {
        return {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}};
    }
    coord::Client& connect() {
        auto& client = clients.emplace_back(io, options());
        client.start();
        return client;
    }
    template <class T>
    T run(coord::Task<T> task) {
        return coord::run_task(io, std::move(task));
    }
    Membership& join(std::uint32_t parts, std::uint32_t capacity = default_capacity) {
        auto& member =
            members.emplace_back(connect(), JoinRequest{"index", parts, capacity}, false);
        EXPECT_FALSE(run(member.join()));
        return member;
    }
    static Parts parts_of(const Assignment& assignment) {
        Parts parts;
        for (const auto& [part, fence] : assignment.fences) parts.insert(part);
        return parts;
    }
    Parts step(Membership& member, Work work = {}) {
        return parts_of(run(member.step(std::move(work))).value());
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    std::list<coord::Client> clients;
    std::list<Membership> members;
};

}  // namespace agent::shares
