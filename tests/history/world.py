"""The real programs on which a history runs: sites, a gateway, a log, both workers, a lake, the watcher and the console."""

import json
import os
import re
import sqlite3
import subprocess
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import mosquitto
from confluent_kafka import Consumer, TopicPartition
from procs import Process, dies_with, find_mosquitto, get, port_answers, write_text

from tests.compat import kafka
from tests.connect.databases import Postgres
from tests.history import folder
from tests.history.model import FIRST_SITES, QUERIES, SHORT_MS, ZONES, Event
from tests.support import harness
from tests.support.agent import Agent
from tests.support.alerting import Webhook
from tests.support.installation import Installation

EVENT_TOPICS = 'energy', 'doors'
SERVICES = 'gateway', 'streams', 'sinks', 'lake', 'watch'


class Fault(Exception):
    """The programs disagree with the model. `claim` names the broken promise, and is the same when the fault recurs."""

    def __init__(self, claim, details=''):
        super().__init__(f'{claim}\n{details}'.rstrip())
        self.claim = claim


def expect(holds, claim, details=''):
    if not holds:
        raise Fault(claim, details)


def now_ms():
    return time.time_ns() // 1_000_000


@dataclass
class Answer:
    code: int
    out: str
    text: str  # the command, with all that it has printed

    def rows(self):
        return [json.loads(line) for line in self.out.splitlines()]


@dataclass
class Backup:
    """With what has happened since, as far as no site resends it."""

    file: Path
    folders: int  # how many had been applied
    imports: set  # the names of those that it has
    prices: list = field(default_factory=list)  # records of the owner's producer
    repeats: list = field(default_factory=list)  # each is a function of the world, and repeats a command


class Sqlite:
    def __init__(self, path):
        self.path, self.url = path, f'sqlite:{path}'

    def sql(self, text):
        with closing(sqlite3.connect(self.path, timeout=60, isolation_level=None)) as connection:
            return connection.execute(text).fetchall()

    def rows(self, table):
        if not self.sql(f"SELECT 1 FROM sqlite_master WHERE name = '{table}'"):
            return []
        with closing(sqlite3.connect(self.path, timeout=60)) as connection:
            connection.row_factory = sqlite3.Row
            return [dict(row) for row in connection.execute(f'SELECT * FROM {table}')]


class PostgresTables(Postgres):
    def rows(self, table):
        with closing(self.connect()) as connection, connection.cursor() as cursor:
            cursor.execute('SELECT to_regclass(%s)', [table])
            if cursor.fetchone()[0] is None:
                return []
            cursor.execute(f'SELECT to_json(t) FROM {table} t')
            return [row for (row,) in cursor]


