"""Sinks obey `edgelog erase` and `edgelog import --undo`, and lose nobody else's row."""

import json
import re
import sqlite3
import time
from contextlib import closing
from pathlib import Path
from typing import Any

from procs import write_text

from tests.connect.databases import Database, Postgres, T
from tests.connect.mysql_servers import MySql
from tests.connect.sinks import sink
from tests.connect.webhooks import hook
from tests.connect.world import Connectors
from tests.support.harness import until

CARD = 'Zq-4711'
EARLIER_MS = int(time.time() * 1000) - 3_600_000


class SqliteFile:
    """As much of a Database as these scenarios need."""

    def __init__(self, path: Path) -> None:
        self.path, self.url = path, f'sqlite:{path}'

    def connect(self) -> Any:
        return sqlite3.connect(self.path, timeout=30, isolation_level=None)

    def sql(self, text: str) -> list[list[str]]:
        with closing(self.connect()) as file:
            return [[str(cell) for cell in row] for row in file.execute(text)]

    def pick(self, postgres: T, _mysql: object, /) -> T:
        return postgres

    def tables(self) -> list[str]:
        return [name for (name,) in self.sql("SELECT name FROM sqlite_schema WHERE type = 'table'")] if self.path.exists() else []


def numbers(database: Database, table: str) -> list[int]:
    """The column n. A new table has neither that column nor rows."""
    if table not in database.tables() or database.sql(f'SELECT count(*) FROM {table}') == [['0']]:
        return []
    return sorted(int(float(n)) for (n,) in database.sql(f'SELECT n FROM {table}'))


def entry(n: int, card: object, key: str = 'ams/hall', at: int = EARLIER_MS, **fields: object) -> dict[str, object]:
    return {'key': key, 'value': json.dumps({'n': n, 'card': card, **fields}), 'timestamp': at}


def erase(world: Connectors, *words: str, code: int = 0) -> str:
    done = world.run('erase', *words, '--yes', code=code)
    return done.stdout + done.stderr


def an_erasure_takes_only_the_named_rows(world: Connectors, database: Database) -> None:
    """By a text, a number, a misfit, a path, a key and a period; then late events, a new sink and the next holder."""
    world.create('doors', 2)
    world.produce('doors', [entry(n, f'c{n}', f'ams/door{n}', pin=n) for n in range(5)])
    database.sql('CREATE TABLE owned (key text, n int, misfits text)')
    sinks = sink(database, 'doors', 'doors') + sink(database, 'doors', 'last', table='lasts', rows='latest')
    worker = world.worker(sinks + sink(database, 'doors', 'owned', table='owned', add_columns=False)).start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 2, 3, 4])
    world.produce(
        'doors',
        [
            entry(10, CARD, 'ams/front'),
            entry(11, CARD.lower(), 'ams/back', note=CARD),
            entry(12, 'x', 'ams/side', pin=1234567890123.5),
            entry(13, 'x', 'ams/gate', pin='none'),
            entry(14, 'x', 'ams/roof', guest={'mail': 'ada@example.org'}),
            entry(15, 'x', 'ams/flat-2'),
            entry(16, 'x', 'ams/flat-2', EARLIER_MS + 1_800_000),
            entry(17, 'x', 'ams/flat-20', guest={'host': 'ada@example.org'}),
        ],
    )
    world.expect(lambda: [len(numbers(database, table)) for table in ('doors', 'lasts', 'owned')], [13, 12, 13])

    assert 'If the sink last has created a table for doors' in erase(world, 'doors', '--where', f'card={CARD}', '--dry-run')
    said = erase(world, 'doors', '--where', f'card={CARD}')
    assert 'Erased 1 row from table doors of the sink doors.' in said and 'from table lasts of the sink last.' in said, said
    assert 'delete the rows in table owned, which the sink has not created' in said and "database's files" in said, said
    assert 10 not in numbers(database, 'doors') + numbers(database, 'lasts')
    moved = time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(EARLIER_MS // 1000 + 60))
    for where in (['pin=1234567890123.5'], ['pin=none'], ['guest.mail=ada@example.org'], ['key=ams/flat-2', '--to', moved]):
        erase(world, 'doors', '--where', *where)
    kept = [0, 1, 2, 3, 4, 11, 16, 17]
    assert 'from table' not in erase(world, 'doors', '--where', f'card={CARD}')
    assert [numbers(database, 'doors'), numbers(database, 'lasts'), len(numbers(database, 'owned'))] == [kept, kept, 13]

    # The second would be a dead letter, since it has no key.
    late = [entry(20, CARD, 'ams/front'), {**entry(21, CARD), 'key': None}]
    world.produce('doors', [*late, entry(22, CARD, 'ams/hall', int(time.time() * 1000))], 0)
    with hook([]) as server:
        webhook = f'[sink.hook]\ntopics = ["doors"]\nurl = "http://127.0.0.1:{server.server_port}/"\n'
        world.worker(sink(database, 'doors', 'anew', table='anew') + webhook).start()
        world.expect(lambda: sorted(json.loads(body)['n'] for body, _ in server.accepted), [*kept, 22])
    for table in ('doors', 'lasts', 'anew'):
        world.expect(lambda table=table: numbers(database, table), [*kept, 22])
    world.expect(lambda: numbers(database, 'owned')[13:], [22])
    assert worker.metric('dead_letters_total', 'last') == 0


def a_similar_value_keeps_its_row(world: Connectors, database: Database) -> None:
    """Each pair is one value to a float, a UUID or a careless comparison. The last row has no card."""
    uuid = '0f8fad5b-d9cb-469f-a165-70867728950e'
    pairs = [(2**53 + 1, 2**53), (uuid, uuid.upper()), ('0012', 12), ('4_%', '4711'), ("o'b ", "o'b"), ('null', None)]
    world.create('doors')
    world.produce('doors', [entry(n, card) for n, card in enumerate(card for pair in pairs for card in pair)])
    world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), list(range(12)))
    for erased, _ in pairs:
        erase(world, 'doors', '--where', f'card={erased}')
    assert numbers(database, 'doors') == [1, 3, 5, 7, 9, 11], database.sql('SELECT * FROM doors')


