#pragma once
// Simulated sockets: TCP and UDP over IPv4, and unix streams.
//
// TCP has one segment on its way at a time. It retransmits, sends keepalive probes and gives up at
// Linux's times, as in tcp(7).

#include "tests/simulation/simulator/descriptors.hpp"
#include "tests/simulation/simulator/network.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace simulation {

struct Address {
    Ipv4 ip = 0;
    std::uint16_t port = 0;
    std::string path = {};  // of a unix socket
};

class Socket : public Descriptor {
public:
    explicit Socket(Host& of);
    void close() override;

    // These three return 0 or an errno.
    int bind(Address address);
    virtual int connect(Address to) = 0;
    virtual int shut_down(int how) = 0;
    [[nodiscard]] virtual bool is_stream() const = 0;
    // Whether it takes connections or datagrams from anybody.
    [[nodiscard]] virtual bool listens() const = 0;

    Host& host;
    const std::uint64_t number;
    bool is_unix = false;
    Address local;
    std::optional<Address> remote;
    Ipv4 asked = 0;  // what connect() was given, such as a virtual address
    int error = 0;   // until it is read

protected:
    // Sets both addresses. Returns false if a virtual address leads nowhere.
    bool aim_at(Address to);
    [[nodiscard]] Socket* find_listener(const Host& on, const Address& address) const;
    [[nodiscard]] bool is_of_earlier_boot() const { return boot_ != host.boot || !host.is_on; }

    bool is_closed = false;

private:
    std::uint64_t boot_;
};

class Datagrams final : public Socket {
public:
    using Socket::Socket;

    [[nodiscard]] std::uint32_t events() const override;
    ::ssize_t read(std::span<char> into) override;
    ::ssize_t write(std::string_view bytes) override;
    int connect(Address to) override { return aim_at(std::move(to)) ? 0 : ECONNREFUSED; }
    int shut_down(int how) override;
    [[nodiscard]] bool is_stream() const override { return false; }
    [[nodiscard]] bool listens() const override { return !remote && local.port != 0; }

    ::ssize_t send_to(const Address& to, std::string_view bytes);

    Address last_sender;

private:
    std::deque<std::pair<Address, std::string>> received_;
    bool is_shut_down_ = false;
};

class Stream final : public Socket {
public:
    using Socket::Socket;

    [[nodiscard]] std::uint32_t events() const override;
    ::ssize_t read(std::span<char> into) override;
    ::ssize_t write(std::string_view bytes) override;
    void close() override;
    int connect(Address to) override;
    int shut_down(int how) override;
    [[nodiscard]] bool is_stream() const override { return true; }
    [[nodiscard]] bool listens() const override { return state_ == State::listening; }

    void listen() { state_ = State::listening; }
    // Makes the other end of a unix socket.
    std::shared_ptr<Stream> make_pair();
    // Ends the connection with an error, here and at the peer.
    void reset(int why);
    // Sends an empty segment, unless another one is on its way.
    void probe();
    void keep_alive();

    [[nodiscard]] bool is_open() const { return state_ == State::open; }
    [[nodiscard]] bool is_connecting() const { return state_ == State::connecting; }
    [[nodiscard]] bool retransmits() const { return retries_ > 0 && !is_test; }

    [[nodiscard]] int retries() const { return retries_; }
    // As TCP_KEEPIDLE does, it sends a probe at once if the connection has been idle for so long.
    void set_keepalive_idle(Time idle);

    std::deque<std::shared_ptr<Stream>> backlog;  // of a listener
    std::string inbox;
    std::optional<Time> heard;     // when the peer's last segment came
    bool is_of_program = false;    // The driver has opened it.
    bool is_test = false;          // see host::mark_as_test()
    bool resets_at_close = false;  // SO_LINGER
    Time keepalive_idle = std::chrono::hours(2);
    Time patience = std::chrono::seconds(924);  // TCP_USER_TIMEOUT

private:
    enum class State { fresh, listening, connecting, open, failed };

    void later(Time delay, std::function<void()> work);
    [[nodiscard]] Fate decide_fate_to_peer() const;
    [[nodiscard]] Fate decide_fate_from_peer() const;
    void await_idle();
    void send_keepalive();
    void attempt_handshake();
    std::shared_ptr<Stream> make_peer(Host& on);
    void send_more();
    void attempt_segment(std::size_t size, bool has_end);
    bool deliver(std::size_t size, bool has_end);
    void fail(int why);

    State state_ = State::fresh;
    bool is_client_ = false;
    std::weak_ptr<Stream> peer_;
    std::string outbox_;
    bool keeps_alive_ = false;
    bool is_sending_ = false;
    bool is_delivered_ = false;  // the segment on its way, but its acknowledgment was lost
    bool wants_to_end_ = false;
    bool has_sent_end_ = false;
    bool has_received_end_ = false;
    int retries_ = 0;
    Time trying_since_{};
};

}  // namespace simulation
