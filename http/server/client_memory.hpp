#pragma once
// Limits the memory that the requests and replies of all clients take together.
//
// Fed by:  Connection, before it reads a large request and before it sends a large reply.
// Read by: the metrics.
// Thread:  http. The metrics may be read from any thread.
// Holds:   an account never has more memory than is still free, so it cannot starve the others.
//          Text that several of its connections send counts once. One text at a time may exceed
//          half of the limit, and does not count. Replies to writes get a quarter more room,
//          because the write is already done.
// Fails:   hold() returns nothing if there is no room.

#include "coord/base/metrics.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

namespace http {

class ClientMemory {
public:
    // Texts up to this size are not counted: the limit on connections covers them.
    static constexpr std::size_t small_bytes = 4096;

    explicit ClientMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    // Frees the room when the last copy is destroyed.
    using Hold = std::shared_ptr<const void>;
    enum class Text : std::uint8_t { refusable, write_reply };
    // `text` identifies the memory, and must outlive the result.
    [[nodiscard]] Hold hold(const std::string& account,
                            const void* text,
                            std::size_t bytes,
                            Text kind = Text::refusable);

    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Account {
        std::size_t bytes = 0;
        std::unordered_map<const void*, std::weak_ptr<const void>> texts;
    };

    [[nodiscard]] bool has_room(const Account& account, std::size_t bytes, Text kind) const;
    void free(const std::string& account, const void* text, std::size_t bytes);

    std::size_t bytes_max_;
    std::unordered_map<std::string, Account> accounts_;  // only those that hold memory
    bool has_large_ = false;
    coord::MetricSet metrics_;
    coord::Gauge held_{
        metrics_, "roster_http_clients_bytes", "Memory of large requests and replies, in bytes."};
};

}  // namespace http
