#!/usr/bin/python3
"""examples/cloud-init.yaml. cloud-init only checks the schema: a boot would look for a data source, so the test runs the steps itself."""

import concurrent.futures
import os
import re
import secrets
import subprocess
import sys
import unittest

import cases
import machines
import needs
import private_host
from debian_hosts import DEBIAN, DebianHost, DebianHosts, pack
from roster import BINARY, PATIENCE, ROOT

EXAMPLE = ROOT / "examples/cloud-init.yaml"


def boot(host: DebianHost, user_data: str) -> None:
    """Does what cloud-init's modules do, in the order of Debian's cloud.cfg."""
    import yaml  # Without this package, enter() skips the cases.

    steps = yaml.safe_load(user_data)
    stages = yaml.safe_load((needs.unpacked("cloud-init") / "etc/cloud/cloud.cfg").read_text())
    for module in (name.replace("-", "_") for stage in ("init", "config", "final") for name in stages[f"cloud_{stage}_modules"]):
        if key := {"bootcmd": "bootcmd", "scripts_user": "runcmd"}.get(module):  # The module runcmd only saves its script.
            host.run("sh", "-ec", "\n".join(steps.pop(key)), timeout=60 * PATIENCE)
        elif module == "package_update_upgrade_install" and steps.pop("package_update"):
            host.run("apt-get", "update")
        elif module in ("write_files", "write_files_deferred"):
            for file in steps["write_files"]:
                if file.get("defer", False) == (module == "write_files_deferred"):
                    host.write(file["path"], file["content"])
                    host.run("chmod", file.get("permissions", "0644"), file["path"])
                    host.run("chown", file.get("owner", "root:root"), file["path"])
    assert list(steps) == ["write_files"], f"the test does not run all of {list(steps)}"


class Schema(unittest.TestCase):
    def test_cloud_init_accepts_the_file_but_not_a_misspelt_copy(self) -> None:
        tree = needs.unpacked("cloud-init")
        private_host.write_file("/etc/cloud/cloud.cfg", "datasource_list: []\n")  # Newer versions load their data source even for this.
        private_host.write_file("/run/misspelt.yaml", EXAMPLE.read_text().replace("permissions:", "permission:"))
        for file, code in ((EXAMPLE, 0), ("/run/misspelt.yaml", 1)):
            ran = subprocess.run([sys.executable, "-B", tree / "usr/bin/cloud-init", "schema", "--config-file", file], capture_output=True, text=True,
                                 env={**os.environ, "PYTHONPATH": str(tree / "usr/lib/python3/dist-packages")}, timeout=60 * PATIENCE)
            self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)


class FirstBoot(DebianHosts):
    def test_files_that_were_written_in_advance_form_a_cluster(self) -> None:
        secret = secrets.token_urlsafe(32)
        private_host.write_file("/run/secret", secret)
        token = subprocess.check_output([BINARY, "invite", "--secret-file", "/run/secret", "--disposable"], text=True).strip()
        example = EXAMPLE.read_text().replace("https://packages.example/roster.deb", f"file:///host/{pack(self.share, 1).name}")
        settings = "\n      ".join(re.findall(r"^#   (\w+ = .*)", example, re.M))  # of the comment on servers
        server = example.replace('token_file = "/etc/roster/token"', settings).replace("/etc/roster/token", "/etc/roster/secret")

        with concurrent.futures.ThreadPoolExecutor(len(self.hosts)) as pool:
            list(pool.map(boot, self.hosts, [server.replace("TOKEN", f'"{secret}"')] * 3 + [example.replace("TOKEN", token)]))

        self.assert_one_cluster(secret, token)


if __name__ == "__main__":
    machines.enter(*DEBIAN, "passwd", "python3-yaml", "python3-jinja2", "python3-jsonschema", "python3-requests")
    cases.main()
