#include "agent/discovery/registry/local_services_file.hpp"

#include "agent/base/host/saved_time.hpp"
#include "agent/base/model/json_writer.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/file.hpp"
#include "coord/base/log.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <utility>
#include <vector>

namespace agent::registry {
namespace {

namespace asio = boost::asio;
namespace json = boost::json;

constexpr std::string_view heading = R"({"roster":"registrations","version":1})";
// On a full disk, rewriting the file for every line would be too expensive.
constexpr std::chrono::seconds replace_again_after{1};
constexpr std::size_t waste_bytes_min = std::size_t{1} << 20U;

// Returns the error if the disk refuses the work.
template <class Work>
coord::Error attempt(Work work) {
    try {
        work();
    } catch (const std::system_error& refused) {
        return refused.code();
    }
    return {};
}

coord::Error sync(coord::File& file) {
    return attempt([&] { file.sync(); });
}

// The new file, until it is renamed.
struct Written {
    std::shared_ptr<coord::File> file;
    std::size_t bytes = 0;
    coord::Error error;
};

Written write_next(const std::filesystem::path& path, const std::string& text) {
    Written next{nullptr, text.size(), {}};
    next.error = attempt(
        [&] { next.file = std::make_shared<coord::File>(coord::write_beside(path, text)); });
    return next;
}

// A rename is durable only once its directory is synced.
coord::Error sync_folder_of(const std::filesystem::path& path) {
    return attempt(
        [&] { coord::sync_directory(path.has_parent_path() ? path.parent_path() : "."); });
}

// `value` is JSON text already.
void add_line(std::string& to, std::string_view key, std::string_view value) {
    JsonWriter begin;
    begin.put("key", key);
    to += begin.finish();
    to.back() = ',';
    to += "\"value\":";
    to += value;
    to += "}\n";
}

}  // namespace

struct RegistrationsFile::State : std::enable_shared_from_this<RegistrationsFile::State> {
    State(asio::io_context& loop,
          host::Threads& threads,
          std::filesystem::path where,
          Everything all)
        : io(loop),
          path(std::move(where)),
          everything(std::move(all)),
          syncer(threads.make_executor(1)) {}

    [[noreturn]] void refuse(std::size_t line, const std::string& why) const;
    void take(std::string_view line, std::size_t number, std::map<std::string, std::string>& into);
    void append(const std::string& lines);
    [[nodiscard]] std::string text() const;
    void replace();
    void put_in_place(Written next);
    void renew_stamp();
    void complain();
    void start_syncing();
    coord::Task<void> sync_loop();
    coord::Task<void> rewrite();

    asio::io_context& io;
    std::filesystem::path path;
    Everything everything;
    std::function<void()> stamp;
    std::chrono::steady_clock::time_point stamped_at;
    std::shared_ptr<coord::File> file;  // a sync may outlast its replacement; null: none yet
    coord::Error failed;                // of the last write; a later line rewrites the file
    std::chrono::steady_clock::time_point failed_at;
    coord::Fault fault{"agent.registrar", "registrations_not_saved", coord::Severity::soon};
    std::string unwritten;  // lines since the last flush()
    std::size_t bytes = 0;
    std::size_t bytes_replaced = 0;  // size after the last rewrite

