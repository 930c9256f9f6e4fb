"""What MySQL and MariaDB would change, merge or keep without an error, and what connectors do about it."""

import json
import re
import subprocess

from tests.connect.house import generated
from tests.connect.mysql_servers import MySql
from tests.connect.refusals import dead
from tests.connect.sink_tables import fill, written
from tests.connect.sinks import count, sink
from tests.connect.sources import latest, source, until_topic
from tests.connect.world import Connectors

ALIKE = ['kuche', 'Kuche', 'küche', 'kuche ', '🙂', '🙃']


def keys_that_only_look_alike_are_never_merged(world: Connectors, database: MySql) -> None:
    """Our table keeps them all. In the owner's they are dead letters, and their tombstones delete nothing."""
    database.sql("""CREATE TABLE theirs (key text COLLATE utf8mb4_general_ci PRIMARY KEY, n int);
        CREATE TABLE padded (key text COLLATE utf8mb4_bin PRIMARY KEY, n int);
        CREATE TABLE latin (key text CHARACTER SET latin1 PRIMARY KEY, n int)""")
    records = [(key, {'n': n}) for n, key in enumerate(ALIKE)]
    fill(world, rooms=[*records, ('kuche', {'n': 9}), ('x' * 513, {'n': 0})])
    tables = ('ours', 'theirs', 'padded', 'latin')
    worker = world.worker(''.join(sink(database, 'rooms', name, table=name, rows='latest', batch=1) for name in tables[:3]))
    batched = world.worker(sink(database, 'rooms', 'latin', table='latin', rows='latest')).start()
    written(world, worker.start(), ours=7, theirs=3, padded=6)
    written(world, batched, latin=3)
    dead(world, ours=1, theirs=5, padded=2, latin=5)

    def rows(table: str) -> dict[str, int]:
        return {key: int(n) for key, n in database.sql(f'SELECT key, n FROM {table}')}

    assert rows('ours') == {key: n for n, key in enumerate(ALIKE)} | {'kuche': 9}
    assert rows('theirs') == {'kuche': 9, '🙂': 4}
    assert rows('padded') == {'kuche': 9, 'Kuche': 1, 'küche': 2, '🙂': 4, '🙃': 5}
    assert rows('latin') == {'kuche': 9, 'küche': 2}  # Swedish has a letter ü.
    assert 'utf8mb4_general_ci' in dict(world.dead_letters('theirs'))['Kuche']
    world.produce('rooms', [('Kuche', None), ('kuche ', None), ('🙃', None)])
    written(world, worker, ours=10, theirs=6, padded=9)
    assert [sorted(rows(table)) for table in tables[:3]] == [['kuche', 'küche', '🙂'], ['kuche', '🙂'], ['kuche', 'küche', '🙂']]


def an_upsert_overwrites_no_other_row_and_uses_up_no_numbers(world: Connectors, database: MySql) -> None:
    database.sql("""CREATE TABLE meters (id tinyint AUTO_INCREMENT PRIMARY KEY, plate int UNIQUE, key text UNIQUE, n int);
        CREATE TABLE full (id int AUTO_INCREMENT PRIMARY KEY, n int); INSERT INTO full VALUES (2147483647, 0)""")
    again = [('a', {'plate': 1, 'n': n}) for n in range(200)]
    fill(world, meters=[*again, ('b', {'plate': 2, 'n': 0}), ('b', {'plate': 1, 'n': -1}), ('c', {'plate': 1, 'n': -2})])
    worker = world.worker(
        sink(database, 'meters', 'meters', rows='latest', batch=1) + sink(database, 'meters', 'full', table='full')
    ).start()
    dead(world, meters=2)
    assert database.sql('SELECT id, key, plate, n FROM meters ORDER BY id') == [['1', 'a', '1', '199'], ['2', 'b', '2', '0']]
    world.wait(lambda: re.search(r"""['"]id['"]""", worker.reason('full')) is not None, 'the full table waits')
    dead(world, full=0)


