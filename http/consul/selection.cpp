#include "http/consul/selection.hpp"

#include "http/server/list_writer.hpp"

namespace http {

bool Selection::has_node_meta(const agent::catalog::NodeView* node) const {
    return std::all_of(read.node_meta.begin(), read.node_meta.end(), [&](const auto& wanted) {
        if (node == nullptr) return false;
        const auto found = node->record.meta.find(wanted.first);
        return found != node->record.meta.end() && found->second == wanted.second;
    });
}

bool Selection::asks_for(const agent::catalog::InstanceView& instance) const {
    return agent::catalog::is_in(agent::catalog::judge(instance, question)) &&
           has_node_meta(instance.node.get());
}

Response refuse_filter() {
    return plain(400, "The filter takes too long on this much data: simplify it, or ask for less");
}

bool Selection::finish(List& list) const {
    if (principal) list.extra = principal->from;
    if (!filter.is_over()) return true;
    const auto refusal = refuse_filter();
    list.sections.clear();
    list.status = refusal.status;
    list.body = std::make_shared<const Body>(refusal.body);
    return false;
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
