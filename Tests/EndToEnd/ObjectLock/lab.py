"""The S3 server, the machines and the callers of the scenario."""

import collections
import configparser
import itertools
import json
import os
import secrets
import shutil
import subprocess
import threading
import time
from pathlib import Path

import botocore.config
import botocore.exceptions
import botocore.session
from harness import HANG_LIMIT, eventually, shell

WORK, PORT = Path(os.environ["WORK"]), int(os.environ["PORT"])
ENDPOINT, REGION = f"http://127.0.0.1:{PORT}", "eu-west-2"
NODES = ["england-1", "scotland-1", "wales-2"]


def s3_client(key, secret):
    config = botocore.config.Config(retries={"total_max_attempts": 1}, read_timeout=HANG_LIMIT)
    return botocore.session.Session().create_client(
        "s3", REGION, endpoint_url=ENDPOINT, aws_access_key_id=key, aws_secret_access_key=secret, config=config)


def s3_client_of(rclone_conf):
    settings = configparser.ConfigParser()
    settings.read_string(rclone_conf.read_text())
    return s3_client(settings["s3"]["access_key_id"], settings["s3"]["secret_access_key"])


def is_refused(request, bucket, **arguments):
    try:
        request(Bucket=bucket, **arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"] == "AccessDenied"
    return False


class Storage:
    """SeaweedFS, with one user: its administrator, whose credentials the AWS CLI gets."""

    def __init__(self):
        key, secret = "administrator", secrets.token_hex(16)
        os.environ.update(AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret, AWS_EC2_METADATA_DISABLED="true")
        self.administrator = s3_client(key, secret)
        self.directory = WORK / "storage"
        self.directory.mkdir()
        identity = {"name": key, "credentials": [{"accessKey": key, "secretKey": secret}], "actions": ["Admin"]}
        (self.directory / "users.json").write_text(json.dumps({"identities": [identity]}))

    def start(self):
        ports = itertools.product(["s3", "master", "volume", "filer"], ["port", "port.grpc"])
        options = """-dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64
            -volume.max=100 -volume.preStopSeconds=0 -filer -filer.localSocket=filer.sock -s3 -s3.localSocket=s3.sock
            -s3.port.iceberg=0 -s3.config=users.json -s3.iam.readOnly=false""".split()
        options += [f"-{part}.{kind}={PORT + i}" for i, (part, kind) in enumerate(ports)]
        with open(self.directory / "weed.log", "a") as log:
            self.process = subprocess.Popen(["weed", "server", *options], cwd=self.directory, stdout=log, stderr=log)
        eventually("the S3 server answers", self.answers)

    def answers(self):
        try:
            return self.administrator.list_buckets()
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            return False

    def stop(self):
        self.process.terminate()
        self.process.wait(HANG_LIMIT)

    def versions(self, bucket, kind="Versions"):
        pages = self.administrator.get_paginator("list_object_versions").paginate(Bucket=bucket)
        return [version for page in pages for version in page.get(kind, [])]


class Machines:
    """One machine for each node. bin/ssh enters them."""

    def __init__(self):
        self.namespaces = []
        script = """quartet cert root --cluster encounters.example --out pki
            quartet cert authority health --root pki --administrators
            quartet cert person on-call --authority pki/health\n"""
        topology = 'data = "/var/lib/quartet"\n'
        for i, (node, supplier) in enumerate(zip(NODES, "abc")):
            host, nation = f"127.0.0.{i + 2}", node[:-2]
            script += f"""quartet cert authority {supplier} --root pki
                quartet cert node {node} --nation {nation} --authority pki/{supplier} --address {host}\n"""
            topology += f'[[node]]\nname = "{node}"\nnation = "{nation}"\nsupplier = "{supplier}"\n'
            topology += "".join(f'{kind} = "{host}:{PORT + j}"\n' for j, kind in enumerate(["client", "peer", "http"]))
        Path("nodes.topology").write_text(topology)
        shell(script)

    def boot(self, name, user):
        machine = WORK / name
        for directory in ["etc/quartet/tls", "lib/quartet", "mnt"]:
            (machine / directory).mkdir(parents=True)
        shutil.copy("/etc/ld.so.cache", machine / "etc")
        (machine / "etc/passwd").write_text(f"root:x:0:0::/:/bin/sh\n{user}:x:999:999::/:/bin/false\n")
        (machine / "etc/group").write_text(f"root:x:0:\n{user}:x:999:\n")
        script = """mount --bind etc /etc; mount --bind lib /var/lib; mount --bind mnt /mnt
            echo $$ > namespace; exec sleep infinity"""
        self.namespaces.append(subprocess.Popen(["unshare", "--mount", "sh", "-ec", script], cwd=machine))
        eventually("the machine is up", (machine / "namespace").exists)
        return machine

    def prepare(self):
        for node in NODES:
            machine = self.boot(node, "quartet")
            shell(f"""quartet cluster settings {node} --topology nodes.topology > {machine}/etc/quartet/node.conf
                cp pki/*/{node}/* {machine}/etc/quartet/tls
                ssh {node} chown -R quartet: /etc/quartet/tls /var/lib/quartet""")

    def make_writer(self, node):
        repository, etc = "/var/lib/quartet-backup/repository", WORK / node / "etc/quartet"
        with open(etc / "node.conf", "a") as settings:
            settings.write(f'[backup]\ndirectory = "{repository}"\ncertificate = "/etc/quartet/backup.pem"\n')
        shell(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=backups \\
              -keyout backup.key -out backup.pem
            install -m 644 backup.pem {etc}
            ssh {node} 'mkdir {repository} && chown quartet: {repository} && systemctl restart quartet'""")
        eventually("the first backup", lambda: shell("quartet backup create", check=False).returncode == 0)

    def destroy(self):
        for unit, node in itertools.product(["quartet", "quartet-backup-mount"], NODES):
            shell(f"ssh {node} systemctl kill {unit}")
        for node in NODES:
            namespace = self.namespaces.pop()
            namespace.kill()
            namespace.wait()
            shutil.rmtree(WORK / node)


Call = collections.namedtuple("Call", "reference keyspace revision acknowledged")


class Callers(threading.Thread):
    """Opens a call in England and one in Wales, about once a second."""

    def __init__(self):
        super().__init__(daemon=True)
        self.calls, self.failures, self.ending = [], [], threading.Event()

    def run(self):
        for keyspace, service in itertools.cycle([("england", "X26"), ("wales", "7A1AU")]):
            done = shell(f"quartet encounter open --service {keyspace}/{service} --class emergency --json", check=False)
            if done.returncode == 0:
                answer = json.loads(done.stdout)
                self.calls.append(Call(answer["encounter"]["reference"], keyspace, answer["revision"], time.time()))
            else:
                self.failures.append(done.stderr)
            if self.ending.wait(0.5):
                return

    def next_calls(self):
        """Waits for a new call in each nation."""
        count = len(self.calls)
        eventually("calls are taken", lambda: len(self.calls) >= count + 3)
        return self.calls[count + 1:count + 3]

    def end(self):
        self.ending.set()
        self.join()
