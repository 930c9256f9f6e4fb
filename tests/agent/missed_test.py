"""A site says what it missed: a known loss is a gap and an alert, and a doubt is shown apart."""

import contextlib
import http.client
import json
import secrets
import shutil
import socket
import subprocess

import pytest

from tests.agent.missed_site import MissedSite, now_ms
from tests.agent.mqtt_wire import Client, Message
from tests.support import harness
from tests.support.agent import Agent
from tests.support.harness import until


class Case(harness.TestCase):
    def begin(self, *inputs, **more):
        self.site = self.enterContext(MissedSite(self.args, *inputs, **more))
        self.site.start_agent()
        return self.site

    def publish(self, count, qos=1):
        """Returns when that was."""
        with contextlib.closing(Client(self.site.ports['subscriber'])) as device:
            device.ask(device.hello('front', 'devices'))
            for n in range(count):
                device.complete(Message('events/subscriber/front', f'{{"count":{n}}}', qos))
        return now_ms()

    def await_period(self, state, reason, at_ms=None):
        def found():
            return [
                one
                for one in self.site.periods(state)
                if one['reason'] == reason and one['from_ms'] <= (at_ms or one['from_ms']) < one['to_ms']
            ]

        return until(found, f'losses names {reason}')[0]


class Subscriber(Case):
    def test_a_restart_is_a_doubt_and_an_overflowing_queue_a_loss(self):
        site = self.begin('subscriber')
        self.assertEqual(site.periods('lost'), [])
        until(lambda: '"dropped"' in (site.data / 'mqtt-sessions.json').read_text(), 'Mosquitto has told its count')
        site.agent.stop()
        sent_ms = self.publish(1, qos=0)
        site.start_agent()
        self.await_period('unheard', 'stopped', sent_ms)
        self.assertEqual(site.read('edgelog.gaps'), [])

        site.agent.stop()
        sent_ms = self.publish(1501)
        site.start_agent()
        self.await_period('lost', 'queue_overflow', sent_ms)
        until(lambda: len(site.read('subscriber')) >= 1000, 'the queue has arrived')
        until(lambda: sum(one['events_max'] for one in site.periods('lost')) >= 501, 'the bound holds all that was lost')
        self.assertIn('lost_events', site.alerts(code=1))
        self.assertRegex(site.run('losses', '--site', 'ams').stdout, r'(?s)events were lost.*up to \d+\s.*max_queued_messages')
        for words, complaint in ((['--from', '1d'], 'need --site'), (['--site', 'ams', '--from', '1h', '--to', '2h'], 'before')):
            self.assertIn(complaint, site.run('losses', *words, code=2).stderr)

    def test_a_power_cut_that_takes_the_session_along_is_on_record(self):
        site = self.begin('subscriber')
        site.agent.kill()
        sent_ms = self.publish(50)
        site.mosquitto.kill()
        site.start_mosquitto()
        site.start_agent()
        self.await_period('unheard', 'session_lost')
        self.assertNotEqual([one for one in site.periods('unheard', 'unknown') if one['from_ms'] <= sent_ms < one['to_ms']], [])
        self.assertEqual(site.read('edgelog.gaps'), [])


class Logins(Case):
    def test_a_post_with_a_wrong_login_is_on_record(self):
        site = self.begin('locked')
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', site.ports['locked'], timeout=60)) as camera:
            camera.request('POST', '/events/locked/front', '{}', {'Authorization': 'Bearer last-years'})
            self.assertEqual(camera.getresponse().status, 401)
        self.assertEqual(self.await_period('unheard', 'wrong_login')['subject'], 'locked')

    def test_a_device_whose_password_a_new_box_lacks_is_on_record(self):
        self.site = site = self.enterContext(MissedSite(self.args, 'alone'))
        subprocess.run(['mosquitto_passwd', '-b', '-c', site.folder / 'users', 'devices', 'new'], check=True, timeout=60)
        site.start_agent()
        with contextlib.closing(Client(site.ports['alone'])) as device:
            self.assertEqual(device.ask(device.hello('front', 'devices', password='old'))[1], b'\0\4')
        self.assertEqual(self.await_period('unheard', 'wrong_login')['subject'], 'alone')


