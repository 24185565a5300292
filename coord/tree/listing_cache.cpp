#include "coord/tree/listing_cache.hpp"

#include "coord/proto/jute.hpp"

#include <algorithm>

namespace coord {
namespace {

constexpr std::int32_t kept_children_min = 1000;
constexpr std::size_t kept_listings_max = 4;

}  // namespace

void ListingCache::append(std::string& bytes, const ZnodeStore& znodes, NodeId id) {
    const auto branch = znodes.branch(id);
    const auto is_of_znode = [id](const Listing& listing) { return listing.id == id; };
    const auto kept = std::find_if(listings_.begin(), listings_.end(), is_of_znode);
    if (kept != listings_.end()) {
        // A new znode with the same id has a later pzxid, too.
        if (kept->pzxid == branch.pzxid) return static_cast<void>(bytes.append(kept->bytes));
        listings_.erase(kept);
    }
    const auto begin = bytes.size();
    Encoder out(bytes);
    out.int32(branch.num_children);
    znodes.each_child(id, [&](const Znode& child) { out.ustring(child.name()); });
    if (branch.num_children < kept_children_min) return;
    if (listings_.size() == kept_listings_max) listings_.pop_front();
    listings_.push_back({id, branch.pzxid, bytes.substr(begin)});
}

}  // namespace coord
