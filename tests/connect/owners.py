"""What the owner of a database does to a connector's table, and the zone that the owner's server has."""

import json
import os
import re
import sqlite3
import threading
from contextlib import closing
from functools import partial
from unittest import mock

from confluent_kafka.admin import AdminClient, ConfigResource

from tests.connect.databases import Database, Postgres
from tests.connect.event_times import HOUR, dated
from tests.connect.mysql_servers import MySql
from tests.connect.sink_tables import file_sink, fill, in_file, written
from tests.connect.sinks import sink
from tests.connect.sources import latest, source, until_topic
from tests.connect.world import LONG_SESSION, Connectors

START = 1_700_000_000_000
COLUMNS = 'key, at, site, device, event_time, n'
OWN = 'CREATE TABLE copy ({key}, at {time}, site varchar(20) NOT NULL, device varchar(20) NOT NULL, event_time {event}, n int)'
POSTGRES_STEPS = [
    'ALTER TABLE climate ALTER site TYPE varchar(64), ALTER device TYPE varchar(128), ALTER event_time TYPE timestamptz(3)',
    ';'.join(f"COMMENT ON COLUMN climate.{name} IS 'mine'" for name in ('at', 'site', 'device', 'event_time')),
    'CREATE INDEX ON climate (site, device, event_time)',
    *(
        f"""BEGIN; LOCK climate; {create}; INSERT INTO copy ({COLUMNS}) SELECT {COLUMNS} FROM climate; DROP TABLE climate;
        ALTER TABLE copy RENAME TO climate; COMMIT"""
        for create in (
            'CREATE TABLE copy (LIKE climate INCLUDING DEFAULTS)',
            OWN.format(key='key text', time='timestamptz', event='timestamptz'),
        )
    ),
]
MYSQL_STEPS = [
    'CREATE INDEX as_created ON climate (site, device, event_time)',
    'ALTER TABLE climate MODIFY site varchar(64), MODIFY device varchar(128), MODIFY event_time datetime(3)',
    "ALTER TABLE climate COMMENT 'mine', MODIFY at datetime(6) NOT NULL COMMENT 'mine'",
    *(
        f"""{create}; LOCK TABLES climate WRITE, copy WRITE; INSERT INTO copy ({COLUMNS}) SELECT {COLUMNS} FROM climate;
        DROP TABLE climate; ALTER TABLE copy RENAME TO climate; UNLOCK TABLES"""
        for create in ('CREATE TABLE copy LIKE climate', OWN.format(key='key text', time='datetime(6)', event='timestamptz'))
    ),
]
SQLITE_STEPS = [
    'CREATE INDEX by_owner ON climate (site, device, event_time)',
    'ALTER TABLE climate RENAME site TO place; ALTER TABLE climate RENAME place TO "Site"',
    *(
        f"""{create}; INSERT INTO copy ({COLUMNS}) SELECT {COLUMNS} FROM climate; DROP TABLE climate;
        ALTER TABLE copy RENAME TO climate"""
        for create in (
            'CREATE TABLE copy AS SELECT * FROM climate WHERE 0',
            'CREATE TABLE copy (key, at, site VARCHAR(9), device VARCHAR(9), event_time DATETIME, n INT, misfits)',
            OWN.format(key='key TEXT', time='TEXT', event='TEXT'),
        )
    ),
]


