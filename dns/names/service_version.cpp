#include "dns/names/service_version.hpp"

#include "agent/consul/query_failover.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <mutex>
#include <unordered_map>
#include <utility>
#include <vector>

namespace dns {

namespace {

// A service of this size is read again for its own name, so that it takes no room in a cache.
constexpr std::size_t uncached_instances_max = 24;
static_assert(uncached_instances_max <= cached_names_service_max);
constexpr std::size_t cached_name_overhead_bytes = 320;  // besides its answers and its key
constexpr std::size_t cached_service_overhead_instances = 2;

std::uint64_t next_version_number() {
    static std::atomic<std::uint64_t> last{0};
    return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

// The names below services that one thread has been asked for.
class NameCache {
public:
    struct Key {
        std::string_view labels;
        std::uint64_t scope = 0;

        bool operator==(const Key&) const = default;
    };

    static NameCache& of_thread() {
        thread_local NameCache mine;
        return mine;
    }

    // Returns null unless it has the name, of this version.
    const Answers* find(Key key, std::uint64_t version) {
        tidy();
        const auto found = names_.find(key);
        if (found == names_.end() || found->second.version != version) return nullptr;
        return found->second.answers;
    }

    // `owned` is `answers`, or null if the version or another name of it owns them.
    const Answers* add(Key key,
                       std::uint64_t version,
                       const Answers* answers,
                       std::unique_ptr<SourcedAnswers> owned) {
        auto& name = names_[{Labels(key.labels), key.scope}];
        if (name.owned) replaced_.push_back(std::move(name.owned));
        bytes_ -= name.bytes;
        name = {version, 0, answers, std::move(owned)};
        charge(key, cached_name_overhead_bytes + 2 * key.labels.size());
        return answers;
    }

    // The cache must have the name.
    void charge(Key key, std::size_t bytes) {
        names_.find(key)->second.bytes += bytes;
        bytes_ += bytes;
    }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
    struct Name {
        std::uint64_t version = 0;
        std::size_t bytes = 0;
        const Answers* answers = nullptr;
        std::unique_ptr<SourcedAnswers> owned;
    };
    struct OwnKey {
        Labels labels;
        std::uint64_t scope = 0;

        operator Key() const { return {labels, scope}; }  // NOLINT(*-explicit-*): as string_view
    };
    struct Hash {
        using is_transparent = void;
        std::size_t operator()(Key key) const {
            return std::hash<std::string_view>()(key.labels) + key.scope;
        }
    };
    struct Equal {
        using is_transparent = void;
        bool operator()(Key a, Key b) const { return a == b; }
    };

    // Answers are in use until their ReadSection ends.
    void tidy() {
        const auto section = ReadSection::count();
        if (std::exchange(section_, section) == section) return;
        replaced_.clear();
        if (bytes_ <= cached_name_bytes_max) return;
        names_.clear();
        bytes_ = 0;
    }

    std::unordered_map<OwnKey, Name, Hash, Equal> names_;
    std::vector<std::unique_ptr<SourcedAnswers>> replaced_;
    std::size_t bytes_ = 0;
    std::uint64_t section_ = 0;
};

// The services that one thread has read.
struct RecordsCache {
    struct Service {
        std::uint64_t version = 0;
        std::size_t instances = 0;
        std::unique_ptr<ServiceRecords> records;
    };

    std::unordered_map<std::uint64_t, Service> services;  // by their first version
    std::size_t instances = 0;
};

}  // namespace

// Each version hands this on to the next.
struct ServiceVersion::SharedRecords {
    std::size_t most_instances = 0;  // of all these versions; for the agent thread
    std::mutex mutex;
    std::uint64_t version = 0;
    std::unique_ptr<ServiceRecords> records;
};

template <class Use>
auto ServiceVersion::with_records_below(Use use) const {
    if (!shared_) return use(cached_records());
    const std::scoped_lock lock(shared_->mutex);
    if (shared_->version != number_) {
        shared_->records = std::make_unique<ServiceRecords>(
            compilation_, content_, compilation_.options.selection, shared_->records.get());
        shared_->version = number_;
    }
    return use(*shared_->records);
}

// It is used only while its version is the one in the table, or was in this ReadSection.
class ServiceVersion::NameSource final : public AnswerSource {
public:
    NameSource(const ServiceVersion& service, std::string_view key)
        : service_(service), key_(key) {}

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override {
        auto answers = service_.with_records_below(
            [&](ServiceRecords& records) { return records.compile_below(key_, wanted); });
        if (service_.keeps_names()) return answers;
        for (const auto& answer : answers.slots)
            if (answer)
                NameCache::of_thread().charge({key_, service_.cache_scope()},
                                              answer->memory_bytes());
        return answers;
    }

private:
    const ServiceVersion& service_;
    const Labels key_;
};

template <class Compile>
AnswerSet ServiceVersion::compile_with(Compile compile) const {
    if (content_.instances() > uncached_instances_max) return compile(cached_records());
    ServiceRecords records(compilation_, content_, compilation_.options.selection);
    return compile(records);
}

// A prepared query, in the sites of one version.
class ServiceVersion::QuerySource final : public AnswerSource {
public:
    using Query = std::shared_ptr<const agent::consul::PreparedQuery>;

