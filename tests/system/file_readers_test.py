#!/usr/bin/python3
"""Real programs find the files that a push has placed, and a push takes the files that Debian ships."""

import subprocess
import unittest

import cases
import machines
import needs
from installed_hosts import installed_hosts
from roster import wait_until
from systemd_host import SYSTEMD

CONFIG = """
[[files]]
set = "unit"
into = { "app.service" = "/etc/systemd/system/app.service", "app.service.d/" = "/etc/systemd/system/app.service.d" }
reload = "systemctl daemon-reload"
as_root = true

[[files]]
set = "logs"
into = { "app" = "/etc/logrotate.d/app" }
as_root = true

[[files]]
set = "cron"
into = { "system" = "/etc/cron.d/app", "root" = "/var/spool/cron/crontabs/root" }
as_root = true

[[files]]
set = "sudo"
into = { "app" = "/etc/sudoers.d/app" }
as_root = true

[[files]]
set = "ssh"
into = { "app.conf" = "/etc/ssh/sshd_config.d/app.conf", "keys" = "/etc/ssh/keys/root" }
as_root = true

[[files]]
set = "nginx"
into = { "nginx/" = "/etc/nginx" }
as_root = true

[[files]]
set = "app"
into = { "state" = "/etc/app/state" }
as_root = true

[[files]]
set = "ill"
services = ["ill"]
into = { "ill" = "/etc/app/ill" }
reload = "test ! -e /etc/app/ill && touch /run/healed"
as_root = true

[[service]]
name = "ill"
port = 80
[[service.check]]
args = ["/bin/ls", "/run/healed"]
interval = "1h"
"""


