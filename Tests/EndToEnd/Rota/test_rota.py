"""Runs the service of Tests/Services/rota through the loss of a supplier, a restore and SIGTERM."""

import json
import os
import queue
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

from harness import HANG_LIMIT, free_base_port

PROGRAM = os.environ["QUARTET_BINARY"]
SERVICE = os.environ["ROTA_BINARY"]


class RotaTest(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="quartet-rota")
        self.addCleanup(shutil.rmtree, self.directory)
        self.port = free_base_port()
        self.log = []
        self.lines = queue.Queue()

    def start(self, *command):
        process = subprocess.Popen(
            command, cwd=self.directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def start_cluster(self, *options):
        dev = self.start(PROGRAM, "dev", "--base-port", str(self.port), "--encounters", "0", *options)
        self.assertTrue(any("Serving after" in line for line in dev.stdout), "quartet dev did not start")
        threading.Thread(target=dev.stdout.read, daemon=True).start()
        return dev

    def quartet(self, line, check=True):
        command = [PROGRAM, *line.split()]
        done = subprocess.run(
            command, check=False, cwd=self.directory, capture_output=True, text=True, timeout=HANG_LIMIT
        )
        self.assertTrue(done.returncode == 0 or not check, f"{line}: {done.stderr}")
        return done.stdout

    def until(self, what, holds):
        deadline = time.monotonic() + HANG_LIMIT
        while not holds():
            self.assertLess(time.monotonic(), deadline, f"{what}; the service said: {self.log}")
            time.sleep(0.1)

    def until_logged(self, text):
        while not self.log or text not in self.log[-1]:
            self.log.append(self.lines.get(timeout=HANG_LIMIT))

    def until_total(self, dispatchers):
        def holds():
            report = self.quartet("kv get report/total --keyspace wales", check=False)
            return bool(report) and json.loads(report)["dispatchers"] == dispatchers

        self.until(f"the total is not {dispatchers}", holds)

    def wales(self):
        keyspaces = json.loads(self.quartet("cluster status --json", check=False))["keyspaces"]
        return next(keyspace for keyspace in keyspaces if keyspace["name"] == "wales")

    def test_life(self):
        dev = self.start_cluster("--backup", "backups")
        with open(f"{self.directory}/.quartet/cluster.json") as file:
            nodes = {node["name"]: node for node in json.load(file)["nodes"]}
        service = self.start(SERVICE, *(node["client"] for node in nodes.values()))
        threading.Thread(target=lambda: [self.lines.put(line) for line in service.stdout], daemon=True).start()
        self.until_logged("ready, start number 1")
        self.quartet("kv put stations/bangor 4 --keyspace wales")
        self.until_total(4)
        self.quartet("backup create --timeout 60s")

        leader = self.wales()["leader"]
        self.quartet(f"dev kill --supplier {nodes[leader]['supplier']}")
        self.quartet("kv put stations/cwmbran 7 --keyspace wales --timeout 60s")
        self.until_total(11)

        dev.terminate()
        dev.wait()
        self.quartet("restore backups --key .quartet/backup.key --into restored")
        self.assertFalse([line for line in [*self.log, *self.lines.queue] if "starting over" in line])
        self.start_cluster("--fresh", "--restored", "restored")
        self.until_logged("starting over: clusterReplaced")
        self.until_logged("ready, start number 2")
        # The backup may lack the second station, so both are set again.
        self.quartet("kv delete stations/cwmbran --keyspace wales")
        self.quartet("kv put stations/bangor 5 --keyspace wales")
        self.until_total(5)

        def sessions():
            keyspace = self.wales()
            return next((one["sessions"] for one in keyspace["replicas"] if one["node"] == keyspace["leader"]), None)

        # The service has a session and the lease of its lock.
        self.until("the service has no session", lambda: (sessions() or 0) >= 2)
        before = sessions()
        service.terminate()
        self.assertEqual(service.wait(HANG_LIMIT), 0)
        self.assertLessEqual(sessions(), before - 2)
        self.until_logged("latencies of watch")
        for event in ["connected to", "disconnected from", " leads wales"]:
            self.assertIn(event, "".join(self.log))
        self.assertFalse([line for line in self.log if "stations/" in line or "report/" in line])
