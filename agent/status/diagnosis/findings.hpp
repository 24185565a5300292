#pragma once
// Turns ill instances, lost hosts and the reports of witnesses into findings.
//
// Fed by:  Investigation, on the master.
// Thread:  agent; it has no clock.
// Holds:   a case waits up to three seconds for its witnesses before it becomes a finding. A
//          finding keeps its id and its start, also when the master changes. Many alike are one.

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/status/diagnosis/diagnosis.hpp"
#include "agent/status/diagnosis/ill_list.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace agent::diagnosis {

using Reports = std::map<std::string, std::shared_ptr<const Report>, std::less<>>;  // by node

struct Inquiry {
    const IllList& ill;
    const Reports& reports;
    const bulletins::HostsBulletin& hosts;
    std::int64_t now_ms = 0;  // since 1970
    std::chrono::steady_clock::time_point now = {};
    std::span<const bulletins::CoreServer> servers = {};
};

class Findings {
public:
    static constexpr std::chrono::seconds patience{3};  // for the witnesses
    static constexpr std::size_t alike_max = 5;         // more of one service and kind are one

    // Takes what an earlier master has published.
    void restore(std::vector<bulletins::Finding> findings);

    const std::vector<bulletins::Finding>& conclude(const Inquiry& inquiry);

    [[nodiscard]] const std::vector<bulletins::Finding>& all() const { return findings_; }
    // Whether a case waits for its witnesses.
    [[nodiscard]] bool is_waiting() const { return is_waiting_; }

private:
    struct Case {
        std::chrono::steady_clock::time_point begun;
        std::size_t witnesses = 0;
    };

    void conclude_instance(const Inquiry& inquiry,
                           const Patient& patient,
                           const Illness& illness,
                           std::vector<bulletins::Finding>& to);
    void conclude_lost(const Inquiry& inquiry,
                       const bulletins::AbsentHost& host,
                       std::vector<bulletins::Finding>& to);
    // Whether the case has had its time, or all its witnesses.
    bool is_ready(const Inquiry& inquiry, const Patient& patient, std::size_t heard);
    [[nodiscard]] const bulletins::Finding* find(const std::string& id) const;

    std::map<Patient, Case> cases_;
    std::vector<bulletins::Finding> findings_;
    bool is_waiting_ = false;
};

// Replaces many findings of one service and kind by one.
std::vector<bulletins::Finding> summarize(std::vector<bulletins::Finding> findings);

// Whether this host is cut off itself: it reaches no port that others reach.
bool is_cut_off(const std::string& node, const Reports& reports);

}  // namespace agent::diagnosis
