"""Each model-written question of analyst_questions.sql gets DuckDB's answer, at once or after one refusal."""

import csv
import gzip
import json
import re
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from tests.streams import live, recordings
from tests.support import harness, lake_readers

pytestmark = [pytest.mark.needs('lake_readers'), pytest.mark.full]

TOPICS = {'motion': 'door-motion', 'contact': 'door-motion', 'tamper': 'door-motion', 'acceleration': 'door-motion',
          'temperature': 'climate', 'humidity': 'climate', 'illuminance': 'climate'}  # fmt: skip


def house():
    with gzip.open(harness.SHARED_DATA / 'nordwijk/smartthings.20230331.tsv.gz', 'rt', encoding='utf-8') as file:
        for row in csv.DictReader(file, delimiter='\t', quoting=csv.QUOTE_NONE):
            time = int(datetime.fromisoformat(row['epoch']).timestamp()) * 1000
            value = json.loads(row['value']) if re.fullmatch(r'-?\d+(\.\d+)?', row['value']) else row['value']
            yield recordings.Event(TOPICS.get(row['attribute'], 'house'), row['name'], time, {**row, 'value': value})


def people():
    for flow, day, clock, count in csv.reader((harness.SHARED_DATA / 'calit2/CalIt2.data').read_text().split()):
        time = datetime.strptime(day + clock, '%m/%d/%y%H:%M:%S').replace(tzinfo=ZoneInfo('America/Los_Angeles'))
        value = {'direction': 'in' if flow == '9' else 'out', 'people': int(count)}
        yield recordings.Event('people', 'main', int(time.timestamp()) * 1000, value)


def flat():
    fields = {'Temperature.csv': 'temperature', 'Humidity.csv': 'humidity', 'SetpointHistory.csv': 'setpoint'}
    for room, kind, time, value in recordings.series_of_flat(harness.SHARED_DATA, fields):
        if '03-20' <= recordings.day_of(time) < '04-01':
            yield recordings.Event('flat', room, time, {'room': room, fields[kind]: value})


def comparable(value):
    if isinstance(value, str) and re.match(r'\d{4}-\d\d-\d\d', value):
        value = datetime.fromisoformat(value)
    if isinstance(value, datetime):
        return value.astimezone(UTC).replace(tzinfo=None) if value.tzinfo else value
    if isinstance(value, date):
        return datetime.fromisoformat(value.isoformat())
    if isinstance(value, timedelta):
        value = value.total_seconds()
    return pytest.approx(float(value)) if isinstance(value, Decimal | float) else value


class Analyst(live.TestCase):
    def setUp(self):
        super().setUp()
        if not (harness.SHARED_DATA / 'nordwijk').is_dir():
            harness.skip(f'no recordings in {harness.SHARED_DATA}')
        lake_readers.require()
        import duckdb

        self.duck = duckdb.connect(config={'autoinstall_known_extensions': False})
        self.duck.execute("SET TimeZone = 'UTC'")
        self.stage = self.open_stage(self.open_log())
        events = [*house(), *people(), *flat()]
        for topic in {event.topic for event in events}:
            self.load(topic, [event for event in events if event.topic == topic])

    def load(self, topic, events):
        self.stage.topic(topic)
        path = self.folder / 'rows.json'
        with path.open('w') as file:
            for event in events:
                self.stage.send(topic, event.value, event.time, key=event.key)
                text = {'value': str(event.value['value'])} if topic == 'house' else {}  # It has words and numbers.
                print(json.dumps({**event.value, **text, 'ms': event.time}), file=file)
        self.stage.flush()
        self.duck.execute(f'CREATE TABLE "{topic}" AS SELECT *, to_timestamp(ms / 1000) AS event_time '
                          f"FROM read_json('{path}', sample_size = -1)")  # fmt: skip

    def ask(self, sql, code=0):
        done = self.call('edgelog', 'query', sql, '--json', '--brokers', self.stage.brokers)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def test_each_is_right_by_the_second_try(self):
        questions = Path(__file__).with_name('analyst_questions.sql').read_text().strip().split('\n\n')[1:]
        self.assertEqual(len(questions), 50)
        for title, sql, *lines in map(str.splitlines, questions):
            notes = dict(line.removeprefix('-- ').split(': ', 1) for line in lines)
            with self.subTest(title):
                if 'again' in notes:
                    self.assertIn(notes['advice'], self.ask(sql, code=2).stderr)
                rows = [json.loads(line).values() for line in self.ask(notes.get('again', sql)).stdout.splitlines()]
                wanted = self.duck.execute(notes.get('duckdb', sql)).fetchall()
                self.assertTrue(wanted)
                self.assertEqual(
                    [[comparable(value) if isinstance(value, str) else value for value in row] for row in rows],
                    [[comparable(value) for value in row] for row in wanted],
                )
