// Tested by: tests/system/split_test.py
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/cli/commands.hpp"
#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/services/drain_wait.hpp"
#include "agent/cli/table.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "coord/base/encoding.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <optional>
#include <set>

namespace agent::cli {
namespace {

struct SplitOptions {
    DrainOptions waiting;  // It also has the agent's address.
    std::string service;
    std::vector<std::string> shares;
    bool draws_address = false;
    bool ends = false;
    bool json = false;

    [[nodiscard]] std::string path() const {
        return "/v1/roster/splits" + (service.empty() ? "" : "/" + coord::percent_encode(service));
    }
};

// Without shares, it stands for no split.
catalog::Split read_listed_split(const JsonReader& in) {
    const auto read_share = [](const JsonReader& one) {
        return catalog::Share{one.text("Tag"), static_cast<std::uint16_t>(one.number("Percent"))};
    };
    return {.shares = read_list(in, "Shares", read_share),
            .draws_address = in.flag("Dns"),
            .by = in.text("By"),
            .since_ms = in.number("SinceMs")};
}

std::vector<Row> rows_of_split(const Console& console, const JsonReader& in) {
    auto rows = read_list(in, "Groups", [&](const JsonReader& group) {
        const auto tag = group.text("Tag");
        return Row{in.text("Service"),
                   tag.empty() ? "(others)" : tag,
                   std::to_string(group.number("Percent")) + "%",
                   std::to_string(group.number("RealPercent")) + "%",
                   std::to_string(group.number("Healthy")) + " of " +
                       std::to_string(group.number("Instances"))};
    });
    if (rows.empty()) return rows;
    const auto split = read_listed_split(in);
    rows.front().insert(
        rows.front().end(),
        {split.draws_address ? "yes" : "no", format_since(console, split.since_ms), split.by});
    return rows;
}

int list_splits(const Console& console, const SplitOptions& options) {
    const auto reply = ApiClient(options.waiting.http_addr).get(options.path());
    std::vector<Row> rows{{"SERVICE", "TAG", "SHARE", "GETS", "HEALTHY", "DNS", "SINCE", "BY"}};
    const auto add = [&](const JsonReader& in) {
        std::ranges::move(rows_of_split(console, in), std::back_inserter(rows));
        return true;
    };
    const auto fail_of = [](const auto& read) {
        const auto* failure = std::get_if<ApiFailure>(&read);
        return failure == nullptr ? std::nullopt : std::optional(*failure);
    };
    const auto failure = options.service.empty() ? fail_of(read_objects(reply, add))
                                                 : fail_of(read_object(reply, add));
    if (failure) return complain(console, "split", *failure);
    warn_if_old(console, "split", reply);
    if (options.json) return print_json(console, reply);
    console.out << (rows.size() == 1 ? "no service has a split\n" : format_table(rows));
    return exit_ok;
}

// The agent's answer about who has followed.
struct SplitProgress {
    catalog::Split split;  // that is in force
    DrainedTarget target;
    std::vector<std::string> warnings;
    std::string last_resort;  // A group with 0 % gets clients.
};

SplitProgress read_split_progress(const JsonReader& in) {
    return {read_listed_split(in),
            read_drained_target(in),
            read_texts(in, "Warnings"),
            in.text("LastResort")};
}

// `told` has the warnings that are printed already.
void warn_of_split(const Console& console,
                   const SplitOptions& options,
                   const SplitProgress& last,
                   std::set<std::string>& told) {
    auto warnings = last.warnings;
    const auto has_part = [](const auto& one) { return one.percent % all_percent != 0; };
    if (!last.split.draws_address && std::ranges::any_of(last.split.shares, has_part))
        warnings.push_back(
            "a plain DNS answer cannot carry shares: add --dns if programs look up " +
            options.service + ".service without libnss-roster");
    for (const auto& warning : warnings)
        if (told.insert(warning).second)
            complain(console, "split", {exit_ok, "warning: " + warning});
}

int complain_of_other_split(const Console& console, const catalog::Split& other) {
    const auto what = other.shares.empty()
                          ? "somebody has ended the split"
                          : other.by + " has set another split: " + describe(other);
    return complain(console, "split", {exit_failed, "meanwhile, " + what});
}

int complain_of_late_split(const Console& console,
                           std::chrono::milliseconds waited,
                           const SplitProgress& last) {
    auto why = "the change stays in force, but after " + net::short_duration(waited) + " ";
    if (!last.last_resort.empty()) why += last.last_resort;
    if (!last.target.waits.empty())
        why += (last.last_resort.empty() ? "" : ", and ") +
               ("these have not followed: " + format_waits(last.target));
    return complain(console, "split", {exit_late, why});
}

int complain_of_unconfirmed(const Console& console, const ApiFailure& failure, bool waits) {
    constexpr int forbidden = 403;  // The question needs more rights than the change.
    const auto why = "the change is stored, but not confirmed: " + failure.message;
    if (waits && failure.status != forbidden) return complain(console, "split", {exit_late, why});
    return complain(console, "split", {exit_ok, "warning: " + why});
}

int await_split(const Console& console, const SplitOptions& options, const catalog::Split& wanted) {
    using Clock = std::chrono::steady_clock;
    const auto begin = Clock::now();
    const auto wait = net::parse_duration(options.waiting.wait);
    const bool waits = !wait || wait->count() > 0;
    auto give_up = begin + wait.value_or(drain_wait_default);
    const ApiClient api(options.waiting.http_addr);
    std::optional<SiteWait> sites;
    std::set<std::string> warned;
    for (;;) {
        auto read = read_object(api.get(options.path() + "?waits"), read_split_progress);
        if (const auto* failure = std::get_if<ApiFailure>(&read))
            return complain_of_unconfirmed(console, *failure, waits);
        auto& last = std::get<SplitProgress>(read);
        auto& target = last.target;
        if (!target.is_core_away && !last.split.divides_like(wanted))
            return complain_of_other_split(console, last.split);
        if (!waits && !last.last_resort.empty()) last.warnings.push_back(last.last_resort);
        if (!target.is_core_away) warn_of_split(console, options, last, warned);
        if (!waits) return exit_ok;
        if (!sites) sites.emplace(target);
        sites->add_waits(options.waiting, give_up, target);
        const auto now = Clock::now();
        if (!wait && target.cached.count() > 0)
            give_up = std::max(give_up, now + target.cached + wait_after_caches);
        excuse_xds_clients(target, now - begin, now >= give_up);
        const bool is_done = target.waits.empty() && last.last_resort.empty();
        if (!is_done && now < give_up) {
            pause_for(asking_pause);
            continue;
        }
        warn_of_stale_hosts(console, options.waiting, target);
        if (!is_done)
            return complain_of_late_split(
                console,
                wait.value_or(std::chrono::floor<std::chrono::seconds>(now - begin)),
                last);
        console.out << "answers and balancers have followed\n";
        return sites->conclude(console, options.waiting);
    }
}

void tell_split_change(const Console& console,
                       const std::string& service,
                       const catalog::Split& wanted,
                       const catalog::Split& former) {
    auto line = service;
    if (wanted.shares.empty())
        line += former.shares.empty() ? " has no split" : " is no longer split";
    else
        line += " is split: " + describe(wanted);
    if (!former.shares.empty() && !former.divides_like(wanted))
        line += " (was " + describe(former) + ", by " + former.by + ")";
    console.out << printable(line) << '\n' << std::flush;
}

int change_split(const Console& console, const SplitOptions& options) {
    catalog::Split wanted{.shares = {}, .draws_address = options.draws_address};
    auto path = options.path();
    if (!options.ends) {
        auto shares = catalog::parse_shares(options.shares);
        if (!shares.value) return complain(console, "split", {exit_usage, shares.error});
        wanted.shares = std::move(*shares.value);
        for (const auto& word : options.shares) add_parameter(path, "share", word);
        if (options.draws_address) path += "&dns";
    }
    const auto reply =
        ApiClient(options.waiting.http_addr).send(options.ends ? "DELETE" : "PUT", path);
    const auto former = read_object(
        reply, [](const JsonReader& in) { return read_inner(in, "Former", read_listed_split); });
    if (const auto* failure = std::get_if<ApiFailure>(&former))
        return complain(console, "split", *failure);
    tell_split_change(console, options.service, wanted, std::get<catalog::Split>(former));
    return await_split(console, options, wanted);
}

}  // namespace

void add_split_command(CLI::App& app, Choice& choice) {
    auto* command = app.add_subcommand(
        "split", "Divide a service's new connections among its tags, or list splits");
    command->footer(
        R"(The instances with a tag get its percentage together, however many they are.
The instances without any of the tags get the rest. A group without a healthy
instance gives its share to the others. You need the right 'register SERVICE'.

The command returns when answers and balancers have followed. It exits with 75
if they have not within --wait, or if a group with 0 % still has to serve.

Examples:
  roster split web canary=5
  roster split web blue=0 green=100
  roster split web --end)");
    const auto options = std::make_shared<SplitOptions>();
    options->waiting.command = "split";
    auto* name = command->add_option("service", options->service, "The service's name")
                     ->type_name("SERVICE");
    auto* shares = command->add_option("shares", options->shares, "A tag, and its whole percentage")
                       ->type_name("TAG=PERCENT");
    command
        ->add_flag("--dns",
                   options->draws_address,
                   "Answer each DNS lookup with one address, drawn by the shares")
        ->needs(shares);
    auto* end = command->add_flag("--end", options->ends, "End the service's split")
                    ->needs(name)
                    ->excludes(shares);
    add_duration(*command,
                 "--wait",
                 options->waiting.wait,
                 "How long to wait for answers and balancers; 0s returns at once (default: 30s)",
                 "1m");
    command->add_flag("--json", options->json, "Print the agent's reply as JSON")
        ->excludes(shares)
        ->excludes(end);
    add_http_addr(*command, options->waiting.http_addr);
    command->callback([options, name, &choice] {
        const bool lacks_name =
            name->count() > 0 &&
            (options->service.empty() || (options->shares.empty() && !options->ends &&
                                          catalog::parse_shares({options->service}).value));
        if (lacks_name)
            throw CLI::ValidationError("name the service first: roster split web canary=5");
        choice.command = [options, &console = choice.console] {
            return options->shares.empty() && !options->ends ? list_splits(console, *options)
                                                             : change_split(console, *options);
        };
    });
}

}  // namespace agent::cli
