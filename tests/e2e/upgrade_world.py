"""The installation that upgrade_test.py upgrades: three secured servers, three sites and their devices.

Each server runs a broker, a gateway, edgelog-streams and edgelog-connect. The servers share one PostgreSQL, one bucket for
the tier and one folder for the lake. Each user has only the rights of its role. upgrade_estate.py adds gateways and sites.
"""

import contextlib
import http.client
import itertools
import json
import subprocess
import threading
import time
import urllib.request
from pathlib import Path

import logins
from brokers import Brokers
from procs import DIRECT, Process, Trouble, get, ready, wait_until, write_text
from security import Security
from sites import Site

from tests.agent import mqtt_wire
from tests.broker.tiered_test import TIERED, remote_flags
from tests.connect.databases import Postgres
from tests.support import buckets, harness

BASE_PORT, TIMEOUT = 23_800, 300
TOPIC = 'doors'
SECONDS_BETWEEN_EVENTS = 0.25
QUERIES = {
    'copies': 'sql = "SELECT key, number FROM doors"\n',
    'counts': 'sql = "SELECT key, count(*) AS events, sum(number) AS total FROM doors GROUP BY key"\n'
    'window = "2s"\nwait = "1s"\n',
}
TABLES = (TOPIC, *QUERIES)  # Each has a topic and a sink of its name.
WINDOW_MS = 2000


class Device(threading.Thread):
    """Sends the numbers from 1 on. It repeats each until the agent acknowledges it, and never afterwards."""

    def __init__(self, site: Site, building: str, name: str) -> None:
        super().__init__(daemon=True)
        self.site, self.topic, self.key = site, f'events/{TOPIC}/{name}', f'{building}/{name}'
        self.acknowledged, self.over = 0, threading.Event()

    def send(self, number: int) -> bool:
        """Returns whether the agent acknowledged the event."""
        raise NotImplementedError

    def attempt(self, number: int) -> bool:
        try:
            return self.send(number)
        except (OSError, http.client.HTTPException):
            return False

    def run(self) -> None:
        for number in itertools.count(1):
            while not self.attempt(number):
                time.sleep(SECONDS_BETWEEN_EVENTS)
            self.acknowledged = number
            if self.over.wait(SECONDS_BETWEEN_EVENTS):
                return


class Reader(Device):
    """A badge reader that publishes through the agent's MQTT port. The agent knows a repeat by `boot` and `n`."""

    def send(self, number: int) -> bool:
        message = mqtt_wire.Message(self.topic, json.dumps({'boot': 1, 'n': number, 'number': number}), qos=1)
        with contextlib.closing(mqtt_wire.Client(self.site.mqtt_port)) as client:
            return (
                client.ask(client.hello(f'reader-{number}', 'reader')) == (mqtt_wire.CONNACK, b'\0\0')
                and client.ask(client.publish(message))[0] == mqtt_wire.PUBACK
            )


class Terminal(Device):
    """A door terminal that posts. The agent knows a repeat by its Idempotency-Key."""

    def send(self, number: int) -> bool:
        return post(self.site, self.topic, {'number': number}, str(number))


def post(site: Site, path: str, event: dict, idempotency_key: str) -> bool:
    request = urllib.request.Request(
        f'http://127.0.0.1:{http_port(site.k)}/{path}', json.dumps(event).encode(), {'Idempotency-Key': idempotency_key}
    )
    with DIRECT.open(request, timeout=60) as reply:
        return reply.status == 200


def http_port(k: int) -> int:
    return BASE_PORT + 800 + k


def http_input(k: int) -> str:
    return f'[[input]]\nname = "http"\nkind = "http"\nmapping = "plain-json"\nlisten = "127.0.0.1:{http_port(k)}"\n'


