"""One node and two FHIR servers, which quartet-deploy sets up, with the manual's nginx before them."""

import base64
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import HANG_LIMIT, PROJECT, code_blocks, eventually, page, shell

FIRST, SECOND = SERVERS = ["fhir-1.example.org", "fhir-2.example.org"]
QUEUE = "/fhir/R4/Task?dispatch-queue=england/RX6"
# nginx takes port 443 of every IPv4 address, so the servers have IPv6 addresses. Only the first node exists.
HOSTS = f"""127.0.0.1 localhost fhir.example.org nodes.example.org
fd00::1 {FIRST}
fd00::2 {SECOND}
127.0.0.11 england-1.example.org
127.0.0.12 scotland-1.example.org
127.0.0.13 wales-1.example.org
"""
TOPOLOGY = """[[node]]
name = "england-1"
nation = "england"
supplier = "A"
client = "127.0.0.11:7400"
peer = "127.0.0.11:7401"
http = "127.0.0.11:7402"
"""
NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"


def start(command, directory, cleanup=unittest.addModuleCleanup):
    with open(f"{directory}/log", "w") as log:
        process = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
    cleanup(process.wait)
    cleanup(process.terminate)


def certify(path, *names, authority="web-ca"):
    alternatives = ",".join(f"DNS:{name}" for name in names)
    shell(f"""{NEW_KEY} -subj /CN=web -addext subjectAltName={alternatives} -addext basicConstraints=CA:FALSE \
        -CA {authority}.pem -CAkey {authority}.key -keyout {path}/web.key -out {path}/web.crt""")


def deploy(words):
    return shell(f"{PROJECT}/cluster/deploy {words} 2>&1", check=False)


def request(host, path, body=None, context=None):
    connection = http.client.HTTPSConnection(host, timeout=HANG_LIMIT, context=context)
    headers = {"Authorization": "Bearer " + Path("token").read_text().strip(), "Accept": "*/*", "Connection": "close"}
    connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
    return connection.getresponse()


def status(*arguments, **options):
    with request(*arguments, **options) as answer:
        return answer.status


def isolate_machine():
    """Gives the namespaces their addresses, and an /etc that has only what the tests need."""
    shell(f"""
        ip link set lo up && ip address add fd00::1 dev lo nodad && ip address add fd00::2 dev lo nodad
        # nginx resolves names to IPv4 addresses only if the machine has one besides 127.0.0.1.
        ip address add 192.0.2.1 dev lo
        mkdir -p etc/{{quartet,quartet-serve,nginx,ssl/certs}} bin
        cp -a /etc/{{ld.so.cache,alternatives}} etc
        printf '%s:x:0:0::/:/bin/false\\n' root quartet quartet-serve www-data > etc/passwd
        printf '%s:x:0:\\n' root quartet quartet-serve www-data > etc/group
        printf '{HOSTS}' > etc/hosts
        mount --bind etc /etc
        for directory in /run /var/log /var/lib; do mount -t tmpfs none $directory; done
        mkdir /var/{{log,lib}}/nginx
        ln -s $QUARTET_BINARY bin/quartet && ln -s {Path(__file__).parent}/bin/ssh bin
        ln -s /bin/true bin/apt && ln -s /bin/true bin/systemctl""")
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith("SSL_CERT_")]:
        del os.environ[name]
    os.environ["PATH"] = f"{os.getcwd()}/bin:{os.environ['PATH']}"
    os.environ["CURL_CA_BUNDLE"] = "/etc/ssl/certs/ca-certificates.crt"


