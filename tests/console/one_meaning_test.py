"""A device, a period and a gap mean one thing on every page, in every message and in every file."""

import csv
import json
import random
import re
import subprocess

import pytest
from procs import write_text

from tests.agent.event_model_test import examples
from tests.connect.webhooks import hook
from tests.support import harness
from tests.support.alerting import start_watch
from tests.support.building import HOUR, MINUTE, Sites, event
from tests.support.world import now_ms, until, world

pytestmark = pytest.mark.usefixtures('opened_world')

FLAGS = 'smoke', 'gas', 'carbon_monoxide', 'heat_alarm', 'water_leak', 'tamper', 'duress'
HAPPENINGS = 'forced', 'held_open', 'duress', 'tamper'


@pytest.fixture(scope='module', autouse=True)
def console(opened_world):  # noqa: ARG001
    world.start_console()


def check_in_node(*words):
    command = ['node', harness.ROOT / 'tests/console/web_logic.mjs', *words]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def test_last_night_has_ended_or_passed_midnight_and_a_link_keeps_its_instants():
    check_in_node('periods')


def test_a_chart_of_results_has_the_last_correction_of_each_also_while_it_follows():
    def result(hour, fields, **headers):
        value = json.dumps({'window_start_ms': hour * HOUR, **fields}, separators=(',', ':'))
        named = {f'edgelog.{name}': str(text) for name, text in {'query': 'q', **headers}.items()}
        return {'key': 'a/1', 'timestamp': hour * HOUR, 'value': value, 'headers': named}

    def follow(track, wanted):
        track = check_in_node('follow', world.console.url, track)
        assert {point['at_ms'] // HOUR: (point['count'], point['mean']) for point in json.loads(track)['points']} == wanted
        return track

    first = [result(1, {'n': 10}), result(2, {'n': 20}), result(3, {'n': 1}), result(3, {'n': 3}, row=1)]
    world.topic('corrected', [*first, result(1, {'n': 12}, replaces=1), result(2, {'n': 40}, query='other')])
    track = follow('', {1: (1, 12), 2: (2, 30), 3: (2, 2)})
    assert world.api('topics/corrected/series', key='a/1', field='n', text='"n":10')['points'] == []
    world.produce('corrected', [result(4, {'n': 4})])
    track = follow(track, {1: (1, 12), 2: (2, 30), 3: (2, 2), 4: (1, 4)})
    world.produce('corrected', [result(1, {'retracted': True}, replaces=1), result(3, {'n': 5}, replaces=2)])
    follow(track, {2: (2, 30), 3: (1, 5), 4: (1, 4)})


def test_no_line_crosses_a_gap_that_is_wider_than_two_pixels_at_any_zoom():
    end, pace, gaps, readings = now_ms() - HOUR, 10 * MINUTE, {}, []
    for seed in range(3):
        dice, key, time = random.Random(seed), f'logged/{seed}', end
        gaps[key] = []
        while True:
            for _ in range(dice.choice([3, 12, 100, 400])):
                time -= pace
                readings.append({'key': key, 'value': '{"c":20}', 'timestamp': time})
            if time < end - 380 * 24 * HOUR:
                break
            length = round(dice.choice([2, 6, 20, 72, 400]) * HOUR * dice.uniform(0.7, 1.3))
            length = min(length, max(2 * HOUR, (end - time) // 3))  # Short periods have gaps too.
            gaps[key].append((time - length - pace, time))
            time -= length
    world.topic('gappy', reversed(readings))
    check_in_node('charts', world.console.url, json.dumps({'gaps': gaps, 'pace_ms': pace, 'end_ms': end}))


def golden_events():
    """Of each payload with an alarm or with channels. Each mapping gets a site."""
    for one in examples():
        events = [
            (told[0], f'{one.mapping}/{told[1].removeprefix("site-a/")}', told[2])
            for told in one.events
            if not told[0].startswith('edgelog.')
        ]
        if len({key for _, key, _ in events}) > 1 or any(is_alarming(value) for _, _, value in events):
            yield from events


def is_alarming(value):
    return any(flag in value for flag in FLAGS) or value.get('event') in HAPPENINGS


def send(events, is_on):
    by_topic = {}
    for topic, key, value in events:
        flags = {flag: is_on for flag in FLAGS if flag in value}
        quiet = {'event': 'quiet'} if value.get('event') in HAPPENINGS and not is_on else {}
        by_topic.setdefault(topic, []).append(event(key, now_ms(), **{**value, **flags, **quiet}))
    for topic, records in by_topic.items():
        world.topic(topic, records)


def devices():
    return world.api('devices', limit=500, values=1)['devices']


def place_of(device):
    return f'{device["given_name"]}, {device["room"]}'


@pytest.mark.full
def test_each_golden_detector_has_one_name_room_and_alarm_everywhere():
    events = list(golden_events())
    keys = {key for _, key, _ in events}
    with Sites(*{key.split('/')[0] for key in keys}), hook([]) as posts:
        send(events, is_on=False)
        settings = f'[[notify]]\nurl = "http://127.0.0.1:{posts.server_port}/"\nlevel = "alarm"\n'
        world.started.callback(start_watch(world.bin, world.folder, world.brokers, settings).stop)
        until(lambda: {value['key'] for one in devices() for value in one['values']} == keys, 'all keys are listed')
        owners = {value['key']: one['key'] for one in devices() for value in one['values']}
        channels = [key for key in keys if re.fullmatch(r'zigbee2mqtt/.*(alarm_\d|/l\d)', key)]
        assert len(channels) >= 6 and [key for key in channels if owners[key] != key.rsplit('/', 1)[0]] == []

        rows = [(*key.split('/', 1), f'Name {n}', f'Room {n}') for n, key in enumerate(sorted(set(owners.values())))]
        lines = ''.join('"' + '","'.join(row) + '"\n' for row in [('site', 'device', 'given_name', 'given_room'), *rows])
        world.run('device', 'set', '--file', write_text(world.folder / 'names.csv', lines))
        until(lambda: all(one['room'] for one in devices()), 'all are named')
        send(events, is_on=True)

        def notified():
            return {one['id']: one for body, _ in posts.accepted for one in json.loads(body)['opened']}

        def alarms():
            return {one['id']: one for one in world.api('alarms', limit=500, values=1)['alarms']}

        raised = {owners[key] for _, key, value in events if any(flag in value for flag in FLAGS)}
        until(lambda: raised <= {one['key'] for one in devices() if one['alarms']}, 'each detector has its alarm')
        until(lambda: alarms().keys() <= notified().keys(), 'each alarm is sent')
        sheet = {
            f'{row["site"]}/{row["device"]}': row for row in csv.DictReader(world.api('devices/csv')['csv'][1:].splitlines())
        }
        open_alarms, listed, sent = alarms(), devices(), notified()
        assert open_alarms.keys() == {alarm['id'] for one in listed for alarm in one['alarms']}
        for device in listed:
            row = sheet[device['key']]
            assert f'{row["given_name"]}, {row["given_room"]}' == place_of(device)
            for alarm in device['alarms']:
                shown = open_alarms[alarm['id']]
                assert (shown['device_key'], shown['device']) == (device['key'], place_of(device))
                assert (sent[alarm['id']]['device'], sent[alarm['id']]['title']) == (place_of(device), alarm['title'])
