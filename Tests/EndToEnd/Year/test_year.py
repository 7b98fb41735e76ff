"""An operator who follows CALENDAR.md for a year sees no unexpected failure, and loses no call."""

import json

from deployment import UNITS, DeploymentTest
from desks import SERVERS, Shift
from harness import PROJECT, page, retry
from machines import HOME


class Year(DeploymentTest):
    def test_400_days(self):
        self.check_units()
        self.check_monitoring()
        self.assertIn("<html", self.dispatcher.send(SERVERS[0], "/board"))
        first_files = None
        while self.machines.day < 400:
            self.advance()
            self.fortnight()
            first_files = first_files or self.backup_files()
        self.assertTrue(first_files)
        self.assertFalse(first_files & self.backup_files(), "the first backups were never pruned")
        for desk in self.desks:
            self.assertEqual(desk.answered_by, set(SERVERS))
        self.lose_all_nodes_and_restore()

    def fortnight(self):
        # Backup verification needs a recent write.
        self.dispatcher.dispatch()
        self.await_backups()
        with Shift(self.desks):
            for job in self.due_timers():
                self.shell(f"systemctl start {job}")
            tasks = self.due_tasks()
            for task in tasks:
                self.do(task)
            self.heed_warnings()
            self.expect_no_warning()
        self.say(", ".join(tasks))

    def check_units(self):
        """systemd accepts the units, and the jobs of quartet-deploy run where the manual keeps its files."""
        units = HOME / "units"
        units.mkdir()
        for unit in UNITS.iterdir():
            text = unit.read_text()
            (units / unit.name).write_text(text.replace("=/usr/bin/quartet", f"={HOME}/bin/quartet"))
            if "ExecStart=/usr/bin/quartet-deploy" in text:
                self.assertIn("WorkingDirectory=/srv/quartet\n", text)
                self.assertIn("`/srv/quartet`", page("MACHINES"))
        self.assertEqual(self.shell("systemd-analyze verify --man=no units/* 2>&1"), "")

    def check_monitoring(self):
        def all_are_up():
            series = self.prometheus("query?query=up==1")["result"]
            up = {one["metric"]["instance"] for one in series}
            assert up == {*self.nodes, *(f"{server}:443" for server in SERVERS)}, self.prometheus("targets")

        retry("Prometheus scrapes every node and server", all_are_up)
        rules = self.prometheus("rules")["groups"][0]["rules"]
        self.assertEqual(len(rules), (PROJECT / "cluster/alerts.yml").read_text().count("- alert:"))

        # Prometheus must present a renewed certificate, although it keeps its connections open.
        renewed = json.loads(self.shell("quartet cert service prometheus --authority pki/care --days 100 --json"))
        self.shell("systemctl start quartet-renew")
        retry(
            "the nodes see the monitor's new certificate",
            lambda: self.assertIn(renewed["valid_until"], self.shell("quartet cluster credentials --json")),
        )
        self.stop_prometheus()

    def backup_files(self):
        writers = (HOME / "storage").iterdir()
        return {path for storage in writers for path in storage.glob("repository/*/england/**/*.rows")}

    def lose_all_nodes_and_restore(self):
        self.await_backups()
        names = [node["name"] for node in self.status()["nodes"]]
        for name in names:
            self.shell(f"ssh {name} systemctl kill quartet; rm -r {name}/lib/quartet {name}/etc/quartet")
        self.restore()
        self.machines.manual("MACHINES", "Prepare a machine")
        self.machines.manual("BACKUP", "Bootstrap the new cluster")
        self.shell(f"quartet-deploy restart {' '.join(SERVERS)}")
        calls = [call for desk in self.desks for call in desk.calls]
        for call, task in calls:
            self.assertEqual(self.dispatcher.fhir(call)["status"], "finished")
            self.assertEqual(self.dispatcher.fhir(task)["status"], "completed")
        self.dispatcher.dispatch()
        # The prepared nodes have their settings again.
        writers = [node["name"] for node in self.status()["nodes"] if node["backup"]]
        self.assertEqual(writers, ["england-1", "wales-2"])
        for name in names:
            self.assertIn("history = 35d", (HOME / name / "etc/quartet/node.conf").read_text())
        self.say(f"the restored cluster has all {len(calls)} calls")