def a_column_of_another_kind_confuses_no_values(world: Connectors, database: Database) -> None:
    """The first record makes `card` a column of numbers and `flat` one of texts."""
    world.create('doors')
    world.produce('doors', [entry(0, 1001, flat='a')])
    world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), [0])
    world.produce('doors', [entry(1, '0001001'), entry(2, '0003003'), entry(3, '2.1'), entry(4, 5, flat=2.1)])
    world.expect(lambda: numbers(database, 'doors'), list(range(5)))
    for where in ('card=1001', 'card=0003003', 'card=2.10', 'flat=2.10'):
        erase(world, 'doors', '--where', where)
    assert numbers(database, 'doors') == [1, 3]


def former_tables_are_searched_and_what_has_vanished_is_named(world: Connectors, database: Database) -> None:
    def send(table: str, *entries: dict[str, object]) -> None:
        before = len(numbers(database, table))
        world.produce('doors', list(entries))
        world.wait(lambda: len(numbers(database, table)) == before + len(entries), f'{table} has the rows')

    world.create('doors')
    first = world.worker(sink(database, 'doors', 'doors', table='earlier', key_column='sender')).start()
    send('earlier', entry(0, CARD), entry(1, 'x'), entry(2, 'y', 'ams/gate'))
    first.process.stop()
    world.worker(sink(database, 'doors', 'doors', table='later', rows='latest')).start()
    send('later', entry(3, CARD), entry(4, 'x', 'ams/roof'))
    said = erase(world, 'doors', '--where', f'card={CARD}')
    assert 'Erased 2 rows from tables later, earlier of the sink doors.' in said and 'vanished' not in said, said
    erase(world, 'doors', '--where', 'key=ams/gate')
    assert [numbers(database, 'earlier'), numbers(database, 'later')] == [[1], [4]]

    database.sql('ALTER TABLE later RENAME COLUMN card TO badge')
    send('later', entry(5, 'x', 'ams/side'))
    said = erase(world, 'doors', '--where', 'card=x', code=1)
    assert 'has left 1 row in table later, if its column badge is the former card' in said, said
    assert [numbers(database, 'earlier'), numbers(database, 'later')] == [[], [4]]
    assert 'from before the column card vanished' in erase(world, 'doors', '--where', 'card=4')

    database.sql('ALTER TABLE later RENAME TO archive')
    send('later', entry(6, 'z'))
    assert 'wrote to a table later that has vanished' in erase(world, 'doors', '--where', 'card=z')
    assert re.search(r'left 1 row in table \S*archive, which a sink', erase(world, 'doors', '--where', 'n=4', code=1))
    assert [numbers(database, 'archive'), numbers(database, 'later')] == [[4], []]
    database.sql('DELETE FROM archive')
    erase(world, 'doors', '--where', 'n=4')