class Wills(Case):
    def connect(self, port, name):
        device = self.enterContext(contextlib.closing(Client(self.site.ports[port])))
        device.ask(device.hello(name, 'devices', will=Message(f'events/proxy/{name}', '{"online":false}', 1)))
        return device

    def test_a_will_that_is_no_event_lies_in_an_unheard_period(self):
        site = self.begin('proxy')
        devices = [self.connect('proxy', name) for name in 'abc']
        until(lambda: site.agent.metric('proxy_connections') == len(devices), 'the agent has counted the devices')
        self.connect('subscriber', 'a')  # The server ends the other connection of this client.
        self.assertEqual(self.await_period('unheard', 'disconnected')['subject'], 'proxy')
        site.agent.stop()
        stopped_ms = now_ms()
        site.start_agent()
        self.await_period('unheard', 'stopped', stopped_ms)
        self.assertEqual(site.read('proxy'), [])


@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Box(Case):
    def write_lines(self, count):
        with socket.socket(socket.AF_UNIX) as sender:
            sender.connect(str(self.site.folder / 'socket'))
            events = ({'stream': 'socket', 'device': 'd', 'noise': secrets.token_hex(500)} for _ in range(count))
            sender.sendall(''.join(json.dumps(event) + '\n' for event in events).encode())
        return now_ms()

    def run_new_box_briefly(self, end):
        site = self.site
        until(lambda: not site.is_online(), 'the old box is offline')
        shutil.rmtree(site.data)
        site.mosquitto.kill()  # An agent with a problem waits before it reports.
        site.start_agent(reports=False)
        until(site.is_online, 'the new box is online')
        end(site.agent)
        until(lambda: not site.is_online(), 'the new box is offline')
        site.start_mosquitto()

    def gap_reasons(self):
        return [json.loads(value)['reason'] for _, value, _ in self.site.read('edgelog.gaps')]

    def test_a_new_box_that_dies_empty_before_it_reports_makes_no_gap(self):
        site = self.begin('subscriber')
        site.agent.stop()  # at once after its report
        self.run_new_box_briefly(Agent.kill)
        shutil.rmtree(site.data)
        site.start_agent()
        self.assertEqual(self.gap_reasons(), [])

    def test_a_box_that_died_with_nothing_known_to_wait_leaves_unknown_time(self):
        site = self.begin('socket', 'http')
        site.stack.gateways[0].stop()
        sent_ms = self.write_lines(30)
        site.agent.kill()
        shutil.rmtree(site.data)
        site.stack.gateways[0].start()
        site.start_agent()
        until(lambda: [one for one in site.periods('unknown') if one['from_ms'] <= sent_ms < one['to_ms']], 'it is unknown')
        self.assertEqual(site.rows('losses'), [])
        self.assertRegex(site.run('topic', 'describe', 'edgelog.gaps').stdout, r'(?i)unlimited|retention.ms +-1')

    def test_lines_that_wait_for_room_at_a_stop_are_a_gap(self):
        site = self.begin('socket', 'http', settings='[stream.socket]\nbytes = "1MiB"\nwhen_full = "block"\n')
        site.agent.stop()
        site.start_agent(online=False)
        for _ in range(40):  # Each sender's lines fit into its socket.
            self.write_lines(100)
        site.agent.stop()
        site.start_agent()
        self.await_period('lost', 'unread')
        self.await_period('unheard', 'no_room')

    @pytest.mark.full
    def test_a_site_stays_complete_when_its_heartbeats_are_gone(self):
        site = self.begin('socket', 'http')

        def complete_until():
            self.write_lines(50)  # A busy site sends more heartbeats.
            return site.rows('losses', '--site', 'ams')[0]['complete_until_ms']

        proved_ms = until(complete_until, 'a heartbeat proves something', 300, pause=3)
        site.agent.stop()
        until(lambda: site.rows('agent', 'list')[0]['state'] == 'offline', 'the site is offline')
        site.stack.gateways[0].stop()
        site.run('topic', 'delete', 'edgelog.fleet', '--yes')
        site.stack.gateways[0].start()
        until(lambda: site.rows('agent', 'list'), 'the gateway has listed the site again')
        (answer,) = site.rows('losses', '--site', 'ams')
        self.assertGreaterEqual(answer['complete_until_ms'], proved_ms)
        self.assertEqual([part['state'] for part in answer['bar']], ['unknown', 'complete', 'pending'])
