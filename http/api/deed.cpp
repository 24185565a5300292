#include "http/api/deed.hpp"

#include "http/cross_origin.hpp"

#include <algorithm>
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
    {"PUT /v1/roster/cluster/join", Subject::cluster, "host joined"},
    {"PUT /v1/roster/cluster/authority", Subject::cluster, "authority replaced"},
    {"PUT /v1/operator/raft/peer", Subject::cluster, "server added"},
    {"DELETE /v1/operator/raft/peer", Subject::cluster, "server removed"},
    {"PUT /v1/operator/raft/promote", Subject::cluster, "server promoted"},
    {"PUT /v1/operator/raft/demote", Subject::cluster, "server demoted"},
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
        case Subject::key:
        case Subject::lock:
        case Subject::job:
        case Subject::files:
        case Subject::token: entry.key = request.parameter; break;
        case Subject::host:
            if (entry.host.empty()) entry.host = request.parameter;
            break;
        case Subject::cluster:
        case Subject::service: break;
    }
    return entry;
}

}  // namespace http
