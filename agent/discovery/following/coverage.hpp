#pragma once
// Tells the threads that answer clients whether the agent follows a name, and notes their demand.
//
// Fed by:  Following, with the catalog's publications.
// Read by: dns and http, for every question.
// Thread:  any, but only the agent thread changes the lists. They are replaced as a whole.
// Holds:   a name counts as followed only while DNS has its answers: it is added after them, and
//          removed before them. Names may share their mark of demand, so one may stay too long.

#include "agent/discovery/catalog/name_list.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/latest.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace agent::following {

enum class Presence : std::uint8_t {
    followed,
    elsewhere,  // it exists, or may: a server knows
    missing,
};

class Coverage {
public:
    struct Lists {
        using List = std::shared_ptr<const catalog::NameList>;

        List directory = std::make_shared<const catalog::NameList>();  // all services
        List remote = directory;    // all services of other sites
        List services = directory;  // that are followed
        List nodes = directory;

        // Whether any site has the service.
        [[nodiscard]] bool knows(std::string_view service) const {
            return directory->contains_any_case(service) || remote->contains_any_case(service);
        }
    };

    // Both ignore case, and mark a followed name as in demand.
    [[nodiscard]] Presence find_service(std::string_view name) const;
    [[nodiscard]] Presence find_node(std::string_view name) const;

    [[nodiscard]] std::shared_ptr<const Lists> lists() const { return lists_.load(); }
    void remove_gone(const catalog::Publication& publication);  // before DNS gets it
    void add_new(const catalog::Publication& publication);      // afterwards

    [[nodiscard]] bool is_in_demand(std::string_view name) const { return mark_of(name); }
    void forget_demand();

private:
    static constexpr std::size_t marks = std::size_t{1} << 16U;

    [[nodiscard]] std::atomic<bool>& mark_of(std::string_view name) const;
    Presence mark(std::string_view name) const;
    void change(const catalog::Publication& publication, bool adds);

    coord::Latest<Lists> lists_{Lists{}};
    mutable std::array<std::atomic<bool>, marks> demand_{};
};

}  // namespace agent::following