def a_sink_searches_the_tables_of_a_topic_that_it_has_left(world: Connectors, database: Database) -> None:
    """One sink has a table for each topic, one shares its table between both, and one writes the owner's table."""

    def sinks(topics: str) -> str:
        owned = sink(database, topics, 'owned', table='owned', add_columns=False)
        return sink(database, topics, 'each') + sink(database, topics, 'both', table='entries') + owned

    def tables() -> list[list[int]]:
        return [numbers(database, table) for table in ('doors', 'gates', 'entries', 'owned')]

    for n, topic in enumerate(('doors', 'gates')):
        world.create(topic, 2)
        world.produce(topic, [entry(n, CARD), entry(n + 2, 'x')])
    database.sql('CREATE TABLE owned (key text, n int, misfits text)')
    first = world.worker(sinks('doors,gates')).start()
    world.expect(tables, [[0, 2], [1, 3], [0, 1, 2, 3], [0, 1, 2, 3]])
    first.process.stop()
    world.worker(sinks('gates')).start()
    world.produce('gates', [entry(4, 'y')])
    everyone = [0, 1, 2, 3, 4]
    world.expect(tables, [[0, 2], [1, 3, 4], everyone, everyone])

    said = erase(world, 'doors', '--where', f'card={CARD}', code=1)
    assert 'Erased 1 row from table doors of the sink each.' in said, said
    assert '2 rows in table entries that may come from gates' in said, said
    assert 'delete the rows in table owned, which the sink has not created' in said, said
    assert tables() == [[2], [1, 3, 4], everyone, everyone]
    erase(world, 'doors', 'gates', '--where', f'card={CARD}')
    assert tables() == [[2], [3, 4], [2, 3, 4], everyone]


def a_sink_searches_the_tables_of_deleted_topics(world: Connectors, database: Database) -> None:
    """One sink has no other topic. The other one is stopped at last, and then neither offsets nor members tell of the table."""
    for topic in ('doors', 'gates'):
        world.create(topic, 2)
    world.produce('doors', [entry(0, CARD), entry(1, 'x', 'rtm/hall'), entry(2, 'y'), entry(3, 'z')])
    world.produce('gates', [entry(4, CARD)])
    worker = world.worker(sink(database, 'doors,gates', 'each') + sink(database, 'doors', 'only', table='entries')).start()

    def tables() -> list[list[int]]:
        return [numbers(database, table) for table in ('doors', 'entries', 'gates')]

    world.expect(tables, [[0, 1, 2, 3], [0, 1, 2, 3], [4]])
    world.run('topic', 'delete', 'doors', '--yes')
    said = erase(world, 'doors', '--where', f'card={CARD}')
    assert 'Erased 1 row from table entries of the sink only.' in said, said
    assert tables() == [[1, 2, 3], [1, 2, 3], [4]]
    erase(world, '*', '--where', 'site=rtm')
    assert tables() == [[2, 3], [2, 3], [4]]

    worker.process.stop()
    said = erase(world, 'doors', '--where', 'card=y', '--wait', '1s', code=1)
    assert 'the sink each may still have rows of doors: it is not running' in said, said


def an_undo_reaches_the_table_of_a_topic_that_the_sink_has_left(world: Connectors, database: Database) -> None:
    for topic in ('doors', 'gates'):
        world.create(topic, **{'retention.ms': '-1'})
        world.produce(topic, [entry(0, CARD)])
    file = write_text(world.folder / 'old.csv', 'time,device,n\n2021-03-01T00:00:00Z,old,1\n')
    words = 'import', file, '--site', 'ams', '--topic', 'doors', '--yes'
    world.run(*words)
    first = world.worker(sink(database, 'doors,gates', 'each')).start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1])
    first.process.stop()
    world.worker(sink(database, 'gates', 'each')).start()
    world.produce('gates', [entry(2, 'x')])
    world.expect(lambda: numbers(database, 'gates'), [0, 2])
    world.run(*words, '--undo')
    assert numbers(database, 'doors') == [0]