# A column's type, a value that it keeps and how it reads then, and values that a server would change.
LIMITS: list[tuple[str, object, str, list[object]]] = [
    ('tinyint', -128, '-128', [128, 1.5, '7 up']),
    ('int unsigned', 4294967295, '4294967295', [-1, 4294967296]),
    ('bigint unsigned', 18446744073709551615, '18446744073709551615', [-1, 18446744073709551616]),
    ('decimal(30,2)', '1234567890123456789012345678.91', '1234567890123456789012345678.91', [1e28]),
    ('decimal(4,1) unsigned', 2.15e1, '21.5', [-1, 999.95]),
    ('double', 1e-300, '1e-300', ['NaN', 9007199254740993]),
    ('boolean', True, '1', ['on']),
    ('year', 2024, '2024', [69]),
    ('varchar(3)', 'äöü', 'äöü', ['long', 'ab  ']),
    ('char(3)', 'a b', 'a b', ['a ']),
    ('varchar(9) CHARACTER SET utf8mb3', '日本', '日本', ['ok 🙂']),
    ("enum('on','off','it''s')", "it's", "it's", ['ON', '2', 1, '', 'on ']),
    ("set('a','b')", 'a,b', 'a,b', ['b,a', 'a,a', '1', 'a,']),
    ('binary(2)', '\\x4142', 'AB', ['A']),
    ('date', '2024-02-29', '2024-02-29', ['0000-00-00', '2024-00-01', '2023-02-29', 20240229]),
    ('datetime(3)', '2024-03-31T02:30:00.5', '2024-03-31 02:30:00.500', ['0000-00-00 00:00:00', '2024-03-31T02:30:00+02:00']),
    ('timestamp NULL', '2024-03-31T02:30:00+02:00', '2024-03-31 00:30:00', ['1970-01-01T00:00:00Z', '2040-01-01T00:00:00Z']),
    ('time', '-100:30:00', '-100:30:00', ['12', '2024-03-31 02:30:00']),
]


def what_a_column_would_change_is_a_misfit(world: Connectors, database: MySql) -> None:
    columns = ', '.join(f'c{n} {kind}' for n, (kind, *_) in enumerate(LIMITS))
    database.sql(f"""CREATE TABLE strict (id serial, misfits jsonb, {columns});
        CREATE TABLE rounds (id serial, misfits jsonb, d decimal(4,1), f float, t datetime)""")
    changed = [{f'c{n}': value} for n, (*_, values) in enumerate(LIMITS) for value in values]
    rounded = {'d': 21.46, 'f': 16777217, 't': '2024-01-01T00:00:00.4'}
    fill(
        world,
        strict=[('a', record) for record in [{f'c{n}': kept for n, (_, kept, *_) in enumerate(LIMITS)}, *changed]],
        rounds=[('a', rounded)],
    )
    written(world, world.worker(sink(database, 'strict,rounds')).start(), climate=len(changed) + 2)
    first, *others = (row[1:] for row in database.sql('SELECT * FROM strict ORDER BY id'))
    assert first == ['', *(read for _, _, read, _ in LIMITS)], first
    assert [(json.loads(misfits or '{}'), ''.join(values)) for misfits, *values in others] == [(one, '') for one in changed], (
        others
    )
    [[d, t, misfits]] = database.sql('SELECT d, t, misfits FROM rounds')
    assert (d, t, json.loads(misfits)) == ('21.5', '2024-01-01 00:00:00', rounded)


def what_no_misfit_can_save_is_a_dead_letter(world: Connectors, database: MySql) -> None:
    """A character set without the character, a TIMESTAMP that would become the present, and a row above max_allowed_packet."""
    database.sql("""CREATE TABLE climate (key text, misfits jsonb, latin text CHARACTER SET latin1, doc json, long_ longtext,
        seen timestamp NOT NULL DEFAULT '2001-01-01')""")
    world.create('climate', **{'max.message.bytes': '6000000'})
    exact = '{"doc": {"id": 123456789012345678901234567890}}'
    bad = [('latin', {'latin': '日本'}), ('seen', {'seen': None}), ('long', {'long_': 'x' * 5_000_000}), (b'\xff', {})]
    world.produce('climate', [*bad, ('exact', exact), ('good', {'latin': 'Küche', 'doc': 'text'})])
    worker = world.worker(sink(database)).start()
    written(world, worker, climate=2)
    assert worker.metric('dead_letters_total', 'climate') == len(bad)
    assert database.sql("SELECT latin, doc, seen FROM climate WHERE key = 'good'") == [['Küche', '"text"', '2001-01-01 00:00:00']]
    assert '123456789012345678901234567890' in database.value("SELECT coalesce(doc, misfits) FROM climate WHERE key = 'exact'")


