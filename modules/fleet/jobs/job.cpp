#include "modules/fleet/jobs/job.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace agent::jobs {
namespace {

template <class Noun>
std::string write_record(const Noun& noun) {
    return boost::json::serialize(fields_json(noun, &Keys::znode));
}

template <class Noun>
Parsed<Noun> read_record(std::string_view json, std::size_t bytes_max) {
    if (json.size() > bytes_max) return {std::nullopt, "it is too large"};
    return decode_fields<Noun>(json);
}

}  // namespace

std::string output_as_text(std::string_view output) {
    output.remove_prefix(output.size() - std::min(output.size(), output_bytes_max));
    std::string text;
    while (!output.empty()) {
        const auto character = coord::first_character(output);
        if (character.point)
            text += output.substr(0, character.bytes);
        else
            text.append(character.bytes, '?');
        output.remove_prefix(character.bytes);
    }
    return text;
}

bool Offers::has(std::string_view kind, std::string_view name) const {
    return std::any_of(offers.begin(), offers.end(), [&](const auto& offer) {
        return offer.kind == kind && offer.name == name;
    });
}

std::string encode(const Job& job) { return write_record(job); }
std::string encode(const Offers& offers) { return write_record(offers); }

std::string encode(HostTask task) {
    task.why = valid_utf8(task.why, why_bytes_max);
    task.warning = valid_utf8(task.warning, why_bytes_max);
    task.output = output_as_text(task.output);
    return write_record(task);
}

Parsed<Job> decode_job(std::string_view json) {
    // A running job grows by why it ended, and by who cancelled it.
    auto read = read_record<Job>(json, job_bytes_max + 16 * why_bytes_max);
    if (!read.value) return read;
    const auto& job = *read.value;
    if (job.step >= job.steps.size()) return {std::nullopt, "it has no such step"};
    if (job.hosts.size() > hosts_max) return {std::nullopt, "it has too many hosts"};
    for (const auto& group : job.groups) {
        if (!group.empty() && *std::max_element(group.begin(), group.end()) >= job.hosts.size())
            return {std::nullopt, "a group has no such host"};
    }
    return read;
}

Parsed<HostTask> decode_task(std::string_view json) {
    auto read = read_record<HostTask>(json, task_bytes_max);
    if (!read.value) return read;
    if (read.value->output.size() > output_bytes_max || read.value->why.size() > why_bytes_max)
        return {std::nullopt, "a text is too long"};
    return read;
}

Parsed<Offers> decode_offers(std::string_view json) {
    if (json.empty()) return {Offers(), {}};
    return read_record<Offers>(json, offers_bytes_max);
}

bool knows_jobs(const std::string& version) { return ::strverscmp(version.c_str(), "0.3.0") >= 0; }

std::string job_path(Number number) {
    return std::string(jobs_root) + "/" + std::to_string(number);
}

std::string offers_path(std::string_view node) {
    return std::string(tasks_root) + "/" + escape_component(node);
}

std::string task_path(std::string_view node, Number number) {
    return offers_path(node) + "/" + std::to_string(number);
}

std::optional<Number> parse_number(std::string_view text) {
    Number number = 0;
    const auto* const end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, number);
    if (read.ec != std::errc() || read.ptr != end || text.starts_with('0')) return std::nullopt;
    return number;
}

}  // namespace agent::jobs
