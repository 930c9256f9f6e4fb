"""./run on a machine that has a past: other libraries, conflicting packages, a dead apt source and busy ports."""

import os
import re
import shutil
import socket
import subprocess
import sys
import sysconfig

import base_port
from procs import Trouble

from tests.support import harness

TEST_LIBRARIES = ('GTest', 'benchmark', 'rapidcheck')
PACKAGES = ' '.join(re.findall(r'^packages_\w+="([^"]*)"', (harness.ROOT / 'run').read_text(), re.M)).split()

# Included after project(): CMake then finds nothing that HIDDEN lists.
HIDING = """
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
"""


class Checkout(harness.TestCase):
    """A checkout of its own, with fakes first in the PATH."""

    def setUp(self):
        super().setUp()
        self.tree = self.folder / 'my tree'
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
        version = '[ "$1" != --version ] || exec echo cmake version 4.4.0\n' if name == 'cmake' else ''
        path.write_text(f'#!/bin/bash\n{version}{body}\n')
        path.chmod(0o755)

    def installed(self, *names):
        self.fake('dpkg-query', ''.join(f'echo "installed {name}"\n' for name in names))

    def run_script(self, *words, **environment):
        return subprocess.run(
            [self.tree / 'run', *words],
            capture_output=True,
            text=True,
            check=False,
            env={**os.environ, 'PATH': f'{self.folder}/bin:{os.environ["PATH"]}', **environment},
        )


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
        configured = self.configure(
            'demo', CMAKE_PREFIX_PATH=str(prefix), CMAKE_LIBRARY_PATH=f'{prefix}/lib', LD_LIBRARY_PATH=f'{prefix}/lib'
        )
        self.assertEqual(configured.returncode, 0, configured.stderr)
        self.assertIn(f'{prefix}/lib/libpaho-mqttpp3.so', configured.stderr)
        self.assertNotIn(str(prefix), self.plan())
        self.assertRegex(self.plan(), r'--disable-new-dtags,-rpath,\S+/lib/edgelog\b.*-rpath,/usr/lib/')

    def test_the_toolchains_of_conda_and_vcpkg_are_not_used(self):
        prefix = self.folder / 'environment'
        (prefix / 'bin').mkdir(parents=True)
        for compiler in ('c++', 'x86_64-conda-linux-gnu-c++'):
            (prefix / 'bin' / compiler).symlink_to('/bin/false')
        configured = self.configure(
            'demo',
            CONDA_PREFIX=str(prefix),
            PATH=f'{prefix}/bin:{self.folder}/bin:{os.environ["PATH"]}',
            CXX='x86_64-conda-linux-gnu-c++',
            CXXFLAGS=f'-isystem {prefix}/include',
            LDFLAGS=f'-L{prefix}/lib',
            CMAKE_TOOLCHAIN_FILE=f'{prefix}/vcpkg.cmake',
        )
        self.assertEqual(configured.returncode, 0, configured.stderr)
        self.assertNotIn(str(prefix), self.plan())


