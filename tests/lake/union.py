"""What the tests of union reads share: a secured log with sites, viewers and a console, and lakes beside it."""

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from procs import Process, Stack, get, write_text

from tests.support.estate import BASE, Estate, basic
from tests.support.harness import free_port, until

Json = dict[str, Any]


class Lake:
    def __init__(self, world: 'World', name: str, topics: list[str]) -> None:
        self.world, self.name, self.topics, self.folder = world, name, topics, world.folder / f'lake-{name}'
        self.admin, self.port, self.file = free_port(), free_port(), world.folder / f'{name}.connect.toml'
        self.process = Process(name, [world.bin / 'edgelog-connect', '--config', self.file], world.folder / f'{name}.log')
        world.started.callback(self.process.stop)

    def start(self, more: str = 'union_read = true', store: str = '', user: str = 'lake', commit_every: str = '100ms') -> 'Lake':
        log, store = self.world.log, store or f'url = "{self.folder}"'
        # Apache Kafka knows only admin by PLAIN, and Debian 12's librdkafka fails its SCRAM.
        login = log.login(user) if self.world.ours else log.login('admin', 'PLAIN')
        del login['sasl.password']
        login['sasl.password_file'] = log.password_file(login['sasl.username'])
        self.process.stop()
        write_text(
            self.file,
            f'brokers = {json.dumps(log.brokers.split(","))}\nadmin = "127.0.0.1:{self.admin}"\n'
            f'[lake.{self.name}]\ntopics = {json.dumps(self.topics)}\ncommit_every = "{commit_every}"\n{store}\n{more}\n'
            f'[lake.{self.name}.catalog]\nlisten = "127.0.0.1:{self.port}"\nurl = "https://localhost:{self.port}"\n'
            f'certificate_file = "{log.certificate}"\nkey_file = "{log.key}"\n'
            f'tokens_file = "{self.world.secret("token-of-the-lake")}"\n[kafka]\n"session.timeout.ms" = "6000"\n'
            + ''.join(f'"{key}" = "{value}"\n' for key, value in login.items()),
        )
        self.process.start()
        return self

    def states(self) -> list[tuple[str, str]]:
        status, text = get(f'http://127.0.0.1:{self.admin}/status')
        return [(one['state'], one['reason']) for one in json.loads(text)['connectors']] if status == 200 else []

    def await_reason(self, words: str) -> str:
        return until(
            lambda: next((reason for _, reason in self.states() if words in reason), ''),
            lambda: f'the lake says "{words}": {self.states()}\n{self.process.tail()}',
        )

    def positions(self, topic: str) -> dict[int, int]:
        return {index: at[0] for index, at in self.stored_positions(topic).items()}

    def epoch(self, topic: str, partition: int = 0) -> int:
        return self.stored_positions(topic)[partition][3]

    def stored_positions(self, topic: str) -> dict[int, list[int]]:
        folder = self.folder / 'topics' / topic / 'metadata'
        try:
            version = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
        except FileNotFoundError:
            return {}
        return {int(index): at for index, at in json.loads(version['properties']['edgelog.positions']).items()}

    def catch_up(self, topic: str) -> None:
        ends = self.world.ends(topic)
        until(
            lambda: self.positions(topic) == ends,
            lambda: f'{topic} is stored up to {ends}, not {self.positions(topic)}\n{self.process.tail()}',
        )

    def await_offer(self, topic: str, member: str = 'oldest_ms', above: Any = 0) -> None:
        def has_rows() -> bool:
            listed = self.world.run('consume', 'edgelog.connect.lakes', '--key', self.name, '--json').stdout.splitlines()
            offer = json.loads(listed[-1])['value'] if listed else {'topics': []}
            return any(one['name'] == topic and one.get(member, above) > above for one in offer['topics'])

        until(has_rows, lambda: f'{self.name} offers {topic}: {self.states()}\n{self.process.tail()}')


class Follower:
    """An application that stores its cursor with the events."""

    def __init__(self, world: 'World', topic: str, user: str = 'admin', limit: int = 2) -> None:
        self.world, self.topic, self.user, self.limit, self.cursor = world, topic, user, limit, ''
        self.answers: list[Json] = []

    def catch_up(self) -> list[Json]:
        """Returns all that it has ever got."""
        while True:
            answer = self.world.api(f'topics/{self.topic}/messages', self.user, wait_ms=0, limit=self.limit, after=self.cursor)
            self.answers.append(answer)
            self.cursor = answer['next'] or answer['end']
            if not answer['next']:
                return [one for each in self.answers for one in each['messages']]


