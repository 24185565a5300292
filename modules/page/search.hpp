#pragma once
// Matches names and addresses against what somebody has typed, or pasted from a log.
//
// Fed by:  the parameter `q` of the page's lists.
// Thread:  any; a value.
// Holds:   case is ignored. The whole text may be any part of a name. A word of a longer text must
//          be the whole name, so that a line of a log finds only what it mentions.

#include "agent/discovery/catalog/any_case.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace http::page {

class Search {
public:
    static constexpr std::size_t bytes_max = 2000;  // the rest is ignored

    explicit Search(std::string_view text = {});

    [[nodiscard]] bool is_empty() const { return whole_.empty(); }
    // For tags and other common words, which a log mentions by chance.
    [[nodiscard]] bool is_part_of(std::string_view text) const;
    // "web" is also found by "web.service.roster.internal" and "web.service".
    [[nodiscard]] bool finds_name(std::string_view name) const;
    // An instance's address. If the text has it with a port, the port must be the same.
    [[nodiscard]] bool finds_endpoint(std::string_view address, std::uint16_t port) const;
    // A host's address, with any port.
    [[nodiscard]] bool finds_address(std::string_view address) const;

private:
    void add_word(std::string_view word);
    void add_labels(std::string_view name);

    using Words = std::set<std::string, agent::catalog::AnyCaseOrder>;
    std::string whole_;
    Words words_;
    Words with_port_;  // the addresses of words that have a port
};

// "10.0.0.1:80", "[::1]:80"; without a port, the address alone.
std::string format_endpoint(std::string_view address, std::uint16_t port);

}  // namespace http::page
