"""What the programs say about an operator's ordinary mistakes: what is wrong, where, and the
remedy, word for word. Most are about the cloud's MQTT server, against a real Mosquitto on loopback with the certificates
of deploy/mosquitto.py. Exit code 77 where the programs or Mosquitto are not there."""

import json
import re
import shutil
import struct
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

import certificates
import mosquitto
from procs import get, wait_until

from tests.deploy.mosquitto_test import Server, free_port
from tests.support import harness

SECONDS = 60


# A newer Mosquitto gives this as its reason; with an older one it is one of two possible causes.
TWIN = 'another client uses the id'


class Program:
    """Runs until the test ends; its log lines are there to be waited for."""

    def __init__(self, case, name, *flags, stdin=subprocess.DEVNULL):
        self.child = subprocess.Popen(
            [harness.TestCase.bin / name, *map(str, flags)],
            stderr=subprocess.PIPE,
            stdin=stdin,
            stdout=subprocess.DEVNULL,
            text=True,
        )
        self.lines = []
        self.reader = threading.Thread(target=lambda: self.lines.extend(iter(self.child.stderr.readline, '')))
        self.reader.start()
        case.addCleanup(self.end)

    def end(self):
        self.child.kill()
        self.child.wait()
        self.reader.join()
        self.child.stderr.close()

    def warning(self):
        """The first one about MQTT; the gateway also warns about its log, which is not there."""
        found = []

        def has_warned():
            found[:] = [line for line in self.lines if re.match(r'\S+ W .*mqtts?://', line)]
            return found or self.child.poll() is not None

        wait_until(has_warned, 'a warning', SECONDS)
        return found[0] if found else ''.join(self.lines)

    def says(self, text):
        wait_until(lambda: any(text in line for line in self.lines) or self.child.poll() is not None, text, SECONDS)
        if self.child.poll() is not None:
            self.reader.join()
        return ''.join(self.lines)

    def ready(self):
        def port():
            found = (re.search(r'http://127\.0\.0\.1:(\d+)/|admin port (\d+)', line) for line in self.lines)
            return next((match[1] for match in found if match), None)

        wait_until(port, 'its admin port', SECONDS)
        return f'http://127.0.0.1:{port()}/readyz'


