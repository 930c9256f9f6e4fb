"""Wrong clocks, long outages, small disks and kills, with the real programs. tests/sim/scenarios has the rules."""

import contextlib
import json
import os
import socket
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

import pytest
from procs import DIRECT, Process, get, metrics, port_answers

from tests.agent.link_site import TIMEOUT, LinkCase
from tests.agent.mqtt_wire import CONNACK, PUBCOMP, PUBREC, Client, Message, packet, short, text
from tests.e2e.fleet import OneWayLink
from tests.support import harness
from tests.support.alerting import start_watch

DAY = 86_400
# The link $CLOCK points to the seconds by which the clock is ahead.
# Paho gives deadlines to the kernel, so it keeps the true time.
MACHINE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *at) {
  char seconds[24] = "";
  Dl_info caller;
  if (syscall(SYS_clock_gettime, id, at) != 0) return -1;
  if (id != CLOCK_REALTIME || !dladdr(__builtin_return_address(0), &caller) || strstr(caller.dli_fname, "paho")) return 0;
  if (readlink(getenv("CLOCK"), seconds, sizeof seconds - 1) > 0) at->tv_sec += atol(seconds);
  return 0;
}
FILE *fopen64(const char *path, const char *mode) {
  FILE *(*next)(const char *, const char *) = dlsym(RTLD_NEXT, "fopen64");
  return next(strstr(path, "random/boot_id") ? getenv("BOOT") : path, mode);
}
FILE *fopen(const char *path, const char *mode) { return fopen64(path, mode); }
"""


class Outage(LinkCase):
    def edgelog(self, *words):
        return self.call('edgelog', *words, '--brokers', f'127.0.0.1:{self.kafka}').stdout

    def events(self, topic, count):
        def read():
            lines = self.edgelog('consume', topic, '--from', 'start', '--json').splitlines()
            return len(lines) >= count and [json.loads(line) for line in lines]

        return harness.until(read, f'{topic} has {count} records', TIMEOUT)

    def mount_small_disk(self):
        data = self.folder / 'a1'
        data.mkdir()
        if subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=32m', 'none', data], check=False).returncode:
            harness.skip('no right to mount a tmpfs')
        self.addCleanup(subprocess.run, ['umount', '-l', data])
        return data

    def send(self, stream, **fields):
        request = urllib.request.Request(f'http://127.0.0.1:{self.input}/events/{stream}/one', json.dumps(fields).encode())
        try:
            return DIRECT.open(request, timeout=TIMEOUT).close() is None
        except urllib.error.HTTPError as refusal:
            self.assertEqual(refusal.code, 503)
            return False


class Clocks(Outage):
    def setUp(self):
        self.programs = {}
        super().setUp()
        self.start_mosquitto()
        self.start_gateway()

    def start(self, name, *command):
        library = self.folder / 'machine.so'
        if not library.exists():
            subprocess.run(
                ['cc', '-shared', '-fPIC', '-o', library, '-x', 'c', '-', '-ldl'], input=MACHINE, text=True, check=True
            )
            self.set_clock('server', 0)
        machine = {
            'LD_PRELOAD': str(library),
            'CLOCK': str(self.folder / ('site' if name == 'agent' else 'server')),
            'BOOT': str(self.folder / 'boot'),
            'ASAN_OPTIONS': harness.ASAN_WITH_PRELOAD,
        }
        process = self.programs[name] = Process(
            name, command, self.folder / f'{name}.log', {} if name == 'mosquitto' else machine
        )
        self.addCleanup(process.stop)
        return process.start()

    def set_clock(self, machine, ahead_s):
        (self.folder / 'next').symlink_to(str(ahead_s))
        (self.folder / 'next').replace(self.folder / machine)

    def cut_power(self):
        files = [link.resolve() for link in Path(f'/proc/{self.agent.pid}/fd').iterdir()]
        self.agent.kill()
        self.agent = None
        for file in files:
            if file.match('/dev/shm/edgelog-agent-*'):
                file.unlink()

    def boot(self, ahead_s=0, online=True, port=None):
        (self.folder / 'boot').write_text(os.urandom(8).hex())
        self.set_clock('site', ahead_s)
        self.start_agent('--uplink-port', (port or self.mqtt) if online else harness.free_port())

    def hours_off(self, event):
        return round((int(event['headers'].get('edgelog.taken', event['time_ms'])) / 1000 - time.time()) / 3600)

    def test_times_after_power_cuts_are_true_or_marked(self):
        self.boot(-3 * 3600, online=False)
        self.send('doors', turn=0)
        self.cut_power()
        self.boot(-5 * 3600, online=False)
        self.send('doors', turn=1)
        self.agent.kill()
        self.start_agent('--uplink-port', self.mqtt)
        self.assertEqual(
            [(self.hours_off(event), 'edgelog.uncertain' in event['headers']) for event in self.events('doors', 2)],
            [(-3, True), (0, False)],
        )

    def test_messages_that_have_waited_at_the_sites_server_for_long_are_marked(self):
        def ring(turn):
            door.complete(Message('events/doors/one', json.dumps({'turn': turn}), 1))

        (self.folder / 'boot').write_text('first')
        self.start_agent('--uplink-port', self.mqtt, settings=f'[[input]]\nmapping = "json"\nport = {self.mqtt}\n')
        door = self.enterContext(contextlib.closing(Client(self.mqtt)))
        door.ask(door.hello('door', 'door'))
        self.await_ready()
        ring(0)
        for turn, boot, ahead_s in (1, 'first', 0), (2, 'second', 120):
            self.events('doors', turn)
            self.agent.stop()
            ring(turn)
            (self.folder / 'boot').write_text(boot)
            self.set_clock('site', ahead_s)
            self.agent.start()
        self.await_ready()
        ring(3)
        self.assertEqual(
            [event['headers'].get('edgelog.uncertain') for event in self.events('doors', 4)], [None, None, 'queued', None]
        )

    @pytest.mark.full
    def test_a_reboot_by_day_raises_no_night_alarm_even_if_the_last_event_was_at_night(self):
        """The rule's night ends within the next minute, and the box has no clock that outlasts a reboot."""

        def enter(name, **fields):
            door.complete(Message(f'events/doors/{name}', json.dumps({'event': 'badge', 'result': 'granted', **fields}), 1))

        def alarms():
            rows = map(json.loads, self.edgelog('alert', 'list', '--show', 'alarms', '--json').splitlines())
            return sorted(row['event']['key'] for row in rows)

        (self.folder / 'boot').write_text('first')
        self.start_agent('--uplink-port', self.mqtt, settings=f'[[input]]\nmapping = "json"\nport = {self.mqtt}\n')
        self.addCleanup(start_watch(self.bin, self.folder, f'127.0.0.1:{self.kafka}').stop)
        agent, door = self.agent, self.enterContext(contextlib.closing(Client(self.mqtt)))
        door.ask(door.hello('door', 'door', keep_alive=0))
        self.await_ready()
        dawn = (time.time() + 90) // 60 * 60
        night = '-'.join(time.strftime('%H:%M', time.gmtime(at)) for at in (dawn - 8 * 3600, dawn))
        self.edgelog('device', 'set', 'a1/*', '--entry-between', night, '--zone', 'UTC')
        harness.until(lambda: enter('night') or alarms(), 'an entry at night is an alarm', pause=2)
        time.sleep(dawn + 70 - time.time())  # A quiet agent notes once a minute that it runs.
        for name, end in ('cut', self.cut_power), ('shutdown', agent.stop):
            end()
            self.programs['gateway'].stop()
            enter(name)
            (self.folder / 'boot').write_text(name)
            self.set_clock('site', -3 * 3600)
            self.agent = agent.start()
            self.wait(
                lambda: (
                    port_answers(self.input)
                    and get(self.admin)[0] == 200
                    and metrics(self.admin).get('edgelog_agent_events_taken_total')
                ),
                'the entry is taken before the time is known',
            )
            self.programs['gateway'].start()
            harness.until(lambda name=name: self.events('doors', 1)[-1]['key'] == f'a1/{name}', 'it arrives', TIMEOUT, pause=1)
            self.assertEqual(self.events('doors', 1)[-1]['headers'].get('edgelog.uncertain'), 'queued')
        enter('last', event='forced')
        harness.until(lambda: 'a1/last' in alarms(), 'the watcher has read them all', pause=1)
        self.assertEqual(set(alarms()), {'a1/last', 'a1/night'})

    def deliver_one(self):
        self.boot()
        self.send('doors', turn=0)
        self.await_acknowledged(1)

    @pytest.mark.full
    def test_a_servers_jump_dates_no_event_and_is_named(self):
        self.deliver_one()
        self.set_clock('server', 365 * DAY)
        self.wait(lambda: 'differs from the confirmed time of 1 site' in self.edgelog('status'), 'status names the server')
        self.assertNotIn('NTP at the site', self.edgelog('status'))
        self.send('doors', turn=1)
        self.assertEqual([self.hours_off(event) for event in self.events('doors', 2)], [0, 0])

    def return_after(self, days):
        """The site has lost its last acknowledgement, and retention has removed that event."""
        link = self.enterContext(contextlib.closing(OneWayLink(self.mqtt)))
        self.boot(port=link.port)
        self.send('doors', turn=-1)
        self.await_acknowledged(1)
        link.deaf = True
        self.send('doors', turn=0)
        self.events('doors', 2)
        self.cut_power()
        self.edgelog('topic', 'set', 'doors', 'retention.ms=1000', '--yes')
        harness.until(lambda: not self.edgelog('consume', 'doors', '--from', 'start'), 'retention removes the event', pause=2)
        self.edgelog('topic', 'set', 'doors', '--retention', '7d', '--yes')
        for name in 'gateway', 'broker':
            self.programs[name].stop()
        self.set_clock('server', days * DAY)
        (self.folder / 'log/clock').unlink(missing_ok=True)  # With it, the broker would not count those days.
        for name in 'broker', 'gateway':
            self.programs[name].start()
        self.boot(days * DAY)
        self.send('doors', turn=1)
        self.assertEqual([event['value'] for event in self.events('doors', 1)], [{'turn': 1}])

    @pytest.mark.full
    def test_after_seven_weeks_the_log_still_knows_what_it_had(self):
        self.return_after(49)
        self.await_acknowledged(2)
        self.assertNotIn('unresolved', self.edgelog('consume', 'edgelog.gaps', '--from', 'start'))

    @pytest.mark.full
    def test_later_the_event_is_a_dead_letter(self):
        self.return_after(100)
        (letter,) = self.events('edgelog.dead-letters', 1)
        self.assertEqual(
            [letter['value'][name] for name in ('reason', 'stream', 'payload')], ['unresolved', 'doors', '{"turn":0}']
        )
        self.assertEqual(self.hours_off(letter), 0)

    @pytest.mark.full
    def test_an_erased_event_does_not_return_after_a_power_cut(self):
        self.deliver_one()
        self.events('edgelog.sites', 1)
        self.send('doors', turn=1)
        self.await_acknowledged(2)
        self.cut_power()
        self.assertIn('Deleted', self.edgelog('topic', 'delete', 'doors', '--yes'))
        self.boot()
        self.send('doors', turn=2)
        self.assertEqual([event['value'] for event in self.events('doors', 1)], [{'turn': 2}])
        self.wait(lambda: 'erased' in self.edgelog('consume', 'edgelog.gaps', '--from', 'start'), 'a gap says so')


