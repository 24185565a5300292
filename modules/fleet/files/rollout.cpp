#include "modules/fleet/files/rollout.hpp"

#include "agent/base/model/field_json.hpp"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

namespace agent::files {
namespace {

using jobs::TaskState;
using HostTasks = std::map<std::string, jobs::HostTask>;

constexpr std::size_t withdrawn_max = 20;
constexpr std::size_t ignored_bytes_max = 200;  // fits into a parameter of a job

bool contains(const std::vector<Label>& labels, const Label& label) {
    return std::find(labels.begin(), labels.end(), label) != labels.end();
}

bool is_activated(const Push& push) { return push.outcome == Outcome::activated; }

void forget_oldest(std::vector<Push>& pushes) {
    const auto activated = std::count_if(pushes.begin(), pushes.end(), is_activated);
    const bool spares = std::cmp_less_equal(activated, activated_pushes_min);
    pushes.erase(spares ? std::find_if_not(pushes.begin(), pushes.end(), is_activated)
                        : pushes.begin());
}

bool is_needed(const History& history, const Decision& decision, const Label& label) {
    const auto has_it = [&](const auto& one) { return one.label == label; };
    return decision.common == label ||
           std::any_of(decision.groups.begin(), decision.groups.end(), has_it) ||
           std::any_of(history.pushes.begin(), history.pushes.end(), has_it);
}

// "host3: nginx refuses it; and 2 more hosts"
std::string name_failures(const HostTasks& tasks) {
    std::string first;
    std::size_t count = 0;
    for (const auto& [host, task] : tasks) {
        const bool has_failed = task.state == TaskState::failed || task.state == TaskState::refused;
        if (has_failed && count++ == 0) first = host + ": " + task.why;
    }
    if (count < 2) return first;
    return std::to_string(count) + " hosts, such as " + first;
}

// A host that fell silent after its vote is like one that is away: it takes the version later.
// If all fell silent, the version may be the cause.
bool has_reached_all(const jobs::Job& job, const HostTasks& tasks) {
    if (job.state == jobs::JobState::done) return true;
    const auto has_had_task = [&](const auto& host) {
        const auto task = tasks.find(host);
        if (task == tasks.end() || task->second.step != activate_step) return false;
        const auto state = task->second.state;
        return state == TaskState::done || state == TaskState::lost || state == TaskState::unknown;
    };
    const auto is_done = [](const auto& task) { return task.second.state == TaskState::done; };
    return job.state == jobs::JobState::failed &&
           std::any_of(tasks.begin(), tasks.end(), is_done) &&
           std::all_of(job.hosts.begin(), job.hosts.end(), has_had_task);
}

void decide_for_some(Decision& decision, const Label& label, const jobs::Job& job) {
    auto hosts = job.hosts;
    hosts.insert(hosts.end(), job.away.begin(), job.away.end());
    std::sort(hosts.begin(), hosts.end());
    for (auto& group : decision.groups) {
        std::erase_if(group.hosts, [&](const auto& host) {
            return std::binary_search(hosts.begin(), hosts.end(), host);
        });
    }
    std::erase_if(decision.groups, [](const auto& group) { return group.hosts.empty(); });
    if (label != decision.common) decision.groups.push_back({label, std::move(hosts)});
}

}  // namespace

const Label& decided_for(const Decision& decision, const std::string& host) {
    for (const auto& group : decision.groups) {
        if (std::binary_search(group.hosts.begin(), group.hosts.end(), host)) return group.label;
    }
    return decision.common;
}

// While nothing is decided, a host keeps what it has: that may be from an earlier cluster.
bool is_allowed(const Decision& decision, const std::string& host, const Label& label) {
    const auto& decided = decided_for(decision, host);
    return label == decided || label == decision.rolling ||
           (decided.number == 0 && !contains(decision.withdrawn, label));
}

bool may_activate(const Decision& decision, const std::string& host, const Label& label) {
    return label == decision.rolling || label == decided_for(decision, host);
}

CatchUp plan_catch_up(const Decision& decision,
                      const std::string& host,
                      const std::optional<InstalledVersion>& installed,
                      bool is_returning) {
    const auto& decided = decided_for(decision, host);
    if (!installed) return {.must_wait = is_returning && decided.number != 0};
    // All hosts leave a withdrawn version at once. If they all waited, no host would serve.
    if (!is_allowed(decision, host, installed->label))
        return {decided, is_returning || !contains(decision.withdrawn, installed->label)};
    if (!installed->is_approved) return {installed->label, is_returning && decided.number != 0};
    if (!installed->is_complete && installed->label == decided) return {decided};
    return {};
}

std::string name_ignored(const Files& files, const std::vector<const jobs::Offer*>& offers) {
    std::set<std::string_view> entries;
    for (const auto* offer : offers) {
        if (offer->params.empty()) return {};
        for (const auto& entry : offer->params) entries.insert(entry.first);
    }
    std::string text;
    std::size_t more = 0;
    for (const auto& file : files) {
        const auto& name = file.first;
        const auto takes_it = [&](auto entry) { return is_within(name, entry); };
        if (std::any_of(entries.begin(), entries.end(), takes_it)) continue;
        if (text.empty())
            text = valid_utf8(name, ignored_bytes_max);
        else if (more == 0 && text.size() + name.size() < ignored_bytes_max)
            text += ", " + name;
        else
            ++more;
    }
    return more == 0 ? text : text + " and " + std::to_string(more) + " more";
}

Label label_for(const History& history, const std::string& digest) {
    const auto same = std::find_if(history.kept.begin(), history.kept.end(), [&](const auto& one) {
        return one.digest == digest;
    });
    return same == history.kept.end() ? Label{history.last_number + 1, digest} : *same;
}

std::optional<Label> find_earlier(const History& history) {
    const auto& pushes = history.pushes;
    const auto last = std::find_if(pushes.rbegin(), pushes.rend(), is_activated);
    const auto earlier = std::find_if(last, pushes.rend(), [&](const auto& push) {
        return is_activated(push) && push.label != last->label;
    });
    return earlier == pushes.rend() ? std::nullopt : std::optional(earlier->label);
}

std::vector<Label> add_push(History& history, const Decision& decision, Push push) {
    push.serial = history.pushes.empty() ? 1 : history.pushes.back().serial + 1;
    history.last_number = std::max(history.last_number, push.label.number);
    if (!contains(history.kept, push.label)) history.kept.push_back(push.label);
    while (history.pushes.size() >= pushes_max) forget_oldest(history.pushes);
    history.pushes.push_back(std::move(push));
    std::vector<Label> unneeded;
    for (auto& label : std::exchange(history.kept, {}))
        (is_needed(history, decision, label) ? history.kept : unneeded).push_back(std::move(label));
    return unneeded;
}

jobs::Job
make_job(const std::string& set, const History& history, Decision decision, bool overwrites) {
    const auto& push = history.pushes.back();
    decision.rolling = push.label;
    jobs::Job job{.kind = job_kind,
                  .name = set,
                  .params = {{version_param, std::to_string(push.label.number)},
                             {digest_param, push.label.digest},
                             {push_param, std::to_string(push.serial)}},
                  .steps = {stage_step, activate_step},
                  .decision = {{decision_path(set), encode(decision)}},
                  .by = push.by};
    if (overwrites) job.params[overwrite_param] = "true";
    return job;
}

std::optional<Label> label_in(const jobs::Params& params) {
    const auto version = params.find(version_param);
    const auto digest = params.find(digest_param);
    if (version == params.end() || digest == params.end()) return std::nullopt;
    Label label{0, digest->second};
    const auto& text = version->second;
    std::from_chars(text.data(), text.data() + text.size(), label.number);
    return label.number == 0 ? std::nullopt : std::optional(label);
}

void conclude(History& history, Decision& decision, const jobs::Job& job, const HostTasks& tasks) {
    auto& push = history.pushes.back();
    const bool has_rolled = std::exchange(decision.rolling, {}).has_value();
    if (has_rolled) std::erase(decision.withdrawn, push.label);
    if (has_rolled && has_reached_all(job, tasks)) {
        push.outcome = Outcome::activated;
        if (push.on.empty())
            decision = {push.label};
        else
            decide_for_some(decision, push.label, job);
        return;
    }
    push.outcome = has_rolled ? Outcome::withdrawn : Outcome::refused;
    push.why = name_failures(tasks);
    if (push.why.empty())
        push.why = job.cancelled_by.empty() ? job.why : "cancelled by " + job.cancelled_by;
    if (has_rolled) decision.withdrawn.push_back(push.label);
    if (decision.withdrawn.size() > withdrawn_max)
        decision.withdrawn.erase(decision.withdrawn.begin());
}

}  // namespace agent::files
