#include "agent/discovery/expectations/failures.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <chrono>
#include <optional>
#include <utility>

namespace agent::expectations {
namespace {

constexpr std::chrono::milliseconds failures_kept = std::chrono::minutes(10);

}  // namespace

std::string encode(const HostFailures& failures) {
    return boost::json::serialize(fields_json(failures, &Keys::znode));
}

Parsed<HostFailures> decode_failures(std::string_view host, std::string_view json) {
    auto read = decode_fields<HostFailures>(json);
    if (!read.value) return read;
    read.value->host = host;
    for (auto& [service, failure] : read.value->services)
        failure.why = valid_utf8(failure.why, failure_bytes_max);
    return read;
}

void RecentFailures::add(const std::string& service, Failure failure, SteadyTime now) {
    failure.why = valid_utf8(failure.why, failure_bytes_max);
    const auto bytes = encode(HostFailures{.services = {{service, failure}}}).size();
    entries_.push_back({service, std::move(failure), now, bytes});
    bytes_ += bytes;
    while (bytes_ > bytes_max || now - entries_.front().at > failures_kept) {
        bytes_ -= entries_.front().bytes;
        entries_.pop_front();
    }
}

HostFailures RecentFailures::list() const {
    HostFailures all;
    for (const auto& entry : entries_) all.services[entry.service] = entry.failure;
    return all;
}

FailureReports::FailureReports(coord::Client& client, std::string_view node)
    : path_(std::string(failures_root) + "/" + escape_component(node)),
      writer_(
          client.io(),
          client,
          {},
          [this](const auto&) { return std::optional(encode(recent_.list())); },
          [](const auto&) {}) {}

void FailureReports::add(const std::string& service, Failure failure) {
    recent_.add(service, std::move(failure), steady_now());
    writer_.changed(path_);
}

}  // namespace agent::expectations
