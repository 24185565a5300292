#pragma once
// Makes an agent that follows only what its host asks for answer as if it followed everything.
//
// A subject that it does not follow is fetched from the agent of a server, and cached. If it is
// asked for again, the catalog follows it, until a day after the last question.
//
// Fed by:  dns and http, with questions; the catalog; the registrar, sinks and bulletins, whose
//          services and nodes are followed without a question.
// Read by: dns and http, which get their publications from here. All other parts get only the
//          catalog's.
// Thread:  agent. coverage(), has_written() and metrics() may be called from any thread.
// Holds:   no question waits for the core. Nothing is given up while the core is away.
// Fails:   see Known. If no server answers, the subject is followed at once.

#include "agent/base/config/settings/catalog.hpp"
#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/following/coverage.hpp"
#include "agent/discovery/following/subject.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace agent::following {

// The longest that know() takes.
inline constexpr std::chrono::milliseconds question_patience{2500};

enum class Keep : std::uint8_t {
    cached,          // as DNS answers are: all questions of one second count as one
    if_asked_again,  // each question for a service gets the server's newest state
    followed,        // the caller waits for changes, also of a service that does not exist yet
};

enum class Known : std::uint8_t {
    yes,          // DNS and HTTP have it now, or it does not exist
    unreachable,  // neither a server nor the core has answered, or too many questions wait
    too_many,     // to follow: catalog.follow_max
};

struct FollowingOptions {
    config::CatalogConfig config;
    std::string node;
    // Sends a request to a server's agent. `present`: see ServerLink.
    std::function<coord::Task<std::variant<net::HttpReply, net::HttpFailure>>(
        net::HttpRequest request, std::vector<std::string> present)>
        ask;
};

class Following {
public:
    static constexpr bool has_no_problems = true;

    // The catalog must be one that does not follow all.
    Following(boost::asio::io_context& io, catalog::Catalog& catalog, FollowingOptions options);
    ~Following();
    Following(const Following&) = delete;
    Following& operator=(const Following&) = delete;

    void show_to(catalog::CatalogSubscriber face);
    // `restored` is what the catalog has made of `saved`. The faces do not get it from here.
    void restore(const catalog::SavedCatalog& saved, const catalog::Publication& restored);
    void save(catalog::SavedCatalog& to) const;
    // Call it before start(). `is_kept`: whether a service that was asked for must stay, though nobody
    // asks any more.
    void keep(std::function<std::set<std::string>()> own_services,
              std::function<bool(const std::string& service)> is_kept);
    void start();
    void stop();
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);

    coord::Task<Known> know(Subject subject, Keep keep);
    // Follows a service, and waits until the catalog has published it.
    coord::Task<bool> read(std::string service);
    void follow_own(std::string_view path);  // of a znode that this host writes
    // Follows the services of these sinks, and no longer those of others.
    void follow_sinks(const std::vector<config::SinkConfig>& sinks);
    // Follows the services of both, and waits for them. If that fails, only those of `now` stay.
    coord::Task<bool> read_for(std::vector<config::SinkConfig> now,
                               std::vector<config::SinkConfig> next);
    // A client has changed something through this agent, or has seen a change at a server. The next
    // answer must have it.
    void note_write();
    [[nodiscard]] bool has_written() const;  // just now

    [[nodiscard]] const Coverage& coverage() const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::following
