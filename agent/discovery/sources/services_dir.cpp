#include "agent/discovery/sources/services_dir.hpp"

#include "agent/base/config/file.hpp"
#include "agent/base/config/overlooked.hpp"
#include "agent/base/model/shell_word.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <sys/inotify.h>
#include <utility>
#include <vector>

namespace agent::sources {
namespace {

namespace asio = boost::asio;
namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds quiet{100};
constexpr std::chrono::milliseconds unquiet_max{1'000};
constexpr std::chrono::seconds absent_retry{1};
constexpr std::size_t files_max = 10'000;
constexpr std::size_t overlooked_named_max = 8;

bool same(const config::ServicesFile& a, const config::ServicesFile& b) {
    return a.services == b.services && a.node_checks == b.node_checks && a.repairs == b.repairs;
}

// A link whose target is gone counts, so that it is refused and its services stay.
bool is_file_or_dead_link(const fs::path& file) {
    std::error_code gone;
    return fs::is_regular_file(file, gone) ||
           (fs::is_symlink(file, gone) && !fs::exists(file, gone));
}

// The last valid declarations of a file, and its current error.
struct Declared {
    config::ServicesFile content;
    std::string error;
    bool was_read = false;  // it has been valid since the start
    bool is_link = false;   // no event names it when its target changes

    [[nodiscard]] bool needs_every_event() const { return is_link || !error.empty(); }
};

using Files = std::map<std::string, Declared>;  // by path; the directory is the same for all

struct Combined {
    config::ServicesFile all;
    std::vector<std::string> complaints;
};

template <class T>
void take_new(const std::vector<T>& declared,
              const std::string& noun,
              const std::string& file,
              std::map<std::string, std::string>& owners,
              std::vector<T>& out,
              std::vector<std::string>& complaints) {
    for (const auto& one : declared) {
        const auto [owner, is_new] = owners.emplace(one.id, file);
        if (is_new) {
            out.push_back(one);
        } else {
            complaints.push_back(file + ": " + noun + " \"" + one.id +
                                 "\" is already declared by " + owner->second);
        }
    }
}

std::size_t count_of_node(std::span<const CheckDefinition> checks) {
    return static_cast<std::size_t>(std::count_if(
        checks.begin(), checks.end(), [](const auto& check) { return check.service_id.empty(); }));
}

Combined combine(const Files& files) {
    Combined result;
    std::map<std::string, std::string> services;
    std::map<std::string, std::string> checks;
    std::size_t of_node = 0;
    for (const auto& [file, declared] : files) {
        const auto& [from_services, from_checks, repairs] = declared.content;
        take_new(from_services, "service", file, services, result.all.services, result.complaints);
        for (const auto& rule : repairs)
            if (!rule.service.empty() && services[rule.service] == file)
                result.all.repairs.push_back(rule);
        if (of_node + count_of_node(from_checks) > checks_per_service_max) {
            result.complaints.push_back(file +
                                        ": its checks outside services are ignored: a node can " +
                                        "have at most 64, including those of earlier files");
            continue;
        }
        const auto earlier = result.all.node_checks.size();
        take_new(from_checks, "check", file, checks, result.all.node_checks, result.complaints);
        of_node += count_of_node(std::span(result.all.node_checks).subspan(earlier));
        for (const auto& rule : repairs)
            if (rule.service.empty() && checks[rule.check] == file)
                result.all.repairs.push_back(rule);
    }
    return result;
}

}  // namespace

struct ServicesDir::State : std::enable_shared_from_this<State> {
    State(asio::io_context& io, fs::path path, Changed callback, config::Scripts allowed)
        : directory(std::move(path)),
          changed(std::move(callback)),
          scripts(allowed),
          inotify(io),
          timer(io) {}

    void start() {
        open();
        take_up();
    }

    void open() {
        if (directory.empty()) return;
        const int descriptor = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        if (descriptor < 0) {
            unwatched.raise(fmt::format("directory not watched path={} why=\"{}\"",
                                        directory.string(),
                                        std::strerror(errno)));
            return;
        }
        inotify.assign(descriptor);
        await_events();
    }

    // Watches the directory, if it exists and is not watched yet.
    void watch() {
        if (is_watched || !inotify.is_open()) return;
        constexpr std::uint32_t events = IN_CLOSE_WRITE | IN_MODIFY | IN_CREATE | IN_DELETE |
                                         IN_MOVED_FROM | IN_MOVED_TO | IN_ATTRIB | IN_DELETE_SELF |
                                         IN_MOVE_SELF | IN_ONLYDIR;
        watch_id = ::inotify_add_watch(inotify.native_handle(), directory.c_str(), events);
        is_watched = watch_id >= 0;
        is_all_due = true;
        if (is_watched)
            coord::logger("agent.services_dir")
                .info("directory watched path={}", directory.string());
    }

