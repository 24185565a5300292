#include "http/consul/lists.hpp"

#include "agent/base/model/record_json.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/lookup_times.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "http/consul/weighed_entries.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"
#include "http/server/list_cache.hpp"
#include "http/server/site_scope.hpp"
#include "http/server/workers.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <random>
#include <set>
#include <utility>

namespace http {
namespace {

bool is_of_one_service(Listed what) { return what <= Listed::service_checks; }

Filtered filtered_in(Listed what) {
    switch (what) {
        case Listed::service_entries:
        case Listed::explained_entries: return Filtered::service_entry;
        case Listed::service_checks:
        case Listed::checks_in_state: return Filtered::check;
        case Listed::nodes: return Filtered::node;
        case Listed::catalog_services:
        case Listed::service_names: break;
    }
    return Filtered::catalog_service;
}

void write_whole_item(Listed what, const ListItem& item, std::string& out) {
    if (what == Listed::service_entries) {
        out += json::serialize(encode_service_entry(*item.instance));
    } else if (what == Listed::catalog_services) {
        out += json::serialize(encode_catalog_service(*item.instance));
    } else if (what == Listed::nodes) {
        out += json::serialize(encode_node(*item.node));
    } else {
        const auto checks = json::serialize(encode_checks(item, agent::Secrets::left_out));
        out.append(checks, 1, checks.size() - 2);
    }
}

// Selects the items of a list for one request.
struct ListChoice {
    Listed what;
    Selection wanted;
    std::string status;  // of the checks; empty: any
    bool is_pretty = false;
    std::shared_ptr<const Execution> execution = {};
    SiteScope sites = {};

    [[nodiscard]] bool wants_healthy() const {
        return execution || wanted.question.worst != agent::Health::critical;
    }

    [[nodiscard]] bool takes(const ListItem& item) const {
        if (execution && !execution->asks_for(*item.instance)) return false;
        if (wants_healthy() && item.instance != nullptr && sites.is_out(*item.instance))
            return false;
        if (item.instance != nullptr)
            return wanted.asks_for(*item.instance) &&
                   !wanted.hides(*item.instance, sites.site_of(*item.instance));
        return wanted.has_node_meta(item.node) &&
               !wanted.hides(agent::rights::Resource::node, item.node->record.name);
    }

    [[nodiscard]] bool is_near(const ListItem& item) const {
        if (execution && !execution->near_address.empty()) {
            const auto& node = item.instance->node;
            return node && node->record.address == execution->near_address &&
                   !sites.is_remote(*item.instance);
        }
        if (item.instance != nullptr)
            return agent::catalog::is_same_name(item.instance->record.node(), wanted.read.near) &&
                   !sites.is_remote(*item.instance);
        return what == Listed::nodes &&
               agent::catalog::is_same_name(item.node->record.name, wanted.read.near);
    }

    // Empty unless the caller gets more than the base has. Its rights here do not count elsewhere.
    [[nodiscard]] std::string write_secret_checks(const ListItem& item) const {
        if (!wanted.shows_secrets(item)) return {};
        if (item.instance != nullptr && sites.is_remote(*item.instance)) return {};
        const auto checks = json::serialize(
            item.instance == nullptr
                ? encode_checks(item, agent::Secrets::kept)
                : encode_instance_checks(sites.show(*item.instance), agent::Secrets::kept));
        return checks.substr(1, checks.size() - 2);
    }

    // Parsing an item's text takes a fraction of the time that encoding it does.
    void write(const ListItem& item, std::string_view whole, std::string& out) const {
        if (!takes(item) || wanted.filter.is_over()) return;
        const auto with_secrets = write_secret_checks(item);
        if (!with_secrets.empty()) whole = with_secrets;
        if (execution || (wanted.filter.empty() && status.empty() && !is_pretty)) {
            out += whole;
            return;
        }
        std::array<unsigned char, std::size_t{16} << 10U> memory;
        json::monotonic_resource resource(memory.data(), memory.size());
        json::parse_options options;
        options.allow_invalid_utf8 = true;
        const auto parsed = json::parse("[" + std::string(whole) + "]", &resource, options);
        const auto& elements = parsed.get_array();
        const auto begin = out.size();
        for (const auto& element : elements) {
            const auto& object = element.get_object();
            if (!status.empty() && object.at("Status").get_string() != status.c_str()) continue;
            if (!wanted.filter.matches(object)) continue;
            if (out.size() > begin) out += ',';
            if (elements.size() == 1 && !is_pretty)
                out += whole;
            else
                write_element(out, element, is_pretty);
        }
    }

