// Tested by: tests/system/replaced_servers_test.py
// Its rules are tested in tests/agent/cluster/authority/host_token_test.cpp.
#include "agent/cluster/authority/host_token_store.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/shared_secret.hpp"
#include "coord/base/async.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

coord::Task<std::optional<bool>> is_barred(const AuthorityTree& tree, std::string what) {
    const auto found = co_await tree.client.exists(tree.path("revoked/" + escape_component(what)));
    if (!found && found.error() != coord::Errc::no_node) co_return std::nullopt;
    co_return found.has_value();
}

coord::Task<bool> bar(const AuthorityTree& tree, std::string what) {
    co_await tree.make_parent("revoked");
    std::vector<coord::Op> ops{
        create_for_servers(tree.path("revoked/" + escape_component(what)), "")};
    static_cast<void>(co_await tree.client.multi(std::move(ops)));
    const auto is_done = co_await is_barred(tree, what);
    co_return is_done.value_or(false);
}

}  // namespace

coord::Task<std::optional<bool>> is_secret_distrusted(const AuthorityTree& tree) {
    const auto secret = read_secret(tree.cluster.secret_file).value;
    if (!secret) co_return false;
    co_return co_await is_barred(tree, "secret " + signer_of(*secret));
}

coord::Task<bool> distrust_secret(const AuthorityTree& tree) {
    const auto secret = read_secret(tree.cluster.secret_file).value;
    if (!secret) co_return tree.cluster.voters == 0 && tree.cluster.tokens.empty();
    co_return co_await bar(tree, "secret " + signer_of(*secret));
}

coord::Task<std::string> refuse_host_token(const AuthorityTree& tree, TokenTerms terms) {
    const auto token = "the token \"" + terms.name + "\"";
    if (std::ranges::count(tree.cluster.tokens, terms.name) == 0)
        co_return token + " is not in cluster.tokens of this server";
    if (terms.until_ms != 0 && terms.until_ms < tree.clock_ms()) co_return token + " has expired";
    const auto synced = co_await tree.client.sync(tree.root);
    const auto is_revoked = co_await is_barred(tree, "token " + terms.name);
    const auto is_distrusted = co_await is_secret_distrusted(tree);
    if (!synced || !is_revoked || !is_distrusted) co_return no_answer;
    if (*is_revoked) co_return token + " was revoked: make one with another --name";
    co_return *is_distrusted ? secret_is_distrusted : "";
}

coord::Task<void> note_host_token(const AuthorityTree& tree, TokenTerms terms) {
    const auto path = tree.path("tokens/" + terms.name);
    const auto found = co_await tree.client.get_data(path);
    if (found && found->data == format(terms)) co_return;
    co_await tree.make_parent("tokens");
    std::vector<coord::Op> ops;
    if (found) ops.emplace_back(coord::RemoveOp{path});  // Its age counts from now.
    ops.emplace_back(create_for_servers(path, format(terms)));
    static_cast<void>(co_await tree.client.multi(std::move(ops)));
}

coord::Task<std::vector<Invitation>> list_host_tokens(const AuthorityTree& tree) {
    std::vector<Invitation> all;
    if (tree.cluster.tokens.empty()) co_return all;
    const auto is_distrusted = co_await is_secret_distrusted(tree);
    if (is_distrusted.value_or(false)) co_return all;
    for (const auto& name : tree.cluster.tokens) {
        const auto is_revoked = co_await is_barred(tree, "token " + name);
        if (is_revoked.value_or(false)) continue;
        const auto found = co_await tree.client.get_data(tree.path("tokens/" + name));
        const auto terms = parse_terms(found ? found->data : "").value_or(TokenTerms());
        all.push_back({.until_ms = terms.until_ms,
                       .hosts = 0,
                       .by = "cluster.tokens",
                       .id = name,
                       .is_disposable = terms.is_disposable,
                       .is_in_files = found.has_value(),
                       .since_ms = found ? found->stat.ctime : 0});
    }
    co_return all;
}

coord::Task<std::variant<std::monostate, Refusal>> revoke_host_token(const AuthorityTree& tree,
                                                                     std::string name) {
    const bool is_done = co_await bar(tree, "token " + name);
    if (!is_done) co_return Refusal{no_answer};
    co_return std::monostate();
}

}  // namespace agent::authority
