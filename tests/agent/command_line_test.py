"""The agent's own command line."""

import shutil
import socket
import subprocess

from tests.support import harness


class CommandLine(harness.TestCase):
    def test_a_mistyped_command_gets_the_nearest_one(self):
        for typed, advice in (
            ('enroll', 'did you mean enrol?'),
            ('lisen', 'did you mean listen?'),
            ('upgrade', 'did you mean upgrades?'),
            ('xyzzy', '--help lists all flags'),
        ):
            done = subprocess.run(
                [self.bin / 'edgelog-agent', typed], cwd=self.folder, capture_output=True, text=True, timeout=120, check=False
            )
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(advice, done.stderr)

    def test_a_wrong_input_gets_only_the_advice_that_fits(self):
        http, unix = 'kind = "http"\nlisten = "127.0.0.1:8080"\n', 'kind = "socket"\npath = "s"\n'
        for inputs, expected in (
            (['kind = "htp"\nlisten = "127.0.0.1:8080"\ntoken_file = "t"'], ['kind: expected one of']),
            (['listen = "127.0.0.1:8080"'], ['kind: expected "mqtt-proxy" or "http"']),
            ([http + 'tls = true'], ['tls: expected certificate_file and key_file']),
            (['kind = "http"'], ['listen: expected HOST:PORT']),
            (['kind = "mqtt-proxy"'], ['listen: expected HOST:PORT', 'server: expected HOST:PORT']),
            ([http, http + 'name = "b"'], ["listen: expected another address than that of the input 'http'"]),
            ([unix, unix + 'name = "b"'], ["path: expected another path than that of the input 'socket'"]),
        ):
            config = self.folder / 'agent.toml'
            config.write_text(''.join(f'[[input]]\n{one}\n' for one in inputs))
            command = [self.bin / 'edgelog-agent', '--config', config, '--check-config']
            done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120, check=False)
            complaints = [line for line in done.stderr.splitlines() if 'agent.toml:' in line or 'is required' in line]
            self.assertEqual((done.returncode, len(complaints)), (2, len(expected)), done.stderr)
            for complaint, words in zip(complaints, expected, strict=True):
                self.assertIn(words, complaint)

    def test_an_http_input_without_a_login_is_refused_unless_it_has_run_or_says_so(self):
        def check(keys=''):
            (self.folder / 'agent.toml').write_text(f'[[input]]\nkind = "http"\nlisten = "0.0.0.0:8080"\n{keys}')
            command = [self.bin / 'edgelog-agent', '--config', 'agent.toml', '--id', 'a1', '--data', '.', '--check-config']
            return subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120, check=False)

        refused = check()
        self.assertEqual(refused.returncode, 2)
        self.assertIn('set token_file', refused.stderr)
        self.assertEqual([check(keys).returncode for keys in ('token = "t"', 'anonymous = true')], [0, 0])
        (self.folder / 'mqtt-sessions.json').write_text('{"http": {"server": "http 0.0.0.0:8080", "filters": []}}')
        self.assertEqual(check().returncode, 0)

    def test_an_agent_whose_input_cannot_listen_does_not_say_that_it_is_ready(self):
        port = self.enterContext(socket.create_server(('127.0.0.1', 0))).getsockname()[1]
        config = self.folder / 'agent.toml'
        config.write_text(f'[[input]]\nkind = "http"\nlisten = "127.0.0.1:{port}"\n')
        command = [self.bin / 'edgelog-agent', '--config', config, '--id', 'a1', '--data', self.folder / 'data']
        command += ['--admin', '127.0.0.1:0', '--uplink-host', '127.0.0.1', '--uplink-port', str(harness.free_port())]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(f'127.0.0.1:{port}', done.stderr)
        self.assertNotIn('is ready', done.stdout + done.stderr)

    def test_only_a_new_site_takes_a_share_of_its_disk_and_then_keeps_it(self):
        def run():
            ports = '--admin', '127.0.0.1:0', '--uplink-host', '127.0.0.1', '--uplink-port', str(harness.free_port())
            done = self.call('edgelog-agent', '--id', 'a1', '--data', record.parent, '--stdin', 'json', *ports, stdin='')
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr

        record = self.folder / 'data/buffer-bytes'
        self.assertIn('buffer holds up to', run())
        share = min(shutil.disk_usage(self.folder).free / 2, 8 << 30)
        self.assertAlmostEqual(int(record.read_text()), share, delta=share / 2)  # Other tests use this disk too.
        record.write_text('123456789\n')
        self.assertNotIn('buffer', run())
        self.assertEqual(record.read_text(), '123456789\n')
        record.unlink()  # as at a site of an earlier version
        run()
        self.assertFalse(record.exists())

    def test_a_subscribing_input_asks_for_a_session_that_never_expires(self):
        server = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        server.settimeout(120)
        config = self.folder / 'agent.toml'
        config.write_text(f'[[input]]\nkind = "mqtt"\nhost = "127.0.0.1"\nport = {server.getsockname()[1]}\n')
        command = [self.bin / 'edgelog-agent', '--config', config, '--id', 'a1', '--data', self.folder / 'data']
        command += ['--admin', '127.0.0.1:0', '--uplink-host', '127.0.0.1', '--uplink-port', str(harness.free_port())]
        self.start('agent', *command)
        connection = self.enterContext(server.accept()[0])
        connection.settimeout(120)
        self.assertIn(b'\x11\xff\xff\xff\xff', connection.recv(4096), 'the Session Expiry Interval of its CONNECT')
