#include "http/consul/deed.hpp"

#include "http/server/api.hpp"
#include "http/server/cross_origin.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace http {
namespace {

using agent::journal::Subject;

struct DeedWord {
    std::string_view begin;  // "METHOD /path"
    Subject kind;
    std::string_view what;
};

// The first that fits. All others are about the cluster, and have no word but the request.
constexpr DeedWord deed_words[] = {
    {"PUT /v1/agent/service/register", Subject::service, "registered by hand"},
    {"PUT /v1/agent/service/deregister/", Subject::instance, "deregistered"},
    {"PUT /v1/agent/service/maintenance/", Subject::instance, "drained"},
    {"PUT /v1/agent/maintenance", Subject::host, "drained"},
    {"PUT /v1/agent/check/", Subject::instance, "check changed"},
    {"PUT /v1/agent/reload", Subject::host, "agent reloaded"},
    {"PUT /v1/agent/leave", Subject::host, "agent stopped"},
    {"PUT /v1/agent/force-leave/", Subject::host, "forgotten"},
    {"PUT /v1/roster/drain/", Subject::instance, "drained"},
    {"PUT /v1/roster/drain", Subject::host, "drained"},
    {"DELETE /v1/roster/drain/", Subject::instance, "undrained"},
    {"DELETE /v1/roster/drain", Subject::host, "undrained"},
    {"PUT /v1/kv/", Subject::key, "set"},
    {"DELETE /v1/kv/", Subject::key, "removed"},
    {"DELETE /v1/roster/locks/", Subject::lock, "broken"},
    {"DELETE /v1/roster/shares/", Subject::lock, "share forgotten"},
    {"PUT /v1/session/destroy/", Subject::lock, "session ended"},
    {"PUT /v1/acl/token", Subject::token, "set"},
    {"DELETE /v1/acl/token/", Subject::token, "removed"},
    {"PUT /v1/acl/", Subject::token, "changed"},
    {"DELETE /v1/acl/", Subject::token, "removed"},
    {"DELETE /v1/roster/cluster/host/", Subject::host, "revoked"},
    {"PUT /v1/roster/cluster/invite", Subject::cluster, "host invited"},
    {"DELETE /v1/roster/cluster/invitations/", Subject::cluster, "invitation revoked"},
    {"PUT /v1/roster/cluster/join", Subject::host, "host joined"},
    {"PUT /v1/roster/cluster/authority", Subject::cluster, "authority replaced"},
    {"PUT /v1/operator/raft/peer", Subject::cluster, "server added"},
    {"DELETE /v1/operator/raft/peer", Subject::cluster, "server removed"},
    {"PUT /v1/operator/raft/promote", Subject::cluster, "server promoted"},
    {"PUT /v1/operator/raft/demote", Subject::cluster, "server demoted"},
    {"PUT /v1/roster/servers/finish-upgrade", Subject::cluster, "upgrade finished"},
    {"PUT /v1/roster/servers/replace", Subject::cluster, "replacement of a server ordered"},
    {"PUT /v1/roster/quarantine/restore/", Subject::cluster, "check restored"},
    {"PUT /v1/catalog/register", Subject::cluster, "registered by hand"},
    {"PUT /v1/catalog/deregister", Subject::cluster, "deregistered"},
};

std::string request_line(const Request& request) {
    auto line = request.method + " " + request.target.path;
    char separator = '?';
    for (const auto& [key, value] : request.target.query) {
        if (key == "token") continue;
        line += std::exchange(separator, '&');
        line.append(key);
        if (!value.empty()) line.append("=").append(value);
    }
    return shown(line);
}

// Follows the operations of a transaction. Only the last change of each key counts.
class KeyDeeds {
public:
    KeyDeeds(const agent::journal::Entry& deed, const agent::keys::KvEntries& before)
        : deed_(deed), before_(before) {}

