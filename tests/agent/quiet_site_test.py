"""A site that asks for its topics, with real processes."""

import json

from procs import metrics, ready

from tests.support import harness
from tests.support.agent import Agent
from tests.support.installation import Installation, free_base_port

AGENT, TIMEOUT = 'site-1', 90


class SiteCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.cloud = self.enterContext(Installation(self.bin, base=free_base_port()))
        self.stack = self.cloud.add_gateways([AGENT])

    def start_agent(self, *flags):
        self.agent = Agent(
            self.bin,
            AGENT,
            self.folder / 'agent.log',
            '--id',
            AGENT,
            '--data',
            self.folder / 'agent',
            '--uplink-port',
            self.stack.ports.mqtt,
            '--uplink-password-file',
            self.stack.passwords[AGENT],
            *flags,
            lines='json',
        )
        self.addCleanup(self.agent.close)
        self.agent.start().await_ready(TIMEOUT)

    def until(self, condition, what):
        harness.wait_until(condition, what, TIMEOUT)

    def of_gateway(self, name):
        return metrics(self.stack.admins()[0]).get(f'edgelog_gateway_{name}', 0)

    def write(self, stream):
        self.agent.write({'stream': stream, 'device': 'hall', 'open': True})

    def deliver(self, stream):
        self.agent.deliver({'stream': stream, 'device': 'hall', 'open': True}, TIMEOUT)

    def last_record(self):
        from tests.e2e.verify import read_topic

        values = [value for _, _, _, value, _ in read_topic(self.stack.brokers, 'edgelog.fleet')]
        return json.loads(values[-1]) if values else {}

    def reported(self, stream, **fields):
        return any(each['topic'] == stream and fields.items() <= each.items() for each in self.last_record().get('streams', []))

    def restart_gateway(self):
        gateway = self.stack.gateways[0]
        gateway.stop()
        gateway.start()
        self.until(lambda: ready(self.stack.admins()[0]), 'the gateway is ready')


class QuietSite(SiteCase):
    def test_a_new_gateway_and_a_new_leader_call_an_idle_site(self):
        self.stack.start()
        self.start_agent()
        self.deliver('doors')
        self.restart_gateway()
        self.until(lambda: self.of_gateway('site_lists_total') > 0, 'the new gateway has called, and was asked')
        calls = self.of_gateway('site_calls_total')
        self.assertGreater(calls, 0)
        self.cloud.log.stop()
        self.cloud.log.start()
        self.until(lambda: self.of_gateway('site_calls_total') > calls, 'the site is called for the new leader epoch')
        self.deliver('doors')
        self.until(lambda: self.last_record().get('pulse_ms') == 900_000, 'the fleet shows a pulse of 15 minutes')
        self.assertEqual(self.agent.metric('fences_total'), 0)

    def test_on_a_metered_link_a_door_overtakes_a_reading(self):
        self.stack.start()
        self.start_agent('--link', 'metered')
        self.write('climate')
        self.deliver('doors')
        self.until(lambda: self.reported('doors', acknowledged=1), 'the fleet shows the door')
        self.assertTrue(self.reported('climate', backlog=1, oldest_ms=-1), self.last_record())
        self.assertEqual(self.last_record()['pulse_ms'], 3_600_000)
