#pragma once
// Shows an order's hosts live, until it has ended.
//
// Fed by:  `roster jobs run`, `roster jobs show --follow`, `roster files push`.
// Thread:  main's.
// Holds:   the order does not depend on this process. If the agent does not answer, for example
//          because the order restarts it, it is asked again for five minutes.
// Fails:   exit codes: exit_ok only if every host is done; exit_late after --wait.

#include "agent/cli/api_client.hpp"
#include "agent/cli/fleet/order_flags.hpp"

#include <cstdint>
#include <string_view>

namespace agent::cli {

// `placed`: the agent's reply to the request for an order. `command` is for messages: "jobs run".
int follow_order(const Console& console,
                 std::string_view command,
                 const OrderFlags& flags,
                 const ApiResult& placed);

int follow_job(const Console& console,
               std::string_view command,
               const OrderFlags& flags,
               std::int64_t id);

}  // namespace agent::cli
