// Tested by: tests/system/page_test.py
#include "modules/page/module.hpp"

#include "http/needs.hpp"
#include "http/routes.hpp"
#include "modules/page/hosts.hpp"
#include "modules/page/instances.hpp"
#include "modules/page/keys.hpp"
#include "modules/page/pulse.hpp"
#include "modules/page/services.hpp"
#include "modules/page/site.hpp"

namespace http::page {
namespace {

constexpr Inputs page_query{.values = "q trouble offset from host id key prefix",
                            .lists = "service"};
constexpr Inputs changes_query{.values = "name service since"};

constexpr Route page_routes[] = {
    {.pattern = "/", .get = {needs::anybody, get_entrance}},
    {.pattern = "/ui", .get = {needs::anybody, get_file}},
    {.pattern = "/ui/", .get = {needs::anybody, get_file}},

    {.pattern = "/v1/roster/page/balancers",
     .get = {needs::show_nodes, with_parts<get_balancers>, page_query}},
    {.pattern = "/v1/roster/page/causes",
     .get = {needs::list_services, get_causes, page_query, Sight::everything}},
    {.pattern = "/v1/roster/page/changes",
     .get = {needs::list_changes, with_parts<get_changes>, changes_query, Sight::everything}},
    {.pattern = "/v1/roster/page/hosts", .get = {needs::show_nodes, get_hosts, page_query}},
    {.pattern = "/v1/roster/page/instances",
     .get = {needs::show_services, get_instances, page_query}},
    {.pattern = "/v1/roster/page/keys", .get = {needs::show_keys, get_keys, page_query}},
    {.pattern = "/v1/roster/page/pulse", .get = {needs::list_services, get_pulse}},
    {.pattern = "/v1/roster/page/services",
     .get = {needs::show_services, get_services, page_query, Sight::everything}},
};

}  // namespace

void attach(agent::extension::Program& program) {
    for (const auto& route : page_routes) program.api.routes.push_back(route);
    program.api.refusals.emplace_back([](const Api& api, const Request& request, bool has_tls) {
        return has_tls || !api.options.config.page ? std::nullopt : refuse_without_tls(request);
    });
}

}  // namespace http::page
