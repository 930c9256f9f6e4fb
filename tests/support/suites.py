"""Groups the discovered tests into suites, which ctest runs side by side. A suite is the tests of one file that share a
tier and options. Each gets a process of its own and, unless it needs the machine's, a network of its own."""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.harness import PYTHONPATH, ROOT, postponed_files

TIERS = 'first', 'check', 'full'
# These limits only end a suite that hangs.
MINUTES = {'first': 30, 'check': 30, 'full': 120}
# The download that an option of pytest implies.
IMPLIED = {'apache-kafka': 'apache_kafka', '--spark': 'spark_jars'}


@dataclass(frozen=True)
class Suite:
    name: str
    path: Path
    tier: str
    options: tuple[str, ...] = ()


def name_of(path):
    """tests/restore/backup_test.py is cli.backup."""
    return '.'.join(path.relative_to(ROOT / 'tests').parts).removesuffix('_test.py')


def part_of(item):
    """The test's parameter, or else its class, or else its function."""
    return item.callspec.id if hasattr(item, 'callspec') else item.nodeid.split('::')[1]


def of(item):
    """The suites that run this test. The mark that is nearest to it decides its tier."""
    name = name_of(item.path)
    tier, options = next(((mark.name, mark.args) for mark in item.iter_markers() if mark.name in TIERS), ('check', ()))
    part = [part_of(item)] if item.get_closest_marker('apart') else []
    tag = '.'.join(word.lstrip('-') for word in ([] if tier == 'check' else [tier]) + list(options) + part)
    yield Suite(f'{name}:{tag}' if tag else name, item.path, tier, options)
    for mark in item.iter_markers('again'):
        yield Suite(f'{name}:{mark.args[0]}', item.path, mark.kwargs.get('tier', 'full'), mark.args[1:])


def downloads(suite, items):
    marks = [mark for item in items for mark in item.iter_markers('needs') if mark.kwargs.get('tier', suite.tier) == suite.tier]
    return sorted({name for mark in marks for name in mark.args} | {IMPLIED[word] for word in suite.options if word in IMPLIED})


def keeps_network(items):
    return any(item.get_closest_marker('network') for item in items)


def row_of(suite, table):
    """The first word of the first row in this file of tests/ whose patterns fit the suite."""
    rows = re.findall(r'^([a-z]\S*) (.+)', (ROOT / 'tests' / table).read_text(), re.M)
    return next(name for name, patterns in rows if re.match('|'.join(patterns.split()), suite.name))


def proves_guarantee(suite, item):
    """Whether docs/start/guarantees.md cites the test, and this suite is no repetition of it with other options."""
    words = item.originalname.removeprefix('test_').replace('_', ' ')
    return (
        suite == next(of(item))
        and f'[{words}](../../{item.path.relative_to(ROOT)})' in (ROOT / 'docs/start/guarantees.md').read_text()
    )


def labels(suite, items):
    """The tier and the folder; for a long suite also its shard, and whether the gate runs it."""
    yield from (suite.tier, suite.name.partition('.')[0])
    if suite.tier == 'full':
        yield f'shard-{row_of(suite, "shards.txt")}'
        if row_of(suite, 'gate.txt') == 'in' or any(proves_guarantee(suite, item) for item in items):
            yield 'gate'


class Writer:
    """A plugin for pytest that writes the suites as ctest's tests."""

    def __init__(self, folder, programs):
        self.folder, self.programs, self.suites = folder, programs, {}

    def pytest_collectreport(self, report):
        if report.skipped:  # The file skips as a whole. It must do so again where that is counted.
            path = ROOT / report.nodeid
            self.suites[Suite(name_of(path), path, 'check')] = []

    def command(self, suite, items):
        command = [
            sys.executable,
            '-m',
            'pytest',
            '-q',
            suite.path,
            f'--bin={self.programs}',
            f'--suite={suite.name}',
            *suite.options,
        ]
        if not keeps_network(items):
            command.insert(0, ROOT / 'tests/alone.sh')
        if needs := postponed_files.get(suite.path) or downloads(suite, items):
            command[:0] = [sys.executable, '-m', 'tests.support.downloads', *needs, '--']
        # It ends a suite that hangs before ctest does, which would lose the output.
        command[:0] = [sys.executable, ROOT / 'tools/failures.py', 'first', MINUTES[suite.tier] * 60]
        return [sys.executable, ROOT / 'tools/run/admit.py', self.folder / 'seats', *command]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session):
        if session.testsfailed:
            raise session.Failed('a test file cannot be imported')
        for item in session.items:
            for suite in of(item):
                self.suites.setdefault(suite, []).append(item)
        names = [suite.name for suite in self.suites]
        if twice := {name for name in names if names.count(name) > 1}:
            raise pytest.UsageError(f'suites with the same name have different options: {", ".join(twice)}')
        lines = []
        for suite, items in self.suites.items():
            properties = {
                'LABELS': ';'.join(labels(suite, items)),
                'TIMEOUT': (MINUTES[suite.tier] + MINUTES['full']) * 60,  # It includes the wait for a seat.
                'WORKING_DIRECTORY': ROOT,
                'ENVIRONMENT': f'PYTHONPATH={PYTHONPATH}',
                # Some of Kafka's tools allow themselves only ten seconds.
                'PROCESSORS': 3 if suite.tier == 'full' and 'apache_kafka' in downloads(suite, items) else '',
                'RESOURCE_LOCK': 'network' if keeps_network(items) else '',
            }
            lines.append(f'add_test({" ".join(f"[=[{word}]=]" for word in [suite.name, *self.command(suite, items)])})')
            given = ' '.join(f'{name} [=[{value}]=]' for name, value in properties.items() if value)
            lines.append(f'set_tests_properties([=[{suite.name}]=] PROPERTIES {given})')
        self.folder.mkdir(parents=True, exist_ok=True)
        (self.folder / 'CTestTestfile.cmake').write_text('\n'.join(lines) + '\n')
        return True
