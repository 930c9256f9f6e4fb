"""What ./run test, check and --full run and count. ctest is real; the builds are fakes, and each test is a line of shell."""

import json
import subprocess

from procs import write_text

from tests.deploy.used_machine_test import Checkout
from tests.support import harness

SHORT_SUITES = {'path': 'first', 'a': 'check', 'b': 'check', 'c': 'check'}
SHORT_TESTS = {'unit': 'unit', 'slow': 'unit;slow', 'sim': 'sim', 'seeds': 'seeds', 'compat.x': 'compat', 'tidy': 'lint'}
QUICK_TESTS = {'quick': SHORT_TESTS, 'quick/suites': SHORT_SUITES}
TESTS = {
    'release': {**SHORT_TESTS, 'year': 'full'},
    'release/suites': {
        **SHORT_SUITES,
        'x:full': 'full;shard-one;gate',
        'y:full': 'full;shard-two',
        'z:full': 'full;shard-other',
        'e2e.upgrade:full': 'full;shard-other;gate',
    },
    'dev': {'unit': 'unit', 'decoder': 'unit;decoders'},
    'dev/suites': SHORT_SUITES,
    'tsan': {'unit': 'unit'},
    'tsan/suites': SHORT_SUITES,
    'fuzz': {'fuzz.mqtt': 'fuzz'},
}


