"""Connectors beside the owner's rules, rights, sequences, transactions and publications, and beside each other."""

import json
import shutil
import signal
import ssl
from contextlib import closing

from tests.compat.raw import Connection
from tests.compat.secured import Authority
from tests.connect.databases import Postgres
from tests.connect.sink_tables import OURS, file_sink, fill, in_file, written
from tests.connect.sinks import count, sink
from tests.connect.source_tables import LARGE, copied, follow, same
from tests.connect.sources import latest, source
from tests.connect.world import Connectors, free_port


def a_sink_respects_views_rules_and_rights(world: Connectors, postgres: Postgres) -> None:
    postgres.sql(f"""CREATE TABLE base (key text, {OURS}, n int, unit text DEFAULT 'C'); CREATE VIEW seen AS TABLE base;
        CREATE TABLE ruled (LIKE base); CREATE TABLE routed (LIKE base); CREATE TABLE guarded (LIKE base);
        CREATE RULE route AS ON INSERT TO ruled DO INSTEAD INSERT INTO routed (n) VALUES (NEW.n);
        CREATE TABLE keyed (LIKE base, PRIMARY KEY (key)); CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app;
        ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON guarded USING (n IS DISTINCT FROM 2);
        ALTER TABLE keyed ENABLE ROW LEVEL SECURITY; CREATE POLICY everything ON keyed USING (true);
        CREATE POLICY keep ON keyed AS RESTRICTIVE FOR DELETE USING (false); GRANT ALL ON ALL TABLES IN SCHEMA public TO app""")
    fill(world, climate=[('a', {'n': 1, 'unit': 'F'}), ('b', {'n': 2, 'new': 1}), ('c', {'n': 3})])
    config = ''.join(sink(postgres, name=name, table=name) for name in ('seen', 'ruled', 'guarded'))
    config += sink(postgres, 'climate,later', 'keyed', table='keyed', rows='latest')
    worker = world.worker(config.replace('user=edgelog', 'user=app')).start()
    written(world, worker, seen=3, ruled=3, guarded=2, keyed=3)
    assert postgres.sql('SELECT unit, misfits FROM base') == [['F', ''], ['C', '{"new": 1}'], ['C', '']]
    assert (count(postgres, 'ruled'), count(postgres, 'routed')) == (0, 3)
    world.expect(lambda: (worker.state('keyed'), worker.reason('keyed')), ('running', 'topic later does not exist'))
    world.produce('climate', [('a', None)])
    world.expect(lambda: [key for key, reason in world.dead_letters('keyed') if 'row-level security' in reason], ['a'])


def a_sink_uses_up_no_sequence_and_yields_in_a_deadlock(world: Connectors, postgres: Postgres) -> None:
    import psycopg2

    postgres.sql("""CREATE TABLE climate (id serial UNIQUE, c0 int GENERATED ALWAYS AS IDENTITY, key text PRIMARY KEY, n int)""")
    fill(world, climate=[(key, {'n': n}) for n in range(5) for key in 'ab'])
    worker = world.worker(sink(postgres, rows='latest', batch=2, linger='1s')).start()
    written(world, worker, climate=10)
    with closing(psycopg2.connect(postgres.url)) as owner:
        owner.cursor().execute("UPDATE climate SET n = -1 WHERE key = 'b'")
        world.produce('climate', [('a', {'n': 5}), ('b', {'n': 5})])
        world.wait(lambda: bool(postgres.sql('SELECT 1 FROM pg_locks WHERE NOT granted')), 'the sink waits for the owner')
        # After its own check for a deadlock, a sink that kept waiting would make the owner the victim.
        owner.cursor().execute("SELECT pg_sleep(1.5); SET deadlock_timeout = '10s'; UPDATE climate SET n = -1 WHERE key = 'a'")
        owner.commit()
    written(world, worker, climate=12)
    postgres.sql("INSERT INTO climate (key) VALUES ('c')")
    assert postgres.sql('TABLE climate ORDER BY key') == [['1', '1', 'a', '5'], ['2', '2', 'b', '5'], ['3', '3', 'c', '']]


