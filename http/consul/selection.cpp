#include "http/consul/selection.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

namespace http {

bool Selection::has_node_meta(const agent::catalog::NodeView* node) const {
    return std::all_of(read.node_meta.begin(), read.node_meta.end(), [&](const auto& wanted) {
        if (node == nullptr) return false;
        const auto found = node->record.meta.find(wanted.first);
        return found != node->record.meta.end() && found->second == wanted.second;
    });
}

std::vector<const agent::catalog::InstanceView*>
Selection::of(const agent::catalog::ServiceView& view) const {
    auto selected = all_of(view);
    if (principal)
        std::erase_if(selected, [this](const auto* instance) {
            const auto& record = instance->record;
            return principal->is_hidden(record.service(), record.node());
        });
    return selected;
}

std::vector<const agent::catalog::InstanceView*>
Selection::all_of(const agent::catalog::ServiceView& view) const {
    std::vector<const agent::catalog::InstanceView*> selected;
    selected.reserve(view.instances.size());
    for (const auto& choice : agent::catalog::select(view, question)) {
        if (!agent::catalog::is_in(choice.rule) || !has_node_meta(choice.instance->node.get()))
            continue;
        selected.push_back(choice.instance);
    }
    if (!read.near.empty()) {
        std::stable_partition(selected.begin(), selected.end(), [&](const auto* instance) {
            return agent::catalog::is_same_name(instance->record.node(), read.near);
        });
    }
    return selected;
}

Answer list_instances(Api& api, const Request& request, const Selection& wanted, ListForm form) {
    using agent::rights::Resource;
    const auto index = api.catalog.service_index(request.parameter);
    const auto view = api.catalog.find_service(request.parameter);
    if (!view) return {index, reply(request, json::array())};
    // Callers share a list only if nothing in it is hidden from any of them. A view of several
    // spellings is made anew for each request, so its lists are never shared.
    const bool sees_all = !wanted.hides(Resource::service, view->name) &&
                          (!wanted.principal || wanted.principal->sees_all(Resource::node));
    auto name = sees_all ? name_of_query(request, {}) : std::string();
    auto list = api.lists.find(view, name);
    if (!list) {
        auto instances = wanted.of(*view);
        if (!wanted.filter.empty())
            std::erase_if(instances, [&](const auto* instance) {
                return !wanted.filter.matches(encode_instance(*instance, form));
            });
        if (wanted.filter.is_over()) name.clear();
        list = api.lists.make(view, form, instances, name);
    }
    if (request.has("pretty")) return {index, reply(request, json::parse(list->body))};
    Answer answer{index, {}, list->hash};
    answer.response.content_type = "application/json";
    answer.response.shared = {list, &list->body};
    return answer;
}

Response refuse_filter() {
    return plain(400, "The filter takes too long on this much data: simplify it, or ask for less");
}

coord::Task<Response> read(Api& api, const Request& request, const Selection& wanted, Query query) {
    query.evaluate = [&wanted, evaluate = std::move(query.evaluate)] {
        wanted.filter.start();
        auto answer = evaluate();
        if (wanted.filter.is_over()) answer = {answer.index, refuse_filter()};
        return answer;
    };
    return read(api, request, wanted.read, std::move(query));
}

std::variant<Selection, Response>
parse_selection(const Api& api, const Request& request, Filtered what) {
    auto read = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&read)) return std::move(*refusal);
    Selection selection;
    selection.principal = request.principal;
    selection.read = std::move(std::get<ReadOptions>(read));
    if (selection.read.near == "_agent") selection.read.near = api.options.node;
    auto parsed = parse_filter(request.query("filter"), what);
    if (!parsed.error.empty()) return plain(400, std::move(parsed.error));
    selection.filter = std::move(parsed.filter);
    selection.question.tags = request.all("tag");
    std::erase(selection.question.tags, "");
    if (request.has("passing")) {
        const auto flag = parse_flag(request.query("passing"));
        if (!flag) return plain(400, "Invalid value for ?passing");
        if (*flag) selection.question.worst = agent::Health::passing;
    }
    return selection;
}

}  // namespace http
