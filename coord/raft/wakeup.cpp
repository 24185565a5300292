#include "coord/raft/wakeup.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <cassert>
#include <cerrno>
#include <cstdint>
#include <sys/eventfd.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace coord {

namespace asio = boost::asio;

struct Wakeup::Parts {
    asio::posix::stream_descriptor descriptor;
    std::function<void()> on_wakeup;
    std::uint64_t times = 0;
};

namespace {

int open_eventfd() {
    const int descriptor = ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
    return descriptor;
}

}  // namespace

Wakeup::Wakeup(asio::io_context& io, std::function<void()> on_wakeup)
    : parts_(std::make_shared<Parts>(
          Parts{asio::posix::stream_descriptor(io, open_eventfd()), std::move(on_wakeup)})) {
    listen(parts_);
}

Wakeup::~Wakeup() {
    boost::system::error_code ignored;
    parts_->descriptor.close(ignored);
}

void Wakeup::notify() {
    const std::uint64_t once = 1;
    const auto written = ::write(parts_->descriptor.native_handle(), &once, sizeof once);
    assert(written == sizeof once);
}

// Reading resets the counter before `on_wakeup` is called, so a notification in the meantime causes
// another call. A pending read, unlike a wait, need not register the descriptor again.
void Wakeup::listen(const std::shared_ptr<Parts>& parts) {
    parts->descriptor.async_read_some(
        asio::buffer(&parts->times, sizeof parts->times),
        [weak = std::weak_ptr(parts)](const boost::system::error_code& error, std::size_t) {
            const auto self = weak.lock();
            if (error || !self || !self->descriptor.is_open()) return;
            listen(self);
            self->on_wakeup();
        });
}

}  // namespace coord
