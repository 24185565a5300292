#pragma once
// A service between two changes: the source of all its names.
//
// Fed by:  ServiceNames.
// Read by: AnswerTable, on the thread that asks for a name.
// Thread:  any. A thread waits only while another compiles a name below the same large service.
// Holds:   the answers of <service>.service stay in the table until the service changes. Those of
//          the names below it are in the cache of the thread that asked. So are the instances that
//          were read for them, of which a later version shares all unchanged blocks. But what was
//          read for the names below a large service stays with it, for all threads: anybody can ask
//          for any number of such names, and that must not make us read the service again.
//          The names below the largest services stay, too, until they change.
// Fails:   never: a full cache is emptied.

#include "agent/consul/query.hpp"
#include "dns/names/answer_table.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/service_records.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace dns {

// The limits of a thread's cache. The service that was read last does not count.
inline constexpr std::size_t cached_name_bytes_max = std::size_t{16} << 20U;
inline constexpr std::size_t cached_instances_max = 50'000;
// A name below a larger service takes too long to compile for a cache, so the version keeps it.
inline constexpr std::size_t cached_names_service_max = 1000;

class ServiceVersion;

// The versions of a service that another site has.
struct SiteVersions {
    std::shared_ptr<const agent::catalog::ServiceView> whole = {};  // with all spellings
    // Also for "any" and "all". With a rule also for `home_site`: null if this site lacks it.
    std::map<std::string, std::shared_ptr<const ServiceVersion>, std::less<>> by_site = {};

    [[nodiscard]] std::shared_ptr<const ServiceVersion> find(std::string_view site) const {
        const auto found = by_site.find(site);
        return found == by_site.end() ? nullptr : found->second;
    }
};

// The service of a prepared query. Each is null if there is none.
struct QueriedService {
    std::shared_ptr<const ServiceVersion> home;
    std::shared_ptr<const SiteVersions> abroad = {};
    std::shared_ptr<const agent::sites::Sites> sites = {};
};

class ServiceVersion final : public AnswerSource {
public:
    // `earlier`: any earlier version of the service; null if it is new.
    ServiceVersion(Compilation& compilation, ServiceContent content, const ServiceVersion* earlier);

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override;
    [[nodiscard]] const Answers* find_below(std::string_view key) const override;
    [[nodiscard]] const ServiceContent& content() const { return content_; }

    // Returns the source of a prepared query's name.
    static std::shared_ptr<const AnswerSource> source_of(QueriedService service,
                                                         agent::consul::PreparedQuery query);
    // The memory that the names in this thread's cache take.
    static std::size_t cached_name_bytes();

private:
    class NameSource;
    class QuerySource;
    class QuerySourceWithSites;
    struct SharedRecords;

    [[nodiscard]] bool keeps_names() const {
        return content_.instances() > cached_names_service_max;
    }
    // Tells the names of different sites apart in a thread's cache.
    [[nodiscard]] std::uint64_t cache_scope() const {
        return content_.where.scope == agent::catalog::Scope::home ? 0 : first_number_;
    }
    [[nodiscard]] const Answers* add_below(std::string_view key) const;
    [[nodiscard]] ServiceRecords& cached_records() const;
    template <class Compile>
    [[nodiscard]] AnswerSet compile_with(Compile compile) const;
    template <class Use>
    [[nodiscard]] auto with_records_below(Use use) const;

    Compilation& compilation_;
    const ServiceContent content_;
    const std::uint64_t number_;                           // unique in the process
    const std::uint64_t first_number_;                     // of the service's first version
    std::shared_ptr<SharedRecords> shared_;                // null: the service is small
    mutable std::map<Labels, SourcedAnswers> kept_names_;  // under the mutex of shared_
};

}  // namespace dns
