// Tested by: tests/system/kv_export_test.py
#include "agent/cli/keys/key_copier.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/cli/reply.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

namespace agent::cli {
namespace {

namespace json = boost::json;

constexpr std::size_t batch_keys_max = 128;  // as many as a transaction may have
// The agent's limit for a value. It would not even read a request with a much larger one.
constexpr std::size_t batch_bytes_max = std::size_t{512} << 10U;

struct PresentKey {
    std::uint64_t index = 0;  // 0: there is no such key
    std::string value;        // in Base64
    json::value flags;
    bool is_locked = false;
};

std::vector<PresentKey> read_present_keys(const JsonReader& in) {
    return read_list(in, "Results", [](const JsonReader& result) {
        const auto key = result.inner("KV");
        const auto* flags = key.find("Flags");
        return PresentKey{static_cast<std::uint64_t>(key.number("ModifyIndex")),
                          key.text("Value"),
                          flags == nullptr ? json::value(0) : *flags,
                          key.has("Session")};
    });
}

std::pair<Imported, std::string>
judge_key(const ListedKey& entry, const PresentKey& present, bool overwrites) {
    if (present.index == 0) return {Imported::copied, ""};
    const bool has_value = present.value == coord::to_base64(entry.value);
    if (has_value && present.flags == json::value(entry.flags)) return {Imported::same, ""};
    if (present.is_locked) return {Imported::refused, "it differs, and is locked in Roster"};
    return {overwrites ? Imported::overwritten : Imported::different,
            has_value ? "Flags" : "Value"};
}

}  // namespace

void KeyCopier::add(ListedKey entry) {
    if (failure_) return;
    if (std::max(entry.key.size(), entry.value.size()) > batch_bytes_max)
        return report_.count(Imported::refused, entry.key, "it exceeds 512 KiB");
    const auto bytes = entry.key.size() + entry.value.size();
    if (batch_.size() == batch_keys_max || bytes_ + bytes > batch_bytes_max ||
        names_.contains(entry.key))
        flush();
    bytes_ += bytes;
    names_.insert(entry.key);
    batch_.push_back(std::move(entry));
}

std::optional<ApiFailure> KeyCopier::finish() {
    flush();
    return failure_;
}

void KeyCopier::flush() {
    copy(batch_);
    batch_.clear();
    names_.clear();
    bytes_ = 0;
}

// Halves the batch until the keys that the agent refuses are alone.
void KeyCopier::copy(std::span<const ListedKey> keys) {
    if (keys.empty() || failure_) return;
    auto failure = copy_at_once(keys);
    has_accepted_ = has_accepted_ || !failure;
    if (!failure) return;
    // An unknown token gets 403 too.
    const bool is_forbidden =
        failure->status == 403 && failure->error == net::ApiError::permission_denied;
    if (!is_forbidden && !is_about_item(*failure)) {
        failure_ = std::move(failure);
    } else if (keys.size() > 1) {
        copy(keys.first(keys.size() / 2));
        copy(keys.subspan(keys.size() / 2));
    } else {
        const auto why =
            failure->status == 409 ? "it changed in Roster meanwhile" : failure->message;
        report_.count(Imported::refused, keys.front().key, why);
        if (is_forbidden && !has_accepted_ && ++forbidden_ == batch_keys_max)
            failure_ = {exit_failed,
                        "stopped: you may write none of the first " + std::to_string(forbidden_) +
                            " keys"};
    }
}

std::optional<ApiFailure> KeyCopier::copy_at_once(std::span<const ListedKey> keys) {
    const auto& mode = report_.mode();
    json::array reads;
    for (const auto& entry : keys) {
        json::object operation{{"Verb", "get-or-empty"}, {"Key", entry.key}};
        reads.push_back(json::object{{"KV", std::move(operation)}});
    }
    const auto read = read_object(api_.put("/v1/txn", json::serialize(reads)), read_present_keys);
    if (const auto* failure = std::get_if<ApiFailure>(&read)) return *failure;
    const auto& present = std::get<std::vector<PresentKey>>(read);
    if (present.size() != keys.size()) return unexpected_reply("it lacks keys");

    std::vector<std::pair<Imported, std::string>> outcomes;
    json::array writes;
    for (std::size_t i = 0; i < keys.size(); ++i) {
        outcomes.push_back(judge_key(keys[i], present[i], mode.overwrites));
        if (mode.is_dry || outcomes.back().first > Imported::overwritten) continue;
        json::object operation{{"Verb", "cas"},
                               {"Key", keys[i].key},
                               {"Index", present[i].index},
                               {"Flags", keys[i].flags},
                               {"Value", coord::to_base64(keys[i].value)}};
        writes.push_back(json::object{{"KV", std::move(operation)}});
    }
    if (!writes.empty()) {
        const auto written = api_.put("/v1/txn", json::serialize(writes));
        if (const auto* failure = std::get_if<ApiFailure>(&written)) return *failure;
    }
    for (std::size_t i = 0; i < keys.size(); ++i)
        report_.count(outcomes[i].first, keys[i].key, outcomes[i].second);
    return std::nullopt;
}

}  // namespace agent::cli
