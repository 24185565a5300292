"""Runs examples/ansible with a real Ansible, on hosts with systemd."""

import json
import os
import pathlib
import secrets
import shlex
import shutil
import subprocess

from roster import PATIENCE, ROOT
from systemd_host import SystemdHost


class Playbook:
    """`folder` gets a copy of the example and a new secret, so the hosts must not see it."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.secret = folder, secrets.token_urlsafe(32)
        shutil.copytree(ROOT / "examples/ansible", folder, dirs_exist_ok=True)
        (folder / "host_vars").mkdir()
        self.write("secret", self.secret + "\n")
        self.write("ansible.cfg", "[defaults]\ninternal_poll_interval = 0.01\n")  # The default keeps a processor busy.

    def write(self, name: str, text: str) -> None:
        (self.folder / name).write_text(text)
        (self.folder / name).chmod(0o700)

    def connect(self, name: str, host: SystemdHost) -> None:
        """In place of ssh, a script runs its last argument on the host."""
        self.write(f"ssh-{name}", f'#!/bin/bash\nexec {shlex.join(host.entered())} env HOME=/root sh -c "${{@: -1}}"\n')
        self.write(f"host_vars/{name}.json", json.dumps({
            "ansible_ssh_executable": f"{self.folder}/ssh-{name}", "ansible_ssh_transfer_method": "piped", "ansible_pipelining": True,
            "ansible_user": "root", "ansible_python_interpreter": "/usr/bin/python3"}))

    def run(self, *options: str, **variables: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["ansible-playbook", "-i", "inventory.yaml", *options, "-e", json.dumps(variables, default=str), "playbook.yaml"],
                              cwd=self.folder, env={**os.environ, "HOME": str(self.folder)}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=max(300, 150 * PATIENCE), check=False)
