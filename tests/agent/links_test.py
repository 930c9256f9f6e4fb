"""An enrolled site behind a NAT, behind an HTTP proxy, and behind a firewall that leaves one port open.

./run test tests/agent/links_test.py [CLASS[.TEST]...]
"""

import os
import re
import shutil
import subprocess

import pytest
from procs import port_answers, write_text

from tests.agent.link_parts import Middle, Proxy
from tests.agent.link_site import TIMEOUT, LinkCase
from tests.enrol.enrolled_server import EnrolledServer
from tests.support import harness

BASE = 27900  # the five ports of the server
NAME = 'log.invalid'  # only the proxy reaches it


class Enrolled(LinkCase):
    def start_server(self, name, *serve_flags):
        self.server = EnrolledServer(self.bin, self.folder / 'server', BASE, f'127.0.0.1:{self.kafka}', serve_flags=serve_flags)
        self.addCleanup(self.server.stop)
        self.server.set_up('init', name).start()
        self.code = self.server.run('invite', 'a1', '--code-only')

    def enrol(self, *flags, **variables):
        direct = {name: value for name, value in os.environ.items() if not name.lower().endswith('_proxy')}
        return subprocess.run(
            [self.bin / 'edgelog-agent', 'enrol', self.code, '--data', self.folder / 'a1', *map(str, flags)],
            capture_output=True,
            text=True,
            env=direct | variables,
            timeout=TIMEOUT,
            check=False,
        )

    def assert_enrols(self, *flags, **variables):
        done = self.enrol(*flags, **variables)
        self.assertEqual(done.returncode, 0, done.stderr)

    def await_renewal(self, proxy, target, before):
        self.wait(lambda: proxy.asked.count(target) > before, 'the agent asks for a renewal')
        self.post('doors')
        self.await_acknowledged(1)
        self.await_ready()
        self.assertNotIn('cannot renew', self.agent.log.read_text())


@pytest.mark.full
class Nat(Enrolled):
    def test_a_dropped_connection_is_dialled_again_long_before_the_keep_alive(self):
        self.start_server('127.0.0.1')
        self.assert_enrols()
        nat = Middle(self, self.server.mqtt_port)
        self.start_agent('--uplink-servers', f'127.0.0.1:{nat.port}', '--uplink-keep-alive', '1h')
        self.post('doors')
        self.await_acknowledged(1)
        nat.forget()
        self.post('doors')
        self.await_acknowledged(2)
        self.assertEqual(nat.connections, 2)


@pytest.mark.full
class Expiry(Enrolled):
    def test_a_site_that_reaches_no_renewal_raises_an_alert_that_outlasts_its_connection(self):
        def status():
            return self.call('edgelog', 'status', '--brokers', f'127.0.0.1:{self.kafka}').stdout

        self.start_server('127.0.0.1', '--lifetime', '29d')
        self.assert_enrols()
        closed = harness.free_port()
        self.start_agent('--uplink-enrol', f'127.0.0.1:{closed}')
        self.wait(lambda: f'TCP port {closed} of 127.0.0.1' in status(), 'the alert names the port')
        self.assertRegex(status(), r'cannot connect after \d{4}-\d\d-\d\d')
        self.agent.kill()
        harness.until(lambda: 'offline' in status().lower(), 'the site is offline')
        self.assertIn(f'TCP port {closed} of 127.0.0.1', status())


