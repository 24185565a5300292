#include "agent/discovery/gate/rule.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/verdict/weights.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace agent::gate {
namespace {

using Place = std::pair<std::string_view, std::string_view>;  // a host, and an id on it

// An instance under the permit of another holder.
struct Taken {
    std::string_view host;
    const Permit* permit = nullptr;
    const Instance* instance = nullptr;
};

// The holder of a drain names its host itself.
std::string describe_holder(const Taken& taken) {
    const auto work = describe(*taken.permit);
    return taken.permit->work == Work::drain ? work : work + " on " + std::string(taken.host);
}

// One service that the request has instances of.
struct Concerned {
    std::string name;
    std::set<std::string_view> ids = {};
    bool loses_one = false;  // that serves
    std::vector<Taken> taken = {};
};

// The instances of a service that are not in the request.
struct Rest {
    std::size_t staying = 0;
    std::size_t settling = 0;
    bool has_any = false;
    bool has_other_host = false;
    std::set<const Permit*> holders = {};  // of instances that serve, or did
    std::string first_holder = {};
    std::map<std::string, std::size_t> left_on = {};  // staying or settling, by host
};

// The instances of a service that remain for the clients of one host.
struct ClientView {
    std::size_t left = 0;
    bool misses_this_host = false;      // that of the request
    const Unreached* newest = nullptr;  // of the reports that lower `left`
};

ClientView view_rest(const std::vector<Unreached>& reports,
                     const std::string& host,
                     const std::string& service,
                     const Rest& rest) {
    ClientView view{rest.staying + rest.settling};
    std::set<std::string_view> counted;
    for (const auto& report : reports) {
        if (!report.is_about(service) || !counted.insert(report.host).second) continue;
        view.misses_this_host = view.misses_this_host || report.host == host;
        const auto there = rest.left_on.find(report.host);
        if (there == rest.left_on.end()) continue;
        view.left -= there->second;
        if (view.newest == nullptr || report.since_ms > view.newest->since_ms)
            view.newest = &report;
    }
    return view;
}

// A job without a batch may be a backup that takes hours. Only what it really takes out counts.
bool reserves(const Permit& permit) {
    return permit.work != Work::job || permit.batch != 0 || permit.reboots;
}

std::set<Place> list_reserved(const Concerned& service) {
    std::set<Place> places;
    for (const auto& taken : service.taken)
        if (reserves(*taken.permit)) places.emplace(taken.host, taken.instance->id);
    return places;
}

class Judgement {
public:
    Judgement(const std::string& host, const Permit& wanted, const Situation& situation)
        : host_(host), wanted_(wanted), situation_(situation) {
        for (const auto& instance : wanted.instances) {
            auto& one =
                services_.try_emplace(fold_case(instance.service), Concerned{instance.service})
                    .first->second;
            one.ids.insert(instance.id);
            one.loses_one = one.loses_one || instance.served;
        }
        for (const auto& held : situation.held)
            for (const auto& permit : held->permits) add(permit.host(held->host), permit);
    }

    [[nodiscard]] Verdict verdict() const {
        Verdict warning;
        for (const auto& [folded, service] : services_) {
            const bool loses_one = service.loses_one && !takes_only_reserve(service);
            auto verdict = loses_one ? judge_service(service) : Verdict();
            if (!verdict.why.empty()) verdict.service = service.name;
            if (!verdict.may_go()) return verdict;
            if (warning.why.empty()) warning = std::move(verdict);
        }
        // Only a person can move a role first. Other work would wait for ever.
        if (wanted_.work != Work::drain) return warning;
        for (const auto& [folded, service] : services_) {
            const auto role = find_lost_role(service);
            if (role.empty()) continue;
            auto why = service.name + " would have no serving instance with the tag " + role;
            if (!warning.why.empty()) why += ", and " + warning.why;
            return {Answer::wait, std::move(why), service.name};
        }
        return warning;
    }

private:
    void add(std::string_view host, const Permit& permit) {
        if (!permit.is_valid(situation_.now_ms)) return;
        if (host == host_ && permit.holder == wanted_.holder) return;
        if (permit.is_whole_host && reserves(permit)) whole_hosts_.insert(host);
        for (const auto& instance : permit.instances)
            if (const auto found = services_.find(fold_case(instance.service));
                found != services_.end())
                found->second.taken.push_back({host, &permit, &instance});
    }

