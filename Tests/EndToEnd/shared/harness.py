"""What every harness needs: the project's root, waits, ports, a shell, and the code blocks of the manual."""

import random
import re
import socket
import subprocess
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
# The limit of every wait, in seconds. It only detects hangs, so it is far longer than a slow machine needs.
HANG_LIMIT = 180
# The limit of a script that may run a whole procedure of the manual, such as a rolling restart of seven machines.
PROCEDURE_LIMIT = 900


def retry(what, attempt, seconds=HANG_LIMIT):
    """Repeats the attempt until it raises neither an AssertionError nor an OSError, and returns its result."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except (AssertionError, OSError) as error:
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {seconds} s: {what}: {error}") from None
        time.sleep(0.1)


def eventually(what, probe):
    """Returns the first true value of the probe."""

    def attempt():
        value = probe()
        assert value, f"the last result was {value!r}"
        return value

    return retry(what, attempt)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def free_base_port():
    """Returns the first of the 50 ports that 'quartet dev' needs. They lie below those of outgoing connections."""
    bases = range(12000, 19000, 50)
    # The order is random, so that harnesses that start together rarely choose the same ports.
    for base in random.sample(bases, len(bases)):
        try:
            for port in range(base, base + 50):
                socket.create_server(("127.0.0.1", port)).close()
            return base
        except OSError:
            continue
    raise AssertionError("there are no 50 free ports in a row")


def shell(script, check=True, env=None):
    """Runs a Bash script, and returns the completed process."""
    command = ["bash", "-euo", "pipefail", "-c", script]
    done = subprocess.run(
        command, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PROCEDURE_LIMIT, check=False
    )
    assert not check or done.returncode == 0, f"{script}\nended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def page(name):
    """Returns the text of a page in cluster/."""
    return (PROJECT / "cluster" / f"{name}.md").read_text()


def sections(text):
    """Returns the text under each heading, in the page's order."""
    return dict(section.split("\n", 1) for section in re.split(r"^##+ ", text, flags=re.MULTILINE)[1:])


def code_blocks(text, language="sh"):
    return re.findall(f"```{language}\n(.*?)```", text, flags=re.DOTALL)


def blocks(name, heading):
    """Returns the blocks of commands under a heading of a page in cluster/."""
    return code_blocks(sections(page(name))[heading])
