#include "modules/fleet/files/records.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"

#include <initializer_list>

namespace agent::files {
namespace {

void cut_texts(std::initializer_list<std::string*> texts) {
    for (auto* text : texts) *text = valid_utf8(*text, told_bytes_max);
}

}  // namespace

std::string encode(const Decision& decision) {
    return boost::json::serialize(fields_json(decision, &Keys::znode));
}

std::string encode(History history) {
    for (auto& push : history.pushes) cut_texts({&push.on, &push.by, &push.reason, &push.why});
    return boost::json::serialize(fields_json(history, &Keys::znode));
}

std::string encode(Report report) {
    for (auto& entry : report.sets) {
        auto& set = entry.second;
        cut_texts({&set.error, &set.edits, &set.note});
    }
    return boost::json::serialize(fields_json(report, &Keys::znode));
}

Parsed<Decision> decode_decision(std::string_view json) { return decode_fields<Decision>(json); }

Parsed<History> decode_history(std::string_view json) { return decode_fields<History>(json); }

Parsed<Report> decode_report(std::string_view json) {
    if (json.size() > report_bytes_max) return {{}, "the report exceeds 512 KiB"};
    return decode_fields<Report>(json);
}

std::string decision_path(std::string_view set) {
    return std::string(files_root) + "/" + escape_component(set);
}

std::string history_path(std::string_view set) { return decision_path(set) + "/history"; }

std::string version_path(std::string_view set, std::uint32_t number) {
    return history_path(set) + "/" + std::to_string(number);
}

std::string report_path(std::string_view node) {
    return std::string(reports_root) + "/" + escape_component(node);
}

}  // namespace agent::files
