#include "agent/discovery/imports/importer.hpp"

#include "agent/base/model/addresses.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/imports/exporter.hpp"
#include "coord/base/encoding.hpp"

#include <algorithm>
#include <utility>

namespace agent::imports {
namespace {

constexpr std::size_t instances_per_bucket = 4;
constexpr std::size_t batch_bytes_aim = std::size_t{256} << 10U;
constexpr std::size_t reasons_max = 100;
constexpr std::size_t reason_bytes_max = 120;  // of the key, and of the cause
// An honest site stays within its window. Its instances may grow a little on their way.
constexpr std::size_t import_queue_bytes_max = 4 * window_bytes;
constexpr std::size_t import_queue_frames_max = window_bytes / 16;

// Returns it as the set of own hosts has it; empty for a hostname.
std::string plain_ip(std::string_view text) {
    boost::system::error_code other;
    const auto address = boost::asio::ip::make_address(std::string(text), other);
    return other ? std::string() : net::plain_address(address);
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
Importer::Importer(ImporterOptions options, const catalog::ImportTree::Services& stored)
    : options_(std::move(options)) {
    for (const auto& address : std::exchange(options_.own_hosts, {})) add_own_host(address);
    for (const auto& [service, parts] : stored) {
        const auto part = std::ranges::find(parts, options_.site, &catalog::SitePart::site);
        if (part == parts.end()) continue;
        for (const auto& instance : part->instances) {
            const auto digest = check_addresses(instance).empty() ? digest_of(instance) : 1;
            known_.emplace(key_of(service, instance.record.id(), instance.record.node()),
                           Known{digest});
        }
    }
    sums_.resize(std::clamp<std::size_t>(known_.size() / instances_per_bucket, 1, buckets_max));
    for (const auto& [key, known] : known_)
        add_to_sum(sums_[bucket_of(key, sums_.size())], known.digest);
}

std::string Importer::path_of(const std::string& key) const {
    return std::string(sites::imports_root) + "/" + key + "@" + options_.site;
}

// ---- what may be imported

void Importer::add_own_host(const std::string& address) {
    auto ip = plain_ip(address);
    if (ip.empty()) return;
    has_own_host_ = has_own_host_ || addresses_.contains(hash_of(ip));
    options_.own_hosts.insert(std::move(ip));
}

// Returns why clients must not be sent there; empty if they may.
std::string Importer::check_addresses(const catalog::InstanceView& instance) {
    if (instance.address().empty()) return "it has no address; with --wan, it needs a wan address";
    const auto [first, second] = catalog::lan_addresses(instance);
    for (const auto address :
         {instance.address(), std::string_view(first), std::string_view(second)}) {
        if (address.empty()) continue;
        if (is_only_local(address))
            return std::string(address) + " is only for its own host or link";
        const auto ip = plain_ip(address);
        if (options_.own_hosts.contains(ip)) return ip + " is also a host of this site";
        addresses_.insert(hash_of(ip));
    }
    return {};
}

Parsed<Importer::Admitted> Importer::admit(const Copy& copy) {
    const auto name = catalog::parse_import_path(path_of(copy.key));
    if (!name) return {std::nullopt, "its name is malformed"};
    if (std::max({name->service.size(), name->id.size(), name->node.size()}) > name_bytes_max)
        return {std::nullopt, "its name is too long"};
    if (catalog::is_same_name(name->service, servers_service))
        return {std::nullopt, "each site has its own servers"};
    if (copy.content.empty() || copy.content.size() > content_bytes_max)
        return {std::nullopt, "it is too large"};
    const auto lines = catalog::split_import(copy.content);
    auto instance = decode_instance(lines.instance);
    if (!instance.value) return {std::nullopt, std::move(instance.error)};
    const auto node = decode_node(lines.node);
    if (!node.value) return {std::nullopt, "its node: " + node.error};
    instance.value->service.name = name->service;
    instance.value->service.id = name->id;
    instance.value->node = name->node;
    const auto record = make_public(std::move(*instance.value), *node.value, options_.site);
    const auto view = to_view(record);
    auto fault = check_addresses(view);
    if (fault.empty()) fault = find_address_fault(record.instance.service);
    if (fault.empty() && !net::is_ip_address(view.address()) && !net::is_domain(view.address()))
        fault = "its address is neither an IP address nor a hostname";
    if (!fault.empty()) return {std::nullopt, std::move(fault)};
    auto content = catalog::encode_import(record.instance, record.node);
    if (content.size() > content_bytes_max) return {std::nullopt, "it is too large"};
    return {Admitted{std::move(content), digest_of(view)}, {}};
}

// ---- frames

std::string Importer::take(Frame frame) {
    if (frame.number == 0) return {};
    if (queued_bytes_ > import_queue_bytes_max || frames_.size() > import_queue_frames_max)
        return "it sends more than has been stored";
    if (frame.complete && complete_) return "it sends a second complete list";
    for (const auto& copy : frame.put) put(copy);
    for (const auto& key : frame.remove) remove(key);
    if (frame.complete) {
        remove_unsent(*frame.complete);
        complete_ = frame.number;
    }
    frames_.emplace_back(frame.number, queued_);
    return {};
}

void Importer::put(const Copy& copy) {
    auto admitted = admit(copy);
    if (!admitted.value) return leave_out(copy.key, std::move(admitted.error));
    const auto known = known_.find(copy.key);
    const bool is_new = known == known_.end();
    if (is_new && known_.size() >= options_.room_max()) {
        ++without_room_;
        return leave_out(copy.key, "there are too many instances of other sites");
    }
    const auto hash = hash_of(copy.key);
    left_out_.erase(hash);
    reasons_.erase(hash);
    const bool is_same = !is_new && known->second.digest == admitted.value->digest;
    known_.insert_or_assign(copy.key, Known{admitted.value->digest, true});
    if (is_same) return;
    queue({is_new ? Write::Kind::create : Write::Kind::set,
           path_of(copy.key),
           std::move(admitted.value->content)});
}

void Importer::leave_out(const std::string& key, std::string why) {
    remove(key);
    if (left_out_.size() >= sites::imports_max) return;
    left_out_.insert(hash_of(key));
    const auto shorten = [](std::string_view text) {
        return valid_utf8(coord::printable(text.substr(0, reason_bytes_max)), reason_bytes_max);
    };
    if (reasons_.size() < reasons_max) reasons_[hash_of(key)] = shorten(key) + ": " + shorten(why);
}

void Importer::remove(const std::string& key) {
    left_out_.erase(hash_of(key));
    reasons_.erase(hash_of(key));
    if (known_.erase(key) > 0) queue({Write::Kind::remove, path_of(key)});
}

void Importer::remove_unsent(const std::vector<std::uint32_t>& buckets) {
    std::vector<bool> is_sent(sums_.size());
    for (const auto bucket : buckets)
        if (bucket < is_sent.size()) is_sent[bucket] = true;
    std::erase_if(known_, [&](const auto& one) {
        if (one.second.was_sent || !is_sent[bucket_of(one.first, is_sent.size())]) return false;
        queue({Write::Kind::remove, path_of(one.first)});
        return true;
    });
}

bool Importer::is_outdated() const {
    constexpr std::size_t room_worth_a_link = 1000;
    const auto wanted = std::min({without_room_, left_out_.size(), room_worth_a_link});
    const bool has_room = wanted > 0 && known_.size() + wanted <= options_.room_max();
    return is_compared() &&
           (has_own_host_ || has_room || addresses_.size() > 8 * sites::imports_max);
}

std::string Importer::left_out_why() const {
    return reasons_.empty() ? std::string() : reasons_.begin()->second;
}

// ---- writes

// Removals do not count: there are no more of them than instances.
void Importer::queue(Write write) {
    if (!write.content.empty()) queued_bytes_ += write.path.size() + write.content.size();
    writes_.push_back(std::move(write));
    ++queued_;
}

const std::vector<Write>& Importer::next_batch() {
    constexpr std::size_t operation_bytes = 200;  // so that a batch of removals is short, too
    if (!batch_.empty()) return batch_;
    for (std::size_t bytes = 0; !writes_.empty() && bytes < batch_bytes_aim; writes_.pop_front()) {
        auto& write = writes_.front();
        const auto size = write.path.size() + write.content.size();
        if (!write.content.empty()) queued_bytes_ -= size;
        bytes += operation_bytes + size;
        batch_.push_back(std::move(write));
    }
    batch_frames_ = frames_.size();
    return batch_;
}

// A frame that came during the transaction is not stored yet, even without writes: it may have
// changed the site's record.
void Importer::written() {
    written_ += batch_.size();
    batch_.clear();
    for (; batch_frames_ > 0 && frames_.front().second <= written_; --batch_frames_) {
        stored_ = frames_.front().first;
        frames_.pop_front();
    }
    batch_frames_ = 0;
}

}  // namespace agent::imports
