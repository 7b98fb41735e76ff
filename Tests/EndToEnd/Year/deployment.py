"""A cluster that is set up by MACHINES.md, and an operator who follows CALENDAR.md."""

import json
import re
import time
import unittest

from desks import SERVERS, Desk
from harness import HANG_LIMIT, PROJECT, page, retry
from machines import DAY, HOME, Machines, set_up_steps

# The days by which the clock advances at each step. Timers fire less often than in real time, which is the harder case.
STEP = 14
MONITOR = "monitor.example.org"
PEOPLE = "Renew people's certificates"
TOKENS = "Renew tokens"
UNITS = HOME / "package/usr/lib/systemd/system"


class DeploymentTest(unittest.TestCase):
    def setUp(self):
        self.begun = time.monotonic()
        self.machines = Machines()
        self.shell = self.machines.shell
        self.shell("ssh cad.example.org mkdir /etc/cad")
        for heading in set_up_steps():
            self.machines.manual("MACHINES", heading)
        token = self.machines.manual("MACHINES", "Sign in a dispatcher").split()[0]
        # The manual asks for this token in prose, and the calendar renews it.
        self.shell("quartet token create emergency --role dispatch --supplier care")
        self.machines.manual("MACHINES", "Connect a service")
        self.dispatcher = Desk("j.jones", self.once_accepted(token))
        self.desks = [self.dispatcher, Desk("cad")]
        self.nodes = [node["http"] for node in self.status()["nodes"]]
        self.last_done = {}
        self.say("set up")

    def say(self, text):
        print(f"{time.monotonic() - self.begun:4.0f} s  day {self.machines.day:3}  {text}", flush=True)

    def status(self):
        return json.loads(self.shell("quartet cluster status --json"))

    def prometheus(self, path):
        return json.loads(self.shell(f"curl -sSf 'http://{MONITOR}:9090/api/v1/{path}'"))["data"]

    def stop_prometheus(self):
        """Prometheus bypasses the C library's fake clock, so it would reject renewed certificates as not yet valid."""
        self.shell(f"ssh {MONITOR} systemctl stop prometheus")

    def advance(self):
        """Steps the clocks. Cluster time follows within five seconds, once the nodes have compared them again."""
        self.machines.advance(STEP)

        def clocks_agree():
            # Ignore the exit code: status fails if certificates have expired, and the caller checks for that.
            status = self.shell("quartet cluster status || true")
            assert "its clock is" not in status and "node's clock is" not in status, status

        retry("cluster time follows", clocks_agree)

    # What the operator is told

    def warnings(self):
        status = self.status()
        return status["warnings"] + [text for node in status["nodes"] for text in node["warnings"]]

    def scrape(self):
        """Returns each target's metrics, fetched with the monitor's configuration and files."""
        metrics = {}
        configuration = self.shell(f"ssh {MONITOR} cat /etc/prometheus/prometheus.yml")
        for job in configuration.split("- job_name: ")[1:]:
            if "scheme: https" not in job:
                continue
            options = {"ca_file": "--cacert", "cert_file": "--cert", "key_file": "--key"}
            files = " ".join(f"{options[name]} {path}" for name, path in re.findall(r"(\w+_file): (\S+)", job))
            targets = [target for line in re.findall(r"targets: (.*)", job) for target in json.loads(line)]
            urls = " ".join(f"-o metrics/{target} https://{target}/metrics" for target in targets)
            self.shell(f"ssh {MONITOR} curl -sSfZ -m {HANG_LIMIT} --fail-early --create-dirs {files} {urls}")
            metrics |= {target: (HOME / MONITOR / "metrics" / target).read_text() for target in targets}
        return metrics

    def expiry_alerts(self):
        """Evaluates the rules of alerts.yml that compare an expiry with the time."""
        rules = (PROJECT / "cluster/alerts.yml").read_text()
        pattern = r"(quartet_\w+_expiry_timestamp_seconds)(?:\[1h\])?\)*\s+- time\(\) < (\d+) \* 86400"
        limits = re.findall(pattern, rules)
        assert len(limits) == rules.count("_expiry_timestamp_seconds"), "a rule about expiry has a new form"
        metrics = self.scrape()
        alerts = []
        for metric, days in limits:
            expiries = {}
            for target, text in metrics.items():
                # A caller's newest certificate counts, whichever node has seen it.
                for caller, expiry in re.findall(rf"^{metric}({{.*}})? (\S+)", text, flags=re.M):
                    holder = caller or target
                    expiries[holder] = max(float(expiry), expiries.get(holder, 0))
            end = self.machines.now() + int(days) * DAY
            alerts += [f"{metric} {holder}" for holder, expiry in expiries.items() if expiry < end]
        return alerts

    def expect_no_warning(self):
        def is_quiet():
            # Scrape first, so that the nodes see the monitor's renewed certificate.
            warnings = self.expiry_alerts() + self.warnings()
            assert not warnings, warnings

        retry(f"day {self.machines.day} has no warning", is_quiet)

    # What the operator does

    def heed_warnings(self):
        """Renews the operator's certificate if status warns of it. CALENDAR.md expects no other warning."""
        if any("this command's user" in text for text in self.warnings()):
            self.say("status warns of the operator's certificate")
            self.do(PEOPLE)

    def is_due(self, task, days):
        if self.machines.day - self.last_done.get(task, 0) < days:
            return False
        self.last_done[task] = self.machines.day
        return True

    def due_timers(self):
        """Returns the jobs of the timers that the manual has enabled. A timer that is overdue fires once."""
        jobs = []
        for timer in (HOME / "timers").read_text().split():
            unit = UNITS / re.sub(r"@.*\.", "@.", timer)
            calendar = re.search(r"^OnCalendar=(.*)", unit.read_text(), flags=re.M)[1]
            if self.is_due(timer, self.period_of(calendar)):
                jobs.append(timer.replace(".timer", ".service"))
        return jobs

    def period_of(self, calendar):
        """Returns the days between two runs of a timer."""
        times = self.shell(f"TZ=UTC systemd-analyze calendar --iterations 2 '{calendar}'")
        first, second = (time.strptime(day, "%Y-%m-%d") for day in re.findall(r": \w{3} (\d{4}-\d\d-\d\d)", times))
        return round((time.mktime(second) - time.mktime(first)) / DAY)

    def due_tasks(self):
        rows = re.findall(r"^\| (\d+) weeks \| \[(.*?)\]", page("CALENDAR"), flags=re.M)
        return [task for weeks, task in rows if self.is_due(task, 7 * int(weeks))]

    def do(self, task):
        if task == "Practise a restore":
            self.restore()
            self.shell("rm -r backups restored")
            return
        output = self.machines.manual("CALENDAR", task)
        if task == TOKENS:
            self.dispatcher.token = self.once_accepted(output.split()[0])

    def once_accepted(self, token):
        """The servers learn of a new secret within a second."""
        for server in SERVERS:
            url = f"https://{server}/fhir/R4/Task?dispatch-queue=england/RX6"
            retry("the secret works", lambda: self.shell(f"curl -sSf --oauth2-bearer {token} {url}"))
        return token

    def restore(self):
        self.machines.manual("BACKUP", "Verify backups")
        self.machines.manual("BACKUP", "Restore from backups")

    def await_backups(self):
        """Stands in for the ten seconds after which the writers have saved the last call."""
        retry("the backups are up to date", lambda: self.shell("quartet backup create"))
