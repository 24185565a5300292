#pragma once
// Znodes with versions and transactions, without a server, for the planner and the index.

#include "modules/fleet/jobs/planner.hpp"

#include <deque>
#include <map>
#include <string>
#include <variant>

namespace agent::jobs {

class ModelTree {
public:
    // All operations, or none.
    bool commit(const Transaction& ops) {
        auto after = znodes;
        std::vector<std::string> changed;
        for (const auto& op : ops)
            if (!std::visit([&](const auto& one) { return apply(one, after, changed); }, op))
                return false;
        znodes = std::move(after);
        history.insert(history.end(), changed.begin(), changed.end());
        return true;
    }
    void put(const std::string& path, const std::string& data) {
        commit({znodes.contains(path) ? coord::Op(coord::SetDataOp{path, data})
                                      : coord::CreateOp{path, data}});
    }
    // Tells the index of the change with this place in `history`.
    void tell(JobIndex& index, std::size_t change) const {
        const auto found = znodes.find(history.at(change));
        if (found == znodes.end())
            index.remove(history.at(change), now_ms);
        else
            std::ignore = index.put(found->second);
    }

    [[nodiscard]] Job job(Number number) const {
        return decode_job(znodes.at(job_path(number)).data).value.value();
    }
    [[nodiscard]] std::optional<HostTask> task(const std::string& host, Number number) const {
        const auto found = znodes.find(task_path(host, number));
        return found == znodes.end() ? std::nullopt : decode_task(found->second.data).value;
    }

    std::map<std::string, coord::CachedZnode> znodes;
    std::deque<std::string> history;  // the paths that have changed
    std::int64_t now_ms = 1'000'000;
    coord::Zxid zxid = {};  // of all writes

private:
    using Znodes = std::map<std::string, coord::CachedZnode>;
    using Paths = std::vector<std::string>;

    static bool has(const Znodes& in, const std::string& path, std::int32_t version) {
        return in.contains(path) && (version == -1 || in.at(path).stat.version == version);
    }
    bool apply(const coord::CreateOp& op, Znodes& in, Paths& changed) const {
        changed.push_back(op.path);
        return in
            .emplace(op.path,
                     coord::CachedZnode{
                         op.path,
                         op.data,
                         {.czxid = zxid, .mzxid = zxid, .ctime = now_ms, .mtime = now_ms}})
            .second;
    }
    bool apply(const coord::SetDataOp& op, Znodes& in, Paths& changed) const {
        if (!has(in, op.path, op.version)) return false;
        auto& znode = in.at(op.path);
        znode.data = op.data;
        znode.stat.mtime = now_ms;
        znode.stat.mzxid = zxid;
        ++znode.stat.version;
        changed.push_back(op.path);
        return true;
    }
    static bool apply(const coord::RemoveOp& op, Znodes& in, Paths& changed) {
        changed.push_back(op.path);
        return has(in, op.path, op.version) && in.erase(op.path) == 1;
    }
    static bool apply(const coord::CheckOp& op, Znodes& in, Paths&) {
        return has(in, op.path, op.version);
    }
};

inline Job job_for(std::vector<std::string> hosts, std::uint32_t batch = 0) {
    return {.id = "0a1b2c3d",
            .kind = "command",
            .name = "restart",
            .steps = {"run"},
            .hosts = std::move(hosts),
            .batch = batch,
            .by = "root"};
}

inline std::string offering_restart() { return encode(Offers{{{"command", "restart"}}}); }

}  // namespace agent::jobs
