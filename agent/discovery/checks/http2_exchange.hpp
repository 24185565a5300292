#pragma once
// One question to an HTTP/2 server: a ping, or a call of gRPC's health service.
//
// Fed by:  http2_check, with the server's bytes.
// Thread:  any one. No I/O and no clock.
// Holds:   it reads at most `received_bytes_max`. Only SERVING passes.
// Fails:   a critical result that says why.
// Source:  RFC 9113; gRPC's PROTOCOL-HTTP2.md and health-checking.md.

#include "agent/base/model/check.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct nghttp2_session;

namespace agent::checks {

struct HealthCall {
    std::string authority;  // "host:port"
    std::string service;    // empty: the whole server
    bool uses_tls = false;
};

class Http2Exchange {
public:
    static constexpr std::size_t received_bytes_max = 64U << 10U;

    // Without a call, it pings.
    explicit Http2Exchange(const std::optional<HealthCall>& call);
    ~Http2Exchange();
    Http2Exchange(const Http2Exchange&) = delete;
    Http2Exchange& operator=(const Http2Exchange&) = delete;

    std::string take_output();
    void receive(std::string_view bytes);
    // Nothing while it needs more bytes.
    [[nodiscard]] const std::optional<CheckStatus>& result() const { return result_; }

private:
    struct Callbacks;

    void submit(const HealthCall& call);
    void finish(Health health, std::string output);
    void judge_call(std::uint32_t stream_error);

    nghttp2_session* session_ = nullptr;
    bool is_ping_;
    std::size_t received_bytes_ = 0;
    std::string request_;                         // what is left to send
    std::map<std::string, std::string> headers_;  // those of the reply that count, with trailers
    std::string reply_;
    std::optional<CheckStatus> result_;
};

}  // namespace agent::checks
