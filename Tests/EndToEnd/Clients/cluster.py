"""Runs 'quartet dev' for the tests of one class."""

import json
import os
import random
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

PROGRAM = os.environ["QUARTET_BINARY"]


def eventually(probe, seconds=30):
    """Returns the first true value of the probe."""
    deadline = time.monotonic() + seconds
    while not (value := probe()):
        if time.monotonic() > deadline:
            raise AssertionError(f"it did not happen within {seconds} s")
        time.sleep(0.02)
    return value


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class ClusterTest(unittest.TestCase):
    options = []

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.mkdtemp(prefix="quartet-clients")
        cls.addClassCleanup(shutil.rmtree, cls.directory)
        words = ["dev", "--data", cls.directory, "--base-port", str(random.randrange(12000, 19000, 50)), "--encounters", "0"]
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
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        if check and done.returncode != 0:
            raise AssertionError(f"{words}: {done.stderr}")
        return json.loads(done.stdout) if done.stdout else None

    def leader(self, keyspace):
        keyspaces = self.quartet("cluster", "status", check=False)["keyspaces"]
        return next(one["leader"] for one in keyspaces if one["name"] == keyspace)
