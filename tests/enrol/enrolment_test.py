"""Invitation, enrolment, renewal and revocation, with the real programs and Mosquitto.

./run test tests/enrol/enrolment_test.py [CLASS[.TEST]...]
"""

import concurrent.futures
import contextlib
import os
import re
import select
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import mosquitto
import pytest
from procs import Process, find_mosquitto, get, metrics, port_answers, ready, wait_until

from tests.enrol.enrolled_server import NOBODY, EnrolledServer
from tests.support import harness
from tests.support.agent import Agent
from tests.support.harness import options

BASE = 27400
BROKERS = f'127.0.0.1:{BASE}'
YEAR = 365 * 86_400
TIMEOUT = 90
# A process under this sees a wall clock that is SHIFT_S seconds off. OpenSSL asks time().
SHIFTED_CLOCK = """#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *at) {
  int result = syscall(SYS_clock_gettime, id, at);
  if (result == 0 && id == CLOCK_REALTIME) at->tv_sec += atol(getenv("SHIFT_S"));
  return result;
}
time_t time(time_t *to) {
  struct timespec at;
  clock_gettime(CLOCK_REALTIME, &at);
  return to ? *to = at.tv_sec : at.tv_sec;
}
"""


def openssl(*words):
    return subprocess.run(['openssl', *map(str, words)], capture_output=True, text=True, check=True).stdout


def expiry(certificate):
    return ssl.cert_time_to_seconds(openssl('x509', '-in', certificate, '-noout', '-enddate').strip().partition('=')[2])


class Session:
    """An MQTT 3.1.1 connection with a site's certificate that stays open. `accepted` tells whether it got in."""

    def __init__(self, server, files, client_id='any'):
        context = ssl.create_default_context(cafile=files[0])
        context.load_cert_chain(files[1], files[2])
        body = b'\0\4MQTT\4\2\1\0' + bytes([0, len(client_id)]) + client_id.encode()
        self.socket = context.wrap_socket(socket.socket(), server_hostname='127.0.0.1')
        self.socket.settimeout(TIMEOUT)
        try:
            self.socket.connect(('127.0.0.1', server.mqtt_port))
            self.shown = self.socket.getpeercert()
            self.accepted = self.ask(bytes([0x10, len(body)]) + body) == b'\x20\2\0\0'
        except OSError:
            self.accepted = False

    def ask(self, packet):
        def exchange():
            self.socket.sendall(packet)
            return self.socket.recv(4)

        try:
            # On Debian 13, Python reports the reset of one TLS socket again for the next one that the same thread reads.
            with ThreadPoolExecutor(1) as thread:
                return thread.submit(exchange).result()
        except OSError:
            return b''

    def is_open(self):
        return self.ask(b'\xc0\0') == b'\xd0\0'

    def __del__(self):
        self.socket.close()


class Router:
    """Forwards connections to a port, as the router of a site does."""

    def __init__(self, case, port):
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.port, self.target, self.connections = self.listener.getsockname()[1], port, 0
        self.forwarding = False
        self.forgets, self.ends = threading.Event(), threading.Event()
        thread = threading.Thread(target=self.serve)
        thread.start()
        case.addCleanup(thread.join)
        case.addCleanup(self.ends.set)

    def serve(self):
        with self.listener:
            while not self.ends.is_set():
                if select.select([self.listener], [], [], 0.05)[0]:
                    self.connections += 1
                    with self.listener.accept()[0] as site, socket.create_connection(('127.0.0.1', self.target)) as server:
                        site.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))  # closes with a reset
                        self.forwarding = True
                        with contextlib.suppress(ConnectionError):
                            self.forward(site, server)
                        self.forwarding = False
                        self.forgets.clear()

    def forward(self, site, server):
        if site.recv(8, socket.MSG_PEEK) == b'CONNECT ':  # as an HTTP proxy
            site.recv(4096)
            site.sendall(b'HTTP/1.1 200 OK\r\n\r\n')
        while not self.ends.is_set() and not self.forgets.is_set():
            for source in select.select([site, server], [], [], 0.05)[0]:
                if not (data := source.recv(65536)):
                    return
                (server if source is site else site).sendall(data)


