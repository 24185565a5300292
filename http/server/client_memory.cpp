#include "http/server/client_memory.hpp"

namespace http {

bool ClientMemory::has_room(const Account& account, std::size_t bytes, Text kind) const {
    if (bytes > bytes_max_ / 2) return !has_large_;
    const auto more = kind == Text::write_reply ? bytes_max_ / 4 : 0;
    return account.bytes + bytes + static_cast<std::size_t>(held_.value()) <= bytes_max_ + more;
}

ClientMemory::Hold
ClientMemory::hold(const std::string& name, const void* text, std::size_t bytes, Text kind) {
    static const auto nothing = std::make_shared<const bool>();
    if (bytes <= small_bytes) return nothing;
    const auto account = accounts_.try_emplace(name).first;
    auto& [held, texts] = account->second;
    if (const auto same = texts.find(text); same != texts.end()) return same->second.lock();
    if (!has_room(account->second, bytes, kind)) {
        if (texts.empty()) accounts_.erase(account);
        return nullptr;
    }
    if (bytes > bytes_max_ / 2) {
        has_large_ = true;
    } else {
        held += bytes;
        held_.add(static_cast<std::int64_t>(bytes));
    }
    Hold hold(text, [this, name, bytes](const void* freed) { free(name, freed, bytes); });
    texts.emplace(text, hold);
    return hold;
}

void ClientMemory::free(const std::string& name, const void* text, std::size_t bytes) {
    const auto account = accounts_.find(name);
    auto& [held, texts] = account->second;
    texts.erase(text);
    if (bytes > bytes_max_ / 2) {
        has_large_ = false;
    } else {
        held -= bytes;
        held_.add(-static_cast<std::int64_t>(bytes));
    }
    if (texts.empty()) accounts_.erase(account);
}

}  // namespace http
