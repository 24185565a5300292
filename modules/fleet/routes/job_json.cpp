#include "modules/fleet/routes/job_json.hpp"

#include "agent/base/model/field_json.hpp"
#include "http/server/json.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <map>
#include <utility>

namespace http::fleet {
namespace {

namespace jobs = agent::jobs;

// To its readers, a task that has no permit yet is still waiting.
bool is_at_gate(const jobs::JobEntry& entry, const std::string& host) {
    const auto* const task = entry.find_task(host);
    return task != nullptr && task->value.waits && task->value.state == jobs::TaskState::running;
}

json::object encode_summary(jobs::Number number, const jobs::JobEntry& entry) {
    const auto& stored = *entry.job;
    auto out = encode_job_record(number, stored.value);
    std::map<jobs::TaskState, std::size_t> counts;
    bool has_said_why = false;
    for (const auto& host : stored.value.hosts) {
        const bool waits = is_at_gate(entry, host);
        ++counts[waits ? jobs::TaskState::waiting : entry.state_of(host)];
        if (waits && !entry.find_task(host)->value.why.empty() &&
            !std::exchange(has_said_why, true))
            out["Why"] = text(host + " waits: " + entry.find_task(host)->value.why);
    }
    auto& by_state = out["Counts"].emplace_object();
    for (const auto& [state, count] : counts) by_state[jobs::word(state)] = count;
    out["CreatedMs"] = stored.created_ms;
    out["EndedMs"] = entry.is_running() ? 0 : stored.changed_ms;
    return out;
}

json::object encode_progress(const jobs::ProgressName& name,
                             const jobs::JobIndex::Reported& reported) {
    return {{"Name", text(name.name)},
            {"Node", text(name.node)},
            {"State", jobs::word(reported.value.state)},
            {"Percent", reported.value.percent},
            {"Text", text(reported.value.text)},
            {"UpdatedMs", reported.changed_ms}};
}

json::object encode_task(const jobs::JobEntry& entry, const std::string& host) {
    const auto* const stored = entry.find_task(host);
    const auto task =
        stored != nullptr ? stored->value : jobs::HostTask{.state = entry.state_of(host)};
    auto out = fields_json(task, &agent::Keys::consul, agent::Defaults::written);
    if (is_at_gate(entry, host)) out["State"] = jobs::word(jobs::TaskState::waiting);
    out["Node"] = text(host);
    out["UpdatedMs"] = stored != nullptr ? stored->changed_ms : 0;
    return out;
}

}  // namespace

agent::rights::Resource resource_of(std::string_view kind) {
    return kind == "files" ? agent::rights::Resource::files : agent::rights::Resource::command;
}

json::object encode_job_record(jobs::Number number, const jobs::Job& job) {
    auto out = fields_json(job, &agent::Keys::consul, agent::Defaults::written);
    out["ID"] = number;
    out["Step"] = job.steps.empty() ? json::string() : text(job.steps[job.step]);
    out["Hosts"] = job.hosts.size();
    return out;
}

json::object encode_jobs(const jobs::JobIndex& index, const Principal& who) {
    json::array jobs;
    for (const auto& [number, entry] : boost::adaptors::reverse(index.jobs())) {
        if (entry.job && !who.is_hidden(resource_of(entry.job->value.kind), entry.job->value.name))
            jobs.emplace_back(encode_summary(number, entry));
    }
    json::array progress;
    for (const auto& [name, reported] : index.progress()) {
        if (!name.name.starts_with(jobs::job_progress) &&
            !who.is_hidden(agent::rights::Resource::session, name.node))
            progress.emplace_back(encode_progress(name, reported));
    }
    return {{"Jobs", std::move(jobs)}, {"Progress", std::move(progress)}};
}

json::object encode_job(const jobs::JobIndex& index,
                        jobs::Number number,
                        const Principal& who,
                        std::uint64_t since) {
    const auto& entry = *index.find(number);
    const auto progress_name = std::string(jobs::job_progress) + std::to_string(number);
    json::array tasks;
    for (const auto& host : entry.job->value.hosts) {
        // A change of the job may change the state of hosts without a task.
        const auto* const stored = entry.find_task(host);
        if ((stored != nullptr ? stored->stamp : entry.job->stamp) <= since) continue;
        if (who.is_hidden(agent::rights::Resource::node, host)) continue;
        auto task = encode_task(entry, host);
        const auto progress = index.progress().find({progress_name, host});
        if (progress != index.progress().end() && jobs::is_claimed(entry.state_of(host))) {
            task["Percent"] = progress->second.value.percent;
            task["Text"] = text(progress->second.value.text);
        }
        tasks.emplace_back(std::move(task));
    }
    auto out = encode_summary(number, entry);
    out["Turns"] = std::move(tasks);
    return out;
}

json::array encode_commands(const jobs::JobIndex& index,
                            const Principal& who,
                            const std::function<bool(const std::string& host)>& has_left) {
    std::map<std::pair<std::string, jobs::Params>, json::array> hosts;
    for (const auto& [host, offers] : index.offers()) {
        if (who.is_hidden(agent::rights::Resource::node, host)) continue;
        if (has_left && has_left(host)) continue;
        for (const auto& offer : offers.offers)
            if (offer.kind == jobs::command_kind &&
                !who.is_hidden(resource_of(offer.kind), offer.name))
                hosts[{offer.name, offer.params}].emplace_back(text(host));
    }
    json::array out;
    for (auto& [command, nodes] : hosts)
        out.emplace_back(
            json::object{{"Name", text(command.first)},
                         {"Params", agent::value_json(command.second, &agent::Keys::consul)},
                         {"Nodes", std::move(nodes)}});
    return out;
}

}  // namespace http::fleet
