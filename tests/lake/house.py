"""The recorded house goes through real agents into a lake in a folder and a lake in a bucket.

  ./run e2e lake                      380,768 events, read by DuckDB and PyIceberg
  ./run e2e lake --full               Spark reads them too
  ./run e2e lake --short              9,000 events, without waiting until the sites are complete
  ./run e2e lake --log apache-kafka

One site has two agents. The other is cut off until the house has been played, and then delivers late. Two workers are
killed and frozen in turn. Each reader must find every row of the recording once, with its values and its own time: from
the folder, from the bucket, and through the catalog of each. No complete_until may ever pass a missing event.
Without the recording, a generated house is played."""

import collections
import contextlib
import gzip
import itertools
import json
import random
import signal
import subprocess
import sys
import tempfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import certificates
from procs import Process, Stack, Trouble, get, metrics, programs, raise_when_stopped, say, wait_until
from sites import Site, row_mapping

from tests.e2e.logs import ApacheKafka
from tests.support import buckets, harness, lake_readers
from tests.support.lake_readers import Bucket, Catalog, Folder

TOPICS = ['door-motion', 'climate', 'house']
SITES = {'house-1': 'nordwijk', 'house-2': 'nordwijk', 'house-3': 'late'}
TEXTS = ('loc', 'level', 'name', 'epoch', 'capability', 'attribute', 'unit')
TOKEN = 'a-token-for-this-test'


def generated_house(path, count):
    draw, start = random.Random(1), datetime(2023, 1, 20, tzinfo=UTC)
    with gzip.open(path, 'wt', encoding='utf-8') as file:
        file.write('loc\tlevel\tname\tepoch\tcapability\tattribute\tvalue\tunit\n')
        for number in range(count):
            attribute = draw.choice(['motion', 'temperature', 'battery'])
            value = (
                draw.choice(['active', 'inactive'])
                if attribute == 'motion' or draw.random() < 0.01
                else round(draw.uniform(0, 99), 1)
            )
            epoch = (start + timedelta(minutes=7 * number)).strftime('%Y-%m-%dT%H:%M:%SZ')
            file.write(f'küche\tground\tSensor {draw.randrange(30)}\t{epoch}\tsensor\t{attribute}\t{value}\t°C\n')
    return [path]


def comparable(value):
    try:
        return float(value)
    except ValueError:
        return value


def recorded_rows(files, limit):
    def lines():
        for path in files:
            with gzip.open(path, 'rt', encoding='utf-8', newline='\n') as file:
                yield from itertools.islice(file, 1, None)

    rows = ([cell.strip() for cell in line.rstrip('\n').split('\t')] for line in itertools.islice(lines(), limit or None))
    return collections.Counter((*row[:6], row[7], comparable(row[6]), row[2], datetime.fromisoformat(row[3])) for row in rows)


def as_recorded(row):
    """A value has one of three columns, depending on its type and on which type came first."""
    values = [row[name] for name in ('value', 'value_text', 'value_number') if row.get(name) is not None]
    (value,) = values or json.loads(row['misfits']).values()
    at = row['event_time']
    return (
        *(row[name] for name in TEXTS),
        comparable(value),
        row['device'],
        datetime.fromisoformat(at) if isinstance(at, str) else at,
    )


