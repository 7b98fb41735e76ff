"""'A supplier does its own part' in MACHINES.md, for supplier B."""

import unittest

from harness import retry
from machines import HOME, Machines

NODES = ["england-2", "wales-1"]


class Supplier(unittest.TestCase):
    def setUp(self):
        self.machines = Machines()

    def manual(self, *headings):
        for heading in headings:
            self.machines.manual("MACHINES", heading)

    def supplier(self, script):
        return self.machines.shell(f"mkdir -p supplier && cd supplier\n{script}")

    def certificates(self):
        return [(HOME / node / "etc/quartet/tls/node.pem").read_text() for node in NODES]

    def test_it_keeps_its_key(self):
        shell = self.machines.shell
        shell("quartet cert root --cluster encounters.example --out pki")
        self.supplier("openssl ecparam -genkey -noout -name prime256v1 -out b.key")
        self.supplier("openssl req -new -key b.key -subj /CN=b -out b.csr")
        shell("quartet cert authority b --root pki --request supplier/b.csr")
        self.assertIn("does not answer yet", shell("quartet-deploy up 2>&1 || [ $? = 75 ]"))
        self.assertFalse(any((HOME / node).exists() for node in NODES), "the administrator logged in at B")

        shell("cp -r --parents pki/b nodes.topology backup.pem quartet.deb supplier")
        self.supplier("mv b.key pki/b/authority.key")
        self.supplier("quartet-deploy up")
        self.assertEqual(self.supplier("ls -d *.json *.tar backup.key pki/* 2> /dev/null || true").split(), ["pki/b"])
        self.manual("Set up", "A supplier does its own part")
        self.supplier(
            """
            quartet cert service operator --authority pki/b
            mkdir .quartet
            jq '.tls = {certificate: "../pki/b/operator/service.pem"}' ../.quartet/cluster.json > .quartet/cluster.json
            """
        )
        self.supplier("quartet-deploy restart")

        before = self.certificates()
        self.machines.advance(56)
        retry("the supplier renews", lambda: self.supplier("quartet-deploy renew"))
        self.assertFalse(set(before) & set(self.certificates()))
        self.assertIn("unauthorised", self.supplier("quartet kv get r/Patient/x --keyspace wales 2>&1 || true"))
