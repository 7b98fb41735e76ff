"""The board and the feed behind an nginx that has nothing but 'proxy_pass'."""

import json
import os
import secrets
import shutil
import subprocess

import requests
from cluster import PROGRAM
from desk import DeskTest
from harness import HANG_LIMIT, eventually, free_port
from playwright.sync_api import expect

NGINX = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  server {{
    listen 127.0.0.1:{front};
    location /quartet/ {{ proxy_pass http://127.0.0.1:{back}/; }}
  }}
}}
"""


class Proxy(DeskTest):
    @classmethod
    def start(cls, *command):
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.terminate)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        front, back, folder = free_port(), free_port(), cls.directory
        cls.url = f"http://127.0.0.1:{front}/quartet"
        with open(f"{folder}/keys", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            json.dump({name: secrets.token_hex(32) for name in ("england", "scotland", "wales", "northern-ireland", "demographics")}, file)
        with open(f"{folder}/nginx.conf", "w") as file:
            file.write(NGINX.format(front=front, back=back))
        cls.start(
            PROGRAM, "serve", "--listen", f"127.0.0.1:{back}", "--url", cls.url, "--index-keys", f"{folder}/keys",
            "--cluster", f"{folder}/cluster.json", "--tls-certificate", f"{folder}/tls/administrators/serve/service.pem")
        cls.start(shutil.which("nginx") or "/usr/sbin/nginx", "-p", folder, "-c", "nginx.conf", "-e", "stderr")
        cls.origins = {"proxy": cls.url}
        eventually("the proxy serves", lambda: cls.status(f"{cls.url}/readyz", "") == 200)

    def server_of(self, supplier):
        return self.url

    def test_a_call_is_seen_and_claimed_on_the_board(self):
        page = self.open()
        page.goto(f"{self.url}/board/#{self.service}")
        expect(page.locator("#link")).to_have_text("● Live")
        self.call("Mill Lane")
        page.get_by_role("button", name="Claim C1").click()
        expect(page.locator("#notice")).to_contain_text("✓ You have C1")

    def events(self, **headers):
        url = f"{self.fhir}/Task/$feed?dispatch-queue={self.service}&_include=Task:location"
        answer = self.enterContext(self.session.get(url, stream=True, timeout=HANG_LIMIT, headers={"Accept": "text/event-stream", **headers}))
        event = {}
        for line in answer.iter_lines(chunk_size=None):
            if line:
                event.update([line.decode().split(": ", 1)])
            elif "data" in event:
                if event["event"] != "heartbeat":
                    yield event
                event = {}

    def test_a_feed_is_followed_and_resumed(self):
        feed = self.events()
        self.assertEqual(next(feed)["event"], "queue")
        self.call("Mill Lane")
        seen = next(feed)
        self.assertIn("Mill Lane", seen["data"])
        self.call("Canal Walk")
        missed = next(self.events(**{"Last-Event-ID": seen["id"]}))
        self.assertEqual((missed["event"], "Canal Walk" in missed["data"], "Mill Lane" in missed["data"]), ("change", True, False))

    def test_only_a_bearer_token_is_taken(self):
        token = self.token("dispatch")[1]
        for header, status, challenge in [
            (f"bearer {token}", 404, None), (f"Basic {token}", 401, "Bearer"), ("Bearer wrong", 401, 'Bearer error="invalid_token"'),
        ]:
            answer = requests.get(f"{self.fhir}/Task/none", headers={"Authorization": header})
            self.assertEqual((answer.status_code, answer.headers.get("WWW-Authenticate")), (status, challenge))
