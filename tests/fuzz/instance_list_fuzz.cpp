// The data of a service's own znode: any program may write there. The input is also tried as
// one address that a person has written.

#include "agent/base/net/written_host.hpp"
#include "agent/discovery/catalog/instance_list.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <cstdint>
#include <string>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    if (const auto written = agent::net::read_host(text); written.fault.empty())
        fuzz::expect(agent::net::read_host(written.host).host == written.host);

    const auto list = agent::catalog::parse_instance_list(text);
    if (!list) return 0;
    fuzz::expect(!list->places.empty());
    fuzz::expect(list->places.size() <= agent::catalog::listed_places_max);
    fuzz::expect((list->faults > 0) == !list->fault.empty());

    // Written again, the list is the same.
    std::string again;
    for (const auto& place : list->places)
        again += (place.port == 0 ? place.host : format(place)) + ",";
    const auto second = agent::catalog::parse_instance_list(again);
    fuzz::expect(second && second->faults == 0 && second->places == list->places);
    return 0;
}
