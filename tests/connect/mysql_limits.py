"""The limits of MySQL and MariaDB lose no record in silence, and hold up no partition for good."""

import json

from tests.connect.mysql_servers import MySql
from tests.connect.refusals import dead
from tests.connect.sink_tables import fill, written
from tests.connect.sinks import count, sink
from tests.connect.world import LONG_SESSION, Connectors, free_port


def a_new_table_meets_the_servers_limits(world: Connectors, database: MySql) -> None:
    """The server demands a primary key, and a row has no room for so many columns of text."""
    database.sql(f'SET GLOBAL {"innodb_force_primary_key" if database.scheme == "mariadb" else "sql_require_primary_key"} = ON')
    fields = {f'f{n}': 'x' * 40 for n in range(240)}
    fill(world, climate=[('a', fields)])
    written(world, world.worker(sink(database)).start(), climate=1)
    names = [name for name, *_ in database.sql('SHOW COLUMNS FROM climate')]
    row = dict(zip(names, database.sql('SELECT * FROM climate')[0], strict=True))
    assert {name: row[name] for name in fields if name in row} | json.loads(row['misfits']) == fields
    assert row['edgelog_id']


def a_new_table_has_a_primary_key_in_a_cluster(world: Connectors, database: MySql) -> None:
    """Group Replication creates a table without one, and refuses its rows. The tests' MariaDB has no Galera."""
    if database.scheme == 'mariadb':
        return
    database.kill()
    database.settings |= {'gtid-mode': 'ON', 'enforce-gtid-consistency': 'ON', 'report-host': '127.0.0.1'}
    database.sizes = ()  # The plugin needs the performance schema.
    database.settings['plugin-dir'] = str(database.program().parents[1] / 'lib/plugin')
    database.start().as_typed(f"""INSTALL PLUGIN group_replication SONAME 'group_replication.so';
        SET GLOBAL group_replication_group_name = uuid(), GLOBAL group_replication_bootstrap_group = ON,
        GLOBAL group_replication_local_address = '127.0.0.1:{free_port()}'; START GROUP_REPLICATION""")
    world.expect(lambda: database.value('SELECT @@read_only'), '0')
    database.sql('CREATE TABLE keyless (n int)')
    fill(world, climate=[('a', {'n': 1})])
    worker = world.worker(sink(database) + sink(database, name='keyless', table='keyless')).start()
    written(world, worker, climate=1)
    world.wait(lambda: 'needs a primary key' in worker.reason('keyless'), 'the remedy')


def a_batch_above_a_limit_of_time_or_size_is_halved(world: Connectors, database: MySql) -> None:
    """The sink moves its offset before it writes, so a trigger can tell how large the batch is."""
    faults = {'slow': "SIGNAL SQLSTATE '70100' SET MYSQL_ERRNO = 1317", 'large': "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1197"}
    if database.scheme == 'mariadb':
        database.sql('ALTER USER edgelog WITH MAX_STATEMENT_TIME 3')
        faults['slow'] = 'DO SLEEP(3000)'
    for name, fault in faults.items():
        database.sql(f"""CREATE TABLE {name} (n int); CREATE TRIGGER {name} BEFORE INSERT ON {name} FOR EACH ROW
            IF (SELECT max(next) FROM edgelog_offsets WHERE connector = '{name}') - NEW.n > 2 THEN {fault}; END IF""")
    fill(world, climate=[('a', {'n': n}) for n in range(4)])
    worker = world.worker(''.join(sink(database, name=name, table=name, linger='2s') for name in faults) + LONG_SESSION).start()
    written(world, worker, slow=4, large=4)
    for name in faults:
        assert database.sql(f'SELECT n FROM {name} ORDER BY n') == [[str(n)] for n in range(4)]
    assert worker.process.log.read_text().count('halving the batch') >= len(faults)
    dead(world, slow=0, large=0)


def a_long_key_costs_only_its_record(world: Connectors, database: MySql) -> None:
    """The server would cut the spaces off the longer key without an error."""
    longest = '🙂' * 512
    fill(world, climate=[(longest + ' ', {'n': 0}), (longest, {'n': 1})])
    worker = world.worker(''.join(sink(database, name=rows, table=f'{rows}_rows', rows=rows) for rows in ('all', 'latest')))
    written(world, worker.start(), all=1, latest=1)
    dead(world, all=1, latest=1)
    assert database.sql('SELECT key, n FROM all_rows UNION ALL SELECT key, n FROM latest_rows') == [[longest, '1']] * 2


def a_trigger_that_mixes_collations_discards_no_record(world: Connectors, database: MySql) -> None:
    database.sql("""CREATE TABLE rooms (name varchar(9) COLLATE utf8mb4_unicode_ci); INSERT INTO rooms VALUES ('a');
        CREATE TABLE climate (key text COLLATE utf8mb4_general_ci, n int); CREATE TRIGGER known BEFORE INSERT ON climate
        FOR EACH ROW SET NEW.n = (SELECT count(*) FROM rooms WHERE name = NEW.key)""")
    fill(world, climate=[('a', {})] * 3)
    worker = world.worker(sink(database)).start()
    world.wait(lambda: 'mix of collations' in worker.reason('climate'), 'the table is at fault')
    database.sql('ALTER TABLE rooms CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci')
    world.expect(lambda: count(database, 'climate'), 3)
    dead(world, climate=0)


ALL = [
    a_new_table_meets_the_servers_limits,
    a_new_table_has_a_primary_key_in_a_cluster,
    a_long_key_costs_only_its_record,
    a_trigger_that_mixes_collations_discards_no_record,
    a_batch_above_a_limit_of_time_or_size_is_halved,
]
