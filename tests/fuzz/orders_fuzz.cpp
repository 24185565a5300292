// What a host that was taken over may write into its turns, offers and progress, or send to its root
// helper. The master must be able to plan with it, and to read what it writes itself.

#include "agent/orders/allowed_command.hpp"
#include "agent/orders/planner.hpp"
#include "agent/orders/unit_launcher.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    namespace orders = agent::orders;
    const std::string text(fuzz::Input(bytes, size).rest());
    const orders::Order order{.steps = {"stage", "run"}, .hosts = {"a", "b"}, .batch = 1};
    orders::Ledger ledger;
    ledger.put({"/roster/orders/1", encode(order), {}});
    for (const auto* path : {"/roster/orders/2",
                             "/roster/turns/a",
                             "/roster/turns/a/1",
                             "/roster/turns/a/2",
                             "/roster/progress/job%2F1@a"})
        ledger.put({path, text, {}});
    orders::Planner planner(1, 0);
    const auto away = [](const auto&) { return orders::Presence::away; };
    for (const auto hours : {0, 100}) {
        const auto now = std::chrono::steady_clock::time_point(std::chrono::hours(hours));
        fuzz::expect(planner.plan({ledger, away, now, 0}).size() <= orders::transactions_max + 2);
    }
    if (const auto turn = orders::decode_turn(text).value)
        fuzz::expect(orders::decode_turn(encode(*turn)).value == turn);

    const agent::config::CommandConfig command{
        .name = "x", .run = {"/x", "{a}"}, .params = {{"a", "[a-z]*"}}};
    const auto request = orders::decode_run_request(text).value;
    const auto allowed = request ? orders::allow_command({command}, *request).value : std::nullopt;
    fuzz::expect(!allowed || allowed->run.at(1).find_first_not_of("abcdefghijklmnopqrstuvwxyz") ==
                                 std::string::npos);
    return 0;
}
