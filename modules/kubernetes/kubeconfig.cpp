#include "modules/kubernetes/kubeconfig.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/http_client.hpp"
#include "agent/base/net/url.hpp"
#include "agent/discovery/sources/api_credentials.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/parsed.hpp"
#include "modules/kubernetes/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>
#include <yaml.h>

namespace agent::kubernetes {
namespace {

constexpr std::size_t kubeconfig_bytes_max = std::size_t{4} << 20U;
// libyaml needs quadratic time for nested brackets.
constexpr std::ptrdiff_t kubeconfig_brackets_max = 10'000;
// Aliases can repeat a mapping any number of times, or merge it into itself.
constexpr std::size_t kubeconfig_steps_max = 1'000'000;

// NOLINTBEGIN(*-union-access,*-reinterpret-cast): libyaml's nodes are unions of unsigned text.

// Keeps the first fault, and goes on. A missing node is null, and reads as empty.
class KubeconfigReader {
public:
    using Node = const yaml_node_t*;

    KubeconfigReader(std::string_view text, std::filesystem::path file) : file_(std::move(file)) {
        yaml_parser_t parser{};
        if (::yaml_parser_initialize(&parser) == 0) std::abort();  // out of memory
        ::yaml_parser_set_input_string(
            &parser, reinterpret_cast<const unsigned char*>(text.data()), text.size());
        if (::yaml_parser_load(&parser, &document_) == 0)
            fault_ = fmt::format("{}:{}: {}",
                                 file_.string(),
                                 parser.problem_mark.line + 1,
                                 parser.problem == nullptr ? "not YAML" : parser.problem);
        ::yaml_parser_delete(&parser);
    }
    ~KubeconfigReader() { ::yaml_document_delete(&document_); }
    KubeconfigReader(const KubeconfigReader&) = delete;
    KubeconfigReader& operator=(const KubeconfigReader&) = delete;

    coord::Parsed<Kubeconfig> read() {
        if (!fault_.empty()) return {{}, fault_};
        const Node root = ::yaml_document_get_root_node(&document_);
        const auto* current = find(root, "current-context");
        if (text_of(current).empty()) fail(current, "it has no current-context");
        const auto* context = find_named(root, "context", current);
        if (text_of(find(context, "cluster")).empty()) fail(context, "the context has no cluster");
        const auto* cluster = find_named(root, "cluster", find(context, "cluster"));
        const auto* user = find_named(root, "user", find(context, "user"));
        Kubeconfig out{.server = server_of(cluster),
                       .tls_server_name = text_of(find(cluster, "tls-server-name")),
                       .skips_verify = sources::parse_switch(text_of(
                                           find(cluster, "insecure-skip-tls-verify"))) == true,
                       .authority = pem_of(cluster, "certificate-authority"),
                       .certificate = pem_of(user, "client-certificate"),
                       .key = pem_of(user, "client-key"),
                       .token = {text_of(find(user, "token")), path_of(find(user, "tokenFile"))}};
        for (const auto* key : {"exec", "auth-provider", "username", "as"})
            refuse(user, key, "use a token or a client certificate");
        refuse(cluster, "proxy-url", "the agent must reach the server itself");
        if (!fault_.empty()) return {{}, fault_};
        return {std::move(out), {}};
    }

private:
    void fail(Node at, std::string_view why) {
        if (!fault_.empty()) return;
        const auto line = at == nullptr ? "" : fmt::format(":{}", at->start_mark.line + 1);
        fault_ = fmt::format("{}{}: {}", file_.string(), line, why);
    }

    void refuse(Node map, std::string_view key, std::string_view advice) {
        const auto* node = find(map, key);
        if (node != nullptr && (node->type != YAML_SCALAR_NODE || !text_of(node).empty()))
            fail(node, fmt::format("\"{}\" is not supported: {}", key, advice));
    }

    static std::string text_of(Node node) {
        if (node == nullptr || node->type != YAML_SCALAR_NODE) return {};
        const auto& scalar = node->data.scalar;
        std::string text(reinterpret_cast<const char*>(scalar.value), scalar.length);
        const bool is_plain = scalar.style == YAML_PLAIN_SCALAR_STYLE;
        return is_plain && (text == "null" || text == "~") ? "" : text;
    }

    // A mapping's own keys come first, and then those of the mappings that it merges with "<<".
    Node find(Node map, std::string_view key) {
        std::vector<Node> left{map};
        while (!left.empty() && steps_ <= kubeconfig_steps_max) {
            const auto* node = left.back();
            left.pop_back();
            if (node != nullptr && node->type == YAML_SEQUENCE_NODE && node != map) {
                const auto& items = node->data.sequence.items;
                steps_ += static_cast<std::size_t>(items.top - items.start);
                for (const auto* item = items.top; item != items.start;)
                    left.push_back(node_at(*--item));
            }
            if (node == nullptr || node->type != YAML_MAPPING_NODE) continue;
            const auto& pairs = node->data.mapping.pairs;
            for (const auto& pair : std::span(pairs.start, pairs.top)) {
                ++steps_;
                if (is_word(node_at(pair.key), key)) return node_at(pair.value);
                if (is_word(node_at(pair.key), "<<")) left.push_back(node_at(pair.value));
            }
        }
        if (steps_ > kubeconfig_steps_max) fail(map, "it has too many aliases, or a cycle of them");
        return nullptr;
    }

    Node node_at(int index) { return ::yaml_document_get_node(&document_, index); }

    static bool is_word(Node node, std::string_view word) {
        return node != nullptr && node->type == YAML_SCALAR_NODE &&
               node->data.scalar.length == word.size() && text_of(node) == word;
    }