    [[nodiscard]] decltype(ListOrder::replaced) weigh(const List& list) const {
        const bool minds_split =
            execution ? execution->minds_split : wanted.question.follows_split();
        return weigh_entries(list.sections, sites, wants_healthy(), minds_split);
    }

    void finish(List& list) const {
        if (!wanted.finish(list)) return;
        sites.note_silence(list);
        ListOrder order{{}, what == Listed::checks_in_state};
        if (!wanted.read.near.empty() && !execution)
            order.is_first = [this](const ListItem& item) { return is_near(item); };
        if (what == Listed::service_entries && !execution) order.replaced = weigh(list);
        join_array(list, is_pretty && !execution, order);
    }

    // Makes the body of one reply from the sections that all share.
    void finish_execution(List& list) const {
        thread_local std::mt19937 random(std::random_device{}());
        const auto is_first = [this](const ListItem& item) { return is_near(item); };
        join_shuffled(list, {is_first, false, execution->limit, weigh(list)}, random);
        wrap_array(list, execution->opening, execution->closing, is_pretty);
    }
};

// The object of catalog/services, member by member.
class ServiceNames {
public:
    void add(std::string_view service, const auto& tags) {
        if (text_.size() > 1) text_ += ',';
        add_string(service);
        text_ += ":[";
        for (const std::string_view tag : tags) {
            if (text_.back() != '[') text_ += ',';
            add_string(tag);
        }
        text_ += ']';
    }
    // Adds the services of which the list has instances, each with the tags of those.
    void add(const ListSections& sections) {
        std::string_view service;
        std::set<std::string_view> tags;
        for (const auto& section : sections) {
            for (const auto& row : section->rows) {
                if (row.size == 0) continue;
                const auto& record = row.item.instance->record;
                if (!service.empty() && service != record.service())
                    add(service, std::exchange(tags, {}));
                service = record.service();
                for (const auto tag : record.tags()) tags.insert(tag);
            }
        }
        if (!service.empty()) add(service, tags);
    }
    // Adds the services that these sites have, each with the tags that it has there.
    void
    add(const CatalogView& catalog, const agent::catalog::Where& where, const Selection& wanted) {
        const bool is_one = where.scope == agent::catalog::Scope::site;
        for (const auto& view : catalog.whole_views()) {
            std::set<std::string_view> tags;
            bool is_listed = false;
            const auto take = [&](const CatalogView::Service& service, std::string_view site) {
                if (wanted.hides(agent::rights::Resource::service, view->name, site)) return;
                tags.insert(service.tags.begin(), service.tags.end());
                is_listed = true;
            };
            if (!is_one && !view->instances.empty()) take(catalog.services().at(view->name), {});
            if (view->abroad) {
                for (const auto& [site, service] : catalog.remote_counts().at(view->name).by_site)
                    if (!is_one || site == where.site) take(service, site);
            }
            if (is_listed) add(view->name, tags);
        }
    }
    void finish(List& list, bool is_pretty) {
        text_ += '}';
        if (is_pretty) text_ = pretty(json::parse(text_));
        list.body = std::make_shared<const Body>(text_);
        list.own_bytes = text_.size();
    }

private:
    // The http thread does this for every service, and few names need an escape.
    void add_string(std::string_view name) {
        const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
        if (std::ranges::all_of(name, is_plain))
            text_.append(1, '"').append(name) += '"';
        else
            text_ += json::serialize(text(name));
    }

    std::string text_ = "{";
};

class CatalogList : public ListQuery {
public:
    CatalogList(const Api& api, const Request& request, Listed what, Selection wanted)
        : api_(api),
          choice_{what, std::move(wanted), {}, request.has("pretty")},
          name_(name_of_query(request, {})),
          site_(request.site) {
        if (is_of_one_service(what)) service_ = request.parameter;
        name_ += choice_.wanted.name_secrets();
        if (what == Listed::checks_in_state && request.parameter != "any")
            choice_.status = request.parameter;
    }
    CatalogList(const Api& api, const Request& request, Selection wanted, Execution execution)
        : api_(api),
          choice_{Listed::service_entries, std::move(wanted), {}, request.has("pretty")},
          name_(name_of_query(request, execution.definition)),
          site_(execution.site),
          service_(execution.service) {
        choice_.execution = std::make_shared<const Execution>(std::move(execution));
    }

    [[nodiscard]] const ReadOptions& options() const { return choice_.wanted.read; }
    [[nodiscard]] std::string key() const {
        if (choice_.what == Listed::service_names && !asks_for_instances())
            return std::string(registrations_key);
        return service_.empty() ? std::string(catalog_key()) : service_key(service_);
    }

