#include "agent/discovery/nss/name_links.hpp"

#include "coord/base/async.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <glob.h>
#include <utility>

namespace agent::nss {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr auto looks_every = 10s;  // for the module, and for links to renew
constexpr int renewed_together_max = 100;
// After changes, the next ones wait four times as long as these took, within these bounds.
constexpr int rest_share = 4;
constexpr auto pause_min = 100ms;
constexpr auto pause_max = 1s;
constexpr auto silence = 3600s;  // after a failure was logged

bool is_installed(const std::string& module) {
    ::glob_t found{};
    const bool is_there = ::glob(module.c_str(), GLOB_NOSORT, nullptr, &found) == 0;
    ::globfree(&found);
    return is_there;
}

}  // namespace

NameLinks::NameLinks(boost::asio::io_context& io,
                     const host::Clocks& clocks,
                     host::Threads& threads,
                     NameLinkOptions options,
                     std::function<catalog::Publication()> everything)
    : clocks_(clocks),
      options_(std::move(options)),
      everything_(std::move(everything)),
      folder_(options_.folder),
      links_(metrics_, "roster_name_links", "Links for libnss-roster."),
      left_out_(metrics_,
                "roster_name_links_left_out",
                "Services without a link for libnss-roster because there are too many."),
      written_(metrics_, "roster_name_links_written_total", "Links written for libnss-roster."),
      failures_(metrics_,
                "roster_name_links_failures_total",
                "Links for libnss-roster that could not be written."),
      thread_(threads.make_executor(1)),
      looking_(io,
               "look for libnss",
               {.every = looks_every},
               [this](const auto& run) { return look(run); }),
      writing_(io, "name links", {}, [this](const auto& run) { return write_changes(run); }) {}

NameLinks::~NameLinks() { stop(host::Ending::restarts); }

void NameLinks::start() {
    writing_.start_asleep();
    looking_.start();
}

void NameLinks::publish(const catalog::Publication& publication) {
    if (!is_on_) return;
    is_complete_ = is_complete_ || (publication.synced && publication.connected);
    Changes more;
    for (const auto& [before, after] : publication.services)
        more.services[(after ? after : before)->name] = after;
    send(std::move(more));
}

void NameLinks::publish(const connections::VirtualNames& names) {
    if (!options_.find_virtual) return;
    if (!virtual_services_) virtual_services_.emplace();
    std::set<std::string> changed;
    for (const auto& change : names.changes) {
        changed.insert(change.service);
        if (change.after)
            virtual_services_->insert(change.service);
        else
            virtual_services_->erase(change.service);
    }
    send_virtual(changed);
}

// An updated name, or a wildcard, wins over a virtual name.
void NameLinks::publish(const dns_updates::DynamicPublication& publication) {
    const auto is_virtual = [](const auto& change) {
        return change.either().name.ends_with(".virtual");
    };
    if (virtual_services_ && std::ranges::any_of(publication.changes, is_virtual))
        send_virtual(*virtual_services_);
}

void NameLinks::send_virtual(const std::set<std::string>& services) {
    if (!is_on_) return;
    Changes more;
    for (const auto& service : services) more.virtuals[service] = options_.find_virtual(service);
    send(std::move(more));
}

void NameLinks::send(Changes more) {
    const bool knows_all = is_complete_ && (!options_.find_virtual || virtual_services_);
    more.completes = knows_all && !std::exchange(has_removed_leftovers_, true);
    if (more.services.empty() && more.virtuals.empty() && !more.completes) return;
    writing_.wake();
    for (auto& [name, view] : more.services) changes_.services[name] = std::move(view);
    for (const auto& [name, address] : more.virtuals) changes_.virtuals[name] = address;
    changes_.completes |= more.completes;
}

void NameLinks::stop(host::Ending ending) {
    is_on_ = false;
    looking_.stop();
    writing_.stop();
    thread_->post([this, ending] {
        if (table_ && ending == host::Ending::leaves) remove_all();
        table_.reset();
    });
    thread_->join();
}

