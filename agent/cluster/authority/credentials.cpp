#include "agent/cluster/authority/credentials.hpp"

#include "agent/base/host/data_dir.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <boost/json.hpp>

#include <fstream>
#include <iterator>
#include <stdexcept>

namespace agent::authority {

constexpr auto fields_of(const FormerAuthority*) {
    return std::tuple{
        Field{&FormerAuthority::certificate, {"", "", "certificate"}},
        Field{&FormerAuthority::bridge, {"", "", "bridge"}},
        Field{&FormerAuthority::servers, {"", "", "servers"}},
    };
}

constexpr auto fields_of(const CertificateAuthority*) {
    return std::tuple{
        Field{&CertificateAuthority::certificate, {"", "", "certificate"}},
        Field{&CertificateAuthority::key, {"", "", "key"}},
        Field{&CertificateAuthority::former, {"", "", "former"}},
    };
}

namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr const char* certificate_file = "host.pem";
constexpr const char* key_file = "host.key";
constexpr const char* authority_file = "authority.pem";
constexpr const char* authority_key_file = "authority.key";
constexpr const char* former_file = "former.json";
constexpr const char* next_file = "next.json";
constexpr const char* place_file = "place.json";

std::string read(const fs::path& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

std::string encode_place(const Credentials& credentials) {
    json::array servers;
    for (const auto& server : credentials.servers) servers.emplace_back(server);
    const json::array standbys(credentials.standbys.begin(), credentials.standbys.end());
    return json::serialize(json::object{{"role", json::string(format(credentials.role))},
                                        {"address", credentials.address},
                                        {"servers", std::move(servers)},
                                        {"standbys", standbys},
                                        {"disposable", credentials.is_disposable},
                                        {"wasAgent", credentials.was_agent},
                                        {"beginsAnew", credentials.begins_anew}}) +
           "\n";
}

std::string decode_place(const std::string& text, Credentials& credentials) {
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    if (malformed) return malformed.message();
    std::string error;
    const JsonReader in(value, error);
    credentials.role = in.text("role") == "server" ? HostRole::server : HostRole::agent;
    credentials.address = in.text("address");
    credentials.begins_anew = in.flag("beginsAnew");
    credentials.is_disposable = in.flag("disposable");
    credentials.was_agent = in.flag("wasAgent");
    for (const auto& server : in.list("servers")) {
        if (!server.is_string()) return "a server is not a string";
        credentials.servers.emplace_back(server.get_string());
    }
    for (const auto& server : in.list("standbys"))
        if (server.is_string()) credentials.standbys.emplace_back(server.get_string());
    return error;
}

}  // namespace

std::string Credentials::authority_name() const { return cluster_of(authority.certificate); }

Credentials
found_cluster(CertificateAuthority authority, const CertifiedHost& server, std::int64_t now_ms) {
    Credentials fresh;
    fresh.role = HostRole::server;
    fresh.address = server.addresses.front();
    fresh.servers = server.addresses;
    fresh.authority = std::move(authority);
    fresh.key = make_private_key();
    fresh.certificate = issue(fresh.authority, make_request(fresh.key), server, now_ms).value();
    return fresh;
}

std::optional<Credentials> load_credentials(const fs::path& directory) {
    host::finish_replacement(directory);
    if (!fs::exists(directory)) return std::nullopt;
    Credentials found;
    const auto fault = decode_place(read(directory / place_file), found);
    found.certificate = read(directory / certificate_file);
    found.key = read(directory / key_file);
    found.authority = {certificate_in(read(directory / authority_file)),
                       read(directory / authority_key_file),
                       decode_fields<FormerAuthority>(read(directory / former_file)).value};
    // The agent was stopped while it replaced both files. HostMembership completes that.
    if (!is_key_of(found.authority.certificate, found.authority.key)) found.authority.key.clear();
    const bool is_whole = fault.empty() && !key_of(found.certificate).empty() &&
                          !found.key.empty() && !key_of(found.authority.certificate).empty();
    if (is_whole) return found;
    throw std::runtime_error(directory.string() +
                             " is damaged: restore it from a backup, or move it away and join the "
                             "cluster again with 'roster join'");
}

void save_credentials(const fs::path& directory, const Credentials& credentials) {
    auto fresh = directory;
    fresh += ".new";
    fs::remove_all(fresh);
    fs::create_directories(fresh);
    fs::permissions(fresh, fs::perms::owner_all);
    coord::replace_file(fresh / certificate_file, credentials.certificate);
    coord::replace_file(fresh / key_file, credentials.key);
    save_authority(fresh, credentials.authority);
    coord::replace_file(fresh / place_file, encode_place(credentials));
    host::replace_directory(fresh, directory);
}

void save_certificate(const fs::path& directory, const std::string& certificate) {
    coord::replace_file(directory / certificate_file, certificate);
}

void save_place(const fs::path& directory, const Credentials& credentials) {
    coord::replace_file(directory / place_file, encode_place(credentials));
}

// Writes authority.pem last: until then the other files are not used.
void save_authority(const fs::path& directory, const CertificateAuthority& authority) {
    const auto& former = authority.former;
    if (!authority.key.empty()) coord::replace_file(directory / authority_key_file, authority.key);
    if (former)
        coord::replace_file(directory / former_file,
                            json::serialize(fields_json(*former, &Keys::znode)));
    coord::replace_file(directory / authority_file,
                        authority.certificate + (former ? former->certificate : ""));
    if (!former) fs::remove(directory / former_file);
    fs::remove(directory / next_file);
}

void save_next_authority(const fs::path& directory, const CertificateAuthority& authority) {
    coord::replace_file(directory / next_file, encode(authority));
}

std::optional<CertificateAuthority> load_next_authority(const fs::path& directory) {
    return decode_authority(read(directory / next_file));
}

std::string encode(const CertificateAuthority& authority) {
    return json::serialize(fields_json(authority, &Keys::znode));
}

std::optional<CertificateAuthority> decode_authority(std::string_view text) {
    auto read = decode_fields<CertificateAuthority>(text).value;
    const bool is_whole = read && is_key_of(read->certificate, read->key);
    return is_whole ? std::move(read) : std::nullopt;
}

bool is_saved(const std::function<void()>& save) {
    try {
        save();
        return true;
    } catch (const std::exception& failure) {
        coord::logger("agent.authority").error("not saved why=\"{}\"", failure.what());
        return false;
    }
}

coord::TlsOptions tls_files(const fs::path& directory) {
    return {.certificate = directory / certificate_file,
            .key = directory / key_file,
            .authorities = directory / authority_file};
}

}  // namespace agent::authority
