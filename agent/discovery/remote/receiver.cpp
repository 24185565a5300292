#include "agent/discovery/remote/receiver.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/remote/exporter.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/fallible.hpp"

#include <algorithm>
#include <utility>

namespace agent::remote {
namespace {

constexpr std::size_t instances_per_bucket = 4;
constexpr std::size_t batch_bytes_aim = std::size_t{256} << 10U;
constexpr std::size_t reasons_max = 100;
constexpr std::size_t reason_bytes_max = 120;  // of the key, and of the cause
// An honest site stays within its window. Its instances may grow a little on their way.
constexpr std::size_t queued_bytes_max = 4 * window_bytes;
constexpr std::size_t queued_frames_max = window_bytes / 16;

// Returns it as the set of own hosts has it; empty for a hostname.
std::string plain_ip(std::string_view text) {
    boost::system::error_code other;
    const auto address = boost::asio::ip::make_address(std::string(text), other);
    return other ? std::string() : net::plain_address(address);
}

net::HostPort place_of(const catalog::InstanceView& instance) {
    return {std::string(instance.address()), instance.record.port()};
}

std::string service_in(const std::string& key) {
    return read_component(key.substr(0, key.find('/'))).value_or("");
}

// Whether clients would stay on their own host or link.
bool is_only_local(std::string_view text) {
    const auto ip = plain_ip(text);
    if (ip.empty()) {
        const auto name = "." + fold_case(text);
        return name.ends_with(".localhost") || name.ends_with(".localhost.");
    }
    const auto address = boost::asio::ip::make_address(ip);
    return address.is_loopback() || address.is_unspecified() || address.is_multicast() ||
           net::trusts_this_host(address);
}

}  // namespace

// A stored instance that would be left out now gets another digest. So it is sent again, and removed.
Receiver::Receiver(ReceiverOptions options, const catalog::RemoteTree::Services& stored)
    : options_(std::move(options)), guard_(std::make_unique<catalog::Guard>(options_.guard)) {
    for (const auto& address : std::exchange(options_.own_hosts, {})) add_own_host(address);
    std::unordered_map<const catalog::NodeView*, std::uint64_t> of_nodes;
    for (const auto& [service, parts] : stored) {
        const auto part = std::ranges::find(parts, options_.site, &catalog::SitePart::site);
        if (part == parts.end()) continue;
        at_start_.emplace(service, part->instances);
        for (const auto& instance : part->instances) {
            auto& of_node = of_nodes[instance.node.get()];
            if (of_node == 0) of_node = digest_of(instance.node.get());
            const auto digest =
                check_addresses(instance).failed() ? 1 : digest_of(instance.record, of_node);
            known_.emplace(key_of(service, instance.record.id(), instance.record.node()),
                           Known{digest});
        }
    }
    sums_.resize(std::clamp<std::size_t>(known_.size() / instances_per_bucket, 1, buckets_max));
    for (const auto& [key, known] : known_)
        add_to_sum(sums_[bucket_of(key, sums_.size())], known.digest);
}

std::string Receiver::path_of(const std::string& key) const {
    return std::string(sites::remote_root) + "/" + key + "@" + options_.site;
}

std::string Receiver::key_in(const Write& write) const {
    const auto begin = sites::remote_root.size() + 1;
    return write.path.substr(begin, write.path.rfind('@') - begin);
}

// ---- what may be stored

void Receiver::add_own_host(const std::string& address) {
    auto ip = plain_ip(address);
    if (ip.empty()) return;
    has_own_host_ = has_own_host_ || addresses_.contains(hash_of(ip));
    options_.own_hosts.insert(std::move(ip));
}

// Fails if clients must not be sent there.
coord::Fallible Receiver::check_address(std::string_view address) {
    if (is_only_local(address))
        return coord::failure(std::string(address) + " is only for its own host or link");
    const auto ip = plain_ip(address);
    if (options_.own_hosts.contains(ip)) return coord::failure(ip + " is also a host of this site");
    addresses_.insert(hash_of(ip));
    return {};
}

coord::Fallible Receiver::check_addresses(const catalog::InstanceView& instance) {
    if (instance.address().empty())
        return coord::failure("it has no address; with --wan, it needs a wan address");
    const auto own = catalog::lan_addresses(instance);
    std::vector<std::string> addresses{std::string(instance.address()), own[0], own[1]};
    // For one of Roster's own names, DNS answers with the address of the node.
    const auto name = fold_case(instance.address());
    if (name.find(".node.") != std::string::npos || name.find(".service.") != std::string::npos) {
        addresses.emplace_back(instance.record.node_address());
        const auto node = instance.node ? instance.node->record : NodeRecord();
        addresses.push_back(node.address);
        for (auto& address : catalog::lan_addresses(node)) addresses.push_back(std::move(address));
    }
    addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
    std::erase(addresses, "");
    for (const auto& address : addresses)
        if (auto checked = check_address(address); checked.failed()) return checked;
    return {};
}

Parsed<Receiver::Admitted> Receiver::admit(const Copy& copy) {
    const auto name = catalog::parse_remote_path(path_of(copy.key));
    if (!name) return {std::nullopt, "its name is malformed"};
    if (std::max({name->service.size(), name->id.size(), name->node.size()}) > name_bytes_max)
        return {std::nullopt, "its name is too long"};
    if (catalog::is_same_name(name->service, servers_service))
        return {std::nullopt, "each site has its own servers"};
    if (copy.content.empty() || copy.content.size() > content_bytes_max)
        return {std::nullopt, "it is too large"};
    const auto lines = catalog::split_remote(copy.content);
    auto instance = decode_instance(lines.instance);
    if (!instance.value) return {std::nullopt, std::move(instance.error)};
    const auto node = decode_node(lines.node);
    if (!node.value) return {std::nullopt, "its node: " + node.error};
    instance.value->service.name = name->service;
    instance.value->service.id = name->id;
    instance.value->node = name->node;
    const auto record = make_public(std::move(*instance.value), *node.value, options_.site);
    const auto view = to_view(record);
    if (const auto checked = check_addresses(view); checked.failed())
        return {std::nullopt, checked.why()};
    if (auto fault = find_address_fault(record.instance.service); !fault.empty())
        return {std::nullopt, std::move(fault)};
    if (!net::is_ip_address(view.address()) && !net::is_domain(view.address()))
        return {std::nullopt, "its address is neither an IP address nor a hostname"};
    auto content = catalog::encode_remote(record.instance, record.node);
    if (content.size() > content_bytes_max) return {std::nullopt, "it is too large"};
    return {Admitted{std::move(content), digest_of(view), view.is_healthy(), place_of(view)}, {}};
}

// ---- frames

coord::Fallible Receiver::take(Frame frame, catalog::Guard::TimePoint now) {
    if (frame.number == 0) return {};
    if (queued_bytes_ > queued_bytes_max || frames_.size() > queued_frames_max)
        return coord::failure("it sends more than has been stored");
    if (frame.complete && complete_) return coord::failure("it sends a second complete list");
    for (const auto& copy : frame.put) put(copy);
    for (const auto& key : frame.remove) remove(key);
    if (frame.complete) {
        remove_unsent(frame, now);
        complete_ = frame.number;
    }
    frames_.emplace_back(frame.number, queued_);
    return {};
}

void Receiver::put(const Copy& copy) {
    if (refused_ && refused_->key == copy.key) refused_.reset();
    auto admitted = admit(copy);
    if (!admitted.value) return leave_out(copy.key, admitted.error);
    const auto known = known_.find(copy.key);
    const bool is_new = known == known_.end();
    if (is_new && known_.size() >= options_.room_max()) {
        ++without_room_;
        return leave_out(copy.key, "there are too many instances of other sites");
    }
    // A site that never completes its list must not fill the memory. Its instances are not held then.
    if (sent_places_.size() >= sites::remote_instances_max) at_start_.clear();
    if (!complete_ && !at_start_.empty())
        sent_places_.insert(service_in(copy.key) + " " + net::format(admitted.value->place));
    if (const auto itself = held_.extract(copy.key); itself || !held_.empty())
        guard_->release_replaced(service_in(copy.key),
                                 itself ? itself.mapped().record.znode() : "",
                                 admitted.value->place);
    const auto hash = hash_of(copy.key);
    left_out_.erase(hash);
    reasons_.erase(hash);
    const bool is_same = !is_new && known->second.digest == admitted.value->digest;
    known_.insert_or_assign(copy.key, Known{admitted.value->digest, true});
    if (is_same) return;
    queue({is_new ? Write::Kind::create : Write::Kind::set,
           path_of(copy.key),
           std::move(admitted.value->content),
           admitted.value->is_serving});
}

void Receiver::leave_out(const std::string& key, std::string_view why) {
    remove(key);
    if (left_out_.size() >= sites::remote_instances_max) return;
    left_out_.insert(hash_of(key));
    const auto shorten = [](std::string_view text) {
        return valid_utf8(coord::printable(text.substr(0, reason_bytes_max)), reason_bytes_max);
    };
    if (reasons_.size() < reasons_max) reasons_[hash_of(key)] = shorten(key) + ": " + shorten(why);
}

void Receiver::remove(const std::string& key) {
    if (refused_ && refused_->key == key) refused_.reset();
    left_out_.erase(hash_of(key));
    reasons_.erase(hash_of(key));
    if (known_.erase(key) > 0) queue({Write::Kind::remove, path_of(key)});
}

void Receiver::remove_unsent(const Frame& frame, catalog::Guard::TimePoint now) {
    std::vector<bool> is_sent(sums_.size());
    for (const auto bucket : *frame.complete)
        if (bucket < is_sent.size()) is_sent[bucket] = true;
    std::set<std::string> missing;
    for (const auto& [key, known] : known_)
        if (!known.was_sent && is_sent[bucket_of(key, is_sent.size())]) missing.insert(key);
    if (frame.exports && !missing.empty()) hold_missing(missing, *frame.exports, now);
    for (const auto& key : missing) {
        known_.erase(key);
        queue({Write::Kind::remove, path_of(key)});
    }
    at_start_ = {};
    sent_places_ = {};
}

// Takes the instances that it holds out of `missing`.
void Receiver::hold_missing(std::set<std::string>& missing,
                            const std::vector<std::string>& exports,
                            catalog::Guard::TimePoint now) {
    constexpr std::size_t patterns_max = 1000;
    if (exports.size() > patterns_max) return;
    std::map<std::string, const catalog::InstanceView*> lacking;
    std::size_t all = 0;
    for (const auto& [service, instances] : at_start_) {
        const auto covers_it = [&name = service](const auto& pattern) {
            return catalog::covers(pattern, name);
        };
        if (!exports.empty() && std::ranges::none_of(exports, covers_it)) continue;
        all += instances.size();
        for (const auto& instance : instances) {
            auto key = key_of(service, instance.record.id(), instance.record.node());
            if (missing.contains(key)) lacking.emplace(std::move(key), &instance);
        }
    }
    if (!options_.guard.doubts(lacking.size(), all)) return;
    for (const auto& [key, instance] : lacking) {
        const auto service = service_in(key);
        if (!instance->is_healthy() || instance->record.port() == 0 ||
            !options_.is_answered(service, *instance) || check_addresses(*instance).failed() ||
            sent_places_.contains(service + " " + net::format(place_of(*instance))))
            continue;
        const auto& held = held_.emplace(key, catalog::as_missing(*instance)).first->second;
        guard_->hold(service, held, now);
        missing.erase(key);
        if (held.record.is_same(instance->record)) continue;
        known_.at(key).digest = 1;
        queue({Write::Kind::set,
               path_of(key),
               catalog::encode_remote(held.record.unpack(), held.node->record),
               true});
    }
}

void Receiver::remove_released() {
    guard_->take_changed();
    std::erase_if(held_, [this](const auto& one) {
        if (guard_->has(service_in(one.first), one.second.record.znode())) return false;
        remove(one.first);
        return true;
    });
}

bool Receiver::is_outdated() const {
    constexpr std::size_t room_worth_a_link = 1000;
    const auto wanted = std::min({without_room_, left_out_.size(), room_worth_a_link});
    const bool has_room = wanted > 0 && known_.size() + wanted <= options_.room_max();
    const bool fits_again = was_refused_ && !refused_ && is_idle();
    return addresses_.size() > 4 * sites::remote_instances_max ||
           (is_compared() && (has_own_host_ || has_room || fits_again));
}

std::string Receiver::left_out_why() const {
    return reasons_.empty() ? std::string() : reasons_.begin()->second;
}

// ---- writes

// Removals do not count: there are no more of them than instances.
void Receiver::queue(Write write) {
    if (!write.content.empty()) queued_bytes_ += write.path.size() + write.content.size();
    writes_.push_back(std::move(write));
    ++queued_;
}

const std::vector<Write>& Receiver::next_batch() {
    constexpr std::size_t operation_bytes = 200;  // so that a batch of removals is short, too
    if (batch_size_ > 0) return batch_;
    for (std::size_t bytes = 0; !writes_.empty() && bytes < batch_bytes_aim; writes_.pop_front()) {
        auto& write = writes_.front();
        const auto size = write.path.size() + write.content.size();
        if (!write.content.empty()) queued_bytes_ -= size;
        ++batch_size_;
        if (write.path.empty()) continue;
        bytes += operation_bytes + size;
        batch_.push_back(std::move(write));
    }
    batch_frames_ = frames_.size();
    return batch_;
}

// A frame that came during the transaction is not stored yet, even without writes: it may have
// changed the site's record.
void Receiver::written() {
    written_ += std::exchange(batch_size_, 0);
    batch_.clear();
    for (; batch_frames_ > 0 && frames_.front().second <= written_; --batch_frames_) {
        stored_ = frames_.front().first;
        frames_.pop_front();
    }
    batch_frames_ = 0;
}

// ---- a full store

// `missing`: the paths that will not exist, whatever comes later.
void Receiver::thin_out(Write& write, bool drops_changes, std::set<std::string>& missing) {
    if (write.path.empty()) return;
    auto key = key_in(write);
    if (refused_ && refused_->key == key) refused_.reset();
    const bool is_missing = write.kind == Write::Kind::create || missing.contains(write.path);
    if (!is_missing && (!drops_changes || write.kind == Write::Kind::remove)) return;
    const auto dropped = std::exchange(write, {});
    if (is_missing || !dropped.is_serving)
        missing.insert(dropped.path);
    else if (const auto known = known_.find(key); known != known_.end())
        known->second.digest = 1;
    if (!is_missing && !dropped.is_serving) write = {Write::Kind::remove, dropped.path};
    if (!refused_ && !dropped.content.empty()) refused_ = {std::move(key), dropped.content};
}

bool Receiver::refused() {
    was_refused_ = true;
    const auto has = [this](Write::Kind kind) {
        return std::ranges::count(batch_, kind, &Write::kind) > 0;
    };
    const bool drops_changes = !has(Write::Kind::create);
    if (drops_changes && !has(Write::Kind::set)) return false;
    std::set<std::string> missing;
    for (auto& write : batch_) thin_out(write, drops_changes, missing);
    std::erase_if(batch_, [](const Write& write) { return write.path.empty(); });
    queued_bytes_ = 0;
    for (auto& write : writes_) {
        thin_out(write, false, missing);
        if (!write.content.empty()) queued_bytes_ += write.path.size() + write.content.size();
    }
    for (const auto& path : missing) known_.erase(key_in({.path = path}));
    return true;
}

void Receiver::try_refused() {
    if (const auto copy = std::exchange(refused_, std::nullopt)) put(*copy);
}

}  // namespace agent::remote
