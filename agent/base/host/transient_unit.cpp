#include "agent/base/host/transient_unit.hpp"

#include "agent/base/host/system_bus.hpp"

#include <csignal>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <string_view>
#include <systemd/sd-bus.h>
#include <systemd/sd-journal.h>
#include <utility>

namespace agent::host {
namespace {

constexpr const char* manager_interface = "org.freedesktop.systemd1.Manager";
constexpr const char* no_systemd = "cannot connect to systemd";
constexpr std::uint64_t call_patience_us = 10'000'000;
constexpr std::size_t output_entries_max = 5000;  // read at once

struct CallError {
    CallError() = default;
    CallError(const CallError&) = delete;
    CallError& operator=(const CallError&) = delete;
    ~CallError() { ::sd_bus_error_free(&error); }

    // `result` is that of the call.
    [[nodiscard]] std::string text(int result) const {
        if (result >= 0) return {};
        return std::string("systemd: ") +
               (error.message != nullptr ? error.message : std::strerror(-result));
    }

    ::sd_bus_error error{};
};

std::uint64_t in_microseconds(std::chrono::milliseconds time) {
    return static_cast<std::uint64_t>(std::chrono::microseconds(time).count());
}

// Builds the call of StartTransientUnit. After an error, nothing is sent.
class StartCall {
public:
    StartCall(::sd_bus* bus, const std::string& unit, const char* mode = "fail") : bus_(bus) {
        ::sd_bus_message_new_method_call(
            bus, &message_, systemd_name, systemd_path, manager_interface, "StartTransientUnit");
        keep(::sd_bus_message_append(message_, "ss", unit.c_str(), mode));
        open('a', "(sv)");
    }
    StartCall(const StartCall&) = delete;
    StartCall& operator=(const StartCall&) = delete;
    ~StartCall() { ::sd_bus_message_unref(message_); }

    template <class... Values>
    void set(const char* property, const char* type, Values... values) {
        keep(::sd_bus_message_append(message_, "(sv)", property, type, values...));
    }
    void set_limit(const char* property, std::uint64_t limit) {
        if (limit != 0) set(property, "t", limit);
    }

    // Before version 254, systemd cannot read ExecStartEx back from the unit's file when it reloads,
    // and it rejects a running unit that is left without a program. So the file gets a substitute
    // first. It runs only if the reload comes before the program has started.
    void set_substitute() {
        constexpr const char* shell = "/bin/sh";
        constexpr const char* script = "echo systemd reloaded before the command began && false";
        set("ExecStart", "a(sasb)", 1, shell, 3, shell, "-c", script, 1);
        set("ExecStartEx", "a(sasas)", 0);  // empties the list again
    }

    // Without the flags, systemd would replace $NAME in the arguments, and kill the daemons of a
    // program that fails. It still records how the program ended.
    void set_program(const std::vector<std::string>& args) {
        open('r', "sv");
        keep(::sd_bus_message_append(message_, "s", "ExecStartEx"));
        open('v', "a(sasas)");
        open('a', "(sasas)");
        open('r', "sasas");
        keep(::sd_bus_message_append(message_, "s", args.front().c_str()));
        open('a', "s");
        for (const auto& word : args) keep(::sd_bus_message_append(message_, "s", word.c_str()));
        close(1);
        keep(::sd_bus_message_append(message_, "as", 2, "no-env-expand", "ignore-failure"));
        close(4);
    }

    std::string send() {
        close(1);
        keep(::sd_bus_message_append(message_, "a(sa(sv))", 0));
        CallError failure;
        return failure.text(
            result_ < 0 ? result_ : ::sd_bus_call(bus_, message_, 0, &failure.error, nullptr));
    }

private:
    void keep(int result) { result_ = result_ < 0 ? result_ : result; }
    void open(char type, const char* contents) {
        keep(::sd_bus_message_open_container(message_, type, contents));
    }
    void close(int containers) {
        for (int i = 0; i < containers; ++i) keep(::sd_bus_message_close_container(message_));
    }

    ::sd_bus* bus_;
    ::sd_bus_message* message_ = nullptr;
    int result_ = 0;
};

// Reads properties of one unit, and keeps the first error.
class UnitProperties {
public:
    UnitProperties(::sd_bus* bus, const std::string& unit) : bus_(bus) {
        char* path = nullptr;
        result_ = ::sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit.c_str(), &path);
        path_ = take(path);
    }

    std::string text(const char* interface, const char* name) {
        char* value = nullptr;
        if (result_ >= 0)
            result_ = ::sd_bus_get_property_string(
                bus_, systemd_name, path_.c_str(), interface, name, &failure_.error, &value);
        return take(value);
    }
    int number(const char* interface, const char* name) {
        std::int32_t value = 0;
        if (result_ >= 0)
            result_ = ::sd_bus_get_property_trivial(
                bus_, systemd_name, path_.c_str(), interface, name, &failure_.error, 'i', &value);
        return value;
    }
    [[nodiscard]] std::string error() const { return failure_.text(result_); }

