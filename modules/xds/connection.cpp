// Tested by: tests/system/xds_test.py
#include "modules/xds/connection.hpp"

#include <boost/asio/post.hpp>

#include <array>
#include <utility>

namespace agent::xds {
namespace {

constexpr std::size_t chunk_bytes = 16U << 10U;  // for one turn; then other clients have theirs

}  // namespace

Connection::Connection(Socket socket, std::function<void(Connection&)> on_closed)
    : socket_(std::move(socket)), on_closed_(std::move(on_closed)) {}

void Connection::start(GrpcSession::Options options) {
    boost::system::error_code failed;
    socket_.non_blocking(true, failed);
    if (failed) return fail();
    options.on_output = [this] { write_soon(); };
    session_.emplace(std::move(options));
    write_soon();
}

void Connection::close() {
    boost::system::error_code ignored;
    socket_.close(ignored);
    session_.reset();
}

void Connection::fail() {
    close();
    on_closed_(*this);
}

// NOLINTBEGIN(misc-no-recursion): these call each other only through the io_context
void Connection::await_input() {
    if (std::exchange(is_reading_, true)) return;
    socket_.async_wait(Socket::wait_read,
                       [self = shared_from_this()](const auto&) { self->read(); });
}

// The next write asks for more input.
void Connection::read() {
    is_reading_ = false;
    if (!session_) return;
    std::array<char, chunk_bytes> bytes;  // NOLINT(*-member-init): the read fills it
    boost::system::error_code failed;
    const auto size = socket_.read_some(boost::asio::buffer(bytes), failed);
    if (failed && failed != boost::asio::error::would_block) return fail();
    if (!session_->receive({bytes.data(), size})) return fail();
    write_soon();
}

void Connection::write_soon() {
    if (std::exchange(is_writing_, true)) return;
    boost::asio::post(socket_.get_executor(), [self = shared_from_this()] { self->write(); });
}

void Connection::write() {
    if (!session_) return;
    const bool goes_on = session_->send(unsent_, chunk_bytes);
    const bool has_more = unsent_.size() >= chunk_bytes;
    boost::system::error_code failed;
    if (!unsent_.empty())
        unsent_.erase(0, socket_.write_some(boost::asio::buffer(unsent_), failed));
    if (!goes_on || (failed && failed != boost::asio::error::would_block)) return fail();
    if (!unsent_.empty() || has_more)
        return socket_.async_wait(Socket::wait_write,
                                  [self = shared_from_this()](const auto&) { self->write(); });
    std::string().swap(unsent_);
    is_writing_ = false;
    await_input();
}
// NOLINTEND(misc-no-recursion)

}  // namespace agent::xds
