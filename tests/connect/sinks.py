"""Topics into databases: what goes wrong in practice, and what the sink does then."""

import json
import os
import subprocess
from contextlib import closing

from tests.connect.databases import Database, Postgres
from tests.connect.world import Connectors, until


def sink(database: Database, topics: str = 'climate', name: str = 'climate', **settings: object) -> str:
    """The file's part for one sink."""
    lines = [f'[sink.{name}]', f'topics = {json.dumps(topics.split(","))}', f'database = "{database.url}"']
    return '\n'.join(lines + [f'{key} = {json.dumps(value)}' for key, value in settings.items()]) + '\n'


def count(database: Database, table: str) -> int:
    if table not in database.tables():
        return 0
    return int(database.value(f'SELECT count(*) FROM "{table}"'))


def every_json_value_arrives_as_it_was(world: Connectors, database: Database) -> None:
    """Unicode, numbers, null, JSON, nothing; a value that does not fit is kept in `misfits`."""
    world.create('climate', 2)
    records = [
        ('a', {'t': 21.5, 'on': True, 'name': 'Küche\t"ö"\\\n日本', 'more': {'x': [1, None]}, 'none': None}),
        ('a', {'t': 'unavailable', 'on': None}),
        ('b', {'t': 9007199254740993, 'name': ''}),
        ('b', {'t': 1e-3, 'key': 'mine', 'new "column"': 1}),
        ('c', None),
        (None, {'t': -0.0}),
    ]
    world.produce('climate', records, 0)
    worker = world.worker(sink(database)).start()
    world.wait(lambda: count(database, 'climate') == 6, 'six rows')
    as_json = database.pick('to_json', 'json_quote')
    [[name, more]] = database.sql(f'SELECT {as_json}(name), more FROM climate WHERE t = 21.5 AND "on" AND misfits IS NULL')
    assert (json.loads(name), json.loads(more)) == ('Küche\t"ö"\\\n日本', {'x': [1, None]})
    misfits = {json.dumps(json.loads(row[0])) for row in database.sql('SELECT misfits FROM climate WHERE misfits IS NOT NULL')}
    assert misfits == {'{"t": "unavailable"}', '{"t": 9007199254740993}', '{"key": "mine"}'}, misfits
    assert database.value('SELECT count(*) FROM climate WHERE key IS NULL AND t = 0') == '1'
    assert database.value("SELECT count(*) FROM climate WHERE key = 'c' AND t IS NULL") == '1'
    assert (
        database.value(
            "SELECT count(*) FROM climate WHERE at BETWEEN now() - INTERVAL '10' MINUTE AND now() + INTERVAL '10' MINUTE"
        )
        == '6'
    )
    world.wait(lambda: worker.metric('misfits_total', 'climate') == 3, 'misfits are counted')


def a_record_that_is_no_row_goes_to_the_dead_letters(world: Connectors, database: Database) -> None:
    world.create('climate', **{'max.message.bytes': '2000000'})
    database.sql('CREATE TABLE climate (key text, at timestamptz, t double precision CHECK (t < 100), misfits jsonb)')
    good = [('a', {'t': n}) for n in range(50)]
    # The last one is larger than the topic of dead letters takes.
    bad = [
        ('b', 'no JSON'),
        ('b', '[1]'),
        ('b', database.pick({'s': 'a\0b'}, {'t': 100})),  # MySQL can store \u0000
        ('b', {'t': 1000}),
        ('b', b'{"s": "\xff"}'),
        ('b', '{"t": 1} x'),
        ('b', os.urandom(1_200_000)),
    ]
    world.produce('climate', good[:25] + bad + good[25:])
    worker = world.worker(sink(database)).start()
    world.wait(lambda: count(database, 'climate') == 50, 'the good rows')
    world.wait(lambda: worker.metric('dead_letters_total', 'climate') == 7, 'the bad ones')
    letters = world.read('edgelog.connect.dead-letters')
    assert [value for _, value, _ in letters if value == b'no JSON'], letters
    assert sorted(int(headers['__connect.errors.offset']) for *_, headers in letters) == list(range(25, 32)), letters
    assert all(headers['__connect.errors.topic'] == 'climate' for *_, headers in letters)
    assert [value for _, value, headers in letters if 'too large' in headers['__connect.errors.exception.message']] == [None]
    assert [headers for *_, headers in letters if 'constraint' in headers['__connect.errors.exception.message'].lower()]