class FewerPartitions(Outage):
    def make_again(self, delete):
        """The agent has chosen a partition that the new topic lacks."""
        self.wait(lambda: 'Created' in self.edgelog('topic', 'create', 'doors', '--partitions', '7'), 'the topic is there')
        self.start_mosquitto()
        gateway = self.start_gateway()
        self.start_agent('--uplink-port', self.mqtt)
        self.send('doors', turn=0)
        self.assertGreater(self.events('doors', 1)[0]['partition'], 0)
        self.await_acknowledged(1)
        self.events('edgelog.sites', 1)
        gateway.stop()
        delete()
        self.assertIn('Created', self.edgelog('topic', 'create', 'doors', '--partitions', '1'))
        gateway.start()
        self.send('doors', turn=1)

    @pytest.mark.full
    def test_after_our_deletion_the_site_chooses_again(self):
        self.make_again(lambda: self.edgelog('topic', 'delete', 'doors', '--yes'))
        self.assertEqual([event['value'] for event in self.events('doors', 1)], [{'turn': 1}])

    @pytest.mark.full
    def test_after_another_tools_deletion_status_names_the_remedy(self):
        def blocked():
            return [alert for alert in json.loads(self.edgelog('status', '--json'))['alerts'] if alert['kind'] == 'blocked']

        from confluent_kafka.admin import AdminClient

        admin = AdminClient({'bootstrap.servers': f'127.0.0.1:{self.kafka}'})
        self.make_again(lambda: admin.delete_topics(['doors'])['doors'].result(TIMEOUT))
        harness.until(lambda: 'topic set doors --partitions' in str(blocked()), 'status names the command', TIMEOUT, pause=1)
        self.edgelog('topic', 'set', 'doors', '--partitions', '7', '--yes')
        self.assertEqual([event['value'] for event in self.events('doors', 1)], [{'turn': 1}])


