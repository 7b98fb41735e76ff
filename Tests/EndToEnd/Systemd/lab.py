"""The hosts of Tests/EndToEnd/Systemd/hosts, set up by MACHINES.md. HOME is /share on each of them."""

import json
import os
import re
import shlex
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import quote

from desks import SERVERS, Desk, Shift
from harness import PROCEDURE_LIMIT, PROJECT, blocks, code_blocks, eventually, retry, sections
from machines import HOME

HOSTS = PROJECT / "Tests/EndToEnd/Systemd/hosts"
NODES = re.findall(r'^name = "(.*)"', (HOME / "nodes.topology").read_text(), flags=re.M)
WRITERS = ["england-1", "wales-2"]


def hosts(*words, code=0):
    """Returns the standard output or, if the expected exit code is a failure, the standard error."""
    done = subprocess.run(
        [HOSTS, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PROCEDURE_LIMIT
    )
    assert done.returncode == code, f"exit code {done.returncode}, not {code}: {words}\n{done.stdout}{done.stderr}"
    return (done.stderr if code else done.stdout).strip()


def on(host, script, code=0):
    return hosts("on", host.partition(".")[0], f"set -euo pipefail\n{script}", code=code)


def admin(script, code=0):
    return on("admin", f"cd /srv/quartet\n{script}", code)


def manual(page, heading, node=None):
    """Runs the commands under a heading, for the node if one is given."""
    script = blocks(page, heading)[0]
    if node:
        script = re.sub(r"^node=.*", f"node={node}", script, flags=re.M)
    return admin(script)


def unit_property(host, unit, name):
    return on(host, f"systemctl show {unit} --property {name} --value")


def prometheus(path):
    url = shlex.quote(f"http://localhost:9090/api/v1/{path}")
    return json.loads(on("monitor", f"curl -sSf {url}"))["data"]


def query(expression):
    return prometheus(f"query?query={quote(expression)}")["result"]


def await_health():
    """Waits for new scrapes in which every node serves and every FHIR server answers."""
    fresh = f"(quartet_node_serving == 1 or quartet_serve_boards_open) and timestamp(up) > {time.time()}"
    eventually("all nodes and servers are healthy", lambda: len(query(fresh)) == len(NODES + SERVERS))


@contextmanager
def undisturbed(desk):
    """Requires that dispatch continues during the body of a 'with', and that no critical alert fires."""
    begun = time.time()
    with Shift([desk]):
        yield
    await_health()
    (group,) = prometheus("rules")["groups"]
    broken = [rule for rule in group["rules"] if rule["health"] != "ok"]
    assert not broken, broken
    eventually("no critical alert is pending", lambda: not query('ALERTS{severity="critical"}'))
    seconds = round(time.time() - begun)
    fired = query(f'count_over_time(ALERTS{{severity="critical", alertstate="firing"}}[{seconds}s])')
    assert not fired, fired


def provide_prerequisites(package):
    """Does what 'Before you begin' asks for, with the files of Tests/EndToEnd/Machines/equip."""
    for host in ["admin", "monitor"]:
        on(host, "cp /share/net/web-ca.pem /usr/local/share/ca-certificates/web.crt && update-ca-certificates")
    for node in WRITERS:
        (HOME / "storage" / node).resolve().mkdir(parents=True)
        on(node, f"echo /share/storage/{node} /var/lib/quartet-backup none bind,nofail >> /etc/fstab")
        on(node, "mount --mkdir /var/lib/quartet-backup")
    on("monitor", "systemctl enable --now prometheus prometheus-alertmanager")
    on("admin", "systemctl enable --now prometheus-node-exporter")
    on("admin", "mkdir /srv/quartet")
    admin("cp -r /share/servers /share/nodes.topology .")
    admin("ln -s /share/storage .")
    install(package)


def install(package):
    admin(f"cp /share/{package} quartet.deb && apt install -y ./quartet.deb")


def follow_released_manual():
    """Sets up a cluster by the last release's own MACHINES.md, and returns a dispatcher's token."""
    release = Path(os.environ["RELEASE"]) / "cluster"
    (HOME / "released.topology").write_text((release / "seven-machines.topology").read_text())
    admin("cp /share/released.topology nodes.topology")
    steps = sections((release / "MACHINES.md").read_text())
    headings = list(steps)
    outputs = {}
    for heading in headings[headings.index("Make certificates") : headings.index("A supplier does its own part")]:
        if heading != "Connect a service":
            outputs[heading] = admin(code_blocks(steps[heading])[0].replace("rules export", "rules export --yes"))
    return outputs["Sign in a dispatcher"]


def set_up(package):
    """Deploys a package from HOME by its own manual, and returns a dispatcher who is signed in."""
    provide_prerequisites(package)
    if package == "released.deb":
        token = follow_released_manual()
    else:
        manual("MACHINES", "Set up")
        token = manual("MACHINES", "Sign in a dispatcher").split()[0]
    for server in SERVERS:
        url = f"https://{server}/fhir/R4/Task?dispatch-queue=england/RX6"
        retry("the token works", lambda: admin(f"curl -sSf --oauth2-bearer {token} {url}"))
    return Desk("j.jones", token)
