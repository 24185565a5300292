#pragma once
// The rights of one caller, in the terms of Consul's ACLs: a resource, a name, and the access to
// it.
//
// Fed by:  Permissions, from [[grant]]; tokens, from their policies.
// Read by: http, for each request; its lists leave out everything that the caller must not read.
// Thread:  any; once built it is constant.
// Holds:   a rule for a name takes precedence over one for a prefix, and a longer prefix over a
//          shorter one. Everything else is denied. Names of services and hosts ignore case.

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace agent::rights {

enum class Resource {
    key,
    service,
    node,
    session,
    event,
    query,
    agent,
    operations,
    acl,
    command,
    files
};
inline constexpr std::array<std::string_view, 11> resource_names{"key",
                                                                 "service",
                                                                 "node",
                                                                 "session",
                                                                 "event",
                                                                 "query",
                                                                 "agent",
                                                                 "operator",
                                                                 "acl",
                                                                 "command",
                                                                 "files"};
constexpr std::string_view format(Resource resource) {
    return resource_names.at(static_cast<std::size_t>(resource));
}

// Each includes those before it.
enum class Access {
    deny,
    read,
    own,  // create new ones, and change one's own
    write,
};

// Lookups ignore the case of services and hosts, so a rule for "db" must cover "DB".
std::string as_compared(Resource resource, std::string_view name);

class Rules {
public:
    using Names = std::map<std::string, Access, std::less<>>;

    static Rules everything();

    // A later rule replaces an earlier one for the same name.
    void set(Resource resource, std::string_view name, Access access);
    void set_prefix(Resource resource, std::string_view prefix, Access access);
    // Adds the rules of `other`. If both have a rule for the same name, the greater access wins,
    // but `deny` always wins.
    void merge(const Rules& other);

    [[nodiscard]] Access find(Resource resource, std::string_view name) const;
    // Whether this access is allowed to anything.
    [[nodiscard]] bool has(Resource resource, Access access) const;
    // Whether this access is allowed to every name that begins with the given prefix.
    [[nodiscard]] bool covers(Resource resource, std::string_view given, Access access) const;

private:
    struct Of {
        Names names;
        Names prefixes;
    };

    std::array<Of, resource_names.size()> rules_;
};

}  // namespace agent::rights
