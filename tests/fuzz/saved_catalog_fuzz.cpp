// The agent's saved state: the catalog and everyone who answers from it, the journal's segments, and
// the lines of registrations.json. A server's excerpt has the format of a saved catalog.
//
// The input is tried as each of them. In the catalog and a segment, it stands after the checksum.

#include "agent/cluster/rights/acl_table.hpp"
#include "agent/discovery/catalog/catalog_tree.hpp"
#include "agent/discovery/catalog/name_list.hpp"
#include "agent/discovery/catalog/site_views.hpp"
#include "agent/discovery/following/coverage.hpp"
#include "agent/discovery/following/excerpt_cache.hpp"
#include "agent/discovery/following/interest.hpp"
#include "agent/discovery/registry/earlier_release.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/status/journal/segments.hpp"
#include "tests/fuzz/fuzz_directory.hpp"
#include "tests/fuzz/fuzz_input.hpp"
#include "tests/support/packed_entries.hpp"

#include <boost/crc.hpp>

#include <cstdint>
#include <openssl/sha.h>
#include <string>

namespace {

// Returns a segment with one intact batch.
std::string segment_with(std::string_view batch) {
    boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc;
    crc.process_bytes(batch.data(), batch.size());
    auto octets =
        "roster journal 1\n" + std::string(8, '\1');  // Its time lies ahead, so it is continued.
    for (const auto number : {static_cast<std::uint32_t>(batch.size()), crc.checksum()})
        for (unsigned shift = 0; shift < 32; shift += 8)
            octets += static_cast<char>(number >> shift);
    return octets.append(batch);
}

// An entry that is appended after any damage is read back.
void continue_journal(std::string_view segment) {
    namespace journal = agent::journal;
    static const fuzz::Directory folder("journal");
    folder.clear();
    static_cast<void>(folder.write("0000000001.entries", segment));
    const journal::Entry added{.time_ms = 1'800'000'000'000, .service = "web", .what = "gone"};
    journal::Segments segments(folder.path());
    for (const auto& entry : segments.open(10)) describe(entry);
    fuzz::expect(segments.append(support::packed_entries({added}), added.time_ms).empty());
    const auto found = journal::read_entries(folder.path(), {}).entries;
    fuzz::expect(!found.empty() && found.back() == added);
}

void read_registration(const std::string& line) {
    namespace registry = agent::registry;
    if (const auto saved = registry::decode_service(line).value)
        fuzz::expect(registry::decode_service(encode(saved->service, {})).value.has_value());
    if (const auto saved = registry::decode_check(line).value)
        fuzz::expect(registry::decode_check(encode(*saved)).value.has_value());
    for (const auto* key : {"service/web", "check/web", "node"})
        registry::read_maintenance({{key, line}});
}

void follow_saved(const agent::catalog::SavedCatalog& saved) {
    namespace following = agent::following;
    following::Interest(std::chrono::hours(1), 10).restore(saved.asked, {});
    if (const auto& names = saved.directory) {
        for (std::size_t i = 0; i < names->size(); ++i) fuzz::expect(names->contains(names->at(i)));
    }
    following::Coverage coverage;
    following::ExcerptCache cache(coverage);
    for (const auto* name : {"db", "db", "web"})
        cache.put({following::Subject::Kind::service, name}, saved, {});
    cache.end([](const auto&, auto) { return true; });
    fuzz::expect(cache.size() == 0);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    const std::string text(fuzz::Input(bytes, size).rest());
    continue_journal(text.starts_with("roster journal") ? text : segment_with(text));
    read_registration(text);
    agent::rights::decode_acl(text, "dc1");

    const auto empty = encode(agent::catalog::SavedCatalog());
    auto octets = empty.substr(0, empty.find('\n') + 1);
    std::string digest(SHA256_DIGEST_LENGTH, '\0');
    SHA256(bytes, size, reinterpret_cast<unsigned char*>(digest.data()));
    octets += digest;
    octets.append(reinterpret_cast<const char*>(bytes), size);

    const auto read = agent::catalog::decode_catalog(octets);
    fuzz::expect(read.value.has_value() == read.error.empty());
    if (!read.value) return 0;
    for (const auto& service : read.value->services) {
        for (const auto& instance : service->instances)
            fuzz::expect(
                agent::PackedRecord(instance.record.unpack(), instance.record.znode()).unpack() ==
                instance.record.unpack());
    }
    fuzz::expect(agent::catalog::decode_catalog(encode(*read.value)).value.has_value());
    follow_saved(*read.value);
    agent::catalog::CatalogTree tree({.guard = {.hold_max = std::chrono::milliseconds(0)}});
    agent::catalog::SiteViews views({{}, [&](auto name) { return tree.find_service(name); }});
    const auto restored = views.restore(*read.value, tree.restore(*read.value), {});
    for (const auto& [before, after] : restored->services)
        agent::verdict::select(*after, {.minds_meta = true, .where = {agent::catalog::Scope::any}});
    // All of it is gone.
    tree.settled(coord::Zxid{1}, coord::Zxid{1}, true, agent::catalog::Guard::TimePoint());
    fuzz::expect(read.value->services.empty() ||
                 !tree.find_service(read.value->services.front()->name));
    return 0;
}
