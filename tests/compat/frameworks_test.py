"""The manual's loops for frameworks read a real agent's live events, with the manual's login."""

import itertools
import json
import re
import sys

import pytest
from procs import write_text

from tests.compat import packages
from tests.compat import recipes_test as recipes
from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.needs('frameworks')]

PAGE = ''.join((harness.ROOT / 'docs' / name).read_text() for name in ('use/reading-events.md', 'reference/clients.md'))
HAPPENED_MS = 1_700_000_000_123
IN_CHDB = """
from chdb.session import Session
create, select, _ = open('clickhouse.sql').read().split(';')
session = Session('clickhouse?config-file=clickhouse.xml')
session.query(create)
while True:
    print(str(session.query(select, 'TSVRaw')).replace('\\t', ' '), end='')
"""


class Frameworks(recipes.Recipe):
    def documented(self, heading, language):
        code = re.search(rf'^### {heading}\n.*?^```{language}\n(.*?)^```', PAGE, re.M | re.S)[1]
        return code.replace('log.example.org:9093', self.log.brokers)

    def produce_late(self, topic, value):
        self.log.edgelog(
            'produce',
            topic,
            '--key',
            'ams/late',
            '--header',
            f'edgelog.time={HAPPENED_MS}',
            '--header',
            'edgelog.clock=ok',
            lines=json.dumps(value) + '\n',
        )

    def start_loops(self):
        password = self.folder / 'analyst.password'
        self.log.edgelog(*re.search('^sudo edgelog (.*) analyst.password$', PAGE, re.M)[1].split(), password)
        write_text(self.folder / 'clickhouse.sql', self.documented('ClickHouse', 'sql'))
        write_text(
            self.folder / 'clickhouse.xml', self.documented('ClickHouse', 'xml').replace('PASSWORD', password.read_text().strip())
        )
        return {
            name: self.start(
                name,
                'env',
                '-C',
                self.folder,
                f'PYTHONPATH={folder}',
                sys.executable,
                '-S',
                '-u',
                '-c',
                IN_CHDB if name == 'ClickHouse' else self.documented(name, 'python'),
            )
            for name, folder in recipes.required(packages.frameworks).items()
        }

    def await_numbers(self, loop, last):
        def numbers():
            return sorted(map(int, re.findall(r'^ams/\w+ .*"number": ?(\d+)', loop.log.read_text(), re.M)))

        harness.until(lambda: loop.must_run() or numbers() == list(range(last + 1)), loop.tail)

    def test_each_loop_gets_every_event(self):
        agent = self.start_site()
        for number in range(10):  # Each is a batch of its own, and so has the header edgelog.origin.
            self.send(agent, [{'stream': 'doors', 'device': 'front', 'number': number}])
        self.produce_late('doors', {'number': 10})
        loops = self.start_loops()
        for last in range(10, 30):  # A loop may print the old events, and only then fail.
            for loop in loops.values():
                self.await_numbers(loop, last)
            self.produce_late('doors', {'number': last + 1})
        self.assertIn(f'10}} {HAPPENED_MS}', loops['ClickHouse'].log.read_text())

    def test_kcat_prints_an_agents_events_as_json(self):
        self.send(self.start_site(), [{'stream': 'doors', 'device': 'front', 'number': 0}])
        (record,) = harness.until(lambda: recipes.Side(self.log.brokers, self.log.login('admin')).read('doors'), 'the event')
        headers = dict(itertools.batched(record[-1], 2, strict=True))
        self.assertRegex(headers['edgelog.origin'], r'\A\d+:\d+\Z')

    def test_the_query_for_telegraf_gives_the_time_of_the_reading(self):
        self.log.edgelog('topic', 'create', 'climate')
        self.log.edgelog('topic', 'create', 'readings')
        self.produce_late('climate', {'temperature_c': 4})
        query = write_text(
            self.folder / 'queries/readings.toml', re.search(r'```toml\n(.*?)```', recipes.page('Telegraf'), re.S)[1]
        )
        streams = self.start(
            'streams',
            self.bin / 'edgelog-streams',
            '--queries',
            query.parent,
            '--admin',
            '127.0.0.1:0',
            '--data',
            self.folder / 'streams',
            '--brokers',
            self.log.brokers,
            '--kafka-config',
            self.log.config('admin'),
        )
        result = json.loads(harness.until(lambda: self.log.edgelog('consume', 'readings', '--values'), streams.tail))
        self.assertEqual([result[name] for name in ('site', 'device', 'time_ms')], ['ams', 'late', HAPPENED_MS])