def the_latest_row_of_each_key_stays(world: Connectors, database: Database) -> None:
    world.create('rooms', 3, **{'max.message.bytes': '3000000'})
    world.produce('rooms', [(f'r{n % 20}', {'n': n, 'note': 'x' if n % 2 or n < 400 else None}) for n in range(500)])
    # The last record of r5 cannot be stored, so that the one before it is the latest.
    unfit = database.pick({'note': 'a\0b'}, {'note': "'" * 2_100_000})  # escaped, it exceeds max_allowed_packet
    world.produce('rooms', [('r3', None), ('r4', None), ('r4', {'n': 7.5}), ('unknown', None), ('r5', unfit)])
    worker = world.worker(sink(database, 'rooms', 'rooms', rows='latest')).start()
    world.wait(
        lambda: worker.metric('lag_records', 'rooms') == 0 and worker.metric('records_total', 'rooms') == 504, 'all records'
    )
    rows = {key: (float(n), note) for key, n, note in database.sql('SELECT key, n, note FROM rooms')}
    assert rows == {**{f'r{n}': (480.0 + n, 'x' if n % 2 else '') for n in range(20) if n != 3}, 'r4': (7.5, '')}, rows
    world.produce('rooms', [('r5', {'other': 1})])
    world.wait(lambda: worker.metric('records_total', 'rooms') == 505, 'one more')
    assert database.sql("SELECT n, other FROM rooms WHERE key = 'r5'") == [['', '1']]  # a record replaces its row


def the_columns_of_a_table_that_exists_decide(world: Connectors, postgres: Postgres) -> None:
    """Types, defaults and time zones of the table's owner."""
    world.create('climate')
    postgres.sql("""CREATE TABLE climate (id bigserial, seen timestamptz DEFAULT now(), at timestamp, exact numeric,
        small smallint, short varchar(3), "when" timestamptz, local timestamp, day date, id2 uuid, misfits jsonb)""")
    world.produce(
        'climate',
        [
            ('a', {'exact': None, 'small': 7, 'short': 'äöü', 'when': '2024-02-29T12:00:00+02:00'}),
            ('a', '{"exact": 12345678901234567890.123456789, "small": 70000, "short": "long", "when": "2024-02-29T12:00:00"}'),
            ('a', {'local': '2024-02-29 12:00:00', 'day': '2024-02-30', 'when': 'yesterday'}),
            ('a', {'local': '2024-02-29T12:00:00Z', 'day': '2024-02-29', 'id2': '6ba7b810-9dad-11d1-80b4-00c04fd430c8'}),
        ],
    )
    world.worker(sink(postgres)).start()
    world.wait(lambda: count(postgres, 'climate') == 4, 'four rows')
    rows = postgres.sql("""SET TimeZone = 'UTC'; SELECT id, seen IS NOT NULL, exact, small, short, "when", local, day, misfits
        FROM climate ORDER BY id""")
    assert rows == [
        ['1', 't', '', '7', 'äöü', '2024-02-29 10:00:00+00', '', '', ''],
        [
            '2',
            't',
            '12345678901234567890.123456789',
            '',
            '',
            '2024-02-29 12:00:00+00',
            '',
            '',
            '{"short": "long", "small": 70000}',
        ],
        ['3', 't', '', '', '', '', '2024-02-29 12:00:00', '', '{"day": "2024-02-30", "when": "yesterday"}'],
        ['4', 't', '', '', '', '', '', '2024-02-29', '{"local": "2024-02-29T12:00:00Z"}'],
    ], rows


def a_database_that_is_down_is_waited_for(world: Connectors, database: Database) -> None:
    world.create('climate')
    database.kill()
    worker = world.worker(sink(database)).start()
    world.produce('climate', [('a', {'n': 1})])
    world.wait(lambda: worker.state('climate') == 'waiting', 'the status says so')
    assert 'database' in str(worker.connectors()['climate']['reason'])
    database.start()
    world.wait(lambda: count(database, 'climate') == 1 and worker.state('climate') == 'running', 'it goes on')


