#pragma once
// The part of an instance that other sites may know.
//
// Fed by:  Exporter, with this site's instances; Receiver, which does not trust the sender to have
//          left the rest out.
// Thread:  any; values and pure functions.
// Holds:   a check has only its id, name, kind and status. Units, keys of DNS UPDATE, authors of
//          drains and problems of hosts stay at home.

#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <cstdint>
#include <string>

namespace agent::remote {

struct PublicRecord {
    InstanceRecord instance;
    NodeRecord node;
};

PublicRecord make_public(InstanceRecord instance, const NodeRecord& node, const std::string& site);
// `wan`: with its tagged address `wan`, or that of its node, as its only one. Without either, it has
// no address.
PublicRecord make_public(const catalog::InstanceView& instance, const std::string& site, bool wan);

// As the receiving site's catalog has it.
catalog::InstanceView to_view(const PublicRecord& record);
// Equal for equal instances. If releases differ in it, a link only sends more than it has to.
std::uint64_t digest_of(const catalog::InstanceView& remote);
// The same in two steps, for many instances on one node. `node` may be null.
std::uint64_t digest_of(const catalog::NodeView* node);
std::uint64_t digest_of(const PackedRecord& record, std::uint64_t of_node);

}  // namespace agent::remote
