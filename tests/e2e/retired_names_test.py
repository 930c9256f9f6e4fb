"""Sites of 0.9 on which `shelly` means the superseded mapping are upgraded under traffic, and lose no reading.

Their agent is built from git, or taken from `--old DIR`.
"""

import json
import shutil
from collections import Counter

import pytest

from tests.broker.upgrading import build_release
from tests.cli.managed_world import Traffic
from tests.e2e.fleet_upgrade_world import GOOD, UpgradeWorld
from tests.enrol.enrolled_server import NOBODY, give_away

pytestmark = [pytest.mark.full, pytest.mark.apart]

BUNDLE = '[[input]]\nname = "site"\nmapping = "{}"\n'
CHANGE = 'input site: mapping = "shelly" {} other keys.*write mapping = "shelly-2"'


class RetiredNames(UpgradeWorld):
    def setUp(self):
        super().setUp()
        released = self.args.old or build_release('edgelog-agent') or self.skipTest('needs 0.9 in git, or --old')
        self.old = shutil.copy(released / 'edgelog-agent', self.folder / 'agent-0.9')
        self.in_file, self.in_bundle = self.old_site('file', 'shelly'), self.old_site('bundle', 'shelly-2')
        self.write_fleet([self.in_bundle], BUNDLE.format('shelly'))
        self.assertRegex(self.apply(1, '--allow-idle'), 'skipped: its agent is of 0.9.*write mapping = "shelly-2"')
        self.order_as_0_9_would()

    def inputs(self, name, mapping):
        return self.subscriber('site', mapping, f'filters = ["{name}/events/rpc"]')

    def old_site(self, name, mapping):
        site = self.site(name, self.inputs(name, mapping))
        site.process.command[0] = str(self.old)
        for path in (site.data, *site.data.rglob('*')):
            give_away(path, NOBODY, NOBODY)
        done = self.call('edgelog-agent', 'upgrades', 'on', '--key', self.folder / 'release.pub', '--config', site.config)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.sites.append(site.start())
        self.until(site.ready, f'{name} is ready')
        return site

    def order_as_0_9_would(self):
        self.write_fleet([self.in_bundle], BUNDLE.format('shelly-2'))
        self.apply(0, '--allow-idle')
        order = dict(self.records('edgelog.sites'))['order/bundle'].partition('\n')[2]
        order = json.loads(order.replace('shelly-2', 'shelly'))
        order['serial'] += 1
        del order['plain_names']
        self.write_site_record('order/bundle', self.signed_by_server(order))
        self.until(lambda: self.in_bundle.report()['running']['serial'] == order['serial'], 'it runs the old name')

    def meter_traffic(self):
        device = self.device()

        def send(number):
            for site in self.sites:
                status = {'switch:0': {'id': 0, 'aenergy': {'total': number}}}
                self.publish(device, f'{site.name}/events/rpc', {'src': site.name, 'method': 'NotifyStatus', 'params': status})

        return Traffic(send, 0.5)

    def keys_of(self, site):
        return {key for key, _ in self.records('energy') if key.startswith(f'{site.name}/')}

    def problems_of(self, site):
        return ' '.join(problem['text'] for problem in site.report()['problems'])

    def use_numbered_names(self):
        self.in_file.process.stop()
        self.in_file.configure(self.inputs('file', 'shelly-2'))
        self.in_file.start()
        self.write_fleet([self.in_bundle], BUNDLE.format('shelly-2'))
        self.apply(0, '--allow-idle')

    def assert_each_reading_once(self, traffic):
        events = self.await_events('energy', 2 * traffic.sent)
        stored = Counter((key.partition('/')[0], value['energy_wh']) for key, value in events)
        self.assertEqual(stored, Counter((site.name, number) for site in self.sites for number in range(1, traffic.sent + 1)))
        self.assert_nothing_lost()

    def test_a_remote_upgrade_goes_back_and_names_the_setting(self):
        good = self.scripted_release(GOOD)
        with self.meter_traffic() as traffic:
            for site in self.sites:
                output = self.upgrade(1, good, '--agent', site.name, '--yes', '--skip-failed')
                self.assertRegex(output, f'{site.name}: refused: ' + CHANGE.format('would give'))
                self.assertEqual(self.keys_of(site), {f'{site.name}/{site.name}'})
                self.assertRegex(site.report()['version'], r'^0\.9\.')
            self.use_numbered_names()
            self.assertIn('in all: 2 applied', self.upgrade(0, good, '--yes'))
        self.assert_each_reading_once(traffic)
        self.assertEqual([self.problems_of(site) for site in self.sites], ['', ''])

    def test_an_upgrade_by_hand_goes_on_recording_and_raises_a_fault_until_the_name_is_changed(self):
        with self.meter_traffic() as traffic:
            self.await_events('energy', 4)
            for site in (*self.sites, *self.sites):  # The fault outlasts a restart.
                site.process.stop()
                site.process.command[0] = str(self.program)
                site.start()
            for site in self.sites:
                self.assertRegex(self.problems_of(site), CHANGE.format('gives'))
                self.assertEqual((site.report()['mappings'], len(self.keys_of(site))), ({'site': 'shelly'}, 2))
            self.assertIn('Trouble at', self.edgelog('status').stdout)
            self.assertIn('site, with the mapping shelly', self.edgelog('agent', 'describe', 'file').stdout)

            self.use_numbered_names()
            self.until(lambda: all(site.ready() for site in self.sites), 'the faults have ended')
            self.write_fleet([self.in_bundle], BUNDLE.format('shelly'))
            self.apply(0)
            self.in_bundle.process.stop()
            self.until(self.in_bundle.start().ready, 'the plain name is no fault any more')
        self.assert_each_reading_once(traffic)
