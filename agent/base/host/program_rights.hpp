#pragma once
// Keeps a guarded program, and everything that it starts, killable.
//
// kill(2) needs CAP_KILL, which root has, or the same user. So without CAP_KILL, no process below the
// guard may become another user: files give no user, group or capabilities (PR_SET_NO_NEW_PRIVS),
// and CAP_SETUID is dropped. That cannot be undone below.
//
// Fed by:  the guard, for the program; `roster lock` and `roster elect`, to warn of commands that
//          will fail; the users of [alerts].
// Thread:  any.

#include <initializer_list>
#include <string>
#include <vector>

namespace agent::host {

// Whether a guarded program has fewer rights than one that we start ourselves.
bool is_program_limited();

// Limits the calling process if it must be. Allocates no memory. Returns 0 or an errno.
int keep_killable();

// Returns why the command of this table cannot run; empty if it can, or is empty. Searches $PATH.
std::string find_command_fault(const std::string& table, const std::vector<std::string>& command);

// Whether the program's file is set-user-ID. Searches $PATH.
bool runs_as_other_user(const std::string& program);

// Returns a command that needs more rights, such as "sudo", if the words or a script among them seem to
// call it; else "". It is a guess, for a warning.
std::string find_limited_command(const std::vector<std::string>& words);

bool has_capability(unsigned capability);
// This thread keeps them, but no program that it or a later thread runs gets them. Needs CAP_SETPCAP.
bool withhold_capabilities(std::initializer_list<unsigned> capabilities);

}  // namespace agent::host