class Installation(contextlib.ExitStack):
    """`command` is the `edgelog` of the first server, on which the operator works."""

    names: tuple[str, ...]  # of the agents

    def __init__(self, bin_dir: Path, folder: Path) -> None:
        super().__init__()
        self.bin, self.folder = bin_dir, folder
        self.command, self.lake = bin_dir / 'edgelog', folder / 'lake'
        self.security = Security(bin_dir, folder / 'security')
        self.roles = {
            'streams': ('--role', 'streams', '--topics', TOPIC, '--outputs', ','.join(QUERIES)),
            'connect': ('--role', 'sink,lake', '--topics', ','.join(TABLES)),
        }
        self.streams: list[Process] = []
        self.connects: list[Process] = []
        self.sites: list[Site] = []
        self.devices: list[Device] = []
        self.admins: dict[str, str] = {}  # HOST:PORT by the name of a worker

    def start(self) -> None:
        self.database = self.enter_context(Postgres())
        self.start_log()
        self.start_gateways()
        for name, text in QUERIES.items():
            write_text(self.folder / f'queries/{name}.toml', f'{text}from.{TOPIC} = {{ number = "integer" }}\nto = "{name}"\n')
        self.streams = [
            self.start_worker('streams', i, '--queries', self.folder / 'queries', '--data', self.folder / f'streams{i + 1}')
            for i in range(3)
        ]
        wait_until(
            lambda: set(QUERIES) <= set(self.answer('topic', 'list', '--names').split()),
            'the topics of the results',
            TIMEOUT,
            self.streams,
        )
        config = self.write_connect_config()
        self.connects = [self.start_worker('connect', i, '--config', config) for i in range(3)]
        for k, name in enumerate(self.names):
            self.sites.append(site := self.make_site(k, name))
            self.callback(site.stop)
            site.start(TIMEOUT)
            self.devices += [Reader(site, self.building(site), 'reader'), Terminal(site, self.building(site), 'terminal')]
        for device in self.devices:
            self.callback(device.over.set)
            device.start()

    def start_log(self) -> None:
        self.store = self.enter_context(buckets.Garage(self.folder))
        remote = (*remote_flags(self.store.settings('log')), '--remote-upload-interval=2s')
        self.brokers = Brokers(self.bin, self.folder, self.folder / 'logs', BASE_PORT, arguments=remote, security=self.security)
        self.callback(self.brokers.stop)
        self.brokers.start(TIMEOUT)
        for user in self.roles:
            self.add_user(user)
            self.security.config(user).write_text(logins.kafka_table(self.security.ca, user, self.security.password(user)))
        self.edgelog('topic', 'create', TOPIC, '--partitions', 3)
        self.edgelog('topic', 'set', TOPIC, *TIERED, 'local.retention.ms=5000', '--yes')

    def start_gateways(self) -> None:
        raise NotImplementedError

    def make_site(self, k: int, name: str) -> Site:
        raise NotImplementedError

    def building(self, site: Site) -> str:
        raise NotImplementedError

    def gateway_side(self, index: int) -> list[Process]:
        """That server's programs beside its broker and workers."""
        raise NotImplementedError

    def gateway_admins(self) -> list[str]:
        raise NotImplementedError

    def services(self, index: int) -> list[Process]:
        return [self.brokers.processes[index], self.connects[index], *self.gateway_side(index), self.streams[index]]

    def start_worker(self, kind: str, index: int, *flags: object) -> Process:
        name = f'{kind}{index + 1}'
        self.admins[name] = f'127.0.0.1:{BASE_PORT + 900 + len(self.admins)}'
        worker = Process(
            name,
            [
                self.bin / f'edgelog-{kind}',
                *flags,
                '--brokers',
                self.brokers.bootstrap,
                '--admin',
                self.admins[name],
                '--announce',
                f'server-{index + 1}',
                *self.security.client_flags(kind),
            ],
            self.folder / f'logs/{name}.log',
        )
        self.callback(worker.kill)
        return worker.start()

    def write_connect_config(self) -> Path:
        text = ''.join(
            f'[sink.{name}]\ntopics = ["{name}"]\ntable = "{name}"\ndatabase = "{self.database.url}"\n' for name in TABLES
        )
        text += f'[lake.buildings]\ntopics = ["{TOPIC}"]\nurl = "{self.lake}"\ncommit_every = "2s"\n'
        return write_text(self.folder / 'connect.toml', text)

    @property
    def processes(self) -> list[Process]:
        return [*(process for index in range(3) for process in self.services(index)), *(site.agent for site in self.sites)]

    def attempt(self, *words: object, stdin: str | None = None) -> subprocess.CompletedProcess[str]:
        login = ['--brokers', self.brokers.bootstrap, *self.security.client_flags('admin'), '--timeout', '2m']
        return subprocess.run(
            [self.command, *map(str, words), *login], input=stdin, capture_output=True, text=True, timeout=TIMEOUT
        )

    def edgelog(self, *words: object) -> str:
        done = self.attempt(*words)
        if done.returncode:
            raise Trouble(f'edgelog {" ".join(map(str, words))} ended with code {done.returncode}:\n{done.stdout}{done.stderr}')
        return done.stdout

    def answer(self, *words: object) -> str:
        """For a command that only reads. It rightly fails while its answer is incomplete, as during an election."""
        attempts: list[subprocess.CompletedProcess[str]] = []

        def is_complete() -> bool:
            attempts.append(self.attempt(*words))
            return attempts[-1].returncode == 0

        harness.until(is_complete, lambda: attempts[-1], TIMEOUT, 1)
        return attempts[-1].stdout

    def add_user(self, user: str) -> None:
        self.edgelog('user', 'add', user, *self.roles[user], '--password-file', self.security.password(user))

    def status(self) -> subprocess.CompletedProcess[str]:
        return self.attempt('status', '--workers', ','.join(self.admins.values()))

    def unready(self) -> dict[str, str]:
        """What /readyz says of each program that is not ready."""
        admins = [
            *self.brokers.admins(),
            *self.gateway_admins(),
            *(f'http://{admin}' for admin in self.admins.values()),
            *(site.admin for site in self.sites),
        ]
        return {admin: get(f'{admin}/readyz')[1] for admin in admins if not ready(admin)}

    def rows_in_lake(self) -> int:
        status, text = get(f'http://{self.admins["connect1"]}/lakes', 30)
        return sum(table['rows'] for lake in json.loads(text)['lakes'] for table in lake['tables']) if status == 200 else 0

    def arrived(self) -> dict[str, dict[str, int]]:
        """How many events of each device each table accounts for. A correction only ever raises the count of a window."""
        counted = 'SELECT key, max(events) AS events FROM counts GROUP BY key, window_start_ms'
        selects = [
            *(f"SELECT '{table}', key, count(*) FROM {table} GROUP BY key" for table in (TOPIC, 'copies')),
            f"SELECT 'counts', key, sum(events)::bigint FROM ({counted}) AS windows GROUP BY key",
        ]
        found: dict[str, dict[str, int]] = {name: {} for name in TABLES}
        with contextlib.suppress(Trouble):  # a sink creates its table with the first record
            for table, key, count in self.database.sql(' UNION ALL '.join(selects)):
                found[table][key] = int(count)
        return found

    def await_flow(self, without: Site | None = None) -> None:
        """Waits until the next event of each device, or its last one, has reached every table and the lake."""
        wanted = {device.key: device.acknowledged + device.is_alive() for device in self.devices if device.site is not without}

        def has_arrived() -> bool:
            for process in self.processes:
                process.must_run()
            return all(table.get(key, 0) >= count for table in self.arrived().values() for key, count in wanted.items())

        harness.until(has_arrived, lambda: f'{wanted} arrive; the tables have {self.arrived()}; {self.unready()}', TIMEOUT, 1)
        rows = sum(self.arrived()[TOPIC].values())
        harness.until(
            lambda: self.rows_in_lake() >= rows,
            lambda: f'{rows} rows in the lake; it has {self.rows_in_lake()}; {self.unready()}',
            TIMEOUT,
            1,
        )

    def stop_devices(self) -> None:
        for device in self.devices:
            device.over.set()
        wait_until(lambda: not any(device.is_alive() for device in self.devices), 'the last events are acknowledged', TIMEOUT)

    def sent(self) -> list[tuple[str, int]]:
        """The key and the number of each event that an agent has acknowledged."""
        return [(device.key, number) for device in self.devices for number in range(1, device.acknowledged + 1)]
