"""Before a hub's mapping changes, `agent try` lists the detectors and alarm rules that would stop."""
import re

import pytest

from tests.cli.managed_world import ManagedWorld

ENTITIES = {'binary_sensor/esp/flame': {'dev_cla': 'heat', 'dev': {'ids': 'b', 'name': 'Boiler'}},
            'sensor/esp/flow': {'dev_cla': 'temperature', 'unit_of_meas': '°C', 'dev': {'ids': 'b'}},
            'sensor/roof/forecast': {'dev_cla': 'energy', 'unit_of_meas': 'kWh'}}


class StoppedRules(ManagedWorld):
    def tried(self, mapping='homeassistant-4'):
        return self.ask('try', 'a1', '--mapping', mapping)

    @pytest.mark.full
    def test_only_rules_that_lose_their_key_or_field_are_listed(self):
        site = self.site('a1', self.subscriber('site', 'homeassistant-3')).start()
        self.until(site.ready, 'the input has subscribed')
        device = self.device()
        for path, settings in ENTITIES.items():
            self.publish(device, f'homeassistant/{path}/config', {'stat_t': path, **settings})
        self.until(lambda: site.metric('input_messages_total') >= len(ENTITIES), 'all are announced')
        self.assertIn('1 detector would stop. Alarm rules were not checked', self.tried().stderr)

        self.start('watch', self.bin / 'edgelog', 'watch', '--brokers', self.log.brokers,
                   '--admin', f'127.0.0.1:{self.next_port()}')
        for rule in ('a1/esp --field flow/temperature_c --above 80', 'a1/* --field temperature_c --below 5',
                     'a1/* --field energy_wh --above 9', 'a2/esp --field temperature_c --above 70'):
            self.until(lambda rule=rule: self.edgelog('device', 'set', *rule.split()).returncode == 0, f'{rule} is set')
        done = self.tried()
        self.assertEqual(re.findall('Would stop: (.*)', done.stdout),
                         ['the detector a1/esp/flame, unless `detectors` names "Boiler/flame"',
                          'the rule "flow/temperature_c above 80" of a1/esp, for a1/Boiler/flow',
                          'the rule "energy_wh above 9" of a1/*, for a1/roof/forecast'])
        self.assertIn('1 detector and 2 alarm rules would stop', done.stderr)
        self.assertNotIn('would stop', self.tried('homeassistant-3').stderr)
        self.assertIn('were not checked', self.tried('json').stderr)
