#include "modules/xds/grpc_session.hpp"

#include "coord/base/encoding.hpp"

#include <algorithm>
#include <new>
#include <nghttp2/nghttp2.h>
#include <sys/types.h>
#include <utility>
#include <vector>

namespace agent::xds {
namespace {

constexpr std::size_t message_prefix_bytes = 5;         // a flag for compression, and the length
constexpr std::size_t free_message_bytes = 16U << 10U;  // A smaller message needs no lease.

using Code = GrpcStatus::Code;
using HeaderFields = std::vector<std::pair<std::string, std::string>>;

HeaderFields response_fields() {
    return {{":status", "200"}, {"content-type", "application/grpc"}};
}

void add_status(HeaderFields& fields, const GrpcStatus& status) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '%'; };
    fields.emplace_back("grpc-status", std::to_string(static_cast<int>(status.code)));
    if (!status.message.empty())
        fields.emplace_back("grpc-message", coord::percent_encode(status.message, is_plain));
}

// The result points into `fields`.
std::vector<nghttp2_nv> for_nghttp2(HeaderFields& fields) {
    std::vector<nghttp2_nv> list;
    for (auto& [name, value] : fields)
        list.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                        reinterpret_cast<std::uint8_t*>(value.data()),
                        name.size(),
                        value.size(),
                        NGHTTP2_NV_FLAG_NONE});
    return list;
}

std::string_view view_of(const std::uint8_t* bytes, std::size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
}

std::size_t read_length(std::string_view prefix) {
    std::size_t length = 0;
    for (const char byte : prefix.substr(1, 4))
        length = length << 8U | static_cast<unsigned char>(byte);
    return length;
}

std::string with_prefix(std::string message) {
    std::string prefix(1, '\0');
    for (const unsigned shift : {24U, 16U, 8U, 0U})
        prefix += static_cast<char>(message.size() >> shift);
    return std::move(message.insert(0, prefix));
}

// One message on its way.
struct Transit {
    explicit Transit(const Account& account) : lease(account, Use::bytes) {}

    [[nodiscard]] bool reserve(std::size_t size) {
        return lease.resize(size > free_message_bytes ? size : 0);
    }
    void clear() {
        std::string().swap(bytes);
        done = 0;
        static_cast<void>(reserve(0));
    }

    Lease lease;
    std::string bytes;
    std::size_t done = 0;  // of an outgoing one
};

}  // namespace

struct GrpcSession::Exchange {
    Exchange(std::int32_t stream, const Account& account)
        : id(stream), lease(account, Use::streams), in(account), out(account) {}

    std::int32_t id;
    Lease lease;
    Transit in;
    Transit out;
    bool is_our_method = false;
    bool has_begun = false;
    std::unique_ptr<Call> call;  // null before it has begun, and after its end
    GrpcStatus status;
};

// NOLINTBEGIN(readability-function-size): the parameters are nghttp2's
struct GrpcSession::Callbacks {
    static GrpcSession& of(void* self) { return *static_cast<GrpcSession*>(self); }
    static Exchange* find(void* self, std::int32_t id) {
        const auto found = of(self).exchanges_.find(id);
        return found == of(self).exchanges_.end() ? nullptr : found->second.get();
    }

    static int open(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* self) {
        const auto id = frame->hd.stream_id;
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
            of(self).exchanges_[id] = std::make_unique<Exchange>(id, of(self).options_.account);
        return 0;
    }

    static int header(nghttp2_session* /*session*/,
                      const nghttp2_frame* frame,
                      const std::uint8_t* name,
                      std::size_t name_size,
                      const std::uint8_t* value,
                      std::size_t value_size,
                      std::uint8_t /*flags*/,
                      void* self) {
        auto* const exchange = find(self, frame->hd.stream_id);
        if (exchange != nullptr && view_of(name, name_size) == ":path")
            exchange->is_our_method = view_of(value, value_size) == of(self).options_.method;
        return 0;
    }

    static int received(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* self) {
        auto* const exchange = find(self, frame->hd.stream_id);
        if (exchange == nullptr) return 0;
        if (frame->hd.type == NGHTTP2_HEADERS && !std::exchange(exchange->has_begun, true))
            of(self).begin(*exchange);
        if (is_last(*frame) && exchange->call) of(self).end(*exchange, {});
        return 0;
    }

    static int data(nghttp2_session* /*session*/,
                    std::uint8_t /*flags*/,
                    std::int32_t id,
                    const std::uint8_t* bytes,
                    std::size_t size,
                    void* self) {
        if (auto* const exchange = find(self, id)) of(self).take(*exchange, view_of(bytes, size));
        return 0;
    }

    static ::ssize_t read(nghttp2_session* session,
                          std::int32_t id,
                          std::uint8_t* to,
                          std::size_t room,
                          std::uint32_t* flags,
                          nghttp2_data_source* /*source*/,
                          void* self) {
        auto& exchange = *of(self).exchanges_.at(id);
        if (const auto size = of(self).fill(exchange, to, room); size > 0)
            return static_cast<::ssize_t>(size);
        if (exchange.call) return NGHTTP2_ERR_DEFERRED;
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        HeaderFields fields;
        add_status(fields, exchange.status);
        const auto list = for_nghttp2(fields);
        const auto failed = ::nghttp2_submit_trailer(session, id, list.data(), list.size());
        return failed != 0 ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE : 0;
    }

