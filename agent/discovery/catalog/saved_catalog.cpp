#include "agent/discovery/catalog/saved_catalog.hpp"

#include "agent/base/model/packer.hpp"
#include "agent/discovery/catalog/name_list.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "coord/base/freed.hpp"
#include "coord/proto/jute.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdexcept>
#include <tuple>
#include <unordered_set>

// The file: a line with the format, the SHA-256 of the rest, and the rest in Jute. Instances are
// stored as in memory (PackedRecord): parsing JSON would take longer than the rest of the start. What
// other sites have comes last, and only in a linked cluster: release 0.3.0 cannot read that.
// Releases before 0.6.0 cannot read an instance that is in a split or warms up.

namespace agent::catalog {
namespace {

constexpr std::size_t digest_bytes = SHA256_DIGEST_LENGTH;
constexpr std::size_t element_bytes_min = 4;
constexpr std::string_view sites_mark = "\xff\xff\xff\xfe";  // -2: no list has this length

std::string first_line() { return "roster catalog " + std::to_string(packed_format) + "\n"; }

std::string digest_of(std::string_view octets) {
    std::array<unsigned char, digest_bytes> digest{};
    SHA256(reinterpret_cast<const unsigned char*>(octets.data()), octets.size(), digest.data());
    return {digest.begin(), digest.end()};
}

// Writes the body of the file in pieces, and at last its head.
class PieceWriter {
public:
    explicit PieceWriter(const WriteAt& write_at) : write_at_(write_at) {
        check(::EVP_DigestInit(digest_.get(), ::EVP_sha256()));
    }

    // Call this between the calls of the encoder.
    void write_if_full() {
        if (piece_.size() >= piece_bytes) write();
    }
    void finish() {
        write();
        std::array<unsigned char, digest_bytes> digest{};
        check(::EVP_DigestFinal(digest_.get(), digest.data(), nullptr));
        write_at_(0, first_line().append(digest.begin(), digest.end()));
    }
    [[nodiscard]] coord::Encoder encoder() { return coord::Encoder(piece_); }

private:
    static constexpr std::size_t piece_bytes = 60'000;

    static void check(int result) {
        if (result != 1) throw std::runtime_error("OpenSSL cannot compute SHA-256");
    }
    void write() {
        check(::EVP_DigestUpdate(digest_.get(), piece_.data(), piece_.size()));
        write_at_(offset_, piece_);
        offset_ += piece_.size();
        piece_.clear();
    }

