#include "agent/base/host/root_helper.hpp"

#include <boost/asio/read_until.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <string_view>
#include <sys/socket.h>
#include <utility>

namespace agent::host {
namespace {

namespace asio = boost::asio;

using Client = asio::local::stream_protocol::socket;

constexpr std::size_t request_bytes_max = std::size_t{64} << 20U;
constexpr std::size_t accepted_clients_max = 256;  // more wait in the socket's queue

// Has the form of the reply to a sink.
constexpr std::string_view reply_to_strangers =
    R"({"error":"only root and the agent's user may use the root helper",)"
    R"("overwrote":false,"is_old_served":false,"is_confirmed":false,"note":""})";

}  // namespace

struct RootHelper::State {
    State(asio::io_context& context, Acceptor listening, RootHelperOptions given)
        : io(context),
          acceptor(std::move(listening)),
          options(std::move(given)),
          idle(io),
          vacancy(io, asio::steady_timer::time_point::max()) {}

    void start() {
        wait_for_work();
        for (std::size_t i = 0; i < accepted_clients_max; ++i)
            coord::spawn(io, "root helper", work());
    }

    void wait_for_work() {
        idle.expires_after(options.idle);
        idle.async_wait([this](const auto& cancelled) {
            if (cancelled || at_work > 0) return;
            is_over = true;
            acceptor.cancel();  // Clients that are already connected are still served.
        });
    }

    coord::Task<void> work() {
        while (!is_over) {
            const auto client = std::make_shared<Client>(io);
            const auto [error] = co_await acceptor.async_accept(*client, coord::use_tuple);
            if (error) continue;
            ++at_work;
            co_await serve_in_turn(client);
            --at_work;
            wait_for_work();
        }
    }

    // Closes the client unless the timer is cancelled in time.
    asio::steady_timer limit(const std::shared_ptr<Client>& client) {
        asio::steady_timer deadline(io, options.patience);
        deadline.async_wait([client](const auto& cancelled) {
            if (!cancelled) client->close();
        });
        return deadline;
    }

    coord::Task<void> serve_in_turn(std::shared_ptr<Client> client) {
        const auto urgent = options.urgent_duty + " ";
        std::string begin(urgent.size(), '\0');
        auto deadline = limit(client);
        co_await client->async_receive(asio::buffer(begin), Client::message_peek, coord::use_tuple);
        deadline.cancel();
        auto& served = begin == urgent ? served_urgently : served_otherwise;
        while (served >= root_helper_clients_max) co_await vacancy.async_wait(coord::use_tuple);
        ++served;
        co_await serve(client);
        --served;
        vacancy.cancel();
    }

    coord::Task<void> serve(std::shared_ptr<Client> client) {
        auto deadline = limit(client);
        std::string line;
        const auto [error, size] = co_await asio::async_read_until(
            *client, asio::dynamic_buffer(line, request_bytes_max), '\n', coord::use_tuple);
        deadline.cancel();
        line.resize(error ? 0 : size);
        std::string reply(reply_to_strangers);
        if (is_trusted(*client)) reply = co_await answer(std::move(line));
        co_await asio::async_write(*client, asio::buffer(reply), coord::use_tuple);
    }

    coord::Task<std::string> answer(std::string line) {
        const auto duty = options.duties.find(std::string_view(line).substr(0, line.find(' ')));
        if (duty == options.duties.end()) co_return co_await options.default_duty(std::move(line));
        line.erase(0, duty->first.size() + 1);
        co_return co_await duty->second(std::move(line));
    }

    bool is_trusted(Client& client) const {
        ::ucred peer{};
        ::socklen_t size = sizeof peer;
        return ::getsockopt(client.native_handle(), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
               (peer.uid == 0 || peer.uid == options.user);
    }

    asio::io_context& io;
    Acceptor acceptor;
    RootHelperOptions options;
    asio::steady_timer idle;
    asio::steady_timer vacancy;  // cancelled to wake those who wait for their turn
    std::size_t at_work = 0;
    std::size_t served_urgently = 0;
    std::size_t served_otherwise = 0;
    bool is_over = false;
};

RootHelper::RootHelper(asio::io_context& io, Acceptor acceptor, RootHelperOptions options)
    : state_(std::make_shared<State>(io, std::move(acceptor), std::move(options))) {}

void RootHelper::start() { state_->start(); }

coord::Task<Parsed<std::string>>
ask_root_helper(boost::asio::io_context& io, LocalSocket helper, std::string line) {
    auto reply = co_await exchange_line(io, helper, std::move(line));
    if (!reply.value)
        reply.error = "the root helper does not answer at " + helper.path + ": " + reply.error +
                      "; run 'systemctl enable --now roster-host.socket'";
    co_return reply;
}

}  // namespace agent::host
