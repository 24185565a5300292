#include "modules/fleet/shares/records.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/proto/path.hpp"

#include <vector>

namespace agent::shares {
namespace {

constexpr std::size_t record_bytes_max = std::size_t{16} << 10U;
constexpr std::size_t label_text_bytes_max = 200;

}  // namespace

bool is_share_name(std::string_view name) {
    return !name.empty() && name.size() <= name_bytes_max &&
           name.find('/') == std::string_view::npos && coord::is_valid_path(SharePaths(name).root);
}

std::string progress_name(const std::string& share, Part part) {
    return std::string(progress_prefix) + share + "/" + std::to_string(part);
}

SharePaths::SharePaths(std::string_view name)
    : root(std::string(shares_root) + "/" + std::string(name)),
      workers(root + "/workers"),
      parts(root + "/parts"),
      done(root + "/done") {}

std::string SharePaths::part(Part number) const { return parts + "/" + std::to_string(number); }

std::string encode_size(std::uint32_t parts) {
    return boost::json::serialize(boost::json::object{{"parts", parts}});
}

std::optional<std::uint32_t> decode_size(std::string_view znode) {
    if (znode.size() > record_bytes_max) return std::nullopt;
    const auto read = decode_json<std::uint32_t>(znode, [](const JsonReader& in) {
        return static_cast<std::uint32_t>(in.number("parts", 0, parts_max));
    });
    return read.value == 0U ? std::nullopt : read.value;
}

std::string encode(const WorkerRecord& record) {
    const auto& process = record.process;
    return boost::json::serialize(boost::json::object{
        {"host", valid_utf8(process.host, label_text_bytes_max)},
        {"pid", process.pid},
        {"user", valid_utf8(process.user, label_text_bytes_max)},
        {"command", valid_utf8(process.command, label_text_bytes_max)},
        {"parts", boost::json::array(record.parts.begin(), record.parts.end())}});
}

std::optional<WorkerRecord> decode_worker(std::string_view znode) {
    if (znode.size() > record_bytes_max) return std::nullopt;
    const auto read = decode_json<std::vector<Part>>(znode, [](const JsonReader& in) {
        std::vector<Part> parts;
        if (const auto* list = in.find("parts")) read_value(in, "parts", *list, parts);
        return parts;
    });
    if (!read.value || read.value->size() > capacity_max) return std::nullopt;
    return WorkerRecord{parse_label(znode), {read.value->begin(), read.value->end()}};
}

}  // namespace agent::shares
