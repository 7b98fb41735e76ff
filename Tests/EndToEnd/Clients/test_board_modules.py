"""The structure of the board's scripts. These tests need no cluster and no browser."""

import graphlib
import re
import unittest

from harness import PROJECT

PAGE = PROJECT / "Sources/Server/Serve/Board/Page"


class Modules(unittest.TestCase):
    def test_no_imports_form_a_cycle(self):
        imports = {path.name: re.findall(r'"\./([\w-]+\.js)"(?=;)', path.read_text()) for path in PAGE.glob("*.js")}
        self.assertIn("state.js", imports["board.js"])
        graphlib.TopologicalSorter(imports).prepare()

    def test_every_file_is_embedded(self):
        source = (PROJECT / "Sources/Server/CQuartetBoard/board.c").read_text()
        embedded = re.findall(r'\{"(.+)", .*\n#embed "\.\./Serve/Board/Page/\1"', source)
        self.assertCountEqual(embedded, [path.name for path in PAGE.iterdir()])
