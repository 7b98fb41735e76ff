"""A cluster of the last release is upgraded, rolled back and upgraded for good, while a dispatcher works."""

import os
import shutil
import unittest

from desks import SERVERS
from lab import NODES, admin, await_health, install, manual, on, set_up, undisturbed, unit_property
from machines import HOME


class Upgrade(unittest.TestCase):
    def test_upgrade_and_rollback(self):
        shutil.copy(os.environ["RELEASED_PACKAGE"], HOME / "released.deb")
        self.desk = set_up("released.deb")
        self.desk.dispatch()
        released = admin("quartet version")
        self.check(released)

        install("quartet.deb")
        current = admin("quartet version")
        self.assertNotEqual(current, released)
        self.assertEqual(admin("quartet cluster upgrade --json | jq -c .refusals"), "[]")
        manual("MACHINES", "Set up monitoring")
        await_health()
        with undisturbed(self.desk):
            self.upgrade()
        self.check(current)

        admin("cp /share/released.deb quartet.deb")
        self.assertIn("--allow-downgrades", admin("quartet-deploy prepare", code=100))
        with undisturbed(self.desk):
            manual("UPGRADE", "Downgrade")
        self.check(released)

        install("quartet.deb")
        with undisturbed(self.desk):
            self.upgrade()
            manual("MACHINES", "Finish an upgrade")
        self.check(current)
        admin("quartet encounters check --index-keys index-keys.json")

    def upgrade(self):
        for node in NODES:
            manual("MACHINES", "Upgrade a node", node)
        admin("quartet-deploy servers")
        admin(f"quartet-deploy restart {' '.join(SERVERS)}")

    def check(self, version):
        """Every process runs this version, the replicas agree, and no acknowledged call is lost."""
        for host in NODES + SERVERS:
            process = unit_property(host, "quartet" if host in NODES else "quartet-serve", "MainPID")
            self.assertEqual(on(host, f"/proc/{process}/exe version"), version, host)
        admin("quartet cluster verify")
        for call, task in self.desk.calls:
            self.assertEqual(self.desk.fhir(call)["status"], "finished")
            self.assertEqual(self.desk.fhir(task)["status"], "completed")
        print(f"{version.partition(',')[0]} has all {len(self.desk.calls)} calls", flush=True)
