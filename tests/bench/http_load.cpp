// Loads an HTTP server on 127.0.0.1 for lists_bench.py. Any status but 200 ends it with an error.
//
//   http_load send PORT CONNECTIONS SECONDS ENCODING [PAUSE_MS] < "METHOD PATH BODY" lines
//   http_load watch PORT WATCHERS SECONDS ENCODING < "LIST INSTANCES METHOD PATH BODY" lines
//
// `send` repeats the requests for SECONDS; with 0 it sends each once. ENCODING is gzip or identity.
// `watch` spreads blocking queries over the lists, and makes one change after the other, for at
// most SECONDS. A change has arrived when one watcher of its LIST has counted INSTANCES in a reply,
// and all others have a whole reply with that index. An empty line ends the changes. It prints a
// line when the watchers wait, and begins when standard input ends.
//
// Prints a line of JSON; times are in seconds. The kernel drops the bodies that are not counted, so
// that the server is the bottleneck.

#include "tests/bench/arguments.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <cstdio>
#include <deque>
#include <iostream>
#include <map>
#include <netinet/in.h>
#include <poll.h>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>
#include <zlib.h>

namespace {

using Clock = std::chrono::steady_clock;

constexpr int patience_ms = 120'000;
constexpr std::size_t queries_per_ms = 10;  // that any server reads

double seconds_between(Clock::time_point begin, Clock::time_point end) {
    return std::chrono::duration<double>(end - begin).count();
}

struct Options {
    std::uint16_t port = 0;
    std::size_t connections = 0;
    double seconds = 0;
    std::string encoding;
    int pause_ms = 0;
};

// Turns "METHOD PATH BODY" into a request.
std::string request_of(const std::string& line, const Options& options) {
    const auto end = std::min(line.find(' ', line.find(' ') + 1), line.size());
    const auto body = line.substr(std::min(end + 1, line.size()));
    const auto length = "Content-Length: " + std::to_string(body.size()) + "\r\n";
    return line.substr(0, end) +
           " HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept-Encoding: " + options.encoding + "\r\n" +
           (line.starts_with("GET") ? "" : length) + "\r\n" + body;
}

class Connection {
public:
    Connection(int epoll, std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
        sockaddr_in to{};
        to.sin_family = AF_INET;
        to.sin_port = htons(port);
        to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        epoll_event event{EPOLLIN, {this}};
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the sockets API
        if (::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0 ||
            ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket_, &event) != 0) {
            throw std::runtime_error("cannot connect");
        }
    }
    ~Connection() { ::close(socket_); }
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    void send(const std::string& request) {
        head_.clear();
        in_.clear();
        sent = Clock::now();
        if (::send(socket_, request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request))
            throw std::runtime_error("cannot send a request");
    }

    // Reads what has arrived. Returns whether the reply is complete.
    bool receive() {
        static std::vector<char> buffer(std::size_t{16} << 20U);
        const bool drops = !head_.empty() && !is_chunked_ && !keeps_body;
        const auto wanted = head_.empty() ? 8192 : buffer.size();
        const auto got = ::recv(socket_, buffer.data(), wanted, drops ? MSG_TRUNC : 0);
        if (got <= 0) throw std::runtime_error("the server closed a connection");
        if (drops) {
            dropped_ += static_cast<std::size_t>(got);
        } else {
            in_.append(buffer.data(), static_cast<std::size_t>(got));
        }
        if (head_.empty() && !take_head()) return false;
        if (is_chunked_ ? !join_chunks() : dropped_ + in_.size() < length_) return false;
        arrived = Clock::now();
        index = number_after("X-Consul-Index: ");
        bytes = dropped_ + in_.size();
        is_compressed = head_.find("Content-Encoding: gzip") != std::string::npos;
        if (keeps_body) body.swap(in_);
        return true;
    }

    std::string list;  // the path that it watches
    bool keeps_body = false;
    Clock::time_point sent;
    // Of the last complete reply:
    Clock::time_point arrived;
    std::size_t index = 0;
    std::size_t bytes = 0;
    bool is_compressed = false;
    std::string body;

private:
    [[nodiscard]] std::size_t number_after(std::string_view name) const {
        const auto at = head_.find(name);
        return at == std::string::npos ? 0 : std::stoul(head_.substr(at + name.size(), 20));
    }

