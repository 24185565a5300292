#pragma once
// A file made from a template: nginx' upstreams, targets of Prometheus, /etc/hosts, and the like.
//
// Fed by:  Sinks.
// Thread:  agent; the template is read and filled in on a thread of `disk`.
// Holds:   the template is read each time, so a changed template takes effect within seconds.
// Fails:   see Placing. Also if the template cannot be read or filled in.

#include "agent/discovery/sinks/placing.hpp"
#include "agent/discovery/sinks/sink.hpp"

#include <filesystem>
#include <optional>
#include <string>

namespace agent::sinks {

struct TemplateFault {
    // `missing` and `forbidden`: another machine or user may be able to read it.
    enum class Kind { wrong, missing, forbidden };

    Kind kind = Kind::wrong;
    std::string text;  // names the sink, the file and, if it is known, the line
};

// Reads the sink's template, if it has one, and tries it out. Any thread that may wait for a disk.
[[nodiscard]] std::optional<TemplateFault> find_template_fault(const config::SinkConfig& sink);

class TemplateSink : public Sink {
public:
    TemplateSink(boost::asio::io_context& io,
                 host::Programs& programs,
                 coord::Executor& disk,
                 const config::SinkConfig& config);

    coord::Task<Parsed<std::string>> render(DesiredSet set) override;
    coord::Task<Outcome> apply(DesiredSet set) override;

private:
    coord::Executor& disk_;
    std::filesystem::path source_;
    Placing placing_;
};

}  // namespace agent::sinks
