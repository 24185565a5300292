// Tested by: tests/system/alerts_test.py
// The part of Picture that moves what planned work explains from `wrong` to `on_purpose`.
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/status/overview/excuse.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/service_sum.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

void take_excuse(Line& line, Excuse excuse) {
    line.why = std::move(excuse.why);
    line.until_ms = excuse.end_ms();
    line.is_under_way = true;
}

}  // namespace

bool Picture::is_registered(const std::string& host, const gate::Instance& instance) const {
    const auto service = services_.find(instance.service);
    if (service == services_.end()) return false;
    const auto& instances = service->second.view->instances;
    if (!instances.with_id(host, instance.id).empty()) return true;
    return std::ranges::any_of(instances.held(), [&](const auto& one) {
        return one.record.node() == host && one.record.id() == instance.id;
    });
}

Picture::GoneServices Picture::find_gone() const {
    GoneServices all;
    for (const auto& host : bulletins_.hosts.absent) {
        const auto excuse = find_excuse(host, absences_.find(host.since_ms, now_), now_);
        if (!excuse || hosts_.contains(host.node) || planned_.find_host(host.node) != nullptr)
            continue;
        for (const auto& service : host.services) {
            auto& gone = all[fold_case(service)];
            gone = {0, gone.with_host + 1, *excuse, host.node};
        }
    }
    for (const auto& [instance, host, since] : departures_) {
        // The master's report of an absent host comes first.
        const auto& absent = bulletins_.hosts.absent;
        const bool is_absent =
            !hosts_.contains(host) &&
            std::ranges::find(absent, host, &bulletins::AbsentHost::node) != absent.end();
        const auto excuse =
            excuse_until(since + reboot_lasts_max, now_, "an instance has left a drained host");
        if (is_absent || !excuse || planned_.find_host(host) != nullptr) continue;
        auto& gone = all[fold_case(instance.service)];
        gone = {0, gone.with_host + 1, *excuse, host};
    }
    for (const auto& held : planned_.hosts) {
        for (const auto& permit : held->permits) {
            for (const auto& one : permit.instances) {
                if (planned_.find_instance(held->host, one.service, one.id, now_.day_ms) !=
                        &permit ||
                    is_registered(held->host, one))
                    continue;
                auto& gone = all[fold_case(one.service)];
                gone = {gone.with_permit + 1, gone.with_host, excuse_of(permit), held->host};
            }
        }
    }
    return all;
}

// Returns whether all that the service lacks is out on purpose. If so, the line says why.
bool Picture::excuse_service(Line& line, const GoneServices& all_gone) const {
    if (line.problem == is_flapping) return false;
    const auto service = services_.find(line.name);
    const auto sum = service == services_.end() ? ServiceSum() : service->second.sum;
    // A part's problem with a service may only be the result of having no serving instance.
    if (sum.has_fault || (!line.problem.empty() && sum.serving > 0)) return false;
    const auto wanted = std::max<std::size_t>(line.expected, 1);
    if (sum.all >= wanted) {
        line.why = sum.worst.why;
        line.until_ms = sum.worst.until_ms;
        line.is_under_way = sum.is_under_way;
        return true;
    }
    const auto found = all_gone.find(fold_case(line.name));
    if (found == all_gone.end()) return false;
    const auto& gone = found->second;
    // A service is missed if its last host was stopped.
    if (sum.all + gone.with_permit + (sum.all == 0 ? 0 : gone.with_host) < wanted) return false;
    take_excuse(line, gone.excuse);
    line.host = gone.host;
    return true;
}

// Moves every line that planned work explains out of `wrong`.
void Picture::move_planned(const Reader& reader, Overview& to) const {
    const auto gone = find_gone();
    for (auto& line : std::exchange(to.wrong, {})) {
        const bool is_absent = line.subject == Subject::host && line.level == Level::down &&
                               !hosts_.contains(line.name);
        const auto* reboot = is_absent ? planned_.find_reboot(line.name, now_.day_ms) : nullptr;
        if (reboot != nullptr) {
            take_excuse(line, excuse_of(*reboot));
            line.elsewhere.clear();
        } else if (line.subject != Subject::service || !excuse_service(line, gone)) {
            to.wrong.push_back(std::move(line));
            continue;
        } else if (!line.problem.empty()) {
            continue;  // The service has a line of its own.
        } else if (line.level != Level::down) {
            --(line.level == Level::few ? to.few : to.trouble);
            ++to.off;
            line.level = Level::off;
        }
        if (!sees(reader.sees_host, line.host)) line.host.clear();
        to.on_purpose.push_back(std::move(line));
    }
}

// A fault of another instance must not hide a drain.
void Picture::add_drains(const Reader& reader, Overview& to) const {
    for (const auto& wrong : to.wrong) {
        if (wrong.subject != Subject::service || !wrong.problem.empty()) continue;
        const auto service = services_.find(wrong.name);
        if (service == services_.end() || !service->second.sum.drained) continue;
        auto sum = service->second.sum;
        sum.worst = *sum.drained;
        sum.level = Level::off;
        sum.is_under_way = false;
        if (!sees(reader.sees_host, sum.worst.host)) sum.worst.host.clear();
        to.on_purpose.push_back(service_line(wrong.name, sum));
    }
}

// Adds the planned work that has no line yet: it takes nothing out, or a service is gone for it.
void Picture::add_permits(const Reader& reader, Overview& to) const {
    if (planned_.hosts.empty()) return;
    std::set<std::pair<Subject, std::string>> shown;
    for (const auto& line : to.on_purpose) shown.emplace(line.subject, fold_case(line.name));
    for (const auto& line : to.wrong)
        if (line.subject == Subject::service) shown.emplace(line.subject, fold_case(line.name));
    for (const auto& held : planned_.hosts) {
        for (const auto& permit : held->permits) {
            for (auto& line : lines_of(held->host, permit)) {
                const auto& may =
                    line.subject == Subject::host ? reader.sees_host : reader.sees_service;
                if (!sees(may, line.name) ||
                    !shown.emplace(line.subject, fold_case(line.name)).second)
                    continue;
                line.host = sees(reader.sees_host, held->host) ? held->host : "";
                take_excuse(line, excuse_of(permit));
                to.on_purpose.push_back(std::move(line));
            }
        }
    }
}

std::vector<Line> Picture::lines_of(const std::string& host, const gate::Permit& permit) const {
    std::vector<Line> lines;
    if (!is_planned(permit, now_.day_ms)) return lines;
    if (permit.is_whole_host) lines.emplace_back(host_line(host, "", 0)).level = Level::off;
    for (const auto& one : permit.instances) {
        const auto service = services_.find(one.service);
        const bool is_gone = service == services_.end();
        if (!one.served || (permit.is_whole_host && !is_gone)) continue;
        auto& line = lines.emplace_back(
            service_line(one.service, is_gone ? ServiceSum() : service->second.sum));
        line.level = is_gone ? Level::down : Level::off;
        line.instance = one.id;
    }
    return lines;
}

}  // namespace agent::overview
