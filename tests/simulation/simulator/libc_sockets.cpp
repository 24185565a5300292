// The calls for sockets. No process gets a real one.

#include "tests/simulation/simulator/libc.hpp"
#include "tests/simulation/simulator/libc_descriptors.hpp"
#include "tests/simulation/simulator/sockets.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace simulation {
namespace {

template <class Kind = Socket>
std::shared_ptr<Kind> find_socket(int number) {
    return std::dynamic_pointer_cast<Kind>(find_descriptor(number));
}

// Calls `work`, which returns 0 or an errno.
template <class Kind = Socket, class Work>
int with_socket(int number, Work work) {
    const auto socket = find_socket<Kind>(number);
    const int error = socket ? work(*socket) : EBADF;
    return error == 0 ? 0 : fail(error);
}

Address parse_address(const void* bytes, ::socklen_t size) {
    if (static_cast<const ::sockaddr*>(bytes)->sa_family == AF_UNIX) {
        const auto* const path = static_cast<const ::sockaddr_un*>(bytes)->sun_path;
        return {.path = {path, ::strnlen(path, size - offsetof(::sockaddr_un, sun_path))}};
    }
    const auto* const address = static_cast<const ::sockaddr_in*>(bytes);
    return {ntohl(address->sin_addr.s_addr), ntohs(address->sin_port)};
}

template <class Value>
int copy_out(const Value& value, void* into, ::socklen_t* size) {
    if (into == nullptr) return 0;
    *size = std::min<::socklen_t>(*size, sizeof value);
    std::memcpy(into, &value, *size);
    return 0;
}

int format_address(const Socket& socket, const Address& address, void* into, ::socklen_t* size) {
    if (socket.is_unix) return copy_out(::sa_family_t{AF_UNIX}, into, size);
    return copy_out(
        ::sockaddr_in{AF_INET, htons(address.port), {htonl(address.ip)}, {}}, into, size);
}

bool may_wait(int flags) { return (flags & MSG_DONTWAIT) == 0; }

::tcp_info tcp_info_of(const Stream& stream) {
    const auto silence = (now() - stream.heard.value_or(now())) / std::chrono::milliseconds(1);
    ::tcp_info info{};
    info.tcpi_last_ack_recv = info.tcpi_last_data_recv = static_cast<std::uint32_t>(silence);
    info.tcpi_retransmits = info.tcpi_backoff =
        static_cast<std::uint8_t>(std::min(stream.retries(), 9));
    info.tcpi_rto = 200'000U << info.tcpi_backoff;
    return info;
}

}  // namespace

REPLACE(int, socket, (int family, int type, int)) {
    const bool is_stream = (type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC)) == SOCK_STREAM;
    if (family != AF_INET && (family != AF_UNIX || !is_stream)) return fail(EAFNOSUPPORT);
    auto& host = running_process()->host;
    const auto socket = is_stream ? std::shared_ptr<Socket>(std::make_shared<Stream>(host))
                                  : std::make_shared<Datagrams>(host);
    socket->is_unix = family == AF_UNIX;
    return open_descriptor(socket, (type & SOCK_NONBLOCK) != 0);
}

REPLACE(int, socketpair, (int family, int type, int, int* ends)) {
    ends[0] = simulated_socket(family, type, 0);
    if (ends[0] < 0) return -1;
    ends[1] =
        open_descriptor(find_socket<Stream>(ends[0])->make_pair(), (type & SOCK_NONBLOCK) != 0);
    return 0;
}

REPLACE(int, bind, (int number, const void* bytes, ::socklen_t size)) {
    const auto address = parse_address(bytes, size);
    if (!address.path.empty() && ::mknod(address.path.c_str(), S_IFSOCK | S_IRWXU, 0) != 0)
        return errno == EEXIST ? fail(EADDRINUSE) : -1;
    return with_socket(number, [&](Socket& socket) { return socket.bind(address); });
}

REPLACE(int, listen, (int number, int)) {
    return with_socket<Stream>(number, [](Stream& stream) { return stream.listen(), 0; });
}

REPLACE(int, accept, (int number, void* from, ::socklen_t* size)) {
    return static_cast<int>(retry(number, true, [&](Descriptor& listener) {
        auto& backlog = dynamic_cast<Stream&>(listener).backlog;
        if (backlog.empty()) return -EAGAIN;
        const auto stream = backlog.front();
        backlog.pop_front();
        format_address(*stream, *stream->remote, from, size);
        return open_descriptor(stream, false);
    }));
}

REPLACE(int, connect, (int number, const void* to, ::socklen_t size)) {
    return with_socket(number, [&](Socket& socket) {
        const int error = socket.connect(parse_address(to, size));
        if (error != EINPROGRESS || socket.is_nonblocking) return error;
        while (socket.events() == 0) wait_on(&socket);
        return std::exchange(socket.error, 0);
    });
}