class Site:
    def __init__(self, case, folder, environment=None):
        self.data, self.environment = case.dir / folder, environment or {}
        self.files = [self.data / 'enrolment' / name for name in ('ca.pem', 'site.pem', 'site.key')]
        case.sites += 1
        self.agent = Agent(
            options.bin,
            folder,
            case.dir / f'{folder}.log',
            '--data',
            self.data,
            lines='plain-json',
            admin_port=BASE + 50 + case.sites,
            environment=self.environment,
        )
        self.admin, self.acknowledged, self.stop = self.agent.admin, self.agent.acknowledged, self.agent.close
        case.addCleanup(self.stop)

    def attempt(self, code):
        return subprocess.run(
            [options.bin / 'edgelog-agent', 'enrol', code, '--data', self.data],
            capture_output=True,
            text=True,
            env={**os.environ, **self.environment},
            timeout=TIMEOUT,
        )

    def enrol(self, code):
        done = self.attempt(code)
        assert done.returncode == 0 and 'Connected' in done.stdout, done.stderr
        return self

    def send(self):
        """Returns when the log has one more event."""
        if not self.agent.running():
            self.stop()
            self.agent.start()
        wait_until(lambda: metrics(self.admin), 'the agent runs', TIMEOUT, [self.agent])
        self.agent.deliver({'stream': 'doors', 'device': 'front', 'open': True}, TIMEOUT)
        assert metrics(self.admin)['edgelog_agent_input_refused_total{input="stdin"}'] == 0, 'that was a dead letter'


class Case(unittest.TestCase):
    def setUp(self):
        self.dir, self.sites = Path(tempfile.mkdtemp(prefix='edgelog-enrolment-')), 0
        self.dir.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.dir)

    def start_broker(self):
        broker = Process(
            'broker',
            [
                options.bin / 'edgelog-broker',
                '--data',
                self.dir / 'broker',
                '--listen',
                BROKERS,
                '--admin',
                f'127.0.0.1:{BASE + 1}',
            ],
            self.dir / 'broker.log',
        ).start()
        self.addCleanup(broker.kill)
        wait_until(lambda: ready(f'http://127.0.0.1:{BASE + 1}'), 'the broker is ready', TIMEOUT, [broker])
        return broker

    def server(self, number=1, serve_flags=()):
        server = EnrolledServer(options.bin, self.dir / f'log{number}', BASE + 10 * number, BROKERS, serve_flags=serve_flags)
        self.addCleanup(server.stop)
        return server

    def first_server(self, gateway=False, serve_flags=()):
        if gateway:
            self.start_broker()
        return self.server(1, serve_flags).set_up('init', '127.0.0.1').start(gateway)

    def site(self, server, name, *flags, folder=None):
        return Site(self, folder or name).enrol(server.run('invite', name, '--code-only', *flags))

    def shifted(self, seconds):
        library = self.dir / 'clock.so'
        if not library.exists():
            subprocess.run(['cc', '-shared', '-fPIC', '-o', library, '-x', 'c', '-'], input=SHIFTED_CLOCK, text=True, check=True)
        return {'LD_PRELOAD': str(library), 'SHIFT_S': str(int(seconds)), 'ASAN_OPTIONS': harness.ASAN_WITH_PRELOAD}

    def assert_refused(self, done, reason):
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(reason, done.stderr)


