#include "agent/discovery/checks/sandboxed_script.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace {

using agent::host::ChildEnd;
using agent::host::Sandbox;

constexpr Sandbox strict{.protect_proc = true, .memory_deny_write_execute = true};

std::string script_fault(std::vector<std::string> args, const Sandbox& sandbox = strict) {
    agent::CheckDefinition check;
    check.kind = agent::CheckKind::script;
    check.args = std::move(args);
    return agent::checks::find_sandbox_fault(check, sandbox);
}

std::string fault_in_shell(const std::string& line) {
    return script_fault({"/bin/sh", "-c", line});
}

TEST(SandboxedScript, is_refused_if_it_starts_a_program_that_cannot_work) {
    const auto hidden = script_fault({"pidof", "web"});
    EXPECT_TRUE(hidden.starts_with("pidof cannot work: ProtectProc=")) << hidden;
    EXPECT_NE(hidden.find("ProtectProc=default"), std::string::npos) << hidden;
    const auto denied = script_fault({"/usr/bin/node", "check.js"});
    EXPECT_TRUE(denied.starts_with("node cannot work: MemoryDenyWriteExecute=")) << denied;
    EXPECT_NE(denied.find("MemoryDenyWriteExecute=no"), std::string::npos) << denied;

    for (const auto* line : {"pidof web",
                             "  ! /bin/pidof web",
                             "test -n \"$(pgrep web)\"",
                             "true;ps ax",
                             "if pidof web; then exit 0; fi",
                             "LANG=C ps ax | grep web",
                             "true && `ps`"}) {
        EXPECT_NE(fault_in_shell(line), "") << line;
    }
}

TEST(SandboxedScript, is_not_refused_for_a_word_or_where_nothing_is_forbidden) {
    for (const auto* line :
         {"", "curl localhost/ps", "test -e /run/ps", "echo ps pidof", "./check.sh", "a;b|c&"}) {
        EXPECT_EQ(fault_in_shell(line), "") << line;
    }
    EXPECT_EQ(script_fault({"node", "--jitless", "check.js"}), "");
    EXPECT_EQ(script_fault({"pidof", "web"}, {.memory_deny_write_execute = true}), "");
    EXPECT_EQ(script_fault({"node", "check.js"}, {.protect_proc = true}), "");
    EXPECT_EQ(script_fault({}), "");
    agent::CheckDefinition http;
    http.kind = agent::CheckKind::http;
    EXPECT_EQ(agent::checks::find_sandbox_fault(http, strict), "");
}

TEST(SandboxedScript, that_ended_as_if_by_the_sandbox_names_the_directive) {
    const auto trapped = agent::checks::explain_end({.signal = SIGTRAP}, strict);
    EXPECT_NE(trapped.find("MemoryDenyWriteExecute="), std::string::npos);
    const auto silent = agent::checks::explain_end({.exit_code = 1}, strict);
    EXPECT_NE(silent.find("ProtectProc="), std::string::npos);

    EXPECT_EQ(agent::checks::explain_end({.signal = SIGKILL}, strict), "");
    EXPECT_EQ(
        agent::checks::explain_end({.exit_code = 1, .output = "full", .output_bytes = 4}, strict),
        "");
    EXPECT_EQ(agent::checks::explain_end({}, strict), "");
    EXPECT_EQ(agent::checks::explain_end({.signal = SIGTRAP}, {}), "");
    EXPECT_EQ(agent::checks::explain_end({.exit_code = 1}, {}), "");
}

}  // namespace
