#pragma once
// The common parts of the page's lists: parameters, order, and a walk over the catalog.
//
// Fed by:  the parameters `q` (a search), `trouble` (leave out what is well), `offset` and `from`.
// Read by: services, instances, hosts, keys.
// Thread:  http.
// Holds:   a reply has at most rows_max rows, however large the catalog is. A walk lets other
//          requests run after every few thousand instances.
// Fails:   400 for a malformed parameter; 500 before the catalog is read; 404 if the page is off.

#include "http/server/gate.hpp"
#include "http/server/message.hpp"
#include "modules/page/common.hpp"
#include "modules/page/search.hpp"

#include <boost/json/object.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

namespace http::page {

inline constexpr std::size_t rows_max = 200;
inline constexpr std::size_t offset_max = 2'000'000;
inline constexpr std::size_t text_bytes_max = 512;  // of a tag, a reason or a value in a row

struct Listing {
    Search search;
    bool only_trouble = false;
    std::size_t offset = 0;
    std::int64_t from_ms = 0;  // where the time axis begins
};

std::optional<Response> refuse_if_off(const Api& api);
std::variant<Listing, Response> parse_listing(const Api& api, const Request& request);

// Orders rows by rank, lowest first, and otherwise as they were added. Keeps only the rows that
// the page or an earlier one can have.
template <class Row>
class Ranked {
public:
    explicit Ranked(std::size_t offset) : offset_(offset) {}

    void add(std::size_t rank, Row row) {
        ++total_;
        auto& rows = by_rank_.at(rank);
        if (rows.size() < offset_ + rows_max) rows.push_back(std::move(row));
    }
    // {"Total", "Rows"}
    template <class Encode>
    [[nodiscard]] boost::json::object encode(Encode encode_row) const {
        boost::json::array page;
        std::size_t place = 0;
        for (const auto& rows : by_rank_) {
            for (const auto& row : rows)
                if (place++ >= offset_ && page.size() < rows_max) page.push_back(encode_row(row));
        }
        return {{"Total", total_}, {"Rows", std::move(page)}};
    }

private:
    std::size_t offset_;
    std::size_t total_ = 0;
    std::array<std::vector<Row>, state_names.size()> by_rank_;
};

using Views = std::vector<std::shared_ptr<const agent::catalog::ServiceView>>;
// Returns the services that the caller may see, without the one that stands for the core.
Views visible_services(const Api& api, const Principal& who);

// Visits the instances that the caller may see.
using Visit = std::function<void(const agent::catalog::InstanceView&)>;
coord::Task<void> walk(const Views& services, const Principal& who, const Visit& visit);

// Adds "MayDrain" to each row of a list of hosts or instances.
coord::Task<Response> reply_with_drains(Api& api, const Request& request, boost::json::object list);
// The same for an agent that follows only a part: a server builds the list.
coord::Task<Response> pass_with_drains(Api& api, const Request& request);

boost::json::string short_text(std::string_view from);  // cut at text_bytes_max
boost::json::object encode_counts(const Counts& counts);
// {"Counts", "Steady", "Common": {"Ill", "Healthy", "Traits"}}
boost::json::object encode_census(const Census& census, Census::Compared compared);

}  // namespace http::page