    void take(const agent::consul::KvOperation& operation) {
        using Verb = agent::consul::KvVerb;
        const auto& key = operation.key;
        if (operation.verb == Verb::remove_tree) return remove_prefix(key);
        if (operation.verb >= Verb::remove) return remove(key, "");
        if (operation.verb > Verb::unlock || is_renewal(operation)) return;
        auto& entry = last_[key] = about(key, "set");
        entry.to = name_size(operation.value);
        if (operation.verb == Verb::lock) entry.why = "held by a session";
        if (operation.verb == Verb::unlock) entry.why = "released from its session";
    }

    std::vector<agent::journal::Entry> finish() {
        for (auto& [key, entry] : last_) entries_.push_back(std::move(entry));
        return std::move(entries_);
    }

private:
    [[nodiscard]] agent::journal::Entry about(const std::string& key, std::string_view what) const {
        const auto old = before_.find(key);
        return {.kind = Subject::key,
                .key = key,
                .what = std::string(what),
                .from = old == before_.end() ? "" : name_size(old->second->value),
                .by = deed_.by,
                .request = deed_.request};
    }

    // Some programs acquire their own lock again every few seconds.
    [[nodiscard]] bool is_renewal(const agent::consul::KvOperation& operation) const {
        const auto old = before_.find(operation.key);
        return operation.verb == agent::consul::KvVerb::lock && !last_.contains(operation.key) &&
               old != before_.end() && old->second->session == operation.session &&
               old->second->value == operation.value;
    }

    void remove(const std::string& key, std::string why) {
        last_.erase(key);
        if (before_.contains(key)) (last_[key] = about(key, "removed")).why = std::move(why);
    }

    void remove_prefix(const std::string& prefix) {
        std::erase_if(last_, [&](const auto& one) { return one.first.starts_with(prefix); });
        const auto first = before_.lower_bound(prefix);
        auto end = first;
        std::size_t count = 0;
        for (; end != before_.end() && end->first.starts_with(prefix); ++end) ++count;
        if (count <= keys_named_max) {
            for (auto at = first; at != end; ++at)
                remove(at->first, prefix.empty() ? "with all keys" : "with the prefix " + prefix);
            return;
        }
        auto& entry = entries_.emplace_back(about(prefix, agent::journal::removed_by_prefix));
        entry.from.clear();
        entry.why = std::to_string(count) + " keys";
    }

    const agent::journal::Entry& deed_;
    const agent::keys::KvEntries& before_;
    std::map<std::string, agent::journal::Entry> last_;  // by key
    std::vector<agent::journal::Entry> entries_;
};

}  // namespace

agent::journal::Entry name_deed(const Request& request) {
    agent::journal::Entry entry{.request = request_line(request)};
    const auto verb = request.method == "POST" ? "PUT " : request.method + " ";
    const auto* const word =
        std::find_if(std::begin(deed_words), std::end(deed_words), [&](const auto& one) {
            return (verb + request.target.path).starts_with(one.begin);
        });
    if (word == std::end(deed_words)) return entry;
    entry.kind = word->kind;
    entry.what = word->what;
    entry.host = request.query("node");
    entry.why = request.query("reason");
    if (word->what == "drained" && request.query("enable") == "false") entry.what = "undrained";
    switch (word->kind) {
        case Subject::instance: entry.instance = request.parameter; break;
        case Subject::cluster:
        case Subject::key:
        case Subject::lock:
        case Subject::job:
        case Subject::files:
        case Subject::token: entry.key = request.parameter; break;
        case Subject::host:
            if (entry.host.empty()) entry.host = request.parameter;
            break;
        case Subject::service: break;
    }
    return entry;
}

coord::Task<void> tell_journal(Api& api, const Request& request) {
    auto deed = name_deed(request);
    if (deed.kind == Subject::host && deed.host.empty()) deed.host = api.options.node;
    return tell_deed(api, request, std::move(deed));
}

std::string name_size(std::string_view value) {
    return std::to_string(value.size()) + (value.size() == 1 ? " byte" : " bytes");
}

std::vector<agent::journal::Entry>
name_key_changes(const agent::journal::Entry& deed,
                 const std::vector<agent::consul::KvOperation>& operations,
                 const agent::keys::KvEntries& before) {
    KeyDeeds deeds(deed, before);
    for (const auto& operation : operations) deeds.take(operation);
    return deeds.finish();
}

}  // namespace http
