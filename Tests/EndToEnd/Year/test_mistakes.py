"""quartet-deploy refuses an operator's ordinary mistakes before they reach a machine."""

from deployment import DeploymentTest
from desks import SERVERS
from machines import HOME


class Mistakes(DeploymentTest):
    def test_ordinary_mistakes(self):
        self.stop_prometheus()
        self.mistyped_settings_file()
        self.storage_that_is_not_mounted()
        self.files_that_would_stop_a_server()
        self.link_in_a_holders_directory()
        self.old_copy_of_pki_and_a_second_holder()
        self.revoked_server()

    def refuses(self, command, code, saying):
        output = self.shell(f"quartet-deploy {command} 2>&1 || echo ended with $?")
        self.assertIn(f"ended with {code}", output)
        self.assertIn(saying, output)

    def mistyped_settings_file(self):
        self.shell("mv wales-2.settings wales2.settings")
        self.refuses("prepare wales-2", 64, "wales2.settings")
        self.shell("mv wales2.settings wales-2.settings")

    def storage_that_is_not_mounted(self):
        self.shell("ssh wales-1 mkdir /var/lib/unmounted")
        self.shell("sed s/quartet-backup/unmounted/ wales-2.settings > wales-1.settings")
        self.assertIn("mount its storage and prepare it again", self.shell("quartet-deploy prepare wales-1 2>&1"))
        self.assertEqual(self.shell("ssh wales-1 ls /var/lib/unmounted"), "")

    def files_that_would_stop_a_server(self):
        first, second = (HOME / "servers" / server / "web.key" for server in SERVERS)
        key = first.read_text()
        first.write_text(second.read_text())
        self.refuses(f"servers {SERVERS[0]}", 65, "web.key")
        first.write_text(key)

        self.shell("echo --guard-restriced > servers.options")
        self.refuses(f"servers {SERVERS[0]}", 64, "--guard-restriced")
        self.shell("rm servers.options")

        self.shell(f"ssh {SERVERS[1]} \"sed -i 's/$/ --mistyped/' /etc/quartet-serve/options\"")
        self.refuses(f"restart {SERVERS[1]}", 64, "--mistyped")
        self.shell(f"curl -sSf https://{SERVERS[1]}/readyz")

    def link_in_a_holders_directory(self):
        self.shell("ssh wales-1 'echo secret > /etc/secret; chmod 600 /etc/secret'")
        self.shell("ssh wales-1 ln -s /etc/secret /etc/quartet/tls/root.pem.new")
        self.refuses("prepare wales-1", 2, "root.pem.new")
        self.assertEqual(self.shell("ssh wales-1 cat /etc/secret"), "secret\n")

    def old_copy_of_pki_and_a_second_holder(self):
        self.shell("ssh cad.example.org mkdir /etc/cad-2; quartet-deploy copy pki/care/cad cad.example.org:/etc/cad-2")
        self.shell("rm pki/a/england-1/deployed-to")
        self.shell("quartet cert node england-1 --nation england --authority pki/a")
        self.shell("quartet cert service cad --authority pki/care")
        self.shell("quartet-deploy renew")
        self.shell("ssh england-1 cat /etc/quartet/tls/node.pem | cmp - pki/a/england-1/node.pem")
        for directory in ["cad", "cad-2"]:
            self.shell(f"ssh cad.example.org cat /etc/{directory}/service.pem | cmp - pki/care/cad/service.pem")

    def revoked_server(self):
        self.shell(f"quartet cert revoke care/service/{SERVERS[0]} --reason stolen")
        self.refuses(f"servers {SERVERS[0]}", 77, "it is revoked")
