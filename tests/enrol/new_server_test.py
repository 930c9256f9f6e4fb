"""A server is lost without a backup. Its sites enrol at a new one with the same address, while their agents run."""

import os
import shutil
import subprocess

import pytest
from procs import wait_until

from tests.enrol.enrolment_test import BROKERS, TIMEOUT, Case
from tests.support.harness import options


@pytest.mark.full
class NewServer(Case):
    def enrol(self, site, code, *flags, typed=None):
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, (typed or '').encode())
        return subprocess.run(
            [options.bin / 'edgelog-agent', 'enrol', code, '--data', site.data, *flags],
            stdin=terminal if typed else subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )

    def consume(self, topic):
        command = [options.bin / 'edgelog', 'consume', topic, '--from', 'start', '--brokers', BROKERS]
        return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False).stdout

    def test_each_site_counts_its_delivered_events_and_sends_them_only_if_asked(self):
        broker, old = self.start_broker(), self.server().set_up('init', '127.0.0.1').start()
        sites = {name: self.site(old, name) for name in ('flag', 'asked', 'script')}
        for site in [*sites.values()] * 3:
            site.send()
        for site in sites.values():  # A copy is written with the transaction after its acknowledgement.
            site.agent.stop()
            site.agent.close()
            site.agent.start()
        old.stop()
        broker.kill()
        for folder in old.folder, self.dir / 'broker':
            shutil.rmtree(folder)

        new = self.first_server(gateway=True)
        codes = {name: new.run('invite', name, '--code-only') for name in sites}
        former = (sites['asked'].data / 'enrolment/ca.pem').read_text()
        self.assert_refused(self.enrol(sites['asked'], codes['asked'], typed='\x04'), 'expected yes or no')
        self.assert_refused(self.enrol(sites['asked'], codes['asked']), '--no-resend')
        self.assertEqual((sites['asked'].data / 'enrolment/ca.pem').read_text(), former)
        for name, flags, typed in ('flag', ['--resend'], None), ('asked', [], 'what?\nyes\n'), ('script', ['--no-resend'], None):
            done = self.enrol(sites[name], codes[name], *flags, typed=typed)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn('still has 3 events', done.stdout)
            if name == 'flag':  # Nobody has a new event yet, so the topic is missing.
                wait_until(lambda: self.consume('doors').count('flag/front') == 3, 'an idle site sends them', TIMEOUT)
        self.assert_refused(self.enrol(sites['script'], codes['script'], '--resend'), 'cannot follow newer ones')

        for site in sites.values():
            site.send()
        wait_until(lambda: 'log_went_back' in self.consume('edgelog.gaps'), 'the rest is reported as lost', TIMEOUT)
        events = self.consume('doors')
        self.assertEqual({name: events.count(f'{name}/front') for name in sites}, {'flag': 4, 'asked': 4, 'script': 1})
        self.assertEqual(self.consume('edgelog.gaps').count('log_went_back'), 1)