def a_row_that_may_be_from_before_the_request_fails_the_erasure(world: Connectors, database: Database) -> None:
    """One clock was never set, and one is ahead. Then the owner renames the key's column."""
    world.create('doors')
    world.produce('doors', [entry(0, 'a', at=86_400_000), entry(1, 'b', at=int(time.time() * 1000) + 1_800_000), entry(2, 'c')])
    world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 2])
    for card in 'ab':
        assert '1 row in table doors whose time is missing or cannot be right' in erase(
            world, 'doors', '--where', f'card={card}', code=1
        )
    database.sql('DELETE FROM doors WHERE n < 2')
    erase(world, 'doors', '--where', 'card=a')
    database.sql('ALTER TABLE doors RENAME COLUMN key TO sender')
    assert 'if its column sender is the former key' in erase(world, 'doors', '--where', 'site=ams', code=1)
    assert numbers(database, 'doors') == [2]


def a_wide_table_loses_its_row(world: Connectors, database: Database) -> None:
    """In MySQL, most of the fields are misfits."""
    world.create('hub')
    world.produce('hub', [entry(n, f'c{n}', **{f'f{n}_{i}': 0 for i in range(200)}) for n in range(3)])
    world.worker(sink(database, 'hub', 'hub')).start()
    world.expect(lambda: numbers(database, 'hub'), [0, 1, 2])
    erase(world, 'hub', '--where', 'card=c1', '--anywhere')
    assert numbers(database, 'hub') == [0, 2]


def a_published_hypertable_loses_its_rows_day_by_day(world: Connectors, database: Postgres) -> None:
    """Views stand in for TimescaleDB's catalog, and a trigger notes each statement."""
    world.create('doors')
    world.produce('doors', [entry(n, CARD if n else 'x', at=EARLIER_MS - n // 2 * 86_400_000) for n in range(4)])
    world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 2, 3])
    database.sql("""CREATE PUBLICATION everything FOR ALL TABLES; CREATE MATERIALIZED VIEW cards AS SELECT card FROM doors;
        CREATE SCHEMA timescaledb_information; CREATE VIEW timescaledb_information.dimensions AS SELECT
          'public'::name AS hypertable_schema, 'doors'::name AS hypertable_name, 1 AS dimension_number,
          'at'::name AS column_name, 'timestamptz'::regtype AS column_type;
        CREATE VIEW timescaledb_information.continuous_aggregates AS SELECT 'public'::name AS hypertable_schema,
          'doors'::name AS hypertable_name, 'public'::name AS view_schema, 'daily'::name AS view_name;
        CREATE TABLE statements (query text); CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
          AS 'BEGIN INSERT INTO statements VALUES (current_query()); RETURN NULL; END';
        CREATE TRIGGER note AFTER DELETE ON doors EXECUTE FUNCTION note()""")
    said = erase(world, 'doors', '--where', f'card={CARD}')
    assert 'run `REFRESH MATERIALIZED VIEW cards`' in said and 'continuous aggregate public.daily' in said, said
    assert numbers(database, 'doors') == [0]
    assert database.sql("SELECT query LIKE '% AND at >= % AND at <= %' FROM statements") == [['t'], ['t']]


def a_limit_on_statements_stops_no_erasure_and_a_history_is_named(world: Connectors, database: MySql) -> None:
    """MySQL has no versioned tables, and limits no DELETE."""
    is_mariadb = database.scheme == 'mariadb'
    world.create('doors')
    world.produce('doors', [entry(0, CARD), entry(1, 'x')])
    database.sql('ALTER USER edgelog WITH MAX_STATEMENT_TIME 2' if is_mariadb else 'SET GLOBAL max_execution_time = 2000')
    world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1])
    if is_mariadb:
        database.sql(
            'ALTER TABLE doors ADD SYSTEM VERSIONING; CREATE TRIGGER slow BEFORE DELETE ON doors FOR EACH ROW DO SLEEP(3)'
        )
    assert ('run `DELETE HISTORY FROM doors`' in erase(world, 'doors', '--where', f'card={CARD}')) == is_mariadb
    assert numbers(database, 'doors') == [1]


def is_searching(world: Connectors) -> bool:
    reports = {key: value for key, value, _ in world.read('edgelog.workers') if key.startswith('obeyed/')}
    return any(report['busy'] or report['problem'] for report in map(json.loads, reports.values()))


