#pragma once
// `access_control` and [[grant]] of roster.toml: whether rights are enforced, and who has
// additional ones.
//
// Fed by:  file.cpp.
// Read by: Permissions.
// Thread:  any; these are values.
// Fails:   see TableReader.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

enum class AccessControl {
    off,   // everyone may do everything
    warn,  // the same, but the log says what `on` would refuse
    on,
};

struct Right {
    enum class Kind { read, register_services, write_keys, run_commands, push_files, operate };
    Kind kind = Kind::read;
    // A service, command or set of files, or "prefix*"; a prefix of keys. Without a service: new
    // services, and those of the caller.
    std::string of = {};

    bool operator==(const Right&) const = default;
};

// "read", "register", "register web-*", "kv", "kv app/", "run restart-*", "push web",
// "operate".
std::optional<Right> parse_right(std::string_view text);

// [[grant]]. One of the first four is set.
struct Grant {
    std::string user = {};     // a name or a number; "*": every process of this host
    std::string unit = {};     // of systemd: "deploy.service"
    std::string address = {};  // a prefix of other hosts: "10.0.0.0/8"
    std::string host = {};     // of the cluster, with its certificate: "web-1"
    std::vector<Right> may = {};
    bool has_plain_page = false;  // The web page is served without TLS, too.
};

class TableReader;
void read_access_control(TableReader& in, std::optional<AccessControl>& access_control);
// `allow` and `allow_register` of [http]: grants that a variable of the environment can give.
void read_allowed_networks(TableReader& in, std::vector<Grant>& grants);
void read_grants(TableReader& in, std::vector<Grant>& grants);

// Requests a second, by the name or number of a user, an address, or the AccessorID of a token.
using RateLimits = std::map<std::string, unsigned>;
void read_rate_limits(TableReader& in, RateLimits& limits);

}  // namespace agent::config
