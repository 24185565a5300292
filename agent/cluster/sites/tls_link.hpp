#pragma once
// A Link over TLS. Each frame begins with its length in four bytes, big-endian.
//
// Fed by:  the core's TLS port, with a connection that has chosen the protocol of sites; dial().
// Read by: Links, for the greetings; then by the LinkUser.
// Thread:  agent.
// Holds:   the handshake proves only that the peer has the key of the first of certificates().
//          If the length has its top bit set, the frame is a later greeting, which read() does not
//          return.
// Fails:   the link ends.

#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/sites/greeting.hpp"
#include "agent/cluster/sites/link.hpp"
#include "agent/cluster/sites/pinning.hpp"
#include "coord/base/established_tls.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace agent::sites {

class TlsLink final : public Link, public std::enable_shared_from_this<TlsLink> {
public:
    TlsLink(boost::asio::io_context& io, std::shared_ptr<coord::EstablishedTls> tls);
    ~TlsLink() override;
    TlsLink(const TlsLink&) = delete;
    TlsLink& operator=(const TlsLink&) = delete;

    // `address`: "HOST:PORT". Shows this server's certificate, and sends nothing else.
    static coord::Task<coord::Parsed<std::shared_ptr<TlsLink>>>
    dial(boost::asio::io_context& io, std::string address, authority::Credentials own);

    coord::Task<std::optional<std::string>> read() override;
    coord::Task<bool> write(std::string frame) override;
    void close() override;

    // Reads the first frame. Closes the link if that is late, too long or malformed.
    coord::Task<std::optional<Greeting>> read_greeting(std::chrono::milliseconds patience);
    // `news` is asked at each write. Its greeting goes out with that frame.
    void tell(std::function<std::optional<Greeting>()> news) { news_ = std::move(news); }
    // The next frame is read when `heard` has finished.
    void listen(std::function<coord::Task<void>(Greeting)> heard) { heard_ = std::move(heard); }

    [[nodiscard]] Certificates certificates() const { return certificates_of(tls_->session.get()); }
    [[nodiscard]] const std::string& address() const { return tls_->address; }

private:
    struct Frame {
        std::string text;
        bool is_greeting = false;
    };

    // These keep the link alive, because their callers may give up.
    static coord::Task<bool> shake_hands(std::shared_ptr<TlsLink> link);
    static coord::Task<std::optional<Frame>> read_frame(std::shared_ptr<TlsLink> link,
                                                        std::size_t bytes_max);
    coord::Task<bool> fill(std::string& bytes);
    // For the result of a call of OpenSSL that has not succeeded. Returns whether to repeat it.
    coord::Task<bool> await_socket(int result);

    boost::asio::io_context& io_;
    const std::shared_ptr<coord::EstablishedTls> tls_;
    boost::asio::posix::stream_descriptor socket_;  // only to wait: `tls_` owns it
    std::function<std::optional<Greeting>()> news_;
    std::function<coord::Task<void>(Greeting)> heard_;
    bool is_closed_ = false;
};

}  // namespace agent::sites
