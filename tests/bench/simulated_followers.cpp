#include "tests/bench/simulated_followers.hpp"

#include "coord/proto/requests.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdexcept>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace bench {
namespace {

using coord::Decoder;
using coord::Encoder;
using coord::OpCode;

constexpr std::chrono::microseconds ping_interval{3'333'333};
constexpr std::size_t paths_per_read = 128;
constexpr std::size_t reply_header_bytes = 20;  // with the length

void check(bool is_ok, const char* what) {
    if (!is_ok) throw std::system_error(errno, std::generic_category(), what);
}

template <class Encode>
void append_request(std::string& bytes, OpCode op, Encode encode_body) {
    const auto begun = coord::begin_frame(bytes);
    Encoder out(bytes);
    encode(out, coord::RequestHeader{op == OpCode::ping ? coord::ping_xid : 1, op});
    encode_body(out);
    coord::end_frame(bytes, begun);
}

}  // namespace

std::string service_name(std::size_t service) { return "service-" + std::to_string(service); }

std::string service_path(std::size_t service) {
    return std::string(services_root) + "/" + service_name(service);
}

std::string instance_path(std::size_t service, std::size_t instance) {
    return service_path(service) + "/" + std::to_string(instance) + "@host-" +
           std::to_string(service);
}

SimulatedFollowers::SimulatedFollowers(std::uint16_t port, Told told)
    : port_(port), told_(std::move(told)), epoll_(::epoll_create1(EPOLL_CLOEXEC)) {
    check(epoll_ >= 0, "epoll_create1");
}

SimulatedFollowers::~SimulatedFollowers() {
    for (const auto& agent : agents_) ::close(agent.socket);
    ::close(epoll_);
}

void SimulatedFollowers::start(Plan plan) {
    const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    check(socket >= 0, "socket (is the limit on open files too low?)");
    auto& agent = agents_.emplace_back(Agent{socket, std::move(plan)});
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    const linger reset{1, 0};
    ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port_);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const bool is_connected = ::connect(socket, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0;
    check(is_connected || errno == EINPROGRESS, "connect");
    epoll_event event{};
    event.events = EPOLLIN | EPOLLOUT | EPOLLET;
    event.data.u64 = agents_.size() - 1;
    check(::epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &event) == 0, "epoll_ctl");

    const auto begun = coord::begin_frame(agent.out);
    Encoder out(agent.out);
    coord::ConnectRequest{{}, 40'000, {}, "", false, agent.plan.has_feeds}.encode(out);
    coord::end_frame(agent.out, begun);
}

void SimulatedFollowers::poll() {
    std::array<epoll_event, 256> events{};
    // Without a pause, the server would pay for waking this thread with each frame.
    auto count = ::epoll_wait(epoll_, events.data(), events.size(), 0);
    if (count == 0) ::usleep(500);
    for (std::size_t i = 0; std::cmp_less(i, count); ++i) {
        auto& agent = agents_[events.at(i).data.u64];
        if (events.at(i).events != EPOLLOUT) receive(agent);
        send(agent);
    }
    ping_due();
}

void SimulatedFollowers::ping_due() {
    if (agents_.empty()) return;
    const auto now = std::chrono::steady_clock::now();
    const auto each = std::chrono::nanoseconds(ping_interval) / std::ssize(agents_);
    for (pinged_at_ = std::max(pinged_at_, now - ping_interval); pinged_at_ + each <= now;) {
        pinged_at_ += each;
        auto& agent = agents_[pinged_++ % agents_.size()];
        if (agent.stage == Stage::greeting) continue;
        append_request(agent.out, OpCode::ping, [](Encoder&) {});
        send(agent);
    }
}

void SimulatedFollowers::send(Agent& agent) {
    if (agent.out.empty()) return;
    const auto sent = ::send(agent.socket, agent.out.data(), agent.out.size(), MSG_NOSIGNAL);
    check(sent >= 0 || errno == EAGAIN, "send");
    if (sent > 0) agent.out.erase(0, static_cast<std::size_t>(sent));
    if (agent.out.empty()) agent.out.shrink_to_fit();
}

void SimulatedFollowers::receive(Agent& agent) {
    for (auto size = buffer_.size(); size == buffer_.size();) {
        const auto got = ::recv(agent.socket, buffer_.data(), buffer_.size(), 0);
        if (got < 0 && errno == EAGAIN) break;
        if (got <= 0) throw std::runtime_error("the server has closed a connection");
        size = static_cast<std::size_t>(got);
        figures_.bytes += size;
        std::string_view bytes(buffer_.data(), size);
        if (!agent.in.empty()) bytes = agent.in.append(bytes);
        const auto rest = take_frames(agent, bytes);
        if (rest.size() != agent.in.size()) agent.in = std::string(rest);
    }
    if (!dirty_.empty()) read(agent, OpCode::get_data, dirty_);
    dirty_.clear();
}

