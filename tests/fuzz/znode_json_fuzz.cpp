// What any program may write under /services and /roster, and everyone who then shows it.
//
// The first octet says which: an instance (0), a node (1), a key (2), a host's drains (3), bulletins
// and reports (4), an order and its turns (5), the small records of other rooms (6).

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/record_json.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/founding.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/keys/kv.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/connections/saved_addresses.hpp"
#include "agent/discovery/connections/virtual_address.hpp"
#include "agent/discovery/expectations/failures.hpp"
#include "agent/discovery/external/check_book.hpp"
#include "agent/discovery/registry/drained.hpp"
#include "agent/discovery/registry/recent_drains.hpp"
#include "agent/discovery/silent_hosts/suspects.hpp"
#include "agent/status/alerts/open_alerts.hpp"
#include "agent/status/diagnosis/findings.hpp"
#include "agent/status/journal/changes.hpp"
#include "agent/status/journal/packing.hpp"
#include "agent/status/overview/host_book.hpp"
#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/questions.hpp"
#include "agent/status/overview/service_book.hpp"
#include "dns/names/answer_compiler.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"
#include "modules/fleet/routes/job_json.hpp"
#include "tests/fuzz/fuzz_input.hpp"
#include "tests/support/publications.hpp"

#include <boost/json.hpp>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace {

using fuzz::expect;

// All that hear of the catalog.
struct Listeners {
    dns::AnswerTable table;
    dns::Grammar grammar{"roster.internal", "dc1", {"10.0.0.0/8"}};
    dns::AnswerCompiler compiler{table, grammar, {.node = "host1", .address = "127.0.0.1"}};
    agent::journal::Changes journal;
    std::vector<agent::journal::Entry> changes;
    http::CatalogView view;

    void hear(const agent::catalog::Publication& step) {
        compiler.apply(step);
        changes = journal.of(step, 0);
        view.apply(step, {});
    }
};

template <class Record, class Decode>
Record checked_again(const Record& record, Decode decode) {
    const auto written = encode(record);
    const auto again = decode(written);
    expect(again.value.has_value());
    expect(encode(*again.value) == written);
    return *again.value;
}

void show(agent::NodeRecord node_record, const agent::InstanceRecord& record) {
    const auto node = std::make_shared<const agent::catalog::NodeView>(agent::catalog::NodeView{
        std::move(node_record), agent::CatalogIndex{3}, agent::CatalogIndex{4}});
    agent::catalog::InstanceView instance{agent::PackedRecord(record)};
    instance.attach(node);
    expect(instance.health() == aggregate(record, &node->record));
    expect(instance.record.unpack() == record);
    const auto& name = record.service.name;

    Listeners listeners;
    auto step = support::publication(7);
    listeners.hear(step);
    step.nodes = {{.after = node}};
    const auto service = std::make_shared<const agent::catalog::ServiceView>(
        agent::catalog::ServiceView{name, agent::CatalogIndex{7}, std::vector{instance}});
    step.services = {{.after = service}};
    listeners.hear(step);
    for (const auto& entry : listeners.changes)
        boost::json::parse(serialize(http::encode_journal(entry)));
    boost::json::parse(serialize(http::encode_service_entry(instance)));
    boost::json::parse(serialize(http::encode_catalog_service(instance)));
    boost::json::parse(serialize(http::encode_node_checks(*node, agent::Secrets::left_out)));

    auto gone = support::publication(8);
    gone.nodes = {{.before = node}};
    gone.services = {{.before = service}};
    listeners.hear(gone);
}

agent::NodeRecord usual_node() {
    agent::NodeRecord node;
    node.name = "host1";
    node.address = "10.0.0.1";
    return node;
}

agent::InstanceRecord usual_instance() {
    agent::InstanceRecord record;
    record.service.name = record.service.id = "web";
    record.node = "host1";
    record.node_address = "10.0.0.1";
    return record;
}

// The first lines are bulletins. The others are reports of witnesses, or records of hosts.
void show_overview(std::string_view lines) {
    namespace overview = agent::overview;
    constexpr std::int64_t now_ms = 1'800'000'000'000;
    agent::bulletins::Bulletins bulletins;
    agent::diagnosis::Reports reports;
    overview::HostRecords records;
    agent::Ages ages;
    for (std::size_t number = 0; !lines.empty(); ++number) {
        const auto line = lines.substr(0, lines.find('\n'));
        lines.remove_prefix(std::min(line.size() + 1, lines.size()));
        const auto host = "host" + std::to_string(number);
        const auto part = std::array{
            agent::bulletins::core_part, agent::bulletins::hosts_part, agent::bulletins::ill_part};
        if (number < part.size()) {
            take(part.at(number), line, bulletins);
            take(agent::bulletins::alerts_part, line, bulletins);
            take("silent-host1", line, bulletins);
            agent::bulletins::may_replace(line, 7, 5);
            continue;
        }
        if (const auto report = agent::diagnosis::decode_report(line).value)
            reports[host] = std::make_shared<const agent::diagnosis::Report>(*report);
        if (const auto record = overview::decode_host(line).value) records[host] = *record;
        std::ignore = agent::connections::decode_address(line);
        std::ignore = agent::connections::decode_counter(line);
        std::ignore = agent::connections::decode_saved_addresses(line);
        std::ignore = agent::expectations::decode_failures(host, line);
        if (const auto record = agent::expectations::decode_expectation(line).value)
            overview::review(*record, {}, {.day_ms = now_ms}, ages);
    }
    overview::review(records, {}, {}, overview::Judged::all, {.day_ms = now_ms}, ages);
    encode(overview::list_absent(records, {}));
    agent::diagnosis::is_cut_off("host3", reports);

    const auto node = support::make_node("host3", "10.0.0.3");
    auto web = *support::make_service("web", {{.node = node, .health = agent::Health::critical}});
    support::change_record(support::edit(web)->front(), [](auto& record) {
        auto& status = record.checks.emplace_back().status;
        status.health = agent::Health::critical;
        status.output = "connection refused";
    });
    auto step = support::publication(7);
    step.nodes = {{.after = node}};
    step.services = {{.after = std::make_shared<const agent::catalog::ServiceView>(web)}};
    overview::Picture picture({});
    picture.apply(step);
    picture.apply(bulletins);
    const auto looked = picture.look();
    expect(!looked.text.empty());

    const agent::alerts::Moment at{{}, now_ms};
    agent::alerts::OpenAlerts open(bulletins.alerts.alerts, bulletins.ill.findings, looked, at);
    open.review(looked, {}, at);
    const auto alerts = encode(agent::bulletins::AlertsBulletin{.alerts = open.all()});
    expect(take(agent::bulletins::alerts_part, alerts, bulletins).empty());

    agent::diagnosis::IllList ill;
    ill.publish(step);
    agent::diagnosis::Findings findings;
    findings.restore(bulletins.ill.findings);
    agent::diagnosis::Inquiry inquiry{
        ill, reports, bulletins.hosts, now_ms, {}, bulletins.core.servers};
    findings.conclude(inquiry);
    inquiry.now += agent::diagnosis::Findings::patience;
    // Every agent can read what the master writes.
    const auto written =
        encode(agent::bulletins::IllBulletin{.findings = findings.conclude(inquiry)});
    expect(take(agent::bulletins::ill_part, written, bulletins).empty());
}

