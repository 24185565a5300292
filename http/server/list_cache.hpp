#pragma once
// Keeps the JSON of the instances that clients ask for, and the lists that were made of it.
//
// Fed by:  health/service and catalog/service, with the current view of a service.
// Read by: the same handlers.
// Thread:  http.
// Holds:   an instance is written once for each change and form, at its first request. A list lasts
//          until its service changes. Nothing is made for a service that nobody asks for. Beyond
//          `bytes_max`, the service that was not asked for longest is forgotten.

#include "agent/discovery/catalog/views.hpp"

#include <boost/json/fwd.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace http {

enum class ListForm : std::uint8_t { health, catalog };
boost::json::object encode_instance(const agent::catalog::InstanceView& instance, ListForm form);

class ListCache {
public:
    using View = std::shared_ptr<const agent::catalog::ServiceView>;
    using Instances = std::vector<const agent::catalog::InstanceView*>;
    using TimePoint = std::chrono::steady_clock::time_point;
    struct List {
        std::string body;
        std::uint64_t hash = 0;  // of the body
    };

    static constexpr std::size_t lists_max = 32;         // of one service
    static constexpr std::chrono::minutes kept_for{12};  // longer than a blocking query waits

    explicit ListCache(std::size_t bytes_max = std::size_t{64} << 20U) : bytes_max_(bytes_max) {}

    // Returns the list that make() has kept under this name for this very view; otherwise null.
    std::shared_ptr<const List> find(const View& view, const std::string& name);
    // `instances` are those of `view`. A list with an empty name is not kept.
    std::shared_ptr<const List>
    make(const View& view, ListForm form, const Instances& instances, const std::string& name);
    // Call it now and then. Forgets the services that nobody has asked for during `kept_for`.
    void forget_idle(TimePoint now);

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // How many instances have been written as JSON so far.
    [[nodiscard]] std::uint64_t written() const { return written_; }

private:
    using Texts = std::array<std::string, 2>;  // by form; empty: nobody has asked for it
    struct Service {
        View view;
        std::vector<Texts> texts;  // as the instances of `view`
        std::unordered_map<std::string, std::shared_ptr<const List>> lists;
        std::size_t bytes = 0;
        TimePoint asked_at;
    };

    Service& use(const View& view);
    void recount(Service& service);
    void forget_oldest();

    const std::size_t bytes_max_;
    std::list<Service> services_;  // the last asked comes first
    std::unordered_map<std::string, std::list<Service>::iterator> by_name_;
    std::size_t bytes_ = 0;
    std::uint64_t written_ = 0;
    TimePoint now_;
};

}  // namespace http
