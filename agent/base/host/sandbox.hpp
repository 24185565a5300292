#pragma once
// The restrictions of this process's sandbox. Programs that it runs inherit them.
//
// Fed by:  the kernel: each restriction is tried out.
// Read by: script checks.
// Thread:  any.

namespace agent::host {

// Named by the directives of a systemd unit that have this effect.
struct Sandbox {
    bool protect_proc = false;               // other users' processes cannot be seen
    bool memory_deny_write_execute = false;  // programs cannot generate code, as JIT compilers do
};

Sandbox find_sandbox();

}  // namespace agent::host