def setUpModule():
    directory = tempfile.mkdtemp(prefix="quartet-edge")
    unittest.addModuleCleanup(shutil.rmtree, directory)
    os.chdir(directory)
    isolate_machine()
    unittest.addModuleCleanup(shell, "umount --recursive /etc")
    Path("nodes.topology").write_text(TOPOLOGY)
    Path("all.settings").write_text('data = "data"\n[listen]\nclient = "0.0.0.0:7400"\nhttp = "0.0.0.0:1"\n')
    Path("england-1.settings").write_text('[ listen ]  # behind NAT\r\nhttp="0.0.0.0:7402"\r\n')
    shell(f"""
        {NEW_KEY} -subj /CN=web-ca -keyout web-ca.key -out web-ca.pem && cp web-ca.pem $CURL_CA_BUNDLE
        {NEW_KEY} -subj /CN=other-ca -keyout other-ca.key -out other-ca.pem
        mkdir -p .quartet hosts/england-1/tls {{hosts,servers}}/{{{FIRST},{SECOND}}} && touch quartet.deb
        quartet cert root --cluster encounters.example --out pki
        quartet cert authority health --root pki --administrators && quartet cert person on-call --authority pki/health
        quartet cert authority care --root pki && quartet cert authority a --root pki
        quartet cert node england-1 --nation england --authority pki/a --address 127.0.0.11,nodes.example.org
        {PROJECT}/cluster/deploy keys && {PROJECT}/cluster/deploy prepare
        mount --bind hosts/england-1 /etc/quartet""")
    start(["quartet", "node", "--config", "node.conf"], "hosts/england-1")
    shell("""
        quartet cluster init --topology nodes.topology --tls-certificate pki/health/on-call/person.pem \
          --write .quartet/cluster.json --accept-loss-of 'supplier A' --backup-suppliers 0
        quartet role set desk 'read:*:' write:england:greeting
        quartet token create desk --role desk --supplier care > token""")


class Nodes(unittest.TestCase):
    def test_own_settings_override_the_generated_ones(self):
        listen = Path("hosts/england-1/node.conf").read_text().split("[listen]")[1].split("[")[0]
        settings = [line.replace(" ", "") for line in listen.splitlines() if "=" in line]
        self.assertEqual(settings, ['client="0.0.0.0:7400"', 'peer="127.0.0.11:7401"', 'http="0.0.0.0:7402"'])

    def test_mistakes_in_own_settings_are_refused(self):
        own = Path("england-1.settings")
        self.addCleanup(own.write_bytes, own.read_bytes())
        for text, message in [
            ('[listen]\nhttp = "0.0.0.0:7401"\n', "port 7401 is used twice"),
            ('[listen]\nhttp = "0.0.0.0:2"\nhttp = "0.0.0.0:3"\n', "key 'http' is set at line"),
            ("[listen]\n[listen]\n", "already defined"),
        ]:
            own.write_text(text)
            done = deploy("prepare")
            self.assertEqual(done.returncode, 65, done.stdout)
            self.assertIn(message, " ".join(done.stdout.split()))


