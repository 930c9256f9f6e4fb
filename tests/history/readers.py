"""Every way in which somebody reads the installation, and the comparison with the model."""

import json
import sys
import time
import urllib.parse
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial

from tests.history.folder import ALARM
from tests.history.model import QUERIES, ms
from tests.history.world import EVENT_TOPICS, Fault, Sqlite, now_ms
from tests.support import harness, lake_readers


class Unreadable(Exception):
    """The reader gives no answer. That may pass, as after a kill."""


@dataclass(frozen=True)
class Reader:
    name: str
    read: Callable  # (world, topic) gives rows like those of Model.rows()
    topics: tuple
    needs: frozenset  # the programs without which it falls behind


READERS = []  # The cheap ones come first, so the others are seldom asked twice.


def reader(name, topics, needs=()):
    def register(read):
        READERS.append(Reader(name, read, tuple(topics), frozenset(needs)))
        return read

    return register


def time_of(value):
    moment = datetime.fromisoformat(value) if isinstance(value, str) else value
    return ms(moment if moment.tzinfo else moment.replace(tzinfo=UTC))


def number(value):
    """Stores disagree on whether 7 is an integer, a double or a text."""
    return None if value is None else int(float(value)) if float(value).is_integer() else value


def event_row(key, time_ms, fields):
    return key, time_ms, number(fields.get('n')), number(fields.get('used'))


def result_row(key, fields):
    return key, number(fields.get('window_start_ms')), fields.get('label'), number(fields.get('total'))


def table_rows(topic, rows):
    if topic in QUERIES:
        return [result_row(row['key'], row) for row in rows]
    return [event_row(f'{row["site"]}/{row["device"]}', time_of(row['event_time']), row) for row in rows]


@reader("the manual's consumer", QUERIES)
def manuals_consumer(world, topic):
    for each in set(QUERIES) & set(world.model.folder.queries):
        if (name := f'consumer of {each}') not in world.programs and world.offsets(each):
            script = harness.ROOT / 'examples/read_results.py'
            world.define(name, sys.executable, script, world.brokers, each, world.folder / f'{each}.db')
            world.programs[name].start()
    return [result_row(row['key'], json.loads(row['value'])) for row in Sqlite(world.folder / f'{topic}.db').rows('results')]


@reader("the sinks' tables", [*EVENT_TOPICS, *QUERIES], needs=['sinks'])
def sink_tables(world, topic):
    tables = {each.table for each in world.model.folders} if topic == 'doors' else [topic]
    return table_rows(topic, [row for table in tables for row in world.database.rows(table)])


@reader('the lake in DuckDB', [*EVENT_TOPICS, *QUERIES], needs=['lake'])
def lake(world, topic):
    import duckdb

    table = world.folder / 'lake/topics' / topic
    if not (table / 'metadata/version-hint.text').exists():
        return []
    try:
        answer = world.duckdb.execute(f'SELECT * FROM iceberg_scan({lake_readers.sql_text(table)})')
        names = [column[0] for column in answer.description]
        return table_rows(topic, [dict(zip(names, row, strict=True)) for row in answer.fetchall()])
    except duckdb.Error as error:  # An erasure deletes the files that it has replaced.
        raise Unreadable(error) from None


@reader("the console's API", EVENT_TOPICS, needs=['lake', 'watch'])
def console(world, topic):
    rows, more = [], {}
    while True:
        query = urllib.parse.urlencode({'limit': 200, 'from_ms': 1, **more})
        if not (page := world.status('console', f'api/v1/topics/{topic}/messages?{query}')):
            raise Unreadable('no answer')
        rows += [event_row(each['key'], each['event_ms'], json.loads(each['value'])) for each in page['messages']]
        if not page.get('next'):
            return rows
        more = {'cursor': page['next']}


def answer_of(world, *words):
    answer = world.attempt(*words, '--json')
    if answer.code:
        raise Unreadable(answer.text)
    return answer.rows()


@reader('edgelog consume', EVENT_TOPICS, needs=['lake', 'watch'])
def consume(world, topic):
    records = answer_of(world, 'consume', topic, '--from', '200d')
    return [event_row(each['key'], int(each['headers']['edgelog.time']), each['value']) for each in records]