class Messages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = Path(tempfile.mkdtemp())
        cls.port, cls.tls_port = free_port(), free_port()
        conf = mosquitto.write_cloud(cls.dir, cls.port, ['a1'], tls_port=cls.tls_port, tls_host='127.0.0.1')['conf']
        cls.server = Server(conf, cls.port)

    @classmethod
    def tearDownClass(cls):
        cls.server.__exit__()
        shutil.rmtree(cls.dir)

    def setUp(self):
        self.own = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.own)

    def agent(self, port, *flags, host='127.0.0.1', name='a1'):
        return Program(
            self,
            'edgelog-agent',
            '--id',
            name,
            '--data',
            tempfile.mkdtemp(dir=self.own),
            '--uplink-host',
            host,
            '--uplink-port',
            port,
            *flags,
        )

    def gateway(self, port, *flags):
        return Program(
            self, 'edgelog-gateway', '--brokers', '127.0.0.1:1', '--mqtt', f'127.0.0.1:{port}', '--admin', '127.0.0.1:0', *flags
        )

    def tls(self, prefix, name, ca, own=True):
        """Flags of agent or gateway."""
        flags = [f'--{prefix}-ca-file', ca]
        if own:
            flags += [f'--{prefix}-certificate-file', self.dir / f'{name}.pem', f'--{prefix}-key-file', self.dir / f'{name}.key']
        return flags

    def both_say(self, port, text, ca=None, own=True):
        for program in (
            self.agent(port, *(self.tls('uplink', 'a1', ca, own) if ca else [])),
            self.gateway(port, *(self.tls('mqtt', 'gateway', ca, own) if ca else [])),
        ):
            self.assertIn(f'{text}; retrying\n', program.warning())

    def server_with(self, names, days=certificates.DAYS):
        """Another server, whose certificate is for these names; gives its port."""
        port, tls_port = free_port(), free_port()
        certificates.make_ca(self.own)
        certificates.make_server(self.own, names, days)
        conf = self.own / 'mosquitto.conf'
        conf.write_text(f'user root\nlistener {port} 127.0.0.1\n{mosquitto._tls_listener(self.own, tls_port, "127.0.0.1")}')
        certificates.revoke(self.own, [])
        server = Server(conf, port)
        self.addCleanup(server.__exit__)
        return tls_port

    def test_a_wrong_password(self):
        (self.own / 'wrong').write_text('wrong\n')
        for program, user in (
            (self.agent(self.port, '--uplink-password', 'wrong'), 'a1'),
            (self.gateway(self.port, '--password-file', self.own / 'wrong'), 'gateway'),
        ):
            self.assertIn(
                f'mqtt://127.0.0.1:{self.port} refused user "{user}": wrong user name or password; retrying\n', program.warning()
            )

    def test_a_wrong_port(self):
        port = free_port()
        self.both_say(port, f'mqtt://127.0.0.1:{port}: connection refused: nothing listens there; check host and port')

    def test_a_wrong_host(self):
        said = self.agent(1883, host='no-such-host.invalid').warning()
        self.assertIn('mqtt://no-such-host.invalid:1883: cannot resolve the host name: ', said)

    def test_one_id_used_twice(self):
        password = ['--uplink-password-file', self.dir / 'a1.password']
        first = self.agent(self.port, *password)
        first.says('uplink connected')
        self.agent(self.port, *password)
        self.assertRegex(first.says(TWIN), rf'mqtt://127.0.0.1:{self.port}\b.* {TWIN} "a1"; ')

    def site_input(self, port, password):
        """An agent that subscribes at a site's server."""
        config = self.own / 'agent.toml'
        config.write_text(f'[[input]]\nname = "site"\nport = {port}\nuser = "a1"\npassword = "{password}"\n')
        return Program(self, 'edgelog-agent', '--id', 'a1', '--data', tempfile.mkdtemp(dir=self.own), '--config', config)

    def test_a_sites_server_is_named_as_the_clouds_is(self):
        nobody, password = free_port(), (self.dir / 'a1.password').read_text().strip()
        for port, secret, text in (
            (self.port, 'wrong', f'mqtt://127.0.0.1:{self.port} refused user "a1": wrong user name or password'),
            (nobody, '', f'mqtt://127.0.0.1:{nobody}: connection refused: nothing listens there; check host and port'),
            (self.tls_port, '', f'mqtt://127.0.0.1:{self.tls_port}: the server expects TLS on this port'),
        ):
            self.assertIn(f'input site: {text}', self.site_input(port, secret).says(f'input site: {text}'))
        self.site_input(self.port, password)
        self.assertRegex(
            self.site_input(self.port, password).says(TWIN), rf'input site: mqtt://127.0.0.1:{self.port}\b.* {TWIN} "a1-site"; '
        )

    def test_a_wrong_ca(self):
        ca = certificates.make_ca(self.own)
        self.both_say(
            self.tls_port,
            f"mqtts://127.0.0.1:{self.tls_port}: the server's certificate is not signed by the CA in "
            f'{ca}: use the CA file that came with the server',
            ca,
        )

    def test_a_wrong_name(self):
        port = self.server_with(['mqtt.example.com'])
        self.both_say(
            port,
            f"mqtts://127.0.0.1:{port}: the server's certificate is for mqtt.example.com, not for 127.0.0.1: "
            'connect to a name that it has, or issue one for this name',
            self.own / 'ca.pem',
        )

    def test_an_expired_certificate(self):
        port = self.server_with(['127.0.0.1'], days=0)  # valid for the second in which it is made
        ends = subprocess.check_output(
            ['openssl', 'x509', '-noout', '-enddate', '-dateopt', 'iso_8601', '-in', self.own / 'server.pem'], text=True
        )
        day = ends.removeprefix('notAfter=').split()[0]
        time.sleep(1)
        self.both_say(
            port,
            f"mqtts://127.0.0.1:{port}: the server's certificate expired on {day}: renew it, or check this machine's clock",
            self.own / 'ca.pem',
        )

    def test_a_server_without_tls(self):
        self.both_say(
            self.port,
            f'mqtts://127.0.0.1:{self.port}: the server does not speak TLS on this port, or a captive '
            'portal or firewall answers in its place: check the port, and whether this network needs a login',
            self.dir / 'ca.pem',
        )

    def test_a_server_that_expects_tls(self):
        self.both_say(
            self.tls_port,
            f'mqtt://127.0.0.1:{self.tls_port}: the server expects TLS on this port: set a CA file, or use its port without TLS',
        )

    def test_a_server_that_wants_a_certificate(self):
        said = self.agent(self.tls_port, *self.tls('uplink', 'a1', self.dir / 'ca.pem', own=False)).warning()
        self.assertIn('it may want a client certificate; retrying\n', said)

    def test_a_file_that_is_no_certificate(self):
        (self.own / 'ca.pem').write_text('no certificate')
        agent = self.agent(self.tls_port, '--uplink-ca-file', self.own / 'ca.pem')
        self.assertEqual(agent.child.wait(SECONDS), 2)
        agent.reader.join()
        self.assertRegex(''.join(agent.lines), rf'uplink\.ca_file {self.own}/ca\.pem: .*; expected certificates in PEM format')

    def test_a_clock_that_is_days_ahead(self):
        agent = self.agent(self.port, '--uplink-password-file', self.dir / 'a1.password')
        agent.says('uplink connected')
        (self.own / 'topics').write_bytes(struct.pack('>biqqii', 2, 1, int((time.time() - 3.5 * 86400) * 1000), 86_400_000, 0, 0))
        # That is a list without topics, in answer to the first heartbeat.
        gateway = subprocess.Popen(
            [
                'mosquitto_pub',
                '-h',
                '127.0.0.1',
                '-p',
                str(self.port),
                '-V',
                'mqttv5',
                '-u',
                'gateway',
                '-P',
                (self.dir / 'gateway.password').read_text().strip(),
                '-t',
                'edgelog/1/ack/a1',
                '-f',
                self.own / 'topics',
                '--repeat',
                '120',
                '--repeat-delay',
                '0.5',
            ]
        )
        self.addCleanup(gateway.wait)
        self.addCleanup(gateway.kill)
        text = "this machine's clock is 3 days ahead of the cloud's: set it, for example with timedatectl set-ntp true"
        self.assertIn(f'{text}\n', agent.says(text))
        self.assertIn(text, get(agent.ready())[1])

    def test_a_line_that_is_no_json(self):
        (self.own / 'lines').write_text('{"stream":"doors","device":"front"}\n{"stream":\n')
        with open(self.own / 'lines') as lines:
            agent = Program(self, 'edgelog-agent', '--id', 'a1', '--data', self.own / 'log', '--stdin', 'plain-json', stdin=lines)
            self.assertIn('stdin:2: not valid JSON\n', agent.says('stdin:2'))

    def broker(self, *flags, listen='127.0.0.1:0'):
        return Program(
            self, 'edgelog-broker', '--data', self.own / 'broker', '--listen', listen, '--admin', '127.0.0.1:0', *flags
        )

    def test_a_disk_that_is_too_small_for_the_broker(self):
        self.assertRegex(
            self.broker('--disk-reserve', '1TiB').says('disk_reserve'),
            r'the disk has [\d.]+ MiB free and 10485\d\d\.\d MiB are needed; 1048576\.0 MiB of that stay free for '
            r'deletion \(disk_reserve\)\n',
        )

    def test_a_broker_that_listens_on_all_addresses(self):
        self.assertIn(
            'listening on all addresses without --advertised: each client is told the address at which it reached '
            'this broker. Set --advertised HOST:PORT if clients come through a proxy or address translation.\n',
            self.broker(listen='0.0.0.0:0').says('listening on all'),
        )

    def test_the_certificate_of_another_site(self):
        agent = self.agent(self.tls_port, *self.tls('uplink', 'a1', self.dir / 'ca.pem'), name='a2')
        agent.says('does not let this agent publish')
        wait_until(
            lambda: 'the certificate is for a1, but id is a2: use a2.pem and a2.key' in get(agent.ready())[1],
            'the cause',
            SECONDS,
        )
        self.assertEqual(get(agent.ready())[0], 503)

    def test_each_server_that_fails_is_named(self):
        closed = free_port()
        agent = self.agent(self.port, '--uplink-servers', f'127.0.0.1,[::1]:{closed}')
        causes = (f'mqtt://[::1]:{closed}', f'mqtt://127.0.0.1:{self.port} refused user')
        wait_until(lambda: all(cause in get(agent.ready())[1] for cause in causes), 'both causes', SECONDS)

    def test_with_the_right_files_it_connects_without_a_password(self):
        agent = self.agent(self.tls_port, *self.tls('uplink', 'a1', self.dir / 'ca.pem'), host='localhost')
        agent.says('uplink connected')
        wait_until(lambda: 'uplink' not in json.loads(get(agent.ready())[1])['reasons'], 'its readiness', SECONDS)


def setup_module():
    if not shutil.which('mosquitto'):
        harness.skip('mosquitto is not installed')
