"""The package, its units and quartet-deploy in daily use. The tests share one cluster, and each leaves it healthy."""

import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from desks import SERVERS
from harness import HANG_LIMIT, PROJECT, eventually, retry
from lab import NODES, admin, await_health, hosts, manual, on, query, set_up, undisturbed, unit_property
from machines import HOME


def warnings(host, since=0):
    """Returns the warnings in the journal, except the one that every test build gives."""
    lines = on(host, f"journalctl -q -p warning -u quartet -u quartet-serve --since @{since:.0f}").splitlines()
    return [line for line in lines if "not fully optimised" not in line]


class Operation(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.desk = set_up("quartet.deb")
        cls.desk.dispatch()
        # A node holds its warnings back for the first 15 seconds.
        eventually("the nodes have run for 20 s", lambda: len(query("quartet_node_uptime_seconds > 20")) == len(NODES))
        cls.first_warnings = [line for host in NODES + SERVERS for line in warnings(host)]

    def setUp(self):
        await_health()

    def test_healthy_start_has_no_warning(self):
        # A server rightly warns between a grant and the arrival of the rules file, and the set-up retries the new token.
        expected = (
            "or token (401)",
            "rules file: the role serve for care/service/fhir-2.example.org. See",
            "rules file: the token care/token/j.jones ",
        )
        self.assertEqual([line for line in self.first_warnings if not any(text in line for text in expected)], [])
        self.assertEqual(query("quartet_serve_rules_unapproved > 0"), [])

    def test_thread_pool_logs_nothing(self):
        for host in NODES + SERVERS:
            lines = on(host, "journalctl -u quartet -u quartet-serve").splitlines()
            self.assertEqual([line for line in lines if "thread priority" in line], [])

    def test_journal_names_a_lost_node(self):
        begun = time.time()
        self.addCleanup(hosts, "link", "scotland-2", "up")
        hosts("link", "scotland-2", "down")
        retry("a peer warns", lambda: self.assertIn("scotland-2", str(warnings("wales-1", begun))))

    def test_rolling_restart(self):
        with undisturbed(self.desk):
            manual("CALENDAR", "Patch and restart")

    def test_renewal(self):
        # Issue certificates from CAs that expire soon. That makes them due for renewal without requesting a short
        # lifetime.
        admin(
            f"""
            for name in a care; do quartet cert authority $name --root pki --days 35; done
            quartet cert node england-1 --nation england --authority pki/a
            for name in prometheus {SERVERS[0]}; do quartet cert service $name --authority pki/care; done
            quartet-deploy prepare england-1
            quartet-deploy servers {SERVERS[0]}
            quartet-deploy monitor monitor.example.org
            for name in a care; do quartet cert authority $name --root pki --days 1000; done
            """
        )
        due = "quartet_certificate_expiry_timestamp_seconds - time() < 40 * 86400"
        eventually("a node and a server are due", lambda: len(query(due)) == 2)
        with undisturbed(self.desk):
            admin("systemctl start quartet-renew")
            eventually("both have renewed certificates", lambda: not query(due))
        stamp = 'time() - node_textfile_mtime_seconds{file=~".*/quartet-renew.prom"} < 600'
        eventually("Prometheus sees the success", lambda: query(stamp))

    def test_prometheus_uses_its_renewed_certificate(self):
        admin("quartet cert service prometheus --authority pki/care --days 200")
        admin("quartet-deploy renew")
        expiry = 'quartet_caller_certificate_expiry_timestamp_seconds{caller="care/service/prometheus"}'
        renewed = f"{expiry} - time() > 199 * 86400"
        eventually("every target has seen it", lambda: len(query(renewed)) == len(NODES + SERVERS))

    def test_provider_keys_are_refreshed(self):
        server = SERVERS[0]
        self.addCleanup(admin, "rm -f oidc.conf")
        admin("echo broken > oidc.conf")
        self.assertIn("line 1", admin(f"quartet-deploy servers {server}", code=65))
        admin("""quartet oidc example | sed 's,^#keys-url.*,keys-url = "http://127.0.0.1:8000/",' > oidc.conf""")
        self.assertIn("is not refreshed", admin(f"quartet-deploy servers {server} 2>&1"))

        # This provider answers every connection with the keys.
        keys = (PROJECT / "Tests/Server/OpenIDTests/tokens.json").read_text()
        (HOME / "answer").write_text(f"HTTP/1.0 200 OK\r\nContent-Length: {len(keys)}\r\n\r\n{keys}")
        on(server, "systemd-run -u provider systemd-socket-activate -l 127.0.0.1:8000 -a --inetd sh -c 'cat /share/answer; cat > /dev/null'")
        self.addCleanup(on, server, "systemctl stop provider quartet-oidc-refresh.timer")
        self.assertEqual(unit_property(server, "quartet-oidc-refresh.timer", "ActiveState"), "active")
        retry("the job succeeds", lambda: on(server, "systemctl start quartet-oidc-refresh"))
        admin(f"quartet-deploy restart {server}")
        fresh = "time() - quartet_serve_oidc_keys_timestamp_seconds < 600"
        eventually("the server has fresh keys", lambda: query(fresh))
        admin(f"rm oidc.conf && quartet-deploy servers {server}")
        eventually("the running server has dropped the issuer", lambda: not query(fresh))

    def test_failed_backup_test_alerts_after_a_reboot(self):
        job = "quartet-verify-backups@wales-2"
        alert = f'ALERTS{{alertname="QuartetTimerIsOverdue", name="{job}", instance="admin.example.org:9100"}}'
        admin("mv backup.key mislaid.key")
        admin(f"systemctl start {job}", code=1)
        admin("mv mislaid.key backup.key")

        first_boot = unit_property("admin", "ssh", "InvocationID")
        admin("systemctl reboot")
        eventually("it has booted", lambda: unit_property("admin", "ssh", "InvocationID") not in ("", first_boot))
        scraped = f"timestamp(node_textfile_mtime_seconds) > {time.time()}"
        eventually("the alert is active after a new scrape", lambda: query(f"{alert} and on (file) {scraped}"))

        retry("the backups are up to date", lambda: admin("quartet backup create"))
        admin(f"systemctl start {job}")
        eventually("a success ends the alert", lambda: not query(alert))

    def test_start_gives_the_cause_of_a_failure(self):
        # systemd gives up on the first, keeps retrying the second, and skips the third.
        faults = {
            "hartbeat": "echo 'hartbeat = 1s' >> node.conf",
            "cannot listen": "sed -i 0,/:7402/s//:22/ node.conf",
            "ConditionPathExists=/etc/quartet/node.conf": "rm node.conf",
        }
        self.addCleanup(admin, "quartet-deploy start wales-1")
        for cause, fault in faults.items():
            on("wales-1", f"systemctl stop quartet && cd /etc/quartet && cp node.conf good.conf && {fault}")
            with self.subTest(cause):
                self.assertIn(cause, admin("quartet-deploy start wales-1", code=75))
            on("wales-1", "systemctl stop quartet && mv /etc/quartet/{good,node}.conf")

    def test_deploy_ends_if_a_machine_vanishes(self):
        # Copying the package blocks on this pipe, which lets the test disconnect the machine during a command.
        on("england-2", "rm -f /root/quartet.deb && mkfifo /root/quartet.deb")
        self.addCleanup(on, "england-2", "rm /root/quartet.deb")
        self.addCleanup(hosts, "link", "england-2", "up")
        with ThreadPoolExecutor() as pool:
            preparing = pool.submit(admin, f"timeout {HANG_LIMIT} quartet-deploy prepare england-2", code=255)
            retry("the copy has begun", lambda: on("england-2", "pgrep -f 'cat [>] quartet.deb'"))
            hosts("link", "england-2", "down")
            self.assertIn("not responding", preparing.result())

    def test_sudo(self):
        node = "northern-ireland-1"
        machines = [node, SERVERS[1], "monitor.example.org"]
        for host in machines:
            on(host, "useradd --create-home deployer")
            on(host, "install -D -m 644 {/root,/home/deployer}/.ssh/authorized_keys")
        admin(f"printf 'Host {' '.join(machines)}\\nUser deployer\\n' > /root/.ssh/config")
        self.addCleanup(admin, "rm /root/.ssh/config")
        self.assertIn("sudo: a password is required", admin(f"quartet-deploy prepare {node}", code=1))

        for host in machines:
            on(host, "echo 'deployer ALL=(root) NOPASSWD: ALL' > /etc/sudoers.d/deployer")
        admin(
            f"""
            quartet-deploy prepare {node}
            quartet-deploy start {node}
            quartet-deploy servers {SERVERS[1]}
            quartet-deploy restart {node} {SERVERS[1]}
            quartet-deploy monitor monitor.example.org
            systemctl start quartet-renew
            """
        )

    def test_needrestart_restarts_nothing(self):
        for host, unit in [("scotland-1", "quartet"), (SERVERS[0], "quartet-serve")]:
            process = unit_property(host, unit, "MainPID")
            report = on(host, "NEEDRESTART_MODE=a apt install -y --reinstall /root/quartet.deb 2>&1")
            self.assertIn(f"{unit}.service", report, "needrestart did not notice the replaced program")
            self.assertEqual(unit_property(host, unit, "MainPID"), process, report)

    def test_stopped_mount_has_not_failed(self):
        mounts = [
            ("quartet-backup-mount", "rclone.conf", "/var/lib/quartet-backup"),
            ("quartet-archive-mount@first", "archive-first.conf", "/mnt/first"),
        ]
        for unit, file, directory in mounts:
            on("wales-1", f"mkdir -p {directory}")
            on("wales-1", f"printf '[bucket]\\ntype = alias\\nremote = /srv\\n' > /etc/quartet/{file}")
            on("wales-1", f"systemctl start {unit}")
            retry("the bucket is mounted", lambda: on("wales-1", f"mountpoint {directory} && ls {directory}"))
            on("wales-1", f"systemctl stop {unit}")
            self.assertEqual(unit_property("wales-1", unit, "ActiveState"), "inactive")

    def test_lintian_finds_no_error(self):
        # Suppress the tag for a library search path, which only test builds have, for Swift's shared libraries.
        options = ["--fail-on", "error", "--suppress-tags", "custom-library-search-path"]
        done = subprocess.run(["lintian", *options, HOME / "quartet.deb"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
