#pragma once
// Decides which instances of a service are in an answer, and says why the others are not.
//
// Fed by:  the catalog's views.
// Read by: DNS answers, HTTP lists and `roster services NAME`. They all use this, so they agree.
//          Each handles order and filter expressions itself.
// Thread:  any; pure functions.
// Holds:   an instance in maintenance or draining is in no answer. The result depends only on the
//          instances and the question, so all agents of a zone answer alike.
//
// An instance sets in its Meta when DNS answers with it:
//   dns-priority = "2"         0 to 32767; instances of a higher number stand by for the others
//   dns-none-healthy = "all"   if no instance is healthy, answer with all of them
//   dns-floor = "50"           percent; it replaces guard.floor: see floor.hpp
// And how:
//   dns-ttl = "30s"            TTL of answers with this instance; the lowest counts
//   dns-addresses = "1"        addresses in an answer, drawn by weight; the lowest counts; "0": all

#include "agent/base/config/config_fwd.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

inline constexpr std::string_view priority_key = "dns-priority";
inline constexpr std::string_view none_healthy_key = "dns-none-healthy";
inline constexpr std::string_view floor_key = "dns-floor";
inline constexpr std::string_view ttl_key = "dns-ttl";
inline constexpr std::string_view addresses_key = "dns-addresses";
// With zones, SRV priorities are up to twice this, and must fit 16 bits.
inline constexpr std::uint16_t priority_max = 32'767;
inline constexpr std::chrono::seconds ttl_max = std::chrono::hours(24 * 7);

// Why an instance was chosen or not.
enum class Rule : std::uint8_t {
    chosen,
    held,        // chosen as well, though its host is lost: see Guard
    other_zone,  // only in SRV answers, after the instances of this agent's zone
    stand_by,    // only in SRV answers, after the instances of a lower dns-priority
    // In no answer:
    other_tag,
    warning,
    critical,
    maintenance,
    draining,
    // In no answer, though the instance is healthy:
    next_site,   // its site is the first that would stand in; a backup for balancers
    other_site,  // its site is not needed, or is lost
    site_drained,
};

constexpr bool is_in(Rule rule) { return rule <= Rule::stand_by; }
constexpr bool is_first(Rule rule) { return rule <= Rule::held; }  // also in A and AAAA answers
std::string_view format(Rule rule);                                // "chosen", "other zone", …

struct Question {
    Health worst = Health::warning;      // the worst accepted health; critical: accepts everything
    std::vector<std::string> tags = {};  // an instance must have all of them
    bool minds_meta = false;             // dns-priority and dns-none-healthy count
    // Instances of this zone come before others of the same priority, as long as enough of those
    // registered in it are healthy. Empty: no zone is preferred.
    std::string zone = {};
    unsigned zone_healthy_percent_min = 50;
    Where where = {};  // Zones count only while no other site is in the answer.
};

// Returns the question for a DNS query of a service's plain name, on an agent in `zone`.
Question dns_question(const config::DnsConfig& config, const std::string& zone);

struct Choice {
    const InstanceView* instance = nullptr;
    std::uint16_t priority = 1;        // its dns-priority; select() makes it the priority of SRV
    bool fail_open = false;            // its dns-none-healthy is "all"
    Rule rule = Rule::chosen;          // written by select()
    std::optional<bool> is_near = {};  // it is in Question::zone; if empty, select() finds out
    const SitePart* site = nullptr;    // null: it is of this site
    Standing standing = {};            // of its site
};

// The instances of one site that a question is about.
struct Offered {
    const Instances* instances = nullptr;
    const SitePart* site = nullptr;  // as in Choice, like the next
    Standing standing = {};
};

// False only if its Meta has no key that begins with "dns-". Much cheaper than reading that.
bool may_have_settings(const InstanceView& instance);

// Reads both settings; returns how many of them and of dns-floor are malformed, and ignored.
std::size_t read_settings(const std::map<std::string, std::string>& meta, Choice& choice);

// Decides about an instance by itself. select() also minds the others.
Rule judge(const InstanceView& instance, const Question& question);
// Returns the lists that the question is about: that of this site, then the others in their order.
std::vector<Offered> find_offered(const ServiceView& service, const Where& where);
// Appends the instances of these lists in their order, with their settings.
void add_choices(const ServiceView& service,
                 const Question& question,
                 std::vector<Choice>& choices);
// Decides about each of `choices`. They belong to one service and have their settings.
void select(std::vector<Choice>& choices, const Question& question);
// Decides about every instance that add_choices() appends.
std::vector<Choice> select(const ServiceView& service, const Question& question);

// The instance's share of the answers and of their load.
std::uint16_t weight_of(const InstanceView& instance);

std::optional<std::chrono::seconds> parse_ttl(std::string_view text);
std::optional<std::uint16_t> parse_floor(std::string_view text);
// 0 stands for all.
inline constexpr std::uint16_t addresses_max = 1000;
std::optional<std::uint16_t> parse_addresses(std::string_view text);

using ServiceTtls = std::map<std::string, std::chrono::seconds>;  // as dns.service_ttl

// Returns the TTL configured for the service: by its name, "prefix*" or "*", else `otherwise`.
std::chrono::seconds configured_ttl(const ServiceTtls& configured,
                                    const std::string& service,
                                    std::chrono::seconds otherwise);
// How long a resolver may cache an answer of this agent with any instance of the service.
std::chrono::seconds longest_ttl(const config::DnsConfig& config, const ServiceView& service);

// Explains why the instance is not in every answer; empty if it is.
std::string explain(const Choice& choice);
// When its drain ends, in milliseconds since 1970; 0: unknown.
std::int64_t end_of(const Choice& choice);
// Returns the first line of the output, shortened.
std::string_view quote_output(const Check& check);
// "check tcp:8080: connection refused"
std::string describe(const Check& check);

}  // namespace agent::catalog