class HttpProxy(Enrolled):
    def test_the_proxy_of_enrolment_serves_renewal_and_uplink(self):
        self.start_server(NAME)
        proxy = Proxy(self, [BASE, BASE + 1], 'site:p@ss+word')
        at = f'127.0.0.1:{proxy.port}'
        for url, reason in (
            (at, 'wants a login'),
            (f'http://site:wrong@{at}', 'refuses the login'),
            (f'http://site:wrong@127.0.0.1:{Proxy(self, [], "site:x", 401).port}', 'refuses the login'),
            (f'http://127.0.0.1:{harness.free_port()}', 'cannot connect: Connection refused'),
            (f'http://127.0.0.1:{Proxy(self, []).port}', f'refuses a tunnel to {NAME}:{BASE}'),
            (f'socks5://{at}', 'only HTTP proxies'),
        ):
            done = self.enrol('--proxy', url)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(reason, done.stderr)
            self.assertNotIn('wrong', done.stderr)
        self.assert_enrols(https_proxy=f'http://site:p%40ss+word@{at}/')
        self.assertEqual(proxy.asked, [f'{NAME}:{BASE}', f'{NAME}:{BASE + 1}'])
        self.start_agent()
        self.await_renewal(proxy, f'{NAME}:{BASE}', 1)

    def test_the_setting_beats_what_enrolment_used(self):
        self.start_server('127.0.0.1')
        first, second = Proxy(self, [BASE, BASE + 1]), Proxy(self, [BASE])
        self.assert_enrols('--proxy', f'127.0.0.1:{first.port}')
        self.start_agent(settings=f'[uplink]\nproxy = "http://127.0.0.1:{second.port}"\n')
        self.await_unready(f'proxy 127.0.0.1:{second.port} refuses a tunnel to 127.0.0.1:{BASE + 1}')
        second.ports.append(BASE + 1)
        self.await_renewal(second, f'127.0.0.1:{BASE}', 0)
        self.assertEqual(len(first.asked), 2)

    def test_the_variable_counts_in_capitals_too(self):
        self.start_server('127.0.0.1')
        proxy = Proxy(self, [BASE, BASE + 1])
        self.assert_enrols(HTTPS_PROXY=f'http://127.0.0.1:{proxy.port}')
        self.assertEqual(proxy.asked, [f'127.0.0.1:{BASE}', f'127.0.0.1:{BASE + 1}'])

    def test_a_password_that_all_can_read_is_warned_of(self):
        conf = self.folder / 'readable.toml'
        conf.write_text(f'[uplink]\nproxy = "http://site:secret@127.0.0.1:{Proxy(self, []).port}"\n')
        for mode, warns in ((0o644, True), (0o640, False)):
            conf.chmod(mode)
            said = self.call(
                'edgelog-agent',
                '--config',
                conf,
                '--id',
                'a1',
                '--data',
                self.folder / 'a1',
                '--stdin',
                'json',
                '--admin',
                f'127.0.0.1:{harness.free_port()}',
                '--drain',
                '1s',
            ).stderr
            self.assertEqual('can read the password in uplink.proxy' in said, warns, said)
            self.assertNotIn('secret', said)

    def test_no_proxy_is_obeyed(self):
        self.start_server('127.0.0.1')
        self.assert_enrols(https_proxy=f'http://127.0.0.1:{Proxy(self, []).port}', no_proxy='example.com, 127.0.0.1')
        self.assertFalse((self.folder / 'a1/enrolment/proxy').exists())


@pytest.mark.full
class OnePort(Enrolled):
    def test_haproxy_serves_enrolment_and_uplink_as_the_manual_says(self):
        haproxy = shutil.which('haproxy', path=os.environ['PATH'] + ':/usr/sbin')
        if not haproxy:
            harness.skip('no haproxy')
        self.start_server(NAME)
        port = harness.free_port()
        text = re.search(r'```haproxy\n(.*?)```', (harness.ROOT / 'docs/install/links.md').read_text(), re.S)[1]
        for usual, ours in ((':::443 v4v6', f'127.0.0.1:{port}'), (':8443', f':{BASE}'), (':8883', f':{BASE + 1}')):
            self.assertIn(usual, text)
            text = text.replace(usual, ours)
        router = self.start('haproxy', haproxy, '-n', '100', '-f', write_text(self.folder / 'haproxy.cfg', text))
        harness.wait_until(lambda: port_answers(port), 'HAProxy listens', TIMEOUT, [router])
        firewall = Proxy(self, [port])
        self.assert_enrols('--proxy', f'127.0.0.1:{firewall.port}', '--port', port)
        self.start_agent()
        self.await_renewal(firewall, f'{NAME}:{port}', 3)
        self.assertNotIn(f':{BASE}', (self.folder / 'a1/enrolment/enrolled.toml').read_text())
