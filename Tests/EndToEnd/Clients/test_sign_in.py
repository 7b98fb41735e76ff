"""Signing in through oauth2-proxy and a mock provider, with the two configurations of OIDC.md."""

import json
import os
import re
import secrets
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

import requests
from cluster import PROGRAM
from desk import DeskTest
from harness import code_blocks, eventually, free_port, page as manual_page
from playwright.sync_api import expect

MANUAL = manual_page("OIDC")
# The mock always sends auth_time. This script makes it leave out any claim that a test sets to None.
MOCK_PROVIDER = """
from authlib.jose import jwt
from oidc_provider_mock.__main__ import run
encode = jwt.encode
jwt.encode = lambda header, claims, key: encode(header, {name: claims[name] for name in claims if claims[name] is not None}, key)
run()
"""


class SignInTest(DeskTest):
    """The servers and the proxy. A subclass adds its provider, with `start_provider` and `authenticate`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.quartet("grant", "administrators/person/developer", "administrator", "administrators/service/serve", "serve")

    def setUp(self):
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.issuer = f"http://localhost:{free_port()}"
        self.proxy, self.first, self.second, self.older = (f"https://127.0.0.1:{free_port()}" for _ in range(4))
        self.processes = {}
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=web "
            "-addext subjectAltName=IP:127.0.0.1 -keyout web.key -out web.crt".split(),
            cwd=self.folder, check=True, capture_output=True)
        self.start_provider()
        for name in ("first.conf", "second.conf"):
            self.write_from_manual(name, "toml")
        subprocess.run([PROGRAM, "oidc", "refresh", self.folder / "first.conf"], check=True, capture_output=True)
        self.serve(self.first, "--oidc", "first.conf")
        self.serve(self.second, "--oidc", "second.conf")
        # This server knows no sessions. It accepts the proxy's page, so only that keeps it from use.
        self.serve(self.older, "--other-server", self.proxy)
        self.write_from_manual("proxy.conf", "ini")
        self.start(f"{self.proxy}/ping", "oauth2-proxy", "--config", "proxy.conf")
        self.context = self.new_context(ignore_https_errors=True)
        # The mock provider's page links to a style sheet on the internet.
        self.context.route("https://cdn.*/**", lambda route: route.abort())

    def write_from_manual(self, name, language):
        text = code_blocks(MANUAL, language)[0]
        for example, value in {
            "https://fhir-1.example.org:8443": self.proxy, "https://fhir-1.example.org": self.first,
            "https://id.example.org": self.issuer, "0.0.0.0:8443": self.proxy.removeprefix("https://"),
            "COOKIE-SECRET": secrets.token_hex(16),
        }.items():
            text = text.replace(example, value)
        (self.folder / name).write_text(text)

    def edit(self, name, old, new):
        (self.folder / "edited").write_text((self.folder / name).read_text().replace(old, new))
        (self.folder / "edited").replace(self.folder / name)

    def answers(self, url, token=""):
        try:
            return requests.get(url, verify=str(self.folder / "web.crt"), headers={"Authorization": f"Bearer {token}"}).ok
        except requests.ConnectionError:
            return False

    def start(self, probe, *command):
        environment = {**os.environ, "SSL_CERT_FILE": "web.crt"}
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(command, cwd=self.folder, env=environment, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.processes[probe.rsplit("/", 1)[0]] = process
        eventually(f"{probe} answers", lambda: self.answers(probe))

    def serve(self, url, *options):
        others = [word for other in (self.first, self.older, self.second) for word in ("--other-server", other)]
        self.start(
            f"{url}/readyz", PROGRAM, "serve", "--listen", url.removeprefix("https://"), *others, *options,
            "--http-certificate", "web.crt", "--http-key", "web.key", "--cluster", f"{self.directory}/cluster.json",
            "--tls-certificate", f"{self.directory}/tls/administrators/serve/service.pem")

    def sign_in(self, page, subject, button="Use your organisation's account"):
        with self.context.expect_page() as opened:
            page.get_by_role("button", name=button).click()
        provider = opened.value
        with provider.expect_event("close"):
            self.authenticate(provider, subject)

    def sign_out(self, page):
        """Returns the tab with the provider's page."""
        with self.context.expect_page() as opened:
            page.get_by_role("button", name="Sign out").click()
        expect(page.locator("#sign-in")).to_be_visible()
        return opened.value

    def board(self, subject=None, path="board"):
        page = self.context.new_page()
        page.goto(f"{self.proxy}/{path}#{self.service}")
        if subject:
            self.sign_in(page, subject)
            expect(page.locator("#link")).to_have_text("● Live")
        return page

    def expect_server(self, page, url):
        expect(page.locator("#server")).to_have_text(f"via {url.removeprefix('https://')}")
        expect(page.locator("#link")).to_have_text("● Live")


