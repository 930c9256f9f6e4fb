"""Sites without agents: their heartbeats, and two days in the life of a building's devices."""

import json
import math
import threading

from tests.support.world import now_ms, report, until, world

MINUTE, HOUR = 60_000, 3_600_000
ORIGIN = {'edgelog.origin': bytes(16)}  # marks an event as an agent's
VERSION = '0.4.0'
MARKUP = '<img src=x onerror=alert(1)>'


def event(key, time_ms, **fields):
    return {'key': key, 'value': json.dumps(fields), 'timestamp': time_ms, 'headers': ORIGIN}


class Sites:
    """Writes their heartbeats as a gateway would, until the block ends and they are forgotten."""

    def __init__(self, *names):
        self.names, self.online, self.ended, self.lock = names, True, threading.Event(), threading.Lock()
        self.thread = threading.Thread(target=self.beat_on)

    def beat(self, online=None):
        with self.lock:
            self.online = self.online if online is None else online
            beats = (report(name, seen=now_ms(), online=self.online, topics=('climate', 'doors')) for name in self.names)
            world.produce('edgelog.fleet', ({**beat, 'value': beat['value'].replace('0.1.0', VERSION)} for beat in beats))

    def beat_on(self):
        while not self.ended.wait(15):
            self.beat()

    def __enter__(self):
        world.topic('edgelog.fleet')
        self.beat()
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        world.produce('edgelog.fleet', ({'key': name} for name in self.names))


def climate(site, now, span=48 * HOUR):
    """The sensor in the archive died ten hours ago, and the battery of the one in the kitchen is low."""
    rooms = {'archive': 64, 'kitchen': 9, 'lobby': 88, 'meeting-room-1': 71, 'meeting-room-2': 93, 'office-east': 56}
    for age in range(span, 0, -10 * MINUTE):
        sun = math.sin(age / (24 * HOUR) * 2 * math.pi + 1)
        for i, (room, battery) in enumerate(rooms.items()):
            if room != 'archive' or age >= 10 * HOUR:
                yield event(
                    f'{site}/{room}',
                    now - age + 83_000 * i,
                    temperature_c=round(19.5 + 0.4 * i + 1.5 * sun, 1),
                    humidity_percent=round(44 + i - 5 * sun),
                    co2_ppm=round(640 + 37 * i + 180 * sun),
                    battery_percent=battery,
                )
        yield event(
            f'{site}/main-meter', now - age + 9 * MINUTE, power_w=round(8200 + 3100 * sun), energy_wh=91_200_000 - age // 440
        )


def doors(site, now):
    for i, age in enumerate(range(48 * HOUR, 0, -12 * MINUTE)):
        granted = {'direction': ('in', 'out')[i % 2]} if i % 9 else {}
        yield event(
            f'{site}/{("front-door", "garage-door")[i % 3 == 0]}',
            now - age,
            event='badge',
            result='granted' if granted else 'denied',
            person=f'staff-{100 + i * 7 % 23}',
            method='card',
            **granted,
        )


def tell_health(site, *problems, **labels):
    told = {
        'version': VERSION,
        'site': site,
        'host': f'{site}-pi',
        'run': '1',
        'problems': [{'subject': 'input site', 'text': text} for text in problems],
    }
    values = {'report': {'received_ms': now_ms(), 'report': told}, 'labels': {'labels': {'region': 'west', **labels}}}
    world.topic(
        'edgelog.sites', [{'key': f'{kind}/{site}', 'value': json.dumps({'v': 1, **value})} for kind, value in values.items()]
    )


def furnish(site):
    """Needs a running `edgelog watch`. History shows a device to be silent only if its topic is read before newer ones."""
    now = now_ms()
    tell_health(site, address='Coolsingel 40')
    world.topic('climate', ({**one, 'partition': 0} for one in climate(site, now)))
    until(lambda: 'edgelog.devices' in world.run('topic', 'list', '--show', 'all', '--names').stdout, 'watch has started')
    until(lambda: f'{site}/archive' in world.run('device', 'list', '--show', 'silent', '--names').stdout, 'the archive is silent')
    world.topic('doors', ({**one, 'partition': 0} for one in doors(site, now)))
    return now


def keep_sending(site, since):
    """Adds the readings that are due, or the site would fall silent in a slow run. Returns the next `since`."""
    while now_ms() - since >= 10 * MINUTE:
        since += 10 * MINUTE
        world.topic('climate', ({**one, 'partition': 0} for one in climate(site, since, span=10 * MINUTE)))
    return since
