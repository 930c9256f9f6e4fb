"""A change of access is checked before Mosquitto gets it, and confirmed afterwards.

./run test tests/enrol/access_changes_test.py [CLASS[.TEST]...]
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, wait

from tests.enrol import enrolment_test as enrolment
from tests.enrol.enrolment_test import BASE, TIMEOUT, Case, Session
from tests.support import harness

from procs import Process, find_mosquitto, get, port_answers, ready, wait_until  # isort: skip
import pytest


def may_publish(server, site, topic):
    done = subprocess.run(
        [
            'mosquitto_pub',
            '-h',
            '127.0.0.1',
            '-p',
            str(server.mqtt_port),
            '-V',
            'mqttv5',
            '-q',
            '1',
            '-t',
            topic,
            '-m',
            'x',
            '--cafile',
            site.files[0],
            '--cert',
            site.files[1],
            '--key',
            site.files[2],
        ],
        capture_output=True,
        text=True,
    )
    return done.returncode == 0 and 'Not authorized' not in done.stdout + done.stderr


def append(path, text):
    """Returns the number of the text's last line."""
    with open(path, 'a') as file:
        file.write(text)
    return path.read_text().count('\n')


def await_reasons(server, *reasons):
    def all_named():
        status, text = get(f'{server.admin}/readyz')
        return status == 503 and all(reason in text for reason in reasons)

    wait_until(all_named, f'/readyz names {reasons}', TIMEOUT, [server.service])


def contents(server):
    return {path: path.read_bytes() for folder in (server.home, server.files) for path in folder.iterdir()}


class Edits(Case):
    def test_mistakes_are_named_and_the_last_good_files_stay_also_after_a_restart(self):
        server = self.server().set_up('init', '127.0.0.1')
        append(server.home / 'acl', '\r\n\tuser\tsouth\r\n  # its own rule\r\ntopic write extra/#\r\n')
        server.start(gateway=False)
        north, south = self.site(server, 'north'), self.site(server, 'south')
        acl, passwd, conf = server.home / 'acl', server.home / 'passwd', server.files / 'mosquitto.conf'
        good = {path: path.read_bytes() for path in (acl, passwd, conf)}
        lines = [append(acl, 'topic raed $SYS/#\n'), append(passwd, 'grafana:plain-secret\n'), append(conf, 'max_conections 5\n')]
        await_reasons(server, *(f'{path}:{line}:' for path, line in zip(good, lines, strict=True)), 'raed', 'max_conections')
        self.assertNotIn('plain-secret', get(f'{server.admin}/readyz')[1])

        server.run('revoke', 'north')
        for _ in range(2):
            self.assertFalse(Session(server, north.files).accepted)
            self.assertTrue(may_publish(server, south, 'extra/1'))
            self.assertFalse(may_publish(server, south, 'edgelog/1/ack/north'))
            server.mosquitto.stop()
            server.mosquitto.start()
            wait_until(lambda: port_answers(server.mqtt_port), 'Mosquitto starts', TIMEOUT, [server.mosquitto])
        for path, text in good.items():
            path.write_bytes(text)
        wait_until(lambda: ready(server.admin), 'the server is ready again', TIMEOUT, [server.service])

    def test_settings_for_each_listener_must_not_leave_the_sites_without_rules(self):
        server = self.server().set_up('init', '127.0.0.1')
        server.start(gateway=False)
        south = self.site(server, 'south')
        conf = server.files / 'mosquitto.conf'
        before = conf.read_text()
        shared = ''.join(re.findall(r'^(?:allow_anonymous|password_file|acl_file) .*\n', before, re.M))
        after = before.replace(shared, '').replace('per_listener_settings false', 'per_listener_settings true')
        conf.write_text(after.replace('\n# Sites.', f'{shared}\n# Sites.'))
        server.mosquitto.stop()
        await_reasons(server, 'per_listener_settings')
        server.mosquitto.start()
        wait_until(lambda: port_answers(server.mqtt_port), 'Mosquitto starts', TIMEOUT, [server.mosquitto])
        self.assertTrue(may_publish(server, south, 'edgelog/1/ack/south'))
        self.assertFalse(may_publish(server, south, 'edgelog/1/ack/north'))

    def test_a_mosquitto_that_loses_its_rules_is_stopped(self):
        server = self.first_server()
        self.site(server, 'a')
        server.run('revoke', 'a')
        wait_until(lambda: 'connection is closed' in server.mosquitto.log.read_text(), 'the supervisor has confirmed', TIMEOUT)
        unchecked = server.files / 'more'
        unchecked.mkdir()
        unchecked.chmod(0o755)
        conf = server.files / 'mosquitto.conf'
        conf.write_text(conf.read_text().replace(f'acl_file {server.files}/acl', f'include_dir {unchecked}'))
        os.kill(server.mosquitto.pid, signal.SIGHUP)
        self.assertEqual(server.mosquitto.child.wait(TIMEOUT), 1)
        self.assertIn('without access rules', server.mosquitto.log.read_text())
        await_reasons(server, 'Mosquitto does not run')


