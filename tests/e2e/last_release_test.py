"""Runs the last release's short tests of commands, APIs and examples against today's programs.

They run in that release's own tree, so they use its examples, queries and settings. They are unchanged, except for the
statements that tests/released/differences.toml names."""

import functools
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.e2e import differences
from tests.support import harness, released_tree
from tests.support.released_tree import RELEASE

pytestmark = [pytest.mark.full, pytest.mark.apart]

DIFFERENCES = differences.parse((harness.ROOT / 'tests/released/differences.toml').read_text())
SUITES = {
    'agent': 'announcements command_line commands event_model import literal_announcements posting subscribe_command',
    'cli': 'alarms:first api backup command command_rights csv digest doors fleet_sign follow import import_exports '
    'import_files import_meters import_viewers late_site managed named_detector:full old_viewers one_event people register '
    'restore_topic site_reads smoke_alarm:full unreadable upkeep use watch',
    'connect': 'catalog charts scenarios:first',
    'e2e': 'commands everyday_incidents hub_alerts readers',
    'enrol': 'command_line enrolment:first',
    'lake': 'questions rights',
    'streams': 'ask ask:first chain_ends counters meaning sql try',
}
NAMES = [f'{folder}.{name}' for folder, names in SUITES.items() for name in names.split()]


@pytest.fixture
def tree():
    """A copy of the release for one suite, which rewrites its file."""
    with tempfile.TemporaryDirectory(prefix='edgelog-release-') as name:
        if not released_tree.unpack(Path(name)):
            harness.skip(f'needs {RELEASE} in git')
        Path(name).chmod(0o755)  # Some tests run programs as other users.
        yield Path(name).resolve()


def file_of(suite):
    return f'tests/{suite.partition(":")[0].replace(".", "/")}_test.py'


def outcome(case):
    parts = {part.tag for part in case}
    return (
        differences.FAILED if parts & {'failure', 'error'} else differences.SKIPPED if 'skipped' in parts else differences.PASSED
    )


def run_released(tree, suite, source, only):
    (tree / file_of(suite)).write_text(source)
    report = tree / 'report.xml'
    report.unlink(missing_ok=True)
    print(f'{RELEASE}: {suite}' + (f'; {only} must now fail, since one row is left out' if only else ''), flush=True)
    environment = released_tree.environment(tree)
    options = [f'--suite={suite}', f'--bin={harness.options.bin}', f'--junit-xml={report}', '-k', only]
    done = subprocess.run(
        [sys.executable, '-m', 'pytest', '-q', file_of(suite), *options], cwd=tree, env=environment, check=False
    )
    assert done.returncode in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED), 'the tests did not run to their end'
    return [(case.get('name'), outcome(case)) for case in ElementTree.parse(report).iter('testcase')]


@pytest.mark.needs('last_release')
@pytest.mark.parametrize('suite', NAMES)
def test_only_the_listed_results_differ(suite, tree):
    assert set(DIFFERENCES) <= set(NAMES)
    source, rows = (tree / file_of(suite)).read_text(), DIFFERENCES.get(suite, [])
    found = differences.faults(source, rows, functools.partial(run_released, tree, suite))
    assert found == [], 'mend the break, or correct tests/released/differences.toml'