    using Outcome = coord::Awaited<coord::Error>;
    std::vector<std::shared_ptr<Outcome>> awaited;  // callers that need the next fdatasync
    bool syncing = false;
    bool is_wasteful = false;          // most lines are out of date
    std::optional<std::string> added;  // lines put during a rewrite
    const std::unique_ptr<coord::Executor> syncer;
};

void RegistrationsFile::State::refuse(std::size_t line, const std::string& why) const {
    throw std::runtime_error(path.string() + ":" + std::to_string(line) + ": " + why +
                             "; repair it, or move it away to start without registrations");
}

void RegistrationsFile::State::take(std::string_view line,
                                    std::size_t number,
                                    std::map<std::string, std::string>& into) {
    boost::system::error_code malformed;
    const auto value = json::parse(line, malformed);
    if (malformed) refuse(number, "not JSON");
    const auto* object = value.if_object();
    const auto* key = object == nullptr ? nullptr : object->if_contains("key");
    const auto* kept = object == nullptr ? nullptr : object->if_contains("value");
    if (key == nullptr || !key->is_string() || kept == nullptr)
        refuse(number, "not a registration");
    const std::string name(key->get_string().data(), key->get_string().size());
    if (name == drained_key)
        std::erase_if(into, [](auto& one) { return one.first.starts_with(recent_drain_key); });
    if (kept->is_null())
        into.erase(name);
    else
        into[name] = json::serialize(*kept);
}

void RegistrationsFile::State::append(const std::string& lines) {
    if (path.empty()) return;
    if (added) {
        *added += lines;
        if (failed) return;  // They would follow a gap, which load() refuses.
    } else if (failed) {
        if (std::chrono::steady_clock::now() - failed_at >= replace_again_after) replace();
        return;
    } else if (!file) {
        return replace();
    }
    failed = attempt([&] { file->write_at(bytes, lines); });
    bytes += lines.size();
    if (std::chrono::steady_clock::now() - stamped_at >= host::stamp_covers / 2) renew_stamp();
    if (failed) complain();
    is_wasteful = !added && bytes > 2 * bytes_replaced + waste_bytes_min;
    if (is_wasteful) start_syncing();
}

std::string RegistrationsFile::State::text() const {
    std::string text(heading);
    text += '\n';
    everything([&](std::string_view key, std::string_view value) { add_line(text, key, value); });
    return text;
}

// Rewrites a file that is missing or could not be written. everything() includes the new lines.
void RegistrationsFile::State::replace() {
    put_in_place(write_next(path, text()));
    if (!failed) failed = sync_folder_of(path);
}

void RegistrationsFile::State::put_in_place(Written next) {
    failed = next.error;
    if (!failed) failed = attempt([&] { std::filesystem::rename(next.file->path(), path); });
    if (failed) return complain();
    fault.clear();
    file = std::move(next.file);
    bytes = bytes_replaced = next.bytes;
    renew_stamp();
}

void RegistrationsFile::State::renew_stamp() {
    stamped_at = std::chrono::steady_clock::now();
    stamp();
}

void RegistrationsFile::State::complain() {
    failed_at = std::chrono::steady_clock::now();
    fault.raise(fmt::format(
        "registrations not written path={} why=\"{}\"", path.string(), failed.message()));
}

// Lines that arrive during the rewrite go into both files. They are durable only after the next
// fdatasync, which is on the new file.
coord::Task<void> RegistrationsFile::State::rewrite() {
    is_wasteful = false;
    added.emplace();
    // g++ 12 destroys a lambda's captures twice if the lambda is created within a co_await.
    auto write = [to = path, all = text()] { return write_next(to, all); };
    auto next = co_await coord::on_disk(*syncer, std::move(write));
    const auto late = *std::exchange(added, std::nullopt);
    if (!next.error) next.error = attempt([&] { next.file->write_at(next.bytes, late); });
    next.bytes += late.size();
    put_in_place(std::move(next));
    auto sync_folder = [to = path] { return sync_folder_of(to); };
    if (failed) co_return;
    // A line may fail meanwhile, and that error must stay.
    const auto error = co_await coord::on_disk(*syncer, std::move(sync_folder));
    if (error) failed = error;
}

void RegistrationsFile::State::start_syncing() {
    if (std::exchange(syncing, true)) return;
    coord::spawn(io, "registrations", [self = shared_from_this()] { return self->sync_loop(); });
}

// One fdatasync serves all callers that arrived during the previous one.
coord::Task<void> RegistrationsFile::State::sync_loop() {
    const auto self = shared_from_this();
    while (is_wasteful || !awaited.empty()) {
        if (is_wasteful) co_await rewrite();
        const auto served = std::exchange(awaited, {});
        auto outcome = failed;
        if (!outcome) {
            // If the file is replaced during the sync, its lines are durable too.
            auto sync_same = [same = file] { return sync(*same); };
            outcome = co_await coord::on_disk(*syncer, std::move(sync_same));
        }
        if (outcome) failed = outcome;
        for (const auto& each : served) each->set(outcome);
    }
    syncing = false;
}

RegistrationsFile::RegistrationsFile(asio::io_context& io,
                                     host::Threads& threads,
                                     std::filesystem::path path,
                                     Everything everything,
                                     std::function<void()> stamp)
    : state_(std::make_shared<State>(io, threads, std::move(path), std::move(everything))) {
    state_->stamp = std::move(stamp);
}

// A pending fdatasync completes on `io`, which still exists.
RegistrationsFile::~RegistrationsFile() { state_->syncer->join(); }

std::map<std::string, std::string> RegistrationsFile::load() {
    std::map<std::string, std::string> found;
    auto& state = *state_;
    if (state.path.empty() || !std::filesystem::exists(state.path)) return found;
    std::ifstream in(state.path, std::ios::binary);
    const std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
    if (!in) throw std::runtime_error(state.path.string() + ": cannot be read");
    std::string_view rest = text;
    for (std::size_t number = 1; !rest.empty(); ++number) {
        const auto end = rest.find('\n');
        const auto line = rest.substr(0, end);
        if (number == 1 && line != heading) state.refuse(1, "not a registrations file");
        if (end == std::string_view::npos) {
            coord::logger("agent.registrar")
                .warn("registrations: dropped an incomplete last line path={}",
                      state.path.string());
            break;
        }
        if (number > 1) state.take(line, number, found);
        rest.remove_prefix(end + 1);
    }
    const auto whole = text.size() - rest.size();
    if (whole == 0) return found;
    if (!rest.empty()) std::filesystem::resize_file(state.path, whole);
    // If it cannot be opened, the next line replaces it.
    attempt(
        [&] { state.file = std::make_shared<coord::File>(state.path, coord::File::Mode::update); });
    state.bytes = state.bytes_replaced = whole;
    return found;
}

void RegistrationsFile::put(std::string_view key, std::string_view json) {
    add_line(state_->unwritten, key, json);
}

void RegistrationsFile::erase(std::string_view key) { put(key, "null"); }

void RegistrationsFile::flush() {
    std::string lines;
    lines.swap(state_->unwritten);
    if (!lines.empty()) state_->append(lines);
}

coord::Task<coord::Result<void>> RegistrationsFile::durable() {
    const auto state = state_;
    if (state->path.empty()) co_return coord::Result<void>();
    if (!state->added && (state->failed || !state->file)) state->replace();
    const auto outcome = std::make_shared<State::Outcome>(state->io);
    state->awaited.push_back(outcome);
    state->start_syncing();
    const auto error = co_await outcome->wait();
    if (error && *error) co_return *error;
    co_return coord::Result<void>();
}

}  // namespace agent::registry
