#pragma once
// Saves the catalog to a file, so that the next start can answer before it reaches the core.
//
// Fed by:  Catalog's publications. Other parts with data in the file call changed().
// Read by: agent/main, at the next start.
// Thread:  agent. The file is written on the disk thread.
// Holds:   saving takes at most 1 % of the disk thread's time, except for the last save. When the
//          agent stops, only a complete catalog replaces the saved one.
// Fails:   an unusable file is set aside and logged. A failed write is logged.

#include "agent/base/host/clocks.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/loop.hpp"

#include <boost/asio/io_context.hpp>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>

namespace agent::catalog {

struct CatalogKeeperOptions {
    std::filesystem::path file;
    std::string ensemble;  // a catalog of any other is ignored
    const host::Clocks& clocks;
    // Called on the agent's thread. The returned function builds the catalog on the disk thread.
    std::function<std::function<SavedCatalog()>()> collect;
};

class CatalogKeeper {
public:
    static constexpr bool raises_faults = true;

    CatalogKeeper(boost::asio::io_context& io, coord::Executor& disk, CatalogKeeperOptions options);

    // The file stays set aside until confirm(). If its content crashes the agent, the next start
    // ignores it.
    [[nodiscard]] std::optional<SavedCatalog> load() const;
    void confirm() const;
    void publish(const Publication& publication);
    void changed();  // saves it soon
    void stop();     // saves it now, if it has changed

private:
    void save();
    void write(SavedCatalog catalog);
    [[nodiscard]] SavedCatalog with_age(SavedCatalog catalog) const;

    coord::Executor& disk_;
    const CatalogKeeperOptions options_;
    const std::filesystem::path reading_;
    bool is_complete_ = false;
    bool has_changed_ = false;
    coord::Fault fault_{"agent", "catalog_not_saved", coord::Severity::soon};
    std::atomic<std::chrono::steady_clock::duration> pause_;  // until it may be saved again
    coord::Loop saving_;
};

}  // namespace agent::catalog