class OneServer(Case):
    @pytest.mark.first
    def test_a_site_enrols_sends_and_is_revoked_while_connected(self):
        server = self.first_server(gateway=True)
        command = server.run('invite', 'ams-1', '--site', 'west').split()
        self.assertEqual(command[:3], ['sudo', 'edgelog-agent', 'enrol'])
        site, other = Site(self, 'ams-1').enrol(command[3]), self.site(server, 'ams-2')
        site.send()
        stored = subprocess.run(
            [options.bin / 'edgelog', 'consume', 'doors', '--from', 'start', '--brokers', BROKERS],
            capture_output=True,
            text=True,
            check=True,
        )
        self.assertRegex(stored.stdout, r'west/front\s.*"open":true')
        self.assertEqual(site.files[2].stat().st_mode & 0o777, 0o600)
        secret = site.files[2].read_text().splitlines()[1].encode()
        self.assertFalse([file for file in server.folder.rglob('*') if file.is_file() and secret in file.read_bytes()])
        bystander = Session(server, other.files)

        server.run('revoke', 'ams-1')
        wait_until(lambda: metrics(site.admin)['edgelog_agent_uplink_connected'] == 0, 'the site is cut off', TIMEOUT)
        self.assertFalse(Session(server, site.files).accepted)
        self.assertTrue(bystander.is_open())
        self.assertRegex(server.run('list'), r'ams-1 +revoked.*\nams-2 +enrolled')
        site.stop()
        site.agent.start()
        wait_until(lambda: 'ams-1 is revoked' in get(f'{site.admin}/readyz')[1], 'the agent says why', TIMEOUT, [site.agent])

        site.stop()
        self.assert_refused(site.attempt(server.run('invite', 'ams-3', '--code-only')), 'this machine has the log of ams-1')
        site.enrol(server.run('invite', 'ams-1', '--code-only')).send()

    def test_enrol_with_listen_prints_a_login_with_which_a_device_reaches_the_log(self):
        server, data, config = self.first_server(gateway=True), self.dir / 'site', self.dir / 'agent.toml'
        config.write_text((harness.ROOT / 'deploy/etc/agent.toml').read_text().replace('/var/lib/edgelog-agent', str(data)))
        command = [options.bin / 'edgelog-agent', 'enrol', server.run('invite', 'ams-1', '--code-only'), '--config', config]
        with socket.create_server(('127.0.0.1', 1883)):
            self.assert_refused(subprocess.run([*command, '--listen'], capture_output=True, text=True, check=False), '1883')
        printed = subprocess.run([*command, '--listen'], capture_output=True, text=True, check=True).stdout
        told = dict(re.findall(r'^  (\w+) +(\S+)', printed, re.MULTILINE))
        agent = Agent(options.bin, 'site', self.dir / 'site.log', '--config', config).start()
        self.addCleanup(agent.close)
        agent.await_ready()
        publish = ['mosquitto_pub', '-h', '127.0.0.1', '-p', told['port'], '-q', '1', '-t', 'events/doors/front', '-m', '{}']
        self.assertEqual(subprocess.run(publish, capture_output=True, timeout=TIMEOUT, check=False).returncode, 5)
        subprocess.run([*publish, '-u', told['user'], '-P', told['password']], check=True, timeout=TIMEOUT)
        wait_until(lambda: agent.acknowledged() == 1, 'the log has the event', TIMEOUT, [agent])

    def test_bad_codes_are_refused_by_name(self):
        server = self.first_server()
        late = server.run('invite', 'late', '--code-only', '--valid', '1s')
        expired_at = time.time() + 1
        code, site = server.run('invite', 'a', '--code-only'), Site(self, 'a')
        self.assert_refused(site.attempt(code[:-5]), 'mistyped or incomplete')
        self.assert_refused(site.attempt(server.run('invite-server')), 'it is for a server')
        site.enrol(code)
        thief = Site(self, 'thief')
        self.assert_refused(thief.attempt(code), 'used code: another machine enrolled as a')
        self.assert_refused(server.attempt('invite', 'a'), 'add --replace')
        self.assert_refused(server.attempt('invite', 'gateway'), 'reserved')
        self.assert_refused(server.attempt('revoke', 'typo'), 'knows no site typo')
        withdrawn = server.run('invite', 'b', '--code-only')
        server.run('revoke', 'b')
        self.assert_refused(thief.attempt(withdrawn), 'revoked code: b was revoked')
        copy = shutil.copytree(server.home, self.dir / 'copy')  # with the same CA and address
        unknown = subprocess.run([server.program, 'invite', 'c', '--code-only', '--dir', copy], capture_output=True, text=True)
        self.assert_refused(thief.attempt(unknown.stdout), 'unknown code')
        wait_until(lambda: time.time() > expired_at, 'the code expires')
        self.assert_refused(thief.attempt(late), 'expired code: the invitation of late')

    def test_a_lost_answer_is_asked_for_again(self):
        server = self.first_server()
        code, site = server.run('invite', 'a', '--code-only'), Site(self, 'a')
        (site.data / 'enrolment/ca.pem.new/in-the-way').mkdir(parents=True)  # the answer cannot be stored
        self.assertEqual(site.attempt(code).returncode, 1)
        self.assertRegex(server.run('list'), 'a +enrolled')
        server.service.kill()
        self.assertIn('Connection refused', site.attempt(code).stderr)
        server.service.start()
        wait_until(lambda: ready(server.admin), 'the service is back', TIMEOUT, [server.service])
        shutil.rmtree(site.data / 'enrolment/ca.pem.new')
        key = site.enrol(code).files[2].read_text()
        self.assertEqual(site.enrol(code).files[2].read_text(), key)

    def test_a_site_disconnects_nobody_else(self):
        server = self.first_server(gateway=True)
        victim, rogue = self.site(server, 'victim'), self.site(server, 'rogue')
        session = Session(server, victim.files, 'victim')
        gateway_id = server.gateway.log.read_text().partition(': gateway gateway-')[2][:16]
        self.assertEqual(len(gateway_id), 16)
        for client_id in ('victim', f'gateway-{gateway_id}'):
            self.assertTrue(Session(server, rogue.files, client_id).accepted)
        self.assertTrue(session.is_open())
        rogue.send()
        self.assertNotIn('connection lost', server.gateway.log.read_text())
        rogue.stop()  # It would connect again and displace the next client, which has the same id.
        foreign = subprocess.run(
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
                '--cafile',
                rogue.files[0],
                '--cert',
                rogue.files[1],
                '--key',
                rogue.files[2],
                '-t',
                'edgelog/1/state/victim',
                '-m',
                'offline',
            ],
            capture_output=True,
            text=True,
        )
        self.assertIn('Not authorized', foreign.stdout + foreign.stderr)

    def test_a_replaced_key_works_until_the_new_one_enrols(self):
        server = self.first_server()
        old = self.site(server, 'a')
        code = server.run('invite', 'a', '--replace', '--code-only')
        self.assertTrue(Session(server, old.files).accepted)
        new = Site(self, 'new').enrol(code)
        wait_until(lambda: not Session(server, old.files).accepted, 'the old key is refused', TIMEOUT)
        wait_until(lambda: Session(server, new.files).accepted, 'the new key is accepted', TIMEOUT)

    def test_mosquitto_is_not_root_and_cannot_read_the_ca_key(self):
        server = self.first_server()
        ca_key = (server.home / 'ca.key').read_text().splitlines()[1]
        self.assertFalse([file for file in server.files.iterdir() if ca_key in file.read_text()])
        if server.has_users:
            self.assertIn(f'Uid:\t{NOBODY}\t{NOBODY}\t{NOBODY}', Path(f'/proc/{server.mosquitto_pid()}/status').read_text())
            read = subprocess.run(
                ['cat', server.home / 'ca.key'], user=NOBODY, group=NOBODY, extra_groups=[], capture_output=True
            )
            self.assertIn(b'Permission denied', read.stderr)
        os.kill(server.mosquitto_pid(), signal.SIGKILL)
        self.assertEqual(server.mosquitto.child.wait(TIMEOUT), 1)

    def test_mosquitto_owns_the_files_that_it_reads_and_issues_no_tickets(self):
        server = self.first_server()
        session = Session(server, self.site(server, 'a').files)
        self.assertTrue(session.accepted and session.is_open())
        self.assertFalse(session.socket.session.has_ticket)
        process = Path(f'/proc/{server.mosquitto_pid()}')
        conf = Path((process / 'cmdline').read_text().split('\0')[2])
        user = int(re.search(r'Uid:\t(\d+)', (process / 'status').read_text())[1])
        files = re.findall(r'^(?:acl|password)_file (.*)', conf.read_text(), re.M)
        self.assertEqual([(os.stat(file).st_uid, os.stat(file).st_mode & 0o777) for file in files], [(user, 0o600)] * 2)

        with open(server.files / 'mosquitto.conf', 'a') as original:
            original.write('log_type information\n')
        os.kill(server.mosquitto.pid, signal.SIGHUP)
        wait_until(lambda: 'log_type information' in conf.read_text(), 'a reload takes the change', TIMEOUT)
        self.assertTrue(session.is_open())

    def test_only_the_enrolment_service_of_this_ca_gets_the_secret(self):
        server = self.first_server()
        code = server.run('invite', 'a', '--code-only')
        server.service.stop()
        foreign = self.server(2).set_up('init', '127.0.0.1')
        impostors = {
            'its own Mosquitto': (server.files / 'server.pem').read_text()
            + (server.files / 'ca.pem').read_text()
            + (server.files / 'server.key').read_text(),
            'another CA': (foreign.home / 'service.pem').read_text(),
        }
        for who, pem in impostors.items():
            (server.home / 'service.pem').write_text(pem)
            server.service.start()
            wait_until(lambda: port_answers(server.port), 'it listens', TIMEOUT, [server.service])
            self.assertIn('not an enrolment service of this installation', Site(self, 'a').attempt(code).stderr, who)
            server.service.stop()
        self.assertRegex(server.run('list'), 'a +invited')

    def test_bad_requests_are_refused(self):
        server = self.first_server()
        foreign = self.server(2).set_up('init', '127.0.0.1')

        def status(path, **fields):
            request = urllib.request.Request(f'https://localhost:{server.port}{path}', urllib.parse.urlencode(fields).encode())
            try:
                return urllib.request.urlopen(request, context=ssl.create_default_context(cafile=server.home / 'ca.pem')).status
            except urllib.error.HTTPError as error:
                with error:
                    return error.code

        self.assertEqual(status('/v1/sync', fact='revoke name=a&at=1'), 401)
        self.assertEqual(status('/v1/enrol', secret='x', key='y'), 403)
        self.assertEqual(status('/v1/enrol', secret='x', key=openssl('pkey', '-in', server.files / 'server.key', '-pubout')), 421)
        self.assertEqual(status('/v1/enrol', key='y' * 20_000), 413)
        self.assertEqual(status('/v1/join', secret='../ca.key'), 421)
        for certificate in (server.files / 'server.pem', server.home / 'ca.pem', foreign.files / 'server.pem'):
            self.assertEqual(status('/v1/renew', certificate=certificate.read_text()), 403)


