#include "agent/cli/services/api_watch.hpp"

#include "agent/base/host/child_process.hpp"
#include "agent/base/host/signals.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/backoff.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <sys/stat.h>
#include <unistd.h>

namespace agent::cli {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::seconds wait_time{50};  // Proxies end a request after 60 s of silence.
// The agent may wait up to a sixteenth longer than requested.
constexpr std::chrono::seconds reply_time = wait_time + wait_time / 16 + std::chrono::seconds(15);

// A command that prints until a signal arrives, or until the reader of its output has gone.
class Printer {
public:
    Printer(const Console& console, std::string command)
        : console_(console), command_(std::move(command)), pause_(io_), signals_(io_) {
        for (const int signal : host::without_ignored({SIGINT, SIGTERM})) signals_.add(signal);
    }

    asio::io_context& io() { return io_; }

    int run(coord::Task<void> follow) {
        signals_.async_wait([this](const auto& error, int signal) {
            if (!error) end(host::note_signal(signal));
        });
        watch_reader();
        coord::spawn(io_, "watch", std::move(follow));
        io_.run();
        return code_;
    }

    void end(int code) {
        code_ = code;
        io_.stop();
    }

    void print(const std::string& text) {
        console_.out << text << std::flush;
        if (!console_.out.good()) end(exit_failed);  // The command line says why.
    }

    void note_answer() {
        has_answer_ = true;
        backoff_.reset();
    }

    // Prints the failure, and waits longer after each. If the agent has never answered, the address is
    // probably wrong, and the command ends.
    coord::Task<void> recover(ApiFailure failure) {
        const int code = complain(console_, command_, failure);
        if (!has_answer_) end(code);
        co_await pause();
    }

    coord::Task<void> pause() {
        pause_.expires_after(backoff_.next());
        co_await pause_.async_wait(coord::use_tuple);
    }

private:
    // Lets `roster watch web | head -1` end with head, not at the next change.
    void watch_reader() {
        struct ::stat status {};
        if (::fstat(STDOUT_FILENO, &status) != 0 || !S_ISFIFO(status.st_mode)) return;
        reader_.assign(::dup(STDOUT_FILENO));
        reader_.async_wait(asio::posix::descriptor_base::wait_error, [this](const auto& error) {
            if (!error) end(128 + SIGPIPE);
        });
    }

    const Console& console_;
    std::string command_;
    asio::io_context io_;
    asio::steady_timer pause_;
    asio::signal_set signals_;
    asio::posix::stream_descriptor reader_{io_};  // standard output, if it is a pipe
    coord::Backoff backoff_{std::chrono::seconds(1), std::chrono::seconds(10)};
    bool has_answer_ = false;
    int code_ = exit_ok;
};

class Watch {
public:
    Watch(const Console& console, const ApiWatch& options)
        : console_(console),
          options_(options),
          api_(options.http_addr),
          printer_(console, "watch") {}

    int run() { return printer_.run(follow()); }

private:
    [[nodiscard]] std::string path() const {
        return options_.path + "?wait=" + std::to_string(wait_time.count()) +
               "s&index=" + std::to_string(index_) + options_.parameters;
    }

    coord::Task<void> follow() {
        for (;;) {
            const auto result = co_await api_.get(printer_.io(), path(), reply_time);
            const auto* failure = std::get_if<ApiFailure>(&result);
            if (failure != nullptr && failure->index.empty()) {
                index_ = 0;
                co_await printer_.recover(*failure);
                continue;
            }
            printer_.note_answer();
            if (index_ == 0) warn_if_partial(console_, "watch", result);
            if (failure != nullptr)
                take(failure->index, "");
            else
                take(std::get<net::HttpReply>(result).find("X-Consul-Index"),
                     std::get<net::HttpReply>(result).body);
        }
    }