class Scheduler(Checkout):
    def setUp(self):
        super().setUp()
        for name, body in {
            'cmake': 'touch "build/$2/build.ninja"',
            'ninja': 'echo "$2 ${*:5}" >>builds',
            'id': 'echo 0',
            'apt-get': 'exit 0',
            'apt-cache': 'exit 1',
        }.items():
            self.fake(name, body)
        (self.tree / 'tests').unlink()
        for name, text in {
            'shards.txt': 'one x\ntwo y\nother .\n',
            'conftest.py': 'import os\nos._exit(0)\n',
            'alone.sh': '#!/bin/sh\n',
            'deploy/used_machine.sh': '#!/bin/sh\n',
            'tsan.supp': '',
            'skips.toml': '',
            'requirements.txt': (harness.ROOT / 'tests/requirements.txt').read_text(),
            'fuzz/CMakeLists.txt': 'edgelog_fuzzer(mqtt)\n',
            'sim/mutants/a.patch': '',
            'sim/mutants/run.py': 'print("mutants", file=open("ran", "a"))',
        }.items():
            write_text(self.tree / 'tests' / name, text).chmod(0o755)
        simulator = '#!/bin/sh\necho "$*" >>simulated; echo "$1 begins at 7"; [ ! -e "$1.fails" ]\n'
        write_text(self.tree / 'build/release/bin/edgelog-sim', simulator).chmod(0o755)

    def outcome(self, *words, scripts=None):
        """The exit code, the last line and the tests that ran. `scripts` says what some tests do."""
        ran = write_text(self.tree / 'ran', '')
        for folder, tests in (TESTS | QUICK_TESTS).items():
            lines = []
            for name, labels in tests.items():
                script = f'echo {folder}/{name} >>ran; ' + (scripts or {}).get(f'{folder}/{name}', '')
                lines.append(
                    f'add_test({name} /bin/sh -c [=[{script}]=])\nset_tests_properties({name} PROPERTIES LABELS '
                    f'"{labels}" WORKING_DIRECTORY "{self.tree}" SKIP_RETURN_CODE 77 TIMEOUT 120 ENVIRONMENT A=b)\n'
                )
            write_text(self.tree / 'build' / folder / 'CTestTestfile.cmake', ''.join(lines))
        done = self.run_script(*words, CI='true', EDGELOG_JOBS='2', EDGELOG_LINT='', ASAN_OPTIONS='')
        self.said = done.stderr
        return done.returncode, done.stdout.strip(), sorted(ran.read_text().split())

    def test_test_and_check_share_the_short_tests_and_count_failures_in_the_background(self):
        self.assertEqual(
            self.outcome('test'), (0, '3 passed, 0 failed, 0 skipped', ['quick/sim', 'quick/suites/path', 'quick/unit'])
        )
        rest = [f'quick/{name}' for name in ('compat.x', 'seeds', 'slow', 'suites/a', 'suites/b', 'suites/c', 'tidy')]
        self.assertEqual(
            self.outcome('check', scripts={'quick/tidy': 'exit 1'}),
            (1, '7 passed, 1 failed, 0 skipped', ['dev/decoder', *rest]),
        )

    def test_full_runs_every_test_and_builds_each_preset_once(self):
        every = [f'{folder}/{name}' for folder, tests in TESTS.items() for name in tests]
        expected = sorted([*every, 'mutants', 'dev/decoder', 'release/tidy'])  # ./run check has run the last two as well.
        self.assertEqual(self.outcome('test', '--full'), (0, f'{len(expected) + 1} passed, 0 failed, 0 skipped', expected))
        self.assertEqual((self.tree / 'builds').read_text().count('build/tsan programs'), 1)

    def test_the_named_shards_run_at_the_same_time_in_one_pool(self):
        meet = 'until [ $(wc -l <ran) = 3 ]; do sleep 0.1; done; [ "$A $EDGELOG_FUZZ_SECONDS $EDGELOG_LINT" = "b 600 all" ]'
        names = ['fuzz/fuzz.mqtt', 'release/suites/x:full', 'release/suites/y:full']
        self.assertEqual(
            self.outcome('test', '--full', 'one', 'two', 'fuzz-1', scripts=dict.fromkeys(names, meet)),
            (0, '3 passed, 0 failed, 0 skipped', names),
        )
        pool = json.loads(subprocess.check_output(['ctest', '--test-dir', self.tree / 'build/pool', '--show-only=json-v1']))
        self.assertIn({'name': 'TIMEOUT', 'value': 120}, pool['tests'][0]['properties'])

    def test_a_report_of_a_sanitizer_an_unlisted_skip_and_an_empty_shard_each_fail(self):
        write_text(self.tree / 'tests/shards.txt', 'empty e\n')
        scripts = {'dev/unit': 'echo overflow >"${ASAN_OPTIONS##*=}.1"', 'release/year': 'exit 77'}
        self.assertEqual(
            self.outcome('test', '--full', 'dev-unit', 'unit', 'empty', scripts=scripts)[:2], (1, '2 passed, 3 failed, 0 skipped')
        )
        for said in ('overflow', 'does not list the reason', 'shard-empty'):
            self.assertIn(said, self.said)

    def test_the_image_and_the_tests_for_arm_are_built_before_their_suites_take_the_network(self):
        write_text(self.tree / 'tests/shards.txt', 'containers c\nportable-unit p\n')
        self.fake('docker', 'echo "docker $1" >>prepared')
        (self.tree / 'debian').unlink()
        write_text(self.tree / 'debian/chroot.sh', '#!/bin/sh\necho "$*" >>prepared\n').chmod(0o755)
        self.outcome('test', '--full', 'containers', 'portable-unit')
        self.assertEqual(
            (self.tree / 'prepared').read_text().splitlines(),
            ['docker info', 'docker build', '13 portable ./run package --portable --arch armhf --build-tests'],
        )

    def test_a_failed_build_counts_once_and_stops_only_its_own_shards(self):
        self.fake('ninja', '[ "$2" != build/tsan ]')
        self.assertEqual(
            self.outcome('test', '--full', 'tsan-1', 'tsan-2', 'unit'), (1, '1 passed, 1 failed, 0 skipped', ['release/year'])
        )

    def gate(self, *words, sources='a', scripts=None):
        self.fake('git', f'case $1 in rev-parse) echo run ;; write-tree) printf {sources} ;; esac')
        code, _, ran = self.outcome('test', '--gate', *words, scripts=scripts)
        return code, ran

    def test_the_parts_of_the_gate_share_its_tests_and_the_last_command_needs_them_all(self):
        ran = []
        for part in ('short', 'seeds', 'sanitized', 'long', 'upgrade'):
            self.assertEqual(self.gate(), (1, []))
            code, tests = self.gate(part)
            self.assertEqual(code, 0, self.said)
            ran += tests
        self.assertEqual(self.gate(), (0, []))
        chosen = ('release', 'release/suites', 'dev', 'dev/suites')
        every = [f'{folder}/{name}' for folder in chosen for name in TESTS[folder] if name not in ('y:full', 'z:full')]
        self.assertEqual(sorted(ran), sorted(every))

    def test_the_gate_repeats_what_failed_or_skipped_and_asks_what_a_change_affects(self):
        self.assertEqual(
            self.gate('short', scripts={'release/seeds': 'exit 1', 'release/suites/a': 'echo SKIPPED: no hub'})[0], 1
        )
        self.assertEqual(self.gate('short'), (1, ['release/seeds', 'release/suites/a']))
        self.assertIn('seeds failed and then passed', self.said)
        self.assertEqual(self.gate('short', sources='b'), (2, []))
        self.assertEqual(self.gate('short', 'misspelt', sources='b'), (2, []))
        self.assertEqual(self.gate('short', '^(path|seeds)', sources='b'), (0, ['release/seeds', 'release/suites/path']))

    def test_the_gate_draws_new_seeds_for_each_simulator_and_a_luckier_draw_mends_nothing(self):
        write_text(self.tree / 'refill.fails', '')
        self.assertEqual(self.gate('seeds')[0], 1)
        self.assertIn('operator begins at 7', self.said)
        (self.tree / 'refill.fails').unlink()
        self.assertEqual(self.gate('seeds')[0], 1)
        self.assertIn('sim.refill.new failed and then passed', self.said)
        calls = (self.tree / 'simulated').read_text().splitlines()
        self.assertEqual((len(set(calls)), calls[10:]), (10, ['refill --new-seeds --jobs 2']))

    def test_one_flag_draws_new_seeds_and_ci_draws_none(self):
        for command in ('test', 'check', 'sim'):
            self.outcome(command)
        self.assertFalse((self.tree / 'simulated').exists())
        write_text(self.tree / 'edge.fails', '')
        self.assertEqual(self.outcome('sim', '--new-seeds')[:2], (1, '9 passed, 1 failed, 0 skipped'))

    def test_the_gate_does_not_forget_the_report_of_a_sanitizer(self):
        for _ in range(2):
            self.assertEqual(self.gate('sanitized', scripts={'dev/unit': 'echo overflow >"${ASAN_OPTIONS##*=}.1"'})[0], 1)

    def test_a_warning_of_an_earlier_build_fails_ci_without_new_flags(self):
        self.fake('cmake', 'touch "build/$2/build.ninja"; echo >>configured')
        self.fake(
            'ninja',
            '[ ! -e "$2/a.o" ] || exit 0; touch "$2/a.o"\n'
            'echo "[1/1] Building CXX object a.o"; echo "a.cc:1:1: warning: unused [-Wunused]"',
        )
        self.assertEqual([self.run_script('build', CI=ci).returncode for ci in ('', 'true', 'true', '')], [0, 1, 1, 0])
        self.assertEqual((self.tree / 'configured').read_text(), '\n')


