#include "modules/kubernetes/settings.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/base/model/service.hpp"

namespace agent::kubernetes {
namespace {

void read_keys(config::TableReader& in, Settings& kubernetes) {
    const auto label = config::text_that("a name of letters, digits and hyphens", is_dns_label);
    in.take("kubeconfig",
            kubernetes.kubeconfig,
            config::text_that("an absolute path",
                              [](const auto& path) { return path.starts_with('/'); }));
    in.take("service_account", kubernetes.uses_service_account, config::boolean());
    in.take("name", kubernetes.name, label);
    in.take("namespace", kubernetes.only_namespace, label);
    in.take("address", kubernetes.uses_node_ports, config::one_of_two("pod", "node"));
    const bool has_options = in.has("name") || in.has("namespace") || in.has("address");
    if (kubernetes.uses_service_account && in.has("kubeconfig"))
        in.report(R"(remove "kubeconfig" or "service_account")", "service_account");
    if (has_options && !in.has("kubeconfig") && !in.has("service_account"))
        in.report(R"([kubernetes] needs a "kubeconfig", or service_account = true)");
    in.finish();
}

}  // namespace

void read_settings(config::TableReader& top, config::Config& config) {
    auto& settings = config.modules.edit<Settings>();
    config::read_section(top, "kubernetes", settings, read_keys);
    if (!settings.is_on()) return;
    config.source_nodes.insert(settings.name);
    config.need_for_all = "[kubernetes] is set";
}

}  // namespace agent::kubernetes