    void on_result(const List& list) const override {
        if (choice_.execution) executed_ = list.sections;
    }
    // Call it after the list of an execution was fetched.
    [[nodiscard]] coord::Task<std::shared_ptr<const Body>> shuffle(Workers& workers) const {
        auto choice = choice_;
        choice.sites = find_sites();
        List list{.sections = std::move(executed_)};
        const Workers::Step step = [&] {
            choice.finish_execution(list);
            return true;
        };
        if (choice.is_pretty || list.sections.size() > 8)
            co_await workers.run_apart(step);
        else
            step();
        co_return list.body;
    }

    [[nodiscard]] Scope find_scope() const override {
        const auto& catalog = api_.catalog;
        const auto sites = find_sites().name();
        Scope scope{name_ + sites, 0, catalog.index()};
        if (!is_of_one_service(choice_.what)) {
            scope.version = catalog.changed_at(catalog_key());
        } else {
            const auto service = find_state();
            // Otherwise it would be one list for each mistyped name.
            if (service.spellings.empty() && !choice_.execution)
                return {(choice_.is_pretty ? "empty, pretty" : "empty") + sites, 0, scope.index};
            scope = {scope.name + service.spellings, service.changed_at, service.index};
        }
        if (!sees_all()) scope.name.append(" for ").append(name_rights(*choice_.wanted.principal));
        return scope;
    }

    [[nodiscard]] std::string name_base() const override {
        const auto what = choice_.what;
        if (what == Listed::explained_entries || what == Listed::service_names) return {};
        const auto spellings = service_.empty() ? "" : find_state().spellings;
        // Which sites `any` has depends on the question.
        const auto question = site_ == agent::sites::any_site ? name_ : "";
        return "base " + std::to_string(static_cast<int>(what)) + find_sites().name() + spellings +
               question;
    }

    [[nodiscard]] Recipe make_base_recipe() const override {
        auto recipe = find_items(ask_for_sites());
        recipe.write = [what = choice_.what,
                        sites = find_sites()](const ListItem& item, auto, std::string& out) {
            if (sites.is_home() || item.instance == nullptr)
                return write_whole_item(what, item, out);
            const auto instance = sites.show(*item.instance);
            write_whole_item(what, {&instance}, out);
        };
        return recipe;
    }

    [[nodiscard]] Recipe make_recipe() const override {
        const auto choice = std::make_shared<ListChoice>(choice_);  // Its filter has its own time.
        if (sees_all()) choice->wanted.principal.reset();
        choice->sites = find_sites();
        if (choice->what == Listed::service_names) return make_names_recipe(choice);
        Recipe recipe;
        recipe.write = [choice](const ListItem& item, std::string_view whole, std::string& out) {
            choice->write(item, whole, out);
        };
        if (choice->what == Listed::explained_entries) recipe = make_explaining_recipe(choice);
        recipe.finish = [choice](List& list) { choice->finish(list); };
        recipe.is_slow = choice->wanted.filter.has_regex();
        return recipe;
    }

private:
    [[nodiscard]] bool asks_for_instances() const {
        return !options().node_meta.empty() || !choice_.wanted.filter.empty();
    }

    [[nodiscard]] std::string_view catalog_key() const {
        if (choice_.what == Listed::nodes) return nodes_key;
        if (choice_.what == Listed::service_names && !asks_for_instances())
            return site_.empty() ? services_key : whole_services_key;
        return site_.empty() ? all_key : whole_key;
    }

    [[nodiscard]] SiteScope find_sites() const { return {api_.catalog, site_, service_}; }

    // Other sites also decide whether DNS answers with the instances of this one.
    [[nodiscard]] bool needs_whole() const {
        return !site_.empty() || choice_.what == Listed::explained_entries;
    }

    [[nodiscard]] CatalogView::ServiceState find_state() const {
        const auto& catalog = api_.catalog;
        return needs_whole() ? catalog.find_whole_state(service_) : catalog.find_state(service_);
    }

    // Returns which instances count when `any` chooses its sites.
    [[nodiscard]] SiteScope::IsWanted ask_for_sites() const {
        if (choice_.execution)
            return [execution = choice_.execution](const auto& instance) {
                return !instance.is_kept() && execution->asks_for(instance);
            };
        auto question = choice_.wanted.question;
        question.worst = std::min(question.worst, api_.options.dns_question.worst);
        return [question](const auto& instance) { return is_healthy_enough(instance, question); };
    }

