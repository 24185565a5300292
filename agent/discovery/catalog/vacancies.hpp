#pragma once
// Remembers for a while that instances have left a zone. Without that, the last instance of a zone
// would be all of it, and would get all its clients.
//
// Fed by:  CatalogTree, with each new view of a service.
// Read by: select(), through ServiceView::vacancies.
// Thread:  any; a pure function.
// Holds:   a new instance in the zone fills a vacancy. A restart of the agent forgets them all.

#include "agent/discovery/catalog/views.hpp"

#include <chrono>
#include <vector>

namespace agent::catalog {

inline constexpr std::chrono::minutes vacancy_lasts{10};

// Returns the vacancies of the service once it has these instances. `before` may be null.
std::vector<Vacancy> find_vacancies(const ServiceView* before,
                                    const Instances& instances,
                                    std::chrono::steady_clock::time_point now);

}  // namespace agent::catalog
