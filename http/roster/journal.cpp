#include "http/roster/journal.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/status/journal/notes.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/event_feed.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

using agent::journal::Subject;

constexpr std::size_t limit_default = 100;
constexpr std::int64_t limit_max = 100'000;
constexpr std::size_t entry_bytes = 400;  // estimated

// Reads a time, if the request has it. Returns false if it is malformed.
bool read_time(const Api& api,
               const Request& request,
               std::string_view key,
               std::int64_t& time_ms) {
    if (!request.has(key)) return true;
    const auto text = request.query(key);
    // since=600 would be taken for seconds ago.
    auto read = key == "since" ? std::nullopt : agent::net::parse_decimal(text);
    if (!read)
        read =
            agent::net::parse_query_moment(text, api.options.clock_ms(), agent::net::Tense::past);
    if (read) time_ms = *read;
    return read.has_value();
}

struct JournalRequest {
    agent::journal::EntryQuestion question = {};
    std::string error = {};
};

JournalRequest parse_journal_request(const Api& api, const Request& request) {
    JournalRequest asked{.question = {.limit = limit_default}};
    auto& question = asked.question;
    if (const auto text = request.query("limit"); !text.empty()) {
        const auto limit = agent::net::parse_decimal(text);
        if (!limit || *limit < 0) return {.error = "Invalid limit"};
        question.limit = static_cast<std::size_t>(std::min(*limit, limit_max));
    }
    if (request.has("since") && request.has("from"))
        return {.error = "Conflicting parameters: give since or from"};
    for (const std::string_view key : {"from", "to", "since"}) {
        if (!read_time(api, request, key, key == "to" ? question.to_ms : question.from_ms))
            return {.error = "Invalid value for " + std::string(key) +
                             ": it must be a time such as " +
                             std::string(agent::net::moment_examples)};
    }
    question.matches =
        [who = request.principal,
         service = std::string(request.query("service")),
         name = std::string(request.query("name"))](const agent::journal::Entry& entry) {
            const bool is_asked_for =
                agent::journal::is_about(entry, name) &&
                (service.empty() || agent::catalog::is_same_name(entry.service, service));
            return is_asked_for && !is_hidden(*who, entry);
        };
    return asked;
}

struct FoundChanges {
    agent::journal::FoundEntries entries;
    std::uint64_t revision = 0;
};

coord::Task<std::optional<FoundChanges>> find(StatusApi& api,
                                              agent::journal::EntryQuestion question) {
    std::function<coord::Task<FoundChanges>()> work =
        [&journal = api.parts.journal,
         question = std::move(question)]() mutable -> coord::Task<FoundChanges> {
        FoundChanges found;
        found.revision = std::max<std::uint64_t>(journal.revision(), 1);  // 0 means "do not wait".
        found.entries = co_await journal.find(std::move(question));
        co_return found;
    };
    return api.agent.run<FoundChanges>(std::move(work), agent_patience);
}

Response encode(const Api& api, const Request& request, const FoundChanges& found) {
    const auto& entries = found.entries.entries;
    ListReply list(request, entries.size() * entry_bytes);
    for (const auto& entry : entries) list.add(encode_journal(entry));
    auto response = list.finish();
    add_read_headers(
        api, request.has("consistent") ? "consistent" : "default", found.revision, response);
    // From when on this agent knows everything.
    response.header.emplace_back("X-Roster-Since", std::to_string(found.entries.since_ms));
    if (found.entries.is_cut) response.header.emplace_back("X-Roster-Truncated", "true");
    return response;
}

}  // namespace

bool is_hidden(const Principal& who, const agent::journal::Entry& entry) {
    switch (entry.kind) {
        case Subject::service:
            return who.is_hidden(agent::rights::Resource::service, entry.service);
        case Subject::instance: return who.is_hidden(entry.service, entry.host);
        case Subject::host: return who.is_hidden(agent::rights::Resource::node, entry.host);
        case Subject::key: return who.is_hidden(agent::rights::Resource::key, entry.key);
        case Subject::lock: return who.is_hidden(agent::rights::Resource::session, "");
        case Subject::job: return who.is_hidden(agent::rights::Resource::command, entry.key);
        case Subject::files: return who.is_hidden(agent::rights::Resource::files, entry.key);
        case Subject::token: return who.is_hidden(agent::rights::Resource::acl, "");
        case Subject::cluster: break;
    }
    return who.is_hidden(agent::rights::Resource::operations, "");
}

coord::Task<Response> get_journal(StatusApi& api, const Request& request) {
    const auto asked = parse_journal_request(api, request);
    if (!asked.error.empty()) co_return plain(400, asked.error);
    const auto options = parse_read_options(request, api.options.datacenter);
    if (const auto* refusal = std::get_if<Response>(&options)) co_return *refusal;
    const CatchUp with_notes = [&stores = api.stores]() -> coord::Task<bool> {
        const auto reached = co_await stores.notes.reached(stores.last_zxid(), view_patience);
        co_return reached.has_value();
    };
    if (!co_await verified(api, std::get<ReadOptions>(options), with_notes))
        co_return plain(500, ApiError::no_leader);
    const auto index = std::get<ReadOptions>(options).index;
    const auto wait = api.queries.jittered(std::get<ReadOptions>(options).wait);
    const auto end = std::chrono::steady_clock::now() + wait;
    const auto newest = [](const FoundChanges& found) {
        const auto& entries = found.entries.entries;
        return entries.empty() ? std::string() : agent::journal::id_of(entries.back());
    };
    std::optional<std::string> known;  // the newest entry when the wait began
    for (;;) {
        const auto found = co_await find(api, asked.question);
        if (!found) co_return refuse_late();
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
            end - std::chrono::steady_clock::now());
        const bool is_news = known ? newest(*found) != *known : index != found->revision;
        if (is_news || left.count() <= 0 || api.queries.full())
            co_return encode(api, request, *found);
        if (!known) known = newest(*found);
        // Entries may have come while the journal was read.
        if (api.events.journal_revision() > found->revision) continue;
        if (!co_await api.queries.park_until_touched(
                std::string(journal_key), left, request.on_hangup))
            co_return encode(api, request, *found);
    }
}

}  // namespace http
