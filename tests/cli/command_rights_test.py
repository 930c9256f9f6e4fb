"""Who may send commands and see them, on a secured log."""

import json

import pytest
from procs import Stack, get, ready

from tests.support import harness
from tests.support.estate import BASE, Estate
from tests.support.world import SECONDS, until


@pytest.mark.check
@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class CommandRights(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.estate = estate = cls.enterClassContext(Estate().opened(cls.bin, cls.args.log))
        estate.add_user('gateway', 'gateway', '--topics', 'climate')
        cls.stack = Stack(
            estate.bin,
            estate.folder,
            BASE,
            ['north', 'south'],
            ['climate'],
            estate.log.brokers,
            gateway_args=['--kafka-config', estate.log.config('gateway')],
        )
        estate.started.enter_context(cls.stack).start(SECONDS)
        estate.stack, estate.agents = cls.stack, {}
        for name in ('north', 'south'):
            estate.start_agent(name)
        for topic in ('setpoints', 'lights'):
            estate.edgelog('topic', 'create', topic, '--commands', '1s')

    def send(self, user, key='north/lobby', topic='setpoints'):
        """Returns what the command says on stderr. No site takes commands, so it always fails."""
        return self.estate.edgelog('send', topic, key, '{"setpoint":18}', user=user, code=1)

    def test_only_a_writer_of_the_topic_sends_and_a_viewer_sees_only_its_own(self):
        estate, admin = self.estate, self.stack.admins()[0]
        until(lambda: '--role gateway --topics' in get(f'{admin}/readyz')[1], 'the gateway names the right that it lacks')
        estate.send('north', {'stream': 'climate', 'device': 'lobby', 'temperature_c': 21.5})
        until(lambda: '21.5' in estate.edgelog('consume', 'climate'), 'events flow meanwhile')
        estate.add_user('gateway', 'gateway', '--topics', 'setpoints,lights')
        until(lambda: ready(admin), 'the gateway is ready')

        estate.add_user('service', 'writer', '--topics', 'setpoints')
        self.assertIn('--role reader --topics edgelog.outcomes', self.send('service'))
        estate.add_user('service', 'reader', '--topics', 'edgelog.outcomes')
        self.assertNotIn('outcome yet', self.send('service'))
        estate.add_user('keeper', 'caretaker', '--sites', 'north', '--topics', 'climate,setpoints')
        for user in ('keeper', 'caretaker', 'console'):
            self.send(user)
        self.assertEqual(len(estate.edgelog('consume', 'setpoints').splitlines()), 1)

        self.send('admin', key='south/vault')
        self.send('admin', topic='lights')
        until(lambda: len(estate.api('commands', 'admin', key='north/lobby')['commands']) == 2, 'the console lists both')
        seen = until(lambda: estate.api('commands', 'keeper', key='north/lobby')['commands'], 'the caretaker sees one')
        self.assertEqual(
            [(row['topic'], row['outcome'], json.loads(row['value'])) for row in seen],
            [('setpoints', 'unknown', {'setpoint': 18})],
        )
        southern = until(lambda: estate.api('commands', 'admin', key='south/vault')['commands'], 'the console lists it in time')
        self.assertEqual(len(southern), 1)
        self.assertEqual(estate.api('commands', 'keeper', key='south/vault')['commands'], [])
        self.assertEqual(estate.api('commands', 'caretaker', key='north/lobby')['commands'], [])

        for key in ('south/wing/west', 'north/wing/west'):
            self.send('admin', key=key)
        until(lambda: estate.api('commands', 'keeper', key='north/wing/west')['commands'], 'a device with a slash has its list')
        self.assertEqual(estate.api('commands', 'keeper', key='south/wing/west')['commands'], [])