@reader('edgelog query', [*EVENT_TOPICS, *QUERIES], needs=['lake', 'watch'])
def query(world, topic):
    rows = answer_of(world, 'query', f'SELECT *, key AS k, time_ms AS t FROM {topic}', '--zone', 'UTC')
    return [
        result_row(row['k'], row | {'window_start_ms': row['t']}) if topic in QUERIES else event_row(row['k'], row['t'], row)
        for row in rows
    ]


def attach_duckdb(world):
    import duckdb

    world.duckdb = world.started.enter_context(duckdb.connect(config={'threads': 1}))
    world.duckdb.execute(lake_readers.duckdb_preamble() + "SET TimeZone = 'UTC'")


def difference(found, expected):
    found, expected = Counter(found), Counter(expected)
    parts = ('lacks', expected - found), ('has too many', found - expected)
    return '; '.join(f'{word} {rows.total()}: {sorted(rows.elements(), key=str)[:4]}' for word, rows in parts if rows)


def alarms(world):
    opened = [row for post in world.webhook.posts for row in post['opened'] + post['resolved']]
    return {row['key'] for row in opened if row['title'] == ALARM}


def running_jobs(world):
    queries = [('query', job) for job in world.status('streams').get('queries', ())]
    sinks = [('sink', job) for job in world.status('sinks').get('connectors', ())]
    return {f'{kind} {job["name"]}' for kind, job in queries + sinks if job['state'] == 'running'}


def nearest_rows(model, topic, found, time_ms):
    """The model's rows. Where it allows two, the one that the reader has."""
    least = {row[:3]: row for row in model.least_rows(topic, time_ms)}
    return list(filter(None, (row if row in found else least.get(row[:3]) for row in model.rows(topic, time_ms))))


def difference_in_reader(world, reader, topic):
    found = reader.read(world, topic)
    rows = nearest_rows(world.model, topic, set(found), now_ms())
    return difference(found, [row for row in rows if not (reader.read is sink_tables and world.model.lacks_in_sink(topic, row))])


def comparisons(world):
    """Yields each promise that can be kept with the programs that run, and a function that says how it is broken."""
    model, down = world.model, world.down
    if not down & {'streams', 'sinks'}:
        yield "the folder's jobs run", lambda: difference(running_jobs(world), list(model.folder.jobs()))
    if not down & {'streams', 'watch'}:
        yield 'exactly the real alarms are raised', lambda: difference(alarms(world), model.alarms)
    for each in READERS:
        for topic in each.topics:
            if each.needs & down or (topic in QUERIES and ('streams' in down or topic not in model.folder.queries)):
                continue
            yield f'{topic} is right in {each.name}', partial(difference_in_reader, world, each, topic)


def attempt(compare):
    try:
        return compare()
    except Unreadable as error:
        return f'cannot be read: {error}'


def send_pulses(world):
    for site in world.sites:
        key, time_ms = f'{site}/pulse', now_ms()
        world.send(world.event('energy', key, time_ms), world.event('doors', key, time_ms, person='Owner'))


def settle(world):
    """Waits until every reader equals the model.

    Each site first sends a pulse. A reader that equals the model has that event, so it is not merely behind."""
    if 'gateway' in world.down:
        world.bring_up('gateway')
    send_pulses(world)
    world.await_end_of_windows()
    deadline, pause = time.monotonic() + world.patience, 0.2
    for claim, compare in comparisons(world):
        while attempt(compare):
            world.supervise()
            if time.monotonic() > deadline:
                raise Fault(
                    claim,
                    '\n'.join(
                        f'  {one}: {how}' for one, other in comparisons(world) if attempt(other) and (how := attempt(other))
                    ),
                )
            time.sleep(pause := min(pause * 1.3, 2))
        deadline = time.monotonic() + world.patience


def expect_gone(world, events, claim):
    """For a command that has exited with 0. Nothing may be left to wait for."""
    gone = {event.n for event in events}
    for each in READERS:
        for topic in {event.topic for event in events} & set(each.topics):
            try:
                left = [row for row in each.read(world, topic) if row[2] in gone]
            except Unreadable:
                continue  # The next comparison insists on an answer.
            if left:
                raise Fault(claim, f'{each.name} still has {left[:4]} of {topic}')