    const WriteAt& write_at_;
    std::unique_ptr<::EVP_MD_CTX, coord::Freed<::EVP_MD_CTX_free>> digest_{::EVP_MD_CTX_new()};
    std::string piece_;
    std::size_t offset_ = first_line().size() + digest_bytes;
};

void put_index(coord::Encoder& out, CatalogIndex index) {
    out.int64(static_cast<std::int64_t>(index));
}

CatalogIndex get_index(coord::Decoder& in) {
    return CatalogIndex{static_cast<std::uint64_t>(in.int64())};
}

std::size_t count(coord::Decoder& in) { return in.count(element_bytes_min).value_or(0); }

using Nodes = std::map<std::string_view, std::shared_ptr<const NodeView>>;

std::shared_ptr<const NodeView> read_node(coord::Decoder& in) {
    auto node = std::make_shared<NodeView>();
    auto record = decode_node(in.ustring());
    if (record.value)
        node->record = std::move(*record.value);
    else
        in.fail();
    node->create_index = get_index(in);
    node->modify_index = get_index(in);
    node->modified_ms = in.int64();
    return node;
}

Nodes read_nodes(coord::Decoder& in) {
    Nodes nodes;
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        auto node = read_node(in);
        if (!nodes.empty() && nodes.rbegin()->first >= node->record.name) in.fail();
        nodes.emplace_hint(nodes.end(), node->record.name, node);
    }
    return nodes;
}

Instances read_instances(coord::Decoder& in, const Nodes& nodes) {
    const auto size = count(in);
    std::vector<InstanceView> instances;
    instances.reserve(size);
    for (std::size_t i = 0; i < size && !in.failed(); ++i) {
        auto record = PackedRecord::parse(in.ustring());
        if (!record) {
            in.fail();
            break;
        }
        InstanceView instance(std::move(*record));
        instance.create_index = get_index(in);
        instance.modify_index = get_index(in);
        instance.since_ms = in.int64();
        const auto node = nodes.find(instance.record.node());
        instance.attach(node == nodes.end() ? nullptr : node->second);
        if (!instances.empty() && !in_order(instances.back(), instance)) in.fail();
        instances.push_back(std::move(instance));
    }
    return instances;
}

std::shared_ptr<const ServiceView> read_service(coord::Decoder& in, const Nodes& nodes) {
    auto service = std::make_shared<ServiceView>();
    service->name = in.ustring();
    service->index = get_index(in);
    service->instances = read_instances(in, nodes);
    return service;
}

std::shared_ptr<const NameList> read_names(coord::Decoder& in) {
    std::vector<std::string_view> names;
    for (auto left = count(in); left > 0 && !in.failed(); --left) names.push_back(in.ustring());
    return std::make_shared<const NameList>(std::move(names));
}

template <class T>
T value_or_fail(coord::Decoder& in, Parsed<T> parsed) {
    if (!parsed.value) in.fail();
    return std::move(parsed.value).value_or(T());
}

using PartsByService = std::map<std::string, std::vector<SitePart>>;

sites::Site read_saved_site(coord::Decoder& in, PartsByService& parts) {
    sites::Site site{std::string(in.ustring())};
    site.record = value_or_fail(in, sites::decode_site(in.ustring()));
    if (const auto drain = in.ustring(); !drain.empty())
        site.drain = value_or_fail(in, sites::decode_drain(drain));
    const auto nodes = read_nodes(in);
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        const auto read = read_service(in, nodes);
        const auto healthy = std::ranges::count_if(read->instances, &InstanceView::is_healthy);
        parts[read->name].push_back(
            {site.name, read->instances, read->index, static_cast<std::size_t>(healthy)});
    }
    return site;
}

void read_sites(coord::Decoder& in, SavedCatalog& catalog) {
    sites::Sites sites;
    PartsByService parts;
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        auto site = read_saved_site(in, parts);
        const bool is_next = sites.all.empty() || sites.all.back().name < site.name;
        if (!is_next || sites.all.size() >= 3 * sites::sites_max) in.fail();
        sites.all.push_back(std::move(site));
    }
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        const auto service = in.ustring();
        sites.rules.push_back(value_or_fail(in, sites::decode_rule(service, in.ustring())));
    }
    if (catalog.directory) catalog.remote_directory = read_names(in);
    if (in.failed()) return;
    std::ranges::sort(sites.rules, {}, &sites::FailoverRule::service);
    for (const auto& service : catalog.services)
        if (sites.bars_home(service->name)) parts.try_emplace(service->name);
    for (auto& [name, of_service] : parts) {
        const auto here = std::ranges::lower_bound(catalog.services, name, {}, &ServiceView::name);
        const bool is_here = here != catalog.services.end() && (*here)->name == name;
        auto abroad =
            arrange(is_here ? *here : nullptr, std::move(of_service), sites, sites.rule_of(name));
        if (auto whole = make_whole(name, std::move(abroad)); whole && whole->abroad)
            catalog.remote.push_back(std::move(whole));
    }
    catalog.sites = std::make_shared<const sites::Sites>(std::move(sites));
}

void read_part(coord::Decoder& in, SavedCatalog& catalog) {
    catalog.directory = read_names(in);
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        std::string subject(in.ustring());
        catalog.asked.emplace_back(std::move(subject), in.int64());
    }
}

void read(coord::Decoder& in, SavedCatalog& catalog) {
    catalog.ensemble = in.ustring();
    catalog.saved_ms = in.int64();
    catalog.index = get_index(in);
    const auto nodes = read_nodes(in);
    for (const auto& [name, node] : nodes) catalog.nodes.push_back(node);
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        auto service = read_service(in, nodes);
        const auto& before = catalog.services;
        if (!before.empty() && before.back()->name >= service->name) in.fail();
        catalog.services.push_back(std::move(service));
    }
    for (auto left = count(in); left > 0 && !in.failed(); --left) {
        std::string name(in.ustring());
        catalog.dynamic_names.emplace_back(std::move(name), in.ustring());
    }
    if (!in.failed() && !in.rest().empty()) catalog.acl = in.ustring();  // Older files end here.
    const auto has_more = [&in] { return !in.failed() && !in.rest().empty(); };
    if (has_more() && !in.rest().starts_with(sites_mark)) read_part(in, catalog);
    if (!has_more() || !in.rest().starts_with(sites_mark)) return;
    in.int32();
    read_sites(in, catalog);
}

