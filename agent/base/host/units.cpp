// Tested by: tests/system/units_test.py
// The Linux side of Systemd: the services of this host, as the bus reports them.
//
// Fed by:  systemd's signals, and its answers to our questions.
// Read by: sources/systemd_units.
// Thread:  agent; no call waits for the bus.
// Holds:   a state is reported once all messages of the bus have been processed, because systemd
//          first repeats the last state whenever a unit starts. KnownUnits decides what the
//          messages mean.
// Fails:   without a bus, nothing is reported. The connection is retried every second.

#include "agent/base/host/known_units.hpp"
#include "agent/base/host/shutdown_delay.hpp"
#include "agent/base/host/system_bus.hpp"
#include "agent/base/host/systemd.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <set>
#include <string_view>
#include <systemd/sd-bus.h>
#include <utility>

namespace agent::host {
namespace {

namespace asio = boost::asio;

constexpr const char* manager = "org.freedesktop.systemd1.Manager";
constexpr const char* unit_prefix = "/org/freedesktop/systemd1/unit";
constexpr const char* properties = "org.freedesktop.DBus.Properties";
// The bus allows 128 unanswered questions.
constexpr std::size_t questions_max = 64;
constexpr std::chrono::milliseconds moment{50};

std::string name_at(const char* path) {
    char* name = nullptr;
    if (::sd_bus_path_decode(path, unit_prefix, &name) <= 0) return {};
    const std::unique_ptr<char, decltype(&std::free)> owned(name, &std::free);
    return name;
}

std::string path_of(const std::string& name) {
    char* path = nullptr;
    if (::sd_bus_path_encode(unit_prefix, name.c_str(), &path) < 0) return {};
    const std::unique_ptr<char, decltype(&std::free)> owned(path, &std::free);
    return path;
}

void read_text(::sd_bus_message* in, std::string& to) {
    const char* text = nullptr;
    if (::sd_bus_message_read(in, "v", "s", &text) > 0) to = text;
}

void read_number(::sd_bus_message* in, int& to) { ::sd_bus_message_read(in, "v", "i", &to); }

void read_job(::sd_bus_message* in, bool& has_job) {
    std::uint32_t number = 0;
    const char* path = nullptr;
    if (::sd_bus_message_read(in, "v", "(uo)", &number, &path) > 0) has_job = number != 0;
}

// Since version 254, "auto-restart-queued" follows.
void read_sub_state(::sd_bus_message* in, bool& awaits_restart) {
    std::string state;
    read_text(in, state);
    awaits_restart = state.starts_with("auto-restart");
}

void read_file(::sd_bus_message* in, std::vector<std::string>& to) {
    std::string file;
    read_text(in, file);
    if (!file.empty()) to.insert(to.begin(), file);
}

void read_texts(::sd_bus_message* in, std::vector<std::string>& to) {
    ::sd_bus_message_enter_container(in, SD_BUS_TYPE_VARIANT, "as");
    ::sd_bus_message_enter_container(in, SD_BUS_TYPE_ARRAY, "s");
    const char* text = nullptr;
    while (::sd_bus_message_read(in, "s", &text) > 0) to.emplace_back(text);
    ::sd_bus_message_exit_container(in);
    ::sd_bus_message_exit_container(in);
}

void read_program(::sd_bus_message* in, std::string& to) {
    ::sd_bus_message_enter_container(in, SD_BUS_TYPE_VARIANT, "a(sasbttttuii)");
    ::sd_bus_message_enter_container(in, SD_BUS_TYPE_ARRAY, "(sasbttttuii)");
    while (::sd_bus_message_enter_container(in, SD_BUS_TYPE_STRUCT, "sasbttttuii") > 0) {
        const char* program = nullptr;
        if (::sd_bus_message_read(in, "s", &program) > 0) to = program;
        ::sd_bus_message_skip(in, "asbttttuii");
        ::sd_bus_message_exit_container(in);
    }
    ::sd_bus_message_exit_container(in);
    ::sd_bus_message_exit_container(in);
}

// Reads the properties of a signal or an answer, an a{sv}.
void read_properties(::sd_bus_message* in, Unit& unit) {
    if (::sd_bus_message_enter_container(in, SD_BUS_TYPE_ARRAY, "{sv}") <= 0) return;
    while (::sd_bus_message_enter_container(in, SD_BUS_TYPE_DICT_ENTRY, "sv") > 0) {
        const char* key = "";
        ::sd_bus_message_read(in, "s", &key);
        const std::string_view name = key;
        if (name == "Id")
            read_text(in, unit.name);
        else if (name == "Names")
            read_texts(in, unit.aliases);
        else if (name == "ActiveState")
            read_text(in, unit.active_state);
        else if (name == "SubState")
            read_sub_state(in, unit.awaits_restart);
        else if (name == "Result")
            read_text(in, unit.result);
        else if (name == "ExecMainStatus")
            read_number(in, unit.exit_status);
        else if (name == "InactiveExitTimestampMonotonic")
            ::sd_bus_message_read(in, "v", "t", &unit.started_us);
        else if (name == "ControlGroup")
            read_text(in, unit.control_group);
        else if (name == "Job")
            read_job(in, unit.has_job);
        else if (name == "Type")
            read_text(in, unit.type);
        else if (name == "ExecStart")
            read_program(in, unit.program);
        else if (name == "FragmentPath")
            read_file(in, unit.files);
        else if (name == "DropInPaths")
            read_texts(in, unit.files);
        else
            ::sd_bus_message_skip(in, "v");
        ::sd_bus_message_exit_container(in);
    }
    ::sd_bus_message_exit_container(in);
}

struct LinuxUnits final : Units {
    static constexpr std::string_view shutdown_target = "shutdown.target";