class SmallDisk(Outage):
    @pytest.mark.full
    def test_an_alarm_has_room_and_the_space_returns(self):
        data = self.mount_small_disk()
        self.start_agent('--uplink-port', self.mqtt)
        stored = 0
        for size in 200_000, 8000:
            while self.send('cams', noise=os.urandom(size).hex()):
                stored += 1
        self.assertTrue(self.send('cams', smoke=True, noise=os.urandom(8000).hex()))
        self.assertGreater((data / 'agent.db').stat().st_size, 16 << 20)
        self.start_mosquitto()
        self.start_gateway()
        self.wait(lambda: metrics(self.admin)['edgelog_agent_events_acknowledged_total'] > stored, 'all events arrive')
        self.wait(lambda: sum(file.stat().st_size for file in data.glob('agent.db*')) < 6 << 20, 'the space returns')
        self.wait(lambda: 'Events wait in memory' in self.edgelog('status'), 'the server says where the data lies')


class FullProxy(Outage):
    def connect(self, stream_settings):
        proxy = harness.free_port()
        self.start_mosquitto()
        self.start_agent(
            '--uplink-port',
            self.mqtt,
            settings=f'[stream.stuck]\nbytes = "1MiB"\n{stream_settings}\n[[input]]\n'
            f'kind = "mqtt-proxy"\nmapping = "json"\nlisten = "127.0.0.1:{proxy}"\n'
            f'server = "127.0.0.1:{self.mqtt}"\n',
        )
        self.start_gateway()
        self.wait(lambda: port_answers(proxy), 'the proxy listens')
        self.hub = self.enterContext(contextlib.closing(Client(proxy, level=5)))
        self.hub.ask(self.hub.hello('hub', 'hub'))

    def reading(self):
        return Message('events/stuck/one', json.dumps({'noise': os.urandom(100_000).hex()}), 1)

    def check_alarm_behind(self, readings):
        """Returns how many messages were refused."""
        answers = self.hub.complete(*(self.reading() for _ in range(readings)), Message('events/doors/one', '{"smoke":true}', 1))
        self.assertEqual(self.events('doors', 1)[0]['value'], {'smoke': True})
        return sum(body[2:3] >= b'\x80' for _, body in answers)

    def test_an_alarm_takes_the_blocked_readings_of_its_connection_along(self):
        self.connect('when_full = "block"')
        self.assertEqual(self.check_alarm_behind(15), 0)

    def test_a_device_that_awaits_each_answer_uses_the_free_room(self):
        self.connect('')
        for _ in range(15):
            self.hub.complete(self.reading())
        self.assertEqual(self.check_alarm_behind(0), 0)
        self.assertEqual(metrics(self.admin)['edgelog_agent_events_dropped_total'], 0)

    @pytest.mark.full
    def test_readings_are_dropped_only_for_an_alarm_and_with_a_gap(self):
        self.mount_small_disk()
        self.connect('')
        while self.send('ballast', noise=os.urandom(100_000).hex()):
            pass
        refused = self.check_alarm_behind(19)
        self.assertGreater(refused, 0)
        self.wait(lambda: sum(gap['value']['count'] for gap in self.events('edgelog.gaps', 1)) == refused, 'gaps count them')


