"""./run itself: its help, its refusals, what it says where it may not install packages, and that it ends when told."""
import fcntl
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
import pytest

pytestmark = pytest.mark.network

ROOT = Path(__file__).resolve().parents[2]
COMMANDS = ('demo', 'up', 'build', 'package', 'test', 'check', 'sim', 'e2e', 'bench', 'lint', 'fmt')


def run(*args, script=ROOT / 'run', **environment):
    return subprocess.run([script, *args], capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          env={**os.environ, **environment})


class Arguments(unittest.TestCase):
    def test_the_help_of_up_names_every_flag(self):
        flags = re.findall(r"add_argument\('(--[\w-]+)'", (ROOT / 'deploy/up.py').read_text())
        printed = run('up', '--help').stdout
        self.assertIn('--pipeline', flags)
        self.assertEqual([flag for flag in flags if flag not in printed], [])

    def test_help_names_every_command_with_examples(self):
        general = run('--help')
        self.assertEqual(general.returncode, 0)
        for command in COMMANDS:
            self.assertIn(f'./run {command}', general.stdout)
            for asked in ((command, '--help'), ('help', command), (command, '-h')):
                own = run(*asked)
                self.assertEqual((own.returncode, own.stderr), (0, ''))
                self.assertRegex(own.stdout, rf'(?m)^ +\./run {command}')

    def test_wrong_arguments_are_refused_before_anything_is_built(self):
        for wrong, said in ((['dmeo'], 'unknown command "dmeo"'), ([], ''), (['help', 'dmeo'], 'unknown command "dmeo"'),
                            (['build', 'fast'], 'unknown preset "fast"'), (['test', '--ful'], 'unknown arguments: --ful'),
                            (['sim', 'fog'], 'unknown simulator "fog"'), (['lint', '--fix'], 'unknown arguments: --fix'),
                            (['test', '--shards', 'no-such'], 'unknown arguments: no-such'),
                            (['package', '--arch', 'z80'], 'unknown arguments: --arch z80'),
                            (['up', '--secure', '--brokers', 'log:9092'], 'expected one of them'),
                            (['fmt', 'run'], 'unknown arguments: run'), (['e2e', 'mouse'], 'mouse: expected one of house'),
                            (['bench', 'cloud'], "'cloud'"), (['bench', '--only', 'fog'], "'fog'"),
                            (['up', '--base-port', '70000'], '"70000": expected 1 to 64000'),
                            (['up', '--base-prt', '1'], 'unrecognized arguments: --base-prt'),
                            (['up', '--brokers', 'here'], '"here": expected HOST:PORT'),
                            (['up', '--nodes', '2'], '--nodes: invalid choice'),
                            (['up', '--nodes', '3', '--brokers', 'log:9092'], 'expected one of them'),
                            (['up', '--topics', 'a/b'], '"a/b": expected NAME'), (['up', '--agents', 'gateway'], '"gateway"'),
                            (['demo', '--data', '/nowhere'], 'no *.tsv.gz in /nowhere'), (['demo', 'now'], 'now')):
            with self.subTest(wrong):
                refused = run(*wrong)
                self.assertEqual((refused.returncode, refused.stdout), (2, ''))
                self.assertIn(said, refused.stderr)
                self.assertIn('./run', refused.stderr)  # how it is right
                self.assertNotIn('== ', refused.stderr)  # no stage began


