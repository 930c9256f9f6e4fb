#!/usr/bin/env python3
"""./run on a machine that has a past: other libraries, conflicting packages, a dead apt source and busy ports."""
import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness

# isort: split
import base_port
from procs import Trouble

TEST_LIBRARIES = ('GTest', 'benchmark', 'rapidcheck')
PACKAGES = ' '.join(re.findall(r'^packages_\w+="([^"]*)"', (harness.ROOT / 'run').read_text(), re.M)).split()

# Included after project(): CMake then finds nothing that HIDDEN lists.
HIDING = '''
macro(find_package name)
  if(NOT "${name}" IN_LIST HIDDEN)
    _find_package(${ARGV})
  endif()
endmacro()
function(find_library result name)
  if(NOT "${name}" IN_LIST HIDDEN)
    _find_library(${ARGV})
    set(${result} ${${result}} PARENT_SCOPE)
  endif()
endfunction()
'''


class Checkout(harness.TestCase):
    """A checkout of its own, with fakes first in the PATH."""

    def setUp(self):
        super().setUp()
        self.tree = self.folder / 'tree'
        self.tree.mkdir()
        for entry in harness.ROOT.iterdir():
            if entry.name not in ('build', '.git', 'run'):
                (self.tree / entry.name).symlink_to(entry)
        shutil.copy(harness.ROOT / 'run', self.tree)
        (self.folder / 'bin').mkdir()
        self.fake('ninja', f'case "$1 $2" in "-C build/"*) exit 0 ;; esac; exec {shutil.which("ninja")} "$@"')
        self.installed(*PACKAGES, 'libboost-dev', 'libboost1.81-dev')

    def fake(self, name, body):
        path = self.folder / 'bin' / name
        path.write_text(f'#!/bin/bash\n{body}\n')
        path.chmod(0o755)

    def installed(self, *names):
        self.fake('dpkg-query', ''.join(f'echo "installed {name}"\n' for name in names))

    def run_script(self, *words, **environment):
        return subprocess.run([self.tree / 'run', *words], capture_output=True, text=True, check=False,
                              env={**os.environ, 'PATH': f'{self.folder}/bin:{os.environ["PATH"]}', **environment})


class Libraries(Checkout):
    def setUp(self):
        super().setUp()
        if (harness.ROOT / 'build/debian').exists():
            (self.tree / 'build').mkdir()
            (self.tree / 'build/debian').symlink_to(harness.ROOT / 'build/debian')

    def configure(self, target, hidden=(), **environment):
        (self.folder / 'hiding.cmake').write_text(f'set(HIDDEN {" ".join(hidden)})\n{HIDING}')
        self.fake('cmake', f'exec {shutil.which("cmake")} "$@" -DCMAKE_PROJECT_INCLUDE={self.folder}/hiding.cmake')
        (self.tree / 'build/release/configured').unlink(missing_ok=True)
        return self.run_script('build', 'release', target, **environment)

    def plan(self):
        return (self.tree / 'build/release/build.ninja').read_text()

    def test_the_demo_is_built_the_same_whichever_test_libraries_are_visible(self):
        plans = set()
        for hidden in (TEST_LIBRARIES, ['rapidcheck'], ['GTest'], []):
            configured = self.configure('demo', hidden)
            self.assertEqual(configured.returncode, 0, configured.stderr)
            plans.add(frozenset(re.findall(r'^build (\S+): CXX_', self.plan(), re.M)))
        self.assertEqual(len(plans), 1)
        self.assertIn('bin/edgelog-agent', plans.pop())

    def test_the_tests_name_a_missing_library_instead_of_being_left_out(self):
        configured = self.configure('all', ['rapidcheck'])
        self.assertEqual(configured.returncode, 1)
        self.assertIn('librapidcheck-dev', configured.stderr)

    def test_another_paho_is_not_used(self):
        prefix = self.folder / 'opt'
        (prefix / 'lib').mkdir(parents=True)
        (prefix / 'lib/libpaho-mqttpp3.so').touch()
        configured = self.configure('demo', CMAKE_PREFIX_PATH=str(prefix), CMAKE_LIBRARY_PATH=f'{prefix}/lib',
                                    LD_LIBRARY_PATH=f'{prefix}/lib')
        self.assertEqual(configured.returncode, 0, configured.stderr)
        self.assertIn(f'{prefix}/lib/libpaho-mqttpp3.so', configured.stderr)
        self.assertNotIn(str(prefix), self.plan())
        self.assertIn('--disable-new-dtags,-rpath,/usr/lib/', self.plan())