@pytest.mark.full
class Time(Case):
    def test_an_expired_certificate_is_renewed_with_the_clock_at_1970(self):
        self.start_broker()
        server = self.server().set_up('init', '127.0.0.1')
        server.service.command += ['--lifetime', '5s']
        server.start()
        site = Site(self, 'a', self.shifted(60 - time.time()))
        site.attempt(server.run('invite', 'a', '--code-only'))  # on a slow machine it expires before the check
        first = shutil.copy(site.files[1], self.dir / 'first.pem')
        wait_until(lambda: time.time() > expiry(first) + 1, 'the certificate expires')
        self.assertFalse(Session(server, site.files).accepted)
        server.service.stop()
        del server.service.command[-2:]
        site.agent.start()
        wait_until(lambda: 'cannot renew' in get(f'{site.admin}/readyz')[1], 'the agent says why', TIMEOUT, [site.agent])
        server.service.start()
        site.send()
        self.assertGreater(expiry(site.files[1]), time.time() + 0.9 * YEAR)

    def test_revocation_ends_the_certificates_before_a_renewal_too(self):
        server = self.first_server(serve_flags=['--lifetime', '1h'])
        site = self.site(server, 'a')
        first = [site.files[0], shutil.copy(site.files[1], self.dir / 'first.pem'), site.files[2]]
        server.service.stop()
        server.service.environment = self.shifted(1800)
        server.service.start()
        site.agent.start()
        wait_until(lambda: expiry(site.files[1]) > expiry(first[1]), 'the agent renews', TIMEOUT, [site.agent])
        site.stop()
        session = Session(server, first)
        self.assertTrue(session.accepted)
        server.run('revoke', 'a')
        wait_until(lambda: not session.is_open(), 'the connection ends', TIMEOUT)
        self.assertFalse(Session(server, first).accepted or Session(server, site.files).accepted)

    def test_a_register_from_a_backup_learns_later_sites_and_revokes_them(self):
        server = self.first_server()
        backup = (server.home / 'register').read_bytes()
        old = self.site(server, 'a')
        server.service.stop()
        (server.home / 'register').write_bytes(backup)
        server.service.start()
        old.agent.start()
        wait_until(lambda: 'enrolled' in server.run('list'), 'the server knows the site', TIMEOUT, [old.agent])
        old.stop()
        server.run('revoke', 'a')
        self.site(server, 'a', folder='new')
        wait_until(lambda: not Session(server, old.files).accepted, 'the old key is refused', TIMEOUT)

    def test_the_server_renews_its_own_certificate_without_a_restart(self):
        server = self.first_server()
        session = Session(server, (site := self.site(server, 'a')).files)
        before = session.shown['notAfter']
        other = self.site(server, 'b')
        server.service.stop()
        server.service.environment = self.shifted(4 * YEAR)
        server.service.start()
        wait_until(lambda: Session(server, other.files).shown['notAfter'] != before, 'it is renewed', TIMEOUT)
        self.assertTrue(session.is_open() and Session(server, site.files).accepted)


