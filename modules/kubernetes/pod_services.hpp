#pragma once
// Registers the pods of a Kubernetes cluster's Services.
//
// Fed by:  the API server: it lists, watches, and lists again when a watch has expired.
// Read by: ExternalSource.
// Thread:  agent. The kubeconfig is read on the disk's thread.
// Holds:   all decisions are made in FollowedSlices. Every agent with [kubernetes] watches, so each
//          can take over at once, and says beforehand if it could not. A list counts only when it is
//          whole.
// Fails:   problems(). The last instances stay.

#include "agent/base/model/problem.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "coord/base/async.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/parsed.hpp"
#include "coord/client/client.hpp"
#include "modules/kubernetes/followed_slices.hpp"
#include "modules/kubernetes/objects.hpp"
#include "modules/kubernetes/settings.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace agent::kubernetes {

class PodServices {
public:
    PodServices(coord::Client& client,
                coord::Executor& disk,
                registry::Registrar& registrar,
                const catalog::Catalog& catalog,
                Settings config);

    void start();
    void stop();
    void publish(const catalog::Publication& publication) { node_.publish(publication); }
    [[nodiscard]] Problems problems() const;

private:
    struct Progress {
        bool is_current = false;  // otherwise it must be listed
        std::string version;      // from which to watch
        std::function<void()> cancel_watch;
        int failures = 0;  // in a row
        std::string fault;
    };

    coord::Task<void> follow(Resource resource);
    coord::Task<coord::Fallible> list(Resource resource);
    coord::Task<coord::Fallible> watch(Resource resource);
    coord::Fallible take_event(Resource resource, std::string_view line);
    coord::Task<coord::Parsed<net::HttpRequest>> request_for(Resource resource, std::string query);
    [[nodiscard]] bool is_needed(Resource resource) const;
    void list_again();
    void pass_on();

    boost::asio::io_context& io_;
    coord::Executor& disk_;
    const Settings config_;
    FollowedSlices followed_;
    sources::ExternalSource node_;
    std::map<Resource, Progress> progress_;
    std::string server_;       // its host
    bool has_listed_ = false;  // since the changes were last passed on
    bool is_stopped_ = false;
};

}  // namespace agent::kubernetes
