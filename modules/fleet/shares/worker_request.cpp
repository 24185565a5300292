#include "modules/fleet/shares/worker_request.hpp"

#include "coord/base/encoding.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

namespace agent::shares {
namespace {

using coord::Errc;

constexpr std::chrono::seconds http_worker_session_timeout{15};
constexpr std::chrono::seconds worker_request_patience{8};
constexpr int valid_percent = 90;  // of the session timeout

// Reads `digits` hexadecimal digits, and removes them from `text`.
template <class Number>
bool take_hex(std::string_view& text, std::size_t digits, Number& to) {
    constexpr int hexadecimal = 16;
    if (text.size() < digits) return false;
    const auto* const end = text.data() + digits;
    const auto [last, error] = std::from_chars(text.data(), end, to, hexadecimal);
    text.remove_prefix(digits);
    return error == std::errc() && last == end;
}

coord::Task<coord::Result<WorkerReply>> serve_connected(coord::Client& client,
                                                        WorkerRequest asked) {
    Membership membership(client, std::move(asked.join_request), false);
    auto entering = asked.ticket ? membership.resume() : membership.join();
    const auto refused = co_await std::move(entering);
    if (refused) co_return refused == Errc::session_expired ? Errc::no_node : refused;
    const bool is_latest = !asked.ticket || asked.ticket->version == membership.version() - 1;
    // It may have been told of parts since, or of the same parts again.
    if (!is_latest) asked.work.running = membership.held();
    WorkerReply result;
    if (asked.leaves) {
        const auto stays = co_await membership.leave(std::move(asked.work.done));
        if (stays) co_return stays;
        co_return result;
    }
    auto assignment = co_await membership.step(asked.work);
    if (!assignment) co_return assignment.error();
    if (assignment->is_finished) co_await membership.leave(Parts());
    result.ticket = {client.session(), membership.version()};
    result.assignment = std::move(*assignment);
    result.valid_for = client.session_timeout() * valid_percent / 100;
    co_return result;
}

}  // namespace

std::string format(const Ticket& ticket) {
    const auto& password = ticket.session.password;
    return fmt::format("{:016x}{}{:08x}",
                       static_cast<std::uint64_t>(ticket.session.id),
                       coord::to_hex({password.data(), password.size()}),
                       static_cast<std::uint32_t>(ticket.version));
}

std::optional<Ticket> parse_ticket(std::string_view text) {
    Ticket ticket;
    std::uint64_t id = 0;
    bool is_valid = take_hex(text, 2 * sizeof id, id);
    for (auto& octet : ticket.session.password) {
        unsigned char value = 0;
        is_valid = is_valid && take_hex(text, 2, value);
        octet = static_cast<char>(value);
    }
    std::uint32_t version = 0;
    if (!is_valid || !take_hex(text, 2 * sizeof version, version) || !text.empty() || id == 0)
        return std::nullopt;
    ticket.session.id = static_cast<coord::SessionId>(id);
    ticket.version = static_cast<std::int32_t>(version);
    return ticket;
}

coord::Task<coord::Result<WorkerReply>>
serve_worker(boost::asio::io_context& io, coord::ClientOptions core, WorkerRequest asked) {
    core.session_timeout = http_worker_session_timeout;
    core.resume = asked.ticket ? std::optional(asked.ticket->session) : std::nullopt;
    const auto client = std::make_shared<coord::Client>(io, std::move(core));
    boost::asio::steady_timer deadline(io, worker_request_patience);
    deadline.async_wait([client](const auto& cancelled) {
        if (!cancelled) client->abandon();
    });
    client->start();
    const bool joins = !asked.ticket;
    const bool leaves = asked.leaves;
    auto result = co_await serve_connected(*client, std::move(asked));
    if (!result && client->state() == coord::SessionState::closed)
        co_return Errc::operation_timeout;
    const bool is_over = result ? leaves || result->assignment.is_finished : joins;
    if (is_over) co_await client->close(worker_request_patience);
    client->abandon();
    co_return result;
}

}  // namespace agent::shares