@pytest.mark.full
class ThreeServers(Case):
    def join(self, first, number):
        (self.dir / 'bundle').write_bytes(bytes(range(256)))
        code = first.run('invite-server', '--bundle', self.dir / 'bundle')
        server = self.server(number).set_up('join', code, '--host', '127.0.0.1', '--bundle', self.dir / f'bundle{number}')
        self.assertEqual((self.dir / f'bundle{number}').read_bytes(), bytes(range(256)))
        return server, code

    def test_every_server_accepts_a_site_and_learns_of_its_revocation(self):
        log1 = self.first_server()
        early = self.site(log1, 'early')
        (log2, code), (log3, _) = self.join(log1, 2), self.join(log1, 3)
        stranger = self.server(4)
        self.assert_refused(stranger.attempt('join', code, '--host', '127.0.0.1', *stranger.place()), 'used code')
        log2.run('join', code, '--host', '127.0.0.1', *log2.place())
        log2.start(gateway=False)
        log3.start(gateway=False).service.stop()
        late = self.site(log2, 'late')
        sessions = [Session(server, site.files) for site in (early, late) for server in (log1, log2, log3)]
        self.assertTrue(all(session.accepted for session in sessions))

        partly = log1.attempt('revoke', 'early')
        self.assertEqual(partly.returncode, 1)
        self.assertIn(f'Also on 127.0.0.1:{log2.port}', partly.stdout)
        self.assertIn(f'not reached: 127.0.0.1:{log3.port}. Such a server still accepts early', partly.stderr)
        wait_until(lambda: not sessions[0].is_open() and not sessions[1].is_open(), 'two servers cut it off', TIMEOUT)
        self.assertTrue(sessions[2].is_open())
        log1.stop()
        log3.service.start()  # it hears of it from log2, which joined before it
        wait_until(lambda: not sessions[2].is_open(), 'the third cuts it off', TIMEOUT)
        self.assertFalse(Session(log3, early.files).accepted)
        self.assertTrue(sessions[4].is_open() and sessions[5].is_open())
        log2.run('forget-server', f'127.0.0.1:{log1.port}')
        self.assertIn(f'Also on 127.0.0.1:{log3.port}', log2.run('revoke', 'early'))

    def test_a_site_learns_new_servers_and_renews_there(self):
        log1 = self.first_server(gateway=True, serve_flags=['--lifetime', '1h'])
        site = self.site(log1, 'a')
        log2 = self.join(log1, 2)[0].start()
        site.send()
        wait_until(lambda: f':{log2.mqtt_port}' in site.agent.log.read_text(), 'the agent knows log2', TIMEOUT, [site.agent])
        log1.stop()
        site.send()
        site.stop()
        site.send()
        wait_until(lambda: expiry(site.files[1]) > time.time() + 0.9 * YEAR, 'log2 renews', TIMEOUT, [site.agent])
        log2.run('forget-server', f'127.0.0.1:{log1.port}')
        site.stop()
        site.send()
        settings = site.data / 'enrolment/enrolled.toml'
        wait_until(lambda: f':{log1.mqtt_port}' not in settings.read_text(), 'the agent forgets log1', TIMEOUT, [site.agent])


