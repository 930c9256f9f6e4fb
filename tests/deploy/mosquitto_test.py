"""Starts the Mosquittos that deploy/mosquitto.py configures and tries what each user may and may not do.
Exit code 77 (skipped) without mosquitto-clients."""
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
import mosquitto
from tests.support.harness import free_port
from procs import find_mosquitto

ROOT = Path(__file__).resolve().parents[2]


class Server:
    def __init__(self, conf, port):
        self.port = port
        self.process = subprocess.Popen([find_mosquitto(), '-c', conf], stderr=subprocess.PIPE)
        while True:  # until it accepts; a mosquitto that ended is an error at once
            if self.process.poll() is not None:
                raise RuntimeError(self.process.stderr.read().decode())
            try:
                with socket.create_connection(('127.0.0.1', port), 60) as probe:
                    probe.shutdown(socket.SHUT_WR)
                    probe.recv(1)  # Mosquitto reacts only when it has opened all its other ports too.
                return
            except OSError:
                continue

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()
        self.process.stderr.close()


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.dir)
        self.passwords = {}

    def command(self, tool, server, user, *more):
        login = ['-u', user, '-P', Path(self.passwords[user]).read_text().strip()] if user else []
        return [tool, '-h', '127.0.0.1', '-p', str(server.port), '-V', 'mqttv5', '-q', '1', *login, *more]

    def publish(self, server, user, topic, text):
        return subprocess.run(self.command('mosquitto_pub', server, user, '-t', topic, '-m', text),
                              capture_output=True, text=True)

    def heard(self, server, listener, filters, said):
        """What `listener` hears of what others say; the last thing said must be one that it may hear."""
        more = [word for f in filters for word in ('-t', f)]
        sub = subprocess.Popen(['stdbuf', '-oL'] + self.command('mosquitto_sub', server, listener, '-d', '-v', '-W', '20', *more),
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        lines = []
        for line in sub.stdout:
            if line.startswith('Subscribed'):
                for user, topic, text in said:
                    self.publish(server, user, topic, text)
            elif not line.startswith(('Client ', 'Subscribed')) and 'denied' not in line:
                lines.append(line.strip())
                if line.strip().endswith(said[-1][2]):
                    break
        sub.kill()
        sub.wait()
        sub.stdout.close()
        return lines


class Cloud(Case):
    def setUp(self):
        super().setUp()
        port = free_port()
        made = mosquitto.write_cloud(self.dir, port, ['a1', 'a2'])
        self.passwords = made['passwords']
        self.server = Server(made['conf'], port)
        self.addCleanup(self.server.__exit__)

    def test_an_agent_writes_its_own_topics_only(self):
        said = [('a1', 'edgelog/1/up/3/a2/door', 'forged'), ('a1', 'edgelog/1/hb/a2', 'forged'),
                ('a1', 'edgelog/1/state/a2', 'forged'), ('a1', 'edgelog/1/ack/a2', 'forged'),
                ('a1', 'edgelog/1/topics', 'forged'), ('a1', 'edgelog/1/cmd/a1', 'forged'),
                ('a1', 'edgelog/1/up/3/a1/door', 'one'), ('a1', 'edgelog/1/look/3/a1/door', 'two'),
                ('a1', 'edgelog/1/hb/a1', 'three'), ('a1', 'edgelog/1/state/a1', 'last')]
        self.assertEqual(self.heard(self.server, 'gateway', ['edgelog/1/#'], said),
                         ['edgelog/1/up/3/a1/door one', 'edgelog/1/look/3/a1/door two', 'edgelog/1/hb/a1 three',
                          'edgelog/1/state/a1 last'])

    def test_an_agent_reads_its_own_answers_only(self):
        said = [('gateway', 'edgelog/1/ack/a2', 'secret'), ('a2', 'edgelog/1/hb/a2', 'secret'),
                ('gateway', 'edgelog/1/topics', 'list'), ('gateway', 'edgelog/1/ack/a1', 'mine')]
        self.assertEqual(self.heard(self.server, 'a1', ['edgelog/1/ack/+', 'edgelog/1/hb/+', 'edgelog/1/topics'], said),
                         ['edgelog/1/topics list', 'edgelog/1/ack/a1 mine'])

    def test_nobody_enters_without_the_right_password(self):
        self.assertNotEqual(self.publish(self.server, None, 'edgelog/1/hb/a1', 'x').returncode, 0)
        self.passwords['a1'] = self.passwords['a2']
        self.assertNotEqual(self.publish(self.server, 'a1', 'edgelog/1/hb/a1', 'x').returncode, 0)


class CloudWithTls(Case):
    def setUp(self):
        super().setUp()
        self.port, self.tls = free_port(), free_port()
        self.conf = mosquitto.write_cloud(self.dir, self.port, ['a1', 'a2'], tls_port=self.tls, tls_host='127.0.0.1',
                                          names=['mqtt.example.com'])['conf']

    def says(self, agent, topic, *more):
        """Whether the server takes this from the agent, over TLS."""
        own = ['--cafile', f'{self.dir}/ca.pem', '--cert', f'{self.dir}/{agent}.pem', '--key', f'{self.dir}/{agent}.key']
        return subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.tls), '-V', 'mqttv5', '-q', '1', '-t',
                               topic, '-m', 'x', '-d', *own, *more], capture_output=True, text=True)

    def test_the_certificate_is_the_login_until_it_is_removed(self):
        with Server(self.conf, self.tls):
            self.assertIn('received PUBACK (Mid: 1, RC:16)', self.says('a1', 'edgelog/1/hb/a1').stdout)
            self.assertIn('RC:135', self.says('a1', 'edgelog/1/hb/a2').stdout)
            bare = subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.tls), '--cafile',
                                   f'{self.dir}/ca.pem', '-t', 'edgelog/1/hb/a1', '-m', 'x'], capture_output=True)
            self.assertNotEqual(bare.returncode, 0)
        kept = {end: Path(self.dir, f'a1.{end}').read_text() for end in ('pem', 'key')}
        mosquitto.remove(self.dir, ['a1'])
        self.conf = mosquitto.write_cloud(self.dir, self.port, ['a3'])['conf']
        for end, text in kept.items():
            Path(self.dir, f'a1.{end}').write_text(text)
        with Server(self.conf, self.tls):
            self.assertNotEqual(self.says('a1', 'edgelog/1/hb/a1').returncode, 0)
            for agent in ('a2', 'a3'):
                self.assertIn('RC:16', self.says(agent, f'edgelog/1/hb/{agent}').stdout)

    def test_removing_a_site_also_revokes_its_certificate_before_a_renewal(self):
        Path(self.dir, 'a1.pem').unlink()
        mosquitto.certificates.make_client(Path(self.dir), 'a1', days=1)
        kept = {end: Path(self.dir, f'a1.{end}').read_text() for end in ('pem', 'key')}
        self.assertNotEqual(mosquitto.certificates.make_client(Path(self.dir), 'a1').read_text(), kept['pem'])
        mosquitto.remove(self.dir, ['a1'])
        for end, text in kept.items():
            Path(self.dir, f'a1.{end}').write_text(text)
        with Server(self.conf, self.tls):
            self.assertNotEqual(self.says('a1', 'edgelog/1/hb/a1').returncode, 0)

    def test_a_site_cannot_take_the_client_id_of_another(self):
        with Server(self.conf, self.tls) as server:
            self.passwords = {'gateway': f'{self.dir}/gateway.password'}
            server.port = self.port
            listen = self.command('mosquitto_sub', server, 'gateway', '-d', '-i', 'taken', '-t', 'edgelog/1/#', '-C', '1', '-W', '20')
            with subprocess.Popen(['stdbuf', '-oL', *listen], stdout=subprocess.PIPE, text=True) as listener:
                next(line for line in listener.stdout if line.startswith('Subscribed'))
                self.assertIn('RC:0', self.says('a1', 'edgelog/1/hb/a1', '-i', 'taken').stdout)
                self.assertNotIn('sending CONNECT', listener.stdout.read())

    def test_a_site_with_a_password_cannot_take_the_client_id_of_another(self):
        port = free_port()
        mosquitto.write_cloud(self.dir, self.port, [], password_port=port, own_ids=False)
        self.passwords = mosquitto.write_cloud(self.dir, self.port, ['a3'])['passwords']  # the listener stays
        self.assertNotIn(mosquitto.OWN_IDS_WITH_TLS, Path(self.conf).read_text())
        with Server(self.conf, port) as server:
            listen = self.command('mosquitto_sub', server, 'a1', '-d', '-i', 'a1', '-t', 'edgelog/1/ack/a1', '-C', '1', '-W', '20')
            with subprocess.Popen(['stdbuf', '-oL', *listen], stdout=subprocess.PIPE, text=True) as listener:
                next(line for line in listener.stdout if line.startswith('Subscribed'))
                subprocess.run(self.command('mosquitto_pub', server, 'a2', '-i', 'a1', '-t', 'edgelog/1/hb/a2', '-n'), check=True)
                server.port = self.port
                self.publish(server, 'gateway', 'edgelog/1/ack/a1', 'still here')
                self.assertIn('still here', listener.stdout.read())

    def test_a_folder_that_allows_any_client_id_keeps_that(self):
        for own_ids, expected in ((None, True), (False, False), (None, False), (True, True)):
            mosquitto.write_cloud(self.dir, self.port, [], own_ids=own_ids)
            self.assertEqual(mosquitto.OWN_IDS in Path(self.conf).read_text(), expected)

    def test_another_server_accepts_the_same_sites_and_makes_no_second_ca(self):
        with tempfile.TemporaryDirectory() as other:
            mosquitto.export(self.dir, f'{other}/servers.tar')
            Path(self.dir).rename(f'{other}/first')
            Path(self.dir).mkdir()
            subprocess.run(['tar', '-xf', f'{other}/servers.tar', '-C', self.dir], check=True)
            self.assertEqual([key.name for key in Path(self.dir).glob('*.key')], ['server.key'])
            with self.assertRaisesRegex(ValueError, 'the server that has the CA'):
                mosquitto.write_cloud(self.dir, self.port, ['a3'])
            for name in ('a1.pem', 'a1.key'):
                shutil.copy(f'{other}/first/{name}', self.dir)
        with Server(self.conf, self.tls):
            self.assertIn('RC:16', self.says('a1', 'edgelog/1/hb/a1').stdout)

    def test_an_ipv6_address_is_one_name_however_it_is_written(self):
        mosquitto.write_cloud(self.dir, self.port, [], tls_port=self.tls, names=['[2001:db8::a]'])
        before = Path(self.dir, 'server.pem').read_text()
        mosquitto.write_cloud(self.dir, self.port, [], tls_port=self.tls, names=['2001:DB8:0::A'])
        mosquitto.write_cloud(self.dir, self.port, ['a3'])
        self.assertEqual(Path(self.dir, 'server.pem').read_text(), before)
        self.assertIn(f'listener {self.tls}\n', Path(self.conf).read_text())

    def test_running_again_adds_names_and_keeps_certificates(self):
        before = {file.name: file.read_text() for file in Path(self.dir).glob('*.pem')}
        mosquitto.write_cloud(self.dir, self.port, ['a1'], tls_port=self.tls)
        self.assertEqual(before, {file.name: file.read_text() for file in Path(self.dir).glob('*.pem')})
        mosquitto.write_cloud(self.dir, self.port, [], tls_port=self.tls, names=['10.0.0.7'])
        names = subprocess.run(['openssl', 'x509', '-in', f'{self.dir}/server.pem', '-noout', '-ext', 'subjectAltName'],
                               capture_output=True, text=True).stdout
        for name in ('IP Address:10.0.0.7', 'DNS:mqtt.example.com', 'DNS:localhost'):
            self.assertIn(name, names)
        with self.assertRaises(ValueError):
            mosquitto.write_cloud(self.dir, self.port, [], tls_port=self.tls, names=['a b'])


