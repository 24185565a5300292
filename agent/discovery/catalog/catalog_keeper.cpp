#include "agent/discovery/catalog/catalog_keeper.hpp"

#include "agent/base/host/saved_time.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <stdexcept>
#include <utility>

namespace agent::catalog {
namespace {

using std::chrono_literals::operator""s;

constexpr auto pause_min = 10s;
constexpr std::uintmax_t file_bytes_max = std::uintmax_t{2} << 30U;

std::string read_octets(const std::filesystem::path& file) {
    std::error_code error;
    const auto size = std::filesystem::file_size(file, error);
    if (error || size > file_bytes_max) return {};
    std::string octets(size, '\0');
    std::ifstream in(file, std::ios::binary);
    in.read(octets.data(), static_cast<std::streamsize>(size));
    octets.resize(static_cast<std::size_t>(in.gcount()));
    return octets;
}

}  // namespace

CatalogKeeper::CatalogKeeper(boost::asio::io_context& io,
                             coord::Executor& disk,
                             CatalogKeeperOptions options)
    : disk_(disk),
      options_(std::move(options)),
      reading_(options_.file.string() + ".reading"),
      pause_(pause_min),
      saving_(io, "save catalog", {}, [this] { save(); }) {
    saving_.start_asleep();
}

std::optional<SavedCatalog> CatalogKeeper::load() const {
    std::error_code missing;
    std::filesystem::rename(options_.file, reading_, missing);
    std::string why = "the agent stopped while reading this file at its last start";
    if (!missing) {
        auto read = decode_catalog(read_octets(reading_));
        if (read.value && read.value->ensemble == options_.ensemble)
            return with_age(std::move(*read.value));
        why = read.value ? "it belongs to another ensemble: " + read.value->ensemble : read.error;
    }
    const auto aside = options_.file.string() + ".refused";
    std::error_code unmoved;
    std::filesystem::rename(reading_, aside, unmoved);
    if (missing && unmoved) return std::nullopt;  // No catalog was saved.
    coord::logger("agent").warn("saved catalog set aside file={} why=\"{}\" (there are no answers "
                                "until the core is reached)",
                                aside,
                                why);
    return std::nullopt;
}

SavedCatalog CatalogKeeper::with_age(SavedCatalog catalog) const {
    const auto now = host::time_to_save(options_.clocks);
    const host::SavedTime saved{catalog.saved_ms, host::last_written(reading_).stamp};
    catalog.age_min = catalog.likely_age = saved.age_at(now);
    catalog.is_of_earlier_boot = saved.is_of_earlier_boot(now);
    if (catalog.is_of_earlier_boot)
        catalog.likely_age = std::max(catalog.age_min, host::SavedTime{saved.day_ms}.age_at(now));
    return catalog;
}

void CatalogKeeper::confirm() const {
    std::error_code ignored;
    std::filesystem::rename(reading_, options_.file, ignored);
}

void CatalogKeeper::publish(const Publication& publication) {
    is_complete_ = is_complete_ || (publication.synced && publication.connected);
    changed();
}

void CatalogKeeper::changed() {
    if (!std::exchange(has_changed_, true)) saving_.wake_after(pause_.load());
}

void CatalogKeeper::stop() {
    saving_.stop();
    if (is_complete_ && has_changed_) save();
}

void CatalogKeeper::save() {
    has_changed_ = false;
    disk_.post([this, encode = options_.collect(), saved_ms = options_.clocks.wall_ms()]() mutable {
        auto catalog = encode();
        catalog.ensemble = options_.ensemble;
        catalog.saved_ms = saved_ms;
        write(std::move(catalog));
    });
}

void CatalogKeeper::write(SavedCatalog catalog) {
    const auto begin = std::chrono::steady_clock::now();
    try {
        coord::replace_file_in_pieces(options_.file, [&](coord::File& file) {
            encode(catalog, [&](auto offset, auto octets) { file.write_at(offset, octets); });
        });
        host::stamp_file(options_.file, host::boot_stamp(options_.clocks));
        fault_.clear();
    } catch (const std::runtime_error& unwritable) {
        fault_.raise(
            fmt::format("catalog not saved for the next start why=\"{}\"", unwritable.what()));
    }
    const auto took = std::chrono::steady_clock::now() - begin;
    pause_ = std::max<std::chrono::steady_clock::duration>(pause_min, 100 * took);
}

}  // namespace agent::catalog
