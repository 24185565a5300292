// Tested by: tests/system/changing_tags_test.py
#include "agent/discovery/registry/tag_override.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/json_writer.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace agent::registry {
namespace {

constexpr const char* tags_root = "/roster/tags";
constexpr std::chrono::seconds tags_patience{4};
constexpr std::chrono::milliseconds look_for_tags_every{10};

struct TagRequest {
    std::string node;
    std::string id;
    std::vector<std::string> tags;
};

}  // namespace

coord::Task<Verdict> ask_for_tags(coord::Client& client, InstanceRecord instance) {
    JsonWriter request;
    request.put("node", instance.node);
    request.put("id", instance.service.id);
    request.put("tags", instance.service.tags);
    const auto data = request.finish();
    if (data.size() > service_bytes_max)
        co_return Rejection{Rejection::Kind::invalid, "the tags are larger than 64 KiB"};
    co_await client.ensure_path(tags_root);
    const auto prefix = fmt::format("{}/request-", tags_root);
    const auto made = co_await client.create(prefix, data, coord::CreateMode::ephemeral_sequential);
    if (!made)
        co_return Rejection{Rejection::Kind::unavailable,
                            "the coordination core refused the write: " + made.error().message()};
    const auto end = std::chrono::steady_clock::now() + tags_patience;
    bool is_done = false;
    for (boost::asio::steady_timer pause(client.io());
         !is_done && std::chrono::steady_clock::now() < end;) {
        pause.expires_after(look_for_tags_every);
        co_await pause.async_wait(coord::use_tuple);
        const auto answer = co_await client.get_data(made->path);
        is_done = answer && answer->data.empty();
    }
    co_await client.remove(made->path);
    if (is_done) co_return Verdict();
    co_return Rejection{Rejection::Kind::unavailable,
                        "the agent of " + instance.node +
                            " has not confirmed the tags: it is away, cannot store them, or is "
                            "older than 0.4.0"};
}

void TagOverrides::start() {
    for (const auto& [id, service] : registrar_.services()) watch_if_allowed(service);
}

void TagOverrides::stop() {
    is_stopped_ = true;
    if (requests_) requests_->stop();
}

void TagOverrides::publish(const catalog::Publication& publication) {
    const auto& here = registrar_.node().name;
    for (const auto& service : publication.services) {
        if (requests_ || !service.after || service.after->instances.on_node(here).empty()) continue;
        for (const auto& change : catalog::changed_instances(service)) {
            const auto& record = change.either().record;
            if (record.node() != here) continue;
            if (const auto local = registrar_.services().get(std::string(record.id())))
                watch_if_allowed(*local);
        }
    }
}

void TagOverrides::watch_if_allowed(const LocalService& service) {
    if (requests_ || is_stopped_ || !service.definition.enable_tag_override) return;
    const auto put = [this](const auto& znode) { coord::spawn(client_.io(), "tags", take(znode)); };
    requests_.emplace(
        client_, tags_root, 1, coord::TreeCacheCallbacks{put, [](auto, auto) {}, [](auto) {}});
    requests_->start();
}

coord::Task<void> TagOverrides::take(coord::CachedZnode request) {
    if (is_stopped_ || request.data.size() > service_bytes_max) co_return;
    const auto read = decode_json<TagRequest>(request.data, [](const JsonReader& in) {
        return TagRequest{in.text("node"), in.text("id"), in.get<std::vector<std::string>>("tags")};
    });
    if (!read.value || read.value->node != registrar_.node().name) co_return;
    const auto refused = co_await registrar_.override_tags(read.value->id, read.value->tags);
    if (!refused) co_await client_.set_data(request.path, "");
}

}  // namespace agent::registry