def a_source_shares_its_name_with_a_sink_but_no_publication(world: Connectors, postgres: Postgres) -> None:
    postgres.sql("""CREATE TABLE rooms (id int PRIMARY KEY); INSERT INTO rooms VALUES (1); CREATE TABLE theirs (LIKE rooms);
        CREATE PUBLICATION edgelog_taken FOR TABLE theirs;
        SELECT pg_create_logical_replication_slot('edgelog_rooms', 'pgoutput')""")
    config = source(postgres.url, table='rooms') + sink(postgres, 'rooms', 'rooms', table='copy')
    code, said = world.worker(config).check()
    assert code == 0, said
    code, said = world.worker(config.replace('"copy"', '"theirs"\nrows = "latest"')).check()
    assert code == 2 and 'no unique index' in said, said
    world.create('rooms', **{'cleanup.policy': 'compact'})
    worker = world.worker(config + source(postgres.url, 'taken', table='rooms', mode='changes')).start()
    world.expect(lambda: count(postgres, 'copy'), 1)
    assert '--remove-source rooms' in worker.process.log.read_text(), 'the slot of an earlier mode = "changes" is reported'
    world.wait(lambda: 'another name' in worker.reason('taken'), 'the publication is left alone')
    worker.process.stop()
    assert worker.check('--remove-source=taken')[0] == 1
    assert postgres.sql('SELECT tablename FROM pg_publication_tables') == [['theirs']]


def guarded_listener(world: Connectors, *groups: str) -> str:
    """The address of a listener whose clients may use all topics, but only these groups."""
    guarded, managing = f'127.0.0.1:{free_port()}', free_port()
    authority = Authority(world.folder / 'ca')
    certificate, key = authority.issue('broker')
    (world.folder / 'password').write_text('only for this test\n')
    world.broker.stop()
    world.broker.command += [
        '--listeners',
        f'guarded=plaintext://{guarded},managing=sasl_ssl://127.0.0.1:{managing}',
        '--superuser-password-file',
        str(world.folder / 'password'),
        '--tls-certificate-file',
        str(certificate),
        '--tls-key-file',
        str(key),
    ]
    world.start_broker()
    topic, group, literal, everything, allow = 2, 3, 3, 2, 3  # Kafka's numbers
    with Connection(managing) as broker:
        broker.socket = ssl.create_default_context(cafile=authority.file).wrap_socket(broker.socket, server_hostname='localhost')
        broker.call('SaslHandshake', 1, mechanism='PLAIN')
        broker.call('SaslAuthenticate', 2, bytes='\0admin\0only for this test')
        answer = broker.call(
            'CreateAcls',
            3,
            acls=[
                {
                    'type': kind,
                    'name': name,
                    'pattern': literal,
                    'principal': 'User:ANONYMOUS',
                    'host': '*',
                    'operation': everything,
                    'permission': allow,
                }
                for kind, name in [(topic, '*'), *((group, one) for one in groups)]
            ],
        )
    assert not any(result['error'] for result in answer['results']), answer
    return guarded


def a_source_names_the_group_that_it_may_not_join(world: Connectors, _: Postgres) -> None:
    guarded = guarded_listener(world, 'connect-allowed.source', 'connect-denied')
    in_file(world, 'CREATE TABLE rooms AS SELECT 1 AS id')
    database = 'sqlite:sink.db'  # found beside the worker's file
    worker = world.worker(''.join(source(database, name, table='rooms', key='{id}') for name in ('allowed', 'denied')))
    worker.process.command += ['--brokers', guarded]
    worker.start()
    world.expect(lambda: latest(world, 'allowed'), {'1': {'id': 1}})
    world.wait(lambda: 'connect-denied.source' in worker.reason('denied'), 'the second names the group that it needs')
    assert worker.state('denied') == 'waiting' and not latest(world, 'denied')
    with Connection(world.port) as broker:
        assert [one['group'] for one in broker.call('ListGroups', 1)['groups']] == ['connect-allowed.source']


