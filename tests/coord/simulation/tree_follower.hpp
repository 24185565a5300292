#pragma once
// A machine with a real TreeCache on /s. It also writes there, and chooses and drops children.
// Everybody follows the child "all".
//
// Holds:   each reported state is one that the znode had, and newer than the one before. An idle
//          cache has reported exactly the tree at the client's last zxid. After reached(), nothing
//          is older than the write.
// Fails:   throws Violation.

#include "coord/recipe/tree_cache.hpp"
#include "tests/coord/simulation/client_machine.hpp"
#include "tests/coord/simulation/tree_model.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace coord {

class TreeFollower : public ClientMachine {
public:
    TreeFollower(SimulatedWorld& world,
                 SimulatedCluster& cluster,
                 ClientNetwork& network,
                 const TreeModel& model);

    void start();
    // Stops writing and choosing.
    void rest() { is_resting_ = true; }
    void finish();

    // Returns true if it has the newest state of the tree, without having asked for it.
    [[nodiscard]] bool agrees() const;
    [[nodiscard]] bool is_over() const override { return client_.state() == SessionState::closed; }

private:
    struct Copy {
        std::string data;
        Zxid mzxid{};
    };

    [[nodiscard]] ClientOptions draw_options();
    [[nodiscard]] TreeCacheCallbacks callbacks();
    Task<void> live();
    [[nodiscard]] std::vector<Op> draw_write();
    void choose();

    void put(const CachedZnode& znode);
    void removed(const std::string& path, Zxid zxid);
    void settled(Zxid zxid);
    void check_reached(Zxid zxid, const std::set<std::string>& chosen) const;
    [[nodiscard]] bool follows(const std::string& path) const;
    [[nodiscard]] bool has_state(const std::string& path, Zxid at) const;
    [[nodiscard]] bool has_tree(Zxid at) const;

    const TreeModel& model_;
    const Following following_;
    Client client_;
    TreeCache cache_;
    std::set<std::string> chosen_;
    std::set<std::string> unread_;  // of chosen_
    std::map<std::string, Copy> copy_;
    std::map<std::string, Zxid> newest_;  // the newest mzxid that was ever reported
    std::set<std::string> names_;
    Zxid settled_at_{};
    bool is_resting_ = false;
    bool is_writing_ = true;
};

}  // namespace coord
