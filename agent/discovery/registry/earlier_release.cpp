#include "agent/discovery/registry/earlier_release.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/record_json.hpp"
#include "coord/base/log.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

namespace agent::registry {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr const char* known_key = "known";
constexpr const char* wanted_key = "wanted";
constexpr const char* kept_key = "kept";

// Recognizes the first release by its order of fields: a service began with its name, and a check's
// type was not the last field of its definition. Later releases use the order in fields.hpp.
bool is_of_first_release(std::string_view key, const json::object& line) {
    if (key.starts_with(service_key)) return !line.empty() && line.begin()->key() == "name";
    if (key.starts_with(check_key)) {
        const auto* const type = line.find("type");
        return type != line.end() && std::next(type) != line.end() &&
               std::next(type)->key() != "status";
    }
    return key == node_key;
}

std::optional<Drain> maintenance_in(const json::value& line) {
    std::string error;
    auto drain = read_maintenance(JsonReader(line, error));
    if (drain) drain->reason = valid_utf8(drain->reason, reason_bytes_max);
    return drain;
}

// The first release keeps only a drain's reason. If the reason is unchanged, so is the drain.
std::optional<TimedDrain> complete(std::optional<TimedDrain> found,
                                   const std::optional<TimedDrain>& before) {
    return found && before && found->reason == before->reason ? before : found;
}

std::string encode_wanted(const Drained& wanted, const host::BootStamp& kept_at) {
    auto line = json::parse(encode(wanted));
    line.as_object()[kept_key] = to_string(kept_at);
    return json::serialize(line);
}

}  // namespace

std::optional<Drained> read_maintenance(const std::map<std::string, std::string>& lines) {
    Drained drained;
    for (const auto& [key, text] : lines) {
        if (key.starts_with(leaving_key)) continue;
        boost::system::error_code malformed;
        const auto line = json::parse(text, malformed);
        if (malformed || !line.is_object() || !is_of_first_release(key, line.get_object()))
            return std::nullopt;
        if (key == node_key) drained.host = maintenance_in(line);
        if (key.starts_with(service_key))
            drained.set(key.substr(service_key.size()), maintenance_in(line));
    }
    return drained;
}

EarlierRelease::EarlierRelease(boost::asio::io_context& io,
                               host::Threads& threads,
                               const fs::path& data_dir,
                               std::function<host::BootStamp()> now)
    : data_dir_(data_dir),
      now_(std::move(now)),
      file_(io,
            threads,
            data_dir.empty() ? data_dir : data_dir / "drains.json",
            [this](const auto& write) {
                write(known_key, encode(known_));
                if (wanted_) write(wanted_key, encode_wanted(*wanted_, kept_at_));
            }) {}

void EarlierRelease::read_file() {
    try {
        const auto lines = file_.load();
        const auto read = [&](const char* key) {
            const auto line = lines.find(key);
            return line == lines.end() ? std::nullopt : decode_drained(line->second).value;
        };
        known_ = read(known_key).value_or(Drained());
        wanted_ = read(wanted_key);
        if (!wanted_) return;
        const auto read_stamp = [](const JsonReader& in) { return in.text(kept_key); };
        const auto stamp = decode_json<std::string>(lines.at(wanted_key), read_stamp);
        kept_at_ = host::parse_boot_stamp(stamp.value.value_or(""));
    } catch (const std::runtime_error& malformed) {
        coord::logger("agent.registrar").warn("drains not read why=\"{}\"", malformed.what());
    }
}

// The second release keeps the catalog in a file, and may leave registrations.json untouched.
bool EarlierRelease::has_run_last() const {
    std::error_code missing;
    const auto catalog = fs::last_write_time(data_dir_ / "catalog", missing);
    return missing || catalog < fs::last_write_time(data_dir_ / "registrations.json", missing);
}

std::optional<DrainChange>
EarlierRelease::take_over(const std::map<std::string, std::string>& lines) {
    read_file();
    if (auto found = !lines.empty() && has_run_last() ? read_maintenance(lines) : std::nullopt) {
        found->host = complete(found->host, known_.host);
        for (auto& [id, drain] : found->services) drain = *complete(drain, known_.find(id));
        keep({known_, std::move(*found)});
    }
    if (!wanted_) return std::nullopt;
    DrainChange change{known_, *wanted_};
    if (const auto age = kept_at_.age_at(now_())) change.count_down(*age);
    return change;
}

void EarlierRelease::keep(const DrainChange& change) {
    known_ = change.before;
    wanted_ = change.after;
    file_.put(known_key, encode(known_));
    kept_at_ = now_();
    file_.put(wanted_key, encode_wanted(*wanted_, kept_at_));
    file_.flush();
}

void EarlierRelease::confirm(const Drained& drained) {
    if (!known_.become(drained) && !wanted_) return;
    file_.put(known_key, encode(known_));
    if (std::exchange(wanted_, std::nullopt)) file_.erase(wanted_key);
    file_.flush();
}

}  // namespace agent::registry
