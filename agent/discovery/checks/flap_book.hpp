#pragma once
// Counts the failures of this host's instances. Decides which ones flap, and how long they stay out.
//
// Fed by:  FlapWatch.
// Thread:  agent. Pure: time is an argument.
// Holds:   an instance flaps from its third failure, until it has been in the answers for `calm`
//          without another one. The count outlasts a deregistration. Each change of a text is a
//          write, so a text stays for `text_lasts` at least.

#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/unreached.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace agent::checks {

class FlapBook {
public:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::size_t flaps_from = 3;  // failures
    static constexpr std::chrono::minutes calm{2};
    static constexpr std::chrono::seconds first_time_out{30};  // Each failure doubles it.
    static constexpr std::chrono::seconds text_lasts{10};
    static constexpr std::size_t series_max = 10'000;  // Further instances are not counted.

    struct Failure {
        std::string id = {};  // of the instance; empty: a check of the node has failed
        std::string service = {};
        std::string why = {};
        std::int64_t registered_ms = 0;
        bool did_serve = true;     // until now
        bool is_end = false;       // It is deregistered for this failure.
        bool is_reported = false;  // Its program has set a TTL check to critical.
        bool is_of_role = false;   // It has only lost its role.
        bool is_crash = false;     // `why` says how the process of its unit or container has ended.
    };

    struct Series {
        Failure last;
        std::size_t count = 0;
        Time first_at;
        Time last_at;
        std::chrono::milliseconds time_out{0};  // the latest one
        Time out_until;
        std::string text;  // empty: it does not flap yet
        Time text_at;
        bool is_text_outdated = false;
    };

    // `time_out_max`: 0 keeps no instance out.
    explicit FlapBook(std::chrono::milliseconds time_out_max) : time_out_max_(time_out_max) {}

    void note(Failure failure, Time now);
    // Renews the texts, and forgets the instances that have become calm.
    void pass_time(Time now);
    [[nodiscard]] const std::map<std::string, Series>& all() const { return series_; }  // by id

private:
    std::chrono::milliseconds time_out_max_;
    std::map<std::string, Series> series_;
};

// Whether an instance of the service can take all clients of `flapping`: it passes, has all its
// tags, all clients reach it, and neither it nor its host flaps.
bool has_stand_in(const catalog::ServiceView& service,
                  const InstanceRecord& flapping,
                  const gate::UnreachedByClient& unreached);

}  // namespace agent::checks