class Packages(Checkout):
    """A fake apt, for which installing prometheus-cpp-dev or libcurl4-openssl-dev removes libcurl4-gnutls-dev."""

    def setUp(self):
        super().setUp()
        contents = self.folder / 'package'
        (contents / 'DEBIAN').mkdir(parents=True)
        (contents / 'DEBIAN').chmod(0o755)
        control = 'Package: p\nVersion: 1\nArchitecture: all\nMaintainer: m\nDescription: p\n'
        (contents / 'DEBIAN/control').write_text(control)
        (contents / 'usr/lib').mkdir(parents=True)
        (contents / 'usr/lib/libp.so').symlink_to('libp.so.1')
        self.fake('id', 'echo 0')
        self.fake('cmake', 'touch "build/$2/build.ninja"')
        self.fake('apt-cache', 'printf "p\\n  Depends: libcurl4-openssl-dev\\n  Depends: libp1\\n"')
        self.fake('apt-get', f'''echo "$*" >>{self.folder}/apt.calls
case "$*" in
  *update) echo "E: The repository has no Release file."; exit 100 ;;
  --simulate*prometheus-cpp-dev* | --simulate*libcurl4-openssl-dev*) printf "Reading\\nRemv libcurl4-gnutls-dev\\n" ;;
  *download*) dpkg-deb --build {contents} "${{@: -1}}_1_all.deb" ;;
esac''')
        gone = ('prometheus-cpp-dev', 'libcurl4-openssl-dev', 'mold')
        self.installed(*(name for name in PACKAGES if name not in gone), 'libboost-dev', 'libboost1.81-dev', 'libcurl4-gnutls-dev')
        self.built = self.run_script('build')
        self.assertEqual(self.built.returncode, 0, self.built.stderr)

    def test_a_conflicting_package_is_unpacked_and_nothing_is_removed(self):
        installs = re.findall(r'-y install (.*)', (self.folder / 'apt.calls').read_text())
        self.assertEqual(installs, ['--no-install-recommends --no-remove mold libp1'])
        self.assertEqual(os.readlink(self.tree / 'build/debian/usr/lib/libp.so'), '/usr/lib/libp.so.1')
        self.assertNotIn('unpacking', self.run_script('build').stderr)

    def test_a_dead_source_is_named_and_the_log_stays(self):
        self.assertIn('apt could not read every source (see build/apt.log)', self.built.stderr)
        self.assertIn('no Release file', (self.tree / 'build/apt.log').read_text())


class Ports(harness.TestCase):
    def occupy(self, port):
        listener = socket.create_server(('127.0.0.1', port))
        self.addCleanup(listener.close)

    def test_the_demo_moves_away_from_a_busy_port(self):
        first = base_port.choose(None, [0, 100])
        self.occupy(first + 100)
        self.assertGreater(base_port.choose(None, [0, 100]), first)
        with self.assertRaisesRegex(Trouble, str(first + 100)):
            base_port.choose(first, [0, 100])

    def test_a_busy_port_that_was_asked_for_is_named_before_the_build(self):
        port = base_port.choose(None, [0])
        self.occupy(port)
        for script in ('demo.py', 'up.py'):
            refused = subprocess.run([sys.executable, harness.ROOT / 'deploy' / script, '--base-port', str(port)],
                                     capture_output=True, text=True, check=False)
            self.assertEqual(refused.returncode, 1)
            self.assertIn(f'in use already: port {port}', refused.stderr)
            self.assertNotIn('building', refused.stderr)


if __name__ == '__main__':
    sys.exit(harness.main())
