#include "agent/cli/cluster/host_facts.hpp"

#include "agent/base/net/short_duration.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/table.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace agent::cli {
namespace {

struct FactsReply {
    std::vector<Row> rows;
    std::vector<std::string> conditions;
    std::string why;  // if hosts are missing
};

std::string format_share(std::int64_t free, std::int64_t all) {
    return all <= 0 ? "-" : fmt::format("{} %", free * 100 / all);
}

// "1.5 GiB"
std::string format_bytes(std::int64_t bytes) {
    constexpr double mib = 1U << 20U;
    constexpr double kib = 1024;
    const auto size = static_cast<double>(bytes) / mib;
    return size < kib ? fmt::format("{:.0f} MiB", size) : fmt::format("{:.1f} GiB", size / kib);
}

// Whole days after two of them: "12d".
std::string format_uptime(std::int64_t seconds) {
    constexpr std::int64_t day = 86'400;
    if (seconds >= 2 * day) return std::to_string(seconds / day) + "d";
    return net::short_duration(
        std::chrono::floor<std::chrono::minutes>(std::chrono::seconds(seconds)));
}

std::string format_clock(const JsonReader& host) {
    const auto ahead = host.number("ClockAheadMs");
    const auto behind = host.number("ClockBehindMs");
    if (ahead == 0 && behind == 0) return "right";
    const std::chrono::milliseconds difference(std::max(ahead, behind));
    return net::short_duration(std::chrono::round<std::chrono::seconds>(difference)) +
           (ahead > 0 ? " ahead" : " behind");
}

// "/var 12 %, / 80 %"
std::string format_disks(const JsonReader& host) {
    std::string text;
    for (const auto& disk : read_list(host, "Disks", [](const JsonReader& in) {
             const auto room = in.flag("ReadOnly")
                                   ? "read-only"
                                   : format_share(in.number("FreeBytes"), in.number("Bytes"));
             return in.text("Path") + " " + room;
         }))
        text += (text.empty() ? "" : ", ") + disk;
    return or_dash(std::move(text));
}

Row row_of_host(const JsonReader& host) {
    constexpr double percent = 100;
    const auto memory = host.number("MemoryBytes");
    return {or_dash(host.text("Node")),
            or_dash(host.text("Version")),
            format_uptime(host.number("UptimeSeconds")),
            fmt::format("{:.2f} of {}",
                        static_cast<double>(host.number("LoadPercent")) / percent,
                        host.number("Processors")),
            format_share(host.number("FreeMemoryBytes"), memory) + " of " + format_bytes(memory),
            format_disks(host),
            format_clock(host)};
}

FactsReply read_facts(const JsonReader& in) {
    FactsReply reply;
    reply.why = in.text("Why");
    reply.rows = read_list(in, "Hosts", [&](const JsonReader& host) {
        const auto* conditions = host.find("Conditions");
        if (conditions != nullptr && conditions->is_object()) {
            for (const auto& [name, text] : conditions->get_object())
                if (text.is_string())
                    reply.conditions.push_back(host.text("Node") + ": " + to_text(text));
        }
        return row_of_host(host);
    });
    return reply;
}

}  // namespace

int print_host_facts(const Console& console,
                     const std::string& http_addr,
                     const std::string& node,
                     bool as_json) {
    const auto path =
        node.empty() ? "/v1/roster/hosts" : "/v1/roster/hosts/" + coord::percent_encode(node);
    const auto reply = ApiClient(http_addr).get(path);
    auto read = read_object(reply, read_facts);
    if (const auto* failure = std::get_if<ApiFailure>(&read))
        return complain(console, "members", *failure);
    warn_if_partial(console, "members", reply);
    auto& [rows, conditions, why] = std::get<FactsReply>(read);
    if (as_json) {
        print_json(console, reply);
    } else if (!rows.empty()) {
        std::sort(rows.begin(), rows.end());
        rows.insert(rows.begin(),
                    {"NODE", "VERSION", "UP", "LOAD", "MEMORY FREE", "DISK FREE", "CLOCK"});
        console.out << format_table(std::move(rows));
        for (const auto& condition : conditions) console.out << printable(condition) << '\n';
    }
    if (why.empty()) return exit_ok;
    return complain(console, "members", {exit_failed, why});
}

}  // namespace agent::cli
