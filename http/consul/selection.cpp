#include "http/consul/selection.hpp"

#include "http/server/list_cache.hpp"
#include "http/server/proxy.hpp"

namespace http {
namespace {

constexpr auto secrets_resource = agent::rights::Resource::node;
constexpr auto secrets_access = agent::rights::Access::write;

bool is_restricted(const Principal& who) {
    return who.from->access_control() == agent::config::AccessControl::on;
}

}  // namespace

bool Selection::has_node_meta(const agent::catalog::NodeView* node) const {
    return std::all_of(read.node_meta.begin(), read.node_meta.end(), [&](const auto& wanted) {
        if (node == nullptr) return false;
        const auto found = node->record.meta.find(wanted.first);
        return found != node->record.meta.end() && found->second == wanted.second;
    });
}

bool Selection::asks_for(const agent::catalog::InstanceView& instance) const {
    return agent::verdict::is_in(agent::verdict::judge(instance, question)) &&
           has_node_meta(instance.node.get());
}

std::string Selection::name_secrets() const {
    if (!writer) return {};
    if (!is_restricted(*writer) || writer->rules->covers(secrets_resource, "", secrets_access))
        return " with secrets";
    return " with the secrets of " + name_rights(*writer) + writer->describe();
}

bool Selection::shows_secrets(const ListItem& item) const {
    const bool is_node = item.node != nullptr;
    if (!writer || !(is_node ? item.node->record.external : item.instance->record.external()))
        return false;
    const auto node =
        is_node ? std::string_view(item.node->record.name) : item.instance->record.node();
    return !is_restricted(*writer) || writer->rules->find(secrets_resource, node) >= secrets_access;
}

coord::Task<void> admit_writer(Api& api, const Request& request, Selection& selection) {
    auto who = request.principal;
    if (who->token.empty() && is_passed_as_host(request)) co_return;  // Any user there may ask.
    if (who->token.empty() && is_restricted(*who)) who = co_await api.gate.complete(who);
    if (is_restricted(*who) && !who->rules->has(secrets_resource, secrets_access)) co_return;
    selection.writer = std::move(who);
    selection.read.has_secrets = true;
}

Response refuse_filter() {
    return plain(400, "The filter takes too long on this much data: simplify it, or ask for less");
}

bool Selection::finish(List& list) const {
    if (const auto& who = principal ? principal : writer) list.extra = who->from;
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