class SimultaneousRevocations(Case):
    def test_each_command_succeeds_though_all_take_the_sites_client_id(self):
        server = self.first_server()
        self.site(server, 'a')
        state = [
            '-h',
            '127.0.0.1',
            '-p',
            str(server.gateway_port),
            '-u',
            'gateway',
            '-P',
            (server.home / 'gateway.password').read_text().strip(),
            '-t',
            'edgelog/1/state/a',
        ]
        mosquitto = server.mosquitto_pid()
        for _ in range(3):
            subprocess.run(['mosquitto_pub', *state, '-q', '1', '-r', '-m', 'online'], check=True)
            with ThreadPoolExecutor(4) as pool:
                commands = [pool.submit(server.attempt, 'revoke', 'a') for _ in range(4)]
                for _ in range(30):  # After each pause, Mosquitto finds several logins waiting.
                    os.kill(mosquitto, signal.SIGSTOP)
                    wait(commands, 0.05)
                    os.kill(mosquitto, signal.SIGCONT)
                    wait(commands, 0.001)
            for command in commands:
                self.assertEqual(command.result().returncode, 0, command.result().stderr)
            self.assertEqual(subprocess.check_output(['mosquitto_sub', *state, '-C', '1', '-W', str(TIMEOUT)]), b'offline\n')


@pytest.mark.full
class Revocation(Case):
    def test_it_has_taken_effect_when_the_command_returns_even_after_a_restore_of_one_folder(self):
        server = self.server().set_up('init', '127.0.0.1')
        other = self.server(2).set_up('init', '127.0.0.1')
        for name in ('supervisor.password', 'crl.pem'):
            (server.files / name).write_text((other.files / name).read_text())
        server.start(gateway=False)
        site = self.site(server, 'a')
        session = Session(server, site.files)
        self.assertTrue(session.accepted)
        self.assertIn('Revoked a', server.run('revoke', 'a'))
        self.assertFalse(session.is_open() or Session(server, site.files).accepted)

    def test_the_fleet_shows_the_site_as_offline_and_gains_no_site_that_was_only_invited(self):
        def fleet(show):
            return subprocess.run(
                [harness.options.bin / 'edgelog', 'agent', 'list', '--show', show, '--names', '--brokers', enrolment.BROKERS],
                capture_output=True,
                text=True,
            ).stdout.split()

        server = self.first_server(gateway=True)
        self.site(server, 'a').send()
        wait_until(lambda: fleet('all') == ['a'], 'the fleet has the site', TIMEOUT)
        server.run('invite', 'b')
        for name in 'b', 'a':
            server.run('revoke', name)
        state = subprocess.check_output(
            [
                'mosquitto_sub',
                '-h',
                '127.0.0.1',
                '-p',
                str(server.gateway_port),
                '-u',
                'gateway',
                '-P',
                (server.home / 'gateway.password').read_text().strip(),
                '-t',
                'edgelog/1/state/a',
                '-C',
                '1',
                '-W',
                str(TIMEOUT),
            ]
        )
        self.assertEqual(state, b'offline\n')
        wait_until(lambda: fleet('offline') == ['a'], 'it is offline', TIMEOUT)
        self.assertEqual(fleet('all'), ['a'])

    def test_it_fails_while_mosquitto_has_not_reloaded(self):
        server = self.server().set_up('init', '127.0.0.1')
        conf = self.dir / 'by-hand.conf'
        conf.write_text('user root\n' + (server.files / 'mosquitto.conf').read_text())
        server.processes[1] = server.mosquitto = Process('mosquitto', [find_mosquitto(), '-c', conf], self.dir / 'mosquitto.log')
        site = self.site(server.start(gateway=False), 'a')
        session = Session(server, site.files)
        failed = server.attempt('revoke', 'a')
        self.assertEqual((failed.returncode, failed.stdout), (1, ''))
        self.assertIn('a may still get in', failed.stderr)
        await_reasons(server, 'has not loaded the current files')
        with subprocess.Popen([server.program, 'revoke', 'a', '--dir', server.home], stdout=subprocess.DEVNULL) as again:
            os.kill(server.mosquitto.pid, signal.SIGHUP)
        self.assertEqual(again.returncode, 0)
        self.assertFalse(session.is_open())


