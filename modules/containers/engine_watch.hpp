#pragma once
// Keeps what Docker or Podman says about the containers that declare services.
//
// Fed by:  the engine's socket, to which it sends only GET requests; the time of the last change of
//          Podman's database, which it does not read.
// Read by: ContainerServices, directly or through the root helper.
// Thread:  the one that runs `io`.
// Holds:   an event or a list is a reason to read a container again. Only two facts come from events,
//          because the engine has them nowhere else: the order to stop, and the exit code of a
//          container that runs again. After each lost connection, everything is read again. It works
//          only while somebody asks for news, so the root helper can end when it is idle.
// Fails:   ContainerNews::fault. The last state stays.

#include "agent/discovery/sources/api_calls.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "modules/containers/container.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace agent::containers {

class EngineWatch : public std::enable_shared_from_this<EngineWatch> {
public:
    static constexpr std::chrono::milliseconds news_wait_max{1000};
    static constexpr std::size_t containers_max = 50'000;

    // Make it with std::make_shared().
    EngineWatch(boost::asio::io_context& io,
                std::string socket,
                std::function<std::int64_t()> clock_ms);

    // Waits for a change. `token` is that of the last news, or 0.
    coord::Task<ContainerNews> read_news(std::int64_t token);
    [[nodiscard]] const std::string& socket() const { return socket_; }

private:
    struct Known {
        std::optional<Container> container;  // none: it is not read yet, or declares nothing
        bool declares_nothing = false;       // labels never change
        std::string listed;                  // its state in the last list; empty after an event
        std::map<std::int64_t, std::int64_t> signals;  // when each was last sent
        std::int64_t exit_code = 0;                    // of the last "die"
        std::int64_t died_ms = 0;

        void forget_events_if(const std::function<bool(std::int64_t time_ms)>& is_outdated);
    };
    // The stream of events of one connection.
    struct Events {
        std::function<void()> cancel;
        std::optional<std::string> end;  // why it has ended
        bool has_lasted = false;
        bool is_given_up = false;
    };

    coord::Task<void> run(std::shared_ptr<EngineWatch> self);
    coord::Task<coord::Fallible> follow(std::shared_ptr<Events> events);
    coord::Task<void> read_events(std::shared_ptr<EngineWatch> self,
                                  std::shared_ptr<Events> events);
    coord::Task<void> watch_database(std::shared_ptr<EngineWatch> self,
                                     std::shared_ptr<Events> events);
    coord::Fallible take_event(std::string_view line);
    coord::Task<coord::Fallible> list(std::shared_ptr<Events> events, bool reads_all);
    void finish_round(const Events& events);
    void read_soon(const std::string& id);
    coord::Task<void> read_waiting(std::shared_ptr<EngineWatch> self);
    coord::Task<sources::ApiReply> read(std::string id);
    void note_fault(const std::string& id, const sources::ApiReply& reply);
    void note_removal(const std::string& id);
    void store(const std::string& id, Known& known, Container container);
    void set_fault(const std::string& fault);
    [[nodiscard]] net::HttpRequest request_for(const std::string& path) const;
    [[nodiscard]] bool is_wanted() const;

    boost::asio::io_context& io_;
    const std::string socket_;
    std::function<std::int64_t()> clock_ms_;  // since 1970
    std::string version_;                     // "/v1.41"
    bool is_podman_ = false;
    bool is_running_ = false;
    std::chrono::steady_clock::time_point asked_at_;
    std::string podman_root_;
    std::int64_t listed_stamp_ = 0;  // of Podman's database, before the last list
    std::chrono::steady_clock::time_point rests_until_;  // after that list

    std::map<std::string, Known> known_;  // by id, as all below
    std::set<std::string> waiting_;       // to be read
    std::set<std::string> reading_;
    std::set<std::string> awaited_;                  // since the connection began
    std::map<std::string, std::string> unanswered_;  // why
    std::map<std::string, std::string> refused_;     // why; only those that run
    std::size_t readers_ = 0;
    boost::asio::steady_timer pause_;  // of follow(); cancelled to wake it

    bool is_listed_ = false;  // everything has been read once
    std::string fault_;
    std::int64_t token_;
    std::set<std::string> changed_;        // since the news with that token
    boost::asio::steady_timer news_bell_;  // cancelled to wake those who wait for news
};

}  // namespace agent::containers