    static std::string take(char* allocated) {
        std::string text = allocated == nullptr ? "" : allocated;
        std::free(allocated);
        return text;
    }

private:
    ::sd_bus* bus_;
    std::string path_;
    int result_ = 0;
    CallError failure_;
};

// Calls a method of systemd's manager, and ignores its reply.
template <class... Values>
std::string call_manager(::sd_bus* bus, const char* method, const char* types, Values... values) {
    CallError failure;
    const auto result = ::sd_bus_call_method(bus,
                                             systemd_name,
                                             systemd_path,
                                             manager_interface,
                                             method,
                                             &failure.error,
                                             nullptr,
                                             types,
                                             values...);
    const bool is_gone =
        ::sd_bus_error_has_name(&failure.error, "org.freedesktop.systemd1.NoSuchUnit") != 0;
    return is_gone ? "" : failure.text(result);
}

coord::Parsed<std::vector<std::uint32_t>> list_unit_processes(::sd_bus* bus,
                                                              const std::string& unit) {
    CallError failure;
    ::sd_bus_message* reply = nullptr;
    auto result = ::sd_bus_call_method(bus,
                                       systemd_name,
                                       systemd_path,
                                       manager_interface,
                                       "GetUnitProcesses",
                                       &failure.error,
                                       &reply,
                                       "s",
                                       unit.c_str());
    if (result >= 0) result = ::sd_bus_message_enter_container(reply, 'a', "(sus)");
    std::vector<std::uint32_t> all;
    while (result > 0) {
        std::uint32_t process = 0;
        result = ::sd_bus_message_read(reply, "(sus)", nullptr, &process, nullptr);
        if (result > 0) all.push_back(process);
    }
    ::sd_bus_message_unref(reply);
    if (result < 0) return {{}, failure.text(result)};
    return {std::move(all), {}};
}

// Moves a process into the scope, which it creates if necessary. The caller looks at the result.
void move_to_scope(::sd_bus* bus, const std::string& scope, std::uint32_t process) {
    StartCall request(bus, scope);
    request.set("Description", "s", "Roster: processes that a command has left running");
    request.set("PIDs", "au", 1, process);
    request.set("Delegate", "b", 1);  // Only then can further processes join.
    request.set("CollectMode", "s", "inactive-or-failed");
    if (!request.send().empty())
        call_manager(bus, "AttachProcessesToUnit", "ssau", scope.c_str(), "", 1, process);
}

}  // namespace

TransientUnit::TransientUnit(std::string name)
    : name_(std::move(name)), bus_(nullptr, ::sd_bus_flush_close_unref) {
    ::sd_bus* bus = nullptr;
    if (::sd_bus_open_system(&bus) < 0) return;
    bus_.reset(bus);
    ::sd_bus_set_method_call_timeout(bus, call_patience_us);
}

std::string TransientUnit::start(const UnitToRun& unit) {
    constexpr std::uint64_t percent_us = 10'000;
    if (!bus_) return no_systemd;
    StartCall request(bus_.get(), name_);
    request.set("Description", "s", unit.description.c_str());
    request.set("Type", "s", "oneshot");
    request.set("RemainAfterExit", "b", 1);
    // This refuses restarts, too. needrestart reads it, and leaves the unit alone.
    request.set("RefuseManualStop", "b", 1);
    // A unit that has failed could still be started again.
    request.set("StartLimitBurst", "u", 1);
    request.set("StartLimitIntervalUSec", "t", std::numeric_limits<std::uint64_t>::max());
    request.set("User", "s", unit.user.c_str());
    request.set("StandardOutput", "s", "journal");
    request.set("StandardError", "s", "inherit");
    request.set("SyslogLevelPrefix", "b", 0);  // "<3>" at the start of a line is output, too
    request.set("TimeoutStartUSec", "t", in_microseconds(unit.timeout));
    request.set("TimeoutStopUSec", "t", in_microseconds(unit.stop_patience));
    request.set_limit("MemoryMax", unit.memory_max);
    request.set_limit("TasksMax", unit.tasks_max);
    request.set_limit("CPUQuotaPerSecUSec", unit.cpu_percent_max * percent_us);
    for (const auto& variable : unit.environment)
        request.set("Environment", "as", 1, variable.c_str());
    request.set_substitute();
    request.set_program(unit.args);
    return request.send();
}

std::string TransientUnit::stem() const { return name_.substr(0, name_.rfind('.')); }

// The unit refuses StopUnit, but yields to a unit that conflicts with it.
std::string TransientUnit::stop() {
    constexpr const char* program = "/bin/true";
    if (!bus_) return no_systemd;
    StartCall request(bus_.get(), stem() + "-stop.service", "replace");
    request.set("Description", "s", ("Roster: stop " + name_).c_str());
    request.set("Conflicts", "as", 1, name_.c_str());
    request.set("CollectMode", "s", "inactive-or-failed");
    request.set("ExecStart", "a(sasb)", 1, program, 1, program, 0);
    return request.send();
}

