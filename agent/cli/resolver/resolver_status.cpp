#include "agent/cli/resolver/resolver_status.hpp"

#include "agent/cli/resolver/dns_lookup.hpp"
#include "agent/cli/table.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <netdb.h>
#include <sys/socket.h>

namespace agent::cli {
namespace {

// Explains the agent's response code to a query for its own node.
std::string meaning(int rcode, const std::string& name) {
    switch (rcode) {
        case 2: return "it has not heard from the coordination core yet (SERVFAIL): see its log";
        case 3:
            return "it does not know " + name + " (NXDOMAIN): does it use another configuration?";
        case 5: return "this is not its domain (REFUSED): does it use another configuration?";
        default: return name + ": " + format_rcode(rcode);
    }
}

bool share_one(const std::vector<std::string>& a, const std::vector<std::string>& b) {
    return std::any_of(a.begin(), a.end(), [&](const std::string& one) {
        return std::find(b.begin(), b.end(), one) != b.end();
    });
}

std::string told(const Lookup& lookup) {
    return lookup.addresses.empty() ? lookup.error : join(lookup.addresses);
}

std::string advice(const StatusQuestion& question) {
    if (!question.asks_dns) return "correct nsswitch.conf first, as shown above";
    if (question.files.empty() || question.resolver == HostResolver::resolv_conf)
        return "run 'roster resolver setup'";
    if (question.resolver == HostResolver::systemd_resolved && !question.has_link)
        return std::string("'roster resolver setup' has run, but there is no link ") + link_name +
               ": run it again";
    return "run 'roster resolver setup' again, and check that " +
           std::string(name_of(question.resolver)) + " runs and has reloaded its configuration";
}

}  // namespace

Lookup ask_agent(const net::HostPort& server, const std::string& name) {
    Lookup found;
    for (const auto* type : {"A", "AAAA"}) {
        const auto answer = lookup(server, name, parse_type(type), std::chrono::seconds(2));
        if (!answer.value) return {{}, answer.error, true};
        if (answer.value->rcode != 0) return {{}, meaning(answer.value->rcode, name), false};
        for (const auto& record : answer.value->answer) {
            if (record.type == type) found.addresses.push_back(record.text);
        }
    }
    if (found.addresses.empty()) found.error = name + " has no address";
    return found;
}

Lookup ask_host(const std::string& name) {
    ::setenv("RES_OPTIONS", "timeout:2 attempts:1", 0);  // The default is 5 s, twice.
    ::addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    ::addrinfo* first = nullptr;
    const int error = ::getaddrinfo(name.c_str(), nullptr, &hints, &first);
    if (error != 0) return {{}, ::gai_strerror(error), error == EAI_AGAIN};
    const std::unique_ptr<::addrinfo, decltype(&::freeaddrinfo)> all(first, &::freeaddrinfo);
    Lookup found;
    for (const auto* one = all.get(); one != nullptr; one = one->ai_next) {
        std::array<char, 64> text{};
        ::getnameinfo(
            one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
        found.addresses.emplace_back(text.data());
    }
    return found;
}

Status find_status(const StatusQuestion& question, const AskAgent& agent, const AskHost& host) {
    const auto& zone = question.agent.zones.front();
    const auto server = net::format(question.agent.server);
    const auto direct = agent(question.agent.server, question.node_name);
    const auto through = host(question.node_name);
    Status status;
    status.findings = question.before;
    const std::vector<Finding> rows{{"resolver", std::string(name_of(question.resolver)), {}},
                                    {"written", join(question.files), {}},
                                    {"asked for", question.node_name, {}},
                                    {"the agent", server + ": " + told(direct), {}},
                                    {"this host", told(through), {}}};
    status.findings.insert(status.findings.end(), rows.begin(), rows.end());
    status.findings.insert(status.findings.end(), question.after.begin(), question.after.end());
    const auto judge = [&](Colour colour, std::string text, ExitCode code) {
        status.verdict = std::move(text);
        status.colour = colour;
        status.code = code;
        return status;
    };
    if (direct.is_silent)
        return judge(Colour::red,
                     "No agent answers on " + server + ": start it, or use its --config.",
                     exit_unreachable);
    if (direct.addresses.empty())
        return judge(Colour::red, "The agent does not answer for " + zone + ".", exit_failed);
    if (!question.loss.empty())
        return judge(Colour::red,
                     "Names that worked before the setup are lost: " + question.loss + ".",
                     exit_failed);
    if (share_one(direct.addresses, through.addresses))
        return judge(
            Colour::green, "Programs on this host find names below " + zone + ".", exit_ok);
    if (!through.addresses.empty())
        return judge(Colour::red,
                     "Programs on this host get another answer: another server answers for " +
                         zone + "; " + advice(question) + ".",
                     exit_failed);
    return judge(Colour::yellow,
                 "Programs on this host do not find names below " + zone + ": " + advice(question) +
                     ".",
                 exit_failed);
}

void print_status(const Console& console, const Status& status, bool as_json) {
    if (as_json) {
        boost::json::array findings;
        for (const auto& [part, found, advice] : status.findings) {
            findings.push_back(
                boost::json::object{{"Name", part}, {"Found", found}, {"Advice", advice}});
        }
        exact(console.out) << boost::json::object{{"Works", status.code == exit_ok},
                                                  {"Verdict", status.verdict},
                                                  {"Findings", std::move(findings)}}
                           << "\n";
        return;
    }
    std::vector<Row> rows;
    for (const auto& [part, found, advice] : status.findings) {
        rows.push_back(
            {part, found + (advice.empty() ? "" : "; " + paint(console, Colour::yellow, advice))});
    }
    console.out << format_table(rows) << paint(console, status.colour, status.verdict) << "\n";
}

}  // namespace agent::cli
