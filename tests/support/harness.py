"""What the Python tests share: the options, free ports, waiting, skipping and clean-up.

A test file is named NAME_test.py, and pytest finds it by that name. Its classes derive from harness.TestCase."""

import argparse
import os
import random
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NoReturn, TypeVar

from procs import Process, dies_with, wait_until

__all__ = ['ROOT', 'SHARED_DATA', 'TestCase', 'free_port', 'options', 'parser', 'scenario', 'skip', 'until', 'wait_until']

ROOT = Path(__file__).resolve().parents[2]
# For Pythons that a test starts.
PYTHONPATH = f'{ROOT}:{ROOT}/deploy'
# For a program with LD_PRELOAD. It keeps the options of ./run, so that a report of that program counts too.
ASAN_WITH_PRELOAD = 'verify_asan_link_order=0:' + os.environ.get('ASAN_OPTIONS', '')

Found = TypeVar('Found')
SKIPPED = 77  # ctest counts this exit code as a skip
OWN_PORTS = range(61_000, 65_500)  # By default Linux gives lower ones to programs that bind to any port, as agents do.
LATEST_PORTS: deque[int] = deque(maxlen=1000)
PORT_CLAIMS: deque[socket.socket] = deque()
MAX_PORT_CLAIMS = 200  # Each takes a file descriptor, of which a process may have only 1,024.
# Recorded buildings; docs/internals/testing.md says where to get them. A test that needs them skips if they are absent.
SHARED_DATA = Path(os.environ.get('EDGELOG_RECORDINGS', ROOT / 'recordings'))

options = argparse.Namespace()  # those of tests/conftest.py; empty in a scenario program or a benchmark
selected_files: set[Path] = set()
cases_of_programs: Counter[str] = Counter()
postponed_files: dict[Path, tuple[str, ...]] = {}

if not __debug__:
    sys.exit('PYTHONOPTIMIZE or -O removes the assertions of the tests, so that they would pass in any case; run without it')


def use_options(given: argparse.Namespace) -> None:
    vars(options).update(vars(given))
    TestCase.args, TestCase.bin = options, options.bin


def parser(description: str | None = None, prog: str | None = None, builds: bool = False) -> argparse.ArgumentParser:
    """Returns a parser that already has --bin. With `builds` it has no default, and procs.programs() builds them."""
    made = argparse.ArgumentParser(prog, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument(
        '--bin',
        type=lambda text: Path(text).absolute(),
        default=None if builds else ROOT / 'build/release/bin',
        help='the folder of the programs; without it they are ' + ('built' if builds else 'in build/release/bin'),
    )
    return made


def until(probe: Callable[[], Found], what: object, seconds: float = 120, pause: float = 0.25) -> Found:
    """Returns the first true result of `probe`. If there is none in time, the failure names `what`, or what that returns."""
    deadline = time.monotonic() + seconds
    while not (result := probe()):
        assert time.monotonic() < deadline, f'not within {seconds} s: {what() if callable(what) else what}'
        time.sleep(pause)
    return result


def skip(reason: str) -> NoReturn:
    """Ends the running test or file as skipped, or else the whole program. In CI, tests/skips.toml must list the reason."""
    if vars(options):
        raise unittest.SkipTest(reason)
    print(f'SKIPPED: {reason}', flush=True)
    sys.exit(SKIPPED)


def make_importable(folder: Path) -> None:
    """Lets this process import the packages that a test has downloaded, in preference to its environment's."""
    if str(folder) not in sys.path:
        sys.path.insert(0, str(folder))


def postpone_import(file: str, *needs: str) -> None:
    """For a test file that imports a download. It is one suite of ./run check, and finding the suites asks no registry."""
    if options.write_suites:
        postponed_files[Path(file)] = needs
        skip('only its suite imports this file')


def restart_under(*command: str) -> NoReturn:
    """Starts this run of pytest again under a command, such as unshare, that only one file needs."""
    assert len(selected_files) == 1, f'this file must run alone, because it starts again under {" ".join(command)}'
    sys.stdout.flush()
    os.execvp(command[0], [*command, *sys.orig_argv])


def scenario(module: str, *words: object, programs: bool = True) -> None:
    """Runs a scenario program, which has a command line of its own, as the current test. `programs` gives it --bin."""
    command = [sys.executable, '-u', '-m', module, *map(str, words), *(['--bin', str(options.bin)] if programs else [])]
    counts, reasons = None, []
    with subprocess.Popen(
        command,
        cwd=ROOT,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors='replace',
        preexec_fn=dies_with(os.getpid(), signal.SIGTERM),  # noqa: PLW1509
    ) as program:
        for line in program.stdout or ():
            print(line, end='', flush=True)
            counts = re.fullmatch(r'(\d+) passed, 0 failed(?:, (\d+) skipped)?\n', line) or counts
            reasons += re.findall(r'(?:SKIPPED|SKIP|skipped):? (.+)', line) if re.search('SKIP|skipped:', line) else []
    if program.returncode == SKIPPED:
        skip(reasons[-1] if reasons else f'{module} gave no reason')
    assert program.returncode == 0, f'{shlex.join(command)} exited with {program.returncode}'
    cases_of_programs.update(passed=int(counts[1]) if counts else 1, skipped=int((counts and counts[2]) or len(reasons)))


def segment_stats(data: Path) -> list[os.stat_result]:
    """The status of each segment in a broker's folder. The broker may delete one while they are listed."""
    found = []
    for path in data.glob('partitions/*/*.log'):
        with suppress(FileNotFoundError):
            found.append(path.stat())
    return found


def claim_port(port: int) -> bool:
    """Keeps tests in other processes from choosing the port. The kernel frees the name when this process ends."""
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind(f'\0edgelog-test-port-{port}')
    except OSError:
        claim.close()
        return False
    PORT_CLAIMS.append(claim)
    if len(PORT_CLAIMS) > MAX_PORT_CLAIMS:
        PORT_CLAIMS.popleft().close()
    return True


def free_port() -> int:
    """A port stays unbound until its server starts, so this returns none that any running test has chosen lately."""
    for port in random.SystemRandom().sample(OWN_PORTS, 100):
        if port in LATEST_PORTS or not claim_port(port):
            continue
        with socket.socket() as probe, suppress(OSError):
            probe.bind(('127.0.0.1', port))
            LATEST_PORTS.append(port)
            return port
    raise OSError(f'found no free port from {OWN_PORTS[0]} to {OWN_PORTS[-1]} on 127.0.0.1')


class TestCase(unittest.TestCase):
    """A test with a folder of its own. The folder and the processes that it starts are gone when it ends."""

    bin: Path
    args: argparse.Namespace

    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix='edgelog-test.'))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)

    @contextmanager
    def subTest(self, msg: object = '', **params: object) -> Iterator[None]:
        """pytest ends a test at its first failed case, and would not say which one that is."""
        try:
            yield
        except Exception as error:
            error.add_note(f'in the case {msg} {params or ""}'.rstrip())
            raise

    def start(self, name: str, *command: object) -> Process:
        """Starts a process whose output goes to NAME.log in the test's folder."""
        process = Process(name, command, self.folder / f'{name}.log')
        self.addCleanup(process.stop)
        return process.start()

    def call(self, program: str, *words: object, stdin: str = '', seconds: float = 120) -> subprocess.CompletedProcess[str]:
        """Runs one of our programs to its end."""
        return subprocess.run(
            [self.bin / program, *map(str, words)], input=stdin, capture_output=True, text=True, timeout=seconds, check=False
        )