    QuerySource(std::shared_ptr<const ServiceVersion> service, Query query)
        : service_(std::move(service)), query_(std::move(query)) {}

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override {
        if (!service_) return {};
        return service_->compile_with(
            [&](ServiceRecords& records) { return records.compile_query(*query_, wanted); });
    }
    [[nodiscard]] const Answers* find_in_site(std::string_view site) const override {
        return site == home_site || is_several_sites(site) ? nullptr : &none();
    }
    [[nodiscard]] std::string_view queried_service() const override {
        return query_ ? std::string_view(query_->service.service) : std::string_view();
    }
    // For a site that lacks the service.
    static const Answers& none() {
        static const SourcedAnswers answers(std::make_shared<const QuerySource>(nullptr, nullptr));
        return answers;
    }

private:
    const std::shared_ptr<const ServiceVersion> service_;
    const Query query_;
};

// A prepared query whose service another site has. Only its name without a site fails over.
class ServiceVersion::QuerySourceWithSites final : public AnswerSource {
public:
    QuerySourceWithSites(QueriedService service, QuerySource::Query query)
        : service_(std::move(service)), query_(std::move(query)) {
        const auto add = [this](std::string_view site, const auto& version) {
            by_site_.try_emplace(std::string(site),
                                 std::make_shared<const QuerySource>(version, query_));
        };
        add(home_site, service_.home);
        for (const auto& [site, version] : service_.abroad->by_site) add(site, version);
    }

    [[nodiscard]] AnswerSet compile(const Kinds& wanted) const override {
        const auto& [home, abroad, sites] = service_;
        const auto site =
            sites ? choose_query_site(query_->service, abroad->whole.get(), *sites).site : "";
        return QuerySource(site.empty() ? home : abroad->find(site), query_).compile(wanted);
    }
    [[nodiscard]] const Answers* find_in_site(std::string_view site) const override {
        const auto found = by_site_.find(site);
        return found == by_site_.end() ? &QuerySource::none() : &found->second;
    }
    [[nodiscard]] std::string_view queried_service() const override {
        return query_->service.service;
    }

private:
    const QueriedService service_;
    const QuerySource::Query query_;
    std::map<std::string, SourcedAnswers, std::less<>> by_site_;
};

ServiceVersion::ServiceVersion(Compilation& compilation,
                               ServiceContent content,
                               const ServiceVersion* earlier)
    : compilation_(compilation),
      content_(std::move(content)),
      number_(next_version_number()),
      first_number_(earlier != nullptr ? earlier->first_number_ : number_) {
    const auto instances = content_.instances();
    if (instances <= uncached_instances_max) return;
    if (earlier != nullptr) shared_ = earlier->shared_;
    // Otherwise a service that has shrunk would keep its former instances until it is asked for.
    if (!shared_ || shared_->most_instances > 2 * instances)
        shared_ = std::make_shared<SharedRecords>();
    shared_->most_instances = std::max(shared_->most_instances, instances);
}

AnswerSet ServiceVersion::compile(const Kinds& wanted) const {
    return compile_with([&](ServiceRecords& records) { return records.compile_own(wanted); });
}

const Answers* ServiceVersion::find_below(std::string_view key) const {
    auto& cache = NameCache::of_thread();
    if (const auto* answers = cache.find({key, cache_scope()}, number_)) return answers;
    const auto has_it = [&](ServiceRecords& records) { return records.has_below(key); };
    if (!content_.may_have_below(key) || !with_records_below(has_it)) return nullptr;
    // All orders of the same tags share their answers.
    const auto usual =
        with_records_below([&](ServiceRecords& records) { return records.usual_key(key); });
    const auto* answers = usual == key ? nullptr : cache.find({usual, cache_scope()}, number_);
    if (answers == nullptr) answers = add_below(usual);
    return usual == key ? answers : cache.add({key, cache_scope()}, number_, answers, nullptr);
}

const Answers* ServiceVersion::add_below(std::string_view key) const {
    auto& cache = NameCache::of_thread();
    auto source = std::make_shared<const NameSource>(*this, key);
    if (keeps_names()) {
        std::unique_lock lock(shared_->mutex);
        const auto& kept = kept_names_.try_emplace(Labels(key), std::move(source)).first->second;
        lock.unlock();
        return cache.add({key, cache_scope()}, number_, &kept, nullptr);
    }
    auto owned = std::make_unique<SourcedAnswers>(std::move(source));
    const auto* answers = owned.get();
    return cache.add({key, cache_scope()}, number_, answers, std::move(owned));
}

// The result is valid until the thread's next call.
ServiceRecords& ServiceVersion::cached_records() const {
    thread_local RecordsCache cache;
    auto& known = cache.services[first_number_];
    if (known.version == number_) return *known.records;
    RecordsCache::Service read{
        number_,
        content_.instances() + cached_service_overhead_instances,
        std::make_unique<ServiceRecords>(
            compilation_, content_, compilation_.options.selection, known.records.get())};
    cache.instances -= known.instances;
    if (cache.instances > cached_instances_max) cache = {};
    cache.instances += read.instances;
    return *(cache.services[first_number_] = std::move(read)).records;
}

std::shared_ptr<const AnswerSource> ServiceVersion::source_of(QueriedService service,
                                                              agent::consul::PreparedQuery query) {
    auto shared = std::make_shared<const agent::consul::PreparedQuery>(std::move(query));
    if (service.abroad)
        return std::make_shared<const QuerySourceWithSites>(std::move(service), std::move(shared));
    return std::make_shared<const QuerySource>(std::move(service.home), std::move(shared));
}

std::size_t ServiceVersion::cached_name_bytes() { return NameCache::of_thread().bytes(); }

}  // namespace dns
