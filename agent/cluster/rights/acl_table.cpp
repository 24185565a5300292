#include "agent/cluster/rights/acl_table.hpp"

#include "agent/cluster/rights/built_in.hpp"
#include "agent/cluster/rights/policy.hpp"

#include <boost/json.hpp>

#include <array>
#include <openssl/sha.h>
#include <utility>

namespace agent::rights {
namespace {

namespace json = boost::json;

constexpr std::string_view hexadecimal = "0123456789abcdef";

constexpr std::pair<const char*, AclTable::Items AclTable::*> item_lists[] = {
    {"tokens", &AclTable::tokens}, {"policies", &AclTable::policies}, {"roles", &AclTable::roles}};

}  // namespace

std::string_view text_in(const json::object& object, std::string_view key) {
    const auto* value = object.if_contains(json::string_view(key.data(), key.size()));
    const auto* text = value == nullptr ? nullptr : value->if_string();
    return text == nullptr ? std::string_view() : std::string_view(text->data(), text->size());
}

std::string hash_secret(std::string_view secret) {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
    ::SHA256(reinterpret_cast<const unsigned char*>(secret.data()), secret.size(), digest.data());
    std::string out;
    for (const auto octet : digest) {
        out += hexadecimal[octet >> 4U];
        out += hexadecimal[octet & 15U];
    }
    return out;
}

std::string encode(const AclTable& table) {
    json::object out;
    for (const auto& [name, items] : item_lists) {
        auto& list = out[name].emplace_object();
        for (const auto& [id, item] : table.*items) list.emplace(id, item);
    }
    return json::serialize(out);
}

AclTable decode_acl(std::string_view text, std::string datacenter) {
    AclTable table;
    table.datacenter = std::move(datacenter);
    boost::system::error_code malformed;
    const auto value = json::parse(text, malformed);
    const auto* lists = malformed ? nullptr : value.if_object();
    for (const auto& [name, items] : item_lists) {
        const auto* list = lists == nullptr ? nullptr : lists->if_contains(name);
        const auto* known = list == nullptr ? nullptr : list->if_object();
        if (known == nullptr) continue;
        for (const auto& [id, item] : *known)
            if (const auto* object = item.if_object()) (table.*items).emplace(id, *object);
    }
    table.compile();
    return table;
}

AclTable::Items built_in_policies() {
    json::object management{
        {"ID", json::string(management_policy.data(), management_policy.size())},
        {"Name", "global-management"},
        {"Description", "May do everything"},
        {"Rules", "acl = \"write\"\noperator = \"write\""}};
    std::string rules = "acl = \"read\"\noperator = \"read\"\n";
    for (const auto name : resource_names)
        if (name != "acl" && name != "operator")
            rules.append(name).append("_prefix \"\" { policy = \"read\" }\n");
    json::object read_only{{"ID", read_only_policy},
                           {"Name", read_only_policy_name},
                           {"Description", "May read everything"},
                           {"Rules", rules}};
    AclTable::Items all;
    all.emplace(management_policy, std::move(management));
    all.emplace(read_only_policy, std::move(read_only));
    return all;
}

const AclToken* AclTable::find(std::string_view secret, std::int64_t now_ms) const {
    const auto found = by_secret_hash.find(hash_secret(secret));
    if (found == by_secret_hash.end()) return nullptr;
    const auto& token = found->second;
    return token.expires_ms != 0 && token.expires_ms <= now_ms ? nullptr : &token;
}

}  // namespace agent::rights
