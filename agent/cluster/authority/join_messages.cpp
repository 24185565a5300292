#include "agent/cluster/authority/join_messages.hpp"

#include "agent/base/model/record_json.hpp"
#include "agent/base/net/endpoint.hpp"

#include <boost/json.hpp>

#include <charconv>

namespace agent::authority {
namespace {

namespace json = boost::json;

constexpr std::size_t servers_max = 64;

template <class T, class Read>
Parsed<T> decode(std::string_view text, Read read) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    if (malformed) return {std::nullopt, "not JSON: " + malformed.message()};
    std::string error;
    T message;
    read(JsonReader(value, error), message);
    if (!error.empty()) return {std::nullopt, std::move(error)};
    return {std::move(message), {}};
}

std::uint64_t read_member(const JsonReader& in) {
    const auto text = in.text("member");
    std::uint64_t member = 0;
    const auto* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, member, 16);
    if (!text.empty() && (error != std::errc{} || stop != end)) in.wrong("member", "a member's id");
    return member;
}

std::string read_address(const JsonReader& in, const json::value& value) {
    const bool is_address = value.is_string() && net::is_host(value.get_string());
    if (!is_address) in.wrong("servers", "names or IP addresses");
    return is_address ? std::string(value.get_string()) : std::string();
}

}  // namespace

JoinAnswer refuse_host(std::string_view why) {
    JoinAnswer answer;
    answer.refusal = why;
    return answer;
}

JoinAnswer defer_host(std::string_view why) {
    auto answer = refuse_host(why);
    answer.waits = true;
    return answer;
}

std::string encode(const JoinRequest& request) {
    json::object out{{"node", request.node}, {"certificate", request.certificate}};
    if (!request.secret.empty()) out["secret"] = request.secret;
    if (request.member != 0) out["member"] = fmt::format("{:016x}", request.member);
    if (!request.address.empty()) out["address"] = request.address;
    if (!request.proof.empty()) out["proof"] = request.proof;
    if (!request.servers.empty())
        out["servers"] = json::array(request.servers.begin(), request.servers.end());
    if (request.is_sidecar) out["sidecar"] = true;
    if (!request.saved_authority.empty()) out["savedAuthority"] = request.saved_authority;
    if (!request.terms.empty()) out["terms"] = request.terms;
    if (request.is_from_file) out["fromFile"] = true;
    return json::serialize(out);
}

std::string encode(const JoinAnswer& answer) {
    if (!answer.refusal.empty())
        return json::serialize(json::object{{"refusal", answer.refusal},
                                            {"waits", answer.waits},
                                            {"unlisted", answer.is_unlisted},
                                            {"mayReturn", answer.may_return},
                                            {"founder", answer.founder_id},
                                            {"pledge", answer.pledge},
                                            {"proof", answer.proof}});
    json::array servers;
    for (const auto& server : answer.servers) servers.emplace_back(server);
    const json::array standbys(answer.standbys.begin(), answer.standbys.end());
    return json::serialize(json::object{{"role", json::string(format(answer.role))},
                                        {"certificate", answer.certificate},
                                        {"authority", answer.authority},
                                        {"address", answer.address},
                                        {"servers", std::move(servers)},
                                        {"standbys", standbys},
                                        {"disposable", answer.is_disposable},
                                        {"proof", answer.proof}});
}

Parsed<JoinRequest> decode_join_request(std::string_view text) {
    return decode<JoinRequest>(text, [](const JsonReader& in, JoinRequest& request) {
        request.secret = in.text("secret");
        request.node = in.text("node");
        request.certificate = in.text("certificate");
        request.member = read_member(in);
        request.address = in.text("address");
        if (!request.address.empty() && !net::is_host(request.address))
            in.wrong("address", "a name or an IP address");
        request.proof = in.text("proof");
        const auto& servers = in.list("servers");
        if (servers.size() > servers_max) return in.wrong("servers", "at most 64 addresses");
        for (const auto& server : servers) request.servers.push_back(read_address(in, server));
        request.is_sidecar = in.flag("sidecar");
        request.saved_authority = in.text("savedAuthority");
        request.terms = in.text("terms");
        request.is_from_file = in.flag("fromFile");
    });
}

Parsed<JoinAnswer> decode_join_answer(std::string_view text) {
    return decode<JoinAnswer>(text, [](const JsonReader& in, JoinAnswer& answer) {
        answer.refusal = in.text("refusal");
        answer.waits = in.flag("waits");
        answer.is_unlisted = in.flag("unlisted");
        answer.may_return = in.flag("mayReturn");
        answer.founder_id = in.text("founder");
        answer.pledge = in.text("pledge");
        answer.proof = in.text("proof");
        if (!answer.refusal.empty()) return;
        answer.is_disposable = in.flag("disposable");
        answer.role = in.text("role") == "server" ? HostRole::server : HostRole::agent;
        answer.certificate = in.text("certificate");
        answer.authority = in.text("authority");
        answer.address = in.text("address");
        if (!net::is_host(answer.address)) in.wrong("address", "a name or an IP address");
        const auto& servers = in.list("servers");
        if (servers.empty() || servers.size() > servers_max)
            in.wrong("servers", "1 to 64 addresses");
        for (const auto& server : servers) answer.servers.push_back(read_address(in, server));
        const auto& standbys = in.list("standbys");
        if (standbys.size() > servers.size()) in.wrong("standbys", "some of the servers");
        for (const auto& server : standbys) answer.standbys.push_back(read_address(in, server));
    });
}

}  // namespace agent::authority
