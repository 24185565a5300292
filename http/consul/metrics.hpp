#pragma once
// /metrics and /v1/agent/metrics: all metrics, as Prometheus text or as Consul's JSON.
//
// Fed by:  Router; the metrics of ServerOptions and those of the HTTP face.
// Thread:  http; the sources may be called from any thread.
// Holds:   samples with the same name are grouped under one HELP and TYPE, whatever their source.

#include "coord/base/metrics.hpp"
#include "http/server/message.hpp"

#include <string>
#include <vector>

namespace http {

std::string format_prometheus(std::vector<coord::Metric> samples);

coord::Task<Response> get_metrics(Api& api, const Request& request);
coord::Task<Response> get_agent_metrics(Api& api, const Request& request);

}  // namespace http
