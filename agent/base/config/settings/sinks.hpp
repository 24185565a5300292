#pragma once
// [[sink]] of roster.toml, and the keys of each kind of sink.

#include <chrono>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

// A balancer, a file or a program that follows services.
struct SinkConfig {
    std::string name;
    std::string kind = "template";      // the name of a row in `sink_kinds`
    std::vector<std::string> services;  // a name, "prefix*" or "*"
    std::vector<std::string> tags;      // an instance must have all of them
    std::string zone;                   // its instances come first
    std::string site;                   // "west", "any" or "all"; empty: as the plain name in DNS
    bool only_passing = false;          // leave out instances with a warning
    std::chrono::milliseconds wait_min{200};  // how long a change waits for further ones
    std::chrono::milliseconds wait_max{5'000};
    std::chrono::milliseconds timeout{30'000};  // of each command
    std::filesystem::path into;                 // the file
    std::filesystem::path source;               // of a template
    // The programs with their arguments.
    std::vector<std::string> command;   // of exec; gets the instances on standard input
    std::vector<std::string> validate;  // "{candidate}" stands for the file before it is in place
    std::vector<std::string> reload;
    std::filesystem::path pid_file;         // of the program whose processes read `into`
    std::string socket;                     // of HAProxy, with level admin
    std::vector<std::string> backend;       // further lines of each of HAProxy's backends
    std::string server = "check inter 1s";  // keywords of each of its servers
    bool as_root = false;  // the root helper writes the files and runs the commands
};

// sinks/sink_kinds.cpp has the classes that do the work.
struct SinkKind {
    std::string_view name;
    // Keys of [[sink]] that not every kind has.
    std::vector<std::string_view> required;
    std::vector<std::string_view> optional;
    std::chrono::milliseconds wait_min{200};
    std::chrono::milliseconds wait_max{5'000};
    bool takes_patterns = true;  // "prefix*" in `services`
};

inline const std::vector<SinkKind> sink_kinds{
    {.name = "template",
     .required = {"template", "into"},
     .optional = {"validate", "reload", "pid_file"}},
    {.name = "exec", .required = {"command"}, .optional = {}},
    {.name = "haproxy",
     .required = {"socket", "into"},
     .optional = {"validate", "reload", "backend", "server"},
     .wait_min = std::chrono::milliseconds(0),
     .wait_max = std::chrono::milliseconds(0),
     .takes_patterns = false},
};

}  // namespace agent::config