def rows_stay_complete_while_the_owner_alters_the_table(world: Connectors, database: Database) -> None:
    """Records arrive during each step and after it. The worker restarts once the comments are gone."""
    world.create('climate')
    worker = world.worker(sink(database) + file_sink(world, 'climate') + LONG_SESSION).start()
    sent = []

    def send() -> None:
        numbers = range(len(sent), len(sent) + 5)
        world.produce(
            'climate', [{'key': f'ams/d{n}', 'value': json.dumps({'n': n}), 'headers': dated(START + n * 1000)} for n in numbers]
        )
        sent.extend(numbers)

    def caught_up() -> bool:
        return database.value('SELECT count(*) FROM climate') == str(len(sent)) and in_file(
            world, 'SELECT count(*) FROM climate'
        ) == [(len(sent),)]

    def alter(on_server: str, in_sqlite: str) -> None:
        database.sql(on_server)
        with closing(sqlite3.connect(world.folder / 'sink.db', timeout=30)) as file:
            file.executescript(f'BEGIN IMMEDIATE; {in_sqlite}; COMMIT')
        done.append(on_server)

    send()
    written(world, worker, climate=5, file=5)
    steps, done = database.pick(POSTGRES_STEPS, MYSQL_STEPS), []
    for step in zip(steps, SQLITE_STEPS, strict=True):
        owner = threading.Thread(target=alter, args=step)
        send()
        owner.start()
        while owner.is_alive():
            send()
        if len(done) == 4:
            worker.process.stop()
            worker.start()
        send()
        world.wait(caught_up, f'every record has its row after: {step}')
    assert done == steps
    wanted = [('ams', f'd{n}', START // 1000 + n) for n in sent]
    seconds = database.pick('extract(epoch FROM event_time)', 'unix_timestamp(event_time)')
    rows = database.sql(f'SELECT site, device, {seconds} FROM climate ORDER BY n')
    assert [(site, device, float(time)) for site, device, time in rows] == wanted
    assert in_file(world, 'SELECT site, device, unixepoch(event_time) FROM climate ORDER BY n') == wanted
    assert database.sql('SELECT * FROM edgelog_tables') == [['climate', 'site,device,event_time']]
    assert in_file(world, 'SELECT * FROM edgelog_tables') == [('climate', 'site,device,event_time')]


def an_owners_table_gets_site_device_and_time(world: Connectors, database: Database) -> None:
    """Its row stays the newest reading, a record's own field wins, and no row lacks a name that does not fit."""
    database.sql(f"""CREATE TABLE climate (key text PRIMARY KEY, site varchar(3), device varchar(9), misfits jsonb, n int,
        event_time {database.pick('timestamp', 'datetime')});
        CREATE TABLE made (n int, site varchar(9) GENERATED ALWAYS AS ('own') STORED)""")
    world.create('climate')
    records = [('ams/a', {}, START), ('ams/a', {}, START - HOUR), ('ams/b', {'device': 'own'}, START), ('long/c', {}, START)]
    world.produce(
        'climate',
        [{'key': key, 'value': json.dumps({'n': n, **more}), 'headers': dated(ms)} for n, (key, more, ms) in enumerate(records)],
    )
    worker = world.worker(sink(database, rows='latest', batch=1) + sink(database, name='made', table='made')).start()
    written(world, worker, climate=3, made=4)
    world.expect(lambda: worker.metric('dead_letters_total', 'climate'), 1)
    rows = database.sql('SELECT n, site, device, event_time, misfits FROM climate ORDER BY n')
    assert [[*row[:4], json.loads(row[4] or '{}')] for row in rows] == [
        ['0', 'ams', 'a', '2023-11-14 22:13:20', {}],
        ['2', 'ams', 'own', '2023-11-14 22:13:20', {}],
    ], rows
    assert database.sql('SELECT DISTINCT site FROM made') == [['own']] and 'edgelog_tables' not in database.tables()


def a_column_that_cannot_hold_its_value_stops_the_sink(world: Connectors, database: Database) -> None:
    """Until the owner follows the advice. A name in another case is filled, and still keeps a late reading out."""
    columns = 'key text PRIMARY KEY, misfits text, n int, "Site" text'
    database.sql(f"""CREATE TABLE timed ({columns}, device text, "Event_Time" integer);
        CREATE TABLE named ({columns}, device integer, event_time bigint)""")
    in_file(world, f'CREATE TABLE named ({columns}, device integer, event_time integer)')
    world.create('climate')

    def send(n: int, key: str, ms: int) -> None:
        world.produce('climate', [{'key': key, 'value': json.dumps({'n': n}), 'headers': dated(ms)}])

    send(0, 'ams/a', START)
    worker = world.worker(
        ''.join(sink(database, name=table, table=table, rows='latest') for table in ('timed', 'named'))
        + file_sink(world, 'climate', 'table = "named"\nrows = "latest"')
    ).start()
    for name, column, remedy in (('timed', 'Event_Time', 'a timestamp'), ('named', 'device', 'text'), ('file', 'device', 'text')):
        advice = re.compile(f'"{column}" is int.* make it {remedy}', re.IGNORECASE)
        world.wait(lambda name=name, advice=advice: bool(advice.search(worker.reason(name))), f'{name} names the remedy')
        assert (worker.state(name), worker.metric('records_total', name)) == ('waiting', 0)
    database.sql(
        database.pick(
            'ALTER TABLE timed ALTER "Event_Time" TYPE bigint; ALTER TABLE named ALTER device TYPE text',
            'ALTER TABLE timed MODIFY "Event_Time" bigint; ALTER TABLE named MODIFY device text',
        )
    )
    in_file(world, 'ALTER TABLE named RENAME device TO device_number')
    written(world, worker, timed=1, named=1, file=1)
    send(1, 'ams/a', START - HOUR)
    written(world, worker, timed=2, named=2, file=2)
    for table, time in (('timed', '"Event_Time"'), ('named', 'event_time')):
        assert database.sql(f'SELECT n, "Site", device, {time}, misfits FROM {table}') == [['0', 'ams', 'a', str(START), '']]
    assert in_file(world, 'SELECT n, Site, device_number, event_time, misfits FROM named') == [(0, 'ams', None, START, None)]
    assert [worker.metric('dead_letters_total', name) for name in ('timed', 'named', 'file')] == [0, 0, 0]


def a_column_that_would_hide_a_late_reading_stops_the_sink(world: Connectors, database: Database) -> None:
    """Neither a day nor a text that is too short tells which of two readings is newer."""
    tables = {'dated': 'date', 'short': 'varchar(10)'}
    for table, kind in tables.items():
        database.sql(f'CREATE TABLE {table} (key text PRIMARY KEY, misfits text, n int, event_time {kind})')
    world.create('climate')
    world.produce(
        'climate', [{'key': 'ams/a', 'value': json.dumps({'n': n}), 'headers': dated(START - n * HOUR)} for n in (0, 1)]
    )
    worker = world.worker(''.join(sink(database, name=table, table=table, rows='latest') for table in tables)).start()
    for table in tables:
        world.wait(lambda table=table: 'make it a timestamp' in worker.reason(table), f'{table} names the remedy')
        assert worker.metric('records_total', table) == 0
        database.sql(f'ALTER TABLE {table} DROP COLUMN event_time, ADD COLUMN event_time bigint')
    written(world, worker, dated=2, short=2)
    for table in tables:
        assert database.sql(f'SELECT n, event_time FROM {table}') == [['0', str(START)]]


def move_to_tokyo(database: Database) -> None:
    database.sql(database.pick("ALTER DATABASE postgres SET TimeZone = 'Asia/Tokyo'", "SET GLOBAL time_zone = '+09:00'"))


def a_sink_keeps_the_servers_zone_and_its_own_times_in_utc(world: Connectors, database: Database) -> None:
    move_to_tokyo(database)
    local = database.pick('timestamp', 'datetime')
    database.sql(f"""CREATE TABLE climate (at {local}, plain timestamptz, zoned {local}, ms {local}, small {local}, misfits jsonb,
        stored_at {local} DEFAULT CURRENT_TIMESTAMP,
        moment {database.pick('timestamptz', 'timestamp')} DEFAULT CURRENT_TIMESTAMP);
        CREATE TABLE strict (zoned {local})""")
    fields = {'plain': '2023-11-14 22:13:20', 'zoned': '2024-07-01T12:00:00Z', 'ms': START, 'small': START // 1000}
    world.create('climate')
    world.produce('climate', [{'key': 'a', 'value': json.dumps(fields), 'timestamp': START}])
    fill(world, strict=[('a', {'zoned': fields['zoned']})])
    worker = world.worker(sink(database, time_zone='Europe/Berlin') + sink(database, 'strict', 'strict')).start()
    written(world, worker, climate=1)
    seconds, ahead = database.pick(
        ('extract(epoch FROM plain)', "extract(epoch FROM stored_at - (moment AT TIME ZONE 'UTC'))"),
        ('unix_timestamp(plain)', 'timestampdiff(SECOND, moment, stored_at)'),
    )
    [row] = database.sql(f'SELECT at, zoned, ms, misfits, {seconds}, {ahead} FROM climate')
    assert row[:3] == ['2023-11-14 22:13:20', '2024-07-01 14:00:00', '2023-11-14 23:13:20'], row
    assert (json.loads(row[3]), float(row[4]), float(row[5])) == ({'small': START // 1000}, START // 1000, 9 * 3600), row
    world.wait(lambda: any('time_zone' in why for _, why in world.dead_letters('strict')), 'the remedy')
    code, said = world.worker(sink(database, time_zone='Berlin')).check()
    assert code == 2 and 'Europe/Berlin' in said, said


def defaults_keep_the_servers_zone_beside_times_that_lack_one(world: Connectors, postgres: Postgres) -> None:
    """Each table takes another statement: rows alike, rows that differ, upserts, and a time as the only zoned column."""
    move_to_tokyo(postgres)
    stored = "stored timestamp DEFAULT now(), zone text DEFAULT current_setting('TimeZone')"
    zoned = 'opens timetz, moments timestamptz[], stay tstzrange'
    postgres.sql(f"""CREATE TABLE alike (key timestamptz, {zoned}, n int, {stored});
        CREATE TABLE uneven (key timestamptz, {zoned}, n int DEFAULT 0, {stored});
        CREATE TABLE newest (key timestamptz PRIMARY KEY, {zoned}, n int, id serial, {stored});
        CREATE TABLE keyed (key timestamptz, misfits jsonb, {stored})""")
    fields = {'opens': '08:00', 'moments': ['2024-01-01 12:00'], 'stay': '[2024-01-01 12:00,)'}
    fill(world, climate=[('2024-01-01 12:00', fields), ('2024-01-02 12:00', fields | {'n': 1})])
    options = {'alike': {}, 'uneven': {}, 'newest': {'rows': 'latest'}, 'keyed': {'add_columns': False}}
    worker = world.worker(''.join(sink(postgres, name=name, table=name, **more) for name, more in options.items())).start()
    written(world, worker, **dict.fromkeys(options, 2))
    noon = "timestamptz '2024-01-01 12:00Z'"
    for table in options:
        same = 'true' if table == 'keyed' else f"opens = '08:00+00' AND moments[1] = {noon} AND lower(stay) = {noon}"
        rows = postgres.sql(f"SELECT key - {noon}, {same}, zone, stored > now()::timestamp - interval '1h' FROM {table}")
        assert sorted(rows) == [['00:00:00', 't', 'Asia/Tokyo', 't'], ['1 day', 't', 'Asia/Tokyo', 't']], (table, rows)
    world.produce('climate', [('2024-01-01 12:00', None), ('2024-01-02 12:00', {'n': 2})])
    world.expect(partial(postgres.sql, 'SELECT id, n FROM newest'), [['2', '2']])


def a_paused_server_leaves_the_originals_database_alone(world: Connectors, postgres: Postgres) -> None:
    """A rehearsal's worker has the settings of the original, whose own worker happens to be stopped."""
    postgres.sql('CREATE TABLE rooms (id int PRIMARY KEY); INSERT INTO rooms VALUES (1)')
    worker = world.worker(source(postgres.url, 'rooms', table='rooms', mode='changes')).start()
    written(world, worker, rooms=1)
    worker.process.stop()
    (world.folder / 'paused').touch()
    for flag in ('--check-config', '--remove-source=rooms'):
        code, said = worker.check(flag)
        assert code == 1 and '--take-over' in said, said
    assert postgres.sql('SELECT slot_name FROM pg_replication_slots') == [['edgelog_rooms']]


def a_source_sees_what_the_owner_sees(world: Connectors, database: Database) -> None:
    """A view in the server's zone, with its times in UTC; and a user with rights on single columns."""
    move_to_tokyo(database)
    local, now = database.pick(('timestamp', "now() AT TIME ZONE 'Asia/Tokyo'"), ('datetime', "now() + INTERVAL '9' HOUR"))
    database.sql(f"""CREATE TABLE badges (card varchar(9) PRIMARY KEY, valid_until {local}, issued timestamptz, pin int);
        INSERT INTO badges VALUES ('expired', {now} - INTERVAL '1' HOUR, NULL, 1),
        ('valid', {now} + INTERVAL '1' HOUR, '2024-01-01 12:00:00.25{database.pick('Z', '')}', 2);
        CREATE VIEW current_badges AS SELECT card, issued FROM badges WHERE valid_until > LOCALTIMESTAMP;
        CREATE USER reader; GRANT SELECT (card, issued) ON badges TO reader""")
    as_reader = database.url.replace('user=edgelog', 'user=reader').replace('edgelog@', 'reader@')
    worker = world.worker(
        source(database.url, 'seen', table='current_badges', key='{card}')
        + source(as_reader, 'some', table='badges', key='{card}')
    )
    code, said = worker.check()
    assert code == 0, said
    worker.start()
    world.wait(lambda: until_topic(world, 'seen') and until_topic(world, 'some'), 'the topics are there')
    valid = {'valid': {'card': 'valid', 'issued': f'2024-01-01T12:00:00.25{database.pick("", "0000")}+00:00'}}
    world.expect(partial(latest, world, 'seen'), valid)
    world.expect(partial(latest, world, 'some'), valid | {'expired': {'card': 'expired', 'issued': None}})


def the_hour_that_occurs_twice_stays_exact(world: Connectors, database: MySql) -> None:
    """Both times are 02:30 in the server's zone."""
    database.kill()
    database.settings['default-time-zone'] = 'SYSTEM'
    with mock.patch.dict(os.environ, TZ='Europe/Berlin'):
        database.start()
    assert database.as_typed('SELECT from_unixtime(1729992600)') == [['2024-10-27 02:30:00']]
    database.sql("""CREATE TABLE climate (key text PRIMARY KEY, seen timestamp NULL,
        winter timestamp NOT NULL DEFAULT '2024-01-01', summer timestamp NOT NULL DEFAULT '2024-07-01')""")
    times = {'a': '2024-10-27T00:30:00+00:00', 'b': '2024-10-27T01:30:00+00:00'}
    fill(world, climate=[(key, {'seen': time}) for key, time in times.items()])
    worker = world.worker(sink(database) + source(database.url, table='climate')).start()
    written(world, worker, climate=2, rooms=2)
    assert database.sql('SELECT seen FROM climate ORDER BY key') == [['2024-10-27 00:30:00'], ['2024-10-27 01:30:00']]
    assert {key: row['seen'] for key, row in latest(world, 'rooms').items()} == times


def a_table_of_0_9_is_listed_while_it_has_its_comments(world: Connectors, database: Database) -> None:
    fill(world, climate=[('ams/a', {'n': 1})])
    worker = world.worker(sink(database) + file_sink(world, 'climate')).start()
    written(world, worker, climate=1, file=1)
    worker.process.stop()
    database.sql('DROP TABLE edgelog_tables')
    in_file(world, 'DROP TABLE edgelog_tables')
    world.produce('climate', [('ams/a', {'n': 2})])
    written(world, worker.start(), climate=1, file=1)
    assert database.sql('SELECT * FROM edgelog_tables') == [['climate', 'site,device,event_time']]
    assert in_file(world, 'SELECT * FROM edgelog_tables') == [('climate', 'site,device,event_time')]


def zero_dates_versions_and_shapes_stop_nothing(world: Connectors, database: MySql) -> None:
    versioned = 'WITH SYSTEM VERSIONING' if database.scheme == 'mariadb' else ''
    database.as_typed(f"""CREATE TABLE zero (n int, checked datetime DEFAULT '0000-00-00 00:00:00') ENGINE = InnoDB;
        INSERT INTO zero (n) VALUES (0);
        CREATE TABLE kept (`key` varchar(9) PRIMARY KEY, n int) ENGINE = InnoDB {versioned};
        CREATE TABLE places (id int PRIMARY KEY, spot geometry NOT NULL) ENGINE = InnoDB; CREATE TABLE copied LIKE places;
        INSERT INTO places VALUES (1, point(4, 52))""")
    fill(world, climate=[('a', {'n': 1}), ('a', {'n': 2, 'new': 3})])
    world.create('places', **{'cleanup.policy': 'compact'})
    worker = world.worker(
        sink(database, name='zero', table='zero')
        + sink(database, name='kept', table='kept', rows='latest', batch=1)
        + source(database.url, 'places', table='places')
        + sink(database, 'places', 'copied', table='copied')
    ).start()
    written(world, worker, zero=2, kept=2, copied=1)
    assert database.sql('SELECT checked, new FROM zero WHERE n = 2') == [['0000-00-00 00:00:00', '3']]
    assert database.sql('SELECT n, new FROM kept') == [['2', '3']]
    assert database.value('SELECT ST_AsText(spot) FROM copied') == 'POINT(4 52)'


def one_record_or_row_cannot_take_everything(world: Connectors, database: Database) -> None:
    """A record with too many new fields leaves the columns to others, and a row above 16 MiB is set aside."""
    wide = {f'f{n}': n for n in range(251)}
    fill(world, climate=[('a', wide), ('a', {'t': 1})])
    half, text = 8 * 2**20 + 1, database.pick('text', 'longtext')
    if isinstance(database, MySql):
        database.sql('SET GLOBAL max_allowed_packet = 67108864')
    database.sql(f"""CREATE TABLE rooms (id int PRIMARY KEY, a {text}, b {text});
        INSERT INTO rooms VALUES (1, repeat('x', {half}), repeat('x', {half})), (2, 'x', 'x')""")
    with closing(sqlite3.connect(world.folder / 'rooms.db')) as file:
        file.executescript(f'CREATE TABLE rooms (id PRIMARY KEY, a); INSERT INTO rooms VALUES (1, zeroblob({2 * half})), (2, 0)')
    sources = {'server': database.url, 'sqlite': f'sqlite:{world.folder}/rooms.db'}
    worker = world.worker(
        sink(database) + ''.join(source(url, name, table='rooms').replace('200ms', '1h') for name, url in sources.items())
    ).start()
    written(world, worker, climate=2, server=1, sqlite=1)
    assert json.loads(database.value('SELECT misfits FROM climate WHERE t IS NULL')) == wide
    world.wait(lambda: 'at most 250 columns' in worker.reason('climate'), 'the status says why')
    for name in sources:
        assert [(key, '16 MiB' in why) for key, why in world.dead_letters(name)] == [('1', True)]
        assert list(latest(world, name)) == ['2']


def a_check_refuses_a_table_that_is_too_long(world: Connectors, postgres: Postgres) -> None:
    postgres.sql('CREATE VIEW many AS SELECT generate_series(0, 1000000) AS id')
    code, said = world.worker(source(postgres.url, table='many', key='{id}')).check()
    assert code == 2 and 'more than 1000000 rows' in said, said


def a_sources_topic_forgets_deleted_rows(world: Connectors, postgres: Postgres) -> None:
    """A topic that exists keeps its other settings, and a lag that somebody has chosen."""
    postgres.sql('CREATE TABLE rooms (id int PRIMARY KEY); INSERT INTO rooms VALUES (1)')
    lag, compact = 'max.compaction.lag.ms', {'cleanup.policy': 'compact', 'max.message.bytes': '2000000'}
    world.create('earlier', **compact)
    world.create('chosen', **compact, **{lag: '1000'})
    names = ('new', 'earlier', 'chosen')
    worker = world.worker(''.join(source(postgres.url, name, table='rooms') for name in names)).start()
    written(world, worker, **dict.fromkeys(names, 1))
    admin = AdminClient({'bootstrap.servers': world.brokers})

    def settings(topic: str) -> dict[str, str]:
        [found] = admin.describe_configs([ConfigResource('topic', topic)]).values()
        return {name: entry.value for name, entry in found.result(30).items()}

    assert [settings(name)[lag] for name in names] == ['259200000', '259200000', '1000']
    assert compact.items() <= settings('earlier').items()


ALL = [
    rows_stay_complete_while_the_owner_alters_the_table,
    an_owners_table_gets_site_device_and_time,
    a_column_that_cannot_hold_its_value_stops_the_sink,
    a_column_that_would_hide_a_late_reading_stops_the_sink,
    a_sink_keeps_the_servers_zone_and_its_own_times_in_utc,
    defaults_keep_the_servers_zone_beside_times_that_lack_one,
    a_paused_server_leaves_the_originals_database_alone,
    a_source_sees_what_the_owner_sees,
    the_hour_that_occurs_twice_stays_exact,
    a_table_of_0_9_is_listed_while_it_has_its_comments,
    zero_dates_versions_and_shapes_stop_nothing,
    one_record_or_row_cannot_take_everything,
    a_sources_topic_forgets_deleted_rows,
]
LONG = [a_check_refuses_a_table_that_is_too_long]
