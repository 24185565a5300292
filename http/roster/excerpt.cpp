#include "http/roster/excerpt.hpp"

#include "http/server/address_index.hpp"
#include "http/server/api.hpp"
#include "http/server/cross_origin.hpp"

#include <algorithm>
#include <utility>

namespace http {
namespace {

namespace following = agent::following;

struct Excerpt {
    void add_service(std::string_view name) {
        for (const auto& service : agent::catalog::spellings(from.services(), name))
            services.push_back(service.view);
    }
    void add_node(std::string_view name) {
        for (const auto& node : agent::catalog::spellings(from.nodes(), name))
            nodes.push_back(node);
    }
    // Looks at every instance: only operators ask for this.
    template <class Matches>
    void add_services_with(Matches matches) {
        for (const auto& [name, service] : from.services()) {
            const auto& instances = service.view->instances;
            if (std::any_of(instances.begin(), instances.end(), matches))
                services.push_back(service.view);
        }
    }
    void add_address(std::string_view address) {
        for (const auto& name : from.addresses().find_nodes(address)) add_node(name);
        for (const auto& name : from.addresses().find_services(address))
            services.push_back(from.services().at(name).view);
    }

    CatalogView& from;
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> services = {};
    std::vector<std::shared_ptr<const agent::catalog::NodeView>> nodes = {};
};

agent::catalog::SavedCatalog cut_out(CatalogView& catalog, const following::Subject& subject) {
    Excerpt excerpt{catalog};
    const auto& name = subject.name;
    switch (subject.kind) {
        case SubjectKind::service: excerpt.add_service(name); break;
        case SubjectKind::node: excerpt.add_node(name); break;
        case SubjectKind::address: excerpt.add_address(name); break;
        case SubjectKind::host:
            excerpt.add_node(name);
            excerpt.add_services_with([&](const auto& instance) {
                return agent::catalog::is_same_name(instance.record.node(), name);
            });
            break;
        case SubjectKind::instance:
            excerpt.add_services_with([&](const auto& one) { return one.record.id() == name; });
            break;
    }
    return agent::catalog::collect(std::move(excerpt.services), excerpt.nodes);
}

// The views of this thread may still lack what the agent thread has just begun to follow.
bool needs_no_question(const Api& api, const following::Subject& subject, following::Keep keep) {
    if (subject.kind != SubjectKind::service) return false;
    const auto presence = api.backend.following->coverage().find_service(subject.name);
    if (keep == following::Keep::followed) return false;
    return presence == following::Presence::missing ||
           (presence == following::Presence::followed && api.catalog.find_service(subject.name));
}

}  // namespace

coord::Task<Response> get_excerpt(Api& api, const Request& request) {
    if (auto refusal = refuse_hosts(api, request)) co_return std::move(*refusal);
    const auto subject = following::Subject::parse(request.query("of"));
    if (!subject) co_return plain(400, "Invalid value for of: it must be like service/web");
    if (api.catalog.directory() != nullptr)
        co_return plain(503, "This agent does not follow all services");
    if (!api.catalog.synced()) co_return plain(503, "This agent has not read the catalog yet");
    Response response;
    response.content_type = "application/octet-stream";
    response.body = encode(cut_out(api.catalog, *subject));
    co_return response;
}

coord::Task<std::optional<Response>>
learn(Api& api, SubjectKind kind, std::string name, following::Keep keep) {
    auto* const following = api.backend.following;
    if (following == nullptr) co_return std::nullopt;
    const following::Subject subject(kind, name);
    if (name.empty() || needs_no_question(api, subject, keep)) co_return std::nullopt;
    std::function<coord::Task<following::Known>()> work = [following, subject, keep] {
        return following->know(subject, keep);
    };
    const auto known = co_await api.agent.run<following::Known>(std::move(work), agent_patience);
    if (!known) co_return refuse_late();
    if (*known == following::Known::yes) co_return std::nullopt;
    if (*known == following::Known::too_many)
        co_return plain(429,
                        "This agent follows as many services as catalog.follow_max allows, so it "
                        "cannot wait for changes of another");
    co_return plain(503,
                    "No cluster leader: this agent does not follow \"" + shown(name) +
                        "\" yet, and no server answers");
}

}  // namespace http