    bool take_head() {
        const auto end = in_.find("\r\n\r\n");
        if (end == std::string::npos) return false;
        head_ = in_.substr(0, end);
        in_.erase(0, end + 4);
        if (!head_.starts_with("HTTP/1.1 200"))
            throw std::runtime_error(head_.substr(0, head_.find('\r')) + ": " + in_.substr(0, 200));
        is_chunked_ = head_.find("Transfer-Encoding: chunked") != std::string::npos;
        length_ = number_after("Content-Length: ");
        dropped_ = 0;
        return true;
    }

    bool join_chunks() {
        if (!in_.ends_with("0\r\n\r\n")) return false;
        std::string joined;
        for (std::size_t at = 0; at < in_.size();) {
            const auto size = std::stoul(in_.substr(at, 16), nullptr, 16);
            if (size == 0) {
                in_.swap(joined);
                return true;
            }
            at = in_.find('\n', at) + 1;
            joined.append(in_, at, size);
            at += size + 2;
        }
        return false;
    }

    int socket_;
    std::string head_;
    std::string in_;
    bool is_chunked_ = false;
    std::size_t length_ = 0;
    std::size_t dropped_ = 0;
};

class Connections {
public:
    Connection& open(std::uint16_t port) { return all_.emplace_back(epoll_, port); }

    template <class Replied>
    void poll(const Replied& replied) {
        std::array<epoll_event, 256> events;
        const int count = ::epoll_wait(epoll_, events.data(), events.size(), patience_ms);
        if (count == 0) throw std::runtime_error("no reply for two minutes");
        for (int i = 0; i < count; ++i) {
            auto& ready = *static_cast<Connection*>(events.at(static_cast<unsigned>(i)).data.ptr);
            if (ready.receive()) replied(ready);
        }
    }

private:
    int epoll_ = ::epoll_create1(0);
    std::deque<Connection> all_;
};

void print(std::vector<double> times, Clock::time_point begin, const Connection& sample) {
    if (times.empty()) throw std::runtime_error("no requests");
    std::sort(times.begin(), times.end());
    std::printf("{\"operations\": %zu, \"seconds\": %.6f, \"p50\": %.6f, \"p99\": %.6f, "
                "\"bytes\": %zu, \"compressed\": %s}\n",
                times.size(),
                seconds_between(begin, Clock::now()),
                times[times.size() / 2],
                times[times.size() * 99 / 100],
                sample.bytes,
                sample.is_compressed ? "true" : "false");
}

void send_all(const Options& options) {
    std::vector<std::string> requests;
    for (std::string line; std::getline(std::cin, line);)
        requests.push_back(request_of(line, options));
    if (requests.empty()) throw std::runtime_error("no requests");
    Connections connections;
    std::vector<double> times;
    std::size_t sent = 0;
    const auto begin = Clock::now();
    const auto send_next = [&](Connection& connection) {
        const bool is_over = options.seconds > 0
                                 ? seconds_between(begin, Clock::now()) > options.seconds
                                 : sent == requests.size();
        if (!is_over) connection.send(requests[sent++ % requests.size()]);
    };
    auto& first = connections.open(options.port);
    send_next(first);
    for (std::size_t i = 1; i < options.connections; ++i) send_next(connections.open(options.port));
    while (times.size() < sent) {
        connections.poll([&](Connection& connection) {
            times.push_back(seconds_between(connection.sent, connection.arrived));
            if (options.pause_ms > 0) ::poll(nullptr, 0, options.pause_ms);
            send_next(connection);
        });
    }
    print(times, begin, first);
}

std::string inflated(std::string compressed) {
    std::string text;
    std::array<char, 65'536> piece;
    z_stream stream{};
    int state = inflateInit2(&stream, MAX_WBITS + 16);
    // NOLINTBEGIN(cppcoreguidelines-pro-type-reinterpret-cast): zlib's API
    stream.next_in = reinterpret_cast<Bytef*>(compressed.data());
    stream.avail_in = static_cast<uInt>(compressed.size());
    while (state == Z_OK) {
        stream.next_out = reinterpret_cast<Bytef*>(piece.data());
        stream.avail_out = piece.size();
        state = inflate(&stream, Z_NO_FLUSH);
        text.append(piece.data(), piece.size() - stream.avail_out);
    }
    // NOLINTEND(cppcoreguidelines-pro-type-reinterpret-cast)
    inflateEnd(&stream);
    if (state != Z_STREAM_END) throw std::runtime_error("a reply is not valid gzip");
    return text;
}

