// What a host that was taken over may write into its tasks, offers and progress, or send to its root
// helper. The master must be able to plan with it, and to read what it writes itself.
// The input is also tried as the body of a request that chooses hosts.

#include "agent/base/model/field_reader.hpp"
#include "modules/fleet/jobs/allowed_command.hpp"
#include "modules/fleet/jobs/host_choice.hpp"
#include "modules/fleet/jobs/planner.hpp"
#include "modules/fleet/jobs/unit_launcher.hpp"
#include "tests/fuzz/fuzz_input.hpp"
#include "tests/support/publications.hpp"

#include <cstdint>
#include <string>

namespace {

void choose_hosts(const agent::jobs::Targets& targets) {
    static const auto saved = [] {
        agent::NodeRecord record;
        record.zone = "a";
        record.meta = {{"rack", "7"}};
        record.version = "0.3.0";
        const auto a = support::make_node("a", "10.0.0.1", record);
        const auto b = support::make_node("b", "10.0.0.2", record);
        return agent::catalog::collect(
            {support::make_service("web", {{.node = a, .tags = {"canary"}}, {.node = b}})}, {a, b});
    }();
    const std::vector<agent::bulletins::AbsentHost> absent{{.node = "c", .services = {"web"}}};
    const auto job = address({.steps = {"run"}}, targets, agent::jobs::Fleet{saved, absent});
    if (!job.value) return;
    fuzz::expect(!job.value->hosts.empty() && job.value->hosts.size() <= 3);
    fuzz::expect(agent::jobs::decode_job(encode(*job.value)).value.has_value());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    namespace jobs = agent::jobs;
    const std::string text(fuzz::Input(bytes, size).rest());
    const jobs::Job job{.steps = {"stage", "run"}, .hosts = {"a", "b"}, .batch = 1};
    jobs::JobIndex index;
    std::ignore = index.put({"/roster/orders/1", encode(job), {}});
    for (const auto* path : {"/roster/orders/2",
                             "/roster/turns/a",
                             "/roster/turns/a/1",
                             "/roster/turns/a/2",
                             "/roster/progress/job%2F1@a"})
        std::ignore = index.put({path, text, {}});
    jobs::Planner planner(1, 0);
    const auto away = [](const auto&) { return jobs::Presence::away; };
    for (const auto hours : {0, 100}) {
        const auto now = std::chrono::steady_clock::time_point(std::chrono::hours(hours));
        fuzz::expect(planner.plan({index, away, now, 0}).size() <= jobs::transactions_max + 2);
    }
    if (const auto task = jobs::decode_task(text).value)
        fuzz::expect(jobs::decode_task(encode(*task)).value == task);
    if (const auto targets = agent::decode_fields<jobs::Targets>(text).value)
        choose_hosts(*targets);
    choose_hosts({.on = {text}});
    jobs::read_progress_name(text);

    const agent::jobs::CommandConfig command{
        .name = "x", .run = {"/x", "{a}"}, .params = {{"a", "[a-z]*"}}};
    const auto request = jobs::decode_run_request(text).value;
    const auto allowed = request ? jobs::allow_command({command}, *request).value : std::nullopt;
    fuzz::expect(!allowed || allowed->run.at(1).find_first_not_of("abcdefghijklmnopqrstuvwxyz") ==
                                 std::string::npos);
    return 0;
}
