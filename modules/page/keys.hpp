#pragma once
// Shows the key-value store to the web page, a folder or a key at a time.
//
// Fed by:  KvView.
// Thread:  http.
// Holds:   keys are parameters, not parts of the path: browsers would resolve ".." there.
// Fails:   see listing.hpp.

#include "http/server/message.hpp"

namespace http::page {

// The folders and keys in `prefix`. A search finds keys at any depth below it. With `key`, only that
// one is listed, with the beginning of its value.
coord::Task<Response> get_keys(Api& api, const Request& request);

}  // namespace http::page
