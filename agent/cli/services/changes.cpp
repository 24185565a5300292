#include "agent/cli/services/changes.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cli/moment.hpp"
#include "agent/cli/reply.hpp"
#include "agent/status/journal/entry.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::cli {
namespace {

bool has_come(const ChangeEntry& entry) {
    return entry.change == journal::registered || entry.change == journal::held;
}
bool has_gone(const ChangeEntry& entry) {
    return entry.change == journal::gone || entry.change == journal::no_longer_held;
}

std::string paint_state(const Console& console, const std::string& state) {
    const bool is_state =
        state == "passing" || state == "warning" || state == "critical" || state == "maintenance";
    return is_state ? paint_health(console, state) : state;
}

// Only the fields that name the entry.
journal::Entry names_in(const ChangeEntry& entry) {
    return {.kind = entry.kind == "key" ? journal::Subject::key : journal::Subject::cluster,
            .service = entry.service,
            .instance = entry.instance,
            .host = entry.host,
            .key = entry.key,
            .what = entry.change};
}

std::string change_of(const Console& console, const ChangeEntry& entry) {
    auto step = entry.from.empty() || entry.to.empty()
                    ? entry.to
                    : paint_state(console, entry.from) + " -> " + paint_state(console, entry.to);
    if (entry.change == "state") return step;
    const auto word = entry.change.empty() ? entry.what : entry.change;
    const bool is_clear = entry.kind == "instance" && (has_come(entry) || has_gone(entry));
    return step.empty() || is_clear ? word : word + " " + step;
}

void place(Instance& instance, const std::string& address) {
    const auto read = net::parse_host_port(address);
    if (!read) return;
    instance.address = read->host;
    instance.port = read->port;
}

void undo_one(std::vector<Instance>& now, const ChangeEntry& entry) {
    const auto found = std::find_if(now.begin(), now.end(), [&](const Instance& one) {
        return one.id == entry.instance && one.node == entry.host;
    });
    const bool is_there = found != now.end();
    if (has_come(entry)) {
        if (is_there) now.erase(found);
    } else if (has_gone(entry)) {
        if (is_there) return;
        Instance gone;
        gone.node = entry.host;
        gone.id = entry.instance;
        gone.health = entry.from;
        place(gone, entry.address);
        now.push_back(std::move(gone));
    } else if (is_there && entry.change == "state") {
        found->health = entry.from;
    } else if (is_there && entry.change == "changed" && !entry.from.empty()) {
        place(*found, entry.from);
    }
}

}  // namespace

ChangeEntry read_change(const JsonReader& in) {
    ChangeEntry entry{in.text("ID"),
                      in.number("TimeMs"),
                      in.text("Kind"),
                      in.text("Service"),
                      in.text("ServiceID"),
                      in.text("Node"),
                      in.text("Key"),
                      in.text("Change"),
                      in.text("From"),
                      in.text("To"),
                      in.text("Reason"),
                      in.text("By"),
                      in.text("Address"),
                      in.text("What")};
    if (!entry.id.empty()) return entry;
    // An agent of an earlier release.
    entry.why = in.text("Why");
    const auto instance = in.text("Instance");
    const auto at = instance.rfind('@');
    entry.instance = instance.substr(0, at);
    if (at != std::string::npos) entry.host = instance.substr(at + 1);
    entry.id = std::to_string(entry.time_ms) + instance + entry.service + entry.what;
    return entry;
}

bool is_about(const ChangeEntry& entry, std::string_view name) {
    return journal::is_about(names_in(entry), name);
}

Row row_of(const Console& console, const ChangeEntry& entry) {
    auto why = entry.why;
    if (!entry.by.empty()) why += (why.empty() ? "by " : ", by ") + entry.by;
    return {format_moment(entry.time_ms, console.clock_ms()),
            journal::name_of(names_in(entry)),
            change_of(console, entry),
            why};
}

std::vector<Instance> undo(std::vector<Instance> now, const std::vector<ChangeEntry>& changes) {
    std::for_each(changes.rbegin(), changes.rend(), [&now](const auto& entry) {
        if (entry.kind == "instance") undo_one(now, entry);
    });
    std::sort(now.begin(), now.end(), [](const Instance& a, const Instance& b) {
        return std::tie(a.node, a.id) < std::tie(b.node, b.id);
    });
    return now;
}

std::vector<ChangeEntry> find_gone(const std::vector<ChangeEntry>& changes) {
    std::vector<ChangeEntry> gone;
    for (const auto& entry : changes) {
        if (entry.kind != "instance" || !(has_come(entry) || has_gone(entry))) continue;
        std::erase_if(gone, [&](const ChangeEntry& one) {
            return one.instance == entry.instance && one.host == entry.host;
        });
        if (has_gone(entry)) gone.push_back(entry);
    }
    return gone;
}

}  // namespace agent::cli
