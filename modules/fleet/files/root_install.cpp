#include "modules/fleet/files/root_install.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/host/async_mutex.hpp"
#include "agent/base/host/trusted_config.hpp"
#include "agent/base/host/writers.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/plain_name.hpp"
#include "coord/base/log.hpp"
#include "modules/fleet/files/settings.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace agent::files {
namespace {

constexpr std::size_t request_bytes_max = 2 * version_bytes_max;
constexpr std::chrono::seconds disk_patience{30};

Parsed<FilesConfig> find_root_set(const std::filesystem::path& config, const std::string& name) {
    auto trusted = host::read_trusted_config(config);
    if (!trusted.value) return {{}, std::move(trusted.error)};
    auto& sets = trusted.value->modules.edit<TakenSets>();
    const auto found = std::find_if(
        sets.begin(), sets.end(), [&](const auto& one) { return one.set == name && one.as_root; });
    if (found == sets.end())
        return {{}, config.string() + " has no set \"" + name + "\" with as_root = true"};
    // The files themselves may belong to the program that reads them.
    std::vector<std::filesystem::path> folders{StagingFolder(name, found->into).folder()};
    for (const auto& [entry, target] : found->into)
        folders.push_back(std::filesystem::path(target).parent_path());
    for (const auto& folder : folders) {
        if (const auto checked = host::check_writers(folder / "new"); checked.failed())
            return {{}, checked.why()};
    }
    return {std::move(*found), {}};
}

class RootInstaller {
public:
    RootInstaller(boost::asio::io_context& io, std::filesystem::path config)
        : io_(io), config_(std::move(config)) {}

    coord::Task<std::string> answer(std::string line) {
        const auto reply = co_await perform(std::move(line));
        co_return boost::json::serialize(fields_json(reply, &Keys::znode)) + "\n";
    }

private:
    coord::Task<InstallReply> perform(std::string line) {
        std::optional<InstallRequest> request;
        if (line.size() <= request_bytes_max) request = decode_fields<InstallRequest>(line).value;
        if (!request || !is_plain_name(request->set))
            co_return InstallReply{"the root helper got a malformed request"};
        auto found =
            co_await coord::on_disk(disk_, [&] { return find_root_set(config_, request->set); });
        if (!found.value) co_return InstallReply{std::move(found.error)};
        if (request->verb == InstallVerb::stage || request->verb == InstallVerb::activate)
            coord::logger("agent.root")
                .info("{} set={} version={}",
                      words(request->verb).at(static_cast<std::size_t>(request->verb)),
                      request->set,
                      request->label.number);
        // An agent that has restarted may ask before the work for its predecessor is done.
        auto& mutex = mutexes_.try_emplace(request->set, io_).first->second;
        const auto lock = co_await mutex.lock();
        co_return co_await install(
            io_, host::linux_programs(), disk_, std::move(*found.value), std::move(*request));
    }

    boost::asio::io_context& io_;
    std::filesystem::path config_;
    coord::ThreadPool disk_{2};
    std::map<std::string, host::AsyncMutex> mutexes_;  // by set
};

}  // namespace

coord::Task<InstallReply> install_as_root(boost::asio::io_context& io,
                                          std::string socket,
                                          FilesConfig config,
                                          InstallRequest request) {
    // The helper may reload twice, after as many commands for an earlier request.
    const host::LocalSocket helper{std::move(socket), 4 * config.timeout + disk_patience};
    auto line = std::string(root_duty_name) + " " +
                boost::json::serialize(fields_json(request, &Keys::znode, Defaults::written));
    const auto answer = co_await host::ask_root_helper(io, helper, std::move(line));
    if (!answer.value) co_return InstallReply{answer.error};
    auto reply = decode_fields<InstallReply>(*answer.value).value;
    if (!reply || (!reply->installed && reply->error.empty()))
        co_return InstallReply{host::invalid_helper_reply};
    co_return std::move(*reply);
}

host::RootDuty make_root_duty(boost::asio::io_context& io, std::filesystem::path config) {
    return [installer = std::make_shared<RootInstaller>(io, std::move(config))](std::string line) {
        return installer->answer(std::move(line));
    };
}

}  // namespace agent::files
