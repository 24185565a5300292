#pragma once
// Reads /etc/resolv.conf, and writes one in which the agent is the only name server.
//
// Fed by:  host_resolver, resolver_plan and resolver_findings, with the file's text.
// Thread:  any; pure functions.
// Holds:   also reads lines that glibc silently skips, because of the editor that saved them. They are in
//          `ignored`, too.
// Source:  resolv.conf(5); glibc's resolv/res_init.c, and musl's src/network/resolvconf.c.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

inline constexpr std::size_t nameservers_asked_max = 3;  // by glibc, musl and Go

struct ResolvConf {
    struct Ignored {
        std::size_t line;
        std::string why;
    };

    std::vector<std::string> nameservers;  // "10.0.0.1", "fe80::1%eth0"
    std::string search;                    // "search a.example b.example": the last such line
    std::vector<std::string> sortlists;    // whole lines
    std::vector<std::string> options;      // "ndots:2", of all lines
    std::vector<Ignored> ignored;
};

ResolvConf parse_resolv_conf(std::string_view text);

// The value of "ndots:2"; the last one counts. Returns `otherwise` if there is none.
int option_of(const ResolvConf& conf, std::string_view name, int otherwise);

std::vector<std::string> search_domains(const ResolvConf& conf);
bool is_loopback_server(const std::string& server);

// Keeps the search list, the sort list and the options. Container engines copy the file without its
// servers on loopback, and take public ones if none is left. So the `earlier` servers stay in the
// file, behind the places that programs read.
std::string format_with_server(const ResolvConf& conf,
                               const std::string& server,
                               const std::vector<std::string>& earlier = {});

// The file `before` the setup, with the changes that the user has made in `ours` since.
std::string with_later_edits(std::string_view before,
                             std::string_view ours,
                             const std::vector<std::string>& agent_addresses = {});

}  // namespace agent::cli
