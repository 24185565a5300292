#include "agent/discovery/sinks/sink_kinds.hpp"

#include "agent/discovery/sinks/exec_sink.hpp"
#include "agent/discovery/sinks/haproxy_sink.hpp"
#include "agent/discovery/sinks/root_sink.hpp"
#include "agent/discovery/sinks/template_sink.hpp"

#include <algorithm>
#include <cassert>

namespace agent::sinks {
namespace {

template <class Kind>
std::unique_ptr<Sink> make_sink(boost::asio::io_context& io,
                                host::Programs& programs,
                                coord::Executor& disk,
                                const config::SinkConfig& config) {
    return std::make_unique<Kind>(io, programs, disk, config);
}

// For kinds whose whole work the root helper does if the sink has `as_root`.
template <class Kind>
std::unique_ptr<Sink> make_with_rights(boost::asio::io_context& io,
                                       host::Programs& programs,
                                       coord::Executor& disk,
                                       const config::SinkConfig& config) {
    return with_rights(io, config, make_sink<Kind>(io, programs, disk, config));
}

}  // namespace

const SinkKindRow& find_row(std::string_view name) {
    static const std::vector<SinkKindRow> rows{
        {"template", make_with_rights<TemplateSink>, make_sink<TemplateSink>},
        {"exec", make_with_rights<ExecSink>, make_sink<ExecSink>},
        {"haproxy", make_sink<HaproxySink>, make_sink<HaproxyFile>},
    };
    const auto row =
        std::find_if(rows.begin(), rows.end(), [&](const auto& one) { return one.name == name; });
    assert(row != rows.end());
    return *row;
}

}  // namespace agent::sinks
