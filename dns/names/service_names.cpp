#include "dns/names/service_names.hpp"

#include "coord/base/log.hpp"
#include "dns/names/name_records.hpp"

#include <algorithm>
#include <utility>

namespace dns {

namespace {

const ServiceContent& content_of(const std::shared_ptr<const ServiceVersion>& version) {
    static const ServiceContent none;
    return version ? version->content() : none;
}

const Tags& named_tags(const ServiceContent& content) {
    static const Tags none;
    return content.tags ? *content.tags : none;
}

std::shared_ptr<const agent::catalog::ServiceView> find_view(const ServiceContent& content,
                                                             std::string_view name) {
    const auto at =
        std::ranges::find_if(content.views, [&](const auto& one) { return one->name == name; });
    return at == content.views.end() ? nullptr : *at;
}

// Sets one spelling of the service; null removes it. Returns the view that it had, or null.
std::shared_ptr<const agent::catalog::ServiceView>
exchange_view(ServiceContent& content,
              std::string_view name,
              const std::shared_ptr<const agent::catalog::ServiceView>& view) {
    auto& views = content.views;
    auto at = std::ranges::find_if(views, [&](const auto& one) { return one->name >= name; });
    if (at == views.end() || (*at)->name != name) at = views.insert(at, nullptr);
    auto before = std::exchange(*at, view);
    if (!view) views.erase(at);
    return before;
}

bool has_invalid_address(const Candidate& candidate) {
    if (candidate.ips()) return false;
    const auto addresses = agent::catalog::lan_addresses(*candidate.choice.instance);
    return std::ranges::any_of(addresses, [](const auto& address) {
        return !address.empty() && !parse_host_ip(address) && !parse_hostname(address);
    });
}

void count_hostname(const Grammar& grammar,
                    const Candidate& candidate,
                    int by,
                    HostnameNotices::Counts& counts) {
    if (candidate.ips()) {
        counts.addresses += by;
        return;
    }
    const auto name = parse_hostname(agent::catalog::lan_addresses(*candidate.choice.instance)[0]);
    if (!name || fold(*name).ends_with(grammar.domain())) return;
    const bool is_short = name->size() == 2U + static_cast<std::uint8_t>(name->front());
    (is_short ? counts.short_names : counts.full_names) += by;
}

}  // namespace

ServiceNames::ServiceNames(Compilation& compilation, ReverseNames& reverse, AliasLoops loops)
    : compilation_(compilation),
      reverse_(reverse),
      browse_(compilation),
      sites_(compilation),
      hostnames_(compilation.options.forwards),
      loops_(std::move(loops)) {
    compilation_.table.retain(Space::forward, "\7service");
    compilation_.table.retain(Space::forward, "\4addr");
    compilation_.table.retain(Space::forward, "\2dc");
}

void ServiceNames::update(const View& view) {
    const auto key = Grammar::service_key(view->name);
    if (!key) return compilation_.counters.unpublishable.add();
    set(*key, view->name, view);
}

void ServiceNames::remove(std::string_view name) {
    if (const auto key = Grammar::service_key(name)) set(*key, name, nullptr);
}

// Sets one spelling of the service, with all sites. Null removes it.
void ServiceNames::set(const Labels& key, std::string_view name, const View& view) {
    const auto here = narrow(view, agent::catalog::Scope::home);
    auto service = services_.find(key);
    const auto home = service == services_.end() ? nullptr : service->second.version;
    if (sites_.note(key, name, view, home) && find_view(content_of(home), name) == here)
        return sites_.put(key, home);
    if (!home && !here) return;
    if (!home) {
        service = services_.try_emplace(key).first;
        retain_implied("tcp");
    }
    change(*service, name, here);
    if (service->second.version) return;
    release_implied("tcp");
    services_.erase(service);
}

void ServiceNames::set_sites(const std::shared_ptr<const agent::sites::Sites>& sites) {
    // The name of this site may close a loop.
    aliases_changed_ |= std::exchange(known_sites_, sites) != sites;
    compilation_.table.set_sites(sites);
}

std::set<Labels> ServiceNames::review_loops(bool others_changed) {
    std::set<Labels> changed;
    if (!std::exchange(aliases_changed_, false) && !others_changed) return changed;
    for (const auto& [key, aliases] : loops_.services()) {
        if (loops_.find(key) != services_.at(key).version->content().looping) changed.insert(key);
    }
    for (const auto& key : changed) {
        auto& entry = *services_.find(key);
        const auto view = entry.second.version->content().views.front();
        change(entry, view->name, view);
    }
    return changed;
}

// Sets one spelling of the service in this site. Null removes it.
void ServiceNames::change(Entry& entry, std::string_view name, const View& view) {
    const auto& key = entry.first;
    const auto& before = content_of(entry.second.version);
    auto after = before;
    const auto former = exchange_view(after, name, view);
    const auto changes = agent::catalog::changed_instances(former.get(), view.get());
    for (const auto& [was, is] : changes) {
        if (is != nullptr) aliases_changed_ |= loops_.count(key, *is, 1);
        if (was != nullptr) aliases_changed_ |= loops_.count(key, *was, -1);
    }
    after.looping = loops_.find(key);
    const bool is_respelled =
        before.views.empty() || after.views.empty() || before.name() != after.name();
    if (before.views.empty()) after.is_browsable = is_browsable(compilation_, name);
    if (is_respelled || after.looping != before.looping) {
        count_all(entry, before, -1);
        count_all(entry, after, 1);
    } else {
        for (const auto& [was, is] : changes) {
            if (is != nullptr) count(entry, after, *is, 1);
            if (was != nullptr) count(entry, before, *was, -1);
        }
    }
    if (is_respelled && after.is_browsable)
        after.views.empty() ? browse_.remove_type(key) : browse_.add_type(key, after.name());
    put(entry, std::move(after));
}

void ServiceNames::count_all(Entry& entry, const ServiceContent& content, int by) {
    for (const auto& view : content.views)
        for (const auto& instance : view->instances) count(entry, content, instance, by);
}

// Adds (1) or removes (-1) an instance.
void ServiceNames::count(Entry& entry,
                         const ServiceContent& content,
                         const agent::catalog::InstanceView& registered,
                         int by) {
    auto& [key, service] = entry;
    const auto& grammar = compilation_.grammar;
    const auto copy = content.without_loop(registered);
    const auto& instance = copy ? *copy : registered;
    const Candidate candidate(instance);
    compilation_.counters.instances_read.add();
    if (by > 0) compilation_.counters.settings_ignored.add(candidate.faults);
    // The address of a server's API may be 127.0.0.1, which is not named after the servers.
    const auto lan_addresses = content.name() == agent::servers_service
                                   ? agent::catalog::LanAddresses()
                                   : agent::catalog::lan_addresses(instance);
    reverse_.count(ReverseNames::Side::service, key, instance.address(), lan_addresses, by);
    count_tags(service, content.name(), candidate.tags(), by);

    auto& sums = service.sums;
    count_hostname(grammar, candidate, by, sums.hostnames);
    const auto pointer = content.is_browsable
                             ? browse_name(grammar, instance, *Grammar::type_of(content.name()))
                             : std::nullopt;
    if (content.is_browsable && !pointer) sums.left_out += by;
    if (!fits_txt(instance.record.meta(), content.is_browsable)) sums.left_out += by;
    if (!is_in(agent::verdict::judge(instance, compilation_.options.selection))) return;
    const auto bytes = [&](std::size_t rdata) {
        return by * static_cast<std::int64_t>(12 + rdata);
    };
    sums.healthy += by;
    if (has_invalid_address(candidate)) sums.invalid_addresses += by;
    if (const auto& target = candidate.target(grammar))
        sums.srv_bytes += bytes(6 + target->name.size());
    if (pointer) sums.ptr_bytes += bytes(pointer->size() + grammar.domain().size());
}

void ServiceNames::count_tags(Service& service, const std::string& name, const Tags& tags, int by) {
    for (const auto& tag : tags) {
        auto found = service.tags.find(tag);
        if (found == service.tags.end() && !Grammar::tag_key(tag, name)) {
            service.sums.left_out += by;
            if (by > 0) compilation_.counters.unpublishable.add();
            continue;
        }
        if (found == service.tags.end()) found = service.tags.emplace(tag, 0).first;
        service.are_tags_changed |= found->second == 0 || found->second + by == 0;
        found->second += by;
        if (found->second == 0) service.tags.erase(found);
    }
}

// Without views, removes the service from the table.
void ServiceNames::put(Entry& entry, ServiceContent content) {
    auto& [key, service] = entry;
    const auto former = service.version;
    hostnames_.update(std::string(Grammar::service_of(octets(key))), service.sums.hostnames);
    if (compilation_.options.draft != nullptr) undrafted_.try_emplace(key, former);
    if (std::exchange(service.are_tags_changed, false)) {
        const auto& before = content_of(former);
        content.tags = choose_tags(service.tags, compilation_);
        for (const auto& tag : named_tags(content))
            if (!before.has_tag(tag)) retain_implied(tag);
        for (const auto& tag : named_tags(before))
            if (!content.has_tag(tag)) release_implied(tag);
    }
    if (content.views.empty()) {
        service.version = nullptr;
        return sites_.put(key, nullptr);
    }
    compilation_.counters.rebuilt.add();
    service.version =
        std::make_shared<const ServiceVersion>(compilation_, std::move(content), former.get());
    sites_.put(key, service.version);
    report_left_out(service);
}

// A service may change a hundred times a second, so this logs only once until the service is
// complete again. Tags and metadata that DNS cannot represent are common, and are not a fault.
void ServiceNames::report_left_out(Service& service) const {
    const auto& name = service.version->content().name();
    const auto& sums = service.sums;
    const bool lacks_instances =
        sums.invalid_addresses > 0 ||
        std::cmp_greater(sums.healthy, compilation_.options.records_max) ||
        std::cmp_greater(std::max(sums.srv_bytes, sums.ptr_bytes), answer_bytes_max);
    if (!lacks_instances) service.fault.reset();
    if (lacks_instances && !service.fault) {
        service.fault = std::make_unique<coord::Fault>(
            "dns", "dns_incomplete", coord::Severity::notice, coord::FaultScope::tree);
        service.fault->raise(
            "service " + agent::escape_component(name) +
            " is only partly in DNS: it has too many instances, or an invalid address");
    } else if (sums.left_out > 0 && !service.is_logged) {
        coord::logger("dns").warn("service {} is only partly in DNS: it has names that DNS cannot "
                                  "represent, or too much metadata",
                                  agent::escape_component(name));
    }
    service.is_logged = lacks_instances || sums.left_out > 0;
}

// Zone transfers must be the same on all agents, so the draft prefers no zone, and knows no silence.
void ServiceNames::draft() {
    auto* const zone = compilation_.options.draft;
    auto question = compilation_.options.selection;
    question.zone.clear();
    question.minds_silence = false;
    for (const auto& [key, drafted] : std::exchange(undrafted_, {})) {
        std::optional<ServiceRecords> before;
        if (drafted) {
            zone->remove(Space::forward, key);
            for (const auto& below :
                 before.emplace(compilation_, drafted->content(), question).keys_below())
                zone->remove(Space::forward, below);
        }
        const auto service = services_.find(key);
        if (service == services_.end()) continue;
        ServiceRecords records(compilation_,
                               service->second.version->content(),
                               question,
                               before ? &*before : nullptr);
        zone->put(Space::forward, key, records.compile_own(all_kinds));
        for (const auto& below : records.keys_below())
            zone->put(Space::forward, below, records.compile_below(below, all_kinds));
    }
}

void ServiceNames::retain_implied(std::string_view tag) {
    for (const auto& name : Grammar::implied_by_tag(tag))
        compilation_.table.retain(Space::forward, name);
}

void ServiceNames::release_implied(std::string_view tag) {
    for (const auto& name : Grammar::implied_by_tag(tag))
        compilation_.table.release(Space::forward, name);
}

std::shared_ptr<const AnswerSource>
ServiceNames::source_of(const agent::consul::PreparedQuery& query) const {
    const auto key = Grammar::service_key(query.service.service);
    const auto service = key ? services_.find(*key) : services_.end();
    return ServiceVersion::source_of(
        {service == services_.end() ? nullptr : service->second.version,
         key ? sites_.find(*key) : nullptr,
         known_sites_},
        query);
}

std::optional<Labels> ServiceNames::reverse_target(const Labels& key) const {
    return compilation_.grammar.service_target(services_.at(key).version->content().name());
}

}  // namespace dns