std::size_t instances_in(const Connection& watcher) {
    const auto text = watcher.is_compressed ? inflated(watcher.body) : watcher.body;
    constexpr std::string_view key = "Checks\":";
    std::size_t count = 0;
    for (auto at = text.find(key); at != std::string::npos; at = text.find(key, at + 1)) ++count;
    return count;
}

struct Change {
    std::string list;
    std::size_t instances = 0;
    std::string request;
};

class Watchers {
public:
    // Returns when all watchers have read their list, and have sent a blocking query.
    Watchers(const Options& options, const std::vector<Change>& changes)
        : options_(options), writer_(connections_.open(options.port)) {
        for (const auto& change : changes) by_list_.try_emplace(change.list);
        for (auto& [list, watchers] : by_list_) {
            while (watchers.size() < std::max(options.connections / by_list_.size(), 1UL)) {
                auto& watcher = connections_.open(options.port);
                watcher.list = list;
                watcher.keeps_body = watchers.empty();
                watchers.push_back(&watcher);
                if (watcher.keeps_body) {
                    ask(watcher);
                    while (watcher.index == 0) poll();
                } else {
                    watcher.index = watchers.front()->index;
                    ask(watcher);
                }
            }
        }
    }

    // Returns the time from the request to the last byte of the last watcher's reply.
    double make(const Change& change) {
        const auto& watchers = by_list_.at(change.list);
        const auto& witness = *watchers.front();
        // The server gets time to read the blocking queries that followed the last change.
        ::poll(nullptr, 0, static_cast<int>(watchers.size() / queries_per_ms));
        auto index = witness.index;
        writer_.send(change.request);
        do {
            wait_for(watchers, index + 1);
            index = witness.index;
        } while (instances_in(witness) != change.instances);
        wait_for(watchers, index);
        while (writer_.arrived < writer_.sent) poll();
        auto last = writer_.sent;
        for (const auto* watcher : watchers) last = std::max(last, watcher->arrived);
        return seconds_between(writer_.sent, last);
    }

    [[nodiscard]] const Connection& sample() const { return *by_list_.begin()->second.back(); }

private:
    void ask(Connection& watcher) {
        const auto line = "GET " + watcher.list + "&index=" + std::to_string(watcher.index);
        watcher.send(request_of(line + "&wait=10m", options_));
    }

    void poll() {
        connections_.poll([this](Connection& connection) {
            if (&connection != &writer_) ask(connection);
        });
    }

    void wait_for(const std::vector<Connection*>& watchers, std::size_t index) {
        for (const auto* watcher : watchers) {
            while (watcher->index < index) poll();
        }
    }

    const Options& options_;
    Connections connections_;
    Connection& writer_;
    std::map<std::string, std::vector<Connection*>> by_list_;
};

void watch(const Options& options) {
    std::vector<Change> changes;
    for (std::string line; std::getline(std::cin, line) && !line.empty();) {
        auto& change = changes.emplace_back();
        std::istringstream words(line);
        std::getline(words >> change.list >> change.instances >> std::ws, change.request);
        change.request = request_of(change.request, options);
    }
    if (changes.empty()) throw std::runtime_error("no changes");
    Watchers watchers(options, changes);
    std::cout << "waiting\n" << std::flush;
    std::cin.get();
    std::vector<double> times;
    const auto begin = Clock::now();
    for (const auto& change : changes) {
        times.push_back(watchers.make(change));
        // A restart is two changes.
        if (times.size() % 2 == 0 && seconds_between(begin, Clock::now()) > options.seconds) break;
    }
    print(times, begin, watchers.sample());
}

void run(const std::vector<std::string>& arguments) {
    if (arguments.size() < 5 || (arguments[0] != "send" && arguments[0] != "watch"))
        throw std::runtime_error("see the usage at the top of http_load.cpp");
    const Options options{bench::parse<std::uint16_t>(arguments[1]),
                          bench::parse<std::size_t>(arguments[2]),
                          arguments[3] == "0" ? 0 : bench::parse<double>(arguments[3]),
                          arguments[4],
                          arguments.size() > 5 ? bench::parse<int>(arguments[5]) : 0};
    (arguments[0] == "send" ? send_all : watch)(options);
}

}  // namespace

int main(int argc, char** argv) {
    try {
        run({argv + 1, argv + argc});
    } catch (const std::exception& failure) {
        std::fprintf(stderr, "http_load: %s\n", failure.what());
        return 1;
    }
}