def a_sink_that_is_killed_while_it_erases_finishes_later(world: Connectors, database: Database) -> None:
    """The owner's lock holds the deletion up until the kill. The next holder's row is there before the sink returns."""
    world.create('doors')
    world.produce('doors', [entry(n, CARD if n % 3 == 0 else f'c{n}', at=EARLIER_MS + n) for n in range(4500)])
    worker = world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: len(numbers(database, 'doors')), 4500)
    world.wait(lambda: world.rows('group', 'describe', 'connect-doors')[0]['lag'] == 0, 'the sink has committed')
    with closing(database.connect()) as owner:
        owner.cursor().execute('BEGIN')
        owner.cursor().execute('UPDATE doors SET n = n WHERE n = 3000')
        assert 'the sink doors may still have rows' in erase(world, 'doors', '--where', f'card={CARD}', '--wait', '1s', code=1)
        world.wait(lambda: is_searching(world), 'the sink has begun')
        worker.process.kill()
    world.produce('doors', [entry(4500, CARD, at=int(time.time() * 1000))])
    worker.start()
    kept = [n for n in range(4501) if n % 3 or n == 4500]
    world.expect(lambda: numbers(database, 'doors'), kept)

    # A restored database has the rows again, and no note of the request.
    worker.process.kill()
    database.sql('UPDATE doors SET card = (SELECT card FROM (SELECT card FROM doors WHERE n = 4500) one) WHERE n = 1')
    database.sql("DELETE FROM edgelog_offsets WHERE topic LIKE 'erased/%'")
    worker.start()
    world.expect(lambda: numbers(database, 'doors'), kept[1:])


def an_undone_import_leaves_the_table(world: Connectors, database: Database) -> None:
    world.create('energy', **{'retention.ms': '-1'})
    world.produce('energy', [('ams/meter', {'n': 0})])
    world.worker(sink(database, 'energy', 'energy')).start()
    imports = []
    for first in (1, 3):
        rows = [json.dumps({'time': 1_122_163_200 + 3600 * n, 'device': 'meter', 'n': n}) + '\n' for n in (first, first + 1)]
        file = write_text(world.folder / f'{first}.json', ''.join(rows))
        imports.append(['import', file, '--site', 'ams', '--topic', 'energy'])
        world.run(*imports[-1], '--yes')
    world.expect(lambda: numbers(database, 'energy'), [0, 1, 2, 3, 4])
    for _ in range(2):
        assert 'Erased 2 rows from table energy' in world.run(*imports[0], '--undo', '--yes').stdout
        assert numbers(database, 'energy') == [0, 3, 4]
    world.worker(sink(database, 'energy', 'anew', table='anew')).start()
    world.expect(lambda: numbers(database, 'anew'), [0, 3, 4])


def a_killed_replacement_loses_no_reading_and_is_finished_by_the_next(world: Connectors, database: Database) -> None:
    """The command is killed once it has begun to import, and again once it has stored its request."""
    old, new = range(600), range(1000, 1600)
    world.create('doors')
    world.create('edgelog.connect.erasures', **{'cleanup.policy': 'compact'})
    world.produce('doors', [entry(n, 'x', at=EARLIER_MS + 1000 * n) for n in old])
    worker = world.worker(sink(database, 'doors', 'doors')).start()
    world.expect(lambda: numbers(database, 'doors'), list(old))
    rows = (json.dumps({'time': EARLIER_MS + 1000 * n, 'device': 'hall', 'n': new[n], 'card': 'x'}) + '\n' for n in old)
    file = write_text(world.folder / 'right.json', ''.join(rows))
    words = 'import', file, '--site', 'ams', '--topic', 'doors', '--replace', '--yes'

    def shown() -> list[int]:
        return sorted(one['value']['n'] for one in world.rows('consume', 'doors'))

    for topic, records in (('doors', len(old)), ('edgelog.connect.erasures', 0)):
        command = world.start('replace', world.bin / 'edgelog', *words)
        until(lambda topic=topic, records=records: len(world.read(topic)) > records, f'{topic} has grown')
        command.kill()
        worker.process.kill()
        assert {n % 1000 for n in shown()} == set(old)
        worker.start()
    world.run(*words)
    assert shown() == list(new)
    world.expect(lambda: numbers(database, 'doors'), list(new))


