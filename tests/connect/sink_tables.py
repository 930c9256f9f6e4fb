"""Sinks on the tables that people really have. Each scenario runs many sinks in one worker."""

import sqlite3
from contextlib import closing
from functools import partial

from tests.connect.databases import Database, Postgres
from tests.connect.sinks import count, sink
from tests.connect.world import Connectors, Worker

OURS = 'at timestamptz, misfits jsonb'


def fill(world: Connectors, **topics: list[tuple[str, object]]) -> None:
    for topic, records in topics.items():
        world.create(topic)
        world.produce(topic, records)


def written(world: Connectors, worker: Worker, **records: int) -> None:
    world.expect(lambda: {name: one['records'] for name, one in worker.connectors().items() if name in records}, records)


def file_sink(world: Connectors, topic: str, more: str = '') -> str:
    return f'[sink.file]\ntopics = ["{topic}"]\ndatabase = "sqlite:{world.folder}/sink.db"\n{more}\n'


def in_file(world: Connectors, sql: str) -> list[tuple[object, ...]]:
    with closing(sqlite3.connect(world.folder / 'sink.db', timeout=30)) as database:
        return database.execute(sql).fetchall()


def a_row_does_not_depend_on_its_batch(world: Connectors, database: Database) -> None:
    fire = {'alarm': 'fire'}
    fill(
        world, doors=[('a', fire), ('a', {'alarm': None}), ('b', {}), ('c', fire), ('c', {}), ('d', fire), ('d', None), ('d', {})]
    )
    config = file_sink(world, 'doors', 'rows = "latest"')
    in_file(world, "CREATE TABLE doors (key TEXT PRIMARY KEY, alarm TEXT DEFAULT 'none')")
    for batch in (1, 9):
        for rows, key in (('all', ''), ('latest', 'PRIMARY KEY')):
            database.sql(f"CREATE TABLE {rows}{batch} (id serial, key text {key}, alarm varchar(9) DEFAULT 'none')")
            config += sink(database, 'doors', f'{rows}{batch}', table=f'{rows}{batch}', rows=rows, batch=batch)
    written(world, world.worker(config).start(), all1=8, all9=8, latest1=8, latest9=8, file=8)

    def alarms(table: str, order: str) -> str:
        return ' '.join(alarm for (alarm,) in database.sql(f"SELECT coalesce(alarm, '-') FROM {table} ORDER BY {order}"))

    for batch in (1, 9):
        assert alarms(f'all{batch}', 'id') == 'fire - none fire none fire none none'
        assert alarms(f'latest{batch}', 'key') == '- none fire none'
    assert in_file(world, 'SELECT alarm FROM doors ORDER BY key') == [(None,), ('none',), ('fire',), ('none',)]


def no_name_collides_and_no_value_is_cut(world: Connectors, postgres: Postgres) -> None:
    postgres.sql(f"""CREATE DOMAIN code AS varchar(2); CREATE TABLE ids (id int PRIMARY KEY, v int);
        CREATE TABLE excluded (key varchar(6) PRIMARY KEY, {OURS}, c0 code, list int[])""")
    fill(
        world,
        boxes=[('a', {'xmin': 10, 'xmax': 20, 'Temp': 1}), ('b', {'temp': 2})],
        excluded=[('room-1', {'c0': 'long', 'list': [1, 2]})],
        ids=[('01', {'v': 1}), ('1', {'id': 1, 'v': 2})],
    )
    worker = world.worker(
        sink(postgres, 'boxes', 'boxes')
        + sink(postgres, 'excluded', 'cut', rows='latest')
        + sink(postgres, 'ids', 'ids', rows='latest', key_column='id')
        + file_sink(world, 'boxes')
    ).start()
    written(world, worker, boxes=2, cut=1, ids=1, file=2)
    world.expect(lambda: len(world.dead_letters('ids')), 1)  # The key 01 is not the number 1.
    world.produce('excluded', [('room-12', None)])
    written(world, worker, cut=2)
    assert postgres.value("SELECT misfits FROM boxes WHERE key = 'a'") == '{"xmax": 20, "xmin": 10}'
    assert postgres.sql('SELECT key, c0, list, misfits FROM excluded') == [['room-1', '', '{1,2}', '{"c0": "long"}']]
    assert postgres.sql('TABLE ids') == [['1', '2']]
    assert in_file(world, 'SELECT temp FROM boxes') == [(1,), (2,)]


