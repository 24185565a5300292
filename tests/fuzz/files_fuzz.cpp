// All outside input about sets of files: pushes, versions, decisions, histories,
// reports, manifests, and requests to the root helper.

#include "agent/base/model/field_reader.hpp"
#include "modules/fleet/files/install.hpp"
#include "modules/fleet/files/manifest.hpp"
#include "modules/fleet/files/rollout.hpp"
#include "modules/fleet/routes/files.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <filesystem>

namespace {

void expect_inside(const agent::files::Files& files) {
    for (const auto& [name, file] : files) {
        const auto path = (std::filesystem::path("/set") / name).lexically_normal();
        fuzz::expect(!name.empty() && path.string() == "/set/" + name);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    namespace files = agent::files;
    const std::string text(fuzz::Input(bytes, size).rest());
    if (const auto version = files::decode_files(text).value) expect_inside(*version);
    if (const auto push = http::fleet::decode_push("web", text).value;
        push && !push->request.rollback) {
        const auto pushed = files::combine(push->request.files);
        expect_inside(pushed);
        fuzz::expect(files::decode_files(encode(pushed)).value == pushed);
    }
    const auto decision = files::decode_decision(text).value.value_or(files::Decision());
    files::plan_catch_up(decision, "host1", files::InstalledVersion(), true);
    if (auto history = files::decode_history(text).value) {
        files::find_earlier(*history);
        files::add_push(*history, decision, {.label = label_for(*history, "digest")});
        fuzz::expect(history->pushes.size() <= files::pushes_max);
    }
    std::ignore = files::decode_report(text);
    std::ignore = agent::decode_fields<files::InstallRequest>(text);
    std::ignore = agent::decode_fields<files::Manifest>(text);
    return 0;
}