    LinuxUnits(asio::io_context& io, UnitReports told)
        : reports(std::move(told)),
          bus(io,
              {.connected = [this](::sd_bus* to) { connected(to); },
               .settled = [this] { report(); },
               .lost = [this] { lost(); }}),
          soon(io) {}

    void start() override { bus.open(); }
    void stop() override { bus.close(); }
    void look_at(const std::string& name) override {
        if (bus.get() == nullptr) return;
        ask(name);
        bus.flush();
    }
    [[nodiscard]] bool is_shutting_down() const override { return has_shutdown_job; }

    // ---- the connection

    void connected(::sd_bus* to) {
        const auto signals = std::string("type='signal',sender='") + systemd_name + "',interface='";
        const auto of_manager = signals + manager + "'";
        const auto of_units = signals + properties + "',path_namespace='" + unit_prefix + "'";
        ::sd_bus_add_match_async(to, nullptr, of_manager.c_str(), on_manager, on_done, this);
        ::sd_bus_add_match_async(to, nullptr, of_units.c_str(), on_properties, on_done, this);
        fault.clear();
        call(systemd_path, manager, "Subscribe", on_done, "");
        list();
    }

    // Keeps the reported states: a lost connection does not mean that a unit has stopped.
    void lost() {
        if (std::exchange(is_followed, false))
            fault.raise("connection to systemd lost: units keep their state");
        known.await_list();
        has_shutdown_job = false;
        questions = 0;
        to_ask.clear();
        newcomers.clear();
    }

    template <class... Values>
    void call(const char* path,
              const char* interface,
              const char* method,
              ::sd_bus_message_handler_t answered,
              const char* types,
              Values... values) {
        ::sd_bus_call_method_async(bus.get(),
                                   nullptr,
                                   systemd_name,
                                   path,
                                   interface,
                                   method,
                                   answered,
                                   this,
                                   types,
                                   values...);
    }

    // ---- questions

    void list() {
        call(systemd_path, manager, "ListUnitsByPatterns", on_list, "asas", 0, 1, "*.service");
    }

    void ask(const std::string& name) {
        to_ask.insert(name);
        ask_next();
    }

    // systemd briefly loads a unit when another program asks about it. If we asked at once, we
    // would load it again.
    void ask_soon(const std::string& name) {
        newcomers.insert(name);
        if (newcomers.size() > 1) return;
        soon.expires_after(moment);
        soon.async_wait([this](const auto& cancelled) {
            if (cancelled) return;
            for (const auto& one : std::exchange(newcomers, {})) ask(one);
            bus.flush();
        });
    }

    void ask_next() {
        while (questions < questions_max && !to_ask.empty()) {
            const auto name = to_ask.extract(to_ask.begin()).value();
            call(path_of(name).c_str(), properties, "GetAll", on_unit, "s", "");
            ++questions;
        }
    }

    // ---- answers and signals

    static int on_done(::sd_bus_message* answer, void* self, ::sd_bus_error*) {
        if (::sd_bus_message_is_method_error(answer, nullptr) > 0)
            static_cast<LinuxUnits*>(self)->bus.fail();
        return 0;
    }

    // While systemd restarts, it answers with an error.
    static int on_list(::sd_bus_message* answer, void* self, ::sd_bus_error*) {
        if (::sd_bus_message_is_method_error(answer, nullptr) > 0)
            static_cast<LinuxUnits*>(self)->bus.fail();
        else
            static_cast<LinuxUnits*>(self)->take_list(answer);
        return 0;
    }

    static int on_unit(::sd_bus_message* answer, void* self, ::sd_bus_error*) {
        static_cast<LinuxUnits*>(self)->take_unit(answer);
        return 0;
    }

    static int on_manager(::sd_bus_message* signal, void* self, ::sd_bus_error*) {
        if (!is_forged(signal)) static_cast<LinuxUnits*>(self)->take_manager_signal(signal);
        return 0;
    }

