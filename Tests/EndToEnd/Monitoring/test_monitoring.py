"""A real Prometheus watches `quartet dev`. Grafana is not run, so its variables are replaced here."""

import json
import math
import os
import re
import subprocess
import tempfile
import unittest
import urllib.parse
import urllib.request
from pathlib import Path

from harness import HANG_LIMIT, PROJECT, eventually, free_base_port, free_port

CLUSTER = PROJECT / "cluster"
QUARTET = os.environ["QUARTET"]


def get(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=HANG_LIMIT) as answer:
        return answer.read().decode()


class Monitoring(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        base = free_base_port()
        options = ["--tls", "--backup", "backups", "--encounters", "0", "--calls", "60"]
        self.start(QUARTET, "dev", "--base-port", str(base), *options)
        self.servers = [f"127.0.0.1:{base + 10 * number + 3}" for number in range(5)]
        eventually("the servers are ready", lambda: all(get(f"http://{one}/readyz") for one in self.servers))
        nodes = json.loads(self.quartet("cluster", "status", "--json"))["nodes"]
        targets = [{"targets": [n["http"]], "labels": {"node": n["name"], "supplier": n["supplier"]}} for n in nodes]
        own = next(self.home.glob("*/tls/administrators/developer"))
        tls = {"ca_file": f"{own}/root.pem", "cert_file": f"{own}/person.pem", "key_file": f"{own}/person.key"}
        configuration = {
            "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
            "rule_files": [str(CLUSTER / "alerts.yml")],
            "scrape_configs": [
                {"job_name": "quartet", "scheme": "https", "tls_config": tls, "static_configs": targets},
                {"job_name": "quartet-serve", "static_configs": [{"targets": self.servers}]},
            ],
        }
        (self.home / "prometheus.yml").write_text(json.dumps(configuration))
        self.address = f"127.0.0.1:{free_port()}"
        self.start(
            "prometheus",
            "--config.file=prometheus.yml",
            "--storage.tsdb.path=series",
            f"--web.listen-address={self.address}",
        )
        eventually("all ten targets are scraped", lambda: len(self.query("up == 1")) == 10)

    def start(self, *words):
        log = self.enterContext((self.home / "output").open("a"))
        process = self.enterContext(subprocess.Popen(words, cwd=self.home, stdout=log, stderr=log))
        self.addCleanup(process.terminate)

    def quartet(self, *words):
        return subprocess.run([QUARTET, *words], cwd=self.home, check=True, stdout=subprocess.PIPE).stdout

    def api(self, path):
        return json.loads(get(f"http://{self.address}/api/v1/{path}"))["data"]

    def query(self, expression):
        return self.api("query?query=" + urllib.parse.quote(expression))["result"]

    def firing(self, severity):
        alerts = [one for one in self.api("alerts")["alerts"] if one["state"] == "firing"]
        return [one["annotations"]["summary"] for one in alerts if one["labels"]["severity"] == severity]

    def test_every_query_of_the_dashboard_gives_numbers(self):
        dashboard = json.loads((CLUSTER / "dashboard.json").read_text())
        variables = {"__rate_interval": "1m"}
        for variable in dashboard["templating"]["list"][1:]:
            metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", variable["query"]).groups()
            (variables[variable["name"]],) = self.api(f"label/{label}/values?match[]={metric}")

        def has_numbers(expression):
            get(f"http://{self.servers[0]}/fhir/R4/metadata")
            return any(math.isfinite(float(series["value"][1])) for series in self.query(expression))

        for panel in dashboard["panels"]:
            for target in panel["targets"]:
                expression = re.sub(r"\$(\w+)", lambda match: variables[match[1]], target["expr"])
                # A graph that hides its zeros is empty while nothing fails.
                eventually(panel["title"], lambda: has_numbers(expression.removesuffix(" > 0")))
                if panel["title"].startswith("FHIR"):
                    self.assertLess(len(self.query(expression)), 20, panel["title"])

    def test_alerts_name_a_lost_supplier_and_turn_critical_when_dispatch_stops(self):
        self.quartet("dev", "kill", "--supplier", "A")
        wanted = {"No node of supplier A answers its peers.", "england-1 (supplier A) does not answer Prometheus."}
        eventually(wanted, lambda: wanted <= set(self.firing("warning")))
        self.assertEqual(self.firing("critical"), [])
        self.assertEqual(len(self.query('ALERTS{alertname="QuartetHasNoSpareNode", alertstate="pending"}')), 1)

        self.quartet("dev", "kill", "--supplier", "C")
        stopped = "No FHIR server can run operations in wales."
        eventually(stopped, lambda: stopped in self.firing("critical"))
        self.assertEqual({rule["health"] for rule in self.api("rules")["groups"][0]["rules"]}, {"ok"})


if __name__ == "__main__":
    unittest.main()
