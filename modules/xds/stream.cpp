#include "modules/xds/stream.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/field_json.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace agent::xds {
namespace {

constexpr std::size_t rejection_bytes_max = 200;

// Returns 0 for a nonce that this agent has not made.
Revision read_nonce(std::string_view text) {
    Revision number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number;
}

std::size_t weigh_names(const std::vector<std::string_view>& names) {
    constexpr std::size_t bytes_of_one = 100;
    std::size_t count = 0;
    for (const auto name : names) count += 1 + name.size() / bytes_of_one;
    return count;
}

}  // namespace

Stream::Stream(StreamContext& context, const Client& client, std::function<void()> wake)
    : context_(context),
      client_(client),
      wake_(std::move(wake)),
      on_list_changed_([this] { make_due(state(ResourceType::endpoints)); }),
      states_{State(client.account), State(client.account), State(client.account)},
      began_at_(context.now()) {
    context_.streams.insert(this);
    context_.counters.streams.add(1);
}

Stream::~Stream() {
    context_.streams.erase(this);
    context_.counters.streams.add(-1);
    context_.on_change();
}

// ---- requests

std::optional<GrpcStatus> Stream::receive(std::string_view message) {
    const auto request = parse_request(message);
    if (!request) return GrpcStatus{GrpcStatus::Code::invalid_argument, "The request is malformed"};
    if (!request->type) return std::nullopt;
    auto& of_type = state(*request->type);
    context_.on_change();
    take_answer(of_type, *request);
    return take_names(of_type, *request);
}

// A request that only changes the names also has the last nonce, but after a rejection not its version.
void Stream::take_answer(State& of_type, const DiscoveryRequest& request) {
    const auto number = read_nonce(request.nonce);
    if (number == 0 || number > of_type.sent || number <= of_type.accepted) return;
    if (!request.error && request.version != request.nonce) return;
    of_type.silent_since.reset();
    if (number < of_type.sent || of_type.is_due) of_type.silent_since = context_.now();
    if (request.error) {
        context_.counters.rejections.add();
        of_type.rejection =
            coord::printable(valid_utf8(request.error->substr(0, rejection_bytes_max)));
        of_type.resent = 0;
        return;
    }
    if (of_type.rejection && (of_type.resent == 0 || number < of_type.resent)) return;
    of_type.rejection.reset();
    of_type.accepted = number;
}

// An empty list asks for everything, but only until the client has named something.
std::optional<GrpcStatus> Stream::take_names(State& of_type, const DiscoveryRequest& request) {
    const auto& names = request.names;
    if (std::ranges::any_of(names, [](auto name) { return name.size() > name_bytes_max; }))
        return GrpcStatus{GrpcStatus::Code::invalid_argument, "A name exceeds 1,024 bytes"};
    if (!of_type.names.resize(weigh_names(names)))
        return GrpcStatus{GrpcStatus::Code::resource_exhausted, of_type.names.describe()};
    const bool is_first = !std::exchange(of_type.was_asked, true);
    const bool is_continued = is_first && !request.version.empty();
    if (is_continued) began_at_.reset();
    auto& resources = of_type.resources;
    const bool had_names = !resources.empty();
    std::erase_if(resources,
                  [&](const auto& one) { return !std::ranges::binary_search(names, one.first); });
    if (request.type == ResourceType::endpoints) {
        subscribe(request, is_continued);
        return std::nullopt;
    }
    const bool wants_all = std::ranges::binary_search(names, "*") ||
                           (names.empty() && !had_names && (is_first || of_type.wants_all));
    const bool had_all = std::exchange(of_type.wants_all, wants_all);
    if (names.size() > resources.size() || (wants_all && !had_all)) {
        for (const auto name : names) resources.try_emplace(std::string(name));
        make_due(of_type);
    }
    return std::nullopt;
}

void Stream::subscribe(const DiscoveryRequest& request, bool is_continued) {
    auto& resources = state(ResourceType::endpoints).resources;
    for (const auto name : request.names) {
        if (resources.contains(name)) continue;
        auto& resource = resources[std::string(name)];
        resource.target = parse_target(name, context_.domain);
        admit(resource);
        if (!is_continued) resource.asked_at = context_.lists.next_revision();
    }
}

