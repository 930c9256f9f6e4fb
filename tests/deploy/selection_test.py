"""Which tests run: ./run test takes any one test, and neither an empty selection nor the environment makes a run pass."""

import json
import os
import subprocess
import sys

from procs import write_text

from tests.deploy.failures_test import tool
from tests.deploy.used_machine_test import Checkout
from tests.support import harness

GOOGLETEST = """#!/bin/sh
case "$*" in
  *None*) ;;
  *--gtest_list_tests) printf 'Log.\\n  Opens\\n' ;;
  *) echo "${0##*/} $* $GTEST_FILTER$PYTHONOPTIMIZE$EDGELOG_KAFKA_CONFIG" ;;
esac
"""


def pytest(*words, **environment):
    return subprocess.run(
        [sys.executable, '-m', 'pytest', '-q', *words],
        cwd=harness.ROOT,
        capture_output=True,
        text=True,
        env={**os.environ, **environment},
        check=False,
    )


class OneTest(Checkout):
    def test_each_folder_of_googletest_runs_by_its_path_whatever_the_environment_says(self):
        self.fake('cmake', 'touch "build/$2/build.ninja"')
        for path, program in (
            ('unit/common/record/', 'test_common_record'),
            ('sim/scenarios', 'test_sim_scenarios'),
            ('sim/cluster/scenarios', 'test_cluster_scenarios'),
            ('sim/runner_tests', 'test_sim_runner'),
            ('sim/power_cuts', 'test_power_cuts'),
            ('property', 'test_property'),
        ):
            write_text(self.tree / 'build/quick/tests' / program, GOOGLETEST).chmod(0o755)
            done = self.run_script(
                'test',
                f'tests/{path}',
                '--gtest_filter=Log.*',
                CI='',
                GTEST_FILTER='a',
                PYTHONOPTIMIZE='1',
                EDGELOG_KAFKA_CONFIG='a',
            )
            self.assertEqual(done.stdout.split(), [program, '--gtest_filter=Log.*'], done.stderr)
        self.assertEqual(self.run_script('test', 'tests/property', '--gtest_filter=None', CI='').returncode, 1)

    def test_a_helper_is_refused(self):
        done = self.run_script('test', 'tests/support/agent.py')
        self.assertEqual(done.returncode, 2)
        self.assertIn('is a helper', done.stderr)


class Suites(harness.TestCase):
    """What ctest is told about a few real files."""

    def setUp(self):
        super().setUp()
        files = 'broker/tiered', 'console/api', 'lake/filter', 'debian/walk', 'deploy/containers'
        done = pytest(*(f'tests/{name}_test.py' for name in files), f'--write-suites={self.folder}')
        self.assertEqual(done.returncode, 0, done.stdout)

    def listed(self, *flags):
        tests = json.loads(subprocess.check_output(['ctest', '--test-dir', self.folder, '--show-only=json-v1', *flags]))['tests']
        return {
            test['name']: (' '.join(test['command']), {each['name']: each['value'] for each in test['properties']})
            for test in tests
        }

    def test_a_suite_has_a_network_of_its_own_or_takes_turns_on_that_of_the_machine(self):
        for name, (command, properties) in self.listed().items():
            shares = name in ('debian.walk:full', 'deploy.containers:full')
            self.assertEqual(('alone.sh' not in command, 'RESOURCE_LOCK' in properties), (shares, shares), name)

    def test_marks_and_options_name_the_downloads(self):
        suites = self.listed()
        for name, wanted in (
            ('broker.tiered:short', 'garage'),
            ('broker.tiered:long', 'apache_kafka garage'),
            ('console.api', ''),
            ('console.api:apache_kafka', 'apache_kafka'),
            ('lake.filter:spark', 'lake_readers spark_jars'),
        ):
            self.assertEqual(suites[name][0].partition('tests.support.downloads ')[2].partition(' -- ')[0], wanted, name)

    def test_only_the_long_suites_are_in_a_shard_and_each_in_one(self):
        for name, (_, properties) in self.listed().items():
            labels = properties['LABELS']
            self.assertEqual(sum(label.startswith('shard-') for label in labels), labels.count('full'), name)


class Selections(harness.TestCase):
    def test_pytest_fails_if_a_name_matches_nothing_or_assertions_are_off(self):
        for words, environment, said in (
            (['-k', 'screen or misspelt'], {}, '-k misspelt'),
            (['-m', 'full'], {}, '0 passed, 1 failed'),
            ([], {'PYTHONOPTIMIZE': '1'}, 'removes the assertions'),
        ):
            done = pytest('tests/deploy/failures_test.py', *words, **environment)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(said, done.stdout + done.stderr)

    def test_a_program_of_googletest_that_ran_nothing_has_failed(self):
        report = write_text(
            self.folder / 'report.xml',
            '<testsuite><testcase name="empty" status="run"><system-out>'
            '[  PASSED  ] 0 tests.</system-out></testcase></testsuite>',
        )
        self.assertEqual(tool('count_tests.py', report).stdout.splitlines()[0], '0 1 0')

    def test_finding_the_suites_downloads_nothing(self):
        done = pytest(
            'tests/agent/bacnet_poller_test.py',
            f'--write-suites={self.folder}',
            EDGELOG_CACHE=str(self.folder / 'cache'),
            PIP_NO_INDEX='1',
        )
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertFalse((self.folder / 'cache').exists())
        self.assertIn('[=[bacnet_stacks]=] [=[--]=]', (self.folder / 'CTestTestfile.cmake').read_text())

    def test_a_failure_names_its_case(self):
        with self.assertRaises(AssertionError) as caught, self.subTest('the second', n=2):
            self.fail()
        self.assertEqual(caught.exception.__notes__, ["in the case the second {'n': 2}"])
