#include "http/consul/acl_bodies.hpp"

#include "agent/base/net/moment.hpp"
#include "http/server/body_reader.hpp"

#include <charconv>

namespace http {
namespace body {
namespace {

// Go writes the year 1 for "never".
void read_time(const Value& in, std::optional<std::int64_t>& out) {
    std::string text;
    read(in, text);
    if (text.empty() || text.starts_with("0001-01-01")) return;
    out = agent::net::parse_date(text);
    if (!out) return in.fail("a time such as \"2027-01-30T10:15:00Z\"");
    *out -= *out % 1000;  // Replies have whole seconds, and clients send them back.
}

}  // namespace

void read(const Value& in, AclLink& out) {
    Members members(in);
    members.take("ID", out.id);
    members.take("Name", out.name);
}

void read(const Value& in, ServiceIdentity& out) {
    Members members(in);
    members.take("ServiceName", out.service);
    members.take("Datacenters", out.datacenters);
    if (out.service.empty() && in.findings.error.empty())
        in.findings.error = "Service identity is missing the service name field";
}

void read(const Value& in, NodeIdentity& out) {
    Members members(in);
    members.take("NodeName", out.node);
    members.take("Datacenter", out.datacenter);
    if (out.node.empty() && in.findings.error.empty())
        in.findings.error = "Node identity is missing the node name field";
}

void take_grants(Members& members, AclGrants& out) {
    members.take("Description", out.description);
    members.take("Policies", out.policies);
    members.take("ServiceIdentities", out.services);
    members.take("NodeIdentities", out.nodes);
    members.ignore({"Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition"});
}

void read(const Value& in, AclTokenBody& out) {
    Members members(in);
    take_grants(members, out);
    members.take("AccessorID", out.accessor);
    members.take("SecretID", out.secret);
    members.take("Roles", out.roles);
    members.take("Local", out.local);
    members.take("ExpirationTTL", out.ttl);
    if (const auto time = members.find("ExpirationTime")) read_time(*time, out.expires_ms);
    members.ignore({"CreateTime"});
}

void read(const Value& in, AclRoleBody& out) {
    Members members(in);
    take_grants(members, out);
    members.take("ID", out.id);
    members.take("Name", out.name);
}

void read(const Value& in, AclPolicyBody& out) {
    Members members(in);
    members.take("ID", out.id);
    members.take("Name", out.name);
    members.take("Description", out.description);
    members.take("Rules", out.rules);
    members.take("Datacenters", out.datacenters);
    members.ignore({"Hash", "CreateIndex", "ModifyIndex", "Namespace", "Partition"});
}

void read(const Value& in, AclBootstrapBody& out) {
    Members(in).take("BootstrapSecret", out.secret);
}

}  // namespace body

Decoded<AclTokenBody> decode_acl_token(std::string_view body) {
    return body::decode<AclTokenBody>(body);
}

Decoded<AclRoleBody> decode_acl_role(std::string_view body) {
    return body::decode<AclRoleBody>(body);
}

Decoded<AclPolicyBody> decode_acl_policy(std::string_view body) {
    return body::decode<AclPolicyBody>(body);
}

Decoded<AclBootstrapBody> decode_acl_bootstrap(std::string_view body) {
    return body::decode<AclBootstrapBody>(body);
}

}  // namespace http