    void await_events() {
        inotify.async_read_some(asio::buffer(buffer),
                                [self = shared_from_this()](auto error, auto size) {
                                    if (error) return;
                                    self->look_at_events(size);
                                    self->arm();
                                    self->await_events();
                                });
    }

    // Notes which files have changed, and whether the directory itself went.
    void look_at_events(std::size_t size) {
        for (std::size_t at = 0; at + sizeof(::inotify_event) <= size;) {
            ::inotify_event event{};
            std::memcpy(&event, buffer.data() + at, sizeof(event));
            const auto* name = buffer.data() + at + sizeof(event);
            at += sizeof(event) + event.len;
            if ((event.mask & IN_Q_OVERFLOW) != 0) is_all_due = true;
            if (event.wd != watch_id) continue;
            if (event.len > 0 && changed_files.size() <= files_max)
                changed_files.insert((directory / name).string());
            if ((event.mask & IN_MOVE_SELF) != 0) {
                ::inotify_rm_watch(inotify.native_handle(), watch_id);
                is_watched = false;
            }
            if ((event.mask & IN_IGNORED) != 0) is_watched = false;
        }
    }

    void arm() {
        const auto now = Clock::now();
        if (!first_event) first_event = now;
        take_up_at(std::min(now + quiet, *first_event + unquiet_max));
    }

    void take_up_at(Clock::time_point at) {
        timer.expires_at(at);
        timer.async_wait([self = shared_from_this()](auto error) {
            if (!error) self->take_up();
        });
    }

    // The watch is set before the files are read: nothing can change unseen in between.
    void take_up() {
        first_event.reset();
        watch();
        if (is_all_due || !is_watched)
            read_all();
        else
            read_changed();
        changed_files.clear();
        tell();
        if (!is_watched && inotify.is_open()) take_up_at(Clock::now() + absent_retry);
    }

    void read_changed() {
        std::error_code gone;
        for (const auto& [file, declared] : files)
            if (declared.needs_every_event()) changed_files.insert(file);
        for (const auto& file : changed_files) {
            // Kubernetes' links to files lead through another one, which it replaces.
            if (!config::is_services_file(file) && fs::is_symlink(file, gone)) return read_all();
        }
        for (const auto& file : changed_files) {
            if (!config::is_services_file(file))
                note_unread(file);
            else if (is_file_or_dead_link(file))
                read(file);
            else
                files.erase(file);
        }
        if (files.size() > files_max) read_all();
    }

    void read_all() {
        is_all_due = false;
        std::erase_if(overlooked, [](const auto& file) { return !config::seems_overlooked(file); });
        std::set<std::string> present;
        std::error_code error;
        for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
             entry.increment(error)) {
            if (!config::is_services_file(entry->path()))
                note_unread(entry->path());
            else if (is_file_or_dead_link(entry->path()))
                present.insert(entry->path().string());
        }
        if (error && error != std::errc::no_such_file_or_directory && !directory.empty()) {
            unread.raise(fmt::format(
                "directory not read path={} why=\"{}\"", directory.string(), error.message()));
            is_readable = false;
            is_all_due = true;
            return;  // Keeps the declarations: an unreadable directory does not mean that its files are gone.
        }
        is_readable = true;
        if (present.size() <= files_max) unread.clear();
        if (present.size() > files_max) {
            is_all_due = true;  // When files are removed, others may take their place.
            unread.raise(fmt::format("too many files, ignoring the last ones files={} limit={}",
                                     present.size(),
                                     files_max));
            present.erase(std::next(present.begin(), files_max), present.end());
        }
        std::erase_if(files, [&](const auto& file) { return !present.contains(file.first); });
        for (const auto& file : present) read(file);
    }

    void note_unread(const std::string& file) {
        if (!config::seems_overlooked(file))
            overlooked.erase(file);
        else if (overlooked.size() < files_max && overlooked.insert(file).second &&
                 overlooked.size() <= overlooked_named_max)
            coord::logger("agent.services_dir").warn("{}: {}", file, config::unread_services);
    }

