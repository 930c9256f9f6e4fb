"""A query's corrections and retractions in databases and webhooks."""

import contextlib
import sqlite3
import threading
from collections.abc import Callable

from tests.connect.databases import Database, Postgres
from tests.connect.sinks import count, sink
from tests.connect.webhooks import Hook
from tests.connect.world import Connectors

HOUR = 3_600_000


def result(world: Connectors, key: str | None, hour: int, *values: object, query: str = 'hourly', replaces: int = 0) -> None:
    """Writes the rows of one key and window as a query does; without values, a retraction."""
    for row, fields in enumerate([f'"kwh":{value}' for value in values] or ['"retracted":true']):
        headers = {'edgelog.query': query, **({'edgelog.row': str(row)} if row else {})}
        if replaces and not row:
            headers['edgelog.replaces'] = str(replaces)
        world.produce('hourly', [(key, f'{{"window_start_ms":{hour * HOUR},{fields}}}')], 0, headers)


def first_results(world: Connectors) -> None:
    world.create('hourly')
    for key, hour, values in [('a', 1, [10]), ('a', 2, [7]), ('a', 3, [5]), ('b', 1, [1, 2, 3]), (None, 1, [4])]:
        result(world, key, hour, *values)
    result(world, 'a', 1, 100, query='other')


def corrections(world: Connectors) -> None:
    result(world, 'a', 3, replaces=1)
    result(world, 'a', 2, 7, replaces=1)
    result(world, 'b', 1, 8, 9, replaces=3)
    result(world, None, 1, 6, replaces=1)
    result(world, 'a', 1, 11, replaces=1)


def readers(world: Connectors, database: Database) -> list[tuple[str, Callable[[str], list[int]]]]:
    """For each database, its URL and what gives the sorted values of a table."""

    def of_server(table: str) -> list[int]:
        rows = database.sql(f'SELECT kwh FROM "{table}" ORDER BY kwh IS NULL, 1') if count(database, table) else []
        return [int(row[0] or -1) for row in rows]

    def of_sqlite(table: str) -> list[int]:
        with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(world.folder / 'r.db')) as file:
            return [row[0] or -1 for row in file.execute(f'SELECT kwh FROM {table} ORDER BY 1 NULLS LAST')]
        return []

    return [(database.url, of_server), (f'sqlite:{world.folder}/r.db', of_sqlite)]


def tables_follow_corrections_and_retractions(world: Connectors, database: Database) -> None:
    """One batch for each record, one for all, and rows = "all"."""
    first_results(world)
    modes = {'single': 'batch = 1', 'current': '', 'history': 'rows = "all"'}
    databases = readers(world, database)
    config = '[sink.{0}{1}]\ntopics = ["hourly"]\ntable = "{0}"\ndatabase = "{2}"\n{3}\n'
    worker = world.worker(
        ''.join(config.format(name, n, url, more) for n, (url, _) in enumerate(databases) for name, more in modes.items())
    ).start()
    for _, values in databases:
        world.expect(lambda values=values: values('current'), [1, 2, 3, 4, 5, 7, 10, 100])
    corrections(world)
    late = world.worker(''.join(config.format('late', n, url, '') for n, (url, _) in enumerate(databases))).start()
    for _, values in databases:
        for table in ('single', 'current', 'late'):
            world.expect(lambda values=values, table=table: values(table), [6, 7, 8, 9, 11, 100])
        world.expect(lambda values=values: len(values('history')), 14)
    world.wait(lambda: 'sums over it are too high' in worker.reason('history0'), 'the notice')
    world.expect(lambda: (worker.state('history0'), worker.reason('current0'), late.reason('late1')), ('running', '', ''))