class Files(Case):
    def test_users_are_added_and_never_replaced(self):
        first = mosquitto.write_cloud(self.dir, 1, ['a1'])
        subprocess.run(['mosquitto_passwd', '-b', f'{self.dir}/passwd', 'by-hand', 'secret'], check=True)
        with open(f'{self.dir}/acl', 'a') as acl:
            acl.write('\nuser by-hand\ntopic read site/#\n')
        second = mosquitto.write_cloud(self.dir, 1, ['a2'])
        self.assertEqual(set(second['passwords']), {'a1', 'a2', 'gateway', 'monitor'})
        self.assertEqual(second['passwords']['a1'], first['passwords']['a1'])
        users = [line.split(':')[0] for line in Path(self.dir, 'passwd').read_text().splitlines()]
        self.assertEqual(users, ['a1', 'a2', 'gateway', 'monitor', 'by-hand'])
        rights = Path(self.dir, 'acl').read_text()
        for user in ('a1', 'a2', 'by-hand'):
            self.assertEqual(rights.count(f'user {user}\n'), 1)

    def test_running_again_keeps_passwords_and_adds_agents(self):
        first = mosquitto.write_cloud(self.dir, 1, ['a1'])
        before = Path(first['passwords']['a1']).read_text()
        second = mosquitto.write_cloud(self.dir, 1, ['a1', 'a2'])
        self.assertEqual(Path(second['passwords']['a1']).read_text(), before)
        self.assertIn('a2', second['passwords'])
        self.assertNotIn(before.strip(), Path(self.dir, 'passwd').read_text())

    def test_bad_agent_ids_are_refused(self):
        for agent in ('', 'A', 'a/b', 'a+', '#', 'gateway', 'a' * 65, 'a\nuser x'):
            with self.assertRaises(ValueError):
                mosquitto.write_cloud(self.dir, 1, [agent])

    def test_an_anonymous_site_stays_on_loopback(self):
        with self.assertRaises(ValueError):
            mosquitto.write_site(self.dir, 1, host='0.0.0.0')