class SignIn(SignInTest):
    def start_provider(self):
        self.start(f"{self.issuer}/jwks", sys.executable, "-c", MOCK_PROVIDER, "--port", self.issuer.split(":")[2])

    def person(self, **claims):
        subject = f"Sub{uuid.uuid4().hex[:8]}"
        claims = {"name": "Siân <b>Jones", "amr": ["pwd", "mfa"], "roles": ["Dispatcher"], **claims}
        requests.put(f"{self.issuer}/users/{subject}", json=claims).raise_for_status()
        return subject

    def authenticate(self, provider, subject):
        provider.locator("input[name=sub]").fill(subject)
        provider.locator("input[name=sub]").press("Enter", no_wait_after=True)

    def reconfigure(self, old, new):
        """Edits both servers' settings, and waits until they use them."""

        def reloads():
            return (self.folder / "log").read_text().count("reloaded the settings")

        before = reloads()
        for name in ("first.conf", "second.conf"):
            self.edit(name, old, new)
        eventually("the servers reload their settings", lambda: reloads() == before + 2)

    def test_a_token_without_auth_time_is_refused_unless_the_setting_accepts_it(self):
        subject = self.person(auth_time=None)
        page = self.board()
        self.sign_in(page, subject)
        expect(page.locator("#sign-in-reason")).to_contain_text("'auth_time' is missing")
        self.reconfigure("role-claim", "require-auth-time = false\nrole-claim")
        self.sign_in(page, subject)
        expect(page.locator("#link")).to_have_text("● Live")
        eventually("the server warns", lambda: "without the claim 'auth_time'" in (self.folder / "log").read_text())
        metrics = self.session.get(f"{self.first}/metrics", verify=str(self.folder / "web.crt"))
        self.assertIn("quartet_serve_oidc_problems 1\n", metrics.text)

    def test_a_person_in_200_mapped_groups_signs_in(self):
        groups = [str(uuid.uuid4()) for _ in range(200)]
        tables = "".join(f'\n[[issuer.map]]\nvalue = "{group}"\nroles = "dispatch"' for group in groups)
        self.reconfigure('role-claim = "roles"', 'role-claim = "groups"' + tables)
        # The padding stands for a real provider's other claims, and brings the token close to its limit.
        self.board(self.person(groups=groups, padding=secrets.token_urlsafe(2400)))
        self.assertEqual(self.context.cookies(self.proxy), [])

    def test_signing_out_opens_the_providers_page_once_even_without_the_proxy(self):
        subject = self.person()
        page, second_tab = self.board(subject), self.board(subject, "cluster")
        self.processes[self.proxy].kill()
        provider = self.sign_out(page)
        expect(provider).to_have_url(f"{self.issuer}/oauth2/end_session")
        self.assertIsNone(provider.evaluate("opener"))
        expect(second_tab.locator("#sign-in")).to_be_visible()
        self.assertEqual(self.context.pages, [page, second_tab, provider])

    def test_a_call_is_dispatched_after_the_provider_the_proxy_and_the_server_are_lost(self):
        subject = self.person()
        page = self.board(subject)
        expect(page.locator("#account")).to_have_text("Siân <b>Jones")
        expect(page.locator("#server")).to_have_text("1 other server")
        self.assertEqual(self.context.cookies(self.proxy), [])
        receivers = set()
        page.on("request", lambda request: "authorization" in request.headers and receivers.add("/".join(request.url.split("/")[:3])))
        self.take(page, "C1", place="Mill Lane")

        for lost in (self.issuer, self.proxy, self.first):
            self.processes[lost].kill()
        self.expect_server(page, self.second)
        page.keyboard.press("Escape")
        page.get_by_role("button", name="Claim C1").click()
        page.get_by_placeholder("Callsign").fill("A12")
        page.keyboard.press("Enter")
        expect(page.locator("#units")).to_contain_text("A12")

        self.assertEqual(receivers, {self.first, self.second})
        log = self.quartet("patient", "accesses", "--by", subject, "--since", "1h", "--all")["accesses"]
        self.assertLessEqual({"claimTask", "allocateUnit"}, {entry["operation"] for entry in log})
        self.assertEqual({(entry["user"], entry["user_name"]) for entry in log}, {(f"{self.issuer}#{subject}", "Siân <b>Jones")})

    def test_a_refused_sign_in_says_why_and_a_pasted_token_still_works(self):
        page = self.board()
        for claims, cause in [({"amr": ["pwd"]}, "not strong enough"), ({"roles": ["Porter"]}, "has no role")]:
            self.sign_in(page, self.person(**claims))
            expect(page.locator("#sign-in-reason")).to_contain_text(cause)
        self.processes[self.issuer].kill()
        token = self.token("dispatch")[1]
        eventually("the server accepts the token", lambda: self.answers(f"{self.first}/board/queues", token))
        # A new page sends two requests without a token. Refuse the second only once the token is in the form.
        held = []
        page.route("**/board/queues", lambda route: held.append(route), times=1)
        with page.expect_request("**/board/queues"):
            page.reload()
        page.get_by_label("Your token").fill(token)
        with page.expect_request_finished(lambda request: request.url.endswith("/board/queues")):
            held[0].continue_()
        page.keyboard.press("Enter")
        expect(page.locator("#link")).to_have_text("● Live")

    def test_ending_the_sessions_closes_the_board_and_the_cluster_page(self):
        subject = self.person()
        self.call("Mill Lane")
        pages = [self.board(subject), self.board(subject, "cluster")]
        colleague = self.board(self.person())
        self.open_call(pages[0], "Mill Lane")
        pages[0].get_by_role("button", name="Amend", exact=True).click()
        self.quartet("oidc", "revoke", f"{self.issuer}#{subject}", "--reason", "has left")
        for page in pages:
            expect(page.locator("#sign-in-reason")).to_contain_text("an administrator ended")
            self.assertNotIn("Mill Lane", page.content())
        expect(pages[0].locator("#sign-in-reason")).to_contain_text("Not saved")
        colleague.reload()
        expect(colleague.locator("#tasks")).to_contain_text("Mill Lane")

    def test_wrong_settings_cost_no_session(self):
        page = self.board(self.person())
        self.edit("first.conf", '"mfa"', '"mfb"')
        self.expect_server(page, self.second)
        session = page.evaluate("sessionStorage.token")
        self.edit("second.conf", '"mfa"', '"mfb"')
        expect(page.locator("#sign-in-reason")).to_contain_text("not strong enough")
        self.edit("first.conf", '"mfb"', '"mfa"')
        eventually("the server accepts the token", lambda: self.answers(f"{self.first}/board/queues", session))
        page.get_by_role("button", name="Try the session").click()
        expect(page.locator("#link")).to_have_text("● Live")
        page.get_by_role("button", name="Sign out").click()
        expect(page.locator("#sign-in")).to_be_visible()
        self.assertNotIn(session, page.evaluate("JSON.stringify(sessionStorage)"))

    def sign_in_near_expiry(self, page, subject):
        account = json.loads(page.evaluate("sessionStorage.account"))
        account["expires"] -= (11 * 60 + 45) * 60000
        page.evaluate("text => sessionStorage.account = text", json.dumps(account))
        self.sign_in(page, subject, "Sign in again")

    def test_signing_in_again_keeps_the_work_of_the_same_person_only(self):
        subject = self.person()
        self.call("Mill Lane")
        page = self.board(subject)
        page.get_by_role("button", name="Claim C1").click()
        self.open_call(page, "Mill Lane")
        self.answer(page, "Amend", note="Side door")
        expect(page.locator("#call-facts")).to_contain_text(re.compile("Side door.*Siân|Siân.*Side door"))
        expect(page.locator("#call-facts")).not_to_contain_text(self.issuer)

        self.sign_in_near_expiry(page, subject)
        expect(page.locator("#account")).to_have_text("Siân <b>Jones")
        expect(page.get_by_text("You have it.")).to_be_visible()
        second_tab = self.board(subject)
        self.call("Canal Walk")
        expect(page.locator("#alert")).to_contain_text("Canal Walk")
        self.sign_in_near_expiry(page, self.person(name="Huw Rees"))
        expect(page.locator("#account")).to_have_text("Huw Rees")
        expect(page.get_by_role("button", name="Claim C1")).to_have_count(2)
        expect(page.locator("#alert")).to_contain_text("Canal Walk")
        expect(second_tab.locator("#sign-in")).to_be_visible()
        self.assertEqual(self.context.pages, [page, second_tab], "a handover must not sign out at the provider")

    def test_a_board_from_an_unlisted_proxy_is_not_live(self):
        self.call("Mill Lane")
        page = self.board(self.person())
        for name in ("first.conf", "second.conf"):
            self.edit(name, "proxies =", "#")
        expect(page.locator("#banner")).to_contain_text("NOT LIVE")
        expect(page.locator("#tasks")).to_contain_text("Mill Lane")
        expect(page.locator("#not-started")).to_have_count(0)
        expect(self.board().locator("#not-started")).to_be_visible()

    def test_losing_the_role_hides_the_calls_until_it_is_back(self):
        self.call("Mill Lane")
        page = self.board(self.person())
        self.open_call(page, "Mill Lane")
        page.get_by_role("button", name="Amend", exact=True).click()
        for name in ("first.conf", "second.conf"):
            self.edit(name, "Dispatcher", "Nurse")
        expect(page.locator("#banner")).to_contain_text("has no role")
        expect(page.locator("body")).not_to_contain_text("Mill Lane")
        for name in ("first.conf", "second.conf"):
            self.edit(name, "Nurse", "Dispatcher")
        expect(page.locator("#tasks")).to_contain_text("Mill Lane")