    // "clusters" is a list of {name, cluster}, and so on.
    Node find_named(Node root, const std::string& kind, Node name) {
        const auto wanted = text_of(name);
        if (wanted.empty()) return nullptr;
        const auto* list = find(root, kind + "s");
        const bool is_list = list != nullptr && list->type == YAML_SEQUENCE_NODE;
        const auto items =
            is_list ? list->data.sequence.items : decltype(list->data.sequence.items){};
        for (const auto item : std::span(items.start, items.top)) {
            const auto* entry = node_at(item);
            if (is_word(find(entry, "name"), wanted)) return find(entry, kind);
        }
        fail(name, "there is no " + kind + " with this name");
        return nullptr;
    }

    std::string server_of(Node cluster) {
        const auto* node = find(cluster, "server");
        auto server = text_of(node);
        if (server.ends_with('/')) server.pop_back();
        if (server.find("://") == std::string::npos) server.insert(0, "https://");
        if (!net::parse_url(server))
            fail(node == nullptr ? cluster : node,
                 "\"server\" must be a URL such as https://10.0.0.1:6443");
        return server;
    }

    [[nodiscard]] std::filesystem::path path_of(Node node) const {
        const auto path = text_of(node);
        return path.empty() ? "" : file_.parent_path() / path;
    }

    TextOrFile pem_of(Node map, const std::string& key) {
        const auto* node = find(map, key + "-data");
        auto data = text_of(node);
        if (data.empty()) return {.file = path_of(find(map, key))};
        std::erase_if(data, [](char c) { return c == ' ' || c == '\n' || c == '\r'; });
        const auto text = coord::from_base64(data);
        if (!text) fail(node, "\"" + key + "-data\" must be base64");
        return {.text = text.value_or("")};
    }

    std::filesystem::path file_;
    yaml_document_t document_{};
    std::string fault_;
    std::size_t steps_ = 0;
};

// NOLINTEND(*-union-access,*-reinterpret-cast)

coord::Parsed<Kubeconfig> find_kubeconfig(const Settings& config) {
    if (!config.uses_service_account) {
        // Somebody may have given the content instead, with its keys.
        constexpr std::size_t path_bytes_max = 255;
        std::error_code missing;
        const auto& path = config.kubeconfig;
        if ((path.size() > path_bytes_max || path.find_first_of("\n{") != std::string::npos) &&
            !std::filesystem::exists(path, missing))
            return {{}, "kubernetes.kubeconfig must be the path of a file"};
        const auto text = sources::read_whole(config.kubeconfig);
        if (!text.value) return {{}, text.error};
        return parse_kubeconfig(*text.value, config.kubeconfig);
    }
    // NOLINTBEGIN(concurrency-mt-unsafe): nothing sets a variable while the agent runs.
    const auto* const host = std::getenv("KUBERNETES_SERVICE_HOST");
    const auto* const port = std::getenv("KUBERNETES_SERVICE_PORT");
    // NOLINTEND(concurrency-mt-unsafe)
    if (host == nullptr || port == nullptr)
        return {{}, "service_account is for an agent in a pod: KUBERNETES_SERVICE_HOST is not set"};
    const bool is_v6 = std::string_view(host).find(':') != std::string_view::npos;
    const std::filesystem::path account = "/var/run/secrets/kubernetes.io/serviceaccount";
    return {Kubeconfig{.server = is_v6 ? fmt::format("https://[{}]:{}", host, port)
                                       : fmt::format("https://{}:{}", host, port),
                       .authority = {.file = account / "ca.crt"},
                       .token = {.file = account / "token"}},
            {}};
}

}  // namespace

coord::Parsed<Kubeconfig> parse_kubeconfig(std::string_view text,
                                           const std::filesystem::path& file) {
    const auto is_bracket = [](char c) { return c == '[' || c == '{'; };
    if (text.size() > kubeconfig_bytes_max ||
        std::ranges::count_if(text, is_bracket) > kubeconfig_brackets_max)
        return {{}, file.string() + ": it is too large for a kubeconfig"};
    return KubeconfigReader(text.empty() ? "" : text, file).read();
}

coord::Parsed<net::HttpRequest> read_api_access(const Settings& config) {
    auto found = find_kubeconfig(config);
    if (!found.value) return {{}, found.error};
    const auto& access = *found.value;
    // A secret may stand in the place of its path, so a message must not repeat the path.
    for (const auto& [key, file] : {std::pair("tokenFile", access.token.file),
                                    std::pair("client-key", access.key.file),
                                    std::pair("client-certificate", access.certificate.file)}) {
        if (file.empty() || config.uses_service_account) continue;
        std::error_code error;
        if (!std::filesystem::exists(std::filesystem::status(file, error)))
            return {
                {},
                fmt::format("{}: the file of \"{}\": {}", config.kubeconfig, key, error.message())};
    }
    const auto read = sources::read_credentials(
        {access.authority, access.certificate, access.key, access.token},
        config.uses_service_account ? "the pod's account" : config.kubeconfig);
    if (!read.value) return {{}, read.error};
    net::HttpRequest request;
    request.url = access.server;
    // Like kubectl, it sends no token in plain text.
    if (!read.value->token.empty() && fold_case(access.server).starts_with("https:"))
        request.header.emplace_back("Authorization", "Bearer " + read.value->token);
    request.tls = read.value->tls;
    request.tls_server_name = access.tls_server_name;
    request.tls_skip_verify = access.skips_verify;
    return {std::move(request), {}};
}

}  // namespace agent::kubernetes