def a_full_or_locked_database_is_waited_for(world: Connectors, database: Database) -> None:
    """No record goes to the dead letters, since it is not the record's fault."""
    world.create('climate')
    database.sql('CREATE TABLE climate (key text, at timestamptz, n float8, misfits jsonb)')
    database.sql(
        database.pick(
            """CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN RAISE EXCEPTION 'could not extend file: No space left on device' USING ERRCODE = 'disk_full'; END $$;
            CREATE TRIGGER disk BEFORE INSERT ON climate FOR EACH ROW EXECUTE FUNCTION refuse()""",
            """CREATE TRIGGER disk BEFORE INSERT ON climate FOR EACH ROW
            SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114, MESSAGE_TEXT = 'The table is full: No space left on device'""",
        )
    )
    world.produce('climate', [('a', {'n': n}) for n in range(10)])
    worker = world.worker(sink(database)).start()
    world.wait(
        lambda: 'No space left' in str(worker.connectors()['climate']['reason']) if worker.connectors() else False,
        'the status says so',
    )
    database.sql(database.pick('DROP TRIGGER disk ON climate', 'DROP TRIGGER disk'))
    world.wait(lambda: count(database, 'climate') == 10, 'it goes on')
    # A record with a new field, while somebody works on the table: the lock is awaited for 2 s, then it is tried again.
    with closing(database.connect()) as owner:
        owner.cursor().execute(database.pick('LOCK TABLE climate', 'LOCK TABLE climate READ'))
        world.produce('climate', [('a', {'n': 10, 'new': 1})])
        world.wait(lambda: database.pick('lock timeout', 'Lock wait timeout') in worker.reason('climate'), 'the sink gives way')
    world.wait(lambda: count(database, 'climate') == 11, 'it goes on again')
    assert worker.metric('dead_letters_total', 'climate') == 0


def a_database_from_a_backup_gets_what_it_lacks(world: Connectors, database: Database) -> None:
    """Rows and offsets are one snapshot, so that nothing is missing or double; also while the worker runs."""
    world.create('climate', 2)
    world.produce('climate', [('a', {'n': n}) for n in range(100)])
    worker = world.worker(sink(database)).start()
    world.wait(lambda: count(database, 'climate') == 100, 'the first part')
    database.sql('CREATE TABLE backup AS SELECT * FROM climate; CREATE TABLE backup_offsets AS SELECT * FROM edgelog_offsets')
    world.produce('climate', [('a', {'n': n}) for n in range(100, 200)])
    world.wait(lambda: count(database, 'climate') == 200, 'the second part')
    database.sql(
        'BEGIN; DELETE FROM climate; DELETE FROM edgelog_offsets; INSERT INTO climate SELECT * FROM backup; INSERT INTO '
        'edgelog_offsets SELECT * FROM backup_offsets; COMMIT'
    )
    world.produce('climate', [('a', {'n': n}) for n in range(200, 300)])
    world.wait(lambda: count(database, 'climate') == 300, 'all of it again')
    assert database.value('SELECT count(DISTINCT n) FROM climate') == '300'
    assert worker.metric('fenced_batches_total', 'climate') > 0


def alert_kinds(world: Connectors) -> list[str]:
    command = [world.bin / 'edgelog', 'status', '--json', '--brokers', world.brokers]
    status = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    return [alert['kind'] for alert in json.loads(status.stdout)['alerts']]


def a_topic_whose_start_has_moved_on_is_continued(world: Connectors, database: Database) -> None:
    from confluent_kafka import TopicPartition
    from confluent_kafka.admin import AdminClient

    world.create('climate')
    world.produce('climate', [('a', {'n': n}) for n in range(10)])
    worker = world.worker(sink(database)).start()
    world.wait(lambda: count(database, 'climate') == 10, 'the first part')
    worker.process.stop()
    world.produce('climate', [('a', {'n': n}) for n in range(10, 30)])
    admin = AdminClient({'bootstrap.servers': world.brokers})
    if not hasattr(admin, 'delete_records'):
        delete_records(world, 'climate', 20)
    else:
        for done in admin.delete_records([TopicPartition('climate', 0, 20)]).values():
            done.result(30)
    worker.start()
    world.wait(lambda: count(database, 'climate') == 20, 'what the log still has')
    assert worker.metric('missing_records_total', 'climate') == 10
    assert [(loss['name'], loss['events']) for loss in world.rows('losses')] == [('climate', 10)]
    assert 'missed_events' in alert_kinds(world)
    world.create('edgelog.alerts')  # as the watcher would
    world.run('alert', 'ack', 'climate')
    assert 'missed_events' not in alert_kinds(world)
    # The offset after the log's end needs a person, and the advice in the status works.
    worker.process.stop()
    database.sql('UPDATE edgelog_offsets SET next = 1000')
    worker.start()
    world.wait(lambda: worker.state('climate') == 'stopped', 'it stops')
    advice = str(worker.connectors()['climate']['reason'])
    database.sql(advice[advice.index('DELETE FROM') :])
    world.wait(lambda: count(database, 'climate') == 30, 'the topic is read again', 40)