@needs.root
class OneHost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.readers = needs.unpacked("file-readers")
        cls.host, = cls.enterClassContext(installed_hosts(1))
        cls.host.run("mkdir", "-p", "/etc/logrotate.d", "/etc/app", "/etc/cron.d", "/var/spool/cron/crontabs",
                     "/etc/sudoers.d", "/etc/ssh/sshd_config.d", "/etc/ssh/keys", "/run/sshd")
        cls.host.write("/etc/roster/roster.d/sets.toml", CONFIG)
        cls.host.run("sh", "-ec", "systemctl start roster-host.socket; systemctl reload roster")
        wait_until("it takes the sets", lambda: cls.host.roster("files", "status", "app", fails=None).returncode == 0)

    def push(self, name, files, *flags, code=0):
        self.host.run("rm", "-rf", "/root/new")
        for path, text in files.items():
            self.host.write(f"/root/new/{path}", text)
        ran = self.host.roster("files", "push", name, "-C", "/root/new", ".", *flags, fails=None)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran.stdout + ran.stderr

    def test_systemd_loads_and_enables_a_unit_with_its_drop_in(self):
        for word in ("one", "two"):
            self.push("unit", {"app.service": f"[Service]\nType=oneshot\nExecStart=touch /run/{word}-${{WORD}}\n"
                                              "[Install]\nWantedBy=test.target\n",
                               "app.service.d/word.conf": f"[Service]\nEnvironment=WORD={word}\n"})
            self.host.run("sh", "-ec", f"systemctl reenable app; systemctl start app; test -e /run/{word}-{word}")
        self.host.roster("files", "status", "unit")

    def test_logrotate_reads_the_new_file_and_not_the_former(self):
        self.host.write("/var/log/app.log", "a line\n")
        self.host.write("/etc/logrotate.d/app", "/var/log/app.log {\nrotate 1\n}\n")
        self.push("logs", {"app": "/var/log/app.log {\nrotate 1\nstart 7\n}\n"})

        self.host.run("env", f"LD_LIBRARY_PATH={next(self.readers.glob('usr/lib/*-linux-*'))}", f"{self.readers}/usr/sbin/logrotate",
                      "--force", "--state", "/run/logrotate", "/etc/logrotate.d")
        self.host.run("test", "-e", "/var/log/app.log.7")

    def test_cron_runs_the_jobs_of_the_system_and_of_a_user(self):
        self.host.write("/etc/pam.d/cron", "".join(f"{step} required pam_permit.so\n" for step in ("auth", "account", "session")))
        self.host.run("install", "-m", "600", "/dev/null", "/var/spool/cron/crontabs/root")
        self.push("cron", {"system": "@reboot root touch /run/of-system\n", "root": "@reboot touch /run/of-user\n"})

        self.host.run("systemd-run", "--unit=cron", f"{self.readers}/usr/sbin/cron", "-f")
        wait_until("both have run", lambda: self.host.run("ls", "/run/of-system", "/run/of-user", check=False).returncode == 0)

    def test_sudo_allows_what_the_new_file_allows_and_not_what_the_former_did(self):
        tree = needs.unpacked("sudo")
        self.host.write("/etc/sudo.conf", f"Path plugin_dir {tree}/usr/libexec/sudo/\n")
        self.host.write("/etc/sudoers", "Defaults !fqdn, !pam_acct_mgmt\nroot ALL=(ALL) ALL\n@includedir /etc/sudoers.d\n")
        self.host.write("/etc/pam.d/sudo", "account required pam_permit.so\n")
        self.host.write("/etc/sudoers.d/app", "nobody ALL=/usr/bin/id\n")
        programs = ["/usr/bin/id", "/usr/bin/true", "/usr/bin/date"]

        def is_allowed(program):
            return self.host.run("env", f"LD_LIBRARY_PATH={tree}/usr/libexec/sudo", f"{tree}/usr/bin/sudo",
                                 "--list", "--other-user=nobody", program, check=False).returncode == 0

        for program in programs[1:]:
            self.push("sudo", {"app": f"nobody ALL={program}\n"})
            self.assertEqual(list(filter(is_allowed, programs)), [program])

    def test_sshd_takes_its_port_and_the_keys_of_a_user(self):
        tree = needs.unpacked("sshd")
        self.host.write("/etc/ssh/sshd_config", "Include /etc/ssh/sshd_config.d/*.conf\nListenAddress 127.0.0.1\nHostKey /run/host_key\n")
        self.host.run("sh", "-ec", """id sshd || echo sshd:x:64000:65534::/run/sshd:/usr/sbin/nologin >>/etc/passwd
            echo 'root:*:::::::' >>/etc/shadow  # Without a line there, nss-systemd reports root as locked.
            for key in host_key user_key; do ssh-keygen -q -t ed25519 -N '' -f /run/$key; done""")
        self.push("ssh", {"app.conf": "Port 2222\nAuthorizedKeysFile /etc/ssh/keys/%u\n",
                          "keys": self.host.run("cat", "/run/user_key.pub").stdout})

        self.host.run("systemd-run", "--unit=pushed-sshd", f"--setenv=LD_LIBRARY_PATH={next(tree.glob('usr/lib/*-linux-*'))}",
                      f"{tree}/usr/sbin/sshd", "-D")
        wait_until("root logs in", lambda: self.host.run("ssh", "-n", "-p", "2222", "-i", "/run/user_key", "-o", "BatchMode=yes",
                                                         "-o", "StrictHostKeyChecking=accept-new", "127.0.0.1", "true", check=False).returncode == 0)

    def test_the_folder_of_nginx_is_pushed_with_what_its_links_point_to(self):
        folder = subprocess.run(["tar", "-cC", "/etc", "nginx"], capture_output=True, check=True).stdout
        subprocess.run([*self.host.entered(), "tar", "-xC", "/etc"], input=folder, check=True)
        self.host.run("sh", "-ec", """mkdir -p /var/log/nginx /var/lib/nginx /etc/nginx/sites-enabled
            ln -sf /etc/nginx/sites-available/default /etc/nginx/sites-enabled/""")

        self.assertIn("sites-enabled/default is a link", self.host.roster("files", "push", "nginx", "/etc/nginx").stderr)

        self.assertIn("sites-enabled/default", self.host.run("nginx", "-T").stdout)
        self.assertIn("version 1 is active", self.host.roster("files", "push", "nginx", "/etc/nginx").stdout)

    def test_what_no_host_takes_is_refused_or_named(self):
        self.assertIn("active, without README", self.push("app", {"state": "good", "README": ""}))
        self.assertIn("takes stat:", self.push("app", {"stat": "good"}, "--keep", code=1))
        self.push("typo", {"state": "good"}, code=4)
        for command in ("status", "history", "diff", "rollback"):
            self.assertEqual(self.host.roster("files", command, "typo", fails=True).returncode, 4, command)
        self.assertIn("/run/other.sock", self.host.refusal("files", "--http-addr", "unix:/run/other.sock", "status", "app"))

    def test_an_instance_passes_again_as_soon_as_a_push_is_withdrawn(self):
        wait_until("its check has failed", lambda: "No such file" in self.host.roster("services", "ill", fails=None).stdout)

        self.push("ill", {"ill": ""}, code=5)

        wait_until("it passes, long before its next check", lambda: self.host.addresses("ill"))


if __name__ == "__main__":
    machines.enter(*SYSTEMD, "nginx-light", "openssh-client")
    cases.main()