class Faked(unittest.TestCase):
    """A copy of ./run alone, with fakes of what it calls first in the PATH."""

    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix='edgelog-run-test.'))
        self.addCleanup(shutil.rmtree, self.folder)
        self.script = Path(shutil.copy(ROOT / 'run', self.folder))
        shutil.copytree(ROOT / 'tools/run', self.folder / 'tools/run')
        (self.folder / 'tests').mkdir()
        for name in ('.python-version', 'tests/requirements.txt'):
            shutil.copy(ROOT / name, self.folder / name)
        listed = ' '.join(re.findall(r'^packages_\w+="([^"]*)"', self.script.read_text(), re.M)).split()
        self.fake('dpkg-query', ''.join(f'echo "installed {name}"\n' for name in (*listed, 'libboost-dev', 'libboost1.81-dev')))
        self.fake('cmake', 'touch "build/$2/build.ninja"')

    def fake(self, name, body):
        path = self.folder / 'bin' / name
        path.parent.mkdir(exist_ok=True)
        version = '[ "$1" != --version ] || exec echo cmake version 4.4.0\n' if name == 'cmake' else ''
        path.write_text(f'#!/bin/sh\n{version}{body}\n')
        path.chmod(0o755)

    def environment(self):
        return {'PATH': f'{self.folder / "bin"}:{os.environ["PATH"]}'}

    def test_without_root_it_prints_the_apt_line_and_exits_3(self):
        self.fake('dpkg-query', 'echo "installed g++"')
        for name, body in {'id': 'echo 1000', 'sudo': 'exit 1', 'apt-get': 'exit 99'}.items():
            self.fake(name, body)
        for command in COMMANDS:
            refused = run(command, script=self.script, **self.environment())
            self.assertEqual((refused.returncode, refused.stdout), (3, ''), refused.stderr)
            self.assertRegex(refused.stderr,
                             r'apt-get install --no-install-recommends --no-remove (?!.*g\+\+).*\bninja-build\b.*libboost')

    def without_a_toolchain(self):
        """The environment of a machine with GCC 12, and without micromamba unless it is faked."""
        self.fake('g++', 'echo 12')
        return {'PATH': f'{self.folder}/bin:/usr/bin:/bin', 'XDG_CACHE_HOME': str(self.folder / 'cache')}

    def test_an_old_compiler_is_refused_before_any_package_is_installed(self):
        self.fake('dpkg-query', 'true')
        self.fake('apt-get', 'echo "$*" >> "$0.calls"')
        refused = run('demo', script=self.script, **self.without_a_toolchain())
        self.assertEqual((refused.returncode, (self.folder / 'bin/apt-get.calls').exists()), (3, False))
        self.assertRegex(refused.stderr, '(?s)needs GCC 16 on the PATH.*micromamba')

    def test_a_missing_compiler_is_fetched_once_and_used(self):
        self.fake('micromamba', 'echo "$*" >> "$0.calls"; while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2/bin"\n'
                                'ln -s /bin/echo "$2/bin/$(uname -m)-conda-linux-gnu-g++"')
        self.fake('ninja', 'g++ unit.cc >> "$0.calls"')
        for _ in range(2):
            built = run('build', script=self.script, **self.without_a_toolchain())
            self.assertEqual(built.returncode, 0, built.stderr)
        self.assertEqual((len(self.calls('micromamba')), self.calls('ninja')), (1, ['--sysroot=/ unit.cc'] * 2))

    def test_nothing_is_installed_or_configured_twice(self):
        self.fake('apt-get', 'exit 99')
        self.fake('ninja', 'exit 0')
        for configured in (True, False):
            built = run('build', script=self.script, **self.environment())
            self.assertEqual((built.returncode, built.stdout), (0, ''), built.stderr)
            self.assertEqual('configuring' in built.stderr, configured)
            self.assertRegex(built.stderr, r'== building release: done in \d+\.\d s\n$')

    def test_a_build_shows_progress_in_a_pipe(self):
        self.fake('ninja', 'echo "[1/9] Building CXX object units/common_base.cc.o"')
        self.assertIn('[1/9]', run('build', script=self.script, **self.environment()).stderr)

    def test_a_build_waits_for_another_in_the_same_folder(self):
        self.fake('ninja', 'echo built >> "$0.calls"')
        (self.folder / 'build/release').mkdir(parents=True)
        other = os.open(self.folder / 'build/release', os.O_RDONLY)
        self.addCleanup(os.close, other)
        fcntl.flock(other, fcntl.LOCK_EX)
        with subprocess.Popen([self.script, 'build'], env={**os.environ, **self.environment()}, text=True,
                              stderr=subprocess.PIPE) as waiting:
            waited = any('waiting for another ./run' in line for line in waiting.stderr)
            built_meanwhile = (self.folder / 'bin/ninja.calls').exists()
            fcntl.flock(other, fcntl.LOCK_UN)
            waiting.communicate()
        self.assertEqual((waited, built_meanwhile, waiting.returncode), (True, False, 0))
        self.assertEqual(self.calls('ninja'), ['built'])

    def test_a_build_that_fails_fails(self):
        self.fake('ninja', 'echo "a.cc:1: error: expected bread"; exit 1')
        built = run('build', script=self.script, **self.environment())
        self.assertEqual(built.returncode, 1)
        self.assertIn('expected bread', built.stderr)

    def machine(self, files, cores=64):
        """Shows ./run these files in the place of /proc and /sys."""
        root = self.folder / 'machine'
        shutil.rmtree(root, ignore_errors=True)
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(f'{text}\n')
        self.fake('cat', f'case $1 in /proc/* | /sys/*) exec /bin/cat "{root}$1" ;; esac; exec /bin/cat "$@"')
        self.fake('nproc', f'echo {cores}')

    def build(self, **environment):
        return run('build', script=self.script, **{**self.environment(), 'EDGELOG_JOBS': '', **environment})

    def calls(self, name):
        """The lines that a fake has written to "$0.calls" since the last time."""
        path = self.folder / 'bin' / f'{name}.calls'
        lines = path.read_text().splitlines()
        path.unlink()
        return lines

    def test_jobs_fit_the_memory_and_the_limits_of_a_container(self):
        self.fake('ninja', 'echo "$4" >> "$0.calls"')
        roomy = {'proc/meminfo': 'MemAvailable: 536870912 kB', 'proc/self/cgroup': '4:memory:/a/b\n0::/a/b'}
        for files, jobs in (({}, 64), ({'proc/meminfo': 'MemAvailable: 8388608 kB'}, 5),
                            ({'proc/meminfo': 'MemAvailable: 500000 kB'}, 1),
                            ({'sys/fs/cgroup/memory.max': 3 << 30}, 2),
                            ({'sys/fs/cgroup/a/b/memory.max': 'max', 'sys/fs/cgroup/a/memory.max': 6 << 30}, 4),
                            ({'sys/fs/cgroup/memory/a/b/memory.limit_in_bytes': 5 << 30}, 3),
                            ({'sys/fs/cgroup/memory/memory.limit_in_bytes': 9223372036854771712}, 64),
                            ({'sys/fs/cgroup/cpu.max': '150000 100000'}, 2), ({'sys/fs/cgroup/cpu.max': 'max 100000'}, 64)):
            with self.subTest(files):
                self.machine({**roomy, **files})
                self.assertEqual(self.build().returncode, 0)
                self.assertEqual(self.calls('ninja'), [str(jobs)])
        self.machine({})
        self.build()
        self.build(EDGELOG_JOBS='100')
        self.assertEqual(self.calls('ninja'), ['64', '100'])
        refused = self.build(EDGELOG_JOBS='all')
        self.assertEqual(refused.returncode, 2)
        self.assertIn('EDGELOG_JOBS is "all"', refused.stderr)

    def test_a_build_that_runs_out_of_memory_continues_with_fewer_jobs(self):
        self.machine({'proc/vmstat': 'oom_kill 0'}, cores=4)
        for fitting, tried, code, said in ((2, ['4', '2'], 0, 'continuing with EDGELOG_JOBS=2'),
                                           (0, ['4', '2', '1'], 1, 'add memory or swap')):
            self.fake('ninja', f'echo "$4" >> "$0.calls"; [ "$4" -gt {fitting} ] || exit 0\n'
                               'echo "oom_kill $$" > machine/proc/vmstat; exit 1')
            built = self.build()
            self.assertEqual((built.returncode, self.calls('ninja')), (code, tried))
            self.assertIn(said, built.stderr)

    def test_a_failed_build_names_a_full_disk(self):
        self.machine({})
        self.fake('ninja', 'exit 1')
        for free_mib in (3, 9000):
            self.fake('df', f'echo heading; echo /dev/disk 9999 999 {free_mib} 99% /')
            self.assertEqual('MiB are free in' in self.build().stderr, free_mib == 3)

    def test_a_build_folder_that_cannot_be_written_is_named(self):
        (self.folder / 'build').touch()  # permissions would not stop root
        built = self.build()
        self.assertEqual(built.returncode, 1)
        self.assertRegex(built.stderr, 'cannot write .*/build/release')

    def test_ccache_works_without_a_home(self):
        self.fake('ninja', 'echo "$CCACHE_DIR" >> "$0.calls"')
        for folder, chosen in (('/dev/null/ccache', self.folder.resolve() / 'build' / 'ccache'), (self.folder / 'home', '')):
            self.fake('ccache', f'echo "{folder}"')
            self.build(CCACHE_DIR='')
            self.assertEqual(self.calls('ninja'), [str(chosen)])

    def test_a_copied_checkout_is_configured_afresh(self):
        self.fake('ninja', 'exit 0')
        self.fake('cmake', 'echo "$*" >> "$0.calls"; touch "build/$2/build.ninja"\n'
                           'echo "CMAKE_HOME_DIRECTORY:INTERNAL=$PWD" > "build/$2/CMakeCache.txt"')
        self.build(CI='')
        (self.folder / 'build/release/configured').unlink()
        self.build(CI='true')
        copy = self.folder / 'a copy'
        shutil.copytree(self.folder / 'build', copy / 'build')
        shutil.copytree(self.folder / 'tools', copy / 'tools')
        self.script = shutil.copy(self.script, copy)
        self.build(CI='true')
        self.assertEqual(['--fresh' in call for call in self.calls('cmake')], [True, False, True])

    def test_loopback_is_exempt_from_a_proxy(self):
        self.fake('ninja', 'echo "$no_proxy" >> "$0.calls"')
        for before in ('.example', '*'):
            self.build(http_proxy='http://127.0.0.1:1', no_proxy=before)
        self.assertEqual(self.calls('ninja'), ['.example,127.0.0.1,localhost,::1', '*'])

    def test_a_stage_without_tests_is_a_failure(self):
        self.fake('ninja', 'exit 0')
        self.fake('ctest', 'for word in "$@"; do [ "$word" != --no-tests=error ] || exit 8; done')
        self.fake('id', 'echo 0')  # --full needs packages that may be missing here
        self.fake('apt-get', 'exit 0')
        for flags in ([], ['--full']):
            tested = run('test', *flags, script=self.script, **self.environment())
            self.assertEqual(tested.returncode, 1)
            self.assertRegex(tested.stdout, r'^0 passed, [1-9]\d* failed, 0 skipped\n$')

    def test_it_ends_when_told_with_all_that_it_started(self):
        self.fake('ninja', 'sleep 1000 & echo $$ $! > "$0.new"; mv "$0.new" "$0.pids"; wait')
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            script = subprocess.Popen([self.script, 'build'], stderr=subprocess.DEVNULL, stdin=subprocess.DEVNULL,
                                      env={**os.environ, **self.environment()},
                                      preexec_fn=lambda: [signal.signal(s, signal.SIG_DFL) for s in (1, 2, 15)])
            pids = self.folder / 'bin' / 'ninja.pids'
            while not pids.exists():
                self.assertIsNone(script.poll())
            script.send_signal(number)
            self.assertEqual(script.wait(30), 128 + number)
            until = time.monotonic() + 10
            while any(Path(f'/proc/{pid}').exists() for pid in pids.read_text().split()):
                self.assertLess(time.monotonic(), until)
            pids.unlink()

    def test_ci_installs_the_packages_of_check_during_the_tests_and_counts_both_commands(self):
        (self.folder / '.ci').mkdir()
        ci = shutil.copy(ROOT / '.ci/run', self.folder / '.ci')
        os.mkfifo(self.folder / 'testing')
        self.script.write_text('''#!/bin/sh
case "$*" in
  "packages check") timeout 120 cat testing && touch installed; exit 3 ;;
  test) timeout 120 tee testing </dev/null && echo "1 passed, 0 failed, 2 skipped" ;;
  check) [ -e installed ] && echo "10 passed, 0 failed, 0 skipped" ;;
esac
''')
        done = run(script=ci)
        self.assertEqual((done.returncode, done.stdout), (0, '11 passed, 0 failed, 2 skipped\n'), done.stderr)
