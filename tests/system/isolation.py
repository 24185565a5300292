"""Keeps the caller's environment, the machine's servers and an installed Roster away from a test and the programs that it starts."""

import ctypes
import glob
import os
import re
import shutil
import signal
import subprocess
import sys

# Benchmarks and the scripts of by_hand/ use the same fixtures, but with the machine as it is.
IS_TEST = sys.argv[0].endswith("_test.py")
# The variables that tests read, and those of sanitizers and of coverage.
KEPT = re.compile(r"(ROSTER_)?TEST_\w+|\w+_BINARY|ROSTER_RELEASE|C_CLIENT_FAULTS|SEED|KILLS|LOOKUPS|CI|TMPDIR"
                  r"|PYTHON(DONTWRITEBYTECODE|UNBUFFERED)|\w+SAN_\w+|GCOV_\w+|LLVM_PROFILE_FILE")
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


def isolate() -> None:
    for name in [name for name in os.environ if not KEPT.fullmatch(name)]:
        del os.environ[name]
    os.environ.update(PATH="/usr/sbin:/usr/bin:/sbin:/bin", HOME="/nonexistent", LANG="C.UTF-8", TZ="UTC")
    os.umask(0o022)
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):  # Programs inherit an ignored signal, but not a handler.
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)
    if "ROSTER_TEST_PRIVATE_HOST" in os.environ:
        return
    # Root's agents would find the machine's systemd and root helper in /run, and overwrite the name links of its Roster.
    has_ip = shutil.which("ip") is not None
    if os.geteuid() == 0 and ctypes.CDLL(None).unshare(CLONE_NEWNS | (CLONE_NEWNET if has_ip else 0)) == 0:
        subprocess.run(["sh", "-ec", f"""{"ip link set lo up" if has_ip else ""}
            mount --make-rprivate /
            for folder in /run /etc/roster; do [ ! -d $folder ] || mount -t tmpfs -o mode=755 tmpfs $folder; done"""], check=True)
    elif os.geteuid() == 0 and glob.glob("/run/roster*"):
        sys.exit("Roster runs on this machine, and root cannot hide it here: run the tests as an ordinary user")
    else:
        os.environ["DBUS_SYSTEM_BUS_ADDRESS"] = "unix:path=/nonexistent"
