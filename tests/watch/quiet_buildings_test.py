"""The recorded buildings have no detector, so `edgelog watch` must find neither an alarm nor a field that looks like one."""

import gzip
import re
import unittest

import pytest
from procs import Stack, metrics
from sites import Site

from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.world import BASE, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world')]

RECORDINGS = {'nordwijk': 'smartthings.*.tsv.gz', 'opensmarthome': 'measurements.tar.zst', 'calit2': 'CalIt2.data'}
ROWS = 10_000  # of each


def one_row_of_each_kind(files):
    """The house's rare attributes, such as `tamper`, may be anywhere. Values that differ only in digits above 1 count once."""
    rows = {}
    for file in files:
        for line in gzip.decompress(file.read_bytes()).decode().splitlines(keepends=True):
            cells = line.split('\t')
            rows.setdefault((cells[2], cells[5], re.sub(r'[\d.]{2,}|[2-9]', '2', cells[6])), line)
    assert len(rows) < ROWS
    (world.folder / 'house.tsv').write_text(''.join(rows.values()))
    return world.folder / 'house.tsv'


class QuietBuildings(unittest.TestCase):
    def test_they_raise_no_alarm_and_no_warning(self):
        files = {profile: sorted((harness.SHARED_DATA / profile).glob(name)) for profile, name in RECORDINGS.items()}
        if not all(files.values()):
            harness.skip(f'no recordings in {harness.SHARED_DATA}')
        files['nordwijk'] = [one_row_of_each_kind(files['nordwijk'])]
        mappings = list(RECORDINGS)
        stack = Stack(world.bin, world.folder, BASE, [*mappings, 'last'], ['*'], world.log.brokers)
        self.enterContext(stack).start()
        hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(world.bin, world.folder, world.log.brokers, hook.notify_table(), alert_after='1s').stop)
        for number, mapping in enumerate(mappings):
            self.play(Site(stack, number, mapping, mapping, mapping, link=False), mapping, files[mapping][-1])

        # The watcher has judged all of that once it has told of a later event in each topic.
        topics = [name for name in world.run('topic', 'list', '--names').stdout.split() if not name.startswith('edgelog.')]
        for topic in topics:
            world.produce(topic, [{'key': f'last/{topic}', 'value': '{"smoke":true}', 'headers': {'edgelog.origin': bytes(16)}}])
        until(lambda: sum(post['opened_count'] for post in hook.posts if post['type'] == 'alarms') >= len(topics), 'all is read')
        self.assertEqual({row['site'] for row in world.rows('alert', 'list', '--show', 'alarms')}, {'last'})
        self.assertEqual({row['site'] for row in world.rows('device', 'list', '--show', 'detectors')} - {'last'}, set())
        self.assertEqual({row['site'] for row in world.rows('device', 'list')} - {'last'}, set(mappings))

    def play(self, site, profile, file):
        self.addCleanup(site.stop)
        devices = site.start(120).play(profile, '--input', file, '--rows', str(ROWS))
        until(lambda: not devices.running(), f'{site.agent_id} is played', 600)
        self.assertEqual(devices.child.returncode, 0)

        def delivered():
            figures = metrics(site.admin)
            return figures.get('edgelog_agent_events_acknowledged_total') and figures['edgelog_agent_backlog_events'] == 0

        until(delivered, f'{site.agent_id} has delivered', 600)
        site.stop()
