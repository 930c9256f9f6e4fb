"""The workers of `./run up --pipeline FOLDER`, which get the folder from `edgelog apply`, as on a server.

They run in a directory beside the log. So a SQLite file that a sink creates lives as long as the log whose offsets it
holds, and nothing is written into the user's folder."""

import contextlib
import csv
import json
import os
import shlex
import shutil
import sqlite3
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import logins
import pipeline_folder
from local_lake import LocalLake
from procs import Process, Trouble, get, port_answers, say, wait_until, write_text
from security import Security

CONNECT_PORT, STREAMS_PORT, UNUSED_PORT = 804, 805, 806  # above the base port
ANNOUNCED_NAME = 'pipeline'
RESTART_SECONDS = 5
SETTLED_SECONDS = 3  # A shorter state, such as that of a start, is not worth a line.
HEALTHY = ('running', 'standby')
EXIT_WRONG_FOLDER, EXIT_TO_BE_RESTARTED = 2, 75


def create_database(script: Path, database: Path) -> None:
    """A script that fails leaves no database, so the next start runs it again."""
    unfinished = database.with_suffix('.unfinished')
    unfinished.unlink(missing_ok=True)
    try:
        with contextlib.closing(sqlite3.connect(unfinished)) as connection:
            connection.executescript(script.read_text(encoding='utf-8-sig') if script.exists() else '')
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
        if child.returncode >= 0 and child.returncode != EXIT_TO_BE_RESTARTED:
            self.process.must_run()
        if self.restart_at is None:
            say(f'{self.process.name} was killed; restarting it in {RESTART_SECONDS} s')
            self.restart_at = time.monotonic() + RESTART_SECONDS
        elif time.monotonic() >= self.restart_at:
            self.restart_at = None
            self.process.start()


