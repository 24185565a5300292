#pragma once
// /v1/roster/files: sets of files, their versions, and how far each host is.
//
// Fed by:  Router.
// Thread:  http; the store is used on the agent thread.
// Holds:   only a server's agent answers: see jobs.hpp. A key becomes a file only for a caller who
//          may read the key and push the set.
// Fails:   501 where jobs are off; 400, 403, 404, 409 and 503 with the reason.

#include "modules/fleet/files/version_store.hpp"
#include "modules/fleet/routes/parts.hpp"

#include <map>
#include <string>

namespace http::fleet {

coord::Task<Response> get_file_sets(Api& api, const Request& request);
// With ?version=N, the files of that version.
coord::Task<Response> get_file_set(Api& api, const Request& request);
coord::Task<Response> put_file_set(Api& api, const Request& request);

struct PushBody {
    agent::files::PushRequest request;
    std::map<std::string, std::string> keys = {};  // by the names of the files that they fill
};
agent::Parsed<PushBody> decode_push(const std::string& set, std::string_view body);

}  // namespace http::fleet