@pytest.mark.full
class Uplink(Case):
    def as_gateway(self, server, tool, *more):
        password = (server.home / 'gateway.password').read_text().strip()
        return [tool, '-h', '127.0.0.1', '-p', str(server.gateway_port), '-u', 'gateway', '-P', password, '-q', '1', *more]

    def grow_fleet(self, server, sites):
        def packet(kind, *texts, head=b'', tail=b''):
            body = head + b''.join(bytes([0, len(text)]) + text.encode() for text in texts) + tail
            return bytes([kind, len(body)]) + body

        password = (server.home / 'gateway.password').read_text().strip()
        with socket.create_connection(('127.0.0.1', server.gateway_port)) as link:
            link.sendall(packet(0x10, 'fleet', 'gateway', password, head=b'\0\4MQTT\4\xc2\1\0'))
            link.sendall(b''.join(packet(0x30, f'edgelog/1/state/s{n}', tail=b'online') for n in range(sites)))
            wait_until(
                lambda: metrics(server.gateway_admin)['edgelog_gateway_agents'] >= sites, 'the gateway knows them', TIMEOUT
            )

    def test_small_batches_go_without_a_puback_and_a_silent_gateway_is_still_named(self):
        server = self.first_server(gateway=True)
        site = self.site(server, 'a')
        listen = self.as_gateway(
            server, 'mosquitto_sub', '-t', 'edgelog/1/up/+/a/doors', '-t', 'edgelog/1/gateways', '-F', '%q %t'
        )
        with subprocess.Popen(['stdbuf', '-oL', *listen, '-W', str(TIMEOUT)], stdout=subprocess.PIPE, text=True) as listener:
            listener.stdout.readline()  # the gateway's token, so it has subscribed
            for _ in range(5):
                site.send()
            self.assertIn('0', (line[0] for line in listener.stdout if line.endswith('/doors\n')))
            listener.kill()
        os.kill(server.gateway.pid, signal.SIGSTOP)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sent = pool.submit(site.send)
            try:
                wait_until(lambda: 'stay unanswered' in get(f'{site.admin}/readyz')[1], 'the agent says why', TIMEOUT)
            finally:
                os.kill(server.gateway.pid, signal.SIGCONT)
            sent.result()
        self.assertNotIn('the server does not respond', site.agent.log.read_text())

    def test_a_site_of_a_large_fleet_whose_link_drops_does_not_wait_for_a_turn(self):
        server = self.first_server(gateway=True)
        self.grow_fleet(server, 10_000)
        for servers in (1, 2):
            name, routers = f'with-{servers}', [Router(self, server.mqtt_port) for _ in range(servers)]
            ca, certificate, key = self.site(server, name).files
            site = Site(self, f'{name}-behind-routers')
            site.agent.command += [
                '--id',
                name,
                '--uplink-ca-file',
                str(ca),
                '--uplink-certificate-file',
                str(certificate),
                '--uplink-key-file',
                str(key),
                '--uplink-servers',
                ','.join(f'127.0.0.1:{router.port}' for router in routers),
            ]
            site.send()
            for _ in range(3):  # with a wait of up to a minute, 1 run in 700 would pass
                site.send()
                time.sleep(5)  # a shorter session counts as a failed attempt
                before = sum(router.connections for router in routers)
                for router in routers:
                    if router.forwarding:
                        router.forgets.set()
                wait_until(
                    lambda all_=routers, before=before: sum(router.connections for router in all_) > before,
                    'the site is back',
                    20,
                    [site.agent],
                )
            site.send()


