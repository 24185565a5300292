#pragma once
// Certificate, key and authorities of one side of TLS, loaded from PEM files and reloaded when they
// change. New handshakes use the new files; open connections are not affected.
//
// Fed by:  the files, checked every second, and reload() (SIGHUP).
// Read by: coord/server, coord/client and others, which call current() for each handshake.
// Thread:  the one that runs `io`. metrics() may be called from any thread.
// Holds:   TLS 1.2 or newer, ciphers with forward secrecy. Each load has its own ticket keys: a
//          session verified by an authority that is no longer trusted cannot be resumed.
// Fails:   the constructor throws std::runtime_error, which names the file and the fault. Faults
//          found later are logged and counted, and the old files stay in use.

#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace boost::asio::ssl {
class context;
}

namespace coord {

enum class TlsRole { server, client };

// The ALPN protocol of a host that has no certificate yet and requests one.
inline constexpr std::string_view join_protocol = "roster-join";
// The ALPN protocol of an HTTP client.
inline constexpr std::string_view http_protocol = "http/1.1";
// The ALPN protocol of an agent that relays a user of its host. The client gets a user's rights.
inline constexpr std::string_view user_protocol = "roster-user";

// Whether a server asks its clients for a certificate, and serves clients without one.
enum class ClientCertificate { none, optional, required };

struct TlsOptions {
    std::filesystem::path certificate;  // PEM: our certificate first, then its chain
    std::filesystem::path key;          // PEM, not encrypted
    // PEM, the trusted authorities. Empty: the system's for a client, none for a server.
    std::filesystem::path authorities;
    ClientCertificate client_certificate = ClientCertificate::none;  // servers only
    bool admits = false;  // servers only: clients may choose the protocols above
    // How often to check the files. A change is loaded once two checks in a row see the same files.
    std::chrono::milliseconds look_every{1000};
};

// Why the files cannot be used.
struct TlsFault {
    enum class File { certificate, key, authorities };
    File file{};
    std::string why;  // "cannot open: No such file or directory"
};

// Returns nullopt if the files can be used.
std::optional<TlsFault> find_fault(TlsRole role, const TlsOptions& options);

// Returns a problem with a usable certificate, such as its expiry, or "".
std::string find_warning(const TlsOptions& options);

class TlsContext {
public:
    // `name` identifies it in the log: "client port".
    TlsContext(boost::asio::io_context& io, std::string name, TlsRole role, TlsOptions options);
    ~TlsContext();
    TlsContext(const TlsContext&) = delete;
    TlsContext& operator=(const TlsContext&) = delete;

    // Returns the context for the next handshake. Open connections do not depend on it.
    [[nodiscard]] std::shared_ptr<boost::asio::ssl::context> current() const;

    // Reloads the files now. Returns false, and keeps the old ones, if they cannot be used.
    bool reload();

    // Names start with `prefix`: metrics("roster_coord_tls") has "roster_coord_tls_reloads_total".
    [[nodiscard]] std::vector<Metric> metrics(const std::string& prefix) const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace coord
