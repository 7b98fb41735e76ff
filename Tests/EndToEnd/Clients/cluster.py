"""Runs 'quartet dev' for the tests of one class."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

from harness import HANG_LIMIT, free_base_port

PROGRAM = os.environ["QUARTET_BINARY"]


class ClusterTest(unittest.TestCase):
    options = []

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.mkdtemp(prefix="quartet-clients")
        cls.addClassCleanup(shutil.rmtree, cls.directory)
        words = ["dev", "--data", cls.directory, "--base-port", str(free_base_port()), "--encounters", "0"]
        dev = subprocess.Popen([PROGRAM, *words, *cls.options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        cls.addClassCleanup(dev.communicate)
        cls.addClassCleanup(dev.terminate)
        if not any("Serving after" in line for line in dev.stdout):
            raise AssertionError("quartet dev did not start")
        with open(f"{cls.directory}/cluster.json") as file:
            cls.nodes = {node["name"]: node for node in json.load(file)["nodes"]}

    @classmethod
    def quartet(cls, *words, check=True):
        """Runs a command, and returns its JSON."""
        command = [PROGRAM, *words, "--json", "--cluster", f"{cls.directory}/cluster.json"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=HANG_LIMIT)
        if check and done.returncode != 0:
            raise AssertionError(f"{words}: {done.stderr}")
        return json.loads(done.stdout) if done.stdout else None

    def leader(self, keyspace):
        keyspaces = self.quartet("cluster", "status", check=False)["keyspaces"]
        return next(one["leader"] for one in keyspaces if one["name"] == keyspace)
