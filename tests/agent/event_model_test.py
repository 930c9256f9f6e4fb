"""The event model of docs/reference/event-model.md: the shipped mappings keep to its table, and their example messages go through
an agent and one default sink into PostgreSQL without a misfit and without erasing each other."""

import http.client
import json
import re
import tomllib
from collections import Counter
from contextlib import closing
from dataclasses import dataclass, field
from urllib.parse import quote

from procs import Stack, port_answers, port_is_free, write_text

from tests.connect.databases import Postgres, find_postgres
from tests.support import harness

MAPPINGS = harness.ROOT / 'edge-agent/mappings'
AS_SENT = {'json', 'plain-json'}  # they store whatever a device sends
# Their entities describe themselves; tests/e2e/hubs_replay_test.py has examples.
WITHOUT_RULES = {'homeassistant'}
SECRET = '589472'
DEAD_LETTERS = 'edgelog.dead-letters'
KINDS = {'text': 'string', 'number': 'number', 'boolean': 'boolean', 'object': 'object', 'list': 'array'}
COLUMNS = {'string': 'text', 'number': 'double precision', 'boolean': 'boolean', 'object': 'jsonb', 'array': 'jsonb'}


@dataclass
class Example:
    mapping: str
    topic: str = ''
    payload: bytes = b''
    events: list = field(default_factory=list)  # [stream, key, value]


def modelled():
    names = {path.stem for path in MAPPINGS.glob('*.toml')}
    return sorted(names - AS_SENT - WITHOUT_RULES)


def model():
    """The kind of each field, from the table in the manual."""
    kinds, manual = {}, (harness.ROOT / 'docs/reference/event-model.md').read_text()
    for names, kind in re.findall(rf'^\| (`.*?`) \| ({"|".join(KINDS)}) \|', manual, re.MULTILINE):
        for name in re.findall('`(.*?)`', names):
            assert name not in kinds, f'{name} is in the table twice'
            kinds[name] = KINDS[kind]
    return kinds


def examples():
    found = []
    for line in (harness.ROOT / 'tests/golden/edge-agent/event_model.txt').read_text().splitlines():
        word, _, rest = line.partition(' ')
        if word == 'mapping':
            found.append(Example(rest))
        elif word == 'topic':
            found[-1].topic = rest
        elif word in ('payload', 'payload_hex'):
            found[-1].payload = rest.encode() if word == 'payload' else bytes.fromhex(rest)
        elif word == 'stream':
            found[-1].events.append([rest])
        elif word in ('key', 'value'):
            found[-1].events[-1].append(rest if word == 'key' else json.loads(rest))
    return found


def kind_of(value):
    return {str: 'string', bool: 'boolean', int: 'number', float: 'number', dict: 'object', list: 'array'}[type(value)]


def value_rules(mapping):
    file = tomllib.loads((MAPPINGS / f'{mapping}.toml').read_text())
    events = [event for topic in file['topic'] for event in topic.get('event', [])]
    for table in [*file.get('values', {}).values(), *(event.get('value', {}) for event in events)]:
        yield from table.items()


class Table(harness.TestCase):
    def test_every_rule_gives_its_field_the_type_of_the_table(self):
        kinds = model()
        for mapping in modelled():
            for name, rule in value_rules(mapping):
                made = (
                    {kind_of(one) for one in rule['map'].values()}
                    if 'map' in rule
                    else {'string' if 'text' in rule else 'boolean' if 'words' in rule else rule.get('kind')}
                )
                self.assertEqual(made, {kinds.get(name)}, f'{mapping}: {name}')

    def test_no_rule_lets_a_device_choose_a_column(self):
        for mapping in set(modelled()) - {'edgelog-devices'}:  # whose fields are our own
            for topic in tomllib.loads((MAPPINGS / f'{mapping}.toml').read_text())['topic']:
                for event in topic.get('event', []):
                    self.assertTrue('others' in event or event.get('ignore'), f'{mapping}: {topic["pattern"]}')

    def test_the_table_has_no_field_that_nothing_makes(self):
        made = {name for mapping in modelled() for name, _ in value_rules(mapping)}
        imported = {'used_wh', 'returned_wh', 'used_m3'}
        without_rule = {'extra', 'heat_alarm', 'hub', 'via', 'age_unknown'}
        self.assertEqual(set(model()) - made, imported | without_rule)

    def test_the_events_of_real_hubs_keep_to_the_table(self):
        rows = map(json.loads, (harness.ROOT / 'tests/golden/edge-agent/hubs.jsonl').read_text().splitlines())
        lines = ''.join(f'{topic} {payload.encode().hex()}\n' for _, topic, _, payload in rows if payload)
        lines += 'zwave/nodeID_3/49/0/Air_temperature ' + b'{"value":17.5}'.hex()  # of a sensor and of its thermostat
        own = write_text(
            self.folder / 'own.toml', 'mapping = 1\nname = "own"\nextends = "homeassistant"\nentities.detectors = ["*"]\n'
        )
        shown = self.call('edgelog-agent', 'try', '--mapping', own, '--hex', stdin=lines).stdout.splitlines()
        made = {(name, kind_of(value)) for line in shown for name, value in json.loads(line).get('value', {}).items()}
        self.assertLessEqual({('heat_alarm', 'boolean'), ('setpoint_c', 'number')}, made)
        self.assertEqual(''.join(shown).count('"temperature_c":17.5'), 1)
        self.assertLessEqual(made, set(model().items()))

    def test_every_mapping_has_examples_and_none_stores_a_secret(self):
        self.assertEqual(set(modelled()) - {one.mapping for one in examples() if one.events}, set())
        for one in examples():
            self.assertNotIn(SECRET, json.dumps(one.events), one.topic)


