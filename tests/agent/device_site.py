"""A broker, an MQTT server, a gateway and an agent with any inputs, for the tests of devices."""

import json

from procs import find_mosquitto, has_librdkafka, port_answers, write_text

from tests.agent.link_site import TIMEOUT, LinkCase
from tests.support import harness


class DeviceCase(LinkCase):
    def setUp(self):
        if not find_mosquitto():
            harness.skip('no Mosquitto')
        if not has_librdkafka():
            harness.skip('no confluent_kafka')
        super().setUp()

    def start_site(self, inputs, topics):
        self.start_mosquitto()
        self.start(
            'gateway',
            self.bin / 'edgelog-gateway',
            '--brokers',
            f'127.0.0.1:{self.kafka}',
            '--mqtt',
            f'127.0.0.1:{self.mqtt}',
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
            '--topics',
            ','.join(f'{topic}:1' for topic in topics),
        )
        self.agent = self.start(
            'agent',
            self.bin / 'edgelog-agent',
            '--config',
            write_text(self.folder / 'agent.toml', inputs),
            '--id',
            'a1',
            '--data',
            self.folder / 'a1',
            '--admin',
            self.admin[7:],
            '--uplink-port',
            self.mqtt,
        )
        self.await_ready()

    def restart_agent(self):
        self.agent.start()
        self.wait(lambda: port_answers(self.input), 'the agent listens')

    def events(self, topic):
        """The key without its site, the value and the headers of each event in the topic."""
        from tests.e2e.verify import read_topic

        return [
            (key.decode().removeprefix('a1/'), json.loads(value), dict(headers or ()))
            for _, _, key, value, headers in read_topic(f'127.0.0.1:{self.kafka}', topic)
            if value
        ]

    def await_events(self, topic, are_enough, what):
        def probe():
            self.agent.must_run()
            events = self.events(topic)
            return are_enough(events) and events

        return harness.until(probe, what, 2 * TIMEOUT, pause=1)

    def await_note(self, words):
        def described():
            answer = self.call('edgelog', 'agent', 'describe', 'a1', '--brokers', f'127.0.0.1:{self.kafka}')
            return ' '.join(answer.stdout.split())

        harness.until(lambda: words in described(), f'the server shows "{words}"', TIMEOUT, pause=1)
