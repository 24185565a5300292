#include "modules/xds/quota.hpp"

#include <fmt/format.h>

#include <string_view>

namespace agent::xds {

bool Lease::resize(std::size_t size) {
    const auto use = static_cast<std::size_t>(use_);
    auto& own = account_.own->at(use);
    auto& of_all = account_.of_all->at(use);
    const auto limit = user_limits.at(use);
    if (own - size_ + size > limit || of_all - size_ + size > users_at_their_limits * limit)
        return false;
    own = own - size_ + size;
    of_all = of_all - size_ + size;
    size_ = size;
    return true;
}

std::string Lease::describe() const {
    constexpr std::array<std::string_view, Amounts().size()> nouns{
        "connections",
        "streams",
        "names",
        "different names with a tag, a site or a port",
        "bytes of unfinished messages"};
    const auto use = static_cast<std::size_t>(use_);
    return fmt::format("Roster allows the xDS clients of a user {} {}, and those of all users {}",
                       user_limits.at(use),
                       nouns.at(use),
                       users_at_their_limits * user_limits.at(use));
}

Account Quota::find(const std::string& user) {
    if (!users_.contains(user)) {
        std::erase_if(users_, [](const auto& other) { return other.second.use_count() == 1; });
        users_[user] = std::make_shared<Amounts>();
    }
    return {users_[user], of_all_};
}

}  // namespace agent::xds
