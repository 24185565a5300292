#include "http/roster/hosts.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/status/overview/conditions.hpp"
#include "agent/status/overview/questions.hpp"
#include "http/roster/overview.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

using agent::overview::Answers;

coord::Task<std::optional<Answers>> ask(StatusApi& api, agent::overview::Question question) {
    std::function<coord::Task<Answers>()> work =
        [&questions = api.parts.questions,
         question = std::move(question)]() -> coord::Task<Answers> {
        co_return co_await questions.ask(question);
    };
    co_return co_await api.agent.run<Answers>(std::move(work), agent_patience);
}

json::object encode(const Api& api, const agent::overview::HostFacts& facts, const Principal& who) {
    auto out = fields_json(facts, &agent::Keys::consul, agent::Defaults::written);
    json::object conditions;
    if (const auto node = api.catalog.find_node(facts.node))
        for (const auto& one :
             filter_problems(agent::overview::problems_of(node->record), reader_of(who)))
            conditions[text(conditions.contains(text(one.name)) ? one.name + " " + one.about
                                                                : one.name)] = text(one.text);
    out["Conditions"] = std::move(conditions);
    return out;
}

Response refuse_others() {
    return plain(403, "Only hosts of the cluster may do this, with their certificates");
}

}  // namespace

std::string name_some_hosts(const std::vector<std::string>& hosts) {
    constexpr std::size_t named_max = 5;
    std::string names;
    for (std::size_t i = 0; i < std::min(hosts.size(), named_max); ++i)
        names += (i == 0 ? "" : ", ") + hosts[i];
    if (hosts.size() <= named_max) return names;
    return names + " and " + std::to_string(hosts.size() - named_max) + " more";
}

std::vector<std::string> find_hosts(const Api& api, const Request& request) {
    std::vector<std::string> hosts;
    for (const auto& [name, node] : api.catalog.nodes()) {
        const bool is_hidden =
            request.principal->is_hidden(agent::rights::Resource::node, node->record.name);
        if (!node->record.external && !is_hidden) hosts.push_back(node->record.name);
    }
    return hosts;
}

coord::Task<Response> get_hosts(StatusApi& api, const Request& request) {
    auto hosts = find_hosts(api, request);
    const auto& wanted = request.parameter;
    if (agent::catalog::is_same_name(wanted, api.options.node)) {
        hosts = {api.options.node};  // Also before it has had the core.
    } else if (!wanted.empty()) {
        const auto node = api.catalog.find_node(wanted);
        const bool is_there =
            node && std::find(hosts.begin(), hosts.end(), node->record.name) != hosts.end();
        if (!is_there) co_return plain(404, "No agent runs on host \"" + wanted + "\" now");
        hosts = {node->record.name};
    }
    agent::overview::Question question{.hosts = std::move(hosts)};
    const auto answers = co_await ask(api, std::move(question));
    if (!answers) co_return refuse_late();
    json::array out;
    for (const auto& facts : answers->facts)
        out.emplace_back(encode(api, facts, *request.principal));
    co_return reply(request, json::object{{"Hosts", std::move(out)}, {"Why", text(answers->why)}});
}

coord::Task<Response> put_question(StatusApi& api, const Request& request) {
    if (request.principal->caller.host.empty()) co_return refuse_others();
    auto question = agent::overview::decode_question(request.body);
    if (!question.value) co_return plain(400, "Malformed question: " + question.error);
    const auto answers = co_await ask(api, std::move(*question.value));
    if (!answers) co_return refuse_late();
    Response response;
    response.content_type = "application/json";
    response.body = agent::overview::encode(*answers);
    co_return response;
}

coord::Task<Response> put_answer(StatusApi& api, const Request& request) {
    const auto host = request.principal->caller.host;
    if (host.empty()) co_return refuse_others();
    auto facts = agent::overview::decode_facts(request.body);
    if (!facts.value) co_return plain(400, "Malformed answer: " + facts.error);
    std::function<coord::Task<bool>()> work = [&questions = api.parts.questions,
                                               host,
                                               id = request.parameter,
                                               facts =
                                                   std::move(*facts.value)]() -> coord::Task<bool> {
        co_return questions.take(id, host, facts);
    };
    const auto is_taken = co_await api.agent.run<bool>(std::move(work), agent_patience);
    if (!is_taken) co_return refuse_late();
    co_return *is_taken ? plain(200, "")
                        : plain(404, "No request is waiting for an answer from this host");
}

}  // namespace http
