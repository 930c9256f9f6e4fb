"""`edgelog device set` gives devices their names and rooms, one by one or from the devices' export."""

import csv
import io
import unittest

import pytest

from tests.support.alerting import start_watch
from tests.support.building import Sites, event
from tests.support.world import now_ms, until, world

pytestmark = pytest.mark.usefixtures('opened_world')

DEVICES = ('ams/TQ-1', 'ams/TQ-2', 'ams/=sum', 'ams/door', 'rtm/TQ-1')


def names():
    rows = world.rows('device', 'list')
    return {row['key']: (row['given_name'], row['room']) for row in rows if row['given_name'] or row['room']}


def load(text, *flags, code=0, encoding='utf-8'):
    (world.folder / 'names.csv').write_bytes(text.encode(encoding))
    return world.run('device', 'set', '--file', world.folder / 'names.csv', *flags, code=code)


class Names(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(Sites('ams', 'rtm'))
        world.topic('climate', [event(key, now_ms(), given_name='Ada', room='7') for key in DEVICES])
        cls.addClassCleanup(start_watch(world.bin, world.folder, world.log.brokers, '').stop)
        until(lambda: world.run('topic', 'list', '--show', 'all').stdout.count('edgelog.devices'), 'the list exists')
        until(lambda: len(world.rows('device', 'list')) == len(DEVICES), 'the devices are listed')

    def setUp(self):
        for key in names():
            world.run('device', 'set', key, '--name', '', '--room', '')

    def test_the_export_can_be_edited_and_loaded(self):
        world.run('device', 'set', 'ams/=sum', '--name', '=A1;-B', '--room', "'t Hofje")
        world.run('device', 'set', 'ams/door', '--name', 'Front door')
        before = {'ams/=sum': ('=A1;-B', "'t Hofje"), 'ams/door': ('Front door', '')}
        self.assertEqual(names(), before)
        for flags in (('--semicolons',), ()):
            export = world.run('device', 'list', '--csv', *flags).stdout
            self.assertIn('of 0 devices', load(export).stdout)
        rows = list(csv.DictReader(io.StringIO(export.removeprefix('\ufeff'))))
        edited = io.StringIO()
        writer = csv.DictWriter(edited, rows[0])
        writer.writeheader()
        writer.writerows(
            {**row, 'given_name': '', 'given_room': 'Küche, "alt"'} for row in rows if row['device'] in ('TQ-1', 'door')
        )
        self.assertIn('--encoding', load(edited.getvalue(), encoding='cp1252', code=2).stderr)
        load(edited.getvalue(), '--encoding', 'windows-1252', encoding='cp1252')
        room = 'Küche, "alt"'
        self.assertEqual(names(), before | {'ams/door': ('Front door', room), 'ams/TQ-1': ('', room), 'rtm/TQ-1': ('', room)})

    def test_a_row_may_omit_its_room_and_the_column_may_have_the_name_of_the_flag(self):
        load('site,device,given_name,room\nams,TQ-1,Fridge\nams,TQ-2,Freezer,Cellar\n')
        self.assertEqual(names(), {'ams/TQ-1': ('Fridge', ''), 'ams/TQ-2': ('Freezer', 'Cellar')})
        self.assertIn('cut off', load('site,device,given_name,room\nams,TQ-1,Fri', code=2).stderr)

    def test_replacing_a_name_needs_consent(self):
        load('Site;Device;Given room\nams;TQ-1;Hall\n')
        other = 'site,device,given_room\nams,TQ-1,Lab\nams,TQ-2,Attic\n'
        self.assertIn('"TQ-1, Hall" becomes "TQ-1, Lab"', load(other, code=2).stderr)
        self.assertIn('Nothing was changed', load(other, '--dry-run').stdout)
        self.assertEqual(names(), {'ams/TQ-1': ('', 'Hall')})
        load(other, '--yes')
        self.assertEqual(names(), {'ams/TQ-1': ('', 'Lab'), 'ams/TQ-2': ('', 'Attic')})

    def test_a_mistake_changes_nothing_and_an_unknown_device_is_named(self):
        head = 'site,device,given_name\nams,TQ-1,Hall\n'
        for text, reason in [
            ('site,device,place\nams,TQ-1,Hall\n', 'expected a column given_name or given_room'),
            (head + 'ams,TQ-1,Lab\n', r'names.csv:3: ams/TQ-1 has another name or room at \S+:2'),
            (head + f'ams,TQ-2,{"ü" * 65}\n', 'names.csv:3: given_name: expected one line of at most 64'),
            (head + 'ams,TQ-2,"two\nlines"\n', 'expected one line'),
            (head + ',TQ-2,Lab\n', 'expected a site and a device'),
        ]:
            self.assertRegex(load(text, code=2).stderr, reason)
        self.assertEqual(names(), {})
        self.assertIn('names.csv:3: there is no device ams/TQ-9', load(head + 'ams,TQ-9,Lab\nams,TQ-8,\n', code=1).stderr)
        self.assertEqual(names(), {'ams/TQ-1': ('Hall', '')})
