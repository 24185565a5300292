#pragma once
// A module's server for another protocol. It shares the thread, the views and the rights of the HTTP API.
//
// Fed by:  Server, which owns it and its listeners.
// Thread:  http.
// Holds:   its Unix sockets are open to every user, and systemd keeps them over a restart.
//          It is destroyed before the io_context, and after that has stopped.

#include <boost/asio/generic/stream_protocol.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace http {

struct Api;
struct Principal;
struct Touched;

class ModuleServer {
public:
    ModuleServer() = default;
    virtual ~ModuleServer() = default;
    ModuleServer(const ModuleServer&) = delete;
    ModuleServer& operator=(const ModuleServer&) = delete;

    virtual void serve(boost::asio::generic::stream_protocol::socket socket,
                       std::shared_ptr<const Principal> who) = 0;
    virtual void on_catalog_changed(const Touched& touched) = 0;
    virtual void on_rights_changed() = 0;
};

struct ModuleListeners {
    std::string protocol;             // as in roster.toml: "xds"
    std::vector<std::string> listen;  // as http.listen
    std::function<std::unique_ptr<ModuleServer>(Api&)> make_server;
};

}  // namespace http
