// The znodes below /roster/shares and /roster/repairs, and the ticket of a worker that speaks HTTP.
//
// The input is tried as each of them; its lines are the names of znodes.

#include "agent/discovery/gate/planned_work.hpp"
#include "agent/discovery/gate/rule.hpp"
#include "modules/fleet/repair/cluster_budget.hpp"
#include "modules/fleet/shares/records.hpp"
#include "modules/fleet/shares/worker_request.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <numeric>
#include <sstream>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    namespace shares = agent::shares;
    using fuzz::expect;
    const std::string text(fuzz::Input(bytes, size).rest());

    if (const auto worker = shares::decode_worker(text))
        expect(shares::decode_worker(encode(*worker)).value().parts == worker->parts);
    if (const auto ticket = shares::parse_ticket(text))
        expect(shares::parse_ticket(format(*ticket)).value().version == ticket->version);
    if (const auto held = agent::gate::decode_permits("host1", text).value) {
        const agent::gate::PlannedWork planned{{std::make_shared<agent::gate::HostPermits>(*held)}};
        (void)planned.find_instance("host1", "web", "web", 0);
        agent::repair::find_obstacle(planned.hosts, "host2", {"web", 1, true});
        agent::gate::judge(
            "host2",
            {.instances = {{"web", "web"}}},
            {planned.hosts, [](const auto&) { return nullptr; }, [](const auto&) { return 2U; }});
    }

    const auto parts = shares::decode_size(text).value_or(100);
    std::vector<std::string> names;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) names.push_back(line);
    const auto quotas = shares::compute_quotas(parts, shares::read_worker_names(names));
    expect(std::reduce(quotas.begin(), quotas.end(), std::uint64_t{0}) <= parts);
    expect(shares::order_free(parts, names, 0, 1).size() <= parts);
    return 0;
}