def the_latest_row_is_that_of_the_newest_window(world: Connectors, database: Database) -> None:
    world.create('hourly')
    result(world, 'a', 1, 10)
    result(world, 'a', 2, 7)
    result(world, 'b', 2, 5)
    databases = readers(world, database)
    world.worker(
        ''.join(
            f'[sink.s{n}]\ntopics = ["hourly"]\ndatabase = "{url}"\nrows = "latest"\n' for n, (url, _) in enumerate(databases)
        )
    ).start()
    for _, values in databases:
        world.expect(lambda values=values: values('hourly'), [5, 7])
    result(world, 'a', 1, 11)
    result(world, 'a', 0)
    result(world, 'b', 2)
    result(world, 'c', 1, 20)
    for _, values in databases:
        world.expect(lambda values=values: values('hourly'), [7, 20])


def an_owners_table_never_gets_a_correction_as_a_further_row(world: Connectors, database: Database) -> None:
    """An empty one gets the columns that it lacks. One with rows waits until its owner has said whose they are."""
    database.sql("""CREATE TABLE fresh (window_start_ms bigint, kwh float8);
        CREATE TABLE used (key text, window_start_ms float8, kwh float8); INSERT INTO used VALUES ('a', 0, 1)""")
    with contextlib.closing(sqlite3.connect(world.folder / 'r.db')) as file:
        file.execute('CREATE TABLE fresh (key TEXT, kwh REAL)')
    (_, on_server), (sqlite_url, in_sqlite) = readers(world, database)
    world.create('hourly')
    result(world, 'a', 1, 10)
    worker = world.worker(
        ''.join(sink(database, 'hourly', name, table=name) for name in ('fresh', 'used'))
        + f'[sink.file]\ntopics = ["hourly"]\ntable = "fresh"\ndatabase = "{sqlite_url}"\n'
    )
    code, said = worker.check()
    assert code == 0 and 'would add to table fresh: key, edgelog_query' in said, said
    worker.start()
    world.expect(lambda: (on_server('fresh'), in_sqlite('fresh'), on_server('used')), ([10], [10], [1, 10]))
    result(world, 'a', 1, 11, replaces=1)
    world.wait(lambda: 'ALTER TABLE used' in worker.reason('used'), 'the remedy')
    world.expect(lambda: (on_server('fresh'), in_sqlite('fresh'), on_server('used')), ([11], [11], [1, 10]))
    database.sql(worker.reason('used').rpartition(': ')[2])
    world.expect(lambda: on_server('used'), [1, 11])
    assert 'scans table' not in worker.process.log.read_text()


def a_rejected_correction_still_removes_the_old_row(world: Connectors, database: Database) -> None:
    database.sql(
        'CREATE TABLE hourly (key text, window_start_ms bigint, edgelog_query text, kwh float8 CHECK (kwh < 50), '
        'UNIQUE (key, window_start_ms))'
    )
    world.create('hourly')
    result(world, 'a', 1, 10)
    result(world, 'a', 2, 7)
    world.worker(sink(database, 'hourly', 'hourly')).start()
    world.expect(lambda: count(database, 'hourly'), 2)
    result(world, 'a', 1, 99)
    result(world, 'a', 2, 8)
    world.expect(lambda: database.sql('SELECT kwh FROM hourly'), [['8']])
    assert len(world.dead_letters('hourly')) == 1


def a_webhook_is_told_what_a_result_replaces(world: Connectors, _: Postgres) -> None:
    world.create('hourly')
    result(world, 'a', 1, 10, 20)
    result(world, 'a', 1, replaces=2)
    with Hook([]) as hook:
        threading.Thread(target=hook.serve_forever, daemon=True).start()
        world.worker(f'[sink.hook]\ntopics = ["hourly"]\nurl = "http://127.0.0.1:{hook.server_port}/"\n').start()
        world.expect(
            lambda: [
                tuple(headers.get(f'X-Edgelog-{name}') for name in ('Query', 'Row', 'Replaces')) for _, headers in hook.accepted
            ],
            [('hourly', '0', None), ('hourly', '1', None), ('hourly', '0', '2')],
        )
        hook.shutdown()


ALL = [
    tables_follow_corrections_and_retractions,
    the_latest_row_is_that_of_the_newest_window,
    an_owners_table_never_gets_a_correction_as_a_further_row,
    a_rejected_correction_still_removes_the_old_row,
    a_webhook_is_told_what_a_result_replaces,
]
