#include "agent/discovery/remote/exporter.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/remote_record.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::remote {
namespace {

constexpr std::size_t frame_bytes_aim = std::size_t{32} << 10U;  // A slow link still shows life.
constexpr std::size_t visits_max = 2000;
constexpr std::size_t entry_bytes = 32;  // of a frame, besides its texts

// Other programs may have written several znodes with one id. The first counts.
const catalog::InstanceView*
find_exported(const catalog::ServiceView* service, std::string_view node, std::string_view id) {
    const auto& instances = instances_of(service);
    if (const auto found = instances.with_id(node, id); !found.empty()) return &found.front();
    const auto key_at = [&](std::size_t place) {
        const auto& one = instances[place];
        return std::tuple(one.is_held(), one.record.node(), one.record.id());
    };
    const std::tuple held(true, node, id);
    std::size_t first = 0;
    for (auto end = instances.held().empty() ? 0 : instances.size(); first < end;) {
        const auto middle = first + (end - first) / 2;
        if (key_at(middle) < held)
            first = middle + 1;
        else
            end = middle;
    }
    return first < instances.size() && key_at(first) == held ? &instances[first] : nullptr;
}

}  // namespace

Exporter::Exporter(std::string site, sites::ExportTerms terms, const Views& services)
    : site_(std::move(site)), terms_(std::move(terms)) {
    for (const auto& service : services)
        if (exports(service->name)) services_.emplace(service->name, service);
}

bool Exporter::exports(const std::string& service) const {
    const auto covers_it = [&](const auto& pattern) { return catalog::covers(pattern, service); };
    return !catalog::is_same_name(service, servers_service) &&
           (terms_.services.empty() || std::ranges::any_of(terms_.services, covers_it));
}

PublicRecord Exporter::public_of(const catalog::InstanceView& instance) const {
    return make_public(instance, site_, terms_.wan);
}

// ---- what happens

void Exporter::publish(const catalog::Publication& publication, TimePoint now) {
    const auto digest = [this](const auto* one) { return digest_of(to_view(public_of(*one))); };
    for (const auto& service : publication.services) {
        const auto& name = service.either().name;
        if (!exports(name)) continue;
        if (service.after)
            services_[name] = service.after;
        else
            services_.erase(name);
        if (phase_ == Phase::awaiting_sums) continue;
        for (const auto& change : catalog::changed_instances(service)) {
            const auto& record = change.either().record;
            auto key = key_of(name, record.id(), record.node());
            if (changed_keys_.contains(key)) continue;
            const auto [before, after] = change;
            if (before != nullptr && after != nullptr && digest(before) == digest(after)) continue;
            changed_keys_.insert(std::move(key));
            changes_.push_back({now, name, std::string(record.id()), std::string(record.node())});
        }
    }
}

void Exporter::confirm(std::int64_t zxid, TimePoint now) {
    if (zxid <= to_confirm_) return;
    to_confirm_ = zxid;
    changes_.push_back({.since = now, .confirms = zxid});
}

bool Exporter::compare(std::vector<std::int64_t> sums) {
    if (phase_ != Phase::awaiting_sums) return false;
    their_sums_ = std::move(sums);
    own_sums_.resize(their_sums_.size());
    for (const auto& [name, service] : services_) compared_.push_back(service);
    // A site that has nothing gets everything.
    const bool has_nothing = std::ranges::count(their_sums_, 0) == std::ssize(their_sums_);
    if (has_nothing) std::ranges::fill(own_sums_, 1);
    phase_ = has_nothing ? Phase::listing : Phase::summing;
    return true;
}

void Exporter::stored(std::int64_t number) {
    for (; !sent_.empty() && sent_.front().number <= number; sent_.pop_front()) {
        sent_bytes_ -= sent_.front().bytes;
        confirmed_ = std::max(confirmed_, sent_.front().confirms);
    }
}

// ---- what is sent

bool Exporter::has_work() const {
    if (phase_ == Phase::awaiting_sums || sent_bytes_ >= window_bytes) return false;
    return phase_ != Phase::following || !changes_.empty();
}

