#pragma once
// The encoded names of the children of a few large znodes. Thousands of agents that start together
// all list the same znode.
//
// Fed by:  Reads.
// Thread:  coord, between transactions.
// Holds:   a listing is used only as long as no child has come or gone. At most four are kept.

#include "coord/tree/znode_store.hpp"

#include <deque>
#include <string>

namespace coord {

class ListingCache {
public:
    // Appends the number of the children and their names, in jute.
    void append(std::string& bytes, const ZnodeStore& znodes, NodeId id);

private:
    struct Listing {
        NodeId id{};
        Zxid pzxid{};
        std::string bytes;
    };

    std::deque<Listing> listings_;  // the oldest first
};

}  // namespace coord
