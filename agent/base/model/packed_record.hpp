#pragma once
// Stores an InstanceRecord in one small immutable block of memory: the catalog may have a million
// records.
//
// Fed by:  Catalog, with the content of znodes.
// Read by: InstanceView and its readers.
// Thread:  any; a value. Copies share the memory.
// Holds:   unpack() returns the packed record. Returned string views are valid as long as any copy.
//          Numbers and texts need no allocation; lists and maps are built on each call.

#include "agent/base/model/service.hpp"

#include <boost/smart_ptr/intrusive_ptr.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent {

// The format of octets(). Raise it when a packed field changes its type or its place. Agents then
// ignore records that were saved in another format.
inline constexpr int packed_format = 2;

class PackedRecord {
public:
    explicit PackedRecord(const InstanceRecord& record);  // for a znode with the usual name
    PackedRecord(const InstanceRecord& record, std::string_view znode);

    // Reads saved octets(), which may have been damaged since. Returns nothing if they are not
    // valid.
    static std::optional<PackedRecord> parse(std::string_view octets);

    [[nodiscard]] InstanceRecord unpack() const;
    [[nodiscard]] std::string_view octets() const;

    [[nodiscard]] std::string_view id() const;
    [[nodiscard]] std::string_view node() const;
    [[nodiscard]] std::string_view znode() const;  // the znode's name, unique within the service
    [[nodiscard]] std::string_view service() const;
    [[nodiscard]] std::string_view address() const;  // its own
    [[nodiscard]] std::string_view zone() const;     // its own
    [[nodiscard]] std::string_view node_address() const;
    [[nodiscard]] std::string_view datacenter() const;
    [[nodiscard]] std::uint16_t port() const;
    [[nodiscard]] Weights weights() const;
    [[nodiscard]] Health health() const;  // without the node's
    [[nodiscard]] bool external() const;
    [[nodiscard]] std::int64_t registered_ms() const;
    [[nodiscard]] std::optional<std::uint16_t> expect() const;
    [[nodiscard]] bool ephemeral() const;
    [[nodiscard]] std::string_view registered_by() const;
    [[nodiscard]] std::chrono::milliseconds warm_up() const;
    [[nodiscard]] std::optional<std::uint16_t> warm_up_percent() const;

    [[nodiscard]] std::vector<std::string_view> tags() const;
    [[nodiscard]] std::map<std::string, std::string> meta() const;
    [[nodiscard]] std::map<std::string, TaggedAddress> tagged_addresses() const;
    [[nodiscard]] std::vector<NamedPort> ports() const;
    [[nodiscard]] std::optional<DnsOrigin> dns() const;
    [[nodiscard]] std::optional<SplitGroup> group() const;
    [[nodiscard]] std::optional<Drain> drain() const;
    [[nodiscard]] std::vector<Check> checks() const;

    // Whether both share their memory. If so, they are equal.
    [[nodiscard]] bool is_same(const PackedRecord& other) const { return shared_ == other.shared_; }

private:
    explicit PackedRecord(std::string_view packed);
    template <auto member, class T>
    [[nodiscard]] T get() const;

    // The octets follow it in memory. A shared_ptr would take 36 octets more.
    struct Shared {
        std::atomic<std::uint32_t> users{0};

        [[nodiscard]] const char* octets() const { return reinterpret_cast<const char*>(this + 1); }
        friend void intrusive_ptr_add_ref(Shared* shared) { ++shared->users; }
        friend void intrusive_ptr_release(Shared* shared) {
            if (--shared->users == 0) ::operator delete(shared);
        }
    };

    boost::intrusive_ptr<Shared> shared_;
};

}  // namespace agent
