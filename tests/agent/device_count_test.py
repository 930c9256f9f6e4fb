"""Counts at the devices: each message is in the log, or was made in a period that `edgelog losses` names.

One agent has the three MQTT set-ups and HTTP, each with three forgetful devices. A seed chooses the order and length of the
faults. The agent runs in a mount namespace, with a small disk and a boot id that a power cut changes. The faults' times
are measured, so a slow machine makes them longer together with the named periods."""

import contextlib
import http.client
import json
import random
import secrets
import subprocess
import time
import uuid
from pathlib import Path

import pytest
from procs import write_text

from tests.agent.forgetful_devices import HABITS, Device
from tests.agent.missed_site import MissedSite, now_ms
from tests.support import harness
from tests.support.harness import until

pytestmark = pytest.mark.full

WAYS = 'subscriber', 'proxy', 'alone', 'http'
TOLERANCE_MS = 2000
EARLY_MS, LATE_MS = 5000, 15_000  # A period allows twelve seconds for devices to return to Mosquitto.
FLAPPING_SECONDS = 900  # The period of a cause that keeps returning stays open this long.
NO_BATTERY = """
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec -= atol(getenv("BEHIND"));
  return result;
}
int adjtimex(struct timex* state) { state->status = STA_UNSYNC; return TIME_ERROR; }
int ntp_adjtime(struct timex* state) { return adjtimex(state); }
"""


