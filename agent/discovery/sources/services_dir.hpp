#pragma once
// Reads the services and checks in the files of services.d, and again whenever one changes.
//
// Fed by:  inotify on the directory; reload() (SIGHUP).
// Read by: main, which passes everything to Registrar::apply_config.
// Thread:  agent.
// Holds:   if a file cannot be parsed, its previous declarations stay valid, and the log says why.
//          Files are read 100 ms after the last event, or 1 s after the first, so that half-written
//          files are not read. Only links and changed files are read. If two files declare the same
//          id, the one whose name sorts first wins, and the log names the other. At most 10,000
//          files are read.

#include "agent/base/config/settings/services.hpp"
#include "agent/base/model/problem.hpp"

#include <boost/asio/io_context.hpp>

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

namespace agent::sources {

class ServicesDir {
public:
    using Changed = std::function<void(const config::ServicesFile& all)>;

    // The directory need not exist: it is read within 1 s of its creation, or at reload(). An empty
    // path means none.
    ServicesDir(boost::asio::io_context& io,
                std::filesystem::path directory,
                Changed changed,
                config::Scripts scripts = config::Scripts::allowed);
    ~ServicesDir();
    ServicesDir(const ServicesDir&) = delete;
    ServicesDir& operator=(const ServicesDir&) = delete;

    void start();   // reads everything and calls `changed`, then after every change
    void reload();  // reads everything again
    // The last argument of `changed`; empty before start().
    [[nodiscard]] const config::ServicesFile& declared() const;
    // The file that declares the service with this id; empty if none does.
    [[nodiscard]] std::string find_file(const std::string& service_id) const;
    // Whether each file has been read without an error since the start. If not, a service that no
    // file declares may belong to a broken file.
    [[nodiscard]] bool is_whole() const;
    // The faults in the files now, a line each: "web.toml:3: …"; empty: nothing.
    [[nodiscard]] std::string find_errors() const;
    [[nodiscard]] Problems problems() const;
    void stop();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::sources
