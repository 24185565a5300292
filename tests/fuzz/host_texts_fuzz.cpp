// Texts that other programs on the host write: their configuration, the kernel's files, the replies
// of HAProxy and systemctl, and the agent's replies to a command.
//
// The first octet selects the kind of text: see `host_text_readers`.

#include "agent/base/host/callers.hpp"
#include "agent/base/host/disks.hpp"
#include "agent/base/host/sockets.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/cli/moment.hpp"
#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/json_text.hpp"
#include "agent/cli/resolver/name_switch.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/services/changes.hpp"
#include "agent/cli/services/stop_limit.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/sinks/haproxy.hpp"
#include "agent/discovery/sinks/haproxy_inherited.hpp"
#include "agent/discovery/sinks/template_text.hpp"
#include "modules/fleet/commands/job_tables.hpp"
#include "modules/fleet/commands/set_tables.hpp"
#include "modules/fleet/commands/share_tables.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <sstream>
#include <string>

namespace {

using fuzz::expect;

constexpr std::int64_t host_now_ms = 1'800'000'000'000;

void try_daemon_json(const std::string& text) {
    namespace cli = agent::cli;
    const auto changed = cli::docker_text(text, "172.17.0.1").value;
    expect(changed.has_value() == cli::find_member(text, "dns").value.has_value());
    if (!changed) return;
    expect(cli::find_member(*changed, "dns").value.value() == R"(["172.17.0.1"])");
    expect(cli::restore_docker_text(*changed, text).value == text);
    const auto without = cli::without_member(*changed, "dns").value.value();
    expect(cli::find_member(without, "dns").value.has_value());  // It is still valid JSON.
}

void try_resolver_files(const std::string& text) {
    namespace cli = agent::cli;
    const auto conf = cli::parse_resolv_conf(text);
    const auto ours = cli::parse_resolv_conf(format_with_server(conf, "127.0.0.1"));
    expect(ours.nameservers.size() == 1 && ours.search == conf.search);
    cli::with_later_edits(text, "search a\n");
    cli::with_later_edits("nameserver 10.0.0.1\n", text);
    cli::search_domains(conf);
    expect(option_of(ours, "ndots", 1) == option_of(conf, "ndots", 1));

    const auto names = cli::parse_name_switch(text);
    asks_dns(names, "roster.internal");
    for (const bool has_module : {false, true}) advise(names, has_module, "roster.internal");
    format(names.sources);
}

void try_haproxy(const std::string& text) {
    namespace sinks = agent::sinks;
    const agent::config::SinkConfig sink{};
    const auto keywords = sinks::dynamic_keywords(sinks::find_defaults({text, text}), sink);
    expect(keywords.find('\n') == std::string::npos);
    sinks::DesiredService web{};
    web.name = "web";
    auto& instance = web.instances.emplace_back();
    instance.id = "a";
    instance.node = "host1";
    instance.address = "10.0.0.1";
    const sinks::DesiredSet wanted{std::make_shared<const sinks::DesiredService>(web)};
    sinks::compare_haproxy(wanted, sinks::parse_haproxy(text), keywords);
    sinks::parse_haproxy_process(text, sink);
    sinks::has_been_unused(text, {"web", "a.host1", "3 4 2"}, std::chrono::seconds(60));
}

void try_template(const std::string& text) {
    std::size_t end = 0;
    for (const auto& tag : agent::sinks::find_tags(text)) {
        expect(end <= tag.begin && tag.begin < tag.end && tag.end <= text.size());
        end = tag.end;
    }
}

void try_kernel_files(const std::string& text) {
    agent::host::Mounts().find(text, text);
    agent::host::find_memory([&](const std::string&) { return text.substr(0, 512); });
    agent::host::place_in(text, "/", [] { return true; });
    agent::host::place_in(text, text.substr(0, text.size() / 2), [] { return false; });
    agent::cli::unit_of_group(text);
    std::istringstream udp(text);
    for (const auto& listener : agent::host::parse_udp_table(udp)) expect(!listener.is_tcp);
    std::istringstream tcp(text);
    agent::host::parse_tcp_table(tcp);
}

void try_words(const std::string& text) {
    namespace cli = agent::cli;
    namespace net = agent::net;
    if (const auto span = net::parse_duration(text)) {
        expect(span->count() >= 0 && cli::without_margin(*span) <= *span);
        expect(net::parse_duration(net::spell_for_go(text)) == span);
    }
    for (const auto tense : {net::Tense::past, net::Tense::future}) {
        if (const auto moment = net::parse_moment(text, host_now_ms, tense))
            cli::format_moment(*moment, host_now_ms);
    }
    cli::keeps_container_names(text);
}

void try_reply(const std::string& text) {
    namespace cli = agent::cli;
    std::ostringstream out;
    const cli::Console console{out, out, true, [] { return host_now_ms; }};
    cli::PrintableStream(out, false) << text;
    expect(coord::printable(out.str(), "\n\t") == out.str());
    cli::PrintableStream(out, true) << cli::format_table({{text, text}});
    const auto jobs = agent::decode_json<cli::fleet::ShownJobs>(text, cli::fleet::read_jobs).value;
    if (jobs) format_jobs(console, *jobs, 10);
    if (const auto job =
            agent::decode_json<cli::fleet::ShownJob>(text, cli::fleet::read_job).value) {
        format_job(console, *job);
        percent_of(*job);
    }
    if (const auto share =
            agent::decode_json<cli::fleet::ShownShare>(text, cli::fleet::read_share).value)
        cli::fleet::format_shares({*share}, jobs.value_or(cli::fleet::ShownJobs()).progress);
    if (const auto set =
            agent::decode_json<cli::fleet::ShownSet>(text, cli::fleet::read_set).value) {
        cli::fleet::format_sets(console, {*set});
        format_set(console, *set);
        format_history(console, *set);
    }
    if (const auto change = agent::decode_json<cli::ChangeEntry>(text, cli::read_change).value) {
        row_of(console, *change);
        cli::undo({}, {*change});
    }
}

constexpr std::array host_text_readers{try_daemon_json,
                                       try_resolver_files,
                                       try_haproxy,
                                       try_template,
                                       try_kernel_files,
                                       try_words,
                                       try_reply};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::Input input(bytes, size);
    const auto read = host_text_readers.at(input.byte() % host_text_readers.size());
    read(std::string(input.rest()));
    return 0;
}
