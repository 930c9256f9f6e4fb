"""Running queries and a sink beside the secured log of union.py."""

import contextlib
import json
import sqlite3

from procs import Process, get, write_text

from tests.lake.union import World
from tests.support.harness import free_port, until

DAY_MS = 86_400_000


def timed(key, at_ms, arrival_ms=None, **fields):
    """A record for World.produce(). With `arrival_ms`, it is a late one."""
    headers = [('edgelog.time', str(at_ms)), ('edgelog.clock', 'ok')] if arrival_ms else []
    return {'key': key, 'value': json.dumps(fields), 'timestamp': arrival_ms or at_ms, 'headers': headers}


class Worker:
    """On our log, it has the rights of its role and no more."""

    def __init__(self, world: World, program: str, role: tuple[str, ...]):
        self.world, self.admin, self.file = world, free_port(), world.folder / f'{program}-worker.toml'
        if world.ours:
            world.add_user(program, *role)
        # Apache Kafka knows only admin by PLAIN, and Debian 12's librdkafka fails its SCRAM.
        login = world.log.login(program) if world.ours else world.log.login('admin', 'PLAIN')
        del login['sasl.password']
        login['sasl.password_file'] = world.log.password_file(login['sasl.username'])
        self.head = f'brokers = {json.dumps(world.log.brokers.split(","))}\nadmin = "127.0.0.1:{self.admin}"\n'
        self.tail = '[kafka]\n' + ''.join(f'"{key}" = "{value}"\n' for key, value in login.items())
        command = [world.bin / f'edgelog-{program}', '--config', self.file]
        self.process = Process(program, command, world.folder / f'{program}-worker.log')
        world.started.callback(self.process.stop)

    def start(self, settings):
        write_text(self.file, self.head + settings + self.tail)
        self.process.start()


class Queries(Worker):
    """Each query writes the topic out-NAME."""

    def __init__(self, world, topic):
        super().__init__(world, 'streams', ('streams', '--topics', topic, '--outputs', 'out-*'))
        self.folder = world.folder / 'queries'
        self.folder.mkdir()

    def add(self, name, sql, *lines):
        write_text(self.folder / f'{name}.toml', '\n'.join([f'sql = "{sql}"', f'to = "out-{name}"', *lines]))

    def restart(self):
        self.process.stop()
        self.start(f'queries = "{self.folder}"\ndata = "{self.world.folder}/streams-data"\n')

    def state(self, name):
        status, text = get(f'http://127.0.0.1:{self.admin}/queries/{name}')
        return json.loads(text) if status == 200 else {}

    def await_reason(self, name, words):
        until(lambda: words in self.state(name).get('reason', ''), lambda: f'{name} says "{words}": {self.state(name)}')

    def records(self, name):
        return [json.loads(line) for line in self.world.run('consume', f'out-{name}', '--json').stdout.splitlines()]

    def results(self, name):
        """{(key, start of the window): fields} after all corrections."""
        table = {(one['key'], one['value']['window_start_ms']): one['value'] for one in self.records(name)}
        return {place: fields for place, fields in table.items() if not fields.get('retracted')}

    def await_results(self, name, field, wanted):
        def found():
            return {place: fields[field] for place, fields in self.results(name).items()}

        until(lambda: found() == wanted, lambda: f'{name} has {wanted}, not {found()}\n{self.process.tail()}', pause=0.5)


class Sink(Worker):
    """Each table is named by a keyword, whose value is its topic."""

    def __init__(self, world, results, *, settings='', **more):
        tables = {'results': results, **more}
        super().__init__(world, 'connect', ('sink', '--topics', ','.join(tables.values())))
        self.database = world.folder / 'sink.db'
        database = f'database = "sqlite:{self.database}"\n{settings}'
        self.start(
            ''.join(f'[sink.{name}]\ntopics = ["{topic}"]\ntable = "{name}"\n{database}\n' for name, topic in tables.items())
        )

    def rows(self, columns, table='results'):
        url = f'file:{self.database}?mode=ro'
        with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(url, uri=True)) as database:
            return database.execute(f'SELECT {columns} FROM {table}').fetchall()
        return []