    // The rules of blocking queries: a lower index means to start over, an unchanged one that the query timed
    // out.
    void take(std::string_view index_text, const std::string& body) {
        if (index_text.empty()) {
            return printer_.end(
                complain(console_, "watch", unexpected_reply("it has no X-Consul-Index")));
        }
        std::uint64_t index = 0;
        std::from_chars(index_text.data(), index_text.data() + index_text.size(), index);
        const bool is_same = index == index_ && index != 0;
        index_ = index < index_ ? 0 : std::max<std::uint64_t>(index, 1);
        if (is_same) return;
        auto news = options_.read(body, index_);
        if (!news) return;
        if (options_.program.empty()) return printer_.print(news->text);
        latest_ = std::move(news);
        if (!is_running_) coord::spawn(printer_.io(), "watch command", run_programs());
    }

    coord::Task<void> run_programs() {
        is_running_ = true;
        while (latest_) {
            host::ChildOptions child{.args = options_.program,
                                     .environment = std::move(latest_->environment),
                                     .input = std::move(latest_->input)};
            latest_.reset();
            host::ChildProcess process(printer_.io(), std::move(child));
            const auto started = process.start();
            if (started.failed())
                co_return printer_.end(complain(console_, "watch", {exit_failed, started.why()}));
            const auto ended = co_await process.wait();
            if (ended.exit_code != 0 || ended.signal != 0) {
                console_.err << "roster watch: " << printable(options_.program.front())
                             << (ended.signal != 0 ? " was ended by signal " : " ended with ")
                             << (ended.signal != 0 ? ended.signal : ended.exit_code) << std::endl;
            }
        }
        is_running_ = false;
    }

    const Console& console_;
    const ApiWatch& options_;
    ApiClient api_;
    Printer printer_;
    std::uint64_t index_ = 0;
    std::optional<WatchNews> latest_;  // for the program's next run
    bool is_running_ = false;
};

class StreamWatch {
public:
    StreamWatch(const Console& console, const EventWatch& options)
        : options_(options), api_(options.http_addr), printer_(console, options.command) {}

    int run() { return printer_.run(follow()); }

private:
    coord::Task<void> follow() {
        const std::string path = "/v1/roster/events";
        const std::function<bool(std::string_view)> take_piece = [this](auto piece) {
            return take(piece);
        };
        for (;;) {
            reader_ = net::EventReader();
            is_first_ = true;
            const auto result = co_await api_.stream(printer_.io(), path, take_piece);
            if (auto failure = find_failure(result))
                co_await printer_.recover(std::move(*failure));
            else
                co_await printer_.pause();
        }
    }

    std::optional<ApiFailure> find_failure(const ApiResult& result) {
        constexpr int not_found = 404;
        if (failure_) return std::exchange(failure_, std::nullopt);
        const auto* failure = std::get_if<ApiFailure>(&result);
        if (failure != nullptr && failure->status == not_found)
            return ApiFailure{failure->code,
                              failure->message + "\nWith an earlier release, use 'roster watch'."};
        if (failure != nullptr) return *failure;
        return is_first_ ? std::optional(unexpected_reply("it has no events")) : std::nullopt;
    }

    bool take(std::string_view piece) {
        const auto events = reader_.read(piece);
        if (!events) {
            failure_ = unexpected_reply("an event is too large");
            return false;
        }
        std::string text;
        for (const auto& event : *events) {
            auto read = options_.read(event, std::exchange(is_first_, false));
            if (auto* failure = std::get_if<ApiFailure>(&read)) {
                failure_ = std::move(*failure);
                break;
            }
            printer_.note_answer();
            text += std::get<std::string>(read);
        }
        printer_.print(text);
        return !failure_;
    }

    const EventWatch& options_;
    ApiClient api_;
    Printer printer_;
    net::EventReader reader_;
    bool is_first_ = true;
    std::optional<ApiFailure> failure_;  // why the connection was closed on this side
};

}  // namespace

int watch_api(const Console& console, const ApiWatch& watch) { return Watch(console, watch).run(); }

int watch_events(const Console& console, const EventWatch& watch) {
    return StreamWatch(console, watch).run();
}

}  // namespace agent::cli
