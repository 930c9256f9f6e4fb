"""Logins, rights and TLS at MySQL and MariaDB, and what --check-config can try there."""

import os
from pathlib import Path
from unittest import mock

from procs import get

from tests.connect.mysql_servers import MySql, run_quietly
from tests.connect.sink_tables import fill, written
from tests.connect.sinks import sink
from tests.connect.sources import until_topic
from tests.connect.world import Connectors

SECRET = "geheim/'@ä"


def sink_at(url: str, name: str = 'climate', more: str = '') -> str:
    return f'[sink.{name}]\ntopics = ["climate"]\ndatabase = "{url}"\n{more}\n'


def a_password_comes_from_its_file_and_is_shown_nowhere(world: Connectors, database: MySql) -> None:
    """MySQL's default is caching_sha2_password, whose first login needs the server's key. This user may not alter tables."""
    fill(world, climate=[('a', {'n': 1})])
    owner = world.worker(sink(database, name='owner')).start()
    written(world, owner, owner=1)
    owner.process.stop()
    database.as_typed("""SET NAMES utf8mb4; CREATE USER writer IDENTIFIED BY 'geheim/''@ä';
        GRANT SELECT, INSERT, UPDATE, DELETE ON building.* TO writer""")
    world.produce('climate', [('a', {'n': 2, 'new': 1})])
    url, file = database.url.replace('edgelog@127.0.0.1', 'writer@localhost'), world.folder / 'password'
    file.write_text('geheim, but wrong\n')
    worker = world.worker(sink_at(url, more=f'password_file = "{file}"')).start()
    world.wait(lambda: 'Access denied' in worker.reason('climate'), 'the status says why')
    shown = get(worker.admin + '/status')[1] + get(worker.admin + '/')[1]
    file.write_text(SECRET + '\n')
    written(world, worker, climate=2)
    assert database.sql('SELECT misfits FROM climate WHERE n = 2') == [['{"new":1}']]
    world.wait(lambda: until_topic(world, 'edgelog.workers') and b'building' in announced(world), 'the worker announces itself')
    assert 'geheim' not in shown + worker.process.log.read_text() + announced(world).decode()
    for wrong in (
        url.replace('writer', 'writer:geheim'),
        url + '?password=geheim',
        url + '?pwd=geheim',
        f'jdbc:{url}?password=geheim',
    ):
        code, said = world.worker(sink_at(wrong)).check()
        assert code == 2 and 'expected' in said and 'geheim' not in said, said


def announced(world: Connectors) -> bytes:
    return b''.join(value or b'' for _, value, _ in world.read('edgelog.workers'))


def certificate(folder: Path, name: str, *more: object) -> Path:
    key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', folder / f'{name}.key']
    run_quietly('openssl', 'req', '-x509', *key, '-subj', f'/CN={name}', '-days', 2, '-out', folder / f'{name}.pem', *more)
    return folder / f'{name}.pem'


def tls_checks_the_server_unless_the_url_opts_out(world: Connectors, database: MySql) -> None:
    """tests/unit/connect has the rule that any host but this one gets VERIFY_IDENTITY by default."""
    fill(world, climate=[('a', {'n': 1})])
    folder, url = database.directory, database.url.replace('127.0.0.1', 'localhost')
    authority, stranger = certificate(folder, 'authority'), certificate(folder, 'stranger')

    def restart(**settings: object) -> None:
        database.kill()
        database.settings |= {name.replace('_', '-'): str(value) for name, value in settings.items()}
        database.start()

    def serve(name: str) -> None:
        signed = ['-CA', authority, '-CAkey', authority.with_suffix('.key'), '-addext', f'subjectAltName=DNS:{name}']
        file = certificate(folder, name, *signed, '-addext', 'basicConstraints=CA:FALSE')
        restart(ssl_cert=file, ssl_key=file.with_suffix('.key'), tls_version='TLSv1.2,TLSv1.3')

    def expect(parameters: str, code: int, text: str = '') -> None:
        found, said = world.worker(sink_at(f'{url}?{parameters}')).check()
        assert found == code and text in said, (parameters, found, said)

    restart(**({'ssl': 'OFF'} if database.scheme == 'mariadb' else {'tls_version': ''}))
    expect('ssl-mode=VERIFY_IDENTITY', 1, 'ssl-mode=DISABLED')
    expect('ssl-mode=REQUIRED', 1, 'ssl-mode=DISABLED')
    expect('ssl-mode=DISABLED', 0)
    expect(f'socket={database.socket}', 0)
    database.settings.pop('ssl', None)
    serve('another.example')
    database.sql('ALTER USER edgelog REQUIRE SSL')
    expect(f'ssl-ca={authority}', 1, 'ssl-ca=FILE')
    expect('ssl-mode=REQUIRED', 0)
    expect(f'ssl-mode=VERIFY_CA&ssl-ca={stranger}', 1, 'certificate')
    expect('ssl-mode=VERIFY_CA', 2, 'ssl-ca=FILE')
    expect(f'ssl-mode=VERIFY_CA&ssl-ca={authority}', 0)
    serve('localhost')
    expect('ssl-mode=VERIFY_IDENTITY', 1, 'ssl-ca=FILE')
    expect(f'ssl-ca={stranger}', 1, 'ssl-ca=FILE')
    expect('ssl-mode=DISABLED', 1, 'Access denied')
    written(world, world.worker(sink_at(f'{url}?ssl-ca={authority}')).start(), climate=1)


def a_check_sends_no_ddl_and_says_so(world: Connectors, database: MySql) -> None:
    database.sql("""CREATE TABLE climate (key text PRIMARY KEY, misfits jsonb, n int CHECK (n < 9));
        CREATE TABLE audit (n int) ENGINE = MyISAM; CREATE TABLE watched (n int, new int);
        CREATE TRIGGER note BEFORE INSERT ON watched FOR EACH ROW INSERT INTO audit VALUES (NEW.n);
        INSERT INTO climate VALUES ('old', NULL, 0)""")
    fill(world, climate=[('a', {'n': 1, 'new': 1}), ('b', {'n': 9}), ('old', None)])

    def everything() -> list[object]:
        return [database.sql(f'SHOW CREATE TABLE {table}; SELECT * FROM {table}') for table in database.tables()]

    before = everything()
    code, said = world.worker(
        sink(database, rows='latest')
        + sink(database, name='new', table='new', on_create=['DROP TABLE audit'])
        + sink(database, name='watched', table='watched')
    ).check()
    assert code == 0 and everything() == before, said
    untried = [line.partition(': ')[2] for line in said.splitlines() if line.startswith('  not tried')]
    assert [text for text in untried if 'edgelog_offsets' not in text] == [
        'adding columns to table climate',
        'creating table new, running on_create and writing to it',
        'writing to table watched, whose triggers may change tables without transactions',
    ], said
    assert 'dead letters: climate-0 offset 1' in said and 'rolled back' not in said, said


def a_missing_client_library_is_named(world: Connectors, database: MySql) -> None:
    fill(world, climate=[('a', {'n': 1})])
    (world.folder / 'libmariadb.so.3').touch()
    with mock.patch.dict(os.environ, LD_LIBRARY_PATH=str(world.folder)):
        code, said = world.worker(sink(database)).check()
    assert code == 1 and 'package libmariadb3' in said, said


ALL = [
    a_missing_client_library_is_named,
    a_password_comes_from_its_file_and_is_shown_nowhere,
    tls_checks_the_server_unless_the_url_opts_out,
    a_check_sends_no_ddl_and_says_so,
]
