#pragma once
// Orders, each host's turn in them, and what hosts offer to do: the records, and their znodes.
//
//   /roster/orders/<number>          an Order; only agents of servers write it
//   /roster/turns/<node>             the Offers of a host, which writes them
//   /roster/turns/<node>/<number>    a Turn; the master creates it, the host claims it and reports
//
// Thread:  any; these are values.
// Fails:   decoding returns an error message for a malformed or oversized record.

#include "agent/base/model/fields.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::jobs {

inline constexpr std::string_view orders_root = "/roster/orders";
inline constexpr std::string_view turns_root = "/roster/turns";

inline constexpr std::size_t order_bytes_max = 900U << 10U;
inline constexpr std::size_t turn_bytes_max = 96U << 10U;
inline constexpr std::size_t offers_bytes_max = 256U << 10U;
inline constexpr std::size_t hosts_max = 10'000;  // of one order
inline constexpr std::size_t params_max = 16;
inline constexpr std::size_t param_bytes_max = 256;
inline constexpr std::size_t output_bytes_max = 4096;  // the last ones are kept
inline constexpr std::size_t why_bytes_max = 1024;

using Number = std::uint32_t;  // of an order; the first is 1
using Params = std::map<std::string, std::string>;

enum class OrderState : std::uint8_t { running, done, failed, cancelled };
constexpr std::array<std::string_view, 4> words(OrderState) {
    return {"running", "done", "failed", "cancelled"};
}

// New content for a znode that exists.
struct Write {
    std::string path = {};
    std::string data = {};

    bool operator==(const Write&) const = default;
};

// Every step but the last is a vote: all hosts take it at once, and the order goes on only if all
// have done it. `batch` and `stops_on_failure` apply to the last step.
struct Order {
    std::string id = {};    // a UUID
    std::string kind = {};  // selects the Performer on each host: "command", "files"
    std::string name = {};  // of the command or the set
    Params params = {};
    std::vector<std::string> steps = {};  // at least one
    std::vector<std::string> hosts = {};
    std::vector<std::string> away = {};  // chosen, but without an agent: they get no turn
    std::uint32_t batch = 0;             // hosts that act at the same time; 0: all
    // Places in `hosts`. The hosts of a group must not act all at once: they have all instances of a
    // service, or are servers of the core.
    std::vector<std::vector<std::uint32_t>> groups = {};
    bool stops_on_failure = false;
    std::vector<Write> decision = {};  // committed when the last of several steps begins
    std::string by = {};               // "user deploy on host1"
    std::string reason = {};
    // These change while it runs:
    std::uint32_t step = 0;
    OrderState state{};
    std::string why = {};  // it has failed
    std::string cancelled_by = {};
    // Hosts without an agent whose zone, tags or metadata would decide. They are not chosen.
    std::vector<std::string> left_out = {};

    bool operator==(const Order&) const = default;
};

enum class TurnState : std::uint8_t {
    waiting,     // for its batch
    ordered,     // the host may claim it
    running,     // the host has claimed it
    recovering,  // the work is done, and the host's services do not serve yet
    done,
    failed,
    refused,    // the host does not allow it
    lost,       // the host never claimed it, so nothing was done
    unknown,    // the host claimed it, and has not reported the result
    cancelled,  // somebody stopped it while it ran
    skipped,    // the order ended before it
};
constexpr std::array<std::string_view, 11> words(TurnState) {
    return {"waiting",
            "ordered",
            "running",
            "recovering",
            "done",
            "failed",
            "refused",
            "lost",
            "unknown",
            "cancelled",
            "skipped"};
}
constexpr bool is_claimed(TurnState state) {
    return state == TurnState::running || state == TurnState::recovering;
}
constexpr bool is_over(TurnState state) { return state >= TurnState::done; }

// One step of an order on one host. The next step replaces it.
struct Turn {
    // From the master:
    std::string order = {};  // its id
    std::string kind = {};
    std::string name = {};
    Params params = {};
    std::string step = {};
    std::string by = {};
    std::int64_t fence = 0;  // of the master that gave it
    bool is_cancelled = false;
    // From the host, or from the master if the host is silent:
    TurnState state = TurnState::ordered;
    std::string why = {};
    std::optional<std::uint32_t> exit_code = {};
    std::string output = {};
    std::int64_t output_bytes = 0;  // in total
    std::int64_t patience_ms = 0;   // how long the host may be away while it acts
    bool is_down = false;           // services that it took out of service have not come back
    Params memo = {};               // what the host needs to go on after a restart of its agent

    bool operator==(const Turn&) const = default;
};

