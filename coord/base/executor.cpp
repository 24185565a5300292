#include "coord/base/executor.hpp"

#include "coord/base/reporter.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

namespace coord {

struct ThreadPool::State : boost::asio::thread_pool {
    using thread_pool::thread_pool;
};

ThreadPool::ThreadPool(std::size_t threads) : state_(std::make_unique<State>(threads)) {}

ThreadPool::~ThreadPool() = default;

void ThreadPool::post(std::function<void()> work) {
    boost::asio::post(state_->get_executor(), with_reporter(std::move(work)));
}

void ThreadPool::join() { state_->join(); }

}  // namespace coord