def times_are_utc_whatever_the_servers_zone(world: Connectors, database: MySql) -> None:
    database.sql('CREATE TABLE stamped (at timestamptz); CREATE TABLE narrow (at int unsigned)')
    world.create('climate')
    world.produce('climate', [{'key': 'a', 'value': '{}', 'timestamp': 1_700_000_000_123}])
    worker = world.worker(''.join(sink(database, name=name, table=name) for name in ('ours', 'stamped', 'narrow'))).start()
    written(world, worker, ours=1, stamped=1)
    assert database.sql('SELECT at, event_time FROM ours') == [['2023-11-14 22:13:20.123000'] * 2]
    assert database.value('SELECT unix_timestamp(at) FROM stamped') == '1700000000.123000'
    world.wait(lambda: "'at'" in worker.reason('narrow'), 'a column that takes no time is at fault')
    dead(world, narrow=0)


def a_table_without_transactions_is_refused(world: Connectors, database: MySql) -> None:
    database.sql("""CREATE TABLE old (n int) ENGINE = MyISAM; CREATE VIEW seen AS SELECT n FROM old;
        CREATE TABLE altered (n int); CREATE TABLE keyless (key text, n int)""")
    fill(world, climate=[('a', {'n': 1})])
    worker = world.worker(
        ''.join(sink(database, name=name, table=name) for name in ('old', 'seen', 'altered'))
        + sink(database, name='keyless', table='keyless', rows='latest')
    )
    code, said = worker.check()
    assert code == 2 and 'ENGINE = InnoDB' in said, said
    written(world, worker.start(), altered=1)
    database.sql('ALTER TABLE altered ENGINE = MyISAM')
    world.produce('climate', [('a', {'n': 2})])
    faults = {'old': 'MyISAM', 'seen': 'is a view', 'altered': 'MyISAM', 'keyless': 'no unique index'}
    world.expect(lambda: [name for name, text in faults.items() if text not in worker.reason(name)], [])
    assert (count(database, 'old'), count(database, 'altered')) == (0, 1)
    for name in ('old', 'altered', 'keyless'):
        database.as_typed(worker.reason(name).rpartition(': ')[2])
    written(world, worker, old=2, altered=2, keyless=2)
    worker.process.stop()
    database.sql('ALTER TABLE edgelog_offsets DROP PRIMARY KEY, ENGINE = MyISAM')
    worker.start()
    world.wait(lambda: 'edgelog_offsets has the engine' in worker.reason('old'), 'the offsets too')


def names_and_texts_stay_what_they_are(world: Connectors, database: MySql) -> None:
    names = ['a`b', "it's", 'back\\', 'x); -- y', 'select', '?', '{}', 'a.b', '1e3', 'é']
    impossible = ['ends ', '🙂', 'n' * 65, '_rowid', 'DB_ROW_ID', 'É']
    texts = {name: f"{name}\\'\0\x1a%_;\n" for name in names}
    world.create('climate')
    world.produce('climate', [("k'\\", texts)])
    tables = {'all': 'odd`table', 'latest': 'order'}
    worker = world.worker(''.join(sink(database, name=rows, rows=rows, table=table) for rows, table in tables.items())).start()
    written(world, worker, all=1, latest=1)
    world.produce('climate', [("k'\\", texts | dict.fromkeys(impossible, 1)), ("' OR ''='", None)])
    written(world, worker, all=3, latest=3)
    columns = ', '.join('`' + name.replace('`', '``') + '`' for name in names)
    for table in ('`odd``table`', '`order`'):
        [[key, misfits, *found]] = database.as_typed(f'SELECT `key`, misfits, {columns} FROM {table} WHERE misfits IS NOT NULL')
        assert (key, sorted(json.loads(misfits)), found) == ("k'\\", sorted(impossible), list(texts.values())), (misfits, found)


