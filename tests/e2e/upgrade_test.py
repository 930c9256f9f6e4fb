"""Upgrades a whole installation of 0.3 or 0.4 to this version under traffic, one program at a time, as docs/upgrade.md says.

Every event must arrive once: in the topic, in the results of two queries and in the sinks' tables, and from 0.4 also in the
lake and in the tier. One site is offline throughout, and is upgraded with its backlog.

  ./run test tests/e2e/upgrade_test.py -k From04               builds the release once, into build/released
  ./run test tests/e2e/upgrade_test.py From03 --old DIR     takes its programs from DIR
"""
import collections
import json
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable

import pytest
from procs import Process, ready, say, wait_until, write_text
from sites import Site

from tests.broker.tiered_test import remote_flags, tier_metric
from tests.broker.upgrading import build_release, stop_for_upgrade
from tests.e2e.upgrade_world import TIMEOUT, TOPIC, WINDOW_MS, Installation
from tests.support import buckets, harness, lake_readers

pytestmark = pytest.mark.full

PROGRAMS = ('edgelog', 'edgelog-agent', 'edgelog-broker', 'edgelog-connect', 'edgelog-gateway', 'edgelog-streams')
PAGE = (harness.ROOT / 'docs/upgrade.md').read_text()
Event = tuple[str, int]  # a device's key and the event's number


def follow(instruction: str) -> str:
    """Announces a step in the words of the page, so that a change of the page fails the test until the step follows it."""
    assert instruction in PAGE, f'docs/upgrade.md no longer says: {instruction}'
    say(f'{time.strftime("%T")} {instruction}')
    return instruction


def records(brokers: str, topic: str, *flags: object) -> list[dict]:
    """Every committed record, as kcat reads it from offset 0."""
    done = subprocess.run(['kcat', *map(str, flags), '-b', brokers, '-C', '-t', topic, '-o', '0', '-e', '-q', '-J', '-X',
                           'check.crcs=true', '-X', 'auto.offset.reset=error'], capture_output=True, timeout=TIMEOUT)
    assert done.returncode == 0, done.stderr
    found = map(json.loads, done.stdout.decode('latin-1').split('\n')[:-1])  # headers are binary
    return [{**record, **json.loads(record['payload'])} for record in found]


def events_of(rows: Iterable[dict]) -> list[Event]:
    return [(row['key'], int(row['number'])) for row in rows]


