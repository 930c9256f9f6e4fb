"""A site that asks for its topics, with real processes, also beside the programs of 0.3 or those of --released DIR."""

import json

import pytest
from procs import metrics, ready

from tests.broker.upgrading import build_release
from tests.support import harness
from tests.support.agent import Agent
from tests.support.installation import Installation, free_base_port

AGENT, TIMEOUT = 'site-1', 90
RELEASE = '79aa7bc'  # 0.3 is the last release whose sites do not ask for their topics.


class SiteCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.cloud = self.enterContext(Installation(self.bin, base=free_base_port()))
        self.stack = self.cloud.add_gateways([AGENT])

    def start_agent(self, programs, *flags):
        self.agent = Agent(
            programs,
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

    def restart_gateway(self, programs):
        gateway = self.stack.gateways[0]
        gateway.stop()
        gateway.command[0] = str(programs / 'edgelog-gateway')
        gateway.start()
        self.until(lambda: ready(self.stack.admins()[0]), 'the gateway is ready')

    def agent_log(self):
        return (self.folder / 'agent.log').read_text()


class QuietSite(SiteCase):
    def test_a_new_gateway_and_a_new_leader_call_an_idle_site(self):
        self.stack.start()
        self.start_agent(self.bin)
        self.deliver('doors')
        self.restart_gateway(self.bin)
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
        self.start_agent(self.bin, '--link', 'metered')
        self.write('climate')
        self.deliver('doors')
        self.until(lambda: self.reported('doors', acknowledged=1), 'the fleet shows the door')
        self.assertTrue(self.reported('climate', backlog=1, oldest_ms=-1), self.last_record())
        self.assertEqual(self.last_record()['pulse_ms'], 3_600_000)


@pytest.mark.full
@pytest.mark.apart
class BesideARelease(SiteCase):
    @classmethod
    def setUpClass(cls):
        cls.released = cls.args.released or build_release(RELEASE, ('edgelog-agent', 'edgelog-gateway'))
        if not cls.released:
            harness.skip(f'needs {RELEASE} in git, or --released')

    def test_a_released_agent_gets_new_topics_from_a_new_gateway(self):
        self.stack.start()
        self.start_agent(self.released)
        self.deliver('doors')
        self.until(lambda: self.of_gateway('heartbeats_total') > 4, 'the broadcast has only named topics by now')
        self.deliver('climate')
        self.deliver('doors')
        self.assertNotIn('pulse_ms', self.last_record())
        self.assertEqual(self.of_gateway('site_lists_total'), 0)

    def test_a_new_agent_follows_gateways_through_an_upgrade_and_back(self):
        self.stack.gateways[0].command[0] = str(self.released / 'edgelog-gateway')
        self.stack.start()
        self.start_agent(self.bin)
        self.deliver('doors')
        self.assertEqual(self.agent_log().count('listening for the list'), 1)
        self.restart_gateway(self.bin)
        self.until(lambda: self.of_gateway('site_lists_total') > 0, 'the agent has a list of its own')
        self.deliver('climate')
        self.restart_gateway(self.released)
        self.deliver('energy')
        self.assertEqual(self.agent_log().count('listening for the list'), 2)
