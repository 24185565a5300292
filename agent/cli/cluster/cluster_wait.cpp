#include "agent/cli/cluster/cluster_wait.hpp"

#include "agent/cli/pause.hpp"
#include "agent/cli/reply.hpp"

#include <fmt/format.h>

#include <unistd.h>

namespace agent::cli {

Input take_token(const Console& console, const std::string& given, std::string_view group) {
    if (!given.empty() && console.shows_progress)
        console.err << "Other users of this host can see a token on the command line. Run 'roster "
                    << group << "join' without it: it asks for the token.\n";
    if (!given.empty()) return given;
    if (::isatty(STDIN_FILENO) == 1)
        console.err << "Paste the token that 'roster " << group
                    << "invite' printed on a server: " << std::flush;
    constexpr std::size_t token_bytes_max = std::size_t{64} << 10U;
    return read_input_line(token_bytes_max);
}

void print_ended_tokens(const Console& console, const ApiResult& result) {
    const auto describe = [](const JsonReader& in) {
        const auto hosts = in.number("Hosts");
        if (hosts == 0) return "  the host token " + in.text("ID") + "\n";
        return fmt::format("  the invitation {} of {}, which had admitted {} of {} hosts\n",
                           in.text("ID"),
                           in.text("By"),
                           in.number("Used"),
                           hosts);
    };
    const auto text = read_object(result, [&](const JsonReader& in) {
        std::string lines;
        for (const auto& line : read_list(in, "Ended", describe)) lines += line;
        if (!lines.empty())
            lines = "\nThese tokens admit no more hosts. Replace them in your images and files:\n" +
                    lines;
        if (in.flag("SecretDistrusted"))
            lines +=
                "\nThe server knew the servers' secret. That secret admits no new server and no "
                "host any more:\nwrite a new one to cluster.secret_file on all servers, and "
                "make the host tokens again.\n";
        return in.has("Advice") ? lines + "\n" + in.text("Advice") + ".\n" : lines;
    });
    if (const auto* lines = std::get_if<std::string>(&text)) console.out << printable(*lines, "\n");
}

bool AgentStart::is_awaited(const ApiResult& result) {
    constexpr int accepted = 202;
    const auto* const reply = std::get_if<net::HttpReply>(&result);
    const bool says_so = reply != nullptr && reply->status == accepted;
    starts_ = starts_ || says_so;
    const bool is_away = reply == nullptr && std::get<ApiFailure>(result).status == 0;
    return (says_so || (starts_ && is_away)) && has_time();
}

bool AgentStart::has_time() {
    if (std::chrono::steady_clock::now() >= until_) return false;
    pause_for(std::chrono::milliseconds(200));
    return true;
}

std::variant<ClusterState, ApiFailure> read_cluster(const ApiResult& result) {
    return read_object(result, [](const JsonReader& in) {
        return ClusterState{in.text("Cluster"),
                            in.text("Role"),
                            in.text("Address"),
                            in.flag("Connected") && !in.text("Cluster").empty(),
                            in.flag("Ready") ||
                                !in.has("Ready"),  // An earlier release does not say.
                            in.text("Process")};
    });
}

std::optional<ClusterState> await_cluster(const ApiClient& api, const ClusterState& before) {
    for (AgentStart start; start.has_time();) {
        const auto read = read_cluster(api.get("/v1/roster/cluster"));
        const auto* cluster = std::get_if<ClusterState>(&read);
        if (cluster == nullptr || !cluster->is_connected || !cluster->is_ready) continue;
        const bool is_another = cluster->name != before.name || !before.is_connected;
        if (is_another || cluster->process != before.process) return *cluster;
    }
    return std::nullopt;
}

}  // namespace agent::cli