// Something that a host does on order.
struct Offer {
    std::string kind = {};
    std::string name = {};
    Params params = {};  // their patterns
    bool reboots = false;

    bool operator==(const Offer&) const = default;
};
struct Offers {
    std::vector<Offer> offers = {};

    [[nodiscard]] bool has(std::string_view kind, std::string_view name) const;
    bool operator==(const Offers&) const = default;
};

// clang-format off
constexpr auto fields_of(const Write*) {
    return std::tuple{
        Field{&Write::path, {.znode = "path"}},
        Field{&Write::data, {.znode = "data"}},
    };
}
constexpr auto fields_of(const Order*) {
    return std::tuple{
        Field{&Order::id, {.znode = "id"}},
        Field{&Order::kind, {.consul = "Kind", .znode = "kind"}},
        Field{&Order::name, {.consul = "Name", .znode = "name"}},
        Field{&Order::params, {.consul = "Params", .znode = "params"}},
        Field{&Order::steps, {.consul = "Steps", .znode = "steps"}},
        Field{&Order::hosts, {.znode = "hosts"}},
        Field{&Order::away, {.consul = "Away", .znode = "away"}},
        Field{&Order::left_out, {.consul = "LeftOut", .znode = "leftOut"}},
        Field{&Order::batch, {.consul = "Batch", .znode = "batch"}},
        Field{&Order::groups, {.znode = "groups"}},
        Field{&Order::stops_on_failure, {.consul = "StopOnFailure", .znode = "stopOnFailure"}},
        Field{&Order::decision, {.znode = "decision"}},
        Field{&Order::by, {.consul = "By", .znode = "by"}},
        Field{&Order::reason, {.consul = "Reason", .znode = "reason"}},
        Field{&Order::step, {.znode = "step"}},
        Field{&Order::state, {.consul = "State", .znode = "state"}},
        Field{&Order::why, {.consul = "Why", .znode = "why"}},
        Field{&Order::cancelled_by, {.consul = "CancelledBy", .znode = "cancelledBy"}},
    };
}
constexpr auto fields_of(const Turn*) {
    return std::tuple{
        Field{&Turn::order, {.znode = "order"}},
        Field{&Turn::kind, {.znode = "kind"}},
        Field{&Turn::name, {.znode = "name"}},
        Field{&Turn::params, {.znode = "params"}},
        Field{&Turn::step, {.consul = "Step", .znode = "step"}},
        Field{&Turn::by, {.znode = "by"}},
        Field{&Turn::fence, {.znode = "fence"}},
        Field{&Turn::is_cancelled, {.znode = "cancelled"}},
        Field{&Turn::state, {.consul = "State", .znode = "state"}},
        Field{&Turn::why, {.consul = "Why", .znode = "why"}},
        Field{&Turn::exit_code, {.consul = "ExitCode", .znode = "exitCode"}},
        Field{&Turn::output, {.consul = "Output", .znode = "output"}},
        Field{&Turn::output_bytes, {.consul = "OutputBytes", .znode = "outputBytes"}},
        Field{&Turn::patience_ms, {.znode = "patience"}},
        Field{&Turn::is_down, {.znode = "down"}},
        Field{&Turn::memo, {.znode = "memo"}},
    };
}
constexpr auto fields_of(const Offer*) {
    return std::tuple{
        Field{&Offer::kind, {.znode = "kind"}},
        Field{&Offer::name, {.consul = "Name", .znode = "name"}},
        Field{&Offer::params, {.consul = "Params", .znode = "params"}},
        Field{&Offer::reboots, {.znode = "reboots"}},
    };
}
constexpr auto fields_of(const Offers*) {
    return std::tuple{Field{&Offers::offers, {.znode = "offers"}}};
}
// clang-format on

std::string encode(const Order& order);
std::string encode(Turn turn);  // cuts its texts to their limits
std::string encode(const Offers& offers);
Parsed<Order> decode_order(std::string_view json);
Parsed<Turn> decode_turn(std::string_view json);
Parsed<Offers> decode_offers(std::string_view json);  // empty: there are none

// Returns the end of an output, with a question mark for each byte that is not UTF-8. So readers can
// find the new part by counting bytes.
std::string output_as_text(std::string_view output);

// Whether an agent of this version takes turns, and whether its server guards the znodes.
bool knows_orders(const std::string& version);

std::string order_path(Number number);
std::string offers_path(std::string_view node);
std::string turn_path(std::string_view node, Number number);
// Reads the name of such a znode, or what somebody has typed.
std::optional<Number> parse_number(std::string_view text);

template <Worded T>
constexpr std::string_view word(T value) {
    return words(value).at(static_cast<std::size_t>(value));
}

}  // namespace agent::jobs
