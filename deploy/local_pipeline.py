"""The pipeline of `./run up --pipeline FOLDER`: the mapping, the connectors and the queries in one folder.

The workers run in a directory beside the log, which has a link to each of the folder's files. So a SQLite file that a
sink creates lives as long as the log whose offsets it holds, and nothing is written into the user's folder."""

import contextlib
import json
import re
import sqlite3
import subprocess
import time
import tomllib
from dataclasses import dataclass
from pathlib import Path

import logins
from procs import Process, Trouble, get, port_answers, say, wait_until
from security import Security

CONNECT_PORT, STREAMS_PORT = 804, 805  # above the base port
MAPPING, CONNECTORS, QUERIES = 'mapping.toml', 'connect.toml', 'queries'
ANNOUNCED_NAME = 'pipeline'
RESTART_SECONDS = 5
SETTLED_SECONDS = 3  # A shorter state, such as that of a start, is not worth a line.
HEALTHY = ('running', 'standby')


def check_folder(folder: Path) -> None:
    if not folder.is_dir():
        raise Trouble(f'--pipeline: there is no folder {folder}; examples/pipeline is one to copy')
    expected = f'{MAPPING}, {CONNECTORS}, or query files in {QUERIES}/'
    if strays := sorted(file.name for file in folder.glob('*.toml') if file.name not in (MAPPING, CONNECTORS)):
        say(f'--pipeline: nothing starts {", ".join(strays)}; it starts only {expected}')
    if not ((folder / MAPPING).exists() or (folder / CONNECTORS).exists() or has_queries(folder)):
        raise Trouble(f'--pipeline: expected {expected} in {folder}')


def has_queries(folder: Path) -> bool:
    return any((folder / QUERIES).glob('*.toml'))


def topics_of_agents(folder: Path) -> list[str]:
    """For --topics. Those that the mapping names in full exist from the start. The agent explains a file that is wrong."""
    try:
        mapping = tomllib.loads((folder / MAPPING).read_text(encoding='utf-8-sig'))
        streams = {str(event.get('stream', '')) for topic in mapping['topic'] for event in topic.get('event', [])}
    except (OSError, ValueError, LookupError, TypeError, AttributeError):
        streams = set()
    names = sorted(name for name in streams if re.fullmatch(r'[A-Za-z0-9._-]{1,249}', name))
    return [*(f'{name}:3' for name in names), '*']


def create_database(script: Path, database: Path) -> None:
    """A script that fails leaves no database, so the next start runs it again."""
    unfinished = database.with_suffix('.unfinished')
    unfinished.unlink(missing_ok=True)
    try:
        with contextlib.closing(sqlite3.connect(unfinished)) as connection:
            connection.executescript(script.read_text(encoding='utf-8-sig'))
            connection.commit()
            connection.execute('PRAGMA journal_mode = WAL')  # People read and edit it while connectors run.
    except (sqlite3.Error, UnicodeError) as error:
        raise Trouble(f'{script}: {error}') from None
    unfinished.rename(database)


def forget_former_workers(bin_dir: Path, data: Path, brokers: str, security: Security | None, started: list[str]) -> None:
    """An earlier run may have had a pipeline, or more parts in it. Its workers would raise an alert that never ends."""
    for program in ('connect', 'streams'):
        if program not in started and (data / 'pipeline').exists():
            login = security.client_flags('admin') if security else []
            words = ['worker', 'forget', f'{program}/{ANNOUNCED_NAME}', '--yes', '--brokers', brokers]
            subprocess.run([bin_dir / 'edgelog', *words, *login], capture_output=True, check=False)  # Most were never known.


@dataclass
class JobState:
    text: str  # empty while the job is healthy
    since: float
    said: str = ''