class World(Estate):
    """The users `north` and `south` are the viewers of those sites."""

    def prepare(self) -> None:
        self.add_user('lake', 'lake', '--topics', '*')
        self.add_user('watch', 'watch', '--topics', '*')
        for site in ('north', 'south'):
            self.add_user(site, 'viewer', '--sites', site, '--topics', '*')
        self.watch = self.start(
            'watch',
            self.bin / 'edgelog',
            'watch',
            '--brokers',
            self.log.brokers,
            '--admin',
            f'127.0.0.1:{BASE + 801}',
            '--kafka-config',
            self.log.config('watch'),
        )

    def start_gateway(self, agents: list[str]) -> None:
        self.add_user('gateway', 'gateway')
        self.stack = Stack(
            self.bin, self.folder, BASE, agents, [], self.log.brokers, gateway_args=['--kafka-config', self.log.config('gateway')]
        )
        self.started.enter_context(self.stack).start(120)
        self.agents = {}

    def ends(self, topic: str) -> dict[int, int]:
        described = json.loads(self.edgelog('topic', 'describe', topic, '--json'))
        return {index: one['end'] for index, one in enumerate(described['partition_list'])}

    def trim(self, topic: str, starts: dict[int, int] | None = None) -> None:
        """Does at once what retention does. Each broker takes the partitions that it leads."""
        wanted = [{'index': index, 'offset': offset} for index, offset in (starts or self.ends(topic)).items()]
        done = set()
        for node in range(self.log.nodes):
            with self.log.connect('admin', node) as client:
                answer = client.call('DeleteRecords', 1, topics=[{'name': topic, 'partitions': wanted}], timeout_ms=30_000)
            done |= {one['index'] for one in answer['topics'][0]['partitions'] if not one['error']}
        assert len(done) == len(wanted), answer

    def produce(self, topic: str, records: list[Json]) -> None:
        from confluent_kafka import Producer

        producer = Producer({'bootstrap.servers': self.log.brokers, 'log_level': 2, **self.log.login('admin', 'PLAIN')})
        producer.list_topics(topic, 30)
        failures: list[object] = []
        for record in records:
            producer.produce(topic, on_delivery=lambda error, _: error and failures.append(error), **record)
        assert (producer.flush(120), failures) == (0, [])

    def back_up(self, name: str = 'backup') -> Path:
        self.edgelog('backup', self.folder / name, '--root', self.folder)
        return self.folder / name

    def restore(self, backup: Path, *flags: str, in_place: bool = False) -> str:
        self.log.stop()
        data = self.log.cluster.directory(0)
        if not in_place:
            shutil.rmtree(data)
            shutil.rmtree(self.folder / 'etc', ignore_errors=True)
        done = subprocess.run(
            [self.bin / 'edgelog', 'restore', backup, '--root', self.folder, '--data', data, *flags],
            input='',
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        self.start_log()
        return done.stdout

    def start_log(self) -> None:
        self.log.start()
        self.log.await_login()
        until(lambda: self.request('/api/v1/topics/doors/messages', basic('admin'))[0] == 200, 'the console reaches the log')

    def import_file(self, file: Path, site: str, topic: str) -> None:
        self.edgelog('import', file, '--site', site, '--topic', topic, '--yes', '--anyway')  # A lake may come later.

    def steps(self, path: str, user: str, **query: object) -> Iterator[Json]:
        cursor = ''
        while True:
            yield (step := self.api(path, user, cursor=cursor, **query))
            if not (cursor := step['next']):
                return

    def messages(self, topic: str, user: str = 'admin', **query: object) -> list[Json]:
        return [one for step in self.steps(f'topics/{topic}/messages', user, **query) for one in step['messages']]

    def chart(self, topic: str, user: str = 'admin', **query: object) -> dict[int, tuple[int, float, float, float]]:
        """The count, sum, least and greatest value of each bucket of twelve days."""
        buckets: dict[int, list[Json]] = {}
        for step in self.steps(f'topics/{topic}/series', user, step_ms=1 << 30, **query):
            assert 'missing' not in step, step
            for point in (point for series in step.get('series', [step]) for point in series['points']):
                buckets.setdefault(point['at_ms'], []).append(point)
        return {
            at: (
                sum(p['count'] for p in points),
                float(f'{sum(p["mean"] * p["count"] for p in points):.9g}'),
                min(p['min'] for p in points),
                max(p['max'] for p in points),
            )
            for at, points in buckets.items()
        }

    def ask(self, sql: str, *flags: str, user: str = 'admin') -> list[Json]:
        return [json.loads(line) for line in self.edgelog('query', sql, '--json', *flags, user=user).splitlines()]
