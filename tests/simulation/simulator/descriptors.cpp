#include "tests/simulation/simulator/descriptors.hpp"

#include <algorithm>
#include <cstring>
#include <unordered_map>
#include <utility>

namespace simulation {
namespace {

std::unordered_map<int, std::shared_ptr<Descriptor>> open_descriptors;
int next_descriptor = 1 << 24;

std::uint32_t match_events(const Descriptor& descriptor, const ::epoll_event& wanted) {
    return descriptor.events() & (wanted.events | EPOLLERR | EPOLLHUP);
}

}  // namespace

void Descriptor::notify() {
    wake(this);
    for (auto* const epoll : watchers) epoll->notice(*this);
    if (on_change)
        after({}, [self = shared_from_this()] {
            if (const auto tell = self->on_change) tell();
        });
}

::ssize_t Counter::read(std::span<char> into) {
    if (count_ == 0) return -EAGAIN;
    std::memcpy(into.data(), &count_, sizeof count_);
    count_ = 0;
    return sizeof count_;
}

::ssize_t Counter::write(std::string_view bytes) {
    std::uint64_t more = 0;
    std::memcpy(&more, bytes.data(), sizeof more);
    count_ += more;
    notify();
    return sizeof more;
}

void Timer::set(Time delay) {
    cancel(expiry_);
    has_expired_ = false;
    expiry_ = after(delay, [this] {
        has_expired_ = true;
        notify();
    });
}

void Epoll::close() {
    while (!wanted_.empty()) forget(*wanted_.begin()->first);
}

void Epoll::watch(Descriptor& descriptor, const ::epoll_event& wanted) {
    if (wanted_.insert_or_assign(&descriptor, wanted).second) descriptor.watchers.push_back(this);
    notice(descriptor);
}

void Epoll::forget(Descriptor& descriptor) {
    wanted_.erase(&descriptor);
    std::erase(pending_, &descriptor);
    std::erase(descriptor.watchers, this);
}

void Epoll::notice(Descriptor& descriptor) {
    if (match_events(descriptor, wanted_.at(&descriptor)) == 0) return;
    if (std::ranges::count(pending_, &descriptor) == 0) pending_.push_back(&descriptor);
    wake(this);
}

int Epoll::take_events(std::span<::epoll_event> into) {
    std::size_t count = 0;
    std::erase_if(pending_, [&](Descriptor* descriptor) {
        if (count == into.size()) return false;
        const auto& wanted = wanted_.at(descriptor);
        const auto events = match_events(*descriptor, wanted);
        if (events != 0) into[count++] = {events, wanted.data};
        return events == 0 || (wanted.events & EPOLLET) != 0;
    });
    return static_cast<int>(count);
}

int open_descriptor(std::shared_ptr<Descriptor> descriptor, bool is_nonblocking) {
    descriptor->is_nonblocking = is_nonblocking;
    ++descriptor->numbers;
    open_descriptors[next_descriptor] = std::move(descriptor);
    running_process()->descriptors.insert(next_descriptor);
    return next_descriptor++;
}

std::shared_ptr<Descriptor> find_descriptor(int number) {
    const auto found = open_descriptors.find(number);
    return found == open_descriptors.end() ? nullptr : found->second;
}

bool close_descriptor(int number) {
    const auto entry = open_descriptors.extract(number);
    if (!entry) return false;
    auto& descriptor = *entry.mapped();
    if (--descriptor.numbers > 0) return true;
    while (!descriptor.watchers.empty()) descriptor.watchers.back()->forget(descriptor);
    descriptor.close();
    return true;
}

}  // namespace simulation