def on_create_ends_before_the_first_row(world: Connectors, database: MySql) -> None:
    """A statement that has run is not repeated when a later one fails."""
    statements = ['CREATE INDEX by_time ON {table} (at)', "ALTER TABLE {table} COMMENT 'mine'", 'INSERT INTO later VALUES (1)']
    fill(world, climate=[('a', {'n': 1})])
    worker = world.worker(sink(database, on_create=statements)).start()
    world.wait(lambda: 'statement 3 of on_create' in worker.reason('climate'), 'the sink says which one')
    worker.process.kill()
    assert count(database, 'climate') == 0
    database.sql('CREATE TABLE later (n int)')
    written(world, worker.start(), climate=1)
    assert count(database, 'later') == 1 and 'edgelog:' not in database.sql('SHOW CREATE TABLE climate')[0][1]


def triggers_and_foreign_keys_refuse_only_their_records(world: Connectors, database: MySql) -> None:
    database.sql("""CREATE TABLE known (n int PRIMARY KEY); INSERT INTO known VALUES (1), (3);
        CREATE TABLE refers (n int, FOREIGN KEY (n) REFERENCES known (n)); CREATE TABLE guarded (n int);
        CREATE TRIGGER guard BEFORE INSERT ON guarded FOR EACH ROW
        IF NEW.n = 2 THEN SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 30001; END IF""")
    fill(world, climate=[('a', {'n': n}) for n in (1, 2, 3)])
    worker = world.worker(''.join(sink(database, name=name, table=name) for name in ('refers', 'guarded'))).start()
    written(world, worker, refers=2, guarded=2)
    database.sql('DELETE FROM refers; DELETE FROM known')
    world.produce('climate', [('a', {'n': 1})])
    world.wait(lambda: 'foreign key' in worker.reason('refers'), 'a table that takes no row is at fault')
    dead(world, refers=1, guarded=1)


def a_backlog_has_the_values_of_single_records(world: Connectors, database: MySql) -> None:
    """MariaDB gets long batches by its bulk protocol, and short ones as text."""
    events = [event | {'name': f'{event["name"]}🙂\0'} for _, event in generated(6_000)]
    fill(world, climate=[(f'site/{n}', event) for n, event in enumerate(events)])
    sizes = {'long_batches': 2_000, 'short_batches': 500}
    worker = world.worker(''.join(sink(database, name=name, table=name, batch=size, linger='2s') for name, size in sizes.items()))
    written(world, worker.start(), **dict.fromkeys(sizes, len(events)))
    columns = 'key, at, site, event_time, misfits, n, temperature_c, humidity, heating, name'
    in_bulk, as_text = (database.sql(f'SELECT {columns} FROM {name} ORDER BY n') for name in sizes)
    assert in_bulk == as_text and [row[-1] for row in in_bulk] == [event['name'] for event in events]
    database.sql('ALTER TABLE long_batches ADD CHECK (n >= 0)')
    for last in (0, -1):  # The first batch after a change of the table goes as text.
        world.produce('climate', [('a', {'n': n}) for n in [*range(3_999), last]])
    written(world, worker, long_batches=len(events) + 7_999)
    assert count(database, 'long_batches') == len(events) + 7_999
    dead(world, long_batches=1)
    assert (database.sql("SHOW GLOBAL STATUS LIKE 'Com_stmt_prepare'")[0][1] != '0') == (database.scheme == 'mariadb')


def printed_statements_move_only_what_they_name(world: Connectors, database: MySql) -> None:
    """That of `group seek`, and that for a stopped partition, in a session without ANSI_QUOTES."""
    world.create('climate', 2)
    for partition in (0, 1):
        world.produce('climate', [('a', {'n': n}) for n in range(5)], partition)
    worker = world.worker(sink(database)).start()
    written(world, worker, climate=10)
    flow = [world.bin / 'edgelog', 'flow', '--brokers', world.brokers]
    drawn = database.url.replace('edgelog@', '')
    world.wait(lambda: drawn in subprocess.run(flow, capture_output=True, text=True, timeout=120, check=False).stdout, 'the flow')
    worker.process.stop()
    seek = [world.bin / 'edgelog', 'group', 'seek', 'connect-climate', '--to', 'start', '--brokers', world.brokers]
    refused = subprocess.run(seek, capture_output=True, text=True, timeout=120, check=False)
    assert refused.returncode != 0, refused
    database.as_typed('DELETE FROM climate; ' + ''.join(re.findall(r'UPDATE edgelog_offsets[^;]*;', refused.stderr)))
    written(world, worker.start(), climate=10)
    worker.process.stop()
    database.sql('UPDATE edgelog_offsets SET next = 1000 WHERE "partition" = 0')
    worker.start()
    world.expect(lambda: worker.state('climate'), 'stopped')
    worker_said = worker.reason('climate')
    worker.process.stop()
    database.as_typed(worker_said[worker_said.index('DELETE FROM') :])
    assert database.sql('SELECT "partition", next FROM edgelog_offsets WHERE "partition" >= 0') == [['1', '5']]


