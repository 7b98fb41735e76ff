"""With one kind of renewal left out, warnings come at least two weeks before the failure, and the manual repairs it."""

import re

from deployment import PEOPLE, STEP, TOKENS, DeploymentTest
from desks import SERVERS, Shift
from harness import blocks, retry
from machines import HOME


class Neglect(DeploymentTest):
    def test_each_kind_of_renewal(self):
        self.stop_prometheus()
        for desk in self.desks:
            desk.patience = 10
        self.neglect("tokens", "j.jones", "quartet_token_", task=TOKENS)
        self.neglect("persons", "this command's user", "health/person/on-call", task=PEOPLE)
        self.neglect("services", "care/service/cad", "care/service/cad", holders="care/cad")
        self.neglect("servers", "care/service/fhir-", "quartet_certificate_.* fhir-", holders="care/fhir-*")
        self.neglect("nodes", r"(england|scotland|wales|ireland)-\d", "quartet_certificate_.* 10", holders="[abcd]/*")

    def neglect(self, kind, name, alert, task=None, holders=None):
        """Leaves out a task of the calendar, or keeps the timer from copying these holders' certificates."""
        notes = {path: path.read_text() for path in HOME.glob(f"pki/{holders}/deployed-to")} if holders else {}
        for path in notes:
            path.write_text("")
        for server in SERVERS:
            (HOME / server / "log").write_text("")
        warned_on = None
        last_day = self.machines.day + 110 + 2 * STEP
        while not (failure := self.fortnight(leaving_out=task)):
            self.assertLess(self.machines.day, last_day, f"{kind}: nothing failed")
            if not warned_on and self.is_warned_of(name, alert):
                warned_on = self.machines.day
        self.assertTrue(warned_on, f"{kind}: no warning came before this: {failure}")
        self.say(f"{kind}: warned on day {warned_on}, and now: {failure.strip()}")
        self.assertGreater(self.machines.day - warned_on, STEP, "the operator had under two weeks")

        for path, text in notes.items():
            path.write_text(text)
        self.repair(kind)
        # Repeat the day's tasks, because the failure may have interrupted them.
        self.assertIsNone(self.work([PEOPLE, TOKENS]))
        self.heed_warnings()
        self.expect_no_warning()

    def is_warned_of(self, name, alert):
        """An alert fires, and status or a server's log names the holder."""
        alerts = self.expiry_alerts()
        logs = [line for server in SERVERS for line in (HOME / server / "log").read_text().splitlines()]
        is_named = any("expire" in text and re.search(name, text) for text in self.warnings() + logs)
        return is_named and any(re.search(alert, text) for text in alerts)

    def fortnight(self, leaving_out):
        self.advance()
        tasks = [task for task in self.due_tasks() if task in {PEOPLE, TOKENS} - {leaving_out}]
        return self.work(tasks)

    def work(self, tasks=()):
        """Returns the first failure. Open connections survive an expiry, so the servers are restarted."""
        try:
            for task in tasks:
                self.do(task)
            self.shell("systemctl start quartet-renew")
            self.shell(f"quartet-deploy restart --timeout 15 {' '.join(SERVERS)}")
            with Shift(self.desks):
                pass
        except AssertionError as failure:
            return str(failure)
        return None

    def repair(self, kind):
        if kind == "persons":
            self.shell(blocks("CALENDAR", PEOPLE)[0].strip() + " --offline")
        elif kind == "nodes":
            self.shell("quartet-deploy renew --offline")
            retry("the cluster takes writes", self.status)
        elif kind in ("services", "servers"):
            self.shell("systemctl start quartet-renew")
            self.shell(f"quartet-deploy restart {' '.join(SERVERS)}")