    // After its status, a stream would stay open until the client ends its own side.
    static int sent(nghttp2_session* session, const nghttp2_frame* frame, void* /*self*/) {
        const auto id = frame->hd.stream_id;
        if (is_last(*frame) && ::nghttp2_session_get_stream_remote_close(session, id) == 0)
            ::nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
        return 0;
    }

    static int
    closed(nghttp2_session* /*session*/, std::int32_t id, std::uint32_t /*error*/, void* self) {
        of(self).exchanges_.erase(id);
        return 0;
    }

    static bool is_last(const nghttp2_frame& frame) {
        return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
               (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    }
};
// NOLINTEND(readability-function-size)

GrpcSession::GrpcSession(Options options) : options_(std::move(options)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* option = nullptr;
    if (::nghttp2_session_callbacks_new(&callbacks) != 0 || ::nghttp2_option_new(&option) != 0)
        throw std::bad_alloc();
    ::nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::open);
    ::nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::header);
    ::nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::received);
    ::nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::data);
    ::nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::sent);
    ::nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::closed);
    ::nghttp2_option_set_no_closed_streams(option, 1);
    // Java sends the path of the Unix socket as :authority, which HTTP does not allow.
    ::nghttp2_option_set_no_http_messaging(option, 1);
    const auto failed = ::nghttp2_session_server_new2(&session_, callbacks, this, option);
    ::nghttp2_session_callbacks_del(callbacks);
    ::nghttp2_option_del(option);
    if (failed != 0) throw std::bad_alloc();
    // A client would wait silently at this limit, so it gets the refusal of the quota first.
    constexpr auto streams_max = 2 * user_limits[static_cast<std::size_t>(Use::streams)];
    const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, streams_max};
    ::nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &setting, 1);
}

GrpcSession::~GrpcSession() { ::nghttp2_session_del(session_); }

bool GrpcSession::receive(std::string_view bytes) {
    const auto* const begin = reinterpret_cast<const std::uint8_t*>(bytes.data());
    return ::nghttp2_session_mem_recv(session_, begin, bytes.size()) >= 0;
}

bool GrpcSession::send(std::string& out, std::size_t enough) {
    while (out.size() < enough) {
        const std::uint8_t* bytes = nullptr;
        const auto size = ::nghttp2_session_mem_send(session_, &bytes);
        if (size < 0) return false;
        if (size == 0) return ::nghttp2_session_want_read(session_) != 0;
        out += view_of(bytes, static_cast<std::size_t>(size));
    }
    return true;
}

void GrpcSession::begin(Exchange& exchange) {
    auto fields = response_fields();
    const auto id = exchange.id;
    if (exchange.is_our_method && exchange.lease.resize(1)) {
        exchange.call = options_.make_call([this, id] {
            ::nghttp2_session_resume_data(session_, id);
            options_.on_output();
        });
    } else {
        const auto refusal =
            exchange.is_our_method
                ? GrpcStatus{Code::resource_exhausted, exchange.lease.describe()}
                : GrpcStatus{Code::unimplemented,
                             "Roster has only the method " + std::string(options_.method)};
        options_.on_refusal(refusal);
        add_status(fields, refusal);
    }
    const nghttp2_data_provider body{{}, Callbacks::read};
    const auto list = for_nghttp2(fields);
    ::nghttp2_submit_response(
        session_, id, list.data(), list.size(), exchange.call ? &body : nullptr);
}

void GrpcSession::take(Exchange& exchange, std::string_view bytes) {
    auto& in = exchange.in;
    const auto read_up_to = [&](std::size_t size) {
        const auto part = bytes.substr(0, size - std::min(size, in.bytes.size()));
        in.bytes += part;
        bytes.remove_prefix(part.size());
        return in.bytes.size() >= size;
    };
    while (exchange.call && read_up_to(message_prefix_bytes)) {
        const auto length = read_length(in.bytes);
        if (in.bytes.front() != '\0')
            return end(exchange, {Code::unimplemented, "Roster takes no compressed requests"});
        if (length > request_bytes_max)
            return end(exchange, {Code::resource_exhausted, "The request exceeds 2 MiB"});
        if (!in.reserve(length))
            return end(exchange, {Code::resource_exhausted, in.lease.describe()});
        if (!read_up_to(message_prefix_bytes + length)) return;
        auto status =
            exchange.call->receive(std::string_view(in.bytes).substr(message_prefix_bytes));
        in.clear();
        if (status) end(exchange, std::move(*status));
    }
}

// A message that has begun is finished, even after the end of its call.
std::size_t GrpcSession::fill(Exchange& exchange, std::uint8_t* to, std::size_t room) {
    auto& out = exchange.out;
    if (out.bytes.empty() && exchange.call) {
        auto message = exchange.call->next_message();
        if (!message) return 0;
        if (message->size() > response_bytes_max)
            end(exchange, {Code::resource_exhausted, "The response exceeds 16 MiB"});
        else if (out.reserve(message->size()))
            out.bytes = with_prefix(std::move(*message));
        else
            end(exchange, {Code::resource_exhausted, out.lease.describe()});
    }
    const auto size = out.bytes.copy(reinterpret_cast<char*>(to), room, out.done);
    out.done += size;
    if (out.done == out.bytes.size()) out.clear();
    return size;
}

void GrpcSession::end(Exchange& exchange, GrpcStatus status) {
    if (status.code != Code::ok) options_.on_refusal(status);
    exchange.status = std::move(status);
    exchange.call.reset();
    exchange.in.clear();
    ::nghttp2_session_resume_data(session_,
                                  exchange.id);  // It fails if the stream is not deferred.
}

}  // namespace agent::xds