    void read(const std::string& file) {
        auto& kept = files[file];
        std::error_code gone;
        kept.is_link = fs::is_symlink(file, gone);
        std::vector<config::ConfigError> warnings;
        auto loaded = config::load_services_file(file, scripts, &warnings);
        if (auto* content = std::get_if<config::ServicesFile>(&loaded)) {
            if (!kept.error.empty())
                coord::logger("agent.services_dir").info("file is valid again file={}", file);
            for (const auto& warning : warnings)
                if (!kept.was_read || !same(kept.content, *content))
                    coord::logger("agent.services_dir").warn("{}", config::format(warning));
            kept.content = std::move(*content);
            kept.error.clear();
            kept.was_read = true;
            return;
        }
        std::string text;
        const auto& errors = std::get<std::vector<config::ConfigError>>(loaded);
        for (const auto& error : errors) text += config::format(error) + "\n";
        if (text == kept.error) return;  // already logged
        for (const auto& error : errors)
            coord::logger("agent.services_dir").error("{}", config::format(error));
        coord::logger("agent.services_dir")
            .error("file is invalid, keeping its previous declarations file={} services={}",
                   file,
                   kept.content.services.size());
        kept.error = std::move(text);
    }

    void tell() {
        auto combined = combine(files);
        if (combined.complaints != complaints) {
            for (const auto& complaint : combined.complaints)
                coord::logger("agent.services_dir").warn("{}", complaint);
            complaints = std::move(combined.complaints);
        }
        const bool was_whole = std::exchange(told_whole, is_whole());
        if (told && same(*told, combined.all) && was_whole == told_whole) return;
        told = std::move(combined.all);
        coord::logger("agent.services_dir")
            .info("services declared files={} services={} node_checks={}",
                  files.size(),
                  told->services.size(),
                  told->node_checks.size());
        changed(*told);
    }

    [[nodiscard]] bool is_whole() const {
        return is_readable && std::all_of(files.begin(), files.end(), [](const auto& file) {
                   return file.second.was_read;
               });
    }

    void stop() {
        boost::system::error_code failed;  // Closing an inotify descriptor loses nothing.
        inotify.close(failed);
        timer.cancel();
        is_watched = false;
    }

    fs::path directory;
    Changed changed;
    config::Scripts scripts;
    asio::posix::stream_descriptor inotify;
    asio::steady_timer timer;
    alignas(::inotify_event) std::array<char, 16384> buffer{};
    int watch_id = -1;
    bool is_watched = false;
    std::set<std::string> changed_files;  // named by events since the last reading
    bool is_all_due = true;
    std::optional<Clock::time_point> first_event;  // since the files were last read
    Files files;
    std::set<std::string> overlooked;  // files that seem meant for us, but have another name
    bool is_readable = true;
    coord::Fault unwatched{"agent.services_dir", "directory_not_watched", coord::Severity::notice};
    coord::Fault unread{"agent.services_dir", "directory_not_read", coord::Severity::problem};
    std::vector<std::string> complaints;  // as last logged
    std::optional<config::ServicesFile>
        told;                 // the last argument of the callback; empty before start()
    bool told_whole = false;  // is_whole() at that time
};

ServicesDir::ServicesDir(asio::io_context& io,
                         fs::path directory,
                         Changed changed,
                         config::Scripts scripts)
    : state_(std::make_shared<State>(io, std::move(directory), std::move(changed), scripts)) {}

ServicesDir::~ServicesDir() { stop(); }

void ServicesDir::start() { state_->start(); }

void ServicesDir::reload() {
    state_->is_all_due = true;
    state_->take_up();
}

const config::ServicesFile& ServicesDir::declared() const {
    static const config::ServicesFile nothing;
    return state_->told ? *state_->told : nothing;
}

std::string ServicesDir::find_file(const std::string& service_id) const {
    for (const auto& [file, declared] : state_->files) {
        const auto& services = declared.content.services;
        if (std::any_of(services.begin(), services.end(), [&](const auto& one) {
                return one.id == service_id;
            }))
            return file;
    }
    return {};
}

bool ServicesDir::is_whole() const { return state_->is_whole(); }

std::string ServicesDir::find_errors() const {
    std::string errors;
    for (const auto& [file, declared] : state_->files) errors += declared.error;
    return errors;
}

Problems ServicesDir::problems() const {
    Problems all;
    for (const auto& [file, declared] : state_->files) {
        if (declared.error.empty()) continue;
        all.push_back(
            {.name = "file_refused",
             .text = "a file is refused: " + declared.error.substr(0, declared.error.find('\n')),
             .about = file,
             .next_here = "roster validate " + shell_word(file)});
    }
    const auto& overlooked = state_->overlooked;
    std::size_t named = 0;
    for (const auto& file : overlooked) {
        const auto others = ++named == overlooked_named_max ? overlooked.size() - named : 0;
        all.push_back({"file_not_read",
                       file + (others == 0 ? "" : fmt::format(" and {} more", others)) + ": " +
                           config::unread_services,
                       Severity::notice,
                       file});
        if (others > 0) break;
    }
    for (const auto& complaint : state_->complaints)
        all.push_back({"declaration_ignored", complaint, Severity::notice, complaint});
    return all;
}

void ServicesDir::stop() { state_->stop(); }

}  // namespace agent::sources
