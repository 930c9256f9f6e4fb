"""The decisions of `edgelog setup` on a machine that it has set up before. Its files are in a temporary folder, and
systemd is a stand-in; tests/debian/packages_test.py runs the whole command."""

import contextlib
import io
import socket
import sys
import tomllib
from pathlib import Path
from unittest import mock

import machine
import main
import server
import texts
import workers
from texts import Place

from tests.support import harness

ADDRESS, NAME = '192.0.2.7', 'log.example.org'


class Setup(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.services, self.said = mock.MagicMock(), self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        for module in server, workers:
            self.enterContext(mock.patch.multiple(module, ETC=self.folder, Service=self.services))
        files = {name.upper(): self.folder / f'{name}.toml' for name in ('broker', 'gateway', 'client')}
        self.enterContext(
            mock.patch.multiple(
                server,
                **files,
                ENROL=self.folder / 'enrol',
                CA=self.folder / 'ca',
                run=self.run_enrol,
                BROKER_DATA=self.folder / 'data',
                EARLIER_MOSQUITTO=self.folder / 'none',
            )
        )
        self.enterContext(
            mock.patch.multiple(
                machine, edit=Path.write_text, addresses=lambda host: ['127.0.0.1' if host == 'localhost' else ADDRESS]
            )
        )
        self.place = Place(ADDRESS)
        server.BROKER.write_text(texts.broker(self.place, '::'))
        server.CLIENT.write_text(texts.client(self.place, '[kafka]\n'))
        (self.folder / 'console.toml').write_text(texts.console(self.place.brokers(), None))
        self.ports = [
            '--port',
            harness.free_port(),
            '--mqtt-port',
            harness.free_port(),
            '--gateway-listen',
            f'127.0.0.1:{harness.free_port()}',
        ]

    def run_enrol(self, program, *words):
        done = self.call(program, *words, '--dir', server.ENROL, '--mosquitto-dir', self.folder / 'mosquitto', *self.ports)
        self.assertEqual(done.returncode, 0, done.stderr)

    def settings(self, name):
        return tomllib.loads((self.folder / f'{name}.toml').read_text())

    def test_setups_former_list_of_workers_goes_and_the_operators_own_stays(self):
        before = server.CLIENT.read_text()
        mark = '  # kept up to date by `edgelog setup` while this comment is here'
        server.CLIENT.write_text(f'workers = ["127.0.0.1:8083"]{mark}\n{before}')
        (self.folder / 'console.toml').write_text('workers = ["other:8083"]\n')
        workers.remove_own_lists()
        self.assertEqual((server.CLIENT.read_text(), self.settings('console')), (before, {'workers': ['other:8083']}))

    def test_a_server_that_was_set_up_by_address_takes_a_name(self):
        server.make_site_ca(ADDRESS, [])
        self.assertRaisesRegex(machine.SetupError, f'names this server {ADDRESS}', server.present_place, 'localhost')
        named = server.present_place(NAME)
        server.make_site_ca(NAME, [])
        server.rename(self.place, named)
        self.assertEqual(server.site_addresses(), (f'{NAME}:{self.ports[1]}', f'{NAME}:{self.ports[3]}'))
        self.assertEqual(self.settings('broker')['advertised_listeners'], [f'public={NAME}:9093'])
        self.assertEqual(self.settings('client')['brokers'], [f'{NAME}:9093'])
        self.assertRaisesRegex(machine.SetupError, f'names this server {NAME}', server.present_place, ADDRESS)

    def test_a_restored_server_is_not_called_ready_before_its_take_over(self):
        server.make_site_ca(ADDRESS, [])
        self.enterContext(mock.patch.multiple(main, ETC=self.folder, bucket=mock.DEFAULT, lake=mock.DEFAULT))

        def report():
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                main.report(self.place)
            return printed.getvalue()

        self.assertIn('is ready', report())
        (self.folder / 'paused').touch()
        self.assertNotIn('is ready', report())
        self.assertIn('restore --take-over', report())

    def test_a_mistyped_flag_gets_the_nearest(self):
        with mock.patch.object(sys, 'argv', ['setup', '--buckt', 's3://acme/log', NAME]):
            self.assertRaises(SystemExit, main.arguments)
        self.assertIn('no flag --buckt; did you mean --bucket?', self.said.getvalue())
        with mock.patch.object(sys, 'argv', ['setup', NAME, '--name=other.example.org']):
            self.assertEqual(main.arguments().names, ['other.example.org'])

    def test_a_name_that_only_the_sites_were_given_stays(self):
        server.make_site_ca(ADDRESS, [])
        self.run_enrol('edgelog-enrol', 'init', NAME)
        server.make_site_ca(ADDRESS, [])
        self.assertEqual(server.site_addresses()[1], f'{NAME}:{self.ports[3]}')

    def test_a_password_from_another_installation_is_noticed(self):
        server.make_site_ca(ADDRESS, [])
        self.assertTrue(server.is_mqtt_password((server.ENROL / 'gateway.password').read_text().strip()))
        self.assertFalse(server.is_mqtt_password('another'))

    def test_a_closed_port_between_brokers_is_named(self):
        closed = harness.free_port()
        joiner = Place(NAME, 2, [f'1=127.0.0.1:{closed}', f'2={NAME}:9094'])
        with socket.create_server(('127.0.0.1', 0)) as kafka, mock.patch.object(texts, 'KAFKA_PORT', kafka.getsockname()[1]):
            self.assertRaisesRegex(machine.SetupError, f'Open port {closed}', server.check_cluster_port, joiner)
            kafka.close()
            server.check_cluster_port(joiner)  # that broker is down, which its /readyz will tell
        self.assertEqual(machine.reasons_in('{"ready":false,"reasons":{"cluster":"No leader."}}'), 'No leader.')

    def test_a_port_that_another_program_has_is_named_with_that_program(self):
        taken = self.enterContext(socket.create_server(('127.0.0.1', 0))).getsockname()[1]
        for ports, line in (([harness.free_port(), taken], 'Error'), ([], f'listen on 127.0.0.1:{taken} (console)')):

            def answer(*command, line=line):
                if command[:2] == ('systemctl', 'start'):
                    raise machine.SetupError('Job failed')
                listed = f'LISTEN 0 5 127.0.0.1:{taken} *:* users:(("nginx",pid=77,fd=3))' * (f':{taken}' in command[-1])
                return {'journalctl': f'{line}: Address already in use\n', 'systemctl': '0', 'ss': listed}[command[0]]

            with mock.patch.object(machine, 'run', answer), mock.patch('shutil.which'):
                self.assertRaisesRegex(
                    machine.SetupError,
                    rf'in use\nPort {taken} belongs to another program: nginx \(process 77',
                    machine.Service('mqtt', ports).start,
                )
        self.assertIn('another program', machine.reasons_in('<!DOCTYPE HTML>'))

    def test_a_purge_that_took_the_ca_is_noticed(self):
        server.BROKER.unlink()
        self.assertFalse(server.has_lost_kafka_ca())
        (server.BROKER_DATA / 'doors-0').mkdir(parents=True)
        self.assertTrue(server.has_lost_kafka_ca())
