#include "agent/fleet/repair/permits.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "coord/base/path_component.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace agent::repair {
namespace {

using coord::Errc;

constexpr std::size_t claim_bytes_max = std::size_t{64} << 10U;
constexpr std::chrono::seconds rewrite_after{1};
constexpr std::string_view others_first = "another repair is just beginning";

bool lists(const std::vector<std::string>& names, const std::string& name) {
    return std::find(names.begin(), names.end(), name) != names.end();
}

std::string encode_claim(const Claim& claim) {
    return boost::json::serialize(fields_json(claim, &Keys::znode));
}

}  // namespace

std::optional<Claim> decode_claim(std::string_view znode) {
    return znode.size() > claim_bytes_max ? std::nullopt : decode_fields<Claim>(znode).value;
}

std::string find_obstacle(const std::map<std::string, Claim>& claims,
                          const std::string& node,
                          const PermitRequest& request) {
    std::size_t others = 0;
    bool is_counted = false;  // this host repairs already
    for (const auto& [host, claim] : claims) {
        if (!claim.repairing.empty() && host != node) ++others;
        is_counted = is_counted || (!claim.repairing.empty() && host == node);
        if (request.service.empty()) continue;
        if (lists(claim.repairing, request.service)) return "another instance is being repaired";
        if (request.may_harm && lists(claim.unmended, request.service) && host != node)
            return "repair has not helped the instance on " + host;
    }
    if (is_counted || others < request.hosts_max) return "";
    return "as many hosts as allowed are being repaired";
}

struct Permits::State : std::enable_shared_from_this<State> {
    State(coord::Client& its_client, std::string its_node)
        : client(its_client),
          node(std::move(its_node)),
          path(std::string(repairs_root) + "/" + coord::escape_component(node)),
          pause(client.io()) {}

    struct AllClaims {
        std::map<std::string, Claim> claims;
        std::int32_t version = 0;  // of the parent: each new permit raises it
    };

    coord::Task<coord::Result<AllClaims>> read() {
        const std::string root(repairs_root);
        auto children = co_await client.get_children(root);
        if (!children && children.error() == Errc::no_node) {
            (void)co_await client.ensure_path(root);
            children = co_await client.get_children(root);
        }
        if (!children) co_return children.error();
        std::vector<std::string> paths;
        for (const auto& name : children->names) paths.push_back(root + "/" + name);
        const auto znodes = co_await client.get_data_of(std::move(paths));
        if (!znodes) co_return znodes.error();
        AllClaims all{{}, children->stat.version};
        for (std::size_t i = 0; i < znodes->size(); ++i) {
            const auto& znode = znodes->at(i);
            const auto host = coord::read_component(children->names[i]);
            if (znode && host) all.claims[*host] = decode_claim(znode->data).value_or(Claim());
        }
        co_return all;
    }

    coord::Task<coord::Result<std::string>> take(const PermitRequest& request) {
        auto all = co_await read();
        if (!all) co_return all.error();
        auto obstacle = find_obstacle(all->claims, node, request);
        if (!obstacle.empty()) co_return obstacle;
        auto next = claim;
        next.repairing.push_back(request.service);
        std::vector<coord::Op> ops{coord::SetDataOp{std::string(repairs_root), {}, all->version}};
        if (all->claims.contains(node)) ops.emplace_back(coord::RemoveOp{path});
        ops.emplace_back(coord::CreateOp{path, encode_claim(next), coord::CreateMode::ephemeral});
        const auto done = co_await client.multi(std::move(ops));
        is_dirty = is_dirty || !done;
        if (!done) co_return done.error();
        if (coord::is_conflict(done->first_error())) co_return std::string(others_first);
        if (done->first_error() != Errc::ok) co_return done->first_error();
        claim.repairing.push_back(request.service);
        co_return std::string();
    }

    void write_soon() {
        is_dirty = true;
        if (is_busy || is_stopped) return;
        is_busy = true;
        coord::spawn(client.io(), "claim", keep_written(shared_from_this()));
    }

    // An earlier session of this agent may still own the znode, so it is replaced.
    coord::Task<bool> write() {
        const auto found = co_await client.exists(path);
        if (!found && found.error() != Errc::no_node) co_return false;
        std::vector<coord::Op> ops;
        if (found) ops.emplace_back(coord::RemoveOp{path});
        if (claim != Claim()) {
            ops.emplace_back(
                coord::CreateOp{path, encode_claim(claim), coord::CreateMode::ephemeral});
            const auto made = co_await client.ensure_path(std::string(repairs_root));
            if (!made) co_return false;
        }
        if (ops.empty()) co_return true;
        const auto done = co_await client.multi(std::move(ops));
        co_return done && done->first_error() == Errc::ok;
    }

    static coord::Task<void> keep_written(std::shared_ptr<State> self) {
        while (!self->is_stopped && std::exchange(self->is_dirty, false)) {
            const bool is_written = co_await self->write();
            if (is_written || self->client.state() == coord::SessionState::closed) continue;
            self->is_dirty = true;
            self->pause.expires_after(rewrite_after);
            co_await self->pause.async_wait(coord::use_tuple);
        }
        self->is_busy = false;
    }

    coord::Client& client;
    const std::string node;
    const std::string path;
    Claim claim;
    bool is_dirty = false;
    bool is_busy = false;  // with take() or write()
    bool is_stopped = false;
    boost::asio::steady_timer pause;
};

Permits::Permits(coord::Client& client, std::string node)
    : state_(std::make_shared<State>(client, std::move(node))) {}

Permits::~Permits() { state_->is_stopped = true; }

coord::Task<coord::Result<std::string>> Permits::take(PermitRequest request) {
    const auto state = state_;
    if (std::exchange(state->is_busy, true)) co_return Errc::throttled_op;
    auto obstacle = co_await state->take(request);
    state->is_busy = false;
    if (state->is_dirty) state->write_soon();
    co_return obstacle;
}

void Permits::seize(const std::string& service) {
    state_->claim.repairing.push_back(service);
    state_->write_soon();
}

void Permits::release(const std::string& service) {
    auto& names = state_->claim.repairing;
    const auto found = std::find(names.begin(), names.end(), service);
    if (found != names.end()) names.erase(found);
    state_->write_soon();
}

void Permits::set_unmended(std::vector<std::string> services) {
    services.resize(std::min(services.size(), claimed_max));
    if (services == state_->claim.unmended) return;
    state_->claim.unmended = std::move(services);
    state_->write_soon();
}

void Permits::refresh() { state_->write_soon(); }

const Claim& Permits::own() const { return state_->claim; }

}  // namespace agent::repair
