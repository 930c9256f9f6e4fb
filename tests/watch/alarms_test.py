"""Alarms of devices and queries, their commands and their API, in front of a real log."""

import json
import subprocess
import unittest
import urllib.error
import urllib.request

import pytest
from procs import ready, write_text

from tests.support.alerting import Webhook, start_watch
from tests.support.building import Sites, event, tell_health
from tests.support.world import BASE, ROOT, now_ms, until, world

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('opened_world')]


@pytest.mark.first
class Alarms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(Sites('ams', 'rtm'))
        tell_health('ams')  # which gives it the label region=west
        hour_ago = now_ms() - 3_600_000
        world.topic(
            'safety',
            [
                event('ams/old', hour_ago, smoke=True),
                event('ams/old', hour_ago + 1, smoke=False),
                event('ams/old', hour_ago, event='forced'),
                event('ams/boiler', hour_ago, gas=True),
            ],
        )
        cls.west = cls.enterClassContext(Webhook())
        settings = cls.west.notify_table() + 'labels = { region = "west" }\nlevel = "alarm"\n'
        cls.twice = cls.enterClassContext(Webhook())
        settings += ''.join(
            cls.twice.notify_table() + f'labels = ["{label}"]\nlevel = "alarm"\n'
            for label in ('site=ams', 'region=west', 'region=wets')
        )
        cls.reminded = cls.enterClassContext(Webhook())
        settings += cls.reminded.notify_table() + 'labels = { region = "west" }\nlevel = "alarm"\nreminders = true\n'
        cls.addClassCleanup(start_watch(world.bin, world.folder, world.log.brokers, settings, alert_after='1s').stop)
        until(lambda: cls.west.posts, 'what is still on is told')

    def notified(self, side='opened'):
        return [(one['title'], one['key']) for post in self.west.posts for one in post[side]]

    def say(self, key, **fields):
        world.produce('safety', [event(key, now_ms(), **fields)])

    def status(self):
        return subprocess.run(
            [world.bin / 'edgelog', 'status'], env=world.environment, capture_output=True, text=True, check=False
        ).stdout

    def test_a_new_watcher_tells_what_is_still_on_and_status_shows_it(self):
        self.assertEqual([one['key'] for one in self.west.posts[0]['opened'] + self.west.posts[0]['resolved']], ['ams/boiler'])
        until(lambda: 'no destination covers 1 site: rtm' in self.status(), 'the uncovered site is named')
        self.assertRegex(self.status(), r'Alarm     Gas: ams\n')
        self.assertIn('pass --force', world.run('alert', 'ack', 'ams/boiler', code=1).stderr)

    def test_one_address_in_two_tables_gets_messages_with_different_ids(self):
        until(lambda: len(self.twice.posts) >= 2, 'both tables are served')
        self.assertNotEqual(self.twice.posts[0]['id'], self.twice.posts[1]['id'])

    def test_status_names_labels_that_no_site_has(self):
        until(lambda: 'no site has the labels region=wets' in self.status(), 'the misspelt label is named')

    def test_a_forced_door_stays_until_it_is_acknowledged_and_names_nobody(self):
        self.say('rtm/back', event='forced')
        self.say('ams/back', event='forced', person='p-007', reader='2')
        until(lambda: ('Door forced', 'ams/back') in self.notified(), 'it is told')
        self.assertNotRegex(json.dumps(self.west.posts), 'p-007|rtm')
        self.assertNotRegex(world.run('consume', 'edgelog.alerts').stdout, 'p-007|/back')
        self.assertRegex(world.run('alert', 'list', '--site', 'ams').stdout, 'Alarm\tDoor forced\tams\tOpen.*ams/back')
        self.assertEqual(world.run('alert', 'ack', 'ams/back').stdout, 'Acknowledged 1 alarm\n')
        until(lambda: ('Door forced', 'ams/back') in self.notified('resolved'), 'its end is told')
        self.assertRegex(world.run('alert', 'list', '--show', 'alarms').stdout, 'Door forced\tams\tAcknowledged.*ams/back')

    def test_a_mute_is_visible_and_holds_alarms_back_on_request(self):
        world.run('alert', 'mute', 'absent', '--for', '1h', '--why', 'x', code=1)
        world.run('alert', 'mute', 'ams', '--for', '1h', code=2)
        world.run('alert', 'mute', 'ams', '--for', '1h', '--why', 'testing', '--alarms')
        self.assertRegex(self.status(), 'Muted     ams and its alarms until .*: testing')
        self.say('ams/cellar', water_leak=True)
        until(lambda: 'Water leak: ams' in self.status(), 'the alarm is shown')
        self.assertNotIn(('Water leak', 'ams/cellar'), self.notified())
        world.run('alert', 'unmute', 'ams')
        until(lambda: ('Water leak', 'ams/cellar') in self.notified(), 'it is told after the mute')

    def test_taking_a_state_leaves_it_open_and_is_told_on_request(self):
        self.say('ams/sauna', heat_alarm=True)
        until(lambda: ('Heat', 'ams/sauna') in self.notified(), 'it is told')
        world.run('alert', 'ack', 'ams/sauna', '--take', '--force', code=2)
        self.assertEqual(world.run('alert', 'ack', 'ams/sauna', '--take', '--note', 'on my way').stdout, 'Took 1 alarm\n')
        self.assertRegex(world.run('alert', 'list').stdout, 'Heat\tams\tTaken.*taken by .*on my way')
        taken = until(lambda: [one for post in self.reminded.posts for one in post.get('taken', [])], 'the taker is named')
        self.assertEqual((taken[0]['taken_note'], taken[0]['open']), ('on my way', True))
        self.say('ams/sauna', heat_alarm=False)
        until(lambda: ('Heat', 'ams/sauna') in self.notified('resolved'), 'its device ends it')
        self.assertFalse([post for post in self.west.posts if 'taken' in post])

    def test_the_history_names_a_door_whose_events_are_gone(self):
        world.topic('gone', [event('ams/hatch', now_ms(), event='forced')])
        until(lambda: ('Door forced', 'ams/hatch') in self.notified(), 'it is told')
        until(lambda: 'ams/hatch' in world.run('device', 'list').stdout, 'it is listed')
        world.run('alert', 'ack', 'ams/hatch', '--take')
        world.run('topic', 'delete', 'gone', '--yes')
        for search in ([], ['--text', 'HATCH']):
            self.assertRegex(world.run('alert', 'list', '--show', 'alarms', *search).stdout, 'Acknowledged.*\tams/hatch')

    def test_the_alarm_in_an_unresolved_dead_letter_is_a_possible_repeat(self):
        letter = event('ams/pit', now_ms(), agent='ams', reason='unresolved', stream='safety', payload='{"duress":true}')
        world.topic('edgelog.dead-letters', [letter])
        until(lambda: ('Duress', 'ams/pit') in self.notified(), 'it is told')
        self.assertIn('possible repeat', world.run('alert', 'list').stdout)
        world.run('alert', 'ack', 'ams/pit')

    def test_an_onset_that_another_topic_has_overtaken_is_told(self):
        self.say('ams/loft', smoke=True)
        until(lambda: ('Smoke', 'ams/loft') in self.notified(), 'the first onset is told')
        self.say('ams/loft', smoke=False)
        until(lambda: ('Smoke', 'ams/loft') in self.notified('resolved'), 'its end is told')
        world.topic('second', [event('ams/loft', now_ms() - 600_000, smoke=True)])
        until(lambda: self.notified().count(('Smoke', 'ams/loft')) == 2, 'the second onset is told')
        world.run('alert', 'ack', 'ams/loft', '--take')

    def test_a_dead_hub_is_a_fault_of_its_site(self):
        for online in (False, True):
            self.say('ams/zigbee2mqtt/online', online=online, hub=True)
            until(lambda online=online: ('A hub is offline at 1 site' in self.status()) != online, 'the status follows the hub')

    def detectors(self, *flags):
        return world.run('device', 'list', '--show', 'detectors', *flags)

    def test_a_limit_is_set_for_devices_to_come_elapses_and_is_removed(self):
        limit, alarm = ('device', 'set', '*/cold*', '--field', 'probe.c'), ('probe.c above -15', 'ams/cold-1')
        for wrong in (['--above', '-15C'], ['--above', '1', '--below', '2'], ['--alarm', 'fire'], ['--for', '1m'], ['--exempt']):
            world.run(*limit, *wrong, code=2)
        self.assertIn('no device matches', world.run(*limit, '--above', '-15', '--for', '2s').stderr)
        self.assertIn('No event has matched the rule for */cold* yet', self.detectors().stderr)
        self.say('ams/cold-1', probe={'c': -3})
        until(lambda: alarm in self.notified(), 'the time elapses without another event')
        until(lambda: 'ams/cold-1\tprobe.c above -15\tAlarm\t20' in self.detectors().stdout, 'it is listed')
        self.assertIn(',ams/cold-1,probe.c above -15,on,', self.detectors('--csv').stdout)
        self.assertIn('which are probe.c', world.run('device', 'set', 'ams/cold-1', '--field', 'c', '--below', '0').stderr)
        world.run('device', 'set', 'ams/cold-1', '--remove')
        world.run(*limit, '--remove')
        until(lambda: alarm in self.notified('resolved'), 'its alarm ends with it')
        world.run(*limit, '--remove', code=1)

    def test_a_second_limit_is_added_only_on_request(self):
        limit = 'device', 'set', 'ams/chest', '--field', 'c'
        self.addCleanup(world.run, *limit, '--remove')
        world.run(*limit, '--above', '-18')
        self.assertIn('This replaces: c above -18', world.run(*limit, '--above', '-15').stderr)
        world.run(*limit, '--above', '-5', '--for', '30m', '--add')
        self.assertIn('several such rules', world.run(*limit, '--above', '-7', code=2).stderr)
        self.assertRegex(world.run(*limit, '--above', '-5', '--remove').stdout, r'chest: c above -5 for 30 min\.?$')
        self.assertIn('ams/chest yet: c above -15', self.detectors().stderr)

    def test_a_mute_ends_with_the_last_limit_that_it_covers(self):
        limit, mute = ('device', 'set', 'ams/vat', '--field', 'c'), ('ams/vat', '--alarm', 'c')
        world.run(*limit, '--above', '8')
        world.run(*limit, '--below', '2')
        self.say('ams/vat', c=5)
        until(lambda: self.detectors().stdout.count('ams/vat\t') == 2, 'both limits are listed')
        world.run('alert', 'mute', *mute, '--for', '1h', '--why', 'cleaning')
        self.assertNotIn('mute', world.run(*limit, '--above', '9').stderr)
        self.assertNotIn('mute', world.run(*limit, '--below', '2', '--remove').stderr)
        self.assertIn('This ends 1 mute', world.run(*limit, '--remove').stderr)
        self.assertIn('is not muted', world.run('alert', 'unmute', *mute, code=1).stderr)

    def test_a_night_rule_needs_a_zone(self):
        night = '--entry-between', '22:00-06:00'
        self.assertIn('ams has none', world.run('device', 'set', 'ams/', *night, code=2).stderr)
        world.run('device', 'set', 'ams/', *night, '--zone', 'Amsterdam', code=2)
        world.run('device', 'set', '*/gate', *night)
        self.say('ams/gate', open=False)
        until(lambda: 'A night rule has no time zone at 1 site' in self.status(), 'the door that came later is a fault')
        world.run('device', 'set', '*/gate', *night, '--zone', 'Europe/Amsterdam')
        until(lambda: 'A night rule' not in self.status(), 'the fault ends')
        world.run('device', 'set', '*/gate', '--remove')

    def test_a_renamed_field_is_a_fault_of_its_limit(self):
        world.run('device', 'set', 'ams/hall', '--field', 'temp', '--above', '26')
        self.addCleanup(world.run, 'device', 'set', 'ams/hall', '--remove')
        for field in ('temp', 'temperature'):
            world.produce('safety', [event('ams/hall', now_ms(), **{field: 21})] * 20)
        until(lambda: 'A rule has lost its field at 1 site' in self.status(), 'it is a fault')
        until(lambda: 'ams/hall\ttemp above 26\tMissing' in self.detectors().stdout, 'its limit says so')
        until(lambda: ', no temp for ' in world.run('device', 'list').stdout, 'its last value has its age')

    def test_a_limit_judges_stored_readings_by_their_own_times(self):
        limit = 'device', 'set', 'ams/logger', '--field', 'c'
        world.run(*limit, '--above', '8', '--for', '10m')
        self.addCleanup(world.run, *limit, '--remove')

        def stored(degrees, time_ms):
            record = event('ams/logger', now_ms(), c=degrees)
            return record | {'headers': record['headers'] | {'edgelog.time': str(time_ms), 'edgelog.clock': 'ok'}}

        began = now_ms() - 3_600_000
        until(
            lambda: world.produce('safety', [stored(4, began - 1)]) and 'ams/logger' in self.detectors().stdout,
            'the watcher knows the limit',
        )
        world.produce('safety', [stored(12, began), stored(4, began + 1_200_000)])
        told = until(
            lambda: [one for post in self.west.posts for one in post['resolved'] if one['key'] == 'ams/logger'],
            'the excursion is told',
        )
        self.assertEqual(told[0]['ended_ms'] - told[0]['since_ms'], 1_200_000)

    def test_an_unusable_field_is_named_until_a_rule_explains_it(self):
        self.say('ams/sump/85', decoded={'leakage_status': 'normal'})
        until(lambda: 'the field decoded.leakage_status of ams/sump/85' in self.status(), 'the status names it')
        until(lambda: 'ams/sump/85 (field decoded.leakage_status)' in world.run('alert', 'list').stdout, 'it is a warning')
        self.assertNotIn('sump', world.run('consume', 'edgelog.alerts').stdout)
        world.run('device', 'set', 'ams/sump', '--alarm', 'water_leak', '--field', 'decoded.leakage_status', '--when', 'leak')
        until(lambda: 'looks like an alarm' not in self.status(), 'the warning goes')
        for status, side in (('leak', 'opened'), ('normal', 'resolved')):
            self.say('ams/sump/85', decoded={'leakage_status': status})
            until(lambda side=side: ('Water leak', 'ams/sump/85') in self.notified(side), 'it is told')

    def test_one_kind_of_alarm_of_one_device_is_muted(self):
        self.say('ams/attic', tamper=0, smoke=0)
        until(lambda: 'ams/attic\tTampering\tQuiet\tNever' in self.detectors().stdout, 'it is listed')
        mute = ('alert', 'mute', 'ams/attic', '--for', '1h', '--why', 'broken lid')
        self.assertIn('needs --alarm', world.run(*mute, code=1).stderr)
        world.run(*mute, '--alarm', 'tampr', code=2)
        world.run(*mute, '--alarm', 'tamper')
        self.assertIn('Muted     Tampering of one device at ams', self.status())
        self.say('ams/attic', tamper=1, smoke=1)
        until(lambda: ('Smoke', 'ams/attic') in self.notified(), 'its smoke is told')
        self.assertNotIn(('Tampering', 'ams/attic'), self.notified())
        world.run('alert', 'unmute', 'ams/attic', '--alarm', 'tamper')
        until(lambda: ('Tampering', 'ams/attic') in self.notified(), 'it is told after the mute')
        self.say('ams/attic', tamper=0, smoke=0)
        until(lambda: ('Tampering', 'ams/attic') in self.notified('resolved'), 'it ends')

    def test_the_example_query_raises_and_ends_an_alarm(self):
        world.topic('climate')
        admin = f'127.0.0.1:{BASE + 811}'
        streams = world.start(
            'streams',
            world.bin / 'edgelog-streams',
            '--brokers',
            world.log.brokers,
            '--admin',
            admin,
            '--queries',
            ROOT / 'examples/queries/alarms/freezer-too-warm.toml',
            '--data',
            world.folder / 'streams',
        )
        self.addCleanup(streams.stop)
        until(lambda: streams.must_run() or ready(f'http://{admin}'), 'edgelog-streams is ready')
        alarm = 'Freezer too warm', 'ams/freezer'

        def read(*degrees):
            world.produce('climate', [event('ams/freezer', now_ms(), temperature_c=one) for one in degrees])

        until(lambda: read(-14, -16, -14) or alarm in self.notified(), 'it is raised')
        read(-17, -19)
        until(lambda: alarm in self.notified('resolved'), 'it ends')
        self.assertEqual(self.notified().count(alarm), 1)

    def test_the_only_condition_of_a_query_is_its_alarm_whatever_its_name(self):
        def tried(columns):
            query = write_text(
                world.folder / 'tried.toml',
                f'alarm = "Warm"\nsql = "SELECT {columns} FROM climate"\nto = "out"\nfrom.climate = {{ c = "number" }}\n',
            )
            return subprocess.run(
                [world.bin / 'edgelog-streams', 'try', query],
                input='{"key":"a","time_ms":5,"c":4}\n',
                capture_output=True,
                text=True,
                check=False,
            )

        for columns, alarm in {
            'key, c > 8 AS warm': False,
            '*, c BETWEEN 1 AND 5 AS mild': True,
            'key, c': 'absent',
            'key, CASE WHEN c > 8 THEN true WHEN c < 2 THEN false END AS warm': None,
        }.items():
            self.assertEqual(json.loads(tried(columns).stdout).get('alarm', 'absent'), alarm, columns)
        self.assertIn('name the one that raises the alarm', tried('key, c > 8 AS warm, c < 0 AS cold').stderr)

    def test_devices_and_values_need_the_events_token(self):
        tokens = [write_text(world.folder / name, name * 4) for name in ('state', 'events')]
        world.start_console('--token-file', tokens[0], '--events-token-file', tokens[1])

        def get(path, token):
            request = urllib.request.Request(
                f'{world.console.url}/api/v1/{path}', headers={'Authorization': f'Bearer {token * 4}'}
            )
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=90) as answer:
                    return answer.read().decode()
            except urllib.error.HTTPError as error:
                return str(error.code)

        for path in ('overview', 'alarms', 'alerts'):
            self.assertIn('"title":"Gas"', get(path, 'state'))
            self.assertNotIn('boiler', get(path, 'state'))
        self.assertEqual(get('alerts?values=1', 'state'), '403')
        until(lambda: 'ams/boiler' in get('alarms?values=1', 'events'), 'the values arrive within the time that a list waits')
        self.assertEqual(get('devices?show=detectors', 'state'), '403')
        until(lambda: '"key":"ams/boiler","kind":"Gas"' in get('devices?show=detectors', 'events'), 'the detector is listed')
        self.assertEqual([row['name'] for row in json.loads(get('agents?text=WEST&show=alarms', 'state'))['agents']], ['ams'])
