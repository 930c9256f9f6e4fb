"""Keeps the records of the release gate in tests/gate_records, one file for each part. Commit them: a part then continues
in any checkout, and the last command sees the parts that other machines have run. EDGELOG_GATE_PART names the part.

gate.py begin [PATTERN]        forgets the tests whose names match; needs a pattern if the sources have changed
gate.py run NAME COMMAND...    runs a test, unless it has passed
gate.py end SECONDS FAILURES   adds up the time, and notes whether the part has passed; fails if a test needed a second try
gate.py check                  fails unless every part has passed with today's sources"""

import contextlib
import fcntl
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

PARTS = 'short', 'seeds', 'sanitized', 'long', 'upgrade'
ROOT = Path(os.environ.get('EDGELOG_GATE', '.'))  # ctest runs a test in another folder.
RECORDS = 'tests/gate_records'
SKIP = re.compile(r'SKIP|skipped:|^\d+ passed, \d+ failed, [1-9]\d* skipped$', re.M)
NO_TESTS = '[  PASSED  ] 0 tests'


@dataclass
class Record:
    sources: str = ''  # with which the part last began
    is_complete: bool = False
    seconds: int = 0
    passed: dict[str, str] = field(default_factory=dict)  # the sources with which each test passed
    failed: dict[str, str] = field(default_factory=dict)


def read(part: str) -> Record:
    path = ROOT / RECORDS / f'{part}.json'
    return Record(**json.loads(path.read_text())) if path.exists() else Record()


@contextlib.contextmanager
def editing(part: str) -> Iterator[Record]:
    folder = ROOT / RECORDS
    folder.mkdir(parents=True, exist_ok=True)
    lock = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Tests end side by side.
        record = read(part)
        yield record
        (folder / 'draft').write_text(json.dumps(asdict(record), indent=1, sort_keys=True) + '\n')
        (folder / 'draft').rename(folder / f'{part}.json')
    finally:
        os.close(lock)


def sources_name() -> str:
    """Git's hash of all files but the records, whether they are committed or not."""
    index = subprocess.check_output(['git', 'rev-parse', '--git-path', 'index'], cwd=ROOT, text=True).strip()
    with tempfile.TemporaryDirectory() as folder:
        environment = os.environ | {'GIT_INDEX_FILE': shutil.copy2(ROOT / index, folder)}
        for words in (['add', '--all', '.', f':!{RECORDS}'], ['rm', '-rqf', '--cached', '--ignore-unmatch', RECORDS]):
            subprocess.run(['git', *words], cwd=ROOT, env=environment, check=True)
        return subprocess.check_output(['git', 'write-tree'], cwd=ROOT, env=environment, text=True)[:12]


def begin(part: str, pattern: str | None) -> str | None:
    """Returns the reason for which the part cannot continue, if there is one."""
    before, now = read(part), sources_name()
    if before.passed and pattern is None and before.sources != now:
        return (
            f'The sources have changed since this part ran; `git diff {before.sources}` shows how, in the clone that ran it. '
            f'Say which of the tests in {RECORDS} the changes can affect:\n'
            f"  ./run test --gate {part} '^(cli|lint)'\n  ./run test --gate {part} .      (all)"
        )
    recorded = [name for each in PARTS for name in read(each).passed]
    if pattern is not None and recorded and not any(re.search(pattern, name) for name in recorded):
        return f'"{pattern}" matches none of the tests that have passed; {RECORDS} lists them'
    with editing(part) as record:
        record.passed = {name: at for name, at in record.passed.items() if pattern is None or not re.search(pattern, name)}
        record.failed = {} if pattern == '.' else record.failed
        record.seconds = record.seconds if record.passed else 0
        record.sources, record.is_complete = now, False
    return None


def sanitizer_reports() -> set[Path]:
    """A report may come from a process whose exit code no test reads."""
    prefix = re.search(r'log_path=([^:]+)', os.environ.get('ASAN_OPTIONS', ''))
    return set(Path(prefix[1]).parent.iterdir()) if prefix else set()


def run(part: str, name: str, command: list[str]) -> int:
    if at := read(part).passed.get(name):
        print(f'passed with the sources {at}')
        return 0
    environment = {key: value for key, value in os.environ.items() if not key.startswith('EDGELOG_GATE')}
    earlier_reports = sanitizer_reports()
    with tempfile.TemporaryFile('a+', errors='replace') as file:
        code = subprocess.run(command, stdout=file, stderr=file, env=environment, check=False).returncode
        file.seek(0)
        output = file.read()
    print(output, end='')
    with editing(part) as record:
        if sources_name() != record.sources:
            print('The sources have changed since the gate began, so this result does not count. Start the gate again.')
            return 1
        if code > 0 or sanitizer_reports() - earlier_reports:
            record.failed[name] = record.sources
        elif code == 0 and not SKIP.search(output) and NO_TESTS not in output:
            record.passed[name] = record.sources
    return code if code >= 0 else 128 - code


def end(part: str, seconds: int, failures: int) -> int:
    with editing(part) as record:
        flaky = sorted(record.failed.items() & record.passed.items())
        record.seconds += seconds
        record.is_complete = not failures and not flaky
    for name, _ in flaky:
        print(f'== {name} failed and then passed without a change, which is a fault')
    print(f'== {len(record.passed)} suites of the part {part} have passed whole, in {record.seconds // 60} minutes')
    return 1 if flaky else 0


def check() -> int:
    now, lacking = sources_name(), 0
    for part in PARTS:
        record = read(part)
        if record.is_complete and record.sources == now:
            print(f'{part}: passed; {len(record.passed)} suites in {record.seconds // 60} minutes')
            continue
        lacking += 1
        state = 'has not run' if not record.sources else 'ran with other sources' if record.sources != now else 'has not passed'
        print(f'{part}: {state}; run ./run test --gate {part}')
    return 1 if lacking else 0


def main() -> int | str | None:
    part = os.environ.get('EDGELOG_GATE_PART', '')
    match sys.argv[1:]:
        case ['begin', *patterns]:
            return begin(part, patterns[0] if patterns else None)
        case ['run', name, *command]:
            return run(part, name, command)
        case ['end', seconds, failures]:
            return end(part, int(seconds), int(failures))
        case ['check']:
            return check()
    return __doc__


if __name__ == '__main__':
    try:
        sys.exit(main())
    except re.error as error:
        sys.exit(f'expected a regular expression for the names of tests: {error}')
    except subprocess.CalledProcessError:
        sys.exit('the gate needs a clone with its history, since it builds and tests the last release')