class DeviceCount(harness.TestCase):
    def setUp(self):
        super().setUp()
        if subprocess.run(['unshare', '-rm', 'true'], check=False).returncode:
            self.skipTest('needs user namespaces')
        self.site = site = self.enterContext(MissedSite(self.args, *WAYS))
        subprocess.run(['mosquitto_passwd', '-b', '-c', site.folder / 'users', 'devices', 'secret'], check=True)
        subprocess.run(
            ['cc', '-shared', '-fPIC', '-o', site.folder / 'clock.so', '-x', 'c', '-'], input=NO_BATTERY, text=True, check=True
        )
        self.boot_id = write_text(site.folder / 'boot_id', f'{uuid.uuid4()}\n')
        self.box = site.start(
            'box',
            'unshare',
            '-rm',
            'sh',
            '-ec',
            'mount -t tmpfs -o size=48m none "$0"; '
            'mount -t tmpfs none /dev/shm; mount --bind "$1" /proc/sys/kernel/random/boot_id; '
            'echo mounted; exec sleep 3600',
            site.data.parent,
            self.boot_id,
        )
        until(lambda: self.box.must_run() or 'mounted' in self.box.tail(), 'the box has its disk')
        self.root, self.behind, self.faults = Path(f'/proc/{self.box.pid}/root'), 0, []
        self.start_agent()
        self.devices = [Device(way, habit, site.ports[way]) for way in WAYS for habit in HABITS]
        for device in self.devices:
            device.start()
            self.addCleanup(device.close)

    def start_agent(self, online=True):
        self.site.start_agent(
            online,
            [
                'nsenter',
                '-t',
                self.box.pid,
                '-U',
                '-m',
                '--preserve-credentials',
                'env',
                f'LD_PRELOAD={self.site.folder}/clock.so',
                f'BEHIND={self.behind}',
                f'ASAN_OPTIONS={harness.ASAN_WITH_PRELOAD}',
            ],
        )

    def stored(self):
        """Returns the numbers in the log, by way and device."""
        found = {(device.way, device.name): set() for device in self.devices}
        for way in WAYS:
            for key, value, _ in self.site.read(way):
                if key:
                    found[way, key.removeprefix('ams/')].add(json.loads(value)['count'])
        return found

    def await_flow(self):
        """Returns how many messages each device had made, once a later one of each is in the log."""
        made = {(device.way, device.name): len(device.made) for device in self.devices}
        until(
            lambda: all(max(numbers, default=-1) >= made[name] for name, numbers in self.stored().items()),
            'all devices deliver',
            pause=1,
        )
        return made

    def restart(self, seconds):
        self.site.agent.stop()
        time.sleep(seconds)
        self.start_agent()

    def power_cut(self, seconds, online=True):
        self.site.agent.kill()
        self.site.mosquitto.kill()
        for file in (self.root / 'dev/shm').iterdir():
            file.unlink()
        Path(self.boot_id).write_text(f'{uuid.uuid4()}\n')
        self.behind += 3 * 3600
        time.sleep(seconds)
        self.site.start_mosquitto()
        self.start_agent(online)

    def two_power_cuts_offline(self, seconds):
        self.power_cut(seconds, online=False)
        time.sleep(8)
        self.power_cut(2)

    def refuses_ballast(self, filler):
        with contextlib.suppress(OSError):
            while True:
                filler.write(bytes(1 << 16))
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.site.ports['http'], timeout=60)) as link:
            body = json.dumps({'noise': secrets.token_urlsafe(200_000)})
            link.request('POST', '/events/ballast/camera', body, {'Content-Type': 'application/json'})
            return link.getresponse().status == 503

    def full_disk(self, seconds):
        """Another program fills the disk, and a backlog uses up the room that the database has."""
        path = Path(f'{self.root}{self.site.data.parent}/filler')
        self.site.stack.gateways[0].stop()
        with path.open('wb', buffering=0) as filler:
            until(lambda: self.refuses_ballast(filler), 'the disk is full', pause=0.05)
            time.sleep(seconds)
        path.unlink()
        self.site.stack.gateways[0].start()

    def play(self, seed):
        chance = random.Random(seed)
        faults = chance.sample([self.restart, self.power_cut, self.two_power_cuts_offline, self.full_disk], 4)
        self.await_flow()
        for fault, seconds in zip(faults, chance.sample([1, 3, 6, 35], 4), strict=True):
            began_ms = now_ms()
            fault(seconds)
            self.await_flow()
            self.faults.append((began_ms, now_ms()))
            time.sleep((EARLY_MS + LATE_MS) / 1000 + chance.uniform(2, 5))
        self.assertGreater(self.count_missing(), 0, 'no device has lost anything')

    def periods_have_ended(self):
        """An open period reaches to the time of the question, so it differs between two answers."""
        return self.site.periods('unheard', 'lost') == self.site.periods('unheard', 'lost')

    def count_missing(self):
        """Returns the number of missing messages."""
        until(self.periods_have_ended, 'the site reports the end of each period', FLAPPING_SECONDS + 120, pause=2)
        made = self.await_flow()
        stored, periods, missing = self.stored(), self.site.periods('unheard', 'lost'), 0
        for device in self.devices:
            named = [range(one['from_ms'], one['to_ms']) for one in periods if one['subject'] in ('', device.way)]
            absent = [device.made[n] for n in range(made[device.way, device.name]) if n not in stored[device.way, device.name]]
            missing += len(absent)
            self.assertEqual(
                [at for at in absent if not any(at in span for span in named)], [], (device.topic, periods, self.faults)
            )
        for one in periods:
            self.assertTrue(
                any(began - EARLY_MS <= one['from_ms'] and one['to_ms'] <= ended + LATE_MS for began, ended in self.faults),
                (one, self.faults),
            )
        self.check_times()
        print(f'{sum(made.values())} messages, {missing} missing; {len(periods)} periods for {len(self.faults)} faults')
        return missing

    def check_times(self):
        """An event has the time at which the agent got it, so what waited through a fault may be as late as its end."""
        for way in WAYS:
            for event in self.site.rows('consume', way):
                sent_ms = int(event['value']['sent'])
                latest_ms = max([sent_ms] + [ended for began, ended in self.faults if began - TOLERANCE_MS <= sent_ms <= ended])
                if 'edgelog.uncertain' not in json.dumps(event['headers']):
                    self.assertIn(event['time_ms'], range(sent_ms - TOLERANCE_MS, latest_ms + TOLERANCE_MS), event)

    def test_a_run_without_faults_names_no_period(self):
        until(lambda: all(len(device.made) > 40 for device in self.devices), 'the devices have sent for a while')
        self.assertEqual(self.count_missing(), 0)

    def test_seed_1(self):
        self.play(1)

    def test_seed_2(self):
        self.play(2)
