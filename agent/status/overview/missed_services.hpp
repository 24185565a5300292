#pragma once
// The services that should be there, and the lines of those that have no instance.
//
// Fed by:  Picture, with the publications of ExpectationStore.
// Read by: Picture; /v1/roster/expected.
// Thread:  the reader's. No clock: the master ends what has lasted too long.
// Holds:   missed services take only a part of each list, the newest first. So thousands of them
//          hide neither the host that took them along, nor the next problem.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "agent/status/overview/overview.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

class MissedServices {
public:
    static constexpr std::size_t wrong_max = 100;
    static constexpr std::size_t notices_max = 10;

    using Records = catalog::ByAnyCase<std::shared_ptr<const expectations::StoredExpectation>>;
    using NameFilter = std::function<bool(std::string_view)>;

    struct Lines {
        std::vector<Line> wrong;
        std::vector<Line> notices;
        std::size_t missed = 0;  // all that are wrong, also those without a line
        std::size_t left_out = 0;
    };

    // Returns whether that may change a line.
    bool apply(const expectations::Expectations& expectations);

    // `is_wanted`: the service has no instance, and the reader may see it.
    [[nodiscard]] Lines list(const NameFilter& is_wanted,
                             const NameFilter& sees_host,
                             std::size_t lines_max = wrong_max) const;
    // The record that counts among those of all spellings: a command's, or else the one with the
    // largest number. An empty record if the service has neither a number nor is missed.
    [[nodiscard]] const expectations::Expectation& find(std::string_view service) const;
    // Those that have a number, or are missed.
    [[nodiscard]] const Records& records() const { return records_; }

private:
    Records records_;
};

// Why a service without instances is missed: "missed: its host was lost".
std::string explain_missed(const expectations::Expectation& record);

}  // namespace agent::overview