REPLACE(int, shutdown, (int number, int how)) {
    return with_socket(number, [&](Socket& socket) { return socket.shut_down(how); });
}

REPLACE(int, getsockname, (int number, void* into, ::socklen_t* size)) {
    return with_socket(
        number, [&](Socket& socket) { return format_address(socket, socket.local, into, size); });
}

REPLACE(int, getpeername, (int number, void* into, ::socklen_t* size)) {
    return with_socket(number, [&](Socket& socket) {
        return socket.remote ? format_address(socket, *socket.remote, into, size) : ENOTCONN;
    });
}

// Other options change nothing that a simulation could show.
REPLACE(int, setsockopt, (int number, int level, int name, const int* value, ::socklen_t)) {
    const auto stream = find_socket<Stream>(number);
    if (!stream) return 0;
    const auto is = [&](int of, int option) { return level == of && name == option; };
    if (is(SOL_SOCKET, SO_LINGER)) stream->resets_at_close = value[0] != 0 && value[1] == 0;
    if (is(SOL_SOCKET, SO_MAX_PACING_RATE)) stream->is_test = true;
    if (is(SOL_SOCKET, SO_KEEPALIVE) && *value != 0) stream->keep_alive();
    if (is(IPPROTO_TCP, TCP_KEEPIDLE)) stream->set_keepalive_idle(std::chrono::seconds(*value));
    if (is(IPPROTO_TCP, TCP_USER_TIMEOUT)) stream->patience = std::chrono::milliseconds(*value);
    return 0;
}

REPLACE(int, getsockopt, (int number, int level, int name, void* into, ::socklen_t* size)) {
    return with_socket(number, [&](Socket& socket) {
        if (level == SOL_SOCKET && name == SO_ERROR)
            return copy_out(std::exchange(socket.error, 0), into, size);
        if (level == SOL_SOCKET && name == SO_PEERCRED)
            return copy_out(::ucred{0, ::geteuid(), ::getegid()}, into, size);
        const auto* const stream = dynamic_cast<const Stream*>(&socket);
        if (level == IPPROTO_TCP && name == TCP_INFO && stream != nullptr && !stream->is_unix)
            return copy_out(tcp_info_of(*stream), into, size);
        return ENOPROTOOPT;
    });
}

// ---- receiving

REPLACE(::ssize_t, recvmsg, (int number, ::msghdr* message, int flags)) {
    const auto size = read_parts(number, {message->msg_iov, message->msg_iovlen}, may_wait(flags));
    if (const auto datagrams = find_socket<Datagrams>(number); datagrams && size >= 0)
        format_address(
            *datagrams, datagrams->last_sender, message->msg_name, &message->msg_namelen);
    message->msg_controllen = 0;
    message->msg_flags = 0;
    return size;
}

REPLACE(::ssize_t, recv, (int number, void* into, std::size_t size, int flags)) {
    if ((flags & MSG_PEEK) != 0)
        return retry(number, may_wait(flags), [&](Descriptor& descriptor) {
            auto& stream = dynamic_cast<Stream&>(descriptor);
            const auto copied = stream.inbox.copy(static_cast<char*>(into), size);
            return copied > 0 ? static_cast<::ssize_t>(copied) : stream.read({});
        });
    ::iovec part{into, size};
    ::msghdr message{nullptr, 0, &part, 1, nullptr, 0, 0};
    return simulated_recvmsg(number, &message, flags);
}

REPLACE(int, recvmmsg, (int number, ::mmsghdr* messages, unsigned, int flags, void*)) {
    const auto size = simulated_recvmsg(number, &messages->msg_hdr, flags);
    if (size <= 0) return static_cast<int>(size);
    messages->msg_len = static_cast<unsigned>(size);
    return 1;
}

// ---- sending

REPLACE(::ssize_t, send, (int number, const char* bytes, std::size_t size, int flags)) {
    return write_bytes(number, {bytes, size}, may_wait(flags));
}

REPLACE(::ssize_t, sendmsg, (int number, const ::msghdr* message, int flags)) {
    const auto bytes = join_parts({message->msg_iov, message->msg_iovlen});
    const auto datagrams = find_socket<Datagrams>(number);
    if (!datagrams || message->msg_name == nullptr)
        return write_bytes(number, bytes, may_wait(flags));
    return datagrams->send_to(parse_address(message->msg_name, message->msg_namelen), bytes);
}

REPLACE(int, sendmmsg, (int number, ::mmsghdr* messages, unsigned, int flags)) {
    const auto size = simulated_sendmsg(number, &messages->msg_hdr, flags);
    if (size < 0) return -1;
    messages->msg_len = static_cast<unsigned>(size);
    return 1;
}

}  // namespace simulation
