"""Debian's Patroni runs as the gateway's page configures it, and fails a PostgreSQL over while a supplier is lost."""

import contextlib
import glob
import json
import os
import pwd
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

import yaml
from cluster import PROGRAM, ClusterTest
from harness import HANG_LIMIT, PROJECT, code_blocks, eventually, sections

SECTION = sections((PROJECT / "Sources/Server/Gateway/README.md").read_text())["Patroni"]
# These ports are below the ephemeral range, so no outgoing connection takes one before PostgreSQL listens.
PORTS = iter(range(25000, 26000))
# PostgreSQL refuses to run as root.
ACCOUNT = pwd.getpwnam("postgres") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())
AS_ACCOUNT = {"user": ACCOUNT.pw_uid, "group": ACCOUNT.pw_gid, "extra_groups": []} if os.geteuid() == 0 else {}


def from_page(pattern: str) -> str:
    """Returns the pattern's group from the page's section on Patroni."""
    match = re.search(pattern, SECTION, re.DOTALL)
    if not match:
        raise AssertionError(f"nothing under 'Patroni' in the gateway's page matches {pattern}")
    return match[1]


KEYSPACE = from_page(r'`etcd-keyspace = "(.*?)"`')
COMMANDS = code_blocks(SECTION)[0]
CERTIFICATES = from_page(r"files in `(.*?)`")
CONFIGURATION = code_blocks(SECTION, "yaml")[0]


def free_port():
    for port in PORTS:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port
    raise AssertionError("no port is free")


class Member:
    """One Patroni with its PostgreSQL. It is told of one node only, and must find the others in the member list."""

    def __init__(self, name: str, directory: str, node: dict[str, Any], certificates: Path | None) -> None:
        self.programs = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
        self.directory = directory
        os.chown(self.directory, ACCOUNT.pw_uid, ACCOUNT.pw_gid)
        self.port = free_port()
        self.api = f"127.0.0.1:{free_port()}"
        settings = yaml.safe_load(CONFIGURATION.replace("/etc/patroni", self.directory))
        settings["etcd3"]["hosts"][:] = [node["http"]]
        if certificates:
            for source in certificates.iterdir():
                os.chown(shutil.copy(source, self.directory), ACCOUNT.pw_uid, ACCOUNT.pw_gid)
        else:
            settings["etcd3"] = {"hosts": settings["etcd3"]["hosts"]}
        settings["bootstrap"]["initdb"] = ["no-sync", {"auth": "trust"}, {"locale": "C"}]
        settings |= {
            "name": name,
            "restapi": {"listen": self.api, "connect_address": self.api},
            "watchdog": {"mode": "off"},
            "postgresql": {
                "listen": f"127.0.0.1:{self.port}",
                "connect_address": f"127.0.0.1:{self.port}",
                "bin_dir": self.programs,
                "data_dir": f"{self.directory}/data",
                "pgpass": f"{self.directory}/pgpass",
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "parameters": {"unix_socket_directories": self.directory},
                "basebackup": [{"checkpoint": "fast"}],
            },
        }
        # JSON is YAML too.
        with open(f"{self.directory}/patroni.yml", "w") as file:
            json.dump(settings, file)
        with open(f"{self.directory}/log", "w") as log:
            self.patroni = subprocess.Popen(
                ["patroni", "patroni.yml"], cwd=self.directory, stdout=log, stderr=log, **AS_ACCOUNT
            )

    def is_(self, role):
        """Checks the member's role through Patroni's REST API, as a load balancer does."""
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.api}/{role}", timeout=HANG_LIMIT):
                return True
        except OSError:
            return False

    def sql(self, statement):
        """Returns the output, or None if the statement fails."""
        command = [f"{self.programs}/psql", "-XAt", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres"]
        done = subprocess.run([*command, "-c", statement], capture_output=True, text=True, timeout=HANG_LIMIT)
        return done.stdout.strip() if done.returncode == 0 else None

    def crash(self):
        """Kills the member. Patroni cannot release the leader key, so that stays until its lease expires."""
        self.patroni.send_signal(signal.SIGKILL)
        self.patroni.wait()
        stop = [f"{self.programs}/pg_ctl", "stop", "--mode", "immediate", "--pgdata", f"{self.directory}/data"]
        subprocess.run(stop, cwd=self.directory, capture_output=True, timeout=HANG_LIMIT, **AS_ACCOUNT)

    def log(self):
        with open(f"{self.directory}/log") as file:
            return file.read()


class Patroni(ClusterTest):
    options = ["--etcd-keyspace", KEYSPACE]
    certificates: Path | None = None

    def start(self, name, node):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="quartet-patroni"))
        member = Member(name, directory, self.nodes[node], self.certificates)
        self.members.append(member)
        self.addCleanup(member.crash)
        return member

    def wait(self, what, probe):
        """Waits for a condition, and prints how long that took. A failure includes Patroni's logs."""
        begun = time.monotonic()
        try:
            eventually(what, probe)
        except AssertionError:
            self.fail("\n".join([f"waited in vain until {what}", *(member.log()[-4000:] for member in self.members)]))
        print(f"\n  {time.monotonic() - begun:4.1f} s until {what}", end=" ", file=sys.stderr, flush=True)

    def renewals(self, member):
        return member.log().count("the leader with the lock")

    def test_failover_while_a_supplier_is_lost(self):
        self.members = []
        # Wait until supplier B leads the keyspace. It also runs both nodes in Patroni's configuration.
        eventually("supplier B leads", lambda: self.leader(KEYSPACE) == "wales-1")
        first = self.start("first", "wales-1")
        self.wait("the first is primary", lambda: first.is_("primary"))
        self.assertIsNotNone(first.sql("create table calls as select 1 as number"))
        second = self.start("second", "scotland-1")
        self.wait("the second is a replica", lambda: second.is_("replica") and second.sql("table calls") == "1")

        self.quartet("dev", "kill", "--supplier", "B")
        # Outlast the lease, because renewals that had no effect would show only when it expires.
        timing = yaml.safe_load(CONFIGURATION)["bootstrap"]["dcs"]
        enough = self.renewals(first) + timing["ttl"] // timing["loop_wait"] + 2
        self.wait("the primary has outlasted its lease without B", lambda: self.renewals(first) >= enough)
        self.assertNotIn("demot", first.log().lower())
        self.assertIsNotNone(first.sql("insert into calls values (2)"))
        self.wait("the replica has the new row", lambda: second.sql("select count(*) from calls") == "2")
        self.assertFalse(second.is_("primary"))

        first.crash()
        self.wait("the second takes writes", lambda: second.is_("primary") and second.sql("insert into calls values (3)"))
        self.assertEqual(second.sql("select count(*) from calls"), "3")
        self.assertIn("second", json.dumps(self.quartet("kv", "get", "/service/records/leader", "--keyspace", KEYSPACE)))


class PatroniWithTLS(Patroni):
    """The same failover with the certificate and the role that the page's commands make."""

    options = [*Patroni.options, "--tls"]

    def setUp(self) -> None:
        self.quartet("grant", "administrators/person/developer", "administrator")
        Path(self.directory, "pki").symlink_to("tls")
        environment = os.environ | {"QUARTET_CLUSTER": f"{self.directory}/cluster.json"}
        for line in COMMANDS.splitlines():
            command = [PROGRAM, *shlex.split(line.removeprefix("quartet "))]
            done = subprocess.run(command, cwd=self.directory, env=environment, capture_output=True, text=True, timeout=HANG_LIMIT)
            self.assertEqual(done.returncode, 0, f"{line}: {done.stderr}")
        self.certificates = Path(self.directory, CERTIFICATES)
