#include "agent/cli/programs/kept_key.hpp"

#include "agent/base/net/duration.hpp"
#include "agent/cli/reply.hpp"
#include "agent/cli/stored_keys.hpp"

#include <utility>

namespace agent::cli {

std::string encode_key_session(const std::string& name, std::chrono::milliseconds lifetime) {
    // A session ends after twice its TTL.
    return boost::json::serialize(boost::json::object{{"Name", name},
                                                      {"TTL", net::format_duration(lifetime / 2)},
                                                      {"Behavior", "delete"},
                                                      {"LockDelay", 0},
                                                      {"Checks", boost::json::array()}});
}

std::variant<std::string, ApiFailure> read_session_id(const ApiResult& result) {
    return read_object(result, [](const JsonReader& session) {
        require(session, "ID");
        return session.text("ID");
    });
}

KeptKey::KeptKey(boost::asio::io_context& io,
                 const Console& console,
                 const std::string& http_addr,
                 KeyToKeep key)
    : KeptEntry(io, console, {"run", http_addr, "key " + key.key, std::chrono::seconds(5)}),
      key_(std::move(key)) {}

coord::Task<KeptEntry::Failure> KeptKey::find_other() {
    const auto found = co_await get(path_of_key(key_.key));
    const auto* reply = std::get_if<net::HttpReply>(&found);
    const auto keys = reply == nullptr ? std::nullopt : parse_keys(reply->body);
    if (!keys || !keys->contains(key_.key) || !keys->at(key_.key).session.empty())
        co_return std::nullopt;
    co_return ApiFailure{exit_failed,
                         key_.key + " exists already, and would be deleted after the program: use "
                                    "another key, or delete it first"};
}

coord::Task<KeptEntry::Failure> KeptKey::create() {
    if (session_.empty()) {
        const auto made = read_session_id(
            co_await put("/v1/session/create", encode_key_session(key_.keeper, key_lifetime_min)));
        if (const auto* failure = std::get_if<ApiFailure>(&made)) co_return *failure;
        session_ = std::get<std::string>(made);
    }
    const auto locked = co_await put(path_of_key(key_.key) + "?acquire=" + session_, key_.value);
    if (const auto* failure = std::get_if<ApiFailure>(&locked)) {
        if (failure->status == 500) session_.clear();  // It may have ended.
        co_return *failure;
    }
    is_ours_ = std::get<net::HttpReply>(locked).body != "false";
    if (is_ours_) co_return std::nullopt;
    co_return ApiFailure{
        exit_failed, "another program has locked " + key_.key + ": see 'roster locks'", 409};
}

coord::Task<KeptEntry::Failure> KeptKey::renew() {
    if (!is_ours_) co_return ApiFailure{exit_not_found, "the key is not locked"};
    auto failure = failure_in(co_await put("/v1/session/renew/" + session_));
    if (failure && failure->code == exit_not_found) {  // The session has ended.
        session_.clear();
        is_ours_ = false;
    }
    co_return failure;
}

coord::Task<void> KeptKey::remove() {
    const auto session = std::exchange(session_, {});
    if (!session.empty()) co_await put("/v1/session/destroy/" + session);
}

}  // namespace agent::cli