def a_check_commits_nothing_and_sees_a_wrong_topic(world: Connectors, postgres: Postgres) -> None:
    postgres.sql('CREATE TABLE rooms (id int PRIMARY KEY)')
    in_file(world, 'CREATE TABLE rooms (id)')
    fill(world, climate=[('a', {'n': 1})])
    code, said = world.worker(sink(postgres, on_create=["CREATE INDEX ON climate (at) WHERE key <> 'a'"])).check()
    assert code == 0, said
    config = sink(postgres, on_create=['COMMIT']) + file_sink(world, 'climate', 'on_create = ["COMMIT"]')
    code, said = world.worker(config).check()
    assert code == 2 and postgres.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'") == [['rooms']], said
    assert in_file(world, 'SELECT name FROM sqlite_schema') == [('rooms',)]
    code, said = world.worker(source(postgres.url, table='rooms', topic='climate')).check()
    assert code == 2 and 'cleanup.policy' in said, said


def a_log_from_a_backup_is_compared(world: Connectors, postgres: Postgres) -> None:
    postgres.sql("CREATE TABLE rooms (id int PRIMARY KEY, n int, doc text); INSERT INTO rooms VALUES (1, 0, 'old'), (2, 0, '')")
    worker = follow(world, postgres, rooms='').start()
    copied(world, postgres, 1)
    world.broker.signal(signal.SIGSTOP)
    shutil.copytree(world.log.data, world.folder / 'backup')
    world.broker.signal(signal.SIGCONT)
    postgres.sql(f'DELETE FROM rooms WHERE id = 2; UPDATE rooms SET doc = {LARGE}')
    same(world, postgres, 'rooms')
    worker.process.stop()
    world.broker.stop()
    shutil.rmtree(world.log.data)
    (world.folder / 'backup').rename(world.log.data)
    world.start_broker()
    postgres.sql('UPDATE rooms SET n = 1')
    worker.start()
    same(world, postgres, 'rooms')
    assert {'id': 1, 'n': 1, 'doc': 'old'} not in [json.loads(value) for _, value, _ in world.read('rooms') if value]
    assert worker.metric('missing_records_total', 'rooms') == 1


def a_waiting_source_lets_postgres_shut_down(world: Connectors, postgres: Postgres) -> None:
    from confluent_kafka import Producer

    postgres.sql('CREATE TABLE rooms (id int PRIMARY KEY)')
    worker = follow(world, postgres, rooms='').start()
    copied(world, postgres, 1)
    foreign = Producer({'bootstrap.servers': world.brokers, 'transactional.id': 'foreign', 'transaction.timeout.ms': 300_000})
    foreign.init_transactions(60)
    foreign.begin_transaction()
    foreign.produce('rooms', '{"id": 99}', '99')
    foreign.flush(60)
    postgres.sql('TRUNCATE rooms')
    world.wait(lambda: 'transaction' in worker.reason('rooms'), 'the source waits')
    postgres.sql('INSERT INTO rooms VALUES (1)')
    postgres.process.signal(signal.SIGINT)
    world.wait(lambda: not postgres.process.running(), 'PostgreSQL has shut down')
    foreign.abort_transaction(60)
    postgres.start()
    same(world, postgres, 'rooms')


ALL = [
    a_sink_respects_views_rules_and_rights,
    a_sink_uses_up_no_sequence_and_yields_in_a_deadlock,
    a_source_shares_its_name_with_a_sink_but_no_publication,
    a_log_from_a_backup_is_compared,
    a_waiting_source_lets_postgres_shut_down,
    a_check_commits_nothing_and_sees_a_wrong_topic,
    a_source_names_the_group_that_it_may_not_join,
]
