"""What the Python tests share: the programs' folder, free ports, waiting, skipping and clean-up.

A test file in tests/FOLDER begins with these lines, which also make the modules of deploy/ importable:

    sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
    import harness

    # isort: split
    from procs import Stack

It derives its classes from harness.TestCase and ends with `sys.exit(harness.main())`.
"""
import argparse
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import traceback
import unittest
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NoReturn, TypeVar

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / 'deploy'))
from procs import Process, wait_until  # noqa: E402

__all__ = ['ROOT', 'SHARED_DATA', 'TestCase', 'free_port', 'main', 'parser', 'skip', 'until', 'wait_until']

Found = TypeVar('Found')
SKIPPED = 77  # ctest counts this exit code as a skip
LATEST_PORTS: deque[int] = deque(maxlen=1000)
# Recorded buildings; docs/internals/testing.md says where to get them. A test that needs them skips if they are absent.
SHARED_DATA = Path(os.environ.get('EDGELOG_RECORDINGS', ROOT / 'recordings'))


def parser(description: str | None = None, prog: str | None = None, builds: bool = False) -> argparse.ArgumentParser:
    """Returns a parser that already has --bin. With `builds` it has no default, and procs.programs() builds them."""
    made = argparse.ArgumentParser(prog, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument('--bin', type=lambda text: Path(text).absolute(), default=None if builds else ROOT / 'build/release/bin',
                      help='the folder of the programs; without it they are ' + ('built' if builds else 'in build/release/bin'))
    return made


def until(probe: Callable[[], Found], what: object, seconds: float = 120, pause: float = 0.25) -> Found:
    """Returns the first true result of `probe`. If there is none in time, the failure names `what`, or what that returns."""
    deadline = time.monotonic() + seconds
    while not (result := probe()):
        assert time.monotonic() < deadline, f'not within {seconds} s: {what() if callable(what) else what}'
        time.sleep(pause)
    return result


def skip(reason: str) -> NoReturn:
    """Ends the running test as skipped, or else the whole script. In CI, tests/skips.toml must list the reason."""
    print(f'SKIPPED: {reason}', flush=True)
    if any(frame.f_globals['__name__'].startswith('unittest.') for frame, _ in traceback.walk_stack(None)):
        raise unittest.SkipTest(reason)  # unittest would count an exit as an error
    sys.exit(SKIPPED)


def segment_stats(data: Path) -> list[os.stat_result]:
    """The status of each segment in a broker's folder. The broker may delete one while they are listed."""
    found = []
    for path in data.glob('partitions/*/*.log'):
        with suppress(FileNotFoundError):
            found.append(path.stat())
    return found


def free_port() -> int:
    """The kernel may offer a port again while its server has not started, so this returns none of the latest again."""
    while True:
        with socket.socket() as probe:
            probe.bind(('127.0.0.1', 0))
            port = int(probe.getsockname()[1])
        if port not in LATEST_PORTS:
            LATEST_PORTS.append(port)
            return port


class TestCase(unittest.TestCase):
    """A test with a folder of its own. The folder and the processes that it starts are gone when it ends."""

    bin: Path
    args: argparse.Namespace

    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix='edgelog-test.'))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)

    def start(self, name: str, *command: object) -> Process:
        """Starts a process whose output goes to NAME.log in the test's folder."""
        process = Process(name, command, self.folder / f'{name}.log')
        self.addCleanup(process.stop)
        return process.start()

    def call(self, program: str, *words: object, stdin: str = '', seconds: float = 120) -> subprocess.CompletedProcess[str]:
        """Runs one of our programs to its end."""
        return subprocess.run([self.bin / program, *map(str, words)], input=stdin, capture_output=True, text=True,
                              timeout=seconds, check=False)


def main(add_arguments: Callable[[argparse.ArgumentParser], object] | None = None) -> int:
    """Runs the tests of the calling script. Arguments that the parser does not know go to unittest."""
    own = parser(sys.modules['__main__'].__doc__)
    if add_arguments:
        add_arguments(own)
    TestCase.args, rest = own.parse_known_args()
    TestCase.bin = TestCase.args.bin
    return 0 if unittest.main(argv=[sys.argv[0], *rest], exit=False).result.wasSuccessful() else 1