class Sink(harness.TestCase):
    def start_site(self, topics):
        """Starts the server and an agent with an HTTP input for each mapping, whose ports it returns."""
        base = next(base for base in range(13_010, 32_000, 1_000) if all(port_is_free(base + n) for n in range(0, 800, 100)))
        self.stack = Stack(self.bin, self.folder / 'cloud', base, ['a1'], [f'{topic}:1' for topic in topics])
        self.addCleanup(self.stack.stop)
        self.stack.start(300)
        ports = {mapping: base + 401 + n for n, mapping in enumerate(modelled())}
        config = self.folder / 'agent.toml'
        config.write_text(
            ''.join(
                f'[[input]]\nname = "{mapping}"\nkind = "http"\nmapping = "{mapping}"\nlisten = "127.0.0.1:{port}"\n'
                for mapping, port in ports.items()
            )
        )
        agent = self.start(
            'agent',
            self.bin / 'edgelog-agent',
            '--config',
            config,
            '--id',
            'a1',
            '--site',
            'site-a',
            '--data',
            self.folder / 'a1',
            '--admin',
            f'127.0.0.1:{base + 500}',
            '--uplink-port',
            self.stack.ports.mqtt,
            '--uplink-password-file',
            self.stack.passwords['a1'],
        )
        harness.wait_until(lambda: all(map(port_answers, ports.values())), 'the inputs listen', 300, [agent])
        return ports

    def post(self, port, example):
        with closing(http.client.HTTPConnection('127.0.0.1', port, timeout=300)) as connection:
            connection.request('POST', '/' + quote(example.topic), example.payload, {'Content-Type': 'text/plain'})
            answer = connection.getresponse()
            refused = any(stream == DEAD_LETTERS for stream, *_ in example.events)
            self.assertEqual(answer.status, 400 if refused else 200, f'{example.topic}: {answer.read()}')

    def start_sinks(self, postgres, topics):
        """Three sinks with default settings: a table for each topic, the same with the latest rows, one table for all."""
        postgres.sql('CREATE DATABASE latest')
        sinks = {
            'all': (postgres.url, ''),
            'one': (postgres.url, 'table = "everything"\n'),
            'latest': (postgres.url.replace('/postgres?', '/latest?'), 'rows = "latest"\n'),
        }
        config = self.folder / 'connect.toml'
        config.write_text(
            f'brokers = ["{self.stack.brokers}"]\nadmin = "127.0.0.1:{harness.free_port()}"\n'
            + ''.join(
                f'[sink.{name}]\ntopics = {json.dumps(topics)}\ndatabase = "{url}"\n{more}' for name, (url, more) in sinks.items()
            )
        )
        return self.start('connect', self.bin / 'edgelog-connect', '--config', config)

    def test_all_examples_fit_and_no_reading_erases_another(self):
        sent = [one for one in examples() if one.mapping in modelled()]
        events = [event for one in sent for event in one.events if event[0] != DEAD_LETTERS]
        topics = sorted({stream for stream, *_ in events})
        ports = self.start_site(topics)
        for one in sent:
            self.post(ports[one.mapping], one)
        postgres = self.enterContext(Postgres({'listen_addresses': '127.0.0.1', 'port': str(harness.free_port())}))
        worker = self.start_sinks(postgres, topics)

        def written(database):
            if postgres.value(f"\\c {database}\nSELECT to_regclass('edgelog_offsets') IS NULL") == 't':
                return 0
            return int(postgres.value(f'\\c {database}\nSELECT coalesce(sum(next), 0) FROM edgelog_offsets'))

        def rows(database, tables):
            query = ' UNION ALL '.join(f'SELECT \'{table}\', to_jsonb(t) FROM "{table}" t' for table in tables)
            return [(table, json.loads(row)) for table, row in postgres.sql(f'\\c {database}\n{query}')]

        harness.wait_until(
            lambda: written('postgres') >= 2 * len(events) and written('latest') >= len(events),
            'the sinks have written every event',
            300,
            [worker],
        )
        every, latest = rows('postgres', topics), {(table, row['key']): row for table, row in rows('latest', topics)}
        self.assertEqual(
            Counter((table, row['key']) for table, row in every), Counter((stream, key) for stream, key, _ in events)
        )
        for table, row in every + rows('postgres', ['everything']):
            self.assertIsNone(row['misfits'], f'{table}: {row["key"]}')
            self.assertNotIn(SECRET, json.dumps({**row, 'at': None}))
        for stream, key, value in events:
            row = latest[stream, key]
            self.assertEqual(
                {name: row.get(name) for name in value if name != 'extra'},
                {name: one for name, one in value.items() if name != 'extra'},
                f'{stream}: {key}',
            )
            self.assertLessEqual(set(value.get('extra', {})), set(row.get('extra') or {}), f'{stream}: {key}')
        columns = dict(
            postgres.sql("SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 'everything'")
        )
        for name in set(columns) - {'key', 'at', 'misfits', 'edgelog_time', 'edgelog_clock', 'site', 'device', 'event_time'}:
            self.assertEqual(columns[name], COLUMNS[model()[name]], name)


def setup_module():
    if find_postgres() is None:
        harness.skip('no PostgreSQL')
    Postgres.prepare()
