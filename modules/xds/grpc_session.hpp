#pragma once
// The server's side of an HTTP/2 connection that carries gRPC's streaming calls.
//
// Fed by:  Connection, with the bytes that it has read.
// Thread:  http. It does no I/O.
// Holds:   a call is asked for its next message only when the client has room for it, so nothing queues.
// Fails:   a call that breaks a rule or a limit ends with a status. receive() returns false if the
//          client has broken the rules of HTTP/2.
// Source:  gRPC's doc/PROTOCOL-HTTP2.md; nghttp2's programmer's guide.

#include "agent/base/host/interface.hpp"
#include "modules/xds/quota.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct nghttp2_session;

namespace agent::xds {

inline constexpr std::size_t request_bytes_max = std::size_t{2} << 20U;
inline constexpr std::size_t response_bytes_max = std::size_t{16} << 20U;

struct GrpcStatus {
    enum class Code : std::uint8_t {
        ok = 0,
        invalid_argument = 3,
        resource_exhausted = 8,
        unimplemented = 12,
    };

    Code code = Code::ok;
    std::string message = {};
};

class Call : public host::Interface {
public:
    // Returns a status to end the call.
    virtual std::optional<GrpcStatus> receive(std::string_view message) = 0;
    // Returns nothing if there is none. The call then wakes the session when it has one.
    virtual std::optional<std::string> next_message() = 0;
};

class GrpcSession {
public:
    struct Options {
        std::string_view method;  // the only one, as a path
        Account account;
        std::function<std::unique_ptr<Call>(std::function<void()> wake)> make_call;
        std::function<void()> on_output;  // A call has woken. It must not call send() at once.
        std::function<void(const GrpcStatus&)> on_refusal;
    };

    explicit GrpcSession(Options options);
    ~GrpcSession();
    GrpcSession(const GrpcSession&) = delete;
    GrpcSession& operator=(const GrpcSession&) = delete;

    [[nodiscard]] bool receive(std::string_view bytes);
    // Appends to `out` until it has `enough` bytes, or nothing is left. Returns false if the connection
    // should be closed once they are written.
    [[nodiscard]] bool send(std::string& out, std::size_t enough);

private:
    struct Exchange;
    struct Callbacks;

    void begin(Exchange& exchange);
    void take(Exchange& exchange, std::string_view bytes);
    std::size_t fill(Exchange& exchange, std::uint8_t* to, std::size_t room);
    void end(Exchange& exchange, GrpcStatus status);

    Options options_;
    nghttp2_session* session_ = nullptr;
    std::map<std::int32_t, std::unique_ptr<Exchange>> exchanges_;  // by the id of their stream
};

}  // namespace agent::xds
