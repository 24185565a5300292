#include "tests/simulation/simulator/driver_sockets.hpp"

#include "coord/base/encoding.hpp"

#include <array>
#include <cstring>
#include <memory>
#include <set>
#include <utility>

namespace simulation {
namespace {

struct Server {
    std::shared_ptr<Stream> listener;
    Responses responses;
    bool hangs = false;
    std::map<std::uint64_t, std::shared_ptr<Stream>> connections;  // by number
};

std::map<Id, Server> driver_servers;
std::map<Id, std::shared_ptr<Socket>> driver_connections;

void report_closed(Id id, int error) {
    report(id, "closed", {{"error", error == 0 ? "" : std::strerror(error)}});
    close(id);
}

void pass_on(Id id, std::shared_ptr<Socket> socket) {
    socket->on_change = [id, &connection = *socket] {
        std::array<char, 16384> buffer;
        ::ssize_t size = 0;
        while ((size = connection.read(buffer)) > 0)
            report(id,
                   "data",
                   {{"bytes", coord::to_hex({buffer.data(), static_cast<std::size_t>(size)})}});
        if (size != -EAGAIN) report_closed(id, static_cast<int>(-size));
    };
    driver_connections[id] = std::move(socket);
}

void respond(Server& server, Stream& stream) {
    if (server.hangs) return;
    for (std::size_t end = 0; (end = stream.inbox.find("\r\n\r\n")) != std::string::npos;) {
        std::string request(end + 4, ' ');
        stream.read(request);
        const auto path = request.find(' ') + 1;
        stream.write(server.responses.at(request.substr(path, request.find(' ', path) - path)));
    }
    if ((stream.events() & (EPOLLRDHUP | EPOLLHUP)) == 0) return;
    stream.close();
    server.connections.erase(stream.number);
}

void accept_all(Id id, Server& server) {
    if (server.hangs) return;
    for (const auto& stream : std::exchange(server.listener->backlog, {})) {
        stream->is_of_program = true;
        if (server.responses.empty()) {
            const auto accepted = make_id();
            report(id, "accepted", {{"id", accepted}});
            pass_on(accepted, stream);
        } else {
            server.connections[stream->number] = stream;
            stream->on_change = [&server, &connection = *stream] { respond(server, connection); };
        }
        stream->notify();
    }
}

}  // namespace

void listen(Id id, Host& host, const Address& address, Responses responses, bool hangs) {
    auto& server = driver_servers[id];
    server.responses = std::move(responses);
    server.hangs = hangs;
    if (!server.listener) {
        server.listener = std::make_shared<Stream>(host);
        server.listener->is_unix = !address.path.empty();
        if (const int error = server.listener->bind(address))
            throw std::system_error(
                error, std::generic_category(), "cannot listen on " + host.name);
        server.listener->listen();
        server.listener->on_change = [id, &server] { accept_all(id, server); };
    }
    server.listener->notify();
    for (const auto& [number, stream] : server.connections) stream->notify();
}

void dial(Id id, Host& host, Address to, bool is_udp) {
    std::shared_ptr<Socket> socket;
    if (is_udp) {
        socket = std::make_shared<Datagrams>(host);
    } else {
        const auto stream = std::make_shared<Stream>(host);
        stream->is_of_program = true;
        socket = stream;
    }
    socket->is_unix = !to.path.empty();
    pass_on(id, socket);
    const int error = socket->connect(std::move(to));
    if (error != 0 && error != EINPROGRESS) return report_closed(id, error);
    report(
        id,
        "dialed",
        {{"address", agent::net::format_ipv4(socket->remote->ip)}, {"port", socket->remote->port}});
}

void send(Id id, std::string_view bytes) {
    const auto found = driver_connections.find(id);
    if (found != driver_connections.end()) found->second->write(bytes);
}

void close(Id id) {
    if (const auto connection = driver_connections.extract(id)) connection.mapped()->close();
    if (const auto server = driver_servers.extract(id)) {
        server.mapped().listener->close();
        for (const auto& [number, stream] : server.mapped().connections) stream->close();
    }
}

}  // namespace simulation