class Packages(Checkout):
    """A fake apt, for which installing librdkafka-dev or libcurl4-openssl-dev removes libcurl4-gnutls-dev, as on Debian 13."""

    def setUp(self):
        super().setUp()
        contents = self.folder / 'package'
        (contents / 'DEBIAN').mkdir(parents=True)
        (contents / 'DEBIAN').chmod(0o755)
        control = 'Package: p\nVersion: 1\nArchitecture: all\nMaintainer: m\nDescription: p\n'
        (contents / 'DEBIAN/control').write_text(control)
        self.libraries = f'usr/lib/{sysconfig.get_config_var("MULTIARCH")}'
        (contents / self.libraries / 'pkgconfig').mkdir(parents=True)
        (contents / self.libraries / 'librdkafka.so').symlink_to('librdkafka.so.1')
        (contents / self.libraries / 'pkgconfig/rdkafka.pc').write_text(
            f'prefix=/usr\nlibdir=/{self.libraries}\nincludedir=/usr/include\n\n'
            'Name: rdkafka\nDescription: p\nVersion: 1\nCflags: -I${includedir}\nLibs: -L${libdir} -lrdkafka\n'
        )
        (contents / 'usr/include').mkdir()
        self.fake('id', 'echo 0')
        self.fake('cmake', 'touch "build/$2/build.ninja"')
        self.fake('apt-cache', 'printf "p\\n  Depends: libcurl4-openssl-dev\\n  Depends: libp1\\n"')
        self.fake(
            'apt-get',
            f"""echo "$*" >>{self.folder}/apt.calls
case "$*" in
  *update) echo "E: The repository has no Release file."; exit 100 ;;
  --simulate*librdkafka-dev* | --simulate*libcurl4-openssl-dev*) printf "Reading\\nRemv libcurl4-gnutls-dev\\n" ;;
  *download*) dpkg-deb --build {contents} "${{@: -1}}_1_all.deb" ;;
esac""",
        )
        gone = ('librdkafka-dev', 'libcurl4-openssl-dev', 'mold')
        self.installed(
            *(name for name in PACKAGES if name not in gone), 'libboost-dev', 'libboost1.81-dev', 'libcurl4-gnutls-dev'
        )
        self.built = self.run_script('build')
        self.assertEqual(self.built.returncode, 0, self.built.stderr)

    def test_a_conflicting_package_is_unpacked_and_nothing_is_removed(self):
        installs = re.findall(r'-y install (.*)', (self.folder / 'apt.calls').read_text())
        self.assertEqual(installs, ['--no-install-recommends --no-remove mold libp1'])
        self.assertEqual(
            os.readlink(self.tree / 'build/debian' / self.libraries / 'librdkafka.so'), f'/{self.libraries}/librdkafka.so.1'
        )
        self.assertNotIn('unpacking', self.run_script('build').stderr)

    def test_an_unpacked_library_is_built_with_but_not_searched_at_run_time(self):
        if (harness.ROOT / 'build/debian').exists():  # This machine needs those packages too.
            subprocess.run(['cp', '-an', harness.ROOT / 'build/debian', self.tree / 'build'], check=False)
        (self.folder / 'bin/cmake').unlink()
        (self.tree / 'build/release/configured').unlink()
        configured = self.run_script('build')
        self.assertEqual(configured.returncode, 0, configured.stderr)
        plan = (self.tree / 'build/release/build.ninja').read_text()
        self.assertTrue(re.search(r'-isystem "[^"]*/build/debian/usr/[^"]*include"', plan), 'the headers are not used')
        self.assertTrue(re.search(r'/build/debian/usr/\S*/librdkafka\.so', plan), 'the library is not used')
        self.assertFalse(re.search(r'-rpath,\S*' + re.escape(self.folder.name), plan), 'programs search the checkout')

    def test_a_library_of_another_architecture_does_not_count(self):
        architectures = dict.fromkeys([*PACKAGES, 'libboost-dev', 'libboost1.81-dev'], 'all') | {'libzstd-dev': 'riscv64'}
        (self.folder / 'status').write_text(
            ''.join(
                f'Package: {name}\nStatus: install ok installed\nArchitecture: {architecture}\nVersion: 1\n'
                'Maintainer: m\nDescription: p\n\n'
                for name, architecture in architectures.items()
                if ':' not in name
            )
        )
        self.fake('dpkg-query', f'exec {shutil.which("dpkg-query")} --admindir {self.folder} "$@"')
        self.assertIn('== installing libzstd-dev\n', self.run_script('build').stderr)

    def test_another_mysql_keeps_its_settings(self):
        """mariadb-common registers its own file with the priority 500, and Oracle's MySQL with 200."""
        places = ' '.join(f'--{name} {self.folder}/{name}' for name in ('altdir', 'admindir', 'log'))
        self.fake('update-alternatives', f'exec {shutil.which("update-alternatives")} {places} "$@"')
        for name in ('altdir', 'admindir'):
            (self.folder / name).mkdir()
        for name in ('mysql.cnf', 'mariadb.cnf'):
            (self.folder / name).write_text(name)
        register = f'{self.folder}/bin/update-alternatives --install {self.folder}/my.cnf my.cnf {self.folder}'
        subprocess.run(f'{register}/mysql.cnf 200', shell=True, check=True)
        self.fake('apt-get', f'case "$*" in *"-y install"*libmariadb-dev*) {register}/mariadb.cnf 500 ;; esac')
        self.installed(*(name for name in PACKAGES if name != 'libmariadb-dev'), 'libboost-dev', 'libboost1.81-dev')
        installed = self.run_script('packages', 'base')
        self.assertEqual(installed.returncode, 0, installed.stderr)
        self.assertIn('mariadb.cnf', (self.folder / 'admindir/my.cnf').read_text())
        self.assertEqual((self.folder / 'my.cnf').read_text(), 'mysql.cnf')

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
            refused = subprocess.run(
                [sys.executable, harness.ROOT / 'deploy' / script, '--base-port', str(port)],
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual(refused.returncode, 1)
            self.assertIn(f'in use already: port {port}', refused.stderr)
            self.assertNotIn('building', refused.stderr)
