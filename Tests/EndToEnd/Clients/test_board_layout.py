"""The lists share the screen by what they hold, and nothing moves under the pointer."""

import json

from desk import DeskTest
from playwright.sync_api import expect


class Layout(DeskTest):
    def callback(self):
        path = f"{self.encounter()['encounter']}/$requestCallback"
        return self.post(path, provider=self.service, priority="callback-1h")["task"]

    def expect_one_line(self, page, *sections):
        for section in sections:
            page.wait_for_function("(id) => document.getElementById(id).offsetHeight < 45", arg=section)

    def test_a_dispatcher_sees_eighteen_of_thirty_units(self):
        for number in range(30):
            self.send(f"A{number}", self.call(f"{number} Mill Lane", "C2"))
        page = self.open(size=(1920, 1080))
        self.expect_one_line(page, "due", "elsewhere")
        for _ in range(5):
            self.encounter()
        expect(page.locator("#others tr")).to_have_count(5)
        for row in (page.locator("#others tr").first, page.locator("#units tr").nth(17)):
            expect(row).to_be_in_viewport(ratio=0.99)

    def test_a_clinician_sees_ten_callbacks_and_no_row_moves_under_the_pointer(self):
        for _ in range(10):
            self.callback()
        page = self.open()
        expect(page.locator("#callbacks tr").nth(9)).to_be_in_viewport(ratio=0.99)
        self.expect_one_line(page, "waiting", "busy")

        claim = page.locator("#callbacks tr").first.get_by_role("button", name="Claim")
        claim.hover()
        before = claim.bounding_box()
        self.call("Mill Lane", "C2")
        expect(page.locator("#covered")).to_be_in_viewport()
        self.assertEqual(claim.bounding_box(), before)
        page.mouse.move(0, 0)
        expect(page.locator("#tasks tr")).to_be_in_viewport(ratio=0.99)
        expect(page.locator("#covered")).to_be_empty()

    def test_a_visit_is_queued_after_a_callback_and_keeps_its_label(self):
        encounter = self.get(self.callback())["encounter"]["reference"]
        self.quartet("encounter", "move", encounter, "attend")
        page = self.open()
        page.locator("#callbacks").get_by_role("button", name="Claim").click()
        self.answer(page, "Complete", outcome="needs a visit")
        self.answer(page, "Visit or other", label="home visit", priority="primary-care-6h")
        expect(page.locator("#callbacks tr")).to_contain_text(["in 6hhome visit"])
        self.answer(page, "Sooner", priority="primary-care-2h")
        expect(page.locator("#callbacks tr")).to_contain_text(["in 2hhome visit"])
        expect(page.locator("#callbacks tr")).to_have_count(1)
        page.locator("#call").get_by_role("button", name="Claim").click()
        self.answer(page, "Complete", outcome="seen", ends=True)
        expect(page.locator("#notice")).to_contain_text("Completed")
        self.assertIn("task-completed", json.dumps(self.get(encounter)))

    def test_a_late_list_does_not_make_a_finished_claim_look_lost(self):
        task = self.call("Mill Lane", "C2").split("/")[1]
        page = self.open()
        expect(page.locator("#tasks tr")).to_have_count(1)
        # The lists arrive after the unit was sent: first from before the claim, then with it, and then with the unit.
        alert = page.evaluate(
            """async ([task, unit]) => {
              const [{ state, takeView }, { act, keepClaims }, { shownAlert }] =
                await Promise.all(["state", "claims", "alerts"].map((name) => import(`/board/${name}.js`)));
              const before = structuredClone(state.view);
              const options = { what: "send", done: "sent", needsClaim: true };
              await act(task, "allocateUnit", { unit: { valueString: unit } }, options);
              const claim = { holder: state.holder, lease: 1, until: before.now + 120000 };
              for (const tasks of [before.tasks, [{ ...before.tasks[0], claim }], []]) {
                takeView({ ...before, tasks });
                keepClaims();
              }
              return shownAlert()?.kind ?? "none";
            }""",
            [task, f"{self.service}/A1"],
        )
        self.assertEqual(alert, "none")
