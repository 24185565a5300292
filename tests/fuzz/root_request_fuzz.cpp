// What an agent that was taken over may send to the root helper: read, and put into the files that
// the helper writes.

#include "agent/discovery/connections/close_request.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/connections/slots.hpp"
#include "agent/discovery/sinks/haproxy.hpp"
#include "agent/discovery/sinks/root_request.hpp"
#include "agent/discovery/sinks/template.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    if (const auto all = agent::connections::parse_redirections(fuzz::Input(bytes, size).rest())) {
        fuzz::expect(agent::connections::parse_redirections(encode(*all)) == all);
        for (const auto& each : *all)
            fuzz::expect(make_slots(each.any.of_host).size() == each.any.of_host.size());
    }
    if (const auto report =
            agent::connections::parse_hook_report(std::string(fuzz::Input(bytes, size).rest())))
        fuzz::expect(agent::connections::parse_hook_report(encode(*report)) == report);
    if (const auto dead =
            agent::connections::decode_close_request(fuzz::Input(bytes, size).rest())) {
        const auto read_again = agent::connections::decode_close_request(encode(*dead));
        fuzz::expect(read_again && read_again->dead.size() <= dead->dead.size());
    }

    const auto request = agent::sinks::parse_root_request(fuzz::Input(bytes, size).rest());
    if (!request || !request->set) return 0;
    const auto again = agent::sinks::parse_root_request(encode(*request));
    fuzz::expect(again && again->set && again->set->size() == request->set->size());

    // No text of theirs begins a line, a word or a statement of its own.
    const auto count = [](std::string_view text, std::string_view marks) {
        return std::count_if(
            text.begin(), text.end(), [&](char c) { return marks.find(c) != marks.npos; });
    };
    std::size_t instances = 0;
    for (const auto& service : *request->set) instances += service->instances.size();
    const auto filled =
        agent::sinks::fill_in("{{#services}}{{name}}\n{{#instances}}{{id}} {{address}} "
                              "{{zone}}\n{{/instances}}{{/services}}",
                              agent::sinks::to_json(*request->set))
            .text;
    const auto lines = request->set->size() + instances;
    fuzz::expect(filled.value && count(*filled.value, "\n") <= static_cast<long>(lines));
    fuzz::expect(count(*filled.value, " ") <= static_cast<long>(2 * instances));
    fuzz::expect(count(*filled.value, "{};\"'\\#\t\r") == 0);

    const auto file = agent::sinks::haproxy_file(*request->set, {});
    fuzz::expect(count(file, "\"'\\\t\r") == 0);
    fuzz::expect(count(file, "\n") <= static_cast<long>(3 + 4 * request->set->size() + instances));
    return 0;
}