// Returns what is left.
std::string_view SimulatedFollowers::take_frames(Agent& agent, std::string_view bytes) {
    while (agent.skipped > 0 ? !bytes.empty() : bytes.size() >= reply_header_bytes) {
        if (agent.skipped == 0) {
            Decoder in(bytes);
            const auto size = sizeof(std::int32_t) + static_cast<std::size_t>(in.int32());
            const auto header = coord::decode_reply_header(in);
            const bool is_greeting = agent.stage == Stage::greeting;
            if (!is_greeting && header.error != 0) throw std::runtime_error("a request has failed");
            if (is_greeting || (agent.stage != Stage::ready && header.xid > 0)) {
                agent.skipped = size;
            } else if (bytes.size() < size) {
                break;
            } else {
                take_frame(agent, bytes.substr(sizeof(std::int32_t), size - sizeof(std::int32_t)));
                bytes.remove_prefix(size);
                continue;
            }
        }
        const auto part = std::min(agent.skipped, bytes.size());
        bytes.remove_prefix(part);
        agent.skipped -= part;
        if (agent.skipped > 0 || --agent.awaited > 0) continue;
        advance(agent);
        if (agent.stage == Stage::ready) ++figures_.ready;
    }
    return bytes;
}

void SimulatedFollowers::take_frame(Agent& agent, std::string_view frame) {
    Decoder in(frame);
    const auto xid = coord::decode_reply_header(in).xid;
    if (xid == coord::changes_xid) take_changes(in);
    if (xid == coord::notification_xid && agent.stage == Stage::ready)
        dirty_.push_back(coord::decode_watcher_event(in).path);
    if (xid > 0) take_values(in);
    if (in.failed()) throw std::runtime_error("the server has sent a malformed frame");
}

void SimulatedFollowers::take_changes(Decoder& in) {
    if (!in.rest().empty()) ++figures_.frames;
    while (!in.rest().empty() && !in.failed()) {
        in.int32();  // the feed
        const auto change = coord::FeedChange::decode(in);
        if (change.kind == coord::FeedChange::Kind::gap) ++figures_.gaps;
        if (change.kind == coord::FeedChange::Kind::put) told_(change.data);
    }
}

void SimulatedFollowers::take_values(Decoder& in) {
    ++figures_.frames;
    while (!coord::MultiHeader::decode(in).done && !in.failed()) {
        told_(in.ustring());
        in.stat();
    }
}

void SimulatedFollowers::advance(Agent& agent) {
    const auto& plan = agent.plan;
    agent.stage = Stage{static_cast<std::uint8_t>(static_cast<std::uint8_t>(agent.stage) + 1)};
    if (agent.stage == Stage::subscribing) return subscribe(agent);
    if (!plan.reads_at_start) agent.stage = Stage::ready;
    std::vector<std::string> paths;
    if (agent.stage == Stage::names) {
        read(agent, OpCode::get_children, {std::string(services_root)});
    } else if (agent.stage == Stage::services) {
        for (const auto service : plan.services) paths.push_back(service_path(service));
        read(agent, OpCode::get_data, paths);
        read(agent, OpCode::get_children, paths);
    } else if (agent.stage == Stage::instances) {
        for (const auto service : plan.services) {
            for (std::size_t i = 0; i < instances_per_service; ++i)
                paths.push_back(instance_path(service, i));
        }
        read(agent, OpCode::get_data, paths);
    }
}

void SimulatedFollowers::subscribe(Agent& agent) {
    const auto& plan = agent.plan;
    agent.awaited = 1;
    std::vector<std::string> chosen;
    for (const auto service : plan.services)
        chosen.push_back(plan.has_feeds ? service_name(service) : service_path(service));
    if (plan.has_feeds) {
        using coord::FeedScope;
        const auto scope = chosen.empty() ? FeedScope::everything : FeedScope::chosen_and_names;
        coord::FollowRequest request{coord::FollowRequest::Verb::open, {}, services_root, 2, scope};
        request.children.assign(chosen.begin(), chosen.end());
        return append_request(
            agent.out, OpCode::follow, [&](Encoder& out) { request.encode(out); });
    }
    if (chosen.empty()) chosen.emplace_back(services_root);
    coord::SetWatchesRequest request;
    request.persistent_recursive.assign(chosen.begin(), chosen.end());
    constexpr auto op = OpCode::set_watches2;
    append_request(agent.out, op, [&](Encoder& out) { request.encode(out, op); });
}

void SimulatedFollowers::read(Agent& agent, OpCode op, const std::vector<std::string>& paths) {
    for (std::size_t first = 0; first < paths.size(); first += paths_per_read) {
        ++agent.awaited;
        append_request(agent.out, OpCode::multi_read, [&](Encoder& out) {
            for (auto i = first; i < std::min(first + paths_per_read, paths.size()); ++i) {
                coord::MultiHeader{op, false, -1}.encode(out);
                coord::ReadRequest{paths[i], false}.encode(out);
            }
            coord::MultiHeader{}.encode(out);
        });
    }
}

}  // namespace bench
