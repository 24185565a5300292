// The text of the web page's search, and the codings that a browser accepts.

#include "http/server/gzip.hpp"
#include "modules/page/search.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    const http::page::Search search(text);
    fuzz::expect(search.finds_name(text));
    fuzz::expect(search.finds_address(text));
    fuzz::expect(search.finds_endpoint(text, 80));
    http::Request request;
    request.header.emplace_back("Accept-Encoding", text);
    fuzz::expect(size >= 4 || !http::accepts_gzip(request));
    return 0;
}