class Upgrade(harness.TestCase):
    commit: str
    history: bool  # whether the release has a lake and a tier

    def setUp(self) -> None:
        super().setUp()
        if self.history:
            lake_readers.require()
        old = self.args.old or build_release(self.commit, PROGRAMS) or harness.skip(f'needs {self.commit} in git, or --old')
        self.world = self.enterContext(Installation(old.absolute(), self.folder, history=self.history))

    def run_upgrade(self) -> None:
        try:
            self.world.start()
            offline = self.make_history()
            self.prepare()
            self.upgrade_servers(offline)
            self.finish_servers()
            self.upgrade_sites(offline)
            self.replace_table_of_results()
            self.await_health()
            self.check_events()
        except BaseException:
            kept = shutil.copytree(self.folder / 'logs', tempfile.mkdtemp(prefix='edgelog-upgrade-'), dirs_exist_ok=True)
            say(f'the logs are kept in {kept}')
            raise

    def interrupt(self, site: Site) -> None:
        """Keeps the site offline until windows have closed without it, so that its return corrects them."""
        site.link.cut()
        for _ in range(2):
            self.world.await_flow(without=site)
        site.link.restore()
        self.world.await_flow()

    def make_history(self) -> Site:
        """Lets the release store events and corrections. Returns the site that is offline from now on."""
        self.world.await_flow()
        self.interrupt(self.world.sites[0])
        if self.history:
            harness.until(lambda: any(key.endswith('.batches') for key in self.world.store.objects('log')), 'an upload', TIMEOUT)
        self.world.sites[-1].link.cut()
        return self.world.sites[-1]

    def prepare(self) -> None:
        follow('edgelog-streams --queries /etc/edgelog/queries --check-config')
        done = self.call('edgelog-streams', '--queries', self.folder / 'queries', '--check-config')
        self.assertEqual(done.returncode, 0, done.stderr)

    def upgrade(self, process: Process) -> None:
        say(f'{time.strftime("%T")}   {process.name}')
        stop_for_upgrade(process, self.bin)
        process.start()

    def upgrade_servers(self, offline: Site) -> None:
        follow('Upgrade the servers one at a time')
        world = self.world
        world.command = self.bin / 'edgelog'
        world.stack.mosquitto.stop()
        world.stack.mosquitto.start()
        for index, broker in enumerate(world.brokers.processes):
            services = [broker, world.connects[index], world.stack.gateways[index], world.streams[index]]
            for process in services[index:] + services[:index]:  # apt promises no order
                self.upgrade(process)
                world.await_flow(without=offline)
            follow("when the upgraded broker's `/readyz` returns 200")
            world.brokers.await_ready(index, TIMEOUT)

    def finish_servers(self) -> None:
        follow('Without setup, run `edgelog audit --enable`')
        self.world.edgelog('audit', '--enable')
        if self.history:
            follow('give it the role again with the upgraded `edgelog user add`')
            self.world.add_user('connect')

    def upgrade_sites(self, offline: Site) -> None:
        follow('Upgrade the sites')
        for site in self.world.sites:
            self.world.await_flow(without=offline)
            self.upgrade(site.agent)
            for device in self.world.devices:
                if device.site is site:  # The new agent must know a repeat of what the old one stored.
                    harness.until(lambda device=device: device.attempt(1), f'{device.key} repeats an event', TIMEOUT)
        offline.link.restore()
        self.world.await_flow()

    def replace_table_of_results(self) -> None:
        world = self.world
        follow('`edgelog status` warns after the next correction')

        def warns_after_outage() -> bool:
            """An outage that begins between two windows replaces no result, so it may take more than one."""
            self.interrupt(world.sites[0])
            return 'a new name and a new table' in world.status().stdout
        harness.until(warns_after_outage, lambda: world.status().stdout, TIMEOUT, 2)
        follow('give the sink a new name and a new table')
        world.sinks['current_counts'] = world.sinks.pop('counts')
        world.write_connect_config()
        for worker in world.connects:
            self.assertEqual(worker.stop(TIMEOUT), 0)
            worker.start()
        self.interrupt(world.sites[0])
        follow("When `edgelog group list` shows the old sink's group as empty")
        harness.until(lambda: 'connect-counts' in self.empty_groups(), 'the last member leaves or times out', TIMEOUT, 2)
        world.edgelog(*follow('edgelog group delete connect-NAME').replace('NAME', 'counts').split()[1:], '--yes')

    def await_health(self) -> None:
        follow('Run `sudo edgelog status`')
        harness.until(lambda: not self.world.unready(), self.world.unready, TIMEOUT, 2)
        harness.until(lambda: self.world.status().returncode == 0, lambda: self.world.status().stdout, TIMEOUT, 2)
        self.assertEqual(self.empty_groups(), [], 'their lag would raise an alert later')

    def empty_groups(self) -> list[str]:
        groups = map(json.loads, self.world.edgelog('group', 'list', '--json').splitlines())
        return [group['name'] for group in groups if group['state'] == 'empty']

    def read(self, topic: str) -> list[dict]:
        return records(self.world.brokers.bootstrap, topic, '-F', self.world.security.properties)

    def assert_once(self, place: str, found: Iterable, expected: Iterable) -> None:
        found, expected = collections.Counter(found), collections.Counter(expected)
        missing, surplus = expected - found, found - expected
        say(f'{place}: {found.total()} of {expected.total()}, {missing.total()} missing, {surplus.total()} too many')
        self.assertEqual((sorted(missing)[:10], sorted(surplus)[:10]), ([], []), f'missing and too many in {place}')

    def check_events(self) -> None:
        world = self.world
        sent = world.stop_devices()
        world.await_flow()
        stored = self.read(TOPIC)
        self.assert_once('the topic', events_of(stored), sent)
        self.assertEqual(sorted(events_of(stored), key=lambda event: event[0]), sorted(sent), 'the order of each device')
        self.assert_once('the results of copies', events_of(self.read('copies')), sent)
        for table in (TOPIC, 'copies'):
            rows = world.database.sql(f'SELECT key, number::bigint FROM {table}')
            self.assert_once(f'the table {table}', ((key, int(number)) for key, number in rows), sent)
        self.check_windows(stored)
        for topic in world.edgelog('topic', 'list', '--show', 'all', '--names').split():
            if topic.endswith(('.gaps', '.dead-letters')):
                self.assertEqual(self.read(topic), [], topic)
        if self.history:
            self.check_lake(sent)
            self.check_tier(stored)

    def check_windows(self, stored: list[dict]) -> None:
        numbers, results = collections.defaultdict(list), collections.defaultdict(list)
        for record in stored:
            numbers[record['key'], record['ts'] // WINDOW_MS * WINDOW_MS].append(record['number'])
        expected = [(*window, len(each), sum(each)) for window, each in numbers.items()]
        for result in self.read('counts'):
            results[result['key'], result['window_start_ms']].append((result['events'], result['total']))
        self.assert_once('the results of counts', ((*window, *each[-1]) for window, each in results.items()), expected)
        self.assertEqual({window: each for window, each in results.items() if len(set(each)) < len(each)}, {}, 'written twice')
        rows = self.world.database.sql('SELECT key, window_start_ms::bigint, events::bigint, total::bigint FROM current_counts')
        self.assert_once('the table current_counts', ((key, *map(int, values)) for key, *values in rows), expected)

    def check_lake(self, sent: list[Event]) -> None:
        table = lake_readers.Folder(self.world.lake / 'topics' / TOPIC)
        readers = {'DuckDB': lake_readers.duckdb_rows(table, 'SELECT * FROM {table}'),
                   'PyIceberg': lake_readers.pyiceberg_rows(table)}
        for reader, rows in readers.items():
            self.assert_once(f'the lake, by {reader}', ((f'{row["site"]}/{row["device"]}', int(row['number'])) for row in rows),
                             sent)
        self.assertEqual(lake_readers.pyiceberg_rows(lake_readers.Folder(self.world.lake / 'edgelog/gaps')), [])

    def check_tier(self, stored: list[dict]) -> None:
        """Reads the topic from a broker that has nothing but the bucket."""
        world, root = self.world, self.folder / 'rehearsal'
        self.assertGreater(tier_metric(world.brokers.admins(), 'downloaded_bytes_total'), 0)
        ends = {record['partition']: record['offset'] + 1 for record in stored}

        def has_everything() -> bool:
            shutil.rmtree(root, ignore_errors=True)
            write_text(root / 'etc/edgelog/broker.toml', '[remote]\n' + world.store.toml('log'))
            self.report = world.attempt('restore', world.store.settings('log')['url'], '--root', root, '--data', root / 'data')
            found = dict(re.findall(rf'{TOPIC}-(\d+): .*offset (\d+)', self.report.stdout))
            return all(int(found.get(str(partition), 0)) >= end for partition, end in ends.items())
        harness.until(has_everything, lambda: f'the bucket reaches {ends}: {self.report}', TIMEOUT, 2)
        address, admin = (f'127.0.0.1:{port}' for port in buckets.distinct_ports(2))
        broker = self.start('rehearsal', self.bin / 'edgelog-broker', '--data', root / 'data', '--listen', address, '--admin',
                            admin, *remote_flags(world.store.settings('log')))
        wait_until(lambda: ready(f'http://{admin}'), 'the restored broker is ready', TIMEOUT, [broker])
        self.assert_once('the tier', events_of(records(address, TOPIC)), events_of(stored))


class From04(Upgrade):
    commit, history = '203ac82d', True

    def test_every_event_arrives_once(self) -> None:
        self.run_upgrade()


class From03(Upgrade):
    commit, history = '79aa7bc', False

    def prepare(self) -> None:
        self.world.edgelog(*follow('sudo edgelog topic set doors segment.ms=604800000 segment.bytes=1073741824').split()[2:])
        super().prepare()
        follow('Look for `*` and `ANONYMOUS` in `edgelog user list`')
        self.assertFalse({'*', 'ANONYMOUS'} & set(self.world.edgelog('user', 'list', '--names').split()))

    def finish_servers(self) -> None:
        follow('Repeat `edgelog user add` for a gateway that is limited by `--topics`')
        self.world.add_user('gateway')
        self.world.edgelog(*follow('edgelog topic expire').split()[1:], '--yes')
        super().finish_servers()

    def test_every_event_arrives_once(self) -> None:
        self.run_upgrade()
