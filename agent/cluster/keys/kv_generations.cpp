#include "agent/cluster/keys/kv_generations.hpp"

#include <utility>
#include <variant>

namespace agent::keys {
namespace {

constexpr std::uint64_t generation_count = 1000;

bool is_generation(std::string_view path) { return path.starts_with(generations_root); }

}  // namespace

// FNV-1a.
std::string generation_path(std::string_view key) {
    std::uint64_t hash = 0xCBF29CE484222325U;
    for (const char each : key) hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001B3U;
    return std::string(generations_root) + "/" + std::to_string(hash % generation_count);
}

std::set<std::string> generations_in(const std::vector<coord::Op>& ops) {
    std::set<std::string> paths;
    for (const auto& each : ops) {
        const auto path =
            std::visit([](const auto& op) { return std::string_view(op.path); }, each);
        if (is_generation(path)) paths.emplace(path);
    }
    return paths;
}

void expect_generations(const Generations& generations, std::vector<coord::Op>& ops) {
    for (auto& each : ops) {
        auto* const check = std::get_if<coord::CheckOp>(&each);
        if (check == nullptr || !is_generation(check->path)) continue;
        const auto found = generations.find(check->path);
        check->version = found == generations.end() ? 0 : found->second;
    }
}

coord::Task<coord::Result<Generations>> read_generations(coord::Client& client,
                                                         std::set<std::string> paths) {
    Generations generations;
    if (paths.empty()) co_return generations;
    const std::vector<std::string> listed(paths.begin(), paths.end());
    const auto found = co_await client.get_data_of(listed);
    if (!found) co_return found.error();
    std::vector<coord::Op> missing;
    for (std::size_t i = 0; i < listed.size(); ++i) {
        const auto& znode = found->at(i);
        generations[listed[i]] = znode ? znode->stat.version : 0;
        if (!znode) missing.emplace_back(coord::CreateOp{listed[i], ""});
    }
    if (missing.empty()) co_return generations;
    // If another agent is faster, some are still missing. Then the write conflicts, and is retried.
    auto made = co_await client.multi(missing);
    if (made && made->first_error() == coord::Errc::no_node) {
        const auto root = co_await client.ensure_path(std::string(generations_root));
        if (!root) co_return root.error();
        made = co_await client.multi(std::move(missing));
    }
    if (!made) co_return made.error();
    co_return generations;
}

}  // namespace agent::keys