void Exporter::fill(Frame& frame, TimePoint now) {
    if (!has_work()) return;
    if (phase_ == Phase::summing) return sum();
    Sent sent{.since = now};
    if (phase_ == Phase::listing)
        list(frame, sent);
    else
        follow(frame, sent);
    if (sent.bytes == 0) return;
    frame.number = sent.number = ++number_;
    sent_bytes_ += sent.bytes;
    sent_.push_back(sent);
}

// Goes on through `compared_` while `visit` returns true. Returns whether it has come to the end.
template <class Visit>
bool Exporter::walk(Visit visit) {
    for (std::size_t visits = 0; service_at_ < compared_.size() && visits < visits_max; ++visits) {
        const auto& service = *compared_[service_at_];
        if (instance_at_ == service.instances.size()) {
            ++service_at_;
            instance_at_ = 0;
            continue;
        }
        const auto& instance = service.instances[instance_at_++];
        const auto& record = instance.record;
        if (find_exported(&service, record.node(), record.id()) != &instance) continue;
        if (!visit(key_of(service.name, record.id(), record.node()), instance)) break;
    }
    if (service_at_ < compared_.size()) return false;
    service_at_ = 0;
    return true;
}

void Exporter::sum() {
    const bool is_done = walk([this](const std::string& key, const auto& instance) {
        add_to_sum(own_sums_[bucket_of(key, own_sums_.size())],
                   digest_of(to_view(public_of(instance))));
        return true;
    });
    if (is_done) phase_ = Phase::listing;
}

void Exporter::list(Frame& frame, Sent& sent) {
    const auto differs = [this](std::size_t bucket) {
        return own_sums_[bucket] != their_sums_[bucket];
    };
    const bool is_done = walk([&](const std::string& key, const auto& instance) {
        if (differs(bucket_of(key, own_sums_.size()))) sent.bytes += put(key, instance, frame);
        return sent.bytes < frame_bytes_aim;
    });
    if (!is_done) return;
    frame.complete.emplace();
    frame.exports.emplace(terms_.services.begin(), terms_.services.end());
    for (std::uint32_t bucket = 0; bucket < own_sums_.size(); ++bucket)
        if (differs(bucket)) frame.complete->push_back(bucket);
    sent.bytes += entry_bytes;
    phase_ = Phase::following;
    compared_ = {};
    own_sums_ = their_sums_ = {};
}

void Exporter::follow(Frame& frame, Sent& sent) {
    sent.since = changes_.front().since;
    for (; !changes_.empty() && sent.bytes < frame_bytes_aim; changes_.pop_front()) {
        const auto& change = changes_.front();
        if (change.confirms != 0) {
            sent.confirms = change.confirms;
            sent.bytes += entry_bytes;
            continue;
        }
        auto key = key_of(change.service, change.id, change.node);
        changed_keys_.erase(key);
        const auto service = services_.find(change.service);
        const auto* const instance = find_exported(
            service == services_.end() ? nullptr : service->second.get(), change.node, change.id);
        if (instance != nullptr) {
            sent.bytes += put(std::move(key), *instance, frame);
        } else {
            sent.bytes += entry_bytes + key.size();
            frame.remove.push_back(std::move(key));
        }
    }
}

// Returns its bytes. An instance that is too large is sent without content, so that it is reported.
std::size_t Exporter::put(std::string key, const catalog::InstanceView& instance, Frame& to) const {
    const auto record = public_of(instance);
    auto content = catalog::encode_remote(record.instance, record.node);
    if (content.size() > content_bytes_max) content.clear();
    const auto bytes = entry_bytes + key.size() + content.size();
    to.put.push_back({std::move(key), std::move(content)});
    return bytes;
}

std::chrono::milliseconds Exporter::lag(TimePoint now) const {
    auto oldest = now;
    if (!sent_.empty()) oldest = std::min(oldest, sent_.front().since);
    if (!changes_.empty()) oldest = std::min(oldest, changes_.front().since);
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - oldest);
}

}  // namespace agent::remote
