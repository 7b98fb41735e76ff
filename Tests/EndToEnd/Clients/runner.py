"""Runs the tests that the arguments name, or else all. Unlike unittest, it fails if a test is skipped or none matches.

If QUARTET_TEST_TIMES names a file, each test appends a line to it: its seconds, a tab and its name.
"""

import os
import sys
import time
import unittest


class Loader(unittest.TestLoader):
    def loadTestsFromName(self, name, module=None):
        tests = super().loadTestsFromName(name, module)
        if tests.countTestCases() == 0:
            sys.exit(f"'{name}' names no test")
        return tests


class TimedResult(unittest.TextTestResult):
    def startTest(self, test):
        self.begun = time.monotonic()
        super().startTest(test)

    def stopTest(self, test):
        super().stopTest(test)
        if path := os.environ.get("QUARTET_TEST_TIMES"):
            with open(path, "a") as file:
                file.write(f"{time.monotonic() - self.begun:.1f}\t{test.id()}\n")


class Runner(unittest.TextTestRunner):
    resultclass = TimedResult


if __name__ == "__main__":
    result = unittest.main(module=None, testLoader=Loader(), testRunner=Runner, verbosity=2, exit=False).result
    if result.skipped or result.testsRun == 0:
        sys.exit("A test was skipped, or none ran.")
    sys.exit(not result.wasSuccessful())