def delete_records(world: Connectors, topic: str, before: int) -> None:
    """DeleteRecords as Debian's older client cannot say it; kafka-python's and Java's can."""
    import socket
    import struct

    def text(value: str) -> bytes:
        return struct.pack('>h', len(value)) + value.encode()

    body = (
        struct.pack('>hhi', 21, 0, 1)
        + text('test')
        + struct.pack('>i', 1)
        + text(topic)
        + struct.pack('>iiqi', 1, 0, before, 10_000)
    )
    with socket.create_connection(('127.0.0.1', world.port), 10) as link:
        link.sendall(struct.pack('>i', len(body)) + body)
        answer = link.recv(4096)
    assert answer[-2:] == b'\0\0', answer


def two_workers_share_the_partitions(world: Connectors, database: Database) -> None:
    world.create('climate', 4)
    world.produce('climate', [(f'k{n}', {'n': n}) for n in range(20_000)])
    workers = [world.worker(sink(database, batch=500)).start() for _ in range(2)]
    world.wait(lambda: count(database, 'climate') > 1000, 'the first rows')
    workers[0].process.kill()
    world.produce('climate', [(f'k{n}', {'n': n}) for n in range(20_000, 30_000)])
    workers[0].start()
    world.wait(lambda: count(database, 'climate') == 30_000, 'all rows')
    assert database.value('SELECT count(DISTINCT n) FROM climate') == '30000'
    assert until(lambda: all(worker.state('climate') == 'running' for worker in workers), 30), 'both work'


def on_create_names_each_table(world: Connectors, database: Database) -> None:
    for topic in ('climate', 'Door-Flow'):
        world.create(topic)
        world.produce(topic, [('a', {'t': 805.25}), ('b', '{"t": 805.490000000000009094947017729282379150390625}')])
    database.sql(f'CREATE TABLE made (name {database.pick("regclass", "text")})')
    index = database.pick('"{table_name}_at"', '`{table_name}_at`')
    statements = [f'CREATE INDEX {index} ON {{table}} (at)', "INSERT INTO made VALUES ('{table}')"]
    world.worker(sink(database, 'climate,Door-Flow', on_create=statements)).start()
    made = database.pick([['"Door-Flow"'], ['climate']], [['`Door-Flow`'], ['`climate`']])
    world.expect(lambda: sorted(database.sql('SELECT name FROM made')), made)
    indexes = database.pick(
        "pg_indexes WHERE indexname = tablename || '_at'", "information_schema.statistics WHERE index_name = table_name || '_at'"
    )
    assert database.value(f'SELECT count(*) FROM {indexes}') == '2'
    world.expect(lambda: database.value('SELECT sum(next) FROM edgelog_offsets'), '4')
    world.expect(lambda: database.sql('SELECT t, misfits FROM climate ORDER BY key'), [['805.25', ''], ['805.49', '']])


ALL = [
    on_create_names_each_table,
    every_json_value_arrives_as_it_was,
    a_record_that_is_no_row_goes_to_the_dead_letters,
    the_latest_row_of_each_key_stays,
    the_columns_of_a_table_that_exists_decide,
    a_database_that_is_down_is_waited_for,
    a_full_or_locked_database_is_waited_for,
    a_database_from_a_backup_gets_what_it_lacks,
    a_topic_whose_start_has_moved_on_is_continued,
    two_workers_share_the_partitions,
]