    // Whether nothing that the list may have is hidden from the caller.
    [[nodiscard]] bool sees_all() const {
        using agent::rights::Resource;
        const auto& who = choice_.wanted.principal;
        if (!who || !who->is_filtered()) return true;
        return std::ranges::all_of(who->in_each(site_), [this](const Principal* there) {
            if (!there->sees_all(Resource::node)) return false;
            if (service_.empty()) return there->sees_all(Resource::service);
            return !there->is_hidden(Resource::service, service_);
        });
    }

    // `is_wanted`: see SiteScope::split().
    [[nodiscard]] Recipe find_items(SiteScope::IsWanted is_wanted = {}) const {
        const auto& catalog = api_.catalog;
        const auto sites = find_sites();
        Recipe recipe;
        if (needs_whole()) {
            recipe.narrow = [sites, is_wanted = std::move(is_wanted)](Recipe::Services& services) {
                sites.split(services, is_wanted);
            };
        }
        if (is_of_one_service(choice_.what)) {
            auto view =
                needs_whole() ? catalog.find_whole(service_) : catalog.find_service(service_);
            if (view) recipe.services = {std::move(view)};
            return recipe;
        }
        if (choice_.what != Listed::service_names &&
            sites.where().scope != agent::catalog::Scope::site)
            for (const auto& [name, node] : catalog.nodes()) recipe.nodes.push_back(node);
        if (choice_.what != Listed::nodes)
            recipe.services = sites.is_home() ? catalog.views() : catalog.whole_views();
        return recipe;
    }

    [[nodiscard]] Recipe make_explaining_recipe(std::shared_ptr<const ListChoice> choice) const {
        auto recipe = find_items();
        if (recipe.services.empty()) return recipe;
        recipe.is_by_item = false;
        // The choices begin with the instances of this site, so a list of only those fits, too.
        auto question = api_.options.dns_question;
        if (!site_.empty()) question.where = choice->sites.where();
        recipe.write = [choice = std::move(choice),
                        view = recipe.services.front(),
                        question = std::move(question),
                        choices = std::vector<agent::verdict::Choice>(),
                        next =
                            std::size_t{0}](const ListItem& item, auto, std::string& out) mutable {
            if (next == 0) choices = agent::verdict::select(*view, question);
            const auto& in_dns = choices.at(next++);
            if (!choice->takes(item)) return;
            auto entry = encode_service_entry(choice->sites.show(*item.instance));
            if (choice->wanted.filter.matches(entry))
                write_element(out, encode_explained(std::move(entry), in_dns), choice->is_pretty);
        };
        return recipe;
    }

    // Each service with the tags of its selected instances. The reply shows no hosts.
    [[nodiscard]] Recipe make_names_recipe(const std::shared_ptr<const ListChoice>& choice) const {
        using agent::rights::Resource;
        const auto& wanted = choice->wanted;
        ServiceNames names;
        // Listed even if the core is an existing ensemble: Consul's clients expect it.
        const auto servers = text(agent::servers_service);
        if (choice->sites.where().scope != agent::catalog::Scope::site &&
            !api_.catalog.find_service(agent::servers_service) &&
            !wanted.hides(Resource::service, agent::servers_service) &&
            wanted.filter.matches({{"ServiceName", servers}, {"ServiceTags", json::array()}}))
            names.add(agent::servers_service, std::vector<std::string>());
        Recipe recipe;
        if (asks_for_instances()) {
            recipe = find_items();
            recipe.write = [choice](const ListItem& item, auto, std::string& out) {
                const auto& [instance, selection] = std::tie(*item.instance, choice->wanted);
                const auto& filter = selection.filter;
                const auto site = choice->sites.site_of(instance);
                if (selection.hides(Resource::service, instance.record.service(), site) ||
                    !selection.asks_for(instance) || filter.is_over())
                    return;
                if (filter.empty() ||
                    filter.matches(encode_catalog_service(choice->sites.show(instance))))
                    out += '1';
            };
        } else if (!site_.empty()) {
            names.add(api_.catalog, choice->sites.where(), wanted);
        } else {
            for (const auto& [name, service] : api_.catalog.services())
                if (!service.view->instances.empty() && !wanted.hides(Resource::service, name))
                    names.add(name, service.tags);
        }
        recipe.finish = [choice, names = std::move(names)](List& list) mutable {
            if (!choice->wanted.finish(list)) return;
            choice->sites.note_silence(list);
            names.add(list.sections);
            names.finish(list, choice->is_pretty);
        };
        recipe.is_slow = wanted.filter.has_regex() || choice->is_pretty;
        return recipe;
    }

