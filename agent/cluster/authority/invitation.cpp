#include "agent/cluster/authority/invitation.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

namespace agent::authority {

std::string find_fault(const InvitationTerms& terms) {
    if (terms.hosts < 1 || terms.hosts > invited_hosts_max)
        return "an invitation is for 1 to " + std::to_string(invited_hosts_max) + " hosts";
    if (terms.lasts < std::chrono::seconds(1) || terms.lasts > invitation_lasts_max)
        return "an invitation must last between a second and a year";
    if (terms.role == HostRole::server && terms.hosts > 1)
        return "a server gets the key that signs all certificates, so each needs an invitation of "
               "its own";
    if (terms.role == HostRole::server && terms.is_disposable)
        return "a server cannot be disposable: cluster.voters replaces dead servers";
    return {};
}

std::string encode(const Invitation& invitation) {
    return boost::json::serialize(
        boost::json::object{{"role", boost::json::string(format(invitation.role))},
                            {"until", invitation.until_ms},
                            {"key", invitation.key},
                            {"hosts", invitation.hosts},
                            {"used", invitation.used},
                            {"disposable", invitation.is_disposable},
                            {"inFiles", invitation.is_in_files},
                            {"by", valid_utf8(invitation.by, name_bytes_max)}});
}

Invitation decode_invitation(std::string_view text) {
    boost::system::error_code malformed;
    const auto value = boost::json::parse(text, malformed);
    std::string error;
    const JsonReader in(value, error);
    const auto key = in.text("key");
    return {in.text("role") == "server" ? HostRole::server : HostRole::agent,
            in.number("until"),
            in.number("hosts", 1),
            in.number("used", key.empty() ? 0 : 1),
            key,
            in.text("by"),
            {},
            in.flag("disposable"),
            in.flag("inFiles")};
}

std::string invitation_id(std::string_view hash) {
    constexpr std::size_t digits = 12;
    return std::string(hash.substr(0, digits));
}

}  // namespace agent::authority
