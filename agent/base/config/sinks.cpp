#include "agent/base/config/sinks.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>

namespace agent::config {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;

constexpr std::size_t sinks_max = 100;

const SinkKind* find_kind(std::string_view name) {
    const auto& rows = sink_kinds;
    const auto row =
        std::find_if(rows.begin(), rows.end(), [&](const auto& one) { return one.name == name; });
    return row == rows.end() ? nullptr : &*row;
}

Kind<const SinkKind*> kind_row() {
    std::vector<std::string_view> names;
    for (const auto& row : sink_kinds) names.push_back(row.name);
    return {"one of " + enumerate(names),
            [](const toml::node& node) -> std::optional<const SinkKind*> {
                const auto word = node.value_exact<std::string>();
                const auto* row = word ? find_kind(*word) : nullptr;
                return row == nullptr ? std::nullopt : std::optional(row);
            }};
}

Kind<std::string> absolute_path() {
    return text_that("an absolute path",
                     [](std::string_view text) { return text.starts_with('/'); });
}

Kind<std::string> single_line() {
    return text_that("one line", [](std::string_view text) {
        return text.find_first_of("\r\n") == std::string_view::npos;
    });
}

void take_absolute(TableReader& in, std::string_view key, std::filesystem::path& out) {
    std::string written;
    in.take(key, written, absolute_path());
    out = written;
}

void check_keys(TableReader& in, const SinkKind& row) {
    for (const auto key : row.required) {
        if (!in.has(key))
            in.report("a sink of kind \"" + std::string(row.name) + "\" needs \"" +
                      std::string(key) + "\"");
    }
    const auto has = [](const auto& keys, auto key) {
        return std::find(keys.begin(), keys.end(), key) != keys.end();
    };
    std::set<std::string_view> others;
    for (const auto& other : sink_kinds) {
        others.insert(other.required.begin(), other.required.end());
        others.insert(other.optional.begin(), other.optional.end());
    }
    for (const auto key : others) {
        if (in.has(key) && !has(row.required, key) && !has(row.optional, key))
            in.report("a sink of kind \"" + std::string(row.name) + "\" has no \"" +
                          std::string(key) + "\"",
                      key);
    }
}

bool is_one_label(const std::string& name) {
    return name.find('.') == std::string::npos && net::is_domain(name);
}

SinkConfig read_sink(TableReader& in) {
    SinkConfig sink;
    in.take("name",
            sink.name,
            text_that("a name of letters, digits, hyphens and underscores, such as \"edge\"",
                      is_one_label));
    const SinkKind* row = nullptr;
    in.take("kind", row, kind_row());
    in.take_list("services", sink.services, text());
    in.take_list("tags", sink.tags, text());
    in.take("zone", sink.zone, text());
    in.take("site", sink.site, text_that("the name of a site, \"any\" or \"all\"", is_one_label));
    in.take("passing", sink.only_passing, boolean());
    if (row != nullptr) {
        sink.kind = row->name;
        sink.wait_min = row->wait_min;
        sink.wait_max = row->wait_max;
    }
    in.take("wait_min", sink.wait_min, duration(milliseconds(0), minutes(10)));
    in.take("wait_max", sink.wait_max, duration(milliseconds(0), minutes(10)));
    in.take("timeout", sink.timeout, duration(milliseconds(100), minutes(10)));
    take_absolute(in, "into", sink.into);
    take_absolute(in, "template", sink.source);
    take_command(in, "command", sink.command);
    take_command(in, "validate", sink.validate);
    take_command(in, "reload", sink.reload);
    take_absolute(in, "pid_file", sink.pid_file);
    in.take("socket",
            sink.socket,
            text_that("an absolute path of at most 107 bytes", [](std::string_view text) {
                return text.starts_with('/') &&
                       text.size() <= 107;  // sun_path, with its final zero
            }));
    in.take_list("backend", sink.backend, single_line());
    in.take("server", sink.server, single_line());
    in.take("as_root", sink.as_root, boolean());
    in.finish();
    if (!in.has("kind")) in.report("a sink needs a \"kind\"");
    if (!in.has("name")) in.report("a sink needs a \"name\"");
    if (!in.has("services")) in.report("a sink needs \"services\"");
    if (row != nullptr) check_keys(in, *row);
    const auto is_pattern = [](std::string_view service) { return service.ends_with('*'); };
    if (row != nullptr && !row->takes_patterns &&
        std::any_of(sink.services.begin(), sink.services.end(), is_pattern)) {
        in.report("a sink of kind \"" + std::string(row->name) +
                      "\" needs the names of its services: with a pattern, a service that anyone "
                      "registers could replace one of your backends",
                  "services");
    }
    return sink;
}

}  // namespace

void take_command(TableReader& in, std::string_view key, std::vector<std::string>& out) {
    in.take_one_or_list(key, out, text());
    if (in.is_text(key)) out = {"/bin/sh", "-c", out.front()};
}

void read_sinks(TableReader& in, std::vector<SinkConfig>& sinks) {
    std::set<std::string> names;
    std::set<std::filesystem::path> files;
    for (const auto* table : in.take_tables("sink")) {
        auto reader = in.inner(*table, "sink");
        sinks.push_back(read_sink(reader));
        const auto& sink = sinks.back();
        if (!sink.name.empty() && !names.insert(sink.name).second)
            reader.report("another sink has the name \"" + sink.name + "\"", "name");
        if (!sink.into.empty() && !files.insert(sink.into).second)
            reader.report("another sink writes " + sink.into.string(), "into");
    }
    if (sinks.size() > sinks_max)
        in.report("at most " + std::to_string(sinks_max) + " sinks are allowed", "sink");
}

std::string find_other_braces(const std::string& what,
                              const std::vector<std::string>& command,
                              const std::string& mark) {
    const auto has = [&](std::string_view part) {
        return std::ranges::any_of(
            command, [&](const auto& word) { return word.find(part) != std::string::npos; });
    };
    return has("{") && !has("${") && !has(mark)
               ? what + " has braces, but only " + mark + " is replaced"
               : "";
}

}  // namespace agent::config
