#include "agent/discovery/connections/answered.hpp"

#include <algorithm>

namespace agent::connections {

// Calls `visit` with each instance in the answers, and its endpoints.
template <class Visit>
void AnsweredEndpoints::visit(const catalog::ServiceView& view, Visit visit) const {
    namespace ip = boost::asio::ip;
    for (const auto& choice : catalog::select(view, question_)) {
        if (!catalog::is_in(choice.rule)) continue;
        const auto port = choice.instance->record.port();
        std::vector<host::Endpoint> endpoints;
        for (const auto& text : catalog::lan_addresses(*choice.instance)) {
            boost::system::error_code error;
            auto address = ip::make_address(text, error);
            if (error || port == 0) continue;
            if (address.is_v6() && address.to_v6().is_v4_mapped())
                address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
            endpoints.emplace_back(address, port);
        }
        visit(*choice.instance, endpoints);
    }
}

std::vector<host::Endpoint>
AnsweredEndpoints::put(const std::string& name, std::shared_ptr<const catalog::ServiceView> view) {
    std::vector<host::Endpoint> gone;
    if (const auto before = views_.extract(name)) {
        visit(*before.mapped(), [&](const auto&, const auto& endpoints) {
            for (const auto& endpoint : endpoints)
                if (endpoints_.erase({endpoint, before.mapped().get()}) > 0)
                    gone.push_back(endpoint);
        });
    }
    if (view) {
        visit(*view, [&](const auto&, const auto& endpoints) {
            for (const auto& endpoint : endpoints) endpoints_.emplace(endpoint, view.get());
        });
        views_[name] = std::move(view);
    }
    std::erase_if(gone, [this](const auto& endpoint) { return contains(endpoint); });
    return gone;
}

bool AnsweredEndpoints::contains(const host::Endpoint& endpoint) const {
    const auto found = endpoints_.lower_bound({endpoint, nullptr});
    return found != endpoints_.end() && found->first == endpoint;
}

std::vector<const catalog::ServiceView*>
AnsweredEndpoints::views_at(const host::Endpoint& endpoint) const {
    std::vector<const catalog::ServiceView*> views;
    auto found = endpoints_.lower_bound({endpoint, nullptr});
    for (; found != endpoints_.end() && found->first == endpoint; ++found)
        views.push_back(found->second);
    return views;
}

std::set<std::string> AnsweredEndpoints::services_at(const host::Endpoint& endpoint) const {
    std::set<std::string> names;
    for (const auto* view : views_at(endpoint)) names.insert(view->name);
    return names;
}

std::string AnsweredEndpoints::node_at(const host::Endpoint& endpoint) const {
    std::string node;
    const auto views = views_at(endpoint);
    if (views.empty()) return node;
    visit(*views.front(), [&](const auto& instance, const auto& endpoints) {
        if (std::ranges::count(endpoints, endpoint) > 0) node = instance.record.node();
    });
    return node;
}

bool AnsweredEndpoints::has_others(const host::Endpoint& endpoint,
                                   const std::set<host::Endpoint>& silent) const {
    const auto is_silent = [&](const auto& one) { return silent.contains(one); };
    return std::ranges::all_of(views_at(endpoint), [&](const auto* view) {
        bool has_other = false;
        visit(*view, [&](const auto&, const auto& endpoints) {
            has_other = has_other || std::ranges::none_of(endpoints, is_silent);
        });
        return has_other;
    });
}

}  // namespace agent::connections
