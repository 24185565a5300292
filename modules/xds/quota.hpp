#pragma once
// Limits what the clients of one user, and those of all users together, can take of the agent.
//
// Thread:  http.
// Holds:   a lease gives back what it has when it is destroyed. It may outlive its Quota.
// Fails:   resize() returns false and changes nothing; describe() has the refusal.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace agent::xds {

enum class Use : std::uint8_t {
    connections,
    streams,
    names,     // of resources that streams subscribe to; a long one counts as several
    variants,  // lists for a tag, a site or a port; only the first subscriber pays
    bytes,     // of large messages that are not yet received or sent as a whole
};
using Amounts = std::array<std::size_t, 5>;  // by Use

inline constexpr Amounts user_limits{4096, 4096, 100'000, 256, std::size_t{64} << 20U};
inline constexpr std::size_t users_at_their_limits = 4;  // All users together get that much.

// The amounts that the clients of one user have taken.
struct Account {
    std::shared_ptr<Amounts> own = std::make_shared<Amounts>();
    std::shared_ptr<Amounts> of_all = std::make_shared<Amounts>();
};

class Lease {
public:
    Lease(Account account, Use use) : account_(std::move(account)), use_(use) {}
    ~Lease() { static_cast<void>(resize(0)); }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    [[nodiscard]] bool resize(std::size_t size);
    [[nodiscard]] std::string describe() const;  // after resize() has failed

private:
    Account account_;
    Use use_;
    std::size_t size_ = 0;
};

class Quota {
public:
    Account find(const std::string& user);

private:
    std::map<std::string, std::shared_ptr<Amounts>> users_;
    std::shared_ptr<Amounts> of_all_ = std::make_shared<Amounts>();
};

}  // namespace agent::xds