coord::Task<void> NameLinks::look(coord::Loop::Run run) {
    const auto work = [this] { return look_for_module(); };
    const bool is_on = co_await coord::on_disk(*thread_, work);
    if (run.has_ended() || std::exchange(is_on_, is_on) || !is_on) co_return;
    is_complete_ = has_removed_leftovers_ = false;
    if (virtual_services_) send_virtual(*virtual_services_);
    publish(everything_());
}

// It rests afterwards: waking the thread for each of many changes costs more than writing them.
coord::Task<void> NameLinks::write_changes(coord::Loop::Run run) {
    auto changes = std::exchange(changes_, {});
    const auto work = [this, &changes] {
        const auto begun = std::chrono::steady_clock::now();
        if (table_) write(std::exchange(changes, {}));
        return std::chrono::steady_clock::now() - begun;
    };
    const auto took = co_await coord::on_disk(*thread_, work);
    if (run.has_ended()) co_return;
    writing_.rest(std::clamp<coord::Loop::Duration>(rest_share * took, pause_min, pause_max));
}

// ---- on the thread

// libnss-roster compares it with the expiry of a link.
std::chrono::seconds NameLinks::seconds_since_boot() const {
    return std::chrono::floor<std::chrono::seconds>(clocks_.since_boot());
}

bool NameLinks::look_for_module() {
    const bool is_wanted = options_.wanted ? *options_.wanted : is_installed(options_.module);
    const bool is_news = std::exchange(is_wanted_, is_wanted) != is_wanted;
    if (is_wanted && !table_) switch_on();
    if (!is_wanted && is_news) switch_off();
    renew();
    return table_.has_value();
}

void NameLinks::switch_on() {
    const auto failure = folder_.open();
    tell(failure);
    if (!failure.empty()) return;
    table_.emplace(options_.rules);
    coord::logger("agent.names")
        .info("keeping links for libnss-roster folder={}", options_.folder.string());
}

// Also removes the links of an earlier run.
void NameLinks::switch_off() {
    if (std::exchange(table_, std::nullopt))
        coord::logger("agent.names").info("links removed: libnss-roster is not installed");
    std::error_code unknown;
    if (!std::filesystem::exists(options_.folder, unknown)) return;
    remove_all();
    folder_.close();
}

void NameLinks::remove_all() {
    for (const auto& name : folder_.list()) folder_.remove(name);
    links_.set(0);
    left_out_.set(0);
}

void NameLinks::write(const Changes& changes) {
    const auto now = seconds_since_boot();
    for (const auto& [name, view] : changes.services) {
        if (const auto link = table_->put(name, view, now)) write(*link);
    }
    for (const auto& [service, address] : changes.virtuals) {
        if (const auto link = table_->put_virtual(service, address, now)) write(*link);
    }
    if (changes.completes) remove_leftovers();
    count_links();
}

void NameLinks::remove_leftovers() {
    for (const auto& name : folder_.list()) {
        if (!table_->has_link(name)) folder_.remove(name);
    }
}

// In small steps, so that changes do not wait.
void NameLinks::renew() {
    if (!table_) return;
    const auto now = seconds_since_boot();
    for (int i = 0; i < renewed_together_max; ++i) {
        const auto link = table_->renew(now);
        if (!link) return count_links();
        write(*link);
    }
    thread_->post([this] { renew(); });
}

void NameLinks::write(const NameLink& link) {
    const bool is_gone = link.target.empty();
    const auto failure = is_gone ? folder_.remove(link.name) : folder_.put(link.name, link.target);
    tell(failure);
    if (failure.empty() && !is_gone) written_.add();
    if (!failure.empty()) failures_.add();
    if (!failure.empty() && !is_gone) table_->failed(link.name, seconds_since_boot());
}

void NameLinks::count_links() {
    links_.set(table_->links());
    left_out_.set(table_->left_out());
}

// A full disk would otherwise fill the log.
void NameLinks::tell(const std::string& failure) {
    const auto now = seconds_since_boot();
    if (failure.empty() || now < silent_until_) return;
    silent_until_ = now + silence;
    fault_.raise(
        fmt::format("cannot write links for libnss-roster, their names are left to DNS why=\"{}\"",
                    failure),
        silence);
}

}  // namespace agent::nss
