#pragma once
// One stream of the aggregated discovery service: what its client asks for, and what it has accepted.
//
// Fed by:  GrpcSession, with requests; EndpointLists; Server, when rights or services change.
// Read by: GrpcSession; review_streams().
// Thread:  http. It does no I/O, and gets the time from a function.
// Holds:   it answers new names and changes, and never a mere acknowledgement or rejection. It answers
//          every name: the calls to one that is unknown or forbidden fail at once.
// Fails:   the call ends if a request is malformed or exceeds a limit.
// Source:  Envoy's "xDS REST and gRPC protocol", the variant "state of the world".

#include "coord/base/metrics.hpp"
#include "modules/xds/endpoint_lists.hpp"
#include "modules/xds/grpc_session.hpp"
#include "modules/xds/messages.hpp"

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace agent::xds {

inline constexpr std::string_view discovery_method =
    "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";

using Time = std::chrono::steady_clock::time_point;
using Clusters = std::map<std::string, bool>;  // by service: whether its instances speak HTTP/2

struct Counters {
    coord::MetricSet metrics;
    coord::Gauge streams{metrics, "roster_xds_streams", "Open streams of xDS clients."};
    coord::Counter responses{metrics, "roster_xds_responses_total", "Responses to xDS clients."};
    coord::Counter rejections{
        metrics, "roster_xds_rejections_total", "Responses that an xDS client has rejected."};
    coord::Counter refusals{metrics,
                            "roster_xds_refusals_total",
                            "xDS connections and streams that broke a rule or a limit."};
};

class Stream;

// The state that all streams share.
struct StreamContext {
    EndpointLists& lists;
    Counters& counters;
    std::string domain;
    std::function<Time()> now;
    std::function<const Clusters&()> find_clusters;  // for a client that asks for all
    std::function<void()> on_change;                 // of what review_streams() reads
    std::set<Stream*> streams = {};                  // They add and remove themselves.
};

// The program at the other end.
struct Client {
    std::string name;  // "user billing (billing.service)"
    Account account;
    std::function<bool(const std::string& service)> may_read;
    // As may_read, but it counts as a lookup. Returns the refusal; empty if there is none.
    std::function<std::string(const std::string& service)> admit;
};

class Stream final : public Call {
public:
    struct Resource {
        Target target;
        std::optional<EndpointLists::Subscription> subscription = {};  // none: it is refused
        std::string refusal = {};
        Revision sent = 0;  // the response that has had it last
        // The client has had no earlier list. 0: it may have one from an earlier stream.
        Revision asked_at = 0;
    };
    using Resources = std::map<std::string, Resource, std::less<>>;  // by the client's name

    // `client` and `context` outlive it.
    Stream(StreamContext& context, const Client& client, std::function<void()> wake);
    ~Stream() override;
    Stream(const Stream&) = delete;
    Stream& operator=(const Stream&) = delete;

    std::optional<GrpcStatus> receive(std::string_view message) override;
    std::optional<std::string> next_message() override;
    void on_rights_changed();
    void on_clusters_changed();

    [[nodiscard]] const Client& client() const { return client_; }
    [[nodiscard]] const Resources& endpoints() const {
        return state(ResourceType::endpoints).resources;
    }
    [[nodiscard]] Revision accepted() const { return state(ResourceType::endpoints).accepted; }
    [[nodiscard]] bool wants_all_clusters() const {
        return state(ResourceType::clusters).wants_all;
    }
    // Nothing if it continues an earlier stream of its client.
    [[nodiscard]] std::optional<Time> began_at() const { return began_at_; }
    // Since when the client has owed an answer.
    [[nodiscard]] std::optional<Time> silent_since() const;
    [[nodiscard]] std::optional<std::string> rejection() const;  // in the client's words

private:
    // Of one type of resources.
    struct State {
        explicit State(const Account& account) : names(account, Use::names) {}

        Lease names;
        Resources resources;  // Only endpoints have more than their names.
        bool was_asked = false;
        bool wants_all = false;
        bool is_due = false;
        Revision sent = 0;
        Revision accepted = 0;
        std::optional<Time> silent_since;
        std::optional<std::string> rejection;
        Revision resent = 0;  // the first response since the rejection, which has all resources
    };

    State& state(ResourceType type) { return states_.at(static_cast<std::size_t>(type)); }
    [[nodiscard]] const State& state(ResourceType type) const {
        return states_.at(static_cast<std::size_t>(type));
    }
    void take_answer(State& of_type, const DiscoveryRequest& request);
    std::optional<GrpcStatus> take_names(State& of_type, const DiscoveryRequest& request);
    void subscribe(const DiscoveryRequest& request, bool is_continued);
    void admit(Resource& resource);
    void make_due(State& of_type);
    void write_clusters(ResponseWriter& response);
    bool write_endpoints(ResponseWriter& response, Revision number);

    StreamContext& context_;
    const Client& client_;
    std::function<void()> wake_;
    const std::function<void()> on_list_changed_;
    std::array<State, resource_type_count> states_;
    std::optional<Time> began_at_;
};

}  // namespace agent::xds
