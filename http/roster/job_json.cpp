#include "http/roster/job_json.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/fleet/jobs/allowed_command.hpp"
#include "http/server/json.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <map>

namespace http {
namespace {

namespace jobs = agent::jobs;

json::object encode_summary(jobs::Number number, const jobs::Job& job) {
    const auto& stored = *job.order;
    auto out = encode_order(number, stored.value);
    std::map<jobs::TurnState, std::size_t> counts;
    for (const auto& host : stored.value.hosts) ++counts[job.state_of(host)];
    auto& by_state = out["Counts"].emplace_object();
    for (const auto& [state, count] : counts) by_state[jobs::word(state)] = count;
    out["CreatedMs"] = stored.created_ms;
    out["EndedMs"] = job.is_running() ? 0 : stored.changed_ms;
    return out;
}

json::object encode_progress(const jobs::ProgressName& name,
                             const jobs::Ledger::Reported& reported) {
    return {{"Name", text(name.name)},
            {"Node", text(name.node)},
            {"State", jobs::word(reported.value.state)},
            {"Percent", reported.value.percent},
            {"Text", text(reported.value.text)},
            {"UpdatedMs", reported.changed_ms}};
}

json::object encode_turn(const jobs::Job& job, const std::string& host) {
    const auto* const stored = job.find_turn(host);
    const auto turn = stored != nullptr ? stored->value : jobs::Turn{.state = job.state_of(host)};
    auto out = fields_json(turn, &agent::Keys::consul, agent::Defaults::written);
    out["Node"] = text(host);
    out["UpdatedMs"] = stored != nullptr ? stored->changed_ms : 0;
    return out;
}

}  // namespace

agent::rights::Resource resource_of(std::string_view kind) {
    return kind == "files" ? agent::rights::Resource::files : agent::rights::Resource::command;
}

json::object encode_order(jobs::Number number, const jobs::Order& order) {
    auto out = fields_json(order, &agent::Keys::consul, agent::Defaults::written);
    out["ID"] = number;
    out["Step"] = order.steps.empty() ? json::string() : text(order.steps[order.step]);
    out["Hosts"] = order.hosts.size();
    return out;
}

json::object encode_jobs(const jobs::Ledger& ledger, const Principal& who) {
    json::array jobs;
    for (const auto& [number, job] : boost::adaptors::reverse(ledger.jobs())) {
        if (job.order && !who.is_hidden(resource_of(job.order->value.kind), job.order->value.name))
            jobs.emplace_back(encode_summary(number, job));
    }
    json::array progress;
    for (const auto& [name, reported] : ledger.progress()) {
        if (!name.name.starts_with(jobs::job_progress) &&
            !who.is_hidden(agent::rights::Resource::session, name.node))
            progress.emplace_back(encode_progress(name, reported));
    }
    return {{"Jobs", std::move(jobs)}, {"Progress", std::move(progress)}};
}

json::object encode_job(const jobs::Ledger& ledger,
                        jobs::Number number,
                        const Principal& who,
                        std::uint64_t since) {
    const auto& job = *ledger.find(number);
    const auto progress_name = std::string(jobs::job_progress) + std::to_string(number);
    json::array turns;
    for (const auto& host : job.order->value.hosts) {
        // A change of the order may change the state of hosts without a turn.
        const auto* const stored = job.find_turn(host);
        if ((stored != nullptr ? stored->stamp : job.order->stamp) <= since) continue;
        if (who.is_hidden(agent::rights::Resource::node, host)) continue;
        auto turn = encode_turn(job, host);
        const auto progress = ledger.progress().find({progress_name, host});
        if (progress != ledger.progress().end() && jobs::is_claimed(job.state_of(host))) {
            turn["Percent"] = progress->second.value.percent;
            turn["Text"] = text(progress->second.value.text);
        }
        turns.emplace_back(std::move(turn));
    }
    auto out = encode_summary(number, job);
    out["Turns"] = std::move(turns);
    return out;
}

json::array encode_commands(const jobs::Ledger& ledger,
                            const Principal& who,
                            const std::function<bool(const std::string& host)>& has_left) {
    std::map<std::pair<std::string, jobs::Params>, json::array> hosts;
    for (const auto& [host, offers] : ledger.offers()) {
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

}  // namespace http
