#include "agent/sinks/sink_kinds.hpp"

#include "agent/sinks/exec_sink.hpp"
#include "agent/sinks/haproxy_sink.hpp"
#include "agent/sinks/root_sink.hpp"
#include "agent/sinks/template_sink.hpp"

#include <algorithm>
#include <cassert>

namespace agent::sinks {
namespace {

template <class Kind>
std::unique_ptr<Sink> make_sink(boost::asio::io_context& io,
                                boost::asio::thread_pool& disk,
                                const config::SinkConfig& config) {
    return std::make_unique<Kind>(io, disk, config);
}

// For kinds whose whole work the root helper does if the sink has `as_root`.
template <class Kind>
std::unique_ptr<Sink> make_with_rights(boost::asio::io_context& io,
                                       boost::asio::thread_pool& disk,
                                       const config::SinkConfig& config) {
    return with_rights(io, config, make_sink<Kind>(io, disk, config));
}

}  // namespace

const std::vector<SinkKindRow>& sink_kinds() {
    static const std::vector<SinkKindRow> rows{
        {.name = "template",
         .required = {"template", "into"},
         .optional = {"validate", "reload", "pid_file"},
         .make_for_agent = make_with_rights<TemplateSink>,
         .make_for_root_helper = make_sink<TemplateSink>},
        {.name = "exec",
         .required = {"command"},
         .optional = {},
         .make_for_agent = make_with_rights<ExecSink>,
         .make_for_root_helper = make_sink<ExecSink>},
        {.name = "haproxy",
         .required = {"socket", "into"},
         .optional = {"validate", "reload", "backend", "server"},
         .make_for_agent = make_sink<HaproxySink>,
         .make_for_root_helper = make_sink<HaproxyFile>,
         .takes_patterns = false,
         .wait_min = std::chrono::milliseconds(0),
         .wait_max = std::chrono::milliseconds(0)},
    };
    return rows;
}

const SinkKindRow& find_row(std::string_view name) {
    const auto& rows = sink_kinds();
    const auto row =
        std::find_if(rows.begin(), rows.end(), [&](const auto& one) { return one.name == name; });
    assert(row != rows.end());
    return *row;
}

}  // namespace agent::sinks