class Site(Case):
    def test_what_devices_send_while_the_agent_is_away_survives_a_restart(self):
        port = free_port()
        conf = mosquitto.write_site(self.dir, port)['conf']
        away = ['mosquitto_sub', '-h', '127.0.0.1', '-p', str(port), '-V', 'mqttv5', '-q', '1', '-i', 'agent', '-c',
                '-x', '86400', '-t', 'site/#', '-W', '20']
        with Server(conf, port) as server:
            subprocess.run([*away, '-E'], check=True)
            for text in ('one', 'two'):
                self.assertEqual(self.publish(server, None, 'site/d', text).returncode, 0)
        with Server(conf, port):
            got = subprocess.run([*away, '-C', '2'], capture_output=True, text=True)
            self.assertEqual(got.stdout.split(), ['one', 'two'])

    def test_devices_and_agent_need_no_password_on_loopback(self):
        port = free_port()
        with Server(mosquitto.write_site(self.dir, port)['conf'], port) as server:
            self.assertEqual(self.heard(server, None, ['site/#'], [(None, 'site/d/event', 'x')]), ['site/d/event x'])

    def test_a_packet_size_stays_until_another_is_named(self):
        port = free_port()
        command = [sys.executable, ROOT / 'deploy/mosquitto.py', 'site', '--dir', self.dir, '--port', str(port)]
        for flags in ['--max-packet-size', '2000'], []:
            subprocess.run([*command, *flags], check=True, capture_output=True)
        with Server(f'{self.dir}/mosquitto.conf', port) as server:
            self.assertEqual(self.publish(server, None, 'site/d', 'x').returncode, 0)
        self.assertIn('max_packet_size 2000\n', Path(self.dir, 'mosquitto.conf').read_text())

    def test_with_users_they_do(self):
        port = free_port()
        made = mosquitto.write_site(self.dir, port, users=['devices', 'agent'])
        self.passwords = made['passwords']
        with Server(made['conf'], port) as server:
            self.assertNotEqual(self.publish(server, None, 'site/d', 'x').returncode, 0)
            self.assertEqual(self.heard(server, 'agent', ['site/#'], [('devices', 'site/d', 'x')]), ['site/d x'])


def setup_module():
    if not shutil.which('mosquitto_sub'):
        raise unittest.SkipTest('mosquitto-clients is not installed')
