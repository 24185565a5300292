#include "http/server/list_cache.hpp"

#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <utility>

namespace http {
namespace {

bool has_same_json(const agent::catalog::InstanceView& a, const agent::catalog::InstanceView& b) {
    return a.record.is_same(b.record) && a.node == b.node && a.create_index == b.create_index &&
           a.modify_index == b.modify_index;
}

// Returns the texts that still hold, at the places of `after`. Both lists have the same order.
template <class Texts>
std::vector<Texts> keep_unchanged(std::vector<Texts> texts,
                                  const agent::catalog::Instances& before,
                                  const agent::catalog::Instances& after) {
    std::vector<Texts> kept(after.size());
    for (std::size_t old = 0, now = 0; old < before.size() && now < after.size();) {
        if (has_same_json(before[old], after[now]))
            kept[now++] = std::move(texts[old++]);
        else if (in_order(before[old], after[now]))
            ++old;
        else
            ++now;
    }
    return kept;
}

}  // namespace

json::object encode_instance(const agent::catalog::InstanceView& instance, ListForm form) {
    return form == ListForm::health ? encode_service_entry(instance)
                                    : encode_catalog_service(instance);
}

ListCache::Service& ListCache::use(const View& view) {
    const auto [place, is_new] = by_name_.try_emplace(view->name);
    if (is_new)
        place->second = services_.insert(services_.begin(), Service());
    else
        services_.splice(services_.begin(), services_, place->second);
    auto& service = *place->second;
    service.asked_at = now_;
    if (service.view == view) return service;
    if (is_new)
        service.texts.resize(view->instances.size());
    else
        service.texts =
            keep_unchanged(std::move(service.texts), service.view->instances, view->instances);
    service.view = view;
    service.lists.clear();
    return service;
}

std::shared_ptr<const ListCache::List> ListCache::find(const View& view, const std::string& name) {
    const auto service = by_name_.find(view->name);
    if (service == by_name_.end() || service->second->view != view) return nullptr;
    const auto& lists = use(view).lists;
    const auto found = lists.find(name);
    return found == lists.end() ? nullptr : found->second;
}

std::shared_ptr<const ListCache::List> ListCache::make(const View& view,
                                                       ListForm form,
                                                       const Instances& instances,
                                                       const std::string& name) {
    auto& service = use(view);
    const auto text_of = [&](const auto* instance) -> const std::string& {
        const auto place = view->instances.place_of(*instance);
        auto& text = service.texts.at(place).at(static_cast<std::size_t>(form));
        if (!text.empty()) return text;
        text = json::serialize(encode_instance(*instance, form));
        text.shrink_to_fit();
        ++written_;
        return text;
    };
    std::size_t bytes = 2;
    for (const auto* instance : instances) bytes += text_of(instance).size() + 1;
    auto list = std::make_shared<List>();
    auto& body = list->body;
    body.reserve(bytes);
    body += '[';
    for (const auto* instance : instances) body.append(text_of(instance)).push_back(',');
    if (!instances.empty()) body.pop_back();
    body += ']';
    list->hash = std::hash<std::string_view>{}(body);

    if (!name.empty()) {
        if (service.lists.size() >= lists_max) service.lists.clear();
        service.lists[name] = list;
    }
    recount(service);
    if (service.bytes > bytes_max_) {  // The texts of its instances alone may fit.
        service.lists.clear();
        recount(service);
    }
    while (bytes_ > bytes_max_) forget_oldest();
    return list;
}

void ListCache::recount(Service& service) {
    bytes_ -= service.bytes;
    service.bytes = sizeof service;
    for (const auto& texts : service.texts)
        service.bytes += sizeof texts + texts[0].size() + texts[1].size();
    for (const auto& [name, list] : service.lists)
        service.bytes += sizeof *list + name.size() + list->body.size();
    bytes_ += service.bytes;
}

void ListCache::forget_oldest() {
    bytes_ -= services_.back().bytes;
    by_name_.erase(services_.back().view->name);
    services_.pop_back();
}

void ListCache::forget_idle(TimePoint now) {
    now_ = now;
    while (!services_.empty() && now - services_.back().asked_at > kept_for) forget_oldest();
}

}  // namespace http