class Worker:
    """An edgelog-connect or an edgelog-streams. `path` serves the list `member` of its jobs."""

    def __init__(self, process: Process, port: int, path: str, member: str) -> None:
        self.process, self.port, self.path, self.member = process, port, path, member
        self.address = f'127.0.0.1:{port}'
        self.states: dict[str, JobState] = {}
        self.restart_at: float | None = None

    def start(self, seconds: float) -> None:
        self.process.start()
        wait_until(lambda: port_answers(self.port), f'{self.process.name} has started', seconds, [self.process])

    def jobs(self) -> list[dict[str, str]]:
        status, text = get(f'http://{self.address}{self.path}', 2)
        return list(json.loads(text)[self.member]) if status == 200 else []

    def say_changes(self) -> None:
        now = time.monotonic()
        for job in self.jobs():
            name = f'{job.get("kind", "query")} {job["name"]}'
            text = '' if job['state'] in HEALTHY else f'{job["state"]}: {job["reason"]}'.rstrip(': ')
            state = self.states.setdefault(name, JobState(text, now))
            if state.text != text:
                state.text, state.since = text, now
            elif text != state.said and now - state.since >= SETTLED_SECONDS:
                state.said = text
                say(f'{name} is {text or job["state"]}')

    def restart_if_killed(self) -> None:
        child = self.process.child
        if child is None or self.process.running():
            return
        if child.returncode >= 0:
            self.process.must_run()
        if self.restart_at is None:
            say(f'{self.process.name} was killed; restarting it in {RESTART_SECONDS} s')
            self.restart_at = time.monotonic() + RESTART_SECONDS
        elif time.monotonic() >= self.restart_at:
            self.restart_at = None
            self.process.start()


class Pipeline:
    def __init__(
        self, bin_dir: Path, folder: Path, data: Path, base_port: int, brokers: str, *, security: Security | None = None
    ) -> None:
        self.folder, self.directory, self.brokers, self.security = folder, data / 'pipeline', brokers, security
        if self.folder.resolve() == self.directory.resolve():
            raise Trouble(f'--data {data} has the pipeline where its workers keep their files; choose another --data')
        self.next_report = 0.0

        def worker(name: str, port: int, *flags: str | Path) -> Process:
            command = [
                'env',
                '-C',
                self.directory,
                bin_dir / f'edgelog-{name}',
                *flags,
                '--brokers',
                brokers,
                '--admin',
                f'127.0.0.1:{port}',
                '--announce',
                ANNOUNCED_NAME,
                *(security.client_flags(name) if security else []),
            ]
            return Process(name, command, data / f'logs/{name}.log')

        self.connect = self.streams = None
        if (folder / CONNECTORS).exists():
            port = base_port + CONNECT_PORT
            self.connect = Worker(worker('connect', port, '--config', CONNECTORS), port, '/status', 'connectors')
        if has_queries(folder):
            port = base_port + STREAMS_PORT
            self.streams = Worker(
                worker('streams', port, '--queries', QUERIES, '--data', data / 'streams'), port, '/queries', 'queries'
            )
        self.workers = [each for each in (self.connect, self.streams) if each]
        self.ports = [each.port for each in self.workers]
        self.addresses = [each.address for each in self.workers]

    def prepare_directory(self) -> None:
        self.directory.mkdir(exist_ok=True)
        for link in self.directory.iterdir():
            if link.is_symlink():
                link.unlink()
        for entry in self.folder.iterdir():
            link = self.directory / entry.name
            if entry.name.endswith(('-wal', '-shm', '-journal')):
                continue  # SQLite keeps these beside the target of a link.
            if link.exists():
                raise Trouble(f'both {entry} and {link} exist; remove the one that the pipeline shall not use')
            link.symlink_to(entry)
        connectors = (self.folder / CONNECTORS).read_text(errors='replace') if self.connect else ''
        for script in sorted(self.folder.glob('*.sql')):
            database = self.directory / f'{script.stem}.db'
            if f'sqlite:{database.name}' not in connectors:
                continue  # It may be in the dialect of another database.
            if not database.exists():
                create_database(script, database)
            elif not database.is_symlink():
                say(f'{database} exists, so {script.name} does not run again')

    def await_tables(self, connect: Worker, seconds: float) -> None:
        """A query that starts before a table is in its topic would join its first events with nothing."""
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            connect.process.must_run()
            jobs = connect.jobs()
            if jobs and all(job['state'] != 'starting' for job in jobs if job['kind'] == 'source'):
                return
            time.sleep(0.1)

    def start(self, seconds: float = 60) -> None:
        self.prepare_directory()
        for worker in self.workers:
            if self.security:
                self.security.add_user(worker.process.name, logins.ROLES[worker.process.name], self.brokers)
            worker.start(seconds)
            if worker is self.connect:
                self.await_tables(worker, seconds)

    def supervise(self) -> None:
        """Call it often. It restarts a killed worker, and says when a connector or a query stops working."""
        for worker in self.workers:
            worker.restart_if_killed()
        if time.monotonic() >= self.next_report:
            self.next_report = time.monotonic() + 1
            for worker in self.workers:
                worker.say_changes()

    def stop(self) -> None:
        for worker in reversed(self.workers):
            worker.process.stop()
