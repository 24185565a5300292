// Tested by: tests/system/returning_primary_test.py
#include "agent/discovery/checks/role_keeper.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/file.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <system_error>
#include <tuple>

namespace agent::checks {
namespace {

constexpr std::chrono::milliseconds roles_reviewed_every{20};  // at most
// After the review of a large service, the thread has so many times as long for other work.
constexpr int review_rest_factor = 9;
constexpr std::chrono::nanoseconds review_rest_max = std::chrono::seconds(1);
constexpr std::chrono::hours damage_reported_for{1};
constexpr std::size_t unregistered_roles_max = 1000;
constexpr std::size_t roles_file_bytes_max = std::size_t{64} << 20U;
constexpr std::size_t role_problems_max = 4;

struct RolesFile {
    std::vector<verdict::RoleRecord> roles = {};
};

constexpr auto fields_of(const RolesFile*) {
    return std::tuple{Field{&RolesFile::roles, {.znode = "roles"}}};
}

Parsed<RolesFile> read_roles(const std::filesystem::path& path) {
    try {
        const coord::File file(path, coord::File::Mode::read);
        if (file.size() > roles_file_bytes_max) return {std::nullopt, "it is too large"};
        return decode_fields<RolesFile>(file.read(0, file.size()));
    } catch (const std::system_error& failure) {
        if (failure.code() == std::errc::no_such_file_or_directory) return {RolesFile(), {}};
        return {std::nullopt, failure.what()};
    }
}

coord::Fallible write_roles(const std::filesystem::path& path, const RolesFile& content) {
    try {
        coord::replace_file(path, boost::json::serialize(fields_json(content, &Keys::znode)));
        return {};
    } catch (const std::system_error& failure) {
        return coord::failure(failure.what());
    }
}

}  // namespace

RoleKeeper::RoleKeeper(coord::Client& client,
                       registry::Registrar& registrar,
                       RoleKeeperOptions options)
    : client_(client),
      registrar_(registrar),
      options_(std::move(options)),
      boot_and_session_(options_.boot_id + " "),
      reviewing_(client.io(), "roles", {.pace = roles_reviewed_every}, [this] { review(); }) {}

void RoleKeeper::start() {
    load();
    waits_until_ = std::chrono::steady_clock::now() + options_.session_timeout;
    reviewing_.start_asleep();
    saving_.start_asleep();
    review();
}

void RoleKeeper::stop() {
    if (saving_.is_started() && list_records() != saved_)
        options_.disk.post([path = options_.file, all = list_records()] {
            std::ignore = write_roles(path, {all});
        });
    reviewing_.stop();
    saving_.stop();
}

// The registrar writes its instances only after its node, so they do not get ahead of this.
void RoleKeeper::on_session_state(coord::SessionState state) {
    if (state != coord::SessionState::connected) return;
    const auto session = static_cast<std::uint64_t>(client_.session().id);
    const auto current = fmt::format("{} {:016x}", options_.boot_id, session);
    if (std::exchange(boot_and_session_, current) == current) return;
    has_connected_ = true;
    for (auto& [key, role] : roles_) role.seen_before = find_last_write(role);
    waits_until_ = std::chrono::steady_clock::now() + options_.session_timeout;
    if (reviewing_.is_started()) review();
}

void RoleKeeper::publish(const catalog::Publication& publication) {
    if (roles_.empty() && options_.watch.roles().empty()) return;
    const auto concerns_roles = [this](const auto& change) {
        const auto& service = change.either();
        const auto is_of_it = [&](const auto& role) {
            return catalog::is_same_name(role.second.record.service, service.name);
        };
        return !service.instances.on_node(registrar_.node().name).empty() ||
               std::ranges::any_of(roles_, is_of_it);
    };
    if (std::ranges::any_of(publication.services, concerns_roles)) reviewing_.wake();
}

void RoleKeeper::add_new_roles() {
    for (const auto& [check, role] : options_.watch.roles()) {
        const auto local = registrar_.services().get(role.first);
        if (!local) continue;
        const verdict::RoleRecord blank{
            fold_case(local->definition.name), role.first, fold_case(role.second)};
        auto& known = roles_[{blank.id, blank.tag}];
        if (known.record.service != blank.service) known = {{blank}};
    }
}

// Returns 0 if the catalog lacks the instance.
CatalogIndex RoleKeeper::find_last_write(const Kept& role) const {
    const auto own = options_.catalog.find_instance(registrar_.node().name, role.record.id);
    return own ? own->modify_index : CatalogIndex();
}

// Returns whether the tag is withheld. The catalog has caught up with a new session when it shows a
// new write of the instance. One that is not registered yet waits for that, however late it comes.
bool RoleKeeper::review(Kept& role, Time now) {
    const auto& record = role.record;
    const bool is_returning =
        !record.held_in.empty() && !record.held_in.starts_with(boot_and_session_);
    const bool waits = now < waits_until_;
    if (!has_connected_) return role.is_withheld || (is_returning && waits);
    const auto written = find_last_write(role);
    if (written == CatalogIndex() && (is_returning || role.is_withheld)) return true;
    if (is_returning && written == role.seen_before) return role.is_withheld || waits;
    const auto all = catalog::unite(options_.catalog.find_spellings(record.service));
    const auto& instances = instances_of(all.get());
    if (is_returning && waits && verdict::awaits_replica(record, instances)) return true;
    verdict::review(role, instances, registrar_.node().name, boot_and_session_, now);
    if (role.settles_at) reviewing_.wake_at(*role.settles_at);
    return role.is_withheld || (waits && !record.successor.empty() && record.held_in.empty());
}

void RoleKeeper::review() {
    const auto now = std::chrono::steady_clock::now();
    add_new_roles();
    registry::WithheldTags withheld;
    for (auto& [key, role] : roles_)
        if (review(role, now)) withheld.insert(key);
    if (!withheld.empty() && now < waits_until_) reviewing_.wake_at(waits_until_);
    registrar_.set_withheld_tags(std::move(withheld));
    forget_surplus(now);
    saving_.wake();
    const auto took = std::chrono::steady_clock::now() - now;
    reviewing_.rest(std::min(review_rest_factor * took, review_rest_max));
}

// An instance that was deregistered may return, so its role is kept for as long as there is room.
void RoleKeeper::forget_surplus(Time now) {
    std::erase_if(roles_, [](const auto& one) { return one.second.record.is_blank(); });
    std::size_t unregistered = 0;
    for (auto& [key, role] : roles_) {
        if (registrar_.services().contains(role.record.id))
            role.registered_at = now;
        else
            ++unregistered;
    }
    const auto time_of = [](const auto& one) { return one.second.registered_at; };
    for (; unregistered > unregistered_roles_max; --unregistered)
        roles_.erase(std::ranges::min_element(roles_, {}, time_of));
}

void RoleKeeper::load() {
    const auto read = read_roles(options_.file);
    if (!read.value)
        return not_read_.raise(fmt::format("roles not restored file={} why=\"{}\"",
                                           options_.file.string(),
                                           read.error),
                               damage_reported_for);
    saved_ = read.value->roles;
    for (const auto& record : *saved_) {
        auto& role = roles_[{record.id, record.tag}];
        role.record = record;
        role.is_withheld = record.held_in.empty();
    }
}

RoleKeeper::Records RoleKeeper::list_records() const {
    Records all;
    for (const auto& [key, role] : roles_) all.push_back(role.record);
    return all;
}

coord::Task<void> RoleKeeper::save(coord::Loop::Run run) {
    RolesFile content{list_records()};
    if (content.roles == saved_) co_return;
    saved_.reset();
    auto writing = coord::on_disk(
        options_.disk, [path = options_.file, content] { return write_roles(path, content); });
    const auto written = co_await std::move(writing);
    if (run.has_ended()) co_return;
    if (written.failed()) {
        not_written_.raise(
            fmt::format("roles not saved for the next start why=\"{}\"", written.why()));
        co_return saving_.retry();
    }
    saved_ = std::move(content.roles);
    not_written_.clear();
}

Problems RoleKeeper::problems() const {
    Problems all;
    for (const auto& [key, role] : roles_) {
        if (role.holder.empty() || all.size() >= role_problems_max) continue;
        const auto local = registrar_.services().get(role.record.id);
        if (!local) continue;
        const auto& service = local->definition.name;
        all.push_back(
            {.name = "role_withheld",
             .text = fmt::format(
                 "{0} on {1} lacks the tag {2} although its check passes, because {3} has "
                 "replaced it: make {0} on {1} a replica, or demote {3} to give the role back",
                 role.record.id,
                 registrar_.node().name,
                 role.record.tag,
                 role.holder),
             .about = role.record.id,
             .service = service,
             .next = "roster services " + shell_argument(service)});
    }
    return all;
}

}  // namespace agent::checks
