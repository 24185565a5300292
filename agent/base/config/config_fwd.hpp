#pragma once
// Declares settings, for headers that only name them.

namespace agent::config {

struct Config;
struct DnsConfig;

}  // namespace agent::config