@pytest.mark.full
class Ports(Case):
    def test_new_ports_are_opened_and_the_earlier_ones_stay(self):
        server, mqtt, https = self.first_server(), BASE + 17, BASE + 18
        site, before = self.site(server, 'a'), contents(server)
        self.assert_refused(server.attempt('init', '127.0.0.1', '--mqtt-port', mqtt), 'systemctl stop edgelog-mqtt')
        self.assert_refused(server.attempt('init', '127.0.0.1', '--port', https), 'systemctl stop edgelog-enrol')
        self.assert_refused(server.attempt('init', '127.0.0.1', '--gateway-listen', f'127.0.0.1:{mqtt}'), 'no such listener')
        self.assert_refused(server.attempt('init', '127.0.0.1', '--names', '192.168.001.010'), 'leading zeros')
        server.stop()
        with socket.create_server(('127.0.0.1', mqtt)):
            self.assert_refused(server.attempt('init', '127.0.0.1', '--mqtt-port', mqtt), 'in use')
        self.assert_refused(server.attempt('init', '127.0.0.1', '--mqtt-port', mqtt, '--port', mqtt), 'cannot both')
        self.assertEqual(contents(server), before)

        server.run('init', '127.0.0.1', '--mqtt-port', mqtt, '--port', https)
        self.assertIn(f'ports {mqtt} (events) and {https}', server.attempt('init', '127.0.0.1').stderr)
        server.start(gateway=False)
        self.assertTrue(Session(server, site.files).accepted)
        site.agent.start()
        settings = site.data / 'enrolment/enrolled.toml'
        wait_until(lambda: f':{mqtt}"' in settings.read_text(), 'the site hears of the new port', TIMEOUT, [site.agent])
        site.stop()
        server.mqtt_port = mqtt
        self.assertTrue(Session(server, site.files).accepted)

    def test_a_running_service_takes_a_new_name(self):
        server = self.first_server()
        server.run('init', 'localhost')
        wait_until(lambda: 'ready at localhost' in server.service.log.read_text(), 'it has the name', TIMEOUT, [server.service])
        self.site(server, 'a')

    def test_a_busy_port_is_a_failure_that_systemd_retries(self):
        server = self.server().set_up('init', '127.0.0.1')
        with socket.create_server(('127.0.0.1', server.port)):
            self.assertEqual(server.service.start().child.wait(TIMEOUT), 1)


class Script(Case):
    def test_mosquitto_py_changes_nothing_when_it_fails(self):
        folder = self.dir / 'files'

        def run(*words):
            return subprocess.run(
                [sys.executable, enrolment.mosquitto.__file__, *words, '--dir', folder], capture_output=True, text=True
            )

        def files():
            return {path: path.read_bytes() for path in folder.iterdir()}

        cloud = ('cloud', '--port', str(BASE), '--tls-port', str(BASE + 1))
        self.assertEqual(run(*cloud, '--agents', 'a,b').returncode, 0)
        self.assertEqual(run('check').returncode, 0)
        before = files()
        self.assert_refused(run(*cloud, '--remove', 'a,typo'), 'typo')
        self.assert_refused(run('cloud', '--port', '70000', '--agents', 'c'), 'Invalid port')
        self.assertEqual(files(), before)
        for name, mistake in (('acl', 'topic raed $SYS/#\n'), ('passwd', 'grafana:plain\n'), ('server.key', None)):
            append(folder / name, mistake) if mistake else shutil.copy(folder / 'a.key', folder / name)
            broken = files()
            for command in (('check',), (*cloud, '--agents', 'c')):
                self.assert_refused(run(*command), f'{folder}/{name.removesuffix(".key")}')
            self.assertEqual(files(), broken)
            (folder / name).write_bytes(before[folder / name])