// The lines are an order, a host's turn in it, its offers, and its progress.
void show_job(std::string_view lines) {
    agent::jobs::JobIndex index;
    for (const auto* path : {"/roster/orders/1",
                             "/roster/turns/a/1",
                             "/roster/turns/a",
                             "/roster/progress/job%2F1@a"}) {
        const auto line = lines.substr(0, lines.find('\n'));
        lines.remove_prefix(std::min(line.size() + 1, lines.size()));
        std::ignore = index.put({path, std::string(line), {}});
    }
    static const http::Gate gate(
        std::make_shared<agent::rights::Permissions>(
            agent::config::AccessControl::off, std::vector<agent::config::Grant>(), 0U),
        [] { return std::int64_t{0}; });
    const auto who = gate.meet(-1);
    boost::json::parse(serialize(http::fleet::encode_jobs(index, *who)));
    boost::json::parse(serialize(http::fleet::encode_commands(index, *who)));
    if (index.find(1) != nullptr)
        boost::json::parse(serialize(http::fleet::encode_job(index, 1, *who, 0)));
}

void read_small_records(std::string_view text) {
    if (auto note = agent::decode_fields<agent::journal::Entry>(text).value) {
        cut_texts(*note);
        boost::json::parse(serialize(http::encode_journal(*note)));
        std::string packed;
        agent::journal::Packer().pack(*note, packed);
        std::string_view rest = packed;
        expect(agent::journal::Packer().unpack(rest) == note && rest.empty());
    }
    const auto invitation = agent::authority::decode_invitation(text);
    expect(agent::authority::decode_invitation(encode(invitation)).used == invitation.used);
    agent::authority::parse_servers(std::string(text));
    if (const auto facts = agent::overview::decode_facts(text).value)
        agent::overview::describe_full(facts->disks);
    if (const auto questions = agent::overview::decode_questions(text).value)
        expect(agent::overview::decode_questions(encode(*questions)).value == questions);
    static_cast<void>(agent::decode_fields<agent::silent_hosts::Statement>(text));
    static_cast<void>(agent::overview::decode_question(text));
    static_cast<void>(agent::overview::decode_answers(text));
    if (const auto split = agent::catalog::decode_split(text).value)
        expect(checked_again(*split, agent::catalog::decode_split).rest() <= agent::all_percent);
    static_cast<void>(agent::catalog::parse_shares({std::string(text)}));
}

void read_recent_drains(std::string_view lines) {
    agent::registry::Drained drained;
    std::vector<std::string> changed;
    apply_recent(lines, drained, changed);
    checked_again(drained, agent::registry::decode_drained);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    fuzz::Input input(bytes, size);
    const auto kind = input.byte() % 7;
    const auto text = input.rest();
    if (kind == 0) {
        const auto parsed = agent::decode_instance(text);
        expect(parsed.value.has_value() == parsed.error.empty());
        if (parsed.value) show(usual_node(), checked_again(*parsed.value, agent::decode_instance));
    } else if (kind == 1) {
        const auto parsed = agent::decode_node(text);
        expect(parsed.value.has_value() == parsed.error.empty());
        if (parsed.value) show(checked_again(*parsed.value, agent::decode_node), usual_instance());
    } else if (kind == 3) {
        const auto parsed = agent::registry::decode_drained(text);
        expect(parsed.value.has_value() == parsed.error.empty());
        if (parsed.value) checked_again(*parsed.value, agent::registry::decode_drained);
        read_recent_drains(text);
    } else if (kind == 4) {
        show_overview(text);
    } else if (kind == 5) {
        show_job(text);
    } else if (kind == 6) {
        read_small_records(text);
        const auto report = agent::external::parse_report(text);
        expect(agent::external::parse_report(agent::external::encode_report(report)) == report);
    } else {
        const auto parsed = agent::keys::decode_kv(text);
        expect(parsed.value.has_value() == parsed.error.empty());
        if (parsed.value) {
            checked_again(*parsed.value, agent::keys::decode_kv);
            boost::json::parse(serialize(http::encode_kv(*parsed.value)));
        }
    }
    return 0;
}