class Subscriber(Outage):
    def test_what_the_server_resends_after_a_kill_is_stored_once(self):
        """The server is a script, so that it can ignore acknowledgements."""
        self.start_mosquitto()
        self.start_gateway()
        listener = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        listener.settimeout(TIMEOUT)
        self.start_agent(
            '--uplink-port',
            self.mqtt,
            settings=f'[[input]]\nkind = "mqtt"\nmapping = "json"\nhost = "127.0.0.1"\nport = {listener.getsockname()[1]}\n',
        )
        for run, pulses in enumerate(([1, 1], [1, 1, 1], [1, 1, 1, 0])):
            link = self.enterContext(listener.accept()[0])
            link.settimeout(TIMEOUT)
            heard = link.recv(4096)
            link.sendall(packet(0x20, bytes([run > 0, 0, 0])))
            for number, pulse in enumerate(pulses, 1):
                link.sendall(packet(0x3A if run else 0x32, text('events/cams/meter') + short(number) + b'\0{"pulse":%d}' % pulse))
            while packet(0x40, short(len(pulses))) not in heard:
                self.assertTrue(more := link.recv(4096))
                heard += more
            self.agent.kill()
            self.agent.start()
        self.assertEqual([event['value']['pulse'] for event in self.events('cams', 4)], [1, 1, 1, 0])