void Stream::admit(Resource& resource) {
    resource.refusal = client_.admit(resource.target.service);
    if (resource.refusal.empty())
        resource.refusal = context_.lists.refuse(resource.target, client_.account);
    resource.sent = 0;
    if (resource.refusal.empty())
        resource.subscription.emplace(
            context_.lists, resource.target, client_.account, on_list_changed_);
    else
        resource.subscription.reset();
    if (!resource.subscription || resource.subscription->list().revision != 0) on_list_changed_();
}

// ---- changes

void Stream::on_rights_changed() {
    for (auto& [name, resource] : state(ResourceType::endpoints).resources)
        if (client_.may_read(resource.target.service) != resource.subscription.has_value())
            admit(resource);
    on_clusters_changed();
}

void Stream::on_clusters_changed() {
    if (wants_all_clusters()) make_due(state(ResourceType::clusters));
}

void Stream::make_due(State& of_type) {
    if (!of_type.silent_since) of_type.silent_since = context_.now();
    context_.on_change();
    if (!std::exchange(of_type.is_due, true)) wake_();
}

// ---- responses

std::optional<std::string> Stream::next_message() {
    for (const auto type :
         {ResourceType::clusters, ResourceType::endpoints, ResourceType::listeners}) {
        auto& of_type = state(type);
        if (!std::exchange(of_type.is_due, false)) continue;
        const auto number = context_.lists.next_revision();
        ResponseWriter response(type, number);
        if (type == ResourceType::clusters) {
            write_clusters(response);
        } else if (type == ResourceType::listeners) {
            for (const auto& [name, unused] : of_type.resources) response.add_listener(name);
        } else if (!write_endpoints(response, number)) {
            if (of_type.accepted == of_type.sent) of_type.silent_since.reset();
            continue;
        }
        if (of_type.rejection && of_type.resent == 0) of_type.resent = number;
        of_type.sent = number;
        context_.counters.responses.add();
        return response.finish();
    }
    return std::nullopt;
}

// Envoy uses a changed cluster only after it has got the cluster's endpoints again.
void Stream::write_clusters(ResponseWriter& response) {
    const auto& named = state(ResourceType::clusters).resources;
    for (const auto& [name, unused] : named)
        if (name != "*") response.add_grpc_cluster(name);
    if (!wants_all_clusters()) return;
    for (const auto& [service, has_http2] : context_.find_clusters())
        if (!named.contains(service) && client_.may_read(service))
            response.add_envoy_cluster(service, has_http2);
    auto& of_endpoints = state(ResourceType::endpoints);
    for (auto& [name, resource] : of_endpoints.resources) resource.sent = 0;
    of_endpoints.is_due = true;
}

// Returns whether it has written any.
bool Stream::write_endpoints(ResponseWriter& response, Revision number) {
    auto& of_type = state(ResourceType::endpoints);
    bool has_any = false;
    for (auto& [name, resource] : of_type.resources) {
        const auto* const list = resource.subscription ? &resource.subscription->list() : nullptr;
        const Revision revision = list != nullptr ? list->revision : 1;
        if (revision == 0 || (revision <= resource.sent && !of_type.rejection)) continue;
        if (list != nullptr)
            response.add_endpoints(name, list->encoded);
        else
            response.add_endpoints(name, encode_failure(resource.refusal));
        resource.sent = number;
        has_any = true;
        if (response.size() > response_bytes_max) break;  // The session ends the call.
    }
    return has_any;
}

std::optional<Time> Stream::silent_since() const {
    std::optional<Time> first;
    for (const auto& of_type : states_)
        if (of_type.silent_since && (!first || of_type.silent_since < first))
            first = of_type.silent_since;
    return first;
}

std::optional<std::string> Stream::rejection() const {
    for (const auto& of_type : states_)
        if (of_type.rejection) return of_type.rejection;
    return std::nullopt;
}

}  // namespace agent::xds
