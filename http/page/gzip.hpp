#pragma once
// Compresses responses for browsers.
//
// Read by: site, for the page's files; pulse, for the journal.
// Thread:  any; pure functions.
// Source:  RFC 1952; RFC 9110 §12.5.3.

#include "http/server/message.hpp"

#include <string>
#include <string_view>

namespace http::page {

std::string gzip(std::string_view bytes);
// Whether Accept-Encoding names gzip, and does not refuse it with q=0.
bool accepts_gzip(const Request& request);

}  // namespace http::page