def a_replacement_fails_where_a_table_keeps_both_versions(world: Connectors, database: Database) -> None:
    for topic in ('doors', 'gates'):
        world.create(topic)
    world.produce('doors', [entry(1, 'x')])
    world.produce('gates', [entry(2, 'x', 'ams/gate')])
    database.sql('CREATE TABLE owned (key text, n int, misfits text)')
    sinks = sink(database, 'doors', 'own', table='own') + sink(database, 'doors', 'last', table='lasts', rows='latest')
    sinks += sink(database, 'doors', 'owned', table='owned', add_columns=False)
    world.worker(sinks + ''.join(sink(database, topic, topic, table='entries') for topic in ('doors', 'gates'))).start()
    tables = 'own', 'owned', 'entries'
    world.expect(lambda: [numbers(database, table) for table in (*tables, 'lasts')], [[1], [1], [1, 2], [1]])
    file = write_text(world.folder / 'right.json', json.dumps({'time': EARLIER_MS, 'device': 'hall', 'n': 5, 'card': 'x'}) + '\n')
    said = world.run('import', file, '--site', 'ams', '--topic', 'doors', '--replace', '--yes', code=1).stderr
    assert re.findall(r'table (\w+) of the sink', said) in (['entries', 'owned'], ['owned', 'entries']), said
    world.expect(lambda: [numbers(database, table) for table in tables], [[5], [1, 5], [1, 2, 5]])


def a_shared_table_loses_a_row_only_once_each_topic_names_it(world: Connectors, database: Database) -> None:
    """Two sinks write it, and a row does not say which one did."""
    for n, topic in enumerate(('doors', 'gates')):
        world.create(topic)
        world.produce(topic, [entry(n, CARD), entry(n + 2, 'x')])
        world.worker(sink(database, topic, topic, table='entries')).start()
        world.expect(lambda: len(numbers(database, 'entries')), 2 * n + 2)
    assert '2 rows in table entries that may come from gates' in erase(world, 'doors', '--where', f'card={CARD}', code=1)
    assert numbers(database, 'entries') == [0, 1, 2, 3]
    erase(world, 'gates', '--where', f'card={CARD}')
    assert numbers(database, 'entries') == [2, 3]


def a_result_leaves_its_table_and_its_window_stays(world: Connectors, database: Database) -> None:
    """A later correction has the card in its first row, which must still replace the window's earlier rows."""

    def window(*rows: tuple[int, str]) -> None:
        for row, (n, card) in enumerate(rows):
            value = json.dumps({'window_start_ms': EARLIER_MS, 'n': n, 'card': card}, separators=(',', ':'))
            headers = {'edgelog.query': 'visits', 'edgelog.row': str(row)}
            world.produce('visits', [{'key': 'ams', 'value': value, 'timestamp': EARLIER_MS}], 0, headers)

    world.create('visits')
    window((1, CARD), (2, 'x'))
    world.worker(sink(database, 'visits', 'visits')).start()
    world.expect(lambda: numbers(database, 'visits'), [1, 2])
    erase(world, 'visits', '--where', f'card={CARD}')
    assert numbers(database, 'visits') == [2]
    window((3, CARD), (4, 'x'))
    world.expect(lambda: numbers(database, 'visits'), [4])


ALL = [
    an_erasure_takes_only_the_named_rows,
    a_similar_value_keeps_its_row,
    a_column_of_another_kind_confuses_no_values,
    former_tables_are_searched_and_what_has_vanished_is_named,
    a_sink_searches_the_tables_of_a_topic_that_it_has_left,
    a_sink_searches_the_tables_of_deleted_topics,
    an_undo_reaches_the_table_of_a_topic_that_the_sink_has_left,
    a_row_that_may_be_from_before_the_request_fails_the_erasure,
    a_wide_table_loses_its_row,
    a_sink_that_is_killed_while_it_erases_finishes_later,
    an_undone_import_leaves_the_table,
    a_killed_replacement_loses_no_reading_and_is_finished_by_the_next,
    a_replacement_fails_where_a_table_keeps_both_versions,
    a_shared_table_loses_a_row_only_once_each_topic_names_it,
    a_result_leaves_its_table_and_its_window_stays,
]
ON_SERVERS = [a_published_hypertable_loses_its_rows_day_by_day, a_limit_on_statements_stops_no_erasure_and_a_history_is_named]
