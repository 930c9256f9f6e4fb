"""A server, sites under traffic that take upgrades, and the operator's archives."""

import json
import os
import subprocess
from collections import Counter

from confluent_kafka import Producer
from procs import metrics, say

from tests.cli.managed_world import TIMEOUT, ManagedWorld, Traffic, mapping
from tests.enrol.enrolled_server import NOBODY, give_away
from tests.support import harness
from tests.support.archives import make_key, pack

INSTALLED, GOOD = '10.0.0', '11.0.0'
# The devices number their messages, so one that comes again after a kill is known as a repeat.
NUMBERED = mapping(
    head='[source]\nkind = "numbered"\nnumber = "n"\nincarnation = "boot"\n', event='value = { count = { field = "count" } }'
)


class UpgradeWorld(ManagedWorld):
    def setUp(self):
        super().setUp()
        if os.geteuid() == 0 and not self.server.has_users:
            harness.skip('downloaded code never runs as root, and there is no other user')
        self.key, self.sites = make_key(self.folder, 'release'), []
        (self.folder / 'numbered.toml').write_text(NUMBERED)
        self.program = self.folder / 'edgelog-agent'
        subprocess.run(['strip', '-o', self.program, self.bin / 'edgelog-agent'], check=True)
        self.installed = self.release(INSTALLED, self.program.read_bytes())
        (self.folder / 'opt').mkdir()
        subprocess.run(['tar', '-xzf', self.installed, '-C', self.folder / 'opt'], check=True)

    def release(self, version, program, key=None):
        archive = pack(self.folder, version, program)
        done = self.call('edgelog', 'fleet', 'sign', archive, '--key', key or self.key)
        self.assertEqual(done.returncode, 0, done.stderr)
        return archive

    def good_release(self):
        """The loader ignores what follows a program, so this one differs and still runs."""
        return self.release(GOOD, self.program.read_bytes() + os.urandom(200_000))

    def scripted_release(self, version, lines=''):
        """The real agent, after some lines of shell in which $data is the site's folder."""
        return self.release(
            version, f'export EDGELOG_ARCHIVE=${{0%/bin/*}}; data=${{0%/upgrade*/*/bin/*}}\n{lines}\nexec {self.program} "$@"'
        )

    def add_site(self, name, *, portable=True, key='release', settings='', program=None):
        """Unless it is portable, the site runs the plain program, as under Debian's package. No site is managed."""
        inputs = self.subscriber('site', self.folder / 'numbered.toml', f'filters = ["events/+/{name}"]')
        site = self.site(name, settings + inputs, managed=False)
        site.process.command[0] = str(self.folder / 'opt/edgelog-agent/bin/edgelog-agent' if portable else self.program)
        if program:
            site.process.command[0] = str(program)
        if key:
            for path in (site.data, *site.data.rglob('*')):
                give_away(path, NOBODY, NOBODY)
            done = self.call('edgelog-agent', 'upgrades', 'on', '--key', self.folder / f'{key}.pub', '--config', site.config)
            self.assertEqual(done.returncode, 0, done.stderr)
        site.process.start()
        self.sites.append(site)
        return site

    def start_traffic(self, boot=1):
        for site in self.sites:
            site.await_report()
            self.until(site.ready, f'{site.name} is ready')
        device = self.device()

        def send(number):
            for site in self.sites:
                self.publish(device, f'events/doors/{site.name}', {'boot': boot, 'n': number, 'count': number})

        return Traffic(send, 0.5)

    def assert_each_event_once(self, traffic):
        events = self.await_events('doors', len(self.sites) * traffic.sent)
        expected = Counter((f'{site.name}/{site.name}', number) for site in self.sites for number in range(1, traffic.sent + 1))
        self.assertEqual(Counter((key, value['count']) for key, value in events), expected)
        self.assert_nothing_lost()
        say(f'{len(events):,} events, each once, on {self.log.name}')

    def begin_upgrade(self, *words, trial='5s'):
        log = self.folder / 'upgrade.log'
        log.write_text('')
        return self.start(
            'upgrade',
            self.bin / 'edgelog',
            'fleet',
            'upgrade',
            *words,
            '--brokers',
            self.log.brokers,
            *self.signing('--trial', trial, '--timeout', '60s'),
        )

    def end_upgrade(self, command, *codes):
        code = command.child.wait(5 * TIMEOUT)
        output = command.log.read_text()
        say(output.replace('skipped:', 'skipped,'))  # In a suite's output, that word with a colon counts as a skipped test.
        self.assertIn(code, codes, output)
        return output

    def upgrade(self, code, *words):
        return self.end_upgrade(self.begin_upgrade(*words), code)

    def has_alert(self):
        return 'An upgrade failed' in self.edgelog('status').stdout

    def statuses(self):
        return {name: report['upgrade'] for name, report in self.reports().items()}

    def await_version(self, version, sites):
        def all_run_it():
            reports = self.reports()
            return all(reports[site.name]['version'] == reports[site.name]['upgrade']['running'] == version for site in sites)

        self.until(all_run_it, f'the sites run {version}', [site.process for site in sites])

    def orders(self):
        """The upgrade orders that the log has now, by agent."""
        return {
            key.removeprefix('upgrade/'): value
            for key, value in dict(self.records('edgelog.sites')).items()
            if key.startswith('upgrade/') and value
        }

    def downloads(self):
        return {
            key.removeprefix('download/'): value
            for key, value in dict(self.records('edgelog.sites')).items()
            if key.startswith('download/') and value
        }

    def bytes_sent(self):
        return metrics(self.server.gateway_admin)['edgelog_gateway_download_bytes_total']

    def write_site_record(self, key, value):
        producer = Producer({'bootstrap.servers': self.log.brokers, 'log_level': 0})
        producer.produce('edgelog.sites', key=key, value=value)
        self.assertEqual(producer.flush(60), 0)

    def signed_by_server(self, order):
        done = subprocess.run(
            [self.server.program, 'sign', '--dir', self.server.home],
            input=json.dumps(order) + '\n',
            stdout=subprocess.PIPE,
            text=True,
            check=True,
        )
        return done.stdout.strip()
