#pragma once
// Opens a listening socket, or takes it over from the previous process.
//
// Fed by:  Server, with an address of the configuration.
// Thread:  agent, before the http thread starts.
// Fails:   throws std::runtime_error with one line, such as "port in use".

#include "agent/base/net/kept_sockets.hpp"

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <string>

namespace http {

class ModuleServer;

struct Listener {
    std::string protocol;  // "http"
    std::string where;
    boost::asio::basic_socket_acceptor<boost::asio::generic::stream_protocol> acceptor;
    std::string unix_path = {};  // empty: TCP
    std::uint16_t port = 0;
    bool has_tls = false;
    ModuleServer* module = nullptr;  // null: it is one of the HTTP API
};

// `sockets` may be null. For the Unix sockets of modules, see ModuleServer.
void listen(Listener& listener, agent::net::KeptSockets* sockets);

}  // namespace http