    [[nodiscard]] Rest count_rest(const Concerned& service) const {
        Rest rest;
        const auto is_other = [&](const Place& place) {
            rest.has_other_host = rest.has_other_host || place.first != host_;
            const bool is_wanted = place.first == host_ && service.ids.contains(place.second);
            rest.has_any = rest.has_any || !is_wanted;
            return !is_wanted;
        };
        const auto out = list_reserved(service);
        std::set<Place> serving;
        const auto view = situation_.find_service(service.name);
        const verdict::Capacity capacity(catalog::instances_of(view.get()));
        for (const auto& instance : catalog::instances_of(view.get())) {
            const Place place{instance.record.node(), instance.record.id()};
            if (out.contains(place) && capacity.has(instance)) serving.insert(place);
            if (!is_other(place) || !capacity.has(instance) || out.contains(place) ||
                out.contains({place.first, ""}) || whole_hosts_.contains(place.first))
                continue;
            const auto age = age_at(instance.changed_at, situation_.steady);
            ++(age < situation_.settling ? rest.settling : rest.staying);
            if (!situation_.unreached.empty()) ++rest.left_on[std::string(place.first)];
        }
        // An instance may be deregistered while it restarts.
        for (const auto& taken : service.taken) {
            const Place place{taken.host, taken.instance->id};
            if (!place.second.empty() || place.first != host_) is_other(place);
            const bool counts = taken.instance->served || serving.contains(place);
            if (!counts || !reserves(*taken.permit)) continue;
            if (rest.holders.empty()) rest.first_holder = describe_holder(taken);
            rest.holders.insert(taken.permit);
        }
        return rest;
    }

    [[nodiscard]] bool fits_batch(const Rest& rest) const {
        const auto allows = [&rest](const Permit* permit) {
            return permit->batch == 0 || permit->batch > rest.holders.size();
        };
        return allows(&wanted_) || std::any_of(rest.holders.begin(), rest.holders.end(), allows);
    }

    // Whether a split gives no clients to the instances of the request that are healthy.
    [[nodiscard]] bool takes_only_reserve(const Concerned& service) const {
        const auto view = situation_.find_service(service.name);
        const auto& instances = catalog::instances_of(view.get());
        const verdict::Capacity capacity(instances);
        bool takes_reserve = false;
        for (const auto& instance : instances.on_node(host_)) {
            if (!service.ids.contains(instance.record.id())) continue;
            if (capacity.has(instance)) return false;
            takes_reserve = takes_reserve || capacity.is_in_reserve(instance);
        }
        return takes_reserve;
    }

    // Leaves out a group that a split keeps in reserve, as far as the expected number includes it.
    [[nodiscard]] std::size_t count_expected(const Concerned& service) const {
        const auto expected = situation_.find_expected(service.name);
        const auto view = situation_.find_service(service.name);
        if (expected == 0 || !view) return expected;
        const verdict::Capacity capacity(view->instances);
        const auto reserve = static_cast<std::size_t>(std::ranges::count_if(
            view->instances, [&](const auto& one) { return capacity.is_in_reserve(one); }));
        return std::min(expected, std::max(expected, view->instances.size()) - reserve);
    }

