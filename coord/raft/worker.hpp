#pragma once
// A thread for jobs that wait for the disk.
//
// Thread:  post() may be called from any thread. The jobs run on this one, in order.
// Holds:   all jobs posted before stop() are finished when stop() returns.

#include "coord/base/reporter.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <thread>
#include <utility>

namespace coord {

class Worker {
public:
    Worker() : io_(1), work_(io_.get_executor()), thread_(with_reporter([this] { io_.run(); })) {}
    ~Worker() { stop(); }
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;

    template <class Job>
    void post(Job&& job) {
        boost::asio::post(io_, std::forward<Job>(job));
    }

    void stop() {
        work_.reset();
        if (thread_.joinable()) thread_.join();
    }

private:
    boost::asio::io_context io_;
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
    std::thread thread_;
};

}  // namespace coord