class Pipeline(contextlib.ExitStack):
    def __init__(self, args, folder):
        super().__init__()
        self.args, self.folder = args, folder
        self.claims = []  # site, complete_until, and how many of its events from before then the lake had
        self.disturbed = collections.Counter()

    def start(self):
        self.store = self.enter_context(buckets.SeaweedFS(self.folder))
        brokers = None
        if self.args.log == 'apache-kafka':
            log = ApacheKafka(self.args.bin, self.folder / 'kafka', self.args.base_port, 0)
            self.callback(log.stop)
            log.start()
            brokers = log.brokers
        self.stack = self.enter_context(
            Stack(self.args.bin, self.folder, self.args.base_port, list(SITES), [f'{topic}:3' for topic in TOPICS], brokers)
        ).start()
        self.sites = [Site(self.stack, k, agent, row_mapping('nordwijk'), site) for k, (agent, site) in enumerate(SITES.items())]
        for site in self.sites:
            self.callback(site.stop)
            site.start(300)
        self.authority = certificates.make_ca(self.folder)
        certificates.make_server(self.folder, ['127.0.0.1'])
        (self.folder / 'tokens').write_text(TOKEN)
        self.workers = [self.start_worker(k) for k in range(2)]

    def port(self, worker, what):
        return self.args.base_port + 810 + 3 * worker + ('admin', 'folder', 'bucket').index(what)

    def start_worker(self, k):
        text = (
            f'brokers = ["{self.stack.brokers}"]\nadmin = "127.0.0.1:{self.port(k, "admin")}"\n'
            '[kafka]\n"session.timeout.ms" = 6000\n"heartbeat.interval.ms" = 500\n'
        )
        for name, place in (('folder', f'url = "{self.folder}/lake"\n'), ('bucket', self.store.toml('lake'))):
            text += (
                f'[lake.{name}]\ntopics = {json.dumps(TOPICS)}\ncommit_every = "1s"\n{place}'
                f'[lake.{name}.catalog]\nlisten = "127.0.0.1:{self.port(k, name)}"\ntokens_file = "{self.folder}/tokens"\n'
                f'certificate_file = "{self.folder}/server.pem"\nkey_file = "{self.folder}/server.key"\n'
            )
        (config := self.folder / f'worker{k}.toml').write_text(text)
        worker = Process(
            f'worker{k}', [self.args.bin / 'edgelog-connect', '--config', config], self.stack.logs / f'worker{k}.log'
        )
        self.callback(worker.kill)
        return worker.start()

    def places(self, table):
        path = table.replace('.', '/', 1)
        return {
            'the folder': Folder(self.folder / 'lake' / path),
            'the bucket': Bucket(
                f's3://{self.store.bucket}/lake/{path}', self.store.endpoint, self.store.access_key, self.store.secret_key
            ),
            **{
                f"the {name}'s catalog": Catalog(f'https://127.0.0.1:{self.port(k, name)}', TOKEN, table, self.authority)
                for k, name in enumerate(('folder', 'bucket'))
            },
        }

    def rows_stored(self, k):
        """By lake, as worker k sees them."""
        status, text = get(f'http://127.0.0.1:{self.port(k, "admin")}/lakes')
        return [sum(table['rows'] for table in lake['tables']) for lake in json.loads(text)['lakes']] if status == 200 else []

    def count_before(self, site, until):
        query = f"SELECT count(*) AS n FROM {{table}} WHERE site = '{site}' AND arrival_time < '{until.isoformat()}'"
        return sum(lake_readers.duckdb_rows(self.places(f'topics.{topic}')['the folder'], query)[0]['n'] for topic in TOPICS)

    def note_claims(self):
        """Returns complete_until by site."""
        place = self.places('edgelog.sites')['the folder']
        if not (place.path / 'metadata/version-hint.text').exists():
            return {}
        sites = {row['site']: row['complete_until'] for row in lake_readers.duckdb_rows(place, 'SELECT * FROM {table}')}
        for site, until in sites.items():
            if until and (site, until) not in (claim[:2] for claim in self.claims):
                self.claims.append((site, until, self.count_before(site, until)))
        return sites

    def disturb(self, turn):
        """The other worker must take over from a frozen one, which then wakes in the middle of its work."""
        k, freezes = turn % 2, turn % 4 in (1, 2)
        worker, written = self.workers[k], f'http://127.0.0.1:{self.port(k, "admin")}'
        wait_until(lambda: len(self.rows_stored(k)) == 2, f'{worker.name} runs', 300, [worker])
        has_written = any(value for name, value in metrics(written).items() if name.startswith('edgelog_connect_records_total'))
        self.disturbed[('frozen' if freezes else 'killed') + ('' if has_written else ' before it wrote')] += 1
        if freezes:
            worker.signal(signal.SIGSTOP)
            time.sleep(9)  # longer than its session
            worker.signal(signal.SIGCONT)
        else:
            worker.kill()
            worker.start()
        time.sleep(random.Random(turn).uniform(1, 4))
        self.note_claims()

    def play(self, files, total):
        late = self.sites[-1]
        late.link.cut()
        seconds = 12 if self.args.short else 70
        for site in self.sites:
            site.play(
                'nordwijk',
                '--part',
                f'{site.k}/3',
                '--rate',
                str(total // 3 // seconds),
                '--rows',
                str(total),
                '--resend',
                '1s',
                *(part for file in files for part in ('--input', file)),
            )
        wait_until(lambda: any(self.rows_stored(0)), 'the first rows', 300, self.workers)
        turns = itertools.count()
        while any(site.devices.running() for site in self.sites) or sum(self.disturbed.values()) < 2:
            self.disturb(turn := next(turns))
            say(f'disturbance {turn + 1}: the lakes have {self.rows_stored(1 - turn % 2)} of {total:,} rows')
            if turn > 200:
                raise Trouble('the devices do not finish')
        played = datetime.now(UTC)
        if max(harness.until(lambda: self.rows_stored(0) + self.rows_stored(1), 'a worker answers')) >= total:
            raise Trouble('the late site has delivered although its link is cut')
        late.link.restore()
        self.disturb(next(turns))
        wait_until(
            lambda: time.sleep(0.3) or [min(self.rows_stored(k), default=0) >= total for k in (0, 1)] == [True, True],
            'both lakes have every row',
            600,
            self.workers,
        )
        return played

    def call_sites(self):
        """Asks for heartbeats as a gateway does. A quiet site would send its next one in 15 minutes."""
        for agent in SITES:
            subprocess.run(
                [
                    'mosquitto_pub',
                    '-h',
                    '127.0.0.1',
                    '-p',
                    str(self.stack.ports.mqtt),
                    '-u',
                    'gateway',
                    '-t',
                    f'edgelog/1/ack/{agent}',
                    '-P',
                    Path(self.stack.passwords['gateway']).read_text().strip(),
                    '-m',
                    '\x03',
                ],
                check=True,
                timeout=60,
            )

    def await_complete(self, played):
        say('waiting until both sites are complete, which takes a minute and a heartbeat')

        def complete():
            self.call_sites()
            time.sleep(3)
            sites = self.note_claims()
            return set(sites) == set(SITES.values()) and all(until and until > played for until in sites.values())

        wait_until(complete, 'complete_until passes the last event', 400, self.workers)


def compare(reader, place, rows, expected):
    found = collections.Counter(map(as_recorded, rows))
    missing, surplus = expected - found, found - expected
    say(
        f'{reader}, from {place}: {found.total():,} rows, {missing.total()} missing, {surplus.total()} too many'
        + ''.join(f'\n  {what}: {next(iter(some))}' for what, some in (('missing', missing), ('too many', surplus)) if some)
    )
    return not missing and not surplus


def read_everywhere(pipeline, expected):
    good, everything = True, 'SELECT * FROM {table}'
    for name in pipeline.places('topics.any'):
        tables = [pipeline.places(f'topics.{topic}')[name] for topic in TOPICS]
        answers = {
            'DuckDB': (lake_readers.duckdb_rows(table, everything) for table in tables),
            'PyIceberg': map(lake_readers.pyiceberg_rows, tables),
        }
        if pipeline.args.full:
            answers['Spark'] = lake_readers.spark_rows(*((table, everything) for table in tables))
        for reader, rows in answers.items():
            good &= compare(reader, name, itertools.chain.from_iterable(rows), expected)
    return good


def main():
    parser = harness.parser(__doc__)
    parser.set_defaults(bin=None)
    parser.add_argument('--short', action='store_true', help='9,000 events')
    parser.add_argument('--full', action='store_true', help='also read with Spark')
    parser.add_argument('--log', choices=('cloud-broker', 'apache-kafka'), default='cloud-broker')
    parser.add_argument('--base-port', type=int, default=27_100)
    args = parser.parse_args()
    lake_readers.require(spark=args.full)
    args.bin = programs(args.bin)
    raise_when_stopped()
    with tempfile.TemporaryDirectory(prefix='edgelog-lake.') as folder, Pipeline(args, Path(folder)) as pipeline:
        files = sorted((harness.SHARED_DATA / 'nordwijk').glob('smartthings.*.tsv.gz')) or generated_house(
            Path(folder, 'house.tsv.gz'), 100_000
        )
        expected = recorded_rows(files, 9000 if args.short else 0)
        pipeline.start()
        played = pipeline.play(files, expected.total())
        if not args.short:
            pipeline.await_complete(played)
        early = [claim for claim in pipeline.claims if claim[2] != pipeline.count_before(*claim[:2])]
        say(f'workers: {dict(pipeline.disturbed)}')
        if not args.short:
            say(f'{len(pipeline.claims)} values of complete_until, {len(early)} too early {early or ""}')
        good = read_everywhere(pipeline, expected) and not early
    say('ok' if good else 'FAILED')
    return 0 if good else 1


if __name__ == '__main__':
    try:
        sys.exit(main())
    except Trouble as error:
        sys.exit(str(error))