// Returns the service with its held instances as if they were registered.
std::shared_ptr<const ServiceView> without_holds(std::shared_ptr<const ServiceView> service) {
    if (service->instances.held().empty()) return service;
    auto instances = service->instances.to_vector();
    for (auto& instance : instances) instance.set_hold(Hold::none);
    std::sort(instances.begin(), instances.end(), in_order);
    return std::make_shared<const ServiceView>(
        ServiceView{service->name, service->index, std::move(instances)});
}

// Release 0.3.0 would refuse the whole file for these fields, and no answer needs them.
PackedRecord for_earlier_release(const PackedRecord& packed) {
    const bool has_author =
        !packed.drain().value_or(Drain()).by.empty() || !packed.registered_by().empty();
    Packer mark;
    mark.put_number(whole_check_mark);
    const bool may_have_new_check = packed.octets().find(mark.octets()) != std::string_view::npos;
    if (!packed.expect() && !packed.ephemeral() && packed.warm_up().count() == 0 && !has_author &&
        !may_have_new_check)
        return packed;
    auto record = packed.unpack();
    const CheckDefinition blank;
    for (auto& [check, status] : record.checks) {
        younger_members(check) = younger_members(blank);
        if (check.kind > CheckKind::systemd) check.kind = CheckKind::ttl;
    }
    record.service.expect.reset();
    record.service.ephemeral = false;
    record.service.warm_up = {};
    record.service.registered_by.clear();
    if (record.drain) record.drain->by.clear();
    return {record, packed.znode()};
}

void put_count(coord::Encoder& out, const auto& list) {
    out.int32(static_cast<std::int32_t>(list.size()));
}

void put_names(coord::Encoder& out, const NameList& names) {
    put_count(out, names);
    for (std::size_t i = 0; i < names.size(); ++i) out.ustring(names.at(i));
}

void put_node(PieceWriter& pieces, const NodeView& node) {
    auto out = pieces.encoder();
    out.ustring(encode(node.record));
    put_index(out, node.create_index);
    put_index(out, node.modify_index);
    out.int64(node.modified_ms);
    pieces.write_if_full();
}

void put_service(PieceWriter& pieces,
                 const std::string& name,
                 CatalogIndex index,
                 const Instances& instances) {
    auto out = pieces.encoder();
    out.ustring(name);
    put_index(out, index);
    put_count(out, instances);
    for (const auto& instance : instances) {
        out.ustring(for_earlier_release(instance.record).octets());
        put_index(out, instance.create_index);
        put_index(out, instance.modify_index);
        out.int64(instance.since_ms);
        pieces.write_if_full();
    }
}

void put_site(PieceWriter& pieces, const sites::Site& site, const SavedCatalog& catalog) {
    auto out = pieces.encoder();
    out.ustring(site.name);
    out.ustring(encode(site.record));
    out.ustring(site.drain ? sites::encode_drain(*site.drain) : "");
    std::vector<std::pair<const std::string*, const SitePart*>> parts;
    Nodes nodes;
    for (const auto& service : catalog.remote) {
        const auto* const part = service->abroad->find(site.name);
        if (part == nullptr) continue;
        parts.emplace_back(&service->name, part);
        for (const auto& instance : part->instances)
            if (instance.node) nodes.try_emplace(instance.node->record.name, instance.node);
    }
    put_count(out, nodes);
    for (const auto& [name, node] : nodes) put_node(pieces, *node);
    put_count(out, parts);
    for (const auto& [name, part] : parts) put_service(pieces, *name, part->index, part->instances);
}

void put_sites(PieceWriter& pieces, const SavedCatalog& catalog) {
    auto out = pieces.encoder();
    out.int32(-2);  // sites_mark
    put_count(out, catalog.sites->all);
    for (const auto& site : catalog.sites->all) put_site(pieces, site, catalog);
    put_count(out, catalog.sites->rules);
    for (const auto& rule : catalog.sites->rules) {
        out.ustring(rule.service);
        out.ustring(encode(rule));
    }
    if (catalog.directory)
        put_names(out, catalog.remote_directory ? *catalog.remote_directory : NameList());
}

}  // namespace