def a_source_keeps_every_value(world: Connectors, database: MySql) -> None:
    database.as_typed("""SET time_zone = '+02:00'; CREATE TABLE rooms (id int(4) zerofill, name varchar(9) CHARACTER SET latin1,
        big bigint unsigned, exact decimal(30,2), f float, d double, bits bit(9), zero date, zero_time datetime,
        local datetime(3), seen timestamp NULL, span time, raw blob, doc json, state enum('on','off'),
        plain text CHARACTER SET ascii, PRIMARY KEY (name, id)) ENGINE = MyISAM;
        INSERT INTO rooms VALUES (7, 'Küche', 18446744073709551615, 1234567890123456789012345678.91, 1234567.5, 0.1e0 + 0.2e0,
        256, '0000-00-00', '0000-00-00', '2024-03-31 02:30:00.5', '2024-03-31 02:30:00', '-100:30:00', X'00ff', '{"a": [1]}',
        'off', NULL);
        INSERT INTO rooms (name, id) VALUES ('a', 1), ('b', 2), ('c', 3), ('d', 4);
        CREATE VIEW names AS SELECT name FROM rooms""")
    worker = world.worker(
        source(database.url, table='rooms') + source(database.url, 'names', table='names', key='{NAME}')
    ).start()
    world.wait(lambda: until_topic(world, 'rooms') and until_topic(world, 'names'), 'the topics are there')
    world.expect(lambda: (len(latest(world, 'rooms')), len(latest(world, 'names'))), (5, 5))
    [value] = [value for key, value, _ in world.read('rooms') if key == 'Küche/7']
    assert json.loads(value, parse_float=str) == {
        **{'id': 7, 'name': 'Küche', 'big': 18446744073709551615, 'exact': '1234567890123456789012345678.91'},
        **{'f': '1234567.5', 'd': '0.30000000000000004', 'bits': 256, 'zero': '0000-00-00', 'zero_time': '0000-00-00 00:00:00'},
        **{'local': '2024-03-31T02:30:00.500', 'seen': '2024-03-31T00:30:00+00:00', 'span': '-100:30:00', 'raw': '\\x00ff'},
        **{'doc': {'a': [1]}, 'state': 'off', 'plain': None},
    }, value
    # A table that is gone, or a server that is, is not an empty table.
    database.sql('RENAME TABLE rooms TO elsewhere')
    world.expect(lambda: worker.state('rooms'), 'waiting')
    database.sql("RENAME TABLE elsewhere TO rooms; DELETE FROM rooms WHERE name = 'a'; FLUSH TABLES")
    database.kill()
    database.start()
    world.expect(lambda: sorted(latest(world, 'rooms')), ['Küche/7', 'b/2', 'c/3', 'd/4'])
    assert [key for key, value, _ in world.read('rooms') if value is None] == ['a/1']
    code, said = world.worker(source(database.url, table='rooms', mode='changes')).check()
    assert code == 2 and 'Debezium' in said, said


ALL = [
    keys_that_only_look_alike_are_never_merged,
    an_upsert_overwrites_no_other_row_and_uses_up_no_numbers,
    what_a_column_would_change_is_a_misfit,
    what_no_misfit_can_save_is_a_dead_letter,
    times_are_utc_whatever_the_servers_zone,
    a_table_without_transactions_is_refused,
    names_and_texts_stay_what_they_are,
    on_create_ends_before_the_first_row,
    triggers_and_foreign_keys_refuse_only_their_records,
    a_backlog_has_the_values_of_single_records,
    printed_statements_move_only_what_they_name,
    a_source_keeps_every_value,
]