class Pipeline:
    def __init__(
        self,
        bin_dir: Path,
        folder: Path,
        data: Path,
        base_port: int,
        brokers: str,
        *,
        security: Security | None = None,
        connections: Path | None = None,
        labels: dict[str, dict[str, str]] | None = None,
        lake: LocalLake | None = None,
    ) -> None:
        """`labels` are those of the sites that run here. The connect worker also runs `lake`, so the folder can change it."""
        self.bin, self.folder, self.directory, self.brokers = bin_dir, folder, data / 'pipeline', brokers
        self.security, self.given_connections, self.labels, self.lake = security, connections, labels or {}, lake
        self.base_port, self.logs, self.next_report = base_port, data / 'logs', 0.0
        if self.folder.resolve() == self.directory.resolve():
            raise Trouble(f'--data {data} has the pipeline where its workers keep their files; choose another --data')
        self.connections, self.authority = self.directory / 'etc/edgelog/connections', self.directory / 'var/lib/edgelog-enrol'
        self.is_applied = not pipeline_folder.has_own_addresses(folder)
        follows: list[str | Path] = ['--pipeline-ca-file', self.authority / 'ca.pem']
        self.workers: list[Worker] = []
        if self.is_applied or (folder / 'connect.toml').exists():
            own: list[str | Path] = ['--config', 'etc/edgelog/connect.toml', '--connections', self.connections, *follows]
            flags = [*own, '--data', 'var/lib/edgelog-connect'] if self.is_applied else ['--config', 'connect.toml']
            self.connect = self.add_worker('connect', CONNECT_PORT, 'connectors', flags)
        if self.is_applied or any(folder.glob('queries/*.toml')):
            flags = follows if self.is_applied else []
            self.streams = self.add_worker(
                'streams', STREAMS_PORT, 'queries', [*flags, '--queries', 'queries', '--data', data / 'streams']
            )
        self.ports = [each.port for each in self.workers] + (lake.ports[1:] if lake else [])
        self.addresses = [each.address for each in self.workers]

    def login(self, user: str) -> list[str | Path]:
        return ['--brokers', self.brokers, *(self.security.client_flags(user) if self.security else [])]

    def add_worker(self, name: str, offset: int, member: str, flags: Sequence[str | Path]) -> Worker:
        port = self.base_port + offset
        command = ['env', '-C', self.directory, self.bin / f'edgelog-{name}', *flags, *self.login(name)]
        command += ['--admin', f'127.0.0.1:{port}', '--announce', ANNOUNCED_NAME]
        self.workers.append(Worker(Process(name, command, self.logs / f'{name}.log'), port, '/status', member))
        return self.workers[-1]

    def make_database(self, name: str) -> None:
        script, database = self.folder / f'{name}.sql', self.directory / f'{name}.db'
        if not database.exists():
            create_database(script, database)
        elif script.exists() and not database.is_symlink():
            say(f'{database} exists, so {script.name} does not run again')

    def link_own_files(self) -> None:
        """For a folder whose connect.toml has addresses. The workers read its files themselves."""
        for entry in self.folder.iterdir():
            link = self.directory / entry.name
            if entry.name.endswith(('-wal', '-shm', '-journal')):
                continue  # SQLite keeps these beside the target of a link.
            if link.exists():
                raise Trouble(f'both {entry} and {link} exist; remove the one that the pipeline shall not use')
            link.symlink_to(entry)
        databases = [connector.get('database') for connector in pipeline_folder.connectors_of(self.folder)]
        for script in sorted(self.folder.glob('*.sql')):
            if f'sqlite:{script.stem}.db' in databases:  # Another may be in the dialect of another database.
                self.make_database(script.stem)

    def prepare_installation(self) -> None:
        """Gives the directory what `edgelog setup` and an operator give a server: a CA and the connections."""
        shutil.rmtree(self.connections, ignore_errors=True)
        if self.given_connections:
            shutil.copytree(self.given_connections, self.connections)
        for name in pipeline_folder.connections_of(self.folder):
            if not (self.connections / f'{name}.toml').exists():
                self.make_database(name)
                write_text(self.connections / f'{name}.toml', f'database = "sqlite:{name}.db"\n')
        write_text(self.directory / 'etc/edgelog/connect.toml', self.lake.settings(self.brokers) if self.lake else '')
        (self.directory / 'queries').mkdir(exist_ok=True)
        if (self.authority / 'server').exists():
            return
        # Only its key is used, so nothing ever listens on these ports.
        enrol, mqtt, gateway = (str(self.base_port + UNUSED_PORT + step) for step in range(3))
        words = ['init', '127.0.0.1', '--port', enrol, '--mqtt-port', mqtt, '--gateway-listen', f'127.0.0.1:{gateway}']
        places = ['--dir', str(self.authority), '--mosquitto-dir', str(self.authority.with_name('edgelog-mosquitto'))]
        done = subprocess.run([self.bin / 'edgelog-enrol', *words, *places], capture_output=True, text=True, check=False)
        if done.returncode:
            raise Trouble(f'cannot make a CA for the pipeline: {done.stderr.strip()}')

    def write_sites(self) -> None:
        """Without bundles, because these sites read theirs from the folder."""
        columns = sorted({name for labels in self.labels.values() for name in labels})
        with (self.directory / 'sites.csv').open('w', encoding='utf-8', newline='') as file:
            table = csv.DictWriter(file, ['agent', 'bundle', *columns])
            table.writeheader()
            table.writerows({'agent': agent, **labels} for agent, labels in (self.labels or {'home': {}}).items())

    def apply_command(self) -> list[str | Path]:
        places: list[str | Path] = [self.folder, '--root', self.directory, '--sites', self.directory / 'sites.csv']
        return [self.bin / 'edgelog', 'apply', *places, *self.login('admin')]

    def check_bundles(self) -> None:
        """The sites' table of apply() names no bundle. A plan reads them all, before it fails to find a log."""
        nowhere = '--brokers', f'127.0.0.1:{self.base_port + UNUSED_PORT}', '--timeout', '1ms'
        command: list[str | Path] = [self.bin / 'edgelog', 'plan', self.folder, '--root', self.directory, *nowhere]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode == EXIT_WRONG_FOLDER:
            raise Trouble(f'--pipeline: {done.stderr.strip()}')

    def apply(self, seconds: float) -> None:
        """A job that fails is no reason to stop: its database may come later, and supervise() reports on it."""
        self.check_bundles()
        self.write_sites()
        flags = ['--wait', f'{seconds:.0f}s', '--timeout', '30s', *([] if os.isatty(0) else ['--yes'])]
        if subprocess.run([*self.apply_command(), *flags], stdout=2, check=False).returncode == EXIT_WRONG_FOLDER:
            raise Trouble(f'--pipeline: {self.folder} was not applied; correct it, or start afresh with another --data')

    def say_how_to_edit(self) -> None:
        if self.is_applied:
            command = shlex.join(map(str, self.apply_command()))
            say(f'after an edit of fleet/ or of a connection, start again; apply any other with: {command}')

    def start(self, seconds: float = 60) -> None:
        self.directory.mkdir(exist_ok=True)
        for link in self.directory.iterdir():
            if link.is_symlink():
                link.unlink()
        if self.is_applied:
            self.prepare_installation()
        else:
            self.link_own_files()
        for worker in self.workers:
            if self.security:
                self.security.add_user(worker.process.name, logins.ROLES[worker.process.name], self.brokers)
            if self.security and self.lake and worker is self.connect:
                self.security.add_user('connect', ('--role', 'lake', '--topics', '*'), self.brokers)
            worker.start(seconds)
        if self.is_applied:
            self.apply(seconds)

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