@pytest.mark.full
class ReleasedSetups(Case):
    def agent_of(self, certified, port, environment=None):
        """Starts Mosquitto on BASE with a certificate that has only a common name, and an agent that dials `port`."""
        pem, key, conf = (self.dir / name for name in ('server.pem', 'server.key', 'mosquitto.conf'))
        openssl(
            'req',
            '-x509',
            '-newkey',
            'ec',
            '-pkeyopt',
            'ec_paramgen_curve:P-256',
            '-nodes',
            '-keyout',
            key,
            '-out',
            pem,
            '-subj',
            f'/CN={certified}',
        )
        conf.write_text(f'user root\nallow_anonymous true\nlistener {BASE} 127.0.0.1\ncertfile {pem}\nkeyfile {key}\n')
        server = Process('mosquitto', [find_mosquitto(), '-c', conf], self.dir / 'mosquitto.log').start()
        self.addCleanup(server.kill)
        wait_until(lambda: port_answers(BASE), 'Mosquitto listens', TIMEOUT, [server])
        site = Site(self, 'a', environment)
        site.agent.command += ['--id', 'a', '--uplink-port', str(port), '--uplink-ca-file', str(pem)]
        return site.agent.start()

    def await_line(self, agent, text):
        wait_until(lambda: text in agent.log.read_text(), f'the agent logs "{text}"', TIMEOUT, [agent])

    def test_a_certificate_may_have_the_address_as_its_common_name(self):
        self.await_line(self.agent_of('127.0.0.1', BASE), 'uplink connected')

    def test_another_address_as_the_common_name_is_refused(self):
        self.await_line(self.agent_of('127.0.0.2', BASE), 'not for 127.0.0.1')

    def test_the_uplink_goes_through_an_https_proxy(self):
        proxy = {'https_proxy': f'https://127.0.0.1:{Router(self, BASE).port}', 'PAHO_C_CLIENT_USE_HTTP_PROXY': 'TRUE'}
        self.await_line(self.agent_of('127.0.0.1', BASE + 1, proxy), 'uplink connected')


