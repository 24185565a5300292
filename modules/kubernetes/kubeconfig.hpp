#pragma once
// Finds the API server and the credentials for it, in a kubeconfig or in the files of a pod.
//
// Fed by:  PodServices, before each request: tokens and certificates are replaced while they run.
// Thread:  any. read_api_access() reads files.
// Fails:   an error message with the file, and the line if it has one. It quotes no value.
// Source:  Kubernetes' "kubeconfig (v1)" and "Accessing the Kubernetes API from a Pod".

#include "agent/base/net/http_client.hpp"
#include "agent/discovery/sources/api_credentials.hpp"
#include "coord/base/parsed.hpp"
#include "modules/kubernetes/settings.hpp"

#include <filesystem>
#include <string>
#include <string_view>

namespace agent::kubernetes {

using sources::TextOrFile;

struct Kubeconfig {
    std::string server = {};  // a URL, without a slash at its end
    std::string tls_server_name = {};
    bool skips_verify = false;
    TextOrFile authority = {};
    TextOrFile certificate = {};
    TextOrFile key = {};
    TextOrFile token = {};
};

// Reads the current context. `file` is for messages and relative paths.
coord::Parsed<Kubeconfig> parse_kubeconfig(std::string_view text,
                                           const std::filesystem::path& file);

// Returns a request with the server's URL and the credentials.
coord::Parsed<net::HttpRequest> read_api_access(const Settings& config);

}  // namespace agent::kubernetes
