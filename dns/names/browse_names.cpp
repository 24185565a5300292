#include "dns/names/browse_names.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/name_list.hpp"
#include "dns/names/name_records.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace dns {

namespace {

using std::string_view_literals::operator""sv;

constexpr std::string_view services_key = "\11_services\7_dns-sd\4_udp";

}  // namespace

bool is_browsable(const Compilation& compilation, std::string_view service) {
    const auto covers = [&](const auto& pattern) {
        return agent::catalog::covers(pattern, service);
    };
    if (std::ranges::none_of(compilation.options.browse, covers)) return false;
    const auto type = Grammar::type_of(service);
    return type && compilation.grammar.fits(*type) && Grammar::service_key(service);
}

class BrowseNames::TypeList final : public AnswerSource {
public:
    explicit TypeList(const BrowseNames& names)
        : compilation_(names.compilation_), types_(names.types_), directory_(names.directory_) {}

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override {
        if (!has(wanted, Slot::ptr)) return {};
        NameRecords records(compilation_, compilation_.options.ttl);
        const std::scoped_lock lock(types_->mutex);
        const auto listed = directory_ ? types_in_directory() : std::map<Labels, Labels>();
        for (const auto& [key, type] : directory_ ? listed : types_->by_key) {
            const bool is_full = records.is_full(Slot::ptr);
            records.add_ptr(type);  // It counts the first that is left out.
            if (is_full) break;
        }
        return records.build();
    }

private:
    // No more than an answer can have.
    [[nodiscard]] std::map<Labels, Labels> types_in_directory() const {
        const auto max = compilation_.options.records_max;
        std::map<Labels, Labels> types;
        const auto add = [&](std::string_view name) {
            if (is_browsable(compilation_, name))
                types.emplace(*Grammar::service_key(name), *Grammar::type_of(name));
        };
        if (types_->by_key.contains(*Grammar::service_key(agent::servers_service)))
            add(agent::servers_service);
        for (const std::string_view pattern : compilation_.options.browse) {
            const auto names =
                pattern.ends_with('*')
                    ? directory_->starting_with(pattern.substr(0, pattern.size() - 1), max)
                    : directory_->spellings(pattern);
            std::for_each(names.begin(), names.end(), add);
        }
        return types;
    }

    Compilation& compilation_;
    const std::shared_ptr<Types> types_;
    const std::shared_ptr<const agent::catalog::NameList> directory_;
};

BrowseNames::BrowseNames(Compilation& compilation) : compilation_(compilation) {
    if (compilation_.options.browse.empty()) return;
    for (const auto what : {"\1b"sv, "\2db"sv, "\2lb"sv}) {
        NameRecords records(compilation_, compilation_.options.ttl);
        records.add_ptr({});
        const Labels key = Labels(what) + "\7_dns-sd\4_udp";
        compilation_.table.put(Space::forward, key, records.build());
    }
    publish();
}

void BrowseNames::add_type(const Labels& key, std::string_view service) {
    const std::scoped_lock lock(types_->mutex);
    types_->by_key[key] = Grammar::type_of(service).value();
    // Borrowed services come and go all the time, but the directory has them anyway.
    changed_ = changed_ || !directory_ || service == agent::servers_service;
}

void BrowseNames::remove_type(const Labels& key) {
    const std::scoped_lock lock(types_->mutex);
    types_->by_key.erase(key);
    changed_ = changed_ || !directory_;
}

void BrowseNames::publish(const std::shared_ptr<const agent::catalog::NameList>& directory) {
    if (std::exchange(directory_, directory) != directory) changed_ = true;
    if (!changed_ || compilation_.options.browse.empty()) return;
    changed_ = false;
    const auto list = std::make_shared<const TypeList>(*this);
    if (auto* draft = compilation_.options.draft)
        draft->put(Space::forward, services_key, list->compile(all_kinds));
    compilation_.table.put_in_table(services_key, list);
}

}  // namespace dns