class Servers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        Path("servers.options").write_text("--url https://fhir.example.org\n")
        for host in SERVERS:
            certify(f"servers/{host}", host, "fhir.example.org")
        # The stub for systemctl starts nothing, so both servers are still down after their installation.
        done = deploy("servers --timeout 1")
        assert done.returncode == 75 and done.stdout.count("still is not") == 2, done.stdout
        for number, host, more in [(1, FIRST, []), (2, SECOND, ["--http-min-tls", "1.2"])]:
            options = Path(f"hosts/{host}/options").read_text().removeprefix("OPTIONS=")
            options = options.replace("0.0.0.0", f"[fd00::{number}]").split()
            # The servers trust no root, so they cannot tell which web certificates their callers trust.
            command = ["env", "SSL_CERT_FILE=/dev/null", "quartet", "serve", *options, *more]
            start(command, f"hosts/{host}", cls.addClassCleanup)
        for host in SERVERS:
            eventually(f"{host} is ready", lambda host=host: status(host, "/readyz", context=cls.trusting()) == 200)

    @staticmethod
    def trusting(ciphers=None):
        """Returns a client's context. With ciphers, it speaks only TLS 1.2."""
        context = ssl.create_default_context(cafile="web-ca.pem")
        if ciphers:
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(ciphers)
        return context

    def await_log(self, host, text):
        eventually(f"{host} logs '{text}'", lambda: text in Path(f"hosts/{host}/log").read_text())

    def start_nginx(self, path):
        """Starts nginx, waits until it serves the path, and returns a client's context."""
        certify("/etc/nginx", "fhir.example.org", "nodes.example.org")
        shutil.copy("pki/root.pem", "/etc/nginx")
        shell("nginx -t")
        start(["nginx", "-g", "daemon off;"], "/etc/nginx", self.addCleanup)
        context = self.trusting()
        eventually("nginx serves", lambda: status("fhir.example.org", path, context=context) == 200)
        return context

    def test_the_manuals_nginx_passes_reads_feeds_and_watches(self):
        (configuration,) = code_blocks(page("SERVE"), "nginx")
        Path("/etc/nginx/nginx.conf").write_text(configuration)
        context = self.start_nginx(QUEUE)
        with request("fhir.example.org", QUEUE.replace("?", "/$feed?"), context=context) as feed:
            self.assertIn(b"event: queue\n", iter(feed.readline, b""))

        key, keyspace = base64.b64encode(b"greeting").decode(), "/keyspaces/england/v3"
        with request("nodes.example.org", f"{keyspace}/watch", {"create_request": {"key": key}}, context) as watch:
            self.assertTrue(json.loads(watch.readline())["result"]["created"])
            for value in ["b25l", "dHdv"]:
                row = {"key": key, "value": value}
                self.assertEqual(status("nodes.example.org", f"{keyspace}/kv/put", row, context), 200)
                self.assertEqual(json.loads(watch.readline())["result"]["events"][0]["kv"]["value"], value)

    def test_the_manuals_nginx_avoids_a_failing_server_but_never_both(self):
        # Two further blocks of nginx stand in for the servers. Only the first fails /one, and both fail /both.
        (configuration,) = code_blocks(page("SERVE"), "nginx")
        stubs = ""
        for port, host, code in [(444, FIRST, 503), (445, SECOND, 200)]:
            configuration = configuration.replace(f"{host}:443", f"127.0.0.1:{port}")
            stubs += f"""server {{ listen {port} ssl; location /one {{ return {code}; }}
                location /both {{ return 503; }} location / {{ return 200; }} }}"""
        Path("/etc/nginx/nginx.conf").write_text(configuration.rstrip().removesuffix("}") + stubs + "}")
        context = self.start_nginx("/")
        for path, code in [("/one", 200), ("/both", 503), ("/", 200), ("/one", 200)]:
            self.assertEqual([status("fhir.example.org", path, context=context) for _ in range(6)], [code] * 6, path)

    def test_the_manuals_nginx_takes_large_tokens_and_repeats_only_reads(self):
        # Further blocks of nginx stand in for the nodes. The first is cut off from the others.
        (configuration,) = code_blocks(page("SERVE"), "nginx")
        stubs = ""
        for port, node, code in [(444, "england", 503), (445, "scotland", 200), (446, "wales", 200)]:
            configuration = configuration.replace(f"{node}-1.example.org:7402", f"127.0.0.1:{port}")
            stubs += f"server {{ listen {port} ssl; return {code}; }}"
        configuration = configuration.replace("root.pem", "/etc/ssl/certs/ca-certificates.crt")
        Path("/etc/nginx/nginx.conf").write_text(configuration.rstrip().removesuffix("}") + stubs + "}")
        context = self.start_nginx(QUEUE)

        def post(name):
            return status("nodes.example.org", f"/keyspaces/wales/v3/kv/{name}", {"key": "aw=="}, context)

        self.assertEqual(post("put"), 503)
        self.assertEqual([post("range") for _ in range(6)], [200] * 6)
        large = "-H \"Authorization: Bearer $(printf %16000s | tr ' ' x)\""
        answer = shell(f"curl -so /dev/null -w %{{http_code}} {large} https://nodes.example.org/")
        self.assertEqual(answer.stdout, "200")

    def test_tls_1_2_needs_the_option_ecdhe_and_aead(self):
        for cipher in ["ECDHE+AESGCM", "ECDHE+CHACHA20"]:
            self.assertEqual(status(SECOND, "/readyz", context=self.trusting(cipher)), 200)
        for host, ciphers, cause in [
            (FIRST, "ECDHE+AESGCM", "does not speak TLS 1.3: to accept TLS 1.2, use --http-min-tls 1.2"),
            (SECOND, "ALL:!ECDHE+AESGCM:!ECDHE+CHACHA20", "no shared cipher"),
        ]:
            self.assertRaises(ssl.SSLError, status, host, "/readyz", context=self.trusting(ciphers))
            self.await_log(host, cause)

    def test_tls_1_2_verifies_callers_and_resumes_no_session(self):
        context = self.trusting("ECDHE+AESGCM")
        with context.wrap_socket(socket.create_connection((SECOND, 443)), server_hostname=SECOND) as connection:
            self.assertEqual((connection.session.has_ticket, connection.session.id), (False, b""))
        metrics = f"curl -sS --tls-max 1.2 -o /dev/null -w %{{http_code}} https://{SECOND}/metrics"
        person = "pki/health/on-call/person"
        self.assertEqual(shell(metrics).stdout, "401")
        self.assertEqual(shell(f"{metrics} --cert {person}.pem --key {person}.key").stdout, "200")
        self.assertNotEqual(shell(f"{metrics} --cert other-ca.pem --key other-ca.key", check=False).returncode, 0)

    def test_a_server_keeps_its_working_certificate(self):
        self.addCleanup(shell, f"cp servers/{SECOND}/web.* hosts/{SECOND}")
        certify(f"hosts/{SECOND}", "other.example.org")
        self.await_log(SECOND, "callers that connect to fhir.example.org refuse it")
        self.assertEqual(status(SECOND, "/readyz", context=self.trusting()), 200)

    def test_check_refuses_the_port_of_a_node(self):
        check = f"quartet serve --check --tls-certificate pki/care/{FIRST}/service.pem --index-keys index-keys.json"
        check += " --listen 127.0.0.11:"
        self.assertIn("used twice", shell(f"{check}7401", check=False).stderr)
        shell(f"{check}7403")

    def test_deploy_stops_at_the_first_server_that_it_breaks(self):
        before = Path(f"hosts/{SECOND}/web.crt").read_text()
        certify(f"servers/{FIRST}", FIRST)
        self.assertEqual(deploy("servers").returncode, 65)
        for host in SERVERS:
            certify(f"servers/{host}", host, "fhir.example.org", authority="other-ca")
        done = deploy("servers --timeout 1")
        self.assertEqual(done.returncode, 75, done.stdout)
        self.assertIn(f"{FIRST} is not ready with its change", done.stdout)
        self.assertEqual(Path(f"hosts/{SECOND}/web.crt").read_text(), before)

        # The first server is now down, and the next run repairs it.
        def logs_refusal():
            shell(f"curl https://{FIRST}/readyz", check=False)
            return "the other side refuses the web certificate: unknown CA" in Path(f"hosts/{FIRST}/log").read_text()

        eventually(f"{FIRST} logs that curl refuses it", logs_refusal)
        for host in SERVERS:
            certify(f"servers/{host}", host, "fhir.example.org")
        done = deploy("servers")
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_deploy_skips_and_reports_a_server_that_is_down(self):
        lost = "fhir-0.example.org"
        shutil.copytree(f"servers/{FIRST}", f"servers/{lost}")
        self.addCleanup(shutil.rmtree, f"servers/{lost}")
        for command in ["servers", "restart"]:
            done = deploy(f"{command} {lost} {FIRST}")
            self.assertEqual(done.returncode, 75, done.stdout)
            self.assertIn(f"== {FIRST}", done.stdout)
            self.assertIn(f"{lost} was down, and was skipped", done.stdout.splitlines()[-1])

        # Now ssh reaches the server, but its certificate is refused, and it has no installation to restart.
        Path(f"hosts/{lost}").mkdir()
        self.addCleanup(shutil.rmtree, f"hosts/{lost}")
        certify(f"servers/{lost}", "other.example.org")
        for command in ["servers", "restart"]:
            done = deploy(f"{command} {lost} {FIRST}")
            self.assertNotIn(done.returncode, [0, 75], done.stdout)
            self.assertIn(f"== {FIRST}", done.stdout)
            self.assertIn(f"{lost} was down, and its change failed", done.stdout.splitlines()[-1])
        self.assertFalse(Path(f"hosts/{lost}/index-keys.json").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