    [[nodiscard]] Verdict judge_service(const Concerned& service) const {
        const auto expected = count_expected(service);
        const auto rest = count_rest(service);
        if (!rest.has_any && service.ids.size() <= 1 && expected <= 1) return {};
        const auto needed = count_needed(expected);
        const auto left = rest.staying + rest.settling;
        const auto beside = rest.holders.empty() ? "" : ", in addition to " + rest.first_holder;
        if (left < needed) {
            const auto why = left == 0
                                 ? service.name + " would have no serving instance left"
                                 : service.name + " would have " + std::to_string(left) + " of " +
                                       std::to_string(expected) + " expected instances left";
            const bool cannot_be_spared =
                wanted_.is_whole_host && !rest.has_other_host && expected <= service.ids.size();
            return {cannot_be_spared ? Answer::go : Answer::wait, why + beside};
        }
        if (!fits_batch(rest))
            return {Answer::wait,
                    service.name +
                        " would have more instances out of service than the batch allows" + beside};
        if (rest.staying < needed)
            return {Answer::wait,
                    "another instance of " + service.name + " has only just begun to serve"};
        return judge_reach(service.name, rest, needed);
    }

    // Clients that cannot reach the instances of the request lose nothing. So an unreachable instance
    // may be restarted, and a host that is cut off from all instances holds up no work.
    [[nodiscard]] Verdict
    judge_reach(const std::string& service, const Rest& rest, std::size_t needed) const {
        Verdict verdict;
        std::size_t losers = 0;
        for (const auto& [client, reports] : situation_.unreached) {
            const auto view = view_rest(reports, host_, service, rest);
            if (view.left >= needed || (wanted_.reboots && client == host_)) continue;
            // A report does not say which of this host's instances it means. That is worth a warning.
            if (view.misses_this_host && !rest.left_on.contains(host_)) continue;
            if (verdict.why.empty() || !view.misses_this_host)
                verdict.why = client + " cannot reach " + service + " on " + view.newest->host +
                              ", and would have " +
                              (view.left == 0 ? "no instance" : "too few instances") + " left";
            if (view.misses_this_host) continue;
            const std::chrono::milliseconds age(situation_.now_ms - view.newest->since_ms);
            if (++losers > 1 || wanted_.work == Work::drain || age < lone_client_blocks)
                return {Answer::wait, std::move(verdict.why)};
        }
        return verdict;
    }

    // Returns a tag that a check gives to an instance of the request, and that no other serving one has.
    [[nodiscard]] std::string find_lost_role(const Concerned& service) const {
        const auto view = situation_.find_service(service.name);
        const auto& instances = catalog::instances_of(view.get());
        const auto is_wanted = [&](const auto& instance) {
            return instance.record.node() == host_ && service.ids.contains(instance.record.id());
        };
        const auto out = list_reserved(service);
        const auto stays = [&](const auto& instance) {
            const Place place{instance.record.node(), instance.record.id()};
            return !is_wanted(instance) && instance.counts_as_capacity() && !out.contains(place) &&
                   !whole_hosts_.contains(place.first);
        };
        for (const auto& instance : instances) {
            if (!is_wanted(instance) || !instance.counts_as_capacity()) continue;
            for (const auto& [check, status] : instance.record.checks()) {
                const std::string tag(check.tag);
                const auto keeps_it = [&](const auto& other) {
                    return stays(other) && catalog::has_tag(other, tag);
                };
                if (!tag.empty() && catalog::has_tag(instance, tag) &&
                    std::none_of(instances.begin(), instances.end(), keeps_it))
                    return tag;
            }
        }
        return {};
    }

    const std::string& host_;
    const Permit& wanted_;
    const Situation& situation_;
    std::map<std::string, Concerned> services_;  // by name, in lower case
    std::set<std::string_view> whole_hosts_;     // under the permits of others
};

}  // namespace

std::size_t count_needed(std::size_t expected) {
    return std::max<std::size_t>(1, (expected + 1) / 2);
}

Verdict judge(const std::string& host, const Permit& wanted, const Situation& situation) {
    return Judgement(host, wanted, situation).verdict();
}

}  // namespace agent::gate
