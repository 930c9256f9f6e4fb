"""A school whose real agent takes the posts of a Hikvision terminal and a UniFi console, behind a secured console."""

import contextlib
import itertools
import json
import subprocess
import urllib.request
from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

from procs import DIRECT, Process, Stack, ready, write_text

from tests.support.building import MARKUP
from tests.support.estate import BASE, basic, estate
from tests.support.world import SECONDS, until

ZONE = ZoneInfo('Europe/Amsterdam')
FRONT, BACK, GYM = 'school/front/1', 'school/back/1', 'school/7c1e9f52-03aa-4b6e-9d41-5f0c2b8e7a10'
GRANTED, DENIED, EXIT_BUTTON, OPENED, CLOSED, FORCED, HELD_OPEN = 1, 9, 23, 25, 26, 27, 28  # Hikvision's codes
PORTS, TOKEN = {'hikvision': BASE + 810, 'unifi-access': BASE + 811}, 'token-of-the-door-terminals'
DAY = datetime.now(ZONE).date() - timedelta(days=2)  # The terminals upload this day only now.
serials = itertools.count()


def at(clock):
    return datetime.combine(DAY, time.fromisoformat(clock), ZONE)


def ms(clock):
    return int(at(clock).timestamp() * 1000)


def post(mapping, path, body):
    request = urllib.request.Request(
        f'http://127.0.0.1:{PORTS[mapping]}/{mapping}{path}',
        json.dumps(body).encode(),
        {'Authorization': f'Bearer {TOKEN}', 'Content-Type': 'application/json'},
    )
    DIRECT.open(request, timeout=SECONDS).close()


def hikvision(door, moment, code, **who):
    event = {'deviceName': 'Access Controller', 'majorEventType': 5, 'doorNo': 1, 'subEventType': code, **who}
    post(
        'hikvision',
        f'/{door}',
        {
            'ipAddress': '192.0.2.4',
            'dateTime': moment.isoformat(timespec='seconds'),
            'eventType': 'AccessControllerEvent',
            'AccessControllerEvent': event,
        },
    )


def unifi(event, actor=None, **details):
    data = {'location': {'id': GYM.removeprefix('school/'), 'name': 'Gym'}, 'actor': actor, 'object': details}
    post('unifi-access', '', {'event': f'access.{event}', 'event_object_id': f'e{next(serials)}', 'data': data})


def enter(door, clock, name, card, seconds=6):
    hikvision(door, at(clock), GRANTED, name=name, cardNo=card)
    hikvision(door, at(clock) + timedelta(seconds=2), OPENED)
    hikvision(door, at(clock) + timedelta(seconds=2 + seconds), CLOSED)


def play_a_day():
    enter('front', '07:41', 'Staff One', '0084101')
    enter('front', '08:02', f'={MARKUP}', '0084666')
    hikvision('front', at('09:15'), DENIED, cardNo='4E123456')
    enter('front', '03:13', 'Cleaner', '0084900')  # out of order
    enter('back', '10:30', 'Kitchen supplier', '0084300', seconds=95 * 60)
    enter('back', '17:05', 'Staff Two', '0084677')
    hikvision('back', at('23:48'), FORCED)
    hikvision('back', at('23:49'), CLOSED)
    unifi('door.unlock', {'id': 'u1', 'name': 'Coach'}, authentication_type='NFC', result='Access Granted')
    unifi('device.dps_status', status='open')
    unifi('device.dps_status', status='close')
    unifi('door.unlock', {'id': 'u2', 'name': 'Visitor 1'}, authentication_type='PIN_CODE', result='Access Denied')


def logbook(user='office', route='logbook', site='school', **query):
    answer = estate.api(f'{route}/{site}', user, **query)
    while answer['next']:
        answer = estate.api(f'{route}/{site}', user, **query, cursor=answer['next'])
    return answer


def name(key, given, room=''):
    until(lambda: estate.post('acts/name', basic('office'), key=key, name=given, room=room)[0] == 200, f'{key} is listed')
    until(lambda: estate.api('devices', 'office', key=key)['devices'][0]['given_name'] == given, f'{key} is named')


def start_agent(stack):
    inputs = ''.join(
        f'[[input]]\nname = "{mapping}"\nkind = "http"\nmapping = "{mapping}"\n'
        f'listen = "127.0.0.1:{port}"\ntoken_file = "{estate.secret(TOKEN)}"\n'
        for mapping, port in PORTS.items()
    )
    command = [
        estate.bin / 'edgelog-agent',
        '--config',
        write_text(estate.folder / 'agent.toml', inputs),
        '--id',
        'school',
        '--data',
        estate.folder / 'school',
        '--admin',
        f'127.0.0.1:{BASE + 812}',
        '--stdin',
        'json',
        '--uplink-port',
        stack.ports.mqtt,
        '--uplink-password-file',
        stack.passwords['school'],
    ]
    agent = Process('school', command, estate.folder / 'school.log', stdin=subprocess.PIPE).start()
    estate.agents = {'school': agent}
    estate.started.callback(agent.stop)
    until(lambda: ready(f'http://127.0.0.1:{BASE + 812}'), agent.tail)


@contextlib.contextmanager
def opened(bin_dir, log='cloud-broker'):
    """`office` looks after the school. `fitter` does so without its doors' topic, and `caretaker` cannot see it."""
    with estate.opened(bin_dir, log):
        estate.add_user('gateway', 'gateway')
        estate.add_user('watch', 'watch', '--topics', '*')
        estate.add_user('office', 'caretaker', '--sites', 'school', '--topics', '*')
        estate.add_user('fitter', 'caretaker', '--sites', 'school', '--topics', 'climate')
        stack = Stack(
            estate.bin,
            estate.folder,
            BASE,
            ['school'],
            ['doors:1', 'climate:1'],
            estate.log.brokers,
            gateway_args=['--kafka-config', estate.log.config('gateway')],
        )
        estate.started.enter_context(stack).start(SECONDS)
        estate.start(
            'watch',
            estate.bin / 'edgelog',
            'watch',
            '--brokers',
            estate.log.brokers,
            '--admin',
            f'127.0.0.1:{BASE + 801}',
            '--kafka-config',
            estate.log.config('watch'),
        )
        start_agent(stack)
        until(lambda: 'edgelog.sites' in estate.edgelog('topic', 'list', '--show', 'all', '--names'), 'the topic of sites')
        labels = {'v': 1, 'labels': {'name': 'Canal School', 'zone': ZONE.key}}
        estate.edgelog('produce', 'edgelog.sites', '--key', 'labels/school', lines=json.dumps(labels) + '\n')
        until(lambda: 'read/doors' in estate.run('consume', 'edgelog.alerts').stdout, 'watch reads the doors')
        play_a_day()
        name(FRONT, 'Front door', 'Hall')
        name(BACK, 'Back door', 'Yard')
        until(lambda: estate.api('sites/school', 'office').get('zone'), 'the school has its zone')
        until(lambda: logbook()['matching'] == 22, lambda: f'all events arrive: {logbook()}')
        until(lambda: '"open"' in json.dumps(estate.api('devices', 'office', key=GYM, values=1)), 'the last contact is listed')
        yield
