#pragma once
// Metrics of this process, under Prometheus' standard names.
//
// Fed by:  /proc/self, which is read at every call.
// Read by: http/metrics_api.
// Thread:  any.
// Source:  Prometheus, "Writing client libraries", process metrics.

#include "coord/base/metrics.hpp"

#include <vector>

namespace agent::host {

std::vector<coord::Metric> process_metrics();

}  // namespace agent::host