class QosTwo(Outage):
    def connect(self):
        self.wait(lambda: port_answers(self.proxy), 'the proxy listens')
        device = self.enterContext(contextlib.closing(Client(self.proxy)))
        self.assertEqual(device.ask(device.hello('meter', 'meter', clean=False))[0], CONNACK)
        return device

    def publish(self, device):
        """Always the same packet id and content, and never DUP."""
        self.assertEqual(device.ask(device.publish(Message('events/cams/meter', '{"pulse":1}', 2))), (PUBREC, b'\0\1'))

    def check(self, server):
        self.proxy = harness.free_port()
        self.start_mosquitto()
        self.start_gateway()
        self.start_agent(
            '--uplink-port',
            self.mqtt,
            settings='flash = true\n[[input]]\nkind = "mqtt-proxy"\nmapping = "json"\n'
            f'listen = "127.0.0.1:{self.proxy}"\n{server}\n',
        )
        for _ in range(2):
            self.publish(self.connect())
            self.publish(self.connect())
            self.agent.kill()
            self.agent.start()
            self.publish(device := self.connect())
            self.assertEqual(device.ask(packet(0x62, b'\0\1')), (PUBCOMP, b'\0\1'))
            self.agent.kill()
            self.agent.start()
        self.connect().complete(Message('events/cams/meter', '{"pulse":0}', 2))
        self.assertEqual([event['value']['pulse'] for event in self.events('cams', 3)], [1, 1, 0])

    def test_is_stored_once_until_its_release_in_front_of_a_server(self):
        self.check(f'server = "127.0.0.1:{self.mqtt}"')

    def test_is_stored_once_until_its_release_without_a_server(self):
        subprocess.run(['mosquitto_passwd', '-b', '-c', self.folder / 'users', 'meter', 'secret'], check=True)
        self.check(f'server = "none"\nusers_file = "{self.folder}/users"')
        device = self.connect()
        self.assertEqual(device.ask(device.publish(Message('events/cams/a\0b', '{}', 2))), (0, b''), 'a NUL ends the connection')
