#include "agent/host/transient_unit.hpp"

#include "agent/host/system_bus.hpp"

#include <csignal>
#include <cstdlib>
#include <cstring>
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
    StartCall(::sd_bus* bus, const std::string& unit) : bus_(bus) {
        ::sd_bus_message_new_method_call(
            bus, &message_, systemd_name, systemd_path, manager_interface, "StartTransientUnit");
        keep(::sd_bus_message_append(message_, "ss", unit.c_str(), "fail"));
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
        set("ExecStart", "a(sasb)", 1, shell, 3, shell, "-c", script, 0);
        set("ExecStartEx", "a(sasas)", 0);  // empties the list again
    }

    // Without the flag, systemd would replace $NAME in the arguments.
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
        keep(::sd_bus_message_append(message_, "as", 1, "no-env-expand"));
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

std::string TransientUnit::call(const char* method, const char* mode) {
    if (!bus_) return no_systemd;
    CallError failure;
    const auto result = ::sd_bus_call_method(bus_.get(),
                                             systemd_name,
                                             systemd_path,
                                             manager_interface,
                                             method,
                                             &failure.error,
                                             nullptr,
                                             mode == nullptr ? "s" : "ss",
                                             name_.c_str(),
                                             mode);
    const bool is_gone =
        ::sd_bus_error_has_name(&failure.error, "org.freedesktop.systemd1.NoSuchUnit") != 0;
    return is_gone ? "" : failure.text(result);
}

std::string TransientUnit::stop() { return call("StopUnit", "replace"); }

std::string TransientUnit::release() {
    const auto error = stop();
    return error.empty() ? call("ResetFailedUnit", nullptr) : error;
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
