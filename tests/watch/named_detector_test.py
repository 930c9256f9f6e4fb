"""An installer follows docs/connect/hubs.md from `subscribe` to a heat alarm, and somebody renames the detector."""

import json
import re
import textwrap

import pytest
from procs import get, write_text

from tests.agent.mqtt_wire import Message
from tests.cli.managed_world import ManagedWorld
from tests.support import harness
from tests.support.alerting import MailServer, start_watch


class NamedDetector(ManagedWorld):
    def announce(self, node, name, kind='heat'):
        settings = {'dev_cla': kind, 'stat_t': f'{node}/state', 'dev': {'ids': node, 'name': name}}
        self.sender.complete(Message(f'homeassistant/binary_sensor/{node}/{kind}/config', json.dumps(settings), 1, retain=True))

    def restart(self, site):
        site.process.stop()
        site.start()
        self.until(site.ready, 'the input has subscribed')

    def await_page(self, site, pattern):
        self.until(lambda: re.search(pattern, get(f'http://{site.admin}/')[1]), f'the page has {pattern}')

    @pytest.mark.full
    def test_it_raises_its_alarm_after_a_rename_and_a_restart(self):
        site, self.sender, mail = self.site('a1', '', managed=False), self.device(), self.enterContext(MailServer())
        self.addCleanup(start_watch(self.bin, self.folder, self.log.brokers, mail.notify_table() + 'level = "danger"\n').stop)
        for entity in ('g', 'Garage'), ('b', 'Boiler'), ('k', 'Kitchen', 'smoke'):
            self.announce(*entity)
        self.sender.complete(Message('k/state', 'clear', 1, retain=True))
        done = self.call('edgelog-agent', 'subscribe', '--config', site.config, '--server', f'127.0.0.1:{self.hub_port}')
        self.assertIn('Garage/heat: heat; undecided', done.stdout)
        self.await_page(site.start(), 'undecided.*Boiler/heat, Garage/heat.*does not store binary_sensor/k/smoke')

        example = re.search(r'(?s)    mapping = 1.*?not_detectors.*?\n', (harness.ROOT / 'docs/connect/hubs.md').read_text())[0]
        own = write_text(self.folder / 'ams.toml', textwrap.dedent(example))
        write_text(site.config, site.config.read_text().replace('mapping = "homeassistant"', f'mapping = "{own}"'))
        self.restart(site)
        self.announce('g', 'Shed')
        self.announce('k', 'Pantry', 'smoke')
        self.sender.complete(Message('k/state', 'idle', 1))
        self.await_page(site, 'no message has had a state of Pantry/smoke')
        self.restart(site)
        self.sender.complete(Message('b/state', 'ON', 1), Message('g/state', 'ON', 1))
        self.assertEqual(mail.wait_for(1)[0][0], '[test] Heat at a1/Shed/heat')