    static int on_properties(::sd_bus_message* signal, void* self, ::sd_bus_error*) {
        if (!is_forged(signal)) static_cast<LinuxUnits*>(self)->take_change(signal);
        return 0;
    }

    void take_list(::sd_bus_message* answer) {
        std::set<std::string> listed;
        ::sd_bus_message_enter_container(answer, SD_BUS_TYPE_ARRAY, "(ssssssouso)");
        while (::sd_bus_message_enter_container(answer, SD_BUS_TYPE_STRUCT, "ssssssouso") > 0) {
            const char* name = "";
            ::sd_bus_message_read(answer, "s", &name);
            ::sd_bus_message_skip(answer, "sssssouso");
            ::sd_bus_message_exit_container(answer);
            listed.insert(name);
            ask(name);
        }
        known.take_list(listed);
    }

    // If the unit is no longer loaded, the answer is an error. A signal has reported its removal.
    // No answer at all says nothing about the unit, so a new list is needed.
    void take_unit(::sd_bus_message* answer) {
        --questions;
        ask_next();
        if (::sd_bus_message_is_method_error(answer, SD_BUS_ERROR_NO_REPLY) > 0) {
            if (!known.awaits_list()) bus.fail();
            return;
        }
        Unit unit;
        read_properties(answer, unit);
        std::erase(unit.aliases, unit.name);
        if (!unit.name.empty()) known.take_answer(std::move(unit));
    }

    void take_manager_signal(::sd_bus_message* signal) {
        if (::sd_bus_message_is_signal(signal, manager, "Reloading") > 0) {
            int begins = 0;
            ::sd_bus_message_read(signal, "b", &begins);
            return begins != 0 ? known.await_list() : list();
        }
        if (::sd_bus_message_is_signal(signal, manager, "JobRemoved") > 0)
            return take_job_end(signal);
        if (::sd_bus_message_is_signal(signal, manager, "JobNew") > 0) return take_new_job(signal);
        const bool is_new = ::sd_bus_message_is_signal(signal, manager, "UnitNew") > 0;
        const bool is_gone = ::sd_bus_message_is_signal(signal, manager, "UnitRemoved") > 0;
        const char* name = "";
        if (!is_new && !is_gone) return;
        ::sd_bus_message_read(signal, "s", &name);
        if (!std::string_view(name).ends_with(".service")) return;
        if (is_gone) {
            to_ask.erase(name);
            newcomers.erase(name);
            known.take_removal(name);
        } else if (!known.awaits_list()) {
            ask_soon(name);
        }
    }

    // systemd announces all jobs of a shutdown before it runs the first one.
    void take_new_job(::sd_bus_message* signal) {
        const char* name = "";
        ::sd_bus_message_skip(signal, "uo");
        ::sd_bus_message_read(signal, "s", &name);
        if (name == shutdown_target) has_shutdown_job = true;
    }

    void take_job_end(::sd_bus_message* signal) {
        const char* name = "";
        const char* result = "";
        ::sd_bus_message_skip(signal, "uo");
        if (::sd_bus_message_read(signal, "ss", &name, &result) > 0)
            known.take_job_end(name, result);
        if (name == shutdown_target) has_shutdown_job = false;
    }

    void take_change(::sd_bus_message* signal) {
        const auto* found = known.find(name_at(::sd_bus_message_get_path(signal)));
        if (found == nullptr) return;
        const char* interface = nullptr;
        ::sd_bus_message_read(signal, "s", &interface);
        auto unit = *found;
        read_properties(signal, unit);
        const auto name = unit.name;
        if (known.take_change(std::move(unit))) ask(name);
    }

    // ---- reports

    void report() {
        if (known.report(reports, questions > 0) && !std::exchange(is_followed, true))
            coord::logger("agent.units").info("units followed services={}", known.size());
    }

    UnitReports reports;
    KnownUnits known;
    bool is_followed = false;  // since the first list
    bool has_shutdown_job = false;
    coord::Fault fault{"agent.units", "systemd_unreachable", coord::Severity::notice};
    std::size_t questions = 0;  // unanswered
    std::set<std::string> to_ask;
    std::set<std::string> newcomers;  // loaded a moment ago
    SystemBus bus;
    asio::steady_timer soon;
};

class LinuxSystemd final : public Systemd {
public:
    std::unique_ptr<Units> make_units(asio::io_context& io, UnitReports reports) override {
        return std::make_unique<LinuxUnits>(io, std::move(reports));
    }
    std::unique_ptr<ShutdownDelay> make_shutdown_delay(asio::io_context& io,
                                                       ShutdownEvents events) override {
        return std::make_unique<LinuxShutdownDelay>(io, std::move(events));
    }
};

}  // namespace

Systemd& linux_systemd() {
    static LinuxSystemd systemd;
    return systemd;
}

}  // namespace agent::host