def test_a_suite_without_a_seat_waits_until_the_processor_has_spare_time(tmp_path, monkeypatch):
    from tools.run import admit

    monkeypatch.setattr(admit, 'SAMPLE_SECONDS', 0)
    admit.await_room(tmp_path, 1, iter([(0, 0)]).__next__)
    samples = iter([(0, 0), (10, 100), (10, 100), (90, 200), 'unread'])
    admit.await_room(tmp_path, 1, samples.__next__)
    assert list(samples) == ['unread']


class Progress(harness.TestCase):
    def test_the_time_left_goes_by_the_size_of_the_sources_that_are_still_due(self):
        from tools.run import progress

        rules = 'rule cc\n  command = touch $out\n  description = Building CXX object $out\n'
        for name, size in {'built': 10, 'small': 0, 'large': 5 * progress.HEADER_BYTES}.items():
            write_text(self.folder / f'units/{name}.cc', f'#include "{write_text(self.folder / name, " " * size)}"\n')
            rules += f'build units/{name}.cc.o: cc units/{name}.cc\n'
        write_text(self.folder / 'build.ninja', rules)
        ninja = ['ninja', '-C', str(self.folder)]
        subprocess.run([*ninja, 'units/built.cc.o'], check=True, capture_output=True)
        small, large = sorted(progress.planned_work(self.folder, ninja).values())
        self.assertEqual(progress.time_left(small, large, 60), ', about 6 min left')
        self.assertEqual(progress.time_left(large, small, 60), ', about 10 s left')

    def test_the_pace_forgets_a_time_in_which_the_machine_was_busy(self):
        from tools.run import progress

        self.assertEqual(progress.recent_pace([(0, 0), (100, 1), (130, 31), (160, 61)]), (60, 60))

    def test_a_header_weighs_once_however_it_is_reached(self):
        from tools.run import progress

        deep = write_text(self.folder / 'deep.h', ' ' * 100_000)
        between = [write_text(self.folder / name, f'#include "{deep}"\n') for name in ('a.cc', 'b.cc')]
        write_text(self.folder / 'units/u.cc', ''.join(f'#include "{file}"\n' for file in between))
        self.assertEqual(
            progress.work_of('Building CXX object units/u.cc.o', self.folder),
            progress.HEADER_BYTES + 50_000 + 2 * between[0].stat().st_size,
        )