class World(Installation):
    """Beside the programs, it knows what the model need not: which programs are down, and what a restore would keep."""

    def __init__(self, bin_dir, log, database, patience):
        super().__init__(bin_dir, log)
        self.database_kind, self.patience, self.began = database, patience, datetime.now(UTC)
        self.model, self.root = folder.first_model(), self.folder / 'root'
        (self.root / 'var/lib').mkdir(parents=True)
        if log == 'cloud-broker':  # where `edgelog restore` expects it
            command = self.log.process.command
            command[command.index('--data') + 1] = str(self.root / 'var/lib/edgelog-broker')
        else:  # By default it looks for expired events every five minutes.
            soon = {'log.retention.check.interval.ms': 2000, 'log.initial.task.delay.ms': 2000}
            self.log.server = kafka.ApacheKafka(self.port, str(self.log.data), **self.log.settings(**soon))
        self.environment |= {'TZ': 'Asia/Tokyo'}  # the zone of no site
        self.ports = {name: harness.free_port() for name in (*SERVICES, 'console', 'catalog', 'mqtt')}
        self.programs, self.sites, self.down, self.expired = {}, {}, set(), set()
        self.commands, self.sent, self.serial, self.times = Counter(), Counter(), 0, []
        self.backup, self.imports, self.delivered = None, {}, 0
        self.expired_windows = set()  # the topic and the start of each whose results have expired
        self.agents, self.listed_sites = {}, list(FIRST_SITES)  # `sites` has the agents that run.

    def install(self):
        is_sqlite = self.database_kind == 'sqlite'
        self.database = Sqlite(self.folder / 'site.db') if is_sqlite else self.started.enter_context(PostgresTables())
        if is_sqlite:
            self.database.sql('PRAGMA journal_mode = WAL')  # as the manual asks for a file that others read
        self.webhook = self.started.enter_context(Webhook())
        client = {**self.kafka, 'group.id': 'history', 'enable.auto.commit': False}
        self.client = self.started.enter_context(closing(Consumer(client)))
        write_text(self.root / 'etc/edgelog/connections/db.toml', f'database = "{self.database.url}"\n')
        authority = self.root / 'var/lib/edgelog-enrol'
        init = 'init', '127.0.0.1', '--dir', authority, '--mosquitto-dir', authority.with_name('edgelog-mosquitto')
        subprocess.run([self.bin / 'edgelog-enrol', *init], capture_output=True, check=True)
        self.edgelog('topic', 'create', 'prices', '--partitions', 1, '--compact')
        self.produce('prices', [(site, {'cents': cents}) for site, cents in self.model.prices.at(now_ms()).items()])
        self.define_programs(authority / 'ca.pem')
        for name in ('streams', 'sinks'):
            self.bring_up(name)
        self.edgelog('apply', self.write_folder(self.model.folder), '--root', self.root, '--yes')
        for name in ('mqtt', 'gateway', 'lake', 'watch', 'console'):
            self.bring_up(name)
        self.start_listed_sites()

    def start_listed_sites(self):
        for site in self.listed_sites[len(self.sites) :]:
            self.sites[site] = self.agents[site]
            self.sites[site].start()
        for agent in self.sites.values():
            agent.await_ready(self.patience)

    def define_programs(self, ca_file):
        cloud = mosquitto.write_cloud(self.folder / 'mosquitto', self.ports['mqtt'], list(ZONES))
        lake = write_text(
            self.folder / 'lake.toml',
            f'[lake.local]\ntopics = {json.dumps([*EVENT_TOPICS, *QUERIES])}\nurl = "{self.folder}/lake"\ncommit_every = "1s"\n'
            f'union_read = true\n[lake.local.catalog]\nlisten = "{self.address("catalog")}"\n',
        )
        watch = write_text(self.folder / 'watch.toml', f'[[notify]]\nurl = "{self.webhook.url}"\npersonal = true\n')
        own = write_text(self.root / 'etc/edgelog/connect.toml', '')
        own.with_name('queries').mkdir()
        follows = '--pipeline-ca-file', ca_file, '--announce', 'one'
        login = '--user', 'gateway', '--password-file', cloud['passwords']['gateway']
        commands = {
            'gateway': ('edgelog-gateway', '--mqtt', self.address('mqtt'), *login, '--topics', '*'),
            'streams': ('edgelog-streams', *follows, '--queries', own.with_name('queries'), '--data', self.folder / 'streams'),
            'sinks': ('edgelog-connect', *follows, '--config', own, '--connections', own.with_name('connections'), '--data', self.root / 'var/lib/edgelog-connect'),  # noqa: E501
            'lake': ('edgelog-connect', '--config', lake, '--announce', 'lake'),
            'watch': ('edgelog', 'watch', '--config', watch),
            'console': ('edgelog', 'console'),
        }  # fmt: skip
        self.define('mqtt', find_mosquitto(), '-c', cloud['conf'])
        for name, (program, *words) in commands.items():
            listen = '--listen' if name == 'console' else '--admin'
            self.define(name, self.bin / program, *words, '--brokers', self.brokers, listen, self.address(name))
        mapping = write_text(self.folder / 'mapping.toml', folder.mapping(1))
        for site in ZONES:
            uplink = '--uplink-port', self.ports['mqtt'], '--uplink-password-file', cloud['passwords'][site]
            flags = '--id', site, '--data', self.folder / site, *uplink
            self.agents[site] = Agent(self.bin, site, self.folder / f'{site}.log', *flags, lines=mapping)
            self.started.callback(self.agents[site].close)

    def define(self, name, *command):
        self.programs[name] = Process(name, command, self.folder / f'{name}.log', self.environment)
        self.started.callback(self.programs[name].kill)

    # Programs

    def address(self, name):
        return f'127.0.0.1:{self.ports[name]}'

    def status(self, name, path='status'):
        code, text = get(f'http://{self.address(name)}/{path}')
        return json.loads(text) if code == 200 else {}

    def bring_up(self, name):
        self.down.discard(name)
        self.programs[name].start()
        self.wait(lambda: port_answers(self.ports[name]), f'{name} starts', pause=0.05)

    def bring_all_up(self):
        for name in sorted(self.down):
            self.bring_up(name)

    def take_down(self, name):
        self.down.add(name)
        self.programs[name].stop(self.patience)

    def kill(self, name):
        """kill -9, and a new start."""
        if name == 'log':
            self.log.kill()
            self.log.start()
        else:
            self.programs[name].kill()
            self.bring_up(name)

    def supervise(self):
        """Restarts a program that asks for it, as systemd does. Any other end is a fault."""
        for name, program in (self.programs | self.sites).items():
            if program.child and name not in self.down and not program.running():
                expect(program.child.returncode == 75, f'{name} keeps running', program.tail())
                program.start()

    def wait(self, probe, claim, pause=0.2):
        deadline = time.monotonic() + self.patience
        while not (found := probe()):
            self.supervise()
            expect(time.monotonic() < deadline, claim, f'not within {self.patience} s')
            time.sleep(pause)
        return found

    # The command

    def begin(self, *words):
        return subprocess.Popen(
            [self.bin / 'edgelog', *map(str, words)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=self.environment,
            preexec_fn=dies_with(os.getpid()),  # noqa: PLW1509
        )

    def attempt(self, *words, timeout=None):
        """Runs `edgelog`, which may fail."""
        limit = ['--timeout', timeout or f'{self.patience}s']
        with self.begin(*words, *limit) as command:
            try:
                out, err = command.communicate(timeout=10 * self.patience)
            except subprocess.TimeoutExpired:
                command.kill()
                raise Fault(f'edgelog {words[0]} ends') from None
        shown = ' '.join(map(str, words))
        expect(command.returncode >= 0, f'edgelog {words[0]} does not crash', f'{shown}\n{err}')
        return Answer(command.returncode, out, f'$ edgelog {shown}\n{out}{err}(exit code {command.returncode})')

    def edgelog(self, *words):
        answer = self.attempt(*words)
        expect(answer.code == 0, f'edgelog {words[0]} succeeds', answer.text)
        return answer

    def performs(self, *words):
        """For a command that changes something. A run counts these against the refused ones."""
        self.commands['performed'] += 1
        answer = self.attempt(*words)
        expect(answer.code == 0 or self.lacks_only_removed_queries(answer), f'edgelog {words[0]} succeeds', answer.text)
        return answer

    def lacks_only_removed_queries(self, answer):
        """The results of a removed query cannot follow, so a command that changes the past names it and exits with 1."""
        removed = {job for each in self.model.folders for job in each.jobs()} - self.model.folder.jobs().keys()
        complaint = answer.text.rpartition('\nedgelog: ')[2].removesuffix('(exit code 1)')
        for job in removed:
            complaint = re.sub(
                rf'[Tt]he {job} [^:;]*: no edgelog-streams runs it;[^`]*`edgelog group delete [^`]*`', '', complaint
            )
        return re.fullmatch(r'(the \w+ is not complete, so repeat this command:)?\W*', complaint)

    def refuses(self, claim, *words, reason=''):
        self.commands['refused'] += 1
        answer = self.attempt(*words)
        expect(answer.code != 0 and reason in answer.text.partition('\n')[2], claim, answer.text)

    def repeat_after_restore(self, command):
        if self.backup:
            self.backup.repeats.append(command)

    def write_folder(self, wanted):
        since = (self.began - timedelta(days=120)).strftime('%Y-%m-%dT00:00:00Z')
        return folder.write(wanted, self.folder / 'pipeline', self.listed_sites, since)

    # Events

    def event(self, topic, key, time_ms, source='live', **fields):
        self.serial += 1
        if topic == 'energy':
            fields.setdefault('used', self.serial)
        return Event(self.serial, topic, key, time_ms, fields, source)

    def send(self, *events, refused=False):
        """Does not wait, so the next act meets the events on their way."""
        for site, agent in self.sites.items():
            if own := [folder.message(event, 2 if refused else 1) for event in events if event.site == site]:
                agent.write(*own)
                self.sent[site] += len(own)
        (self.model.letters if refused else self.model.events).extend(events)
        self.times += [event.time_ms for event in events]

    @contextmanager
    def traffic(self):
        """People enter at each site throughout the block. How many depends on the machine, so no later act refers to them."""
        times, is_over = list(self.times), threading.Event()

        def enter():
            while True:
                self.send(*(self.event('doors', f'{site}/lobby', now_ms(), person='Guest') for site in self.sites))
                if is_over.wait(0.7):
                    return

        with ThreadPoolExecutor(1) as pool:
            sending = pool.submit(enter)
            try:
                yield
            finally:
                is_over.set()
        sending.result()
        self.times = times

    def await_delivery(self):
        """Until the log has every event; or the sites, while they are offline."""
        for site, agent in self.sites.items():
            self.wait(lambda: agent.metric('events_taken_total') >= self.sent[site], 'a site takes its events')  # noqa: B023
            self.wait(lambda: 'gateway' in self.down or not agent.metric('backlog_events'), 'a site delivers')  # noqa: B023
        if 'gateway' not in self.down:
            self.delivered = self.serial

    def await_end_of_windows(self):
        """A table changes at some moment within a command. No short window with events may end during that command."""
        last_ms = (max(self.times, default=0) // SHORT_MS + 1) * SHORT_MS
        self.wait(lambda: now_ms() > last_ms, 'time passes', 0.05)

    def offsets(self, topic):
        """The first offset and the end of each partition."""
        partitions = self.client.list_topics(timeout=self.patience).topics.get(topic)
        places = [TopicPartition(topic, number) for number in (partitions.partitions if partitions else ())]
        return [self.client.get_watermark_offsets(place, self.patience) for place in places]