def a_bad_table_discards_no_record(world: Connectors, database: Database) -> None:
    partitions = database.pick('RANGE (at)', 'LIST (n) (PARTITION none VALUES IN (-1))')
    database.sql(f"""CREATE TABLE parts (key text, {OURS}, n int) PARTITION BY {partitions};
        CREATE TABLE needs (n int, site varchar(9) NOT NULL);
        CREATE TABLE closed (n int, own int DEFAULT 0, CONSTRAINT never CHECK (own > 0));
        CREATE TABLE picky (n int CHECK (n = 4)); CREATE TABLE altered (key text PRIMARY KEY, {OURS}, n float8, seen text)""")
    fill(world, five=[(str(n), {'n': n}) for n in range(5)], altered=[('a', {'n': 1})])
    faults = {'parts': 'no partition', 'needs': database.pick('not-null', 'default value'), 'closed': 'never'}
    worker = world.worker(
        ''.join(sink(database, 'five', name, table=name) for name in [*faults, 'picky'])
        + sink(database, 'five', 'lossy', table='needs', if_all_refused='dead-letter')
        + sink(database, 'altered', 'altered', rows='latest')
    ).start()
    world.wait(lambda: all(text in worker.reason(name) for name, text in faults.items()), 'they say why they wait')
    world.expect(lambda: [len(world.dead_letters(name)) for name in ('picky', 'lossy')], [4, 5])
    written(world, worker, altered=1, picky=1)
    database.sql("ALTER TABLE needs ALTER site SET DEFAULT 'a'; ALTER TABLE closed DROP CONSTRAINT never")
    database.sql(
        database.pick(
            'CREATE TABLE rest PARTITION OF parts DEFAULT; ALTER TABLE altered ALTER seen TYPE timestamptz USING NULL',
            'ALTER TABLE parts ADD PARTITION (PARTITION rest VALUES IN (0, 1, 2, 3, 4)); '
            'ALTER TABLE altered MODIFY seen timestamptz',
        )
    )
    world.produce('altered', [('a', {'seen': '2026-01-01T00:00:00Z'})])
    written(world, worker, altered=2)
    database.sql(database.pick('ALTER TABLE altered ALTER n TYPE int', 'ALTER TABLE altered MODIFY n int'))
    world.produce('altered', [('a', {'n': 1.5})])
    world.expect(lambda: database.sql('SELECT n, misfits FROM altered'), [['', database.pick('{"n": 1.5}', '{"n":1.5}')]])
    for name in faults:
        world.expect(partial(count, database, name), 5)


def a_recreated_topic_is_noticed(world: Connectors, database: Database) -> None:
    from confluent_kafka.admin import AdminClient

    fill(world, climate=[('a', {'n': n}) for n in range(3)])
    worker = world.worker(sink(database)).start()
    written(world, worker, climate=3)
    worker.process.stop()
    admin = AdminClient({'bootstrap.servers': world.brokers})
    admin.delete_topics(['climate'])['climate'].result(30)
    world.forget_producer()
    fill(world, climate=[('a', {'n': n}) for n in range(5)])
    worker.start()
    world.expect(lambda: worker.state('climate'), 'stopped')
    database.sql(worker.reason('climate').rpartition(': ')[2])
    world.expect(lambda: count(database, 'climate'), 8)


