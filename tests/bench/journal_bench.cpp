// Measures the journal: octets on disk for a day of changes, and CPU time per entry.
//
//   journal_bench [changes a second] [services] [instances of each]     defaults: 20 300 10
//
// The entries come from publications of a catalog: instances fail and recover, with an output of
// their check that has a number in it; one in ten changes is an instance that goes and comes back;
// one in a hundred is a person's. They are written every two seconds, as the agent does.

#include "agent/status/journal/changes.hpp"
#include "agent/status/journal/segments.hpp"
#include "tests/support/packed_entries.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <random>
#include <string>
#include <vector>

namespace {

using agent::CatalogIndex;
using agent::catalog::InstanceView;
using agent::catalog::NodeView;
using agent::catalog::Publication;
using agent::catalog::ServiceView;
using agent::journal::Entry;

constexpr std::int64_t begin_ms = 1'700'000'000'000;
constexpr int seconds_a_day = 86'400;
constexpr int written_every = 2;

double cpu_seconds() {
    ::timespec used{};
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

class World {
public:
    World(int services, int instances) {
        for (int i = 0; i < services; ++i) {
            auto view = std::make_shared<ServiceView>();
            view->name = "service-" + std::to_string(i);
            for (int k = 0; k < instances; ++k)
                view->instances =
                    view->instances.changed({}, {make(view->name, k, agent::Health::passing, "")});
            services_.push_back(std::move(view));
        }
        Publication first;
        first.synced = first.connected = true;
        for (const auto& service : services_) first.services.push_back({.after = service});
        changes_.of(first, begin_ms);
    }

    // One random change, in a publication of its own.
    std::vector<Entry> change(std::int64_t now_ms) {
        now_ms_ = now_ms;
        ++index_;
        const auto number = random_() % services_.size();
        if (random_() % 100 == 0) return {person(services_[number]->name)};
        auto next = std::make_shared<ServiceView>(*services_[number]);
        next->index = CatalogIndex{index_};
        const auto at = random_() % next->instances.size();
        const auto anew = make(next->name, static_cast<int>(at), agent::Health::passing, "");
        auto instance = next->instances.with_id(anew.record.node(), anew.record.id()).front();
        if (random_() % 20 == 0) {
            Publication gone = step(services_[number], nullptr);
            auto without = std::make_shared<ServiceView>(*next);
            without->instances = next->instances.changed({&instance}, {});
            gone.services = {{services_[number], without}};
            auto entries = changes_.of(gone, now_ms);
            ++index_;
            next->instances = without->instances.changed({}, {anew});
            Publication back = step(nullptr, nullptr);
            back.services = {{without, next}};
            for (auto& entry : changes_.of(back, now_ms)) entries.push_back(std::move(entry));
            services_[number] = next;
            return entries;
        }
        const bool fails = instance.health() == agent::Health::passing;
        instance = make(next->name,
                        static_cast<int>(at),
                        fails ? agent::Health::critical : agent::Health::passing,
                        fails ? fmt::format("timeout after {} ms", 1000 + random_() % 100) : "ok");
        next->instances = next->instances.changed({&anew}, {instance});
        Publication publication = step(nullptr, nullptr);
        publication.services = {{services_[number], next}};
        services_[number] = next;
        return changes_.of(publication, now_ms);
    }

private:
    [[nodiscard]] Publication step(std::shared_ptr<const ServiceView>, std::nullptr_t) const {
        Publication publication;
        publication.index = publication.changed_at = CatalogIndex{index_};
        publication.synced = publication.connected = publication.exact = true;
        return publication;
    }
    [[nodiscard]] InstanceView
    make(const std::string& service, int number, agent::Health health, std::string output) const {
        auto node = std::make_shared<NodeView>();
        node->record.name = "host" + std::to_string(number);
        node->record.address = "10.0.0." + std::to_string(number);
        agent::InstanceRecord record;
        record.service.name = service;
        record.service.id = service;
        record.service.port = 8080;
        record.node = node->record.name;
        agent::Check check;
        check.definition.id = "tcp:8080";
        check.definition.service_id = service;
        check.status = {health, std::move(output)};
        record.checks = {check};
        agent::catalog::InstanceView view(
            agent::PackedRecord(record), CatalogIndex{index_}, CatalogIndex{index_}, now_ms_);
        view.attach(std::move(node));
        return view;
    }
    [[nodiscard]] Entry person(const std::string& service) const {
        return {.time_ms = now_ms_,
                .index = index_,
                .origin = index_,
                .kind = agent::journal::Subject::instance,
                .service = service,
                .instance = service,
                .host = "host1",
                .what = "drained",
                .why = "release " + std::to_string(index_),
                .by = "user deploy (deploy.service) on host1",
                .request = "PUT /v1/roster/drain/" + service + "?reason=release"};
    }

    agent::journal::Changes changes_;
    std::vector<std::shared_ptr<const ServiceView>> services_;
    std::minstd_rand random_{1};
    std::uint64_t index_ = 1'000'000;
    std::int64_t now_ms_ = begin_ms;
};

}  // namespace

int main(int argc, char** argv) {
    const auto number = [&](int at, int otherwise) {
        return argc > at ? std::atoi(argv[at]) : otherwise;
    };
    const int rate = number(1, 20);
    World world(number(2, 300), number(3, 10));
    const auto folder = std::filesystem::temp_directory_path() / "roster-journal-bench";
    std::filesystem::remove_all(folder);
    agent::journal::Segments segments(folder);
    segments.open(0);

    std::size_t entries = 0;
    double making = 0;
    double writing = 0;
    for (int second = 0; second < seconds_a_day; second += written_every) {
        std::vector<Entry> batch;
        auto begin = cpu_seconds();
        for (int i = 0; i < rate * written_every; ++i) {
            const auto now_ms = begin_ms + std::int64_t{1000} * second + i * 1000 / rate;
            for (auto& entry : world.change(now_ms)) batch.push_back(std::move(entry));
        }
        making += cpu_seconds() - begin;
        begin = cpu_seconds();
        const auto failure =
            segments.append(support::packed_entries(batch), begin_ms + std::int64_t{1000} * second);
        writing += cpu_seconds() - begin;
        if (!failure.empty()) return std::fprintf(stderr, "%s\n", failure.c_str()), 1;
        entries += batch.size();
    }
    const auto bytes = static_cast<double>(segments.size());
    const auto count = static_cast<double>(entries);
    std::printf("%zu entries of a day: %.1f MiB, %.1f bytes each; a week: %.0f MiB\n",
                entries,
                bytes / (1U << 20U),
                bytes / count,
                7 * bytes / (1U << 20U));
    std::printf(
        "CPU per entry: %.2f us to find it (with the catalog's views), %.2f us to write it\n",
        1e6 * making / count,
        1e6 * writing / count);
    const auto begin = cpu_seconds();
    const auto found = agent::journal::read_entries(
        folder, {.limit = 100, .matches = [](const Entry& entry) { return entry.host == "none"; }});
    std::printf("a search through the day: %.2f s\n", cpu_seconds() - begin);
    std::filesystem::remove_all(folder);
    return static_cast<int>(found.entries.size());
}
