"""Before a hub's mapping changes, `agent try` lists the detectors and alarm rules that would stop."""

import re

import pytest
from procs import write_text

from tests.cli.managed_world import ManagedWorld

ENTITIES = {
    'binary_sensor/esp/flame': {'dev_cla': 'heat', 'dev': {'ids': 'b', 'name': 'Boiler'}},
    'sensor/esp/flow': {'dev_cla': 'temperature', 'unit_of_meas': '°C', 'dev': {'ids': 'b'}},
    'sensor/roof/solar': {'dev_cla': 'energy', 'unit_of_meas': 'kWh', 'stat_cla': 'total'},
}
OWN = 'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\ndetectors = ["Boiler/flame"]\nreturned = ["roof/*"]\n'


class StoppedRules(ManagedWorld):
    def tried(self, mapping='homeassistant'):
        return self.ask('try', 'a1', '--mapping', mapping)

    def announce(self):
        site = self.site('a1', self.subscriber('site', write_text(self.folder / 'own.toml', OWN))).start()
        self.until(site.ready, 'the input has subscribed')
        device = self.device()
        for path, settings in ENTITIES.items():
            self.publish(device, f'homeassistant/{path}/config', {'stat_t': path, **settings})
        self.until(lambda: site.metric('input_messages_total') >= len(ENTITIES), 'all are announced')
        return site

    def set_rules(self):
        self.start(
            'watch', self.bin / 'edgelog', 'watch', '--brokers', self.log.brokers, '--admin', f'127.0.0.1:{self.next_port()}'
        )
        for rule in (
            'a1/Boiler --field flow/temperature_c --above 80',
            'a1/* --field temperature_c --below 5',
            'a1/* --field energy_returned_wh --above 9',
            'a2/esp --field temperature_c --above 70',
        ):
            self.until(lambda rule=rule: self.edgelog('device', 'set', *rule.split()).returncode == 0, f'{rule} is set')

    def check(self, done):
        self.assertEqual(
            re.findall('Would stop: (.*)', done.stdout),
            [
                'the detector a1/Boiler/flame, unless `detectors` names "Boiler/flame"',
                'the rule "energy_returned_wh above 9" of a1/*, for a1/roof/solar',
            ],
        )
        self.assertIn('1 detector and 1 alarm rule would stop', done.stderr)

    @pytest.mark.full
    def test_only_rules_that_lose_their_key_or_field_are_listed(self):
        self.announce()
        self.assertIn('1 detector would stop. Alarm rules were not checked', self.tried().stderr)
        self.set_rules()
        self.check(self.tried())
        self.assertNotIn('would stop', self.tried(self.folder / 'own.toml').stderr)
        self.assertIn('were not checked', self.tried('json').stderr)
