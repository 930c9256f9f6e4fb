"""Agents that take numbered events from a test, and the programs behind a secured log, each with a login of its own."""

import json
import sqlite3
import subprocess
import threading
from contextlib import closing

from procs import Process, Stack, get, metrics, port_answers, wait_until, write_text
from sites import Link, agent_config

SECONDS = 180
ROLES = {
    'gateway': ['gateway', '--topics', 'doors'],
    'sink': ['sink', '--topics', 'doors'],
    'source': ['source', '--topics', 'rooms'],
    'streams': ['streams', '--topics', 'doors', '--outputs', 'entries'],
    'console': ['console'],
}
QUERY = 'sql = "SELECT key, v FROM doors"\nfrom.doors = { v = "number" }\nto = "entries"\n'


class OneWayLink(Link):
    """While `deaf`, the agent's batches reach the log and no acknowledgement comes back."""

    deaf = False

    def _forward(self, peer):
        if self.deaf and peer.getsockname()[1] != self.port and peer.recv(1 << 16):
            return
        super()._forward(peer)


class Agent:
    def __init__(self, stack, index, name):
        self.name, self.made, self.link = name, 0, OneWayLink(stack.ports.mqtt)
        self.admin = f'http://127.0.0.1:{stack.ports.agent_admin(index)}'
        config = agent_config(stack.data / f'{name}.toml', stack, name, index, stack.data / name, self.link.port)
        self.process = Process(
            name,
            [stack.bin / 'edgelog-agent', '--config', config, '--stdin', 'plain-json', '--drain', f'{SECONDS}s'],
            stack.logs / f'{name}.log',
            stdin=subprocess.PIPE,
        )
        self.quiet, self.feeder = threading.Event(), None

    def send(self, count):
        for _ in range(count):
            self.process.child.stdin.write(json.dumps({'stream': 'doors', 'device': self.name, 'v': self.made}).encode() + b'\n')
            self.made += 1
        self.process.child.stdin.flush()

    def keep_sending(self):
        def feed():
            while not self.quiet.wait(0.01):
                self.send(2)

        self.feeder = threading.Thread(target=feed, daemon=True)
        self.feeder.start()

    def acknowledged(self):
        return sum(value for name, value in metrics(self.admin).items() if 'events_acknowledged_total' in name)

    def await_flow(self):
        before = self.acknowledged()
        wait_until(lambda: self.acknowledged() > before, f'the log takes events of {self.name}', SECONDS, [self.process])

    def drain(self):
        self.quiet.set()
        if self.feeder:
            self.feeder.join()
        self.process.child.stdin.close()
        assert self.process.child.wait(SECONDS + 30) == 0, self.process.tail()

    def stop(self):
        self.quiet.set()
        self.process.kill()
        self.link.close()


class Program(Process):
    def __init__(self, name, command, stack, port):
        super().__init__(
            name, [*command, '--listen' if name == 'console' else '--admin', f'127.0.0.1:{port}'], stack.logs / f'{name}.log'
        )
        self.admin, self.common = f'http://127.0.0.1:{port}', self.command

    def run_on(self, brokers, config, *more):
        self.stop()
        self.command = [*self.common, '--brokers', brokers, '--kafka-config', str(config), *map(str, more)]
        return self.start()

    def await_ready(self):
        wait_until(lambda: get(f'{self.admin}/readyz')[0] == 200, f'{self.name} is ready', SECONDS, [self])

    def await_complaint(self, *parts):
        """Until it is not ready, for a reason with all of these parts."""

        def complains():
            status, self.reason = get(f'{self.admin}/readyz')
            return status == 503 and all(part in self.reason for part in parts)

        try:
            wait_until(complains, f'{self.name} says {parts}', SECONDS, [self])
        except BaseException:
            print(f'/readyz of {self.name}: {self.reason}')
            raise


class Fleet:
    def __init__(self, programs, folder, port, agents):
        self.folder, self.port, self.programs = folder, port, []
        self.stack = Stack(programs, folder, port, agents, brokers='unused', gateways=0)
        self.agents = [Agent(self.stack, index, name) for index, name in enumerate(agents)]

    def add(self, name, program, *words):
        self.programs.append(Program(name, [self.stack.bin / program, *words], self.stack, self.port + 300 + len(self.programs)))
        return self.programs[-1]

    def gateway(self, name='gateway'):
        return self.add(
            name,
            'edgelog-gateway',
            '--mqtt',
            f'127.0.0.1:{self.stack.ports.mqtt}',
            '--password-file',
            self.stack.passwords['gateway'],
        )

    def sink(self):
        table = f'[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:{self.folder}/sink.db"\n'
        return self.add('sink', 'edgelog-connect', '--config', write_text(self.folder / 'sink.toml', table))

    def source(self, rooms):
        self.sql('source', 'CREATE TABLE rooms (id INTEGER PRIMARY KEY, name TEXT)')
        self.sql('source', 'INSERT INTO rooms VALUES ' + ','.join(f"({n}, 'room {n}')" for n in range(rooms)))
        table = f'[source.rooms]\ntable = "rooms"\ndatabase = "sqlite:{self.folder}/source.db"\nevery = "1s"\n'
        return self.add('source', 'edgelog-connect', '--config', write_text(self.folder / 'source.toml', table))

    def streams(self):
        queries = write_text(self.folder / 'queries/entries.toml', QUERY).parent
        return self.add(
            'streams', 'edgelog-streams', '--queries', queries, '--data', self.folder / 'streams', '--guarantee', 'exactly-once'
        )

    def console(self):
        return self.add('console', 'edgelog', 'console')

    def sql(self, database, statement):
        with closing(sqlite3.connect(self.folder / f'{database}.db', timeout=30, isolation_level=None)) as connection:
            return connection.execute(statement).fetchall()

    def sunk(self):
        if not self.sql('sink', "SELECT 1 FROM pragma_table_info('doors') WHERE name = 'v'"):
            return []
        return self.sql('sink', 'SELECT key, v FROM doors ORDER BY rowid')

    def made(self):
        return sum(agent.made for agent in self.agents)

    def check(self, where, events):
        """`events` are keys and numbers: each must be there once, in its agent's order."""
        for agent in self.agents:
            numbers = [number for key, number in events if key.endswith(f'/{agent.name}')]
            assert numbers == list(range(agent.made)), (
                f'{where}: of {agent.made} events of {agent.name}, {agent.made - len(set(numbers))} are missing and '
                f'{len(numbers) - len(set(numbers))} repeated'
            )
        print(f'{where}: {len(events)} events, each once and in order', flush=True)

    def __enter__(self):
        self.stack.mosquitto.start()
        wait_until(lambda: port_answers(self.stack.ports.mqtt), 'Mosquitto listens', SECONDS, [self.stack.mosquitto])
        for agent in self.agents:
            agent.process.start()
        return self

    def __exit__(self, *_):
        for agent in self.agents:
            agent.stop()
        for program in self.programs:
            program.kill()
        self.stack.stop()


def records(log, topic):
    return [json.loads(line) for line in log.edgelog('consume', topic, '--json').splitlines()]


def events(log, topic='doors'):
    return [(record['key'], record['value']['v']) for record in records(log, topic)]
