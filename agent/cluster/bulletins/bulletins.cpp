#include "agent/cluster/bulletins/bulletins.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/service.hpp"

#include <algorithm>
#include <utility>

namespace agent::bulletins {
namespace {

template <class Bulletin, class Entry>
void shorten(Bulletin& bulletin, std::vector<Entry>& list, std::size_t size) {
    if (list.size() <= size) return;
    if constexpr (requires { bulletin.more; })
        bulletin.more += static_cast<std::uint32_t>(list.size() - size);
    list.resize(size);
}

template <class Bulletin, class Entry>
std::string write(Bulletin bulletin, std::vector<Entry> Bulletin::*entries) {
    auto& list = bulletin.*entries;
    shorten(bulletin, list, bulletin_entries_max);
    while (true) {
        auto text = boost::json::serialize(fields_json(bulletin, &Keys::znode));
        if (text.size() <= bulletin_bytes_max || list.empty()) return text;
        const auto fits = list.size() * bulletin_bytes_max / text.size();
        shorten(bulletin, list, std::min(fits, list.size() - 1));
    }
}

template <class Bulletin, class Entry>
std::string replace(Bulletin& known, std::string_view json, std::vector<Entry> Bulletin::*entries) {
    auto read = decode_fields<Bulletin>(json);
    if (!read.value) return std::move(read.error);
    if (((*read.value).*entries).size() > bulletin_entries_max) return "it has too many entries";
    known = std::move(*read.value);
    return {};
}

std::optional<std::string> find_server(std::string_view part) {
    if (!part.starts_with(silent_prefix)) return std::nullopt;
    return read_component(part.substr(silent_prefix.size()));
}

}  // namespace

std::string encode(CoreBulletin bulletin) {
    return write(std::move(bulletin), &CoreBulletin::servers);
}
std::string encode(HostsBulletin bulletin) {
    return write(std::move(bulletin), &HostsBulletin::absent);
}
std::string encode(IllBulletin bulletin) {
    return write(std::move(bulletin), &IllBulletin::findings);
}
std::string encode(AlertsBulletin bulletin) {
    for (auto& alert : bulletin.alerts) alert.evidence.clear();  // It would take most of the room.
    return write(std::move(bulletin), &AlertsBulletin::alerts);
}
std::string encode(SilentBulletin bulletin) {
    return write(std::move(bulletin), &SilentBulletin::hosts);
}

std::string take(std::string_view part, std::string_view json, Bulletins& to) {
    if (json.size() > bulletin_bytes_max) return "it is too large";
    if (part == core_part) return replace(to.core, json, &CoreBulletin::servers);
    if (part == hosts_part) return replace(to.hosts, json, &HostsBulletin::absent);
    if (part == ill_part) return replace(to.ill, json, &IllBulletin::findings);
    if (part == alerts_part) return replace(to.alerts, json, &AlertsBulletin::alerts);
    if (const auto server = find_server(part))
        return replace(to.silent[*server], json, &SilentBulletin::hosts);
    return {};  // of a later release
}

void drop(std::string_view part, Bulletins& from) {
    if (part == core_part) from.core = {};
    if (part == hosts_part) from.hosts = {};
    if (part == ill_part) from.ill = {};
    if (part == alerts_part) from.alerts = {};
    if (const auto server = find_server(part)) from.silent.erase(*server);
}

bool may_replace(std::string_view there, std::int64_t written_at, std::int64_t fence) {
    boost::system::error_code malformed;
    const auto value = boost::json::parse(there, malformed);
    if (malformed) return true;
    std::string error;
    const auto theirs = JsonReader(value, error).number("fence");
    // A master has its number before it writes. Otherwise, this is from before a snapshot was
    // restored, which sets the numbers back.
    return theirs <= fence || theirs > written_at;
}

}  // namespace agent::bulletins
