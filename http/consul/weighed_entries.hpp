#pragma once
// Finds the entries of a health list that depend on the other entries: those of silent hosts, and
// those whose weights follow a split or a warm-up.
//
// Fed by:  the lists of health/service and of prepared queries, when their sections are written.
// Thread:  any; a pure function.
// Holds:   a list of healthy instances leaves out a group with 0 %. Other lists give it the weight 0.

#include "http/server/list_writer.hpp"
#include "http/server/site_scope.hpp"

namespace http {

// Returns ListOrder::replaced.
decltype(ListOrder::replaced) weigh_entries(const ListSections& sections,
                                            const SiteScope& sites,
                                            bool wants_healthy,
                                            bool minds_split);

}  // namespace http
