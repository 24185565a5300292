#pragma once
// Follows the records of expected services, and writes the numbers of `roster expect`.
//
// Fed by:  the znodes below /roster/expected; http, with numbers.
// Read by: Picture and ServiceKeeper, through publications.
// Thread:  agent.
// Holds:   an agent that follows only a part of the catalog follows no record. A malformed record
//          counts as an empty one, so that it is written again.
// Fails:   set() returns the core's error.

#include "agent/base/model/problem.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/mirror.hpp"
#include "coord/recipe/note.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace agent::expectations {

inline constexpr std::size_t records_max = 200'000;  // as many as services

class ExpectationStore {
public:
    using Records = coord::Mirror<StoredExpectation>::Entries;

    ExpectationStore(coord::Client& client, bool follows_all);

    // Call it before start(). The first publication comes after everything has been read.
    void subscribe(std::function<void(const std::shared_ptr<const Expectations>&)> subscriber);
    void start();
    void stop() { cache_.stop(); }
    [[nodiscard]] Problems problems() const;

    // Writes what with_command() returns. Returns false if that refuses it.
    coord::Task<coord::Result<bool>>
    set(std::string service, std::optional<std::uint16_t> number, std::string by, coord::Note note);
    // Asks the core if this agent follows no records. Returns an empty record if that fails.
    coord::Task<Expectation> read(std::string service);
    // Waits until everything that is committed now has been published, or for a second.
    coord::Task<void> catch_up();

    [[nodiscard]] const Records& records() const { return mirror_.entries(); }
    [[nodiscard]] std::shared_ptr<const StoredExpectation> find(std::string_view service) const {
        return mirror_.find(service);
    }
    [[nodiscard]] bool is_synced() const { return cache_.synced(); }

private:
    coord::Client& client_;
    const bool follows_all_;
    coord::MetricSet unreported_;
    coord::SkippedZnodes skipped_{"agent.expectations", unreported_, "", ""};
    coord::Mirror<StoredExpectation> mirror_;
    coord::TreeCache cache_;
};

}  // namespace agent::expectations