def analysts_get_the_time_of_the_measurement(world: Connectors, database: Database) -> None:
    database.sql(''.join(f'CREATE TABLE {name} (key text, {OURS}, t float8);' for name in ('kept', 'opted')))
    price = {'field': 'price', 'name': 'org.apache.kafka.connect.data.Decimal', 'parameters': {'scale': '2'}}
    day = {'field': 'day', 'name': 'org.apache.kafka.connect.data.Date'}
    fill(
        world,
        climate=[],
        wrapped=[
            (
                '{"schema":{},"payload":"k"}',
                {'schema': {'fields': [price, day]}, 'payload': {'price': '+y4=', 'day': 365, 'n': 1}},
            )
        ],
    )
    world.produce('climate', [('a', {'t': 19.5})], headers={'edgelog.time': '1608458400000', 'edgelog.clock': 'ok'})
    worker = world.worker(
        sink(database)
        + sink(database, name='kept', table='kept')
        + file_sink(world, 'climate')
        + sink(database, name='opted', table='opted', device_time=True)
        + sink(database, 'wrapped', 'wrapped', envelope='kafka-connect')
    ).start()
    written(world, worker, climate=1, kept=1, opted=1, file=1, wrapped=1)
    for name in ('climate', 'opted'):
        measured = database.pick('2020-12-20 10:00Z', '2020-12-20 10:00')
        assert database.sql(f"SELECT edgelog_clock FROM {name} WHERE edgelog_time = '{measured}' AND at > '2024-01-01'") == [
            ['ok']
        ]
    assert len(database.sql('SELECT * FROM kept')[0]) == 4
    assert in_file(world, 'SELECT edgelog_time, edgelog_clock FROM climate') == [('2020-12-20T10:00:00.000Z', 'ok')]
    assert database.sql('SELECT key, price, day, n FROM wrapped') == [['k', '-12.34', '1971-01-01', '1']]


def new_tables_have_site_device_and_event_time(world: Connectors, database: Database) -> None:
    """A table of an earlier version has such a name for a field, and keeps it for that."""
    world.create('climate')
    database.sql('CREATE TABLE earlier (key text, at timestamptz, misfits jsonb, site text)')
    taken = {'edgelog.taken': '1000'}
    for n, (key, fields, headers) in enumerate(
        [
            ('ams/hall/1', {'site': 'own'}, taken | {'edgelog.clock': 'ok', 'edgelog.time': '2000'}),
            ('lone', {}, taken | {'edgelog.clock': 'ahead', 'edgelog.time': '3000'}),
            (None, {'site': 'ber', 'event_time': '1970-01-01 01:00:04.000+01:00'}, {'edgelog.writer': 'query'}),
        ]
    ):
        world.produce('climate', [(key, {'n': n, **fields})], headers=headers)
    worker = world.worker(
        sink(database)
        + sink(database, name='earlier', table='earlier')
        + file_sink(world, 'climate')
        + sink(database, name='own', table='own', key_column='device', on_create=['ALTER TABLE {table} ADD site text'])
    ).start()
    written(world, worker, climate=3, earlier=3, file=3, own=3)
    seconds = database.pick('extract(epoch FROM event_time)::int', "timestampdiff(SECOND, '1970-01-01', event_time)")
    assert database.sql(f'SELECT site, device, {seconds}, site_field FROM climate ORDER BY n') == [
        ['ams', 'hall/1', '2', 'own'],
        ['', 'lone', '1', ''],
        ['ber', '', '4', ''],
    ]
    assert in_file(world, "SELECT site, device, strftime('%s', event_time), site_field FROM climate ORDER BY n") == [
        ('ams', 'hall/1', '2', 'own'),
        (None, 'lone', '1', None),
        ('ber', None, '4', None),
    ]
    assert database.sql('SELECT site FROM earlier ORDER BY n') == [['own'], [''], ['ber']]
    assert database.sql('SELECT site, device FROM own ORDER BY n') == [['own', 'ams/hall/1'], ['', 'lone'], ['ber', '']]


ALL = [
    new_tables_have_site_device_and_event_time,
    a_row_does_not_depend_on_its_batch,
    no_name_collides_and_no_value_is_cut,
    a_bad_table_discards_no_record,
    a_recreated_topic_is_noticed,
    analysts_get_the_time_of_the_measurement,
]
