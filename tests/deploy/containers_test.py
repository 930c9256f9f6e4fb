"""The image on a real Docker engine: the demo, a server that a site joins and that is restored, and a test container.

It builds the image from the Dockerfile, which takes long. `--image local` puts the programs of --bin into the
Dockerfile's last stage instead, and `--image present` takes the image `edgelog` that the engine has. The server uses
the ports of this machine, so run it where nothing else does. It is skipped where there is no engine.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

from tests.compat import packages
from tests.deploy.history import LAKE, History
from tests.support import harness
from tests.support.harness import ROOT, until

pytestmark = [pytest.mark.full, pytest.mark.network]

DEMO = {'COMPOSE_FILE': 'docker-compose.yml', 'EDGELOG_LOG': ''}  # whatever the checkout's .env says
SERVER = {'COMPOSE_FILE': 'deploy/compose/server.yml', 'EDGELOG_HOST': 'localhost', 'EDGELOG_OPEN_FILES': '16384'}


def docker(*words, stdin='', env=None, check=True, seconds=600):
    done = subprocess.run(
        ['docker', *map(str, words)],
        cwd=ROOT,
        input=stdin,
        capture_output=True,
        text=True,
        env={**os.environ, **(env or {})},
        timeout=seconds,
        check=False,
    )
    assert done.returncode == 0 or not check, f'docker {words}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}'
    return done.stdout


def build_around(programs):
    """Builds the Dockerfile with a first stage that only copies programs which were built here."""
    release = re.search(r'VERSION_CODENAME=(\w+)', Path('/etc/os-release').read_text())[1]
    with tempfile.TemporaryDirectory() as folder:
        for words in (['collect', programs, folder], ['build', folder, f'--build-arg=DEBIAN={release}-slim', '--tag=edgelog']):
            subprocess.run([ROOT / 'tools/image.sh', *words], check=True, timeout=1800)


def setUpModule():
    if not shutil.which('docker') or subprocess.run(['docker', 'info'], capture_output=True, check=False).returncode:
        harness.skip('no Docker engine')
    if harness.TestCase.args.image == 'dockerfile':
        subprocess.run(['docker', 'build', '--network', 'host', '--tag', 'edgelog', ROOT], check=True)
    elif harness.TestCase.args.image == 'local':
        build_around(Path(harness.TestCase.args.bin).resolve())


class Project(harness.TestCase):
    """A Compose project whose name is new, so that no volume of the user is touched."""

    variables = None

    def setUp(self):
        super().setUp()
        self.project = f'edgelog-test-{os.getpid()}'
        self.variables = {**self.variables, 'COMPOSE_PROJECT_NAME': self.project, 'EDGELOG_BACKUPS': str(self.folder)}
        self.addCleanup(self.compose, 'down', '--volumes')

    def compose(self, *words, **more):
        return docker('compose', '--project-name', self.project, *words, env=self.variables, **more)

    def up(self):
        try:
            self.compose('up', '--detach', '--no-build', '--wait')
        except AssertionError:
            print(self.compose('logs', '--tail', '40'))
            raise


class Image(harness.TestCase):
    def test_every_program_starts(self):
        for name in ('', '-agent', '-broker', '-connect', '-enrol', '-gateway', '-streams'):
            self.assertRegex(docker('run', '--rm', '--network', 'none', 'edgelog', f'edgelog{name}', '--version'), r'\d\.\d')


class Demo(Project):
    variables = DEMO

    def sites_with_events(self):
        records = self.compose('exec', '-T', 'broker', 'edgelog', 'consume', 'climate', '--from', '5m', check=False)
        return set(re.findall(r'house-\d', records))

    def rows_in_lake(self):
        ask = (
            'curl -fsS --cacert /secrets/catalog-ca.pem -H "Authorization: Bearer $(cat /secrets/lake.token)" '
            'https://127.0.0.1:8181/v1/namespaces/topics/tables/climate'
        )
        table = self.compose('exec', '-T', 'connect', 'sh', '-c', ask, check=False)
        return max(map(int, re.findall(r'"total-records": ?"(\d+)"', table)), default=0)

    def test_events_of_every_site_arrive(self):
        began = time.monotonic()
        self.up()
        print(f'healthy after {time.monotonic() - began:.0f} s')
        until(lambda: len(self.sites_with_events()) == 3, 'events of three sites', pause=2)
        until(self.rows_in_lake, "the lake's catalog serves readings", 180, pause=5)
        began = time.monotonic()
        self.compose('down')
        print(f'down after {time.monotonic() - began:.0f} s')


class Server(Project):
    variables = SERVER

    def setUp(self):
        super().setUp()
        self.addCleanup(self.delete_volumes, 'settings', 'data', 'site')
        self.create_volumes()

    def create_volumes(self):
        for name in ('settings', 'data'):
            docker('volume', 'create', f'{self.project}_{name}')

    def delete_volumes(self, *names):
        self.compose('down')
        docker('volume', 'rm', '--force', *(f'{self.project}_{name}' for name in names))

    def server(self, *words, **more):
        return self.compose('exec', '-T', 'server', *words, **more)

    def shell(self, script, **more):
        return self.server('sh', '-ec', f'exec 2>&1; {script}', **more)

    def is_healthy(self):
        return self.shell('sh /opt/edgelog/deploy/compose/server_healthy.sh && echo healthy', check=False).endswith('healthy\n')

    def enrol(self):
        code = re.search(r'EL1-\S+', self.server('edgelog', 'agent', 'invite', 'site-1'))[0]
        self.site('enrol', code, '--data', '/data/agent', '--no-start')

    def site(self, *words, **more):
        return docker(
            'run',
            '--rm',
            '-i',
            '--network',
            'host',
            '--volume',
            f'{self.project}_site:/data',
            'edgelog',
            'edgelog-agent',
            *words,
            **more,
        )

    def send(self, numbers):
        """The agent reads its standard input, and ends when the log has everything."""
        lines = ''.join(json.dumps({'stream': 'doors', 'device': 'front', 'n': n}) + '\n' for n in numbers)
        self.site('--data', '/data/agent', '--stdin', 'json', '--drain', '2m', stdin=lines)

    def stored(self):
        return [int(n) for n in re.findall(r'"n": ?(\d+)', self.server('edgelog', 'consume', 'doors', '--from', '1h'))]

    def test_a_site_delivers_through_a_killed_broker_and_a_restore(self):
        self.up()
        self.enrol()
        self.send(range(10))
        self.server('sv', 'kill', 'edgelog-broker')
        self.send(range(10, 20))
        self.assertEqual(self.stored(), list(range(20)))

        self.compose('kill')
        self.up()
        self.compose('down', '--volumes')
        self.up()
        self.assertEqual(self.stored(), list(range(20)))

        self.server('edgelog', 'backup', 'edgelog.backup')
        self.delete_volumes('settings', 'data')
        self.assertRaisesRegex(AssertionError, 'external volume', self.compose, 'up', '--detach', '--no-build')
        self.create_volumes()
        self.compose('run', '--rm', '-T', 'server', 'edgelog', 'restore', '/backup/edgelog.backup')
        self.up()
        self.server('edgelog', 'restore', '--take-over')
        self.send(range(20, 30))  # with the certificate from before
        self.assertEqual(self.stored(), list(range(30)))

        self.server('edgelog', 'setup', 'localhost', '--lake', 'doors')
        self.compose('up', '--detach', '--no-build', '--wait', '--force-recreate')
        until(lambda: self.server('sv', 'status', 'edgelog-connect').startswith('run'), 'the lake runs in a new container')
        self.assertTrue(self.server('ls', '/var/lib/edgelog/connect').strip(), 'the lake is in the volume')

    def lose_disk_and_restore(self, file):
        self.delete_volumes('settings', 'data')
        self.create_volumes()
        told = self.compose('run', '--rm', '-T', 'server', 'edgelog', 'restore', f'/backup/{file.name}')
        self.up()
        self.server('edgelog', 'restore', '--take-over')
        return told

    def test_the_default_lake_comes_back_from_its_copy_and_begins_again_without_one(self):
        disk = Path(self.enterContext(tempfile.TemporaryDirectory(dir='/dev/shm')))  # another file system
        self.variables['EDGELOG_BACKUPS'] = str(disk)
        self.up()
        self.assertIn('climate, energy, water for ten years', self.compose('logs'))
        history = History(lambda script: self.server('sh', '-ec', script))
        history.add_viewers()
        history.store()
        history.check()
        self.assertIn('1 table of the lake', self.server('edgelog', 'backup'))
        file = max(disk.glob('*.backup'))

        self.assertIn('gets energy from its copy', self.lose_disk_and_restore(file))
        history.check()
        history.check_sum()

        self.shell('rm -r /backup/*-lake-*')
        self.assertIn('is MISSING', self.lose_disk_and_restore(file))
        self.assertIn(f'{LAKE} was gone', self.compose('logs'))
        history.store('water')
        history.check('water')
        self.assertNotIn(str(history.year), self.server('edgelog', 'topic', 'list', '--text', 'energy'))
        self.shell('edgelog backup; rm -r /backup/*')  # They are root's.

    def test_a_restore_stops_the_running_services_and_pauses_a_sink(self):
        self.up()
        self.shell('cat >>/etc/edgelog/connect.toml', stdin='[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:doors.db"\n')
        self.shell('install -D -m 600 /dev/null /var/lib/edgelog/connect/doors.db')  # as if root had copied it there
        self.shell('systemctl restart edgelog-connect; edgelog backup edgelog.backup')
        self.assertIn('Started: edgelog-connect', self.server('edgelog', 'restore', 'edgelog.backup', '--yes'))
        until(lambda: 'paused' in self.shell('curl --silent 127.0.0.1:8083/readyz', check=False), 'the sink is paused')
        self.server('edgelog', 'restore', '--take-over')
        self.enrol()
        self.send(range(3))
        count = (
            "import sqlite3; doors = sqlite3.connect('file:/var/lib/edgelog-connect/doors.db?mode=ro', uri=True); "
            "print(len(doors.execute('SELECT * FROM doors').fetchall()))"
        )
        until(lambda: self.server('python3', '-c', count, check=False) == '3\n', 'the sink has the rows', pause=2)

    def test_a_failing_service_or_setup_is_not_called_healthy(self):
        self.up()
        self.shell(
            'install -m 600 /etc/hostname /etc/edgelog/watch/hook.password; cat >>/etc/edgelog/watch.toml',
            stdin='[[notify]]\nurl = "http://127.0.0.1:8090/"\npassword_file = "watch/hook.password"\n',
        )
        self.assertIn('chgrp edgelog-watch', self.shell('! edgelog alert test'))
        self.assertIn('failed for edgelog-watch', self.shell('! systemctl restart edgelog-watch'))
        self.assertFalse(self.is_healthy())
        self.shell('sed -i "/^\\[\\[notify/,\\$d" /etc/edgelog/watch.toml; systemctl restart edgelog-watch')
        until(self.is_healthy, 'the server is healthy again', pause=2)

        self.variables['EDGELOG_HOST'] = '127.0.0.2'
        self.compose('up', '--detach', '--no-build')
        until(lambda: 'names this server localhost' in self.compose('logs'), 'setup refuses the name', pause=2)
        self.assertFalse(self.is_healthy())
        self.server('systemctl', 'stop', 'edgelog-enrol')
        until(lambda: 'started again: edgelog-enrol' in self.compose('logs'), 'setup leaves a stopped service alone', pause=2)


class Testcontainers(harness.TestCase):
    def test_the_example_writes_and_reads(self):
        libraries = packages.testcontainers()
        variables = {
            **os.environ,
            'PYTHONPATH': str(libraries),
            'TESTCONTAINERS_RYUK_DISABLED': 'true',
            'TESTCONTAINERS_CONNECTION_MODE': 'docker_host',
        }
        done = subprocess.run(
            [sys.executable, ROOT / 'examples/test_container.py'],
            env=variables,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertIn('read {"open":true}', done.stdout, done.stderr)
        print(done.stdout)