    const Api& api_;
    ListChoice choice_;
    std::string name_;
    std::string site_;     // as in Request
    std::string service_;  // empty: the list is of the whole catalog
    mutable ListSections executed_;
};

// Gateways such as APISIX read the instances again only at a new index of catalog/services.
coord::Task<Answer>
fetch_names(Api& api, std::shared_ptr<const CatalogList> list, std::string site) {
    auto answer = co_await api.lists.fetch(std::move(list));
    answer.edition = api.catalog.last_registration(site).version;
    co_return answer;
}

// Such a gateway reads all services each time, so it is woken at most once a second. Its last reply
// was before this request, and before the change.
coord::Task<Response>
await_names(Api& api, const Request& request, ReadOptions options, Query query) {
    using Clock = std::chrono::steady_clock;
    constexpr std::chrono::seconds between_replies{1};
    const auto asked_at = Clock::now();
    auto response = co_await read(api, request, options, query);
    const auto changed_at = api.catalog.last_registration(request.site).at;
    const auto due =
        std::min(std::min(asked_at, changed_at) + between_replies, asked_at + options.wait);
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>(due - Clock::now());
    if (response.status != 200 || pause.count() <= 0 || api.queries.full()) co_return response;
    response = {};  // Keeps a parked query small.
    const std::string none;
    co_await api.queries.park_until_touched(none, pause, request.on_hangup);
    options.index = 0;
    co_return co_await read(api, request, options, query);
}

// The commands of `roster` only look, unless they follow the service.
void note_lookup(const Api& api, const Request& request, std::string_view service) {
    if (api.options.lookups == nullptr ||
        (request.find_header("User-Agent") == "roster" && !request.has("index")))
        return;
    api.options.lookups->note(agent::catalog::LookupWay::http, service, agent::steady_now());
}

}  // namespace

void wrap_array(List& list, std::string opening, std::string closing, bool is_pretty) {
    SeriesHash hash{list.body->hash()};
    hash.add(opening);
    hash.add(closing);
    list.own_bytes += opening.size() + closing.size();
    auto pieces = list.body->pieces();
    pieces.front() = make_piece(std::move(opening));
    pieces.back() = make_piece(std::move(closing));
    list.body = std::make_shared<const Body>(std::move(pieces), hash.value);
    if (!is_pretty) return;
    list.body = std::make_shared<const Body>(pretty(json::parse(list.body->join())));
    list.own_bytes = list.body->size();
}

coord::Task<Answer>
fetch_execution(Api& api, const Request& request, Selection wanted, Execution execution) {
    note_lookup(api, request, execution.service);
    const auto list =
        std::make_shared<const CatalogList>(api, request, std::move(wanted), std::move(execution));
    auto answer = co_await api.lists.fetch(list);
    if (answer.response.status == 200) answer.response.shared = co_await list->shuffle(api.workers);
    co_return answer;
}

json::array encode_checks(const ListItem& item, agent::Secrets secrets) {
    return item.node != nullptr ? encode_node_checks(*item.node, secrets)
                                : encode_instance_checks(*item.instance, secrets);
}

json::object encode_explained(json::object entry, const agent::verdict::Choice& choice) {
    entry["Selection"] = json::object{{"Answered", agent::verdict::is_in(choice.rule)},
                                      {"Rule", agent::verdict::format(choice.rule)},
                                      {"Why", text(agent::verdict::explain(choice))},
                                      {"SinceMs", choice.instance->since_ms},
                                      {"UntilMs", agent::verdict::end_of(choice)}};
    if (choice.share)
        entry["Selection"].as_object()["Share"] = std::round(*choice.share * 100.0) / 100;
    return entry;
}

coord::Task<Response> read_list(Api& api, const Request& request, Listed what) {
    if (is_of_one_service(what) && request.parameter.empty())
        co_return plain(400, "Missing service name");
    auto selection = parse_selection(api, request, filtered_in(what));
    if (auto* refusal = std::get_if<Response>(&selection)) co_return std::move(*refusal);
    if (what == Listed::service_entries || what == Listed::catalog_services)
        note_lookup(api, request, request.parameter);
    if (filtered_in(what) == Filtered::check)
        co_await admit_writer(api, request, std::get<Selection>(selection));
    const auto list = std::make_shared<const CatalogList>(
        api, request, what, std::move(std::get<Selection>(selection)));
    Query query{list->key()};
    if (what != Listed::service_names) {
        query.fetch = [&lists = api.lists, list] { return lists.fetch(list); };
    } else {
        query.fetch = [&api, list, site = request.site] { return fetch_names(api, list, site); };
        if (list->options().index != 0)
            co_return co_await await_names(api, request, list->options(), std::move(query));
    }
    co_return co_await read(api, request, list->options(), std::move(query));
}

}  // namespace http