class Import(Case):
    def test_copied_certificates_passwords_and_revocations_stay_valid(self):
        self.start_broker()
        server, old = self.server(), self.dir / 'old'
        mosquitto.write_cloud(
            old,
            server.gateway_port,
            ['kept', 'gone', 'plain'],
            tls_port=server.mqtt_port,
            tls_host='127.0.0.1',
            names=['old.example.org'],
            password_port=BASE + 19,
        )
        copies = shutil.copytree(old, self.dir / 'copies')
        kept, gone = ([copies / 'ca.pem', copies / f'{name}.pem', copies / f'{name}.key'] for name in ('kept', 'gone'))
        mosquitto.remove(old, ['gone'])
        server.set_up('init', '127.0.0.1', '--import', old).start()
        self.assertIn(f'listener {BASE + 19} 127.0.0.1\n{mosquitto.OWN_IDS}', (server.files / 'mosquitto.conf').read_text())
        self.assertFalse(Session(server, gone).accepted)
        self.assertIn(('DNS', 'old.example.org'), Session(server, kept).shown['subjectAltName'])

        by_password = Site(self, 'plain')
        by_password.agent.command += [
            '--id',
            'plain',
            '--uplink-port',
            str(server.gateway_port),
            '--uplink-password-file',
            str(copies / 'plain.password'),
        ]
        by_certificate, ten_years = Site(self, 'kept'), expiry(kept[1])
        by_certificate.agent.command += [
            '--id',
            'kept',
            '--uplink-port',
            str(server.mqtt_port),
            '--uplink-ca-file',
            str(kept[0]),
            '--uplink-certificate-file',
            str(kept[1]),
            '--uplink-key-file',
            str(kept[2]),
        ]
        by_password.send()
        by_certificate.send()
        by_certificate.stop()
        by_certificate.agent.command += ['--uplink-enrol', f'127.0.0.1:{server.port}']
        by_certificate.send()
        wait_until(lambda: '1970' in openssl('x509', '-in', kept[0], '-noout', '-startdate'), 'it gets the new dates', TIMEOUT)
        self.assertLess(expiry(kept[1]), ten_years)
        self.site(server, 'new').send()

        for name, site in (('plain', by_password), ('kept', by_certificate)):
            server.run('revoke', name)
            wait_until(lambda site=site: metrics(site.admin)['edgelog_agent_uplink_connected'] == 0, 'it is cut off', TIMEOUT)
        self.assertFalse(Session(server, [old / 'ca.pem', old / 'kept.pem', old / 'kept.key']).accepted)
