// What an import reads: a file of keys, or the responses of whatever listens at Consul's address.

#include "agent/cli/import/consul_items.hpp"
#include "agent/cli/import/key_list.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <boost/json.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

namespace cli = agent::cli;

std::pair<std::vector<cli::ListedKey>, std::string> read_keys(std::string_view text,
                                                              std::size_t piece_bytes) {
    std::vector<cli::ListedKey> keys;
    cli::KeyListReader reader;
    for (std::size_t at = 0; at < text.size(); at += piece_bytes)
        reader.read(text.substr(at, piece_bytes),
                    [&](auto key) { keys.push_back(std::move(key)); });
    reader.finish();
    return {keys, reader.error()};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(bytes), size);
    auto whole = read_keys(text, size);
    fuzz::expect(whole == read_keys(text, 1));
    for (auto& key : whole.first) {
        key.session.clear();
        const auto again = read_keys("[" + cli::format_listed_key(key) + "]", 7);
        fuzz::expect(again.second.empty() && again.first == std::vector{key});
    }

    boost::system::error_code malformed;
    const auto item = boost::json::parse(text, malformed);
    const auto& checks = cli::list_at(item, "Checks");
    const cli::DatacenterSwap swap{"old", "new"};
    for (const auto& form : {cli::policy_form(item, swap),
                             cli::holder_form(item, swap),
                             cli::query_form(item),
                             cli::node_form(item, checks),
                             cli::service_form(item, checks)})
        fuzz::expect(cli::name_differences(form, form).empty());
    cli::name_mesh_rules(std::string(text));
    cli::name_replaced_rule(std::string(text));
    const auto pairing = cli::pair_items(checks, cli::list_at(item, "Roles"), cli::policy_name);
    fuzz::expect(pairing.pairs.size() == checks.size());
    cli::name_foreign_templates(item);
    return 0;
}