SavedCatalog collect(std::vector<std::shared_ptr<const ServiceView>> services,
                     const std::vector<std::shared_ptr<const NodeView>>& nodes) {
    Nodes by_name;
    std::unordered_set<const NodeView*> seen;  // a million instances share few nodes
    const auto add = [&](const std::shared_ptr<const NodeView>& node) {
        if (node && seen.insert(node.get()).second) by_name.emplace(node->record.name, node);
    };
    std::for_each(nodes.begin(), nodes.end(), add);
    std::ranges::sort(services, {}, &ServiceView::name);
    SavedCatalog catalog;
    for (const auto& service : services) {
        for (const auto& instance : service->instances) add(instance.node);
        if (service->abroad) catalog.remote.push_back(service);
        if (auto here = narrow(service, Scope::home))
            catalog.services.push_back(without_holds(std::move(here)));
    }
    for (const auto& [name, node] : by_name) catalog.nodes.push_back(node);
    return catalog;
}

void remove_steering(SavedCatalog& catalog) {
    const auto remove = [](Instances& from) {
        if (std::ranges::none_of(from, &InstanceView::is_steered)) return;
        auto instances = from.to_vector();
        for (auto& instance : instances) {
            auto record = instance.record.unpack();
            record.group.reset();
            record.warm_up_percent.reset();
            instance.replace(record);
        }
        from = std::move(instances);
    };
    for (auto& service : catalog.services) {
        auto copy = *service;
        remove(copy.instances);
        service = std::make_shared<const ServiceView>(std::move(copy));
    }
    for (auto& whole : catalog.remote) {
        auto abroad = *whole->abroad;
        for (auto& part : abroad.parts) remove(part.instances);
        whole = make_whole(whole->name, std::move(abroad), whole->index);
    }
}

std::vector<std::shared_ptr<const ServiceView>> list_whole(const SavedCatalog& catalog) {
    std::vector<std::shared_ptr<const ServiceView>> all;
    std::ranges::set_union(catalog.remote,
                           catalog.services,
                           std::back_inserter(all),
                           {},
                           &ServiceView::name,
                           &ServiceView::name);
    return all;
}

std::string encode(const SavedCatalog& catalog) {
    std::string all;
    encode(catalog, [&](std::size_t offset, std::string_view octets) {
        all.resize(std::max(all.size(), offset));
        all.replace(offset, octets.size(), octets);
    });
    return all;
}

void encode(const SavedCatalog& catalog, const WriteAt& write_at) {
    PieceWriter pieces(write_at);
    auto out = pieces.encoder();
    out.ustring(catalog.ensemble);
    out.int64(catalog.saved_ms);
    put_index(out, catalog.index);
    put_count(out, catalog.nodes);
    for (const auto& node : catalog.nodes) put_node(pieces, *node);
    put_count(out, catalog.services);
    for (const auto& service : catalog.services)
        put_service(pieces, service->name, service->index, service->instances);
    put_count(out, catalog.dynamic_names);
    for (const auto& [name, content] : catalog.dynamic_names) {
        out.ustring(name);
        out.ustring(content);
    }
    out.ustring(catalog.acl);
    if (catalog.directory) {
        put_names(out, *catalog.directory);
        put_count(out, catalog.asked);
        for (const auto& [subject, left_ms] : catalog.asked) {
            out.ustring(subject);
            out.int64(left_ms);
        }
    }
    if (catalog.sites) put_sites(pieces, catalog);
    pieces.finish();
}

Parsed<SavedCatalog> decode_catalog(std::string_view octets) {
    const auto line = first_line();
    if (!octets.starts_with(line)) return {{}, "it has another format"};
    octets.remove_prefix(line.size());
    const auto digest = octets.substr(0, digest_bytes);
    octets.remove_prefix(digest.size());
    if (digest != digest_of(octets)) return {{}, "it is damaged: its checksum is wrong"};
    coord::Decoder in(octets);
    SavedCatalog catalog;
    read(in, catalog);
    if (in.failed() || !in.rest().empty()) return {{}, "it is damaged"};
    return {std::move(catalog), {}};
}

}  // namespace agent::catalog