// A daemon may fork while it is moved, and the scope starts a moment after the request.
std::string TransientUnit::move_daemons() {
    constexpr std::chrono::seconds patience{20};
    constexpr std::uint64_t pause_us = 10'000;
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (std::chrono::steady_clock::now() < deadline) {
        const auto left = list_unit_processes(bus_.get(), name_);
        if (!left.value || left.value->empty()) return left.error;
        for (const auto process : *left.value)
            move_to_scope(bus_.get(), stem() + ".scope", process);
        ::sd_bus_wait(bus_.get(), pause_us);
    }
    return "cannot move the remaining processes out of " + name_ + ", so it stays";
}

std::string TransientUnit::release() {
    const auto found = look();
    if (!found.value || !found.value->is_loaded) return found.error;
    if (found.value->is_running) return stop();
    if (found.value->result != "success")
        return call_manager(bus_.get(), "ResetFailedUnit", "s", name_.c_str());
    const auto error = move_daemons();
    return error.empty() ? stop() : error;
}

coord::Parsed<UnitRun> TransientUnit::look() {
    constexpr const char* unit = "org.freedesktop.systemd1.Unit";
    constexpr const char* service = "org.freedesktop.systemd1.Service";
    if (!bus_) return {{}, no_systemd};
    UnitProperties properties(bus_.get(), name_);
    // An inactive transient unit is loaded only while it waits for its start.
    const auto state = properties.text(unit, "ActiveState");
    UnitRun run{.is_loaded = properties.text(unit, "LoadState") == "loaded",
                .is_running = state != "active" && state != "failed"};
    if (run.is_loaded && !run.is_running) {
        run.result = properties.text(service, "Result");
        run.has_exited = properties.number(service, "ExecMainCode") == CLD_EXITED;
        run.status = properties.number(service, "ExecMainStatus");
    }
    if (auto error = properties.error(); !error.empty()) return {{}, std::move(error)};
    return {std::move(run), {}};
}

std::optional<std::uint32_t> count_soft_reboots() {
    ::sd_bus* bus = nullptr;
    if (::sd_bus_open_system(&bus) < 0) return std::nullopt;
    ::sd_bus_set_method_call_timeout(bus, call_patience_us);
    CallError failure;
    std::uint32_t count = 0;
    const auto result = ::sd_bus_get_property_trivial(bus,
                                                      systemd_name,
                                                      systemd_path,
                                                      manager_interface,
                                                      "SoftRebootsCount",
                                                      &failure.error,
                                                      'u',
                                                      &count);
    ::sd_bus_close_unref(bus);
    if (result >= 0 || ::sd_bus_error_has_name(&failure.error, SD_BUS_ERROR_UNKNOWN_PROPERTY) != 0)
        return count;
    return std::nullopt;
}

UnitOutput
read_unit_output(const std::string& unit, const std::string& cursor, std::size_t bytes_max) {
    constexpr std::string_view field = "MESSAGE=";
    constexpr std::uint64_t last_entries = 100;
    UnitOutput output{.cursor = cursor};
    ::sd_journal* opened = nullptr;
    if (::sd_journal_open(&opened, SD_JOURNAL_LOCAL_ONLY) < 0) return output;
    const std::unique_ptr<::sd_journal, void (*)(::sd_journal*)> journal(opened,
                                                                         ::sd_journal_close);
    ::sd_journal_add_match(opened, ("_SYSTEMD_UNIT=" + unit).c_str(), 0);
    if (!cursor.empty()) ::sd_journal_seek_cursor(opened, cursor.c_str());
    for (std::size_t entries = 1; entries<2 * output_entries_max&& ::sd_journal_next(opened)> 0;
         ++entries) {
        if (entries == 1 && !cursor.empty() && ::sd_journal_test_cursor(opened, cursor.c_str()) > 0)
            continue;
        if (entries == output_entries_max) {
            ::sd_journal_seek_tail(opened);
            ::sd_journal_previous_skip(opened, last_entries);
            output.text.clear();
        }
        const void* data = nullptr;
        std::size_t size = 0;
        if (::sd_journal_get_data(opened, "MESSAGE", &data, &size) < 0) continue;
        const auto line =
            std::string_view(static_cast<const char*>(data), size).substr(field.size());
        output.text.append(line).append("\n");
        output.bytes += line.size() + 1;
        if (output.text.size() > 2 * bytes_max)
            output.text.erase(0, output.text.size() - bytes_max);
        char* place = nullptr;
        if (::sd_journal_get_cursor(opened, &place) >= 0)
            output.cursor = UnitProperties::take(place);
    }
    if (output.text.size() > bytes_max) output.text.erase(0, output.text.size() - bytes_max);
    return output;
}

}  // namespace agent::host
