"""Upgrades a whole installation of the last release under traffic, one program at a time, as docs/install/upgrade.md says.

Every event must arrive once: in the topic, in the results of two queries, in the sinks' tables, in the lake and in the tier.
One site is offline throughout, and is upgraded with its backlog. Open alarms must stay open, each viewer and token must see
the same buildings and topics as before, and each command must reach its device once.

  ./run test tests/e2e/upgrade_test.py               builds the release once, into build/released
  ./run test tests/e2e/upgrade_test.py --old DIR     takes its programs from DIR
"""

import collections
import json
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Iterable
from pathlib import Path

import pytest
from procs import Process, metrics, ready, say, wait_until, write_text

from tests.broker.tiered_test import remote_flags, tier_metric
from tests.broker.upgrading import build_release, stop_for_upgrade
from tests.e2e.upgrade_estate import QUIET_TOPICS, EnrolledSite, Estate
from tests.e2e.upgrade_sight import EVERYWHERE, OF_ALL_TOPICS, PASSWORD, TOKENS, VIEWERS, Audience, Sight
from tests.e2e.upgrade_world import QUERIES, TIMEOUT, TOPIC, WINDOW_MS, post
from tests.support import buckets, harness, lake_readers
from tests.support.released_tree import RELEASE
from tests.support.thermostat import Thermostats

pytestmark = pytest.mark.full

PROGRAMS = tuple(f'edgelog{name}' for name in ('', '-agent', '-broker', '-connect', '-enrol', '-gateway', '-streams'))
PAGE = (harness.ROOT / 'docs/install/upgrade.md').read_text()
SMOKE = [(building, 'Smoke') for building in EVERYWHERE]
Event = tuple[str, int]  # a device's key and the event's number


def follow(instruction: str) -> str:
    """Announces a step in the words of the page, so that a change of the page fails the test until the step follows it."""
    assert instruction in PAGE, f'docs/install/upgrade.md no longer says: {instruction}'
    say(f'{time.strftime("%T")} {instruction}')
    return instruction


def records(brokers: str, topic: str, *flags: object) -> list[dict]:
    """Every committed record, as kcat reads it from offset 0."""
    done = subprocess.run(
        [
            'kcat',
            *map(str, flags),
            '-b',
            brokers,
            '-C',
            '-t',
            topic,
            '-o',
            '0',
            '-e',
            '-q',
            '-J',
            '-X',
            'check.crcs=true',
            '-X',
            'auto.offset.reset=error',
        ],
        capture_output=True,
        timeout=TIMEOUT,
    )
    assert done.returncode == 0, done.stderr
    found = map(json.loads, done.stdout.decode('latin-1').split('\n')[:-1])  # headers are binary
    return [{**record, **json.loads(record['payload'])} for record in found]


def events_of(rows: Iterable[dict]) -> list[Event]:
    return [(row['key'], int(row['number'])) for row in rows]


@pytest.mark.needs('garage', 'lake_readers')
class Upgrade(harness.TestCase):
    """The steps of the upgrade, and the checks of the events."""

    def setUp(self) -> None:
        super().setUp()
        lake_readers.require()
        old = self.args.old or build_release(*PROGRAMS) or harness.skip(f'needs {RELEASE} in git, or --old')
        self.world = self.enterContext(Estate(old.absolute(), self.folder))

    def run_upgrade(self) -> None:
        self.perform('start the release', self.world.start)
        self.perform('store a history', self.make_history)
        self.perform('prepare the upgrade', self.prepare)
        offline = self.world.sites[-1]
        self.upgrade_servers(offline)
        self.perform('finish the servers', self.finish_servers)
        self.upgrade_sites(offline)
        self.finish()

    def perform(self, step: str, work: Callable[..., None], *arguments: object) -> None:
        say(f'{time.strftime("%T")} step: {step}')
        try:
            work(*arguments)
        except BaseException as error:
            if not isinstance(error, unittest.SkipTest):
                error.add_note(f'The step "{step}" failed. The logs are kept in {self.keep_logs()}')
            raise

    def keep_logs(self) -> Path:
        kept = Path(tempfile.mkdtemp(prefix='edgelog-upgrade-'))
        for pattern in ('*.log', 'garage/*.log', 'logs/**/*.log'):
            for log in self.folder.glob(pattern):
                shutil.copy(log, kept / '-'.join(log.relative_to(self.folder).parts).removeprefix('logs-'))
        return kept

    def interrupt(self, site: EnrolledSite) -> None:
        """Keeps the site offline until windows have closed without it, so that its return corrects them."""
        site.link.cut()
        for _ in range(2):
            self.world.await_flow(without=site)
        site.link.restore()
        self.world.await_flow()

    def make_history(self) -> None:
        """Lets the release store events and corrections. The last site is offline from now on."""
        self.world.await_flow()
        self.interrupt(self.world.sites[0])
        self.world.sites[-1].link.cut()

    def prepare(self) -> None:
        follow('Run `sudo edgelog backup FILE`')
        self.backup = self.folder / 'before.backup', '--root', self.folder / 'no-settings'
        self.backup[-1].mkdir()
        self.world.edgelog('backup', *self.backup)

    def upgrade(self, process: Process) -> None:
        stop_for_upgrade(process, self.bin)
        process.start()

    def upgrade_servers(self, offline: EnrolledSite) -> None:
        follow('Upgrade the servers one at a time')
        world = self.world
        world.command = self.bin / 'edgelog'
        for index in range(3):
            services = world.services(index)
            first = index * len(services) // 3
            for process in services[first:] + services[:first]:  # apt promises no order
                self.perform(f'upgrade {process.name} on server {index + 1}', self.upgrade_service, process, offline)
            follow("when the upgraded broker's `/readyz` returns 200")
            self.perform(f'wait for server {index + 1}', world.brokers.await_ready, index, TIMEOUT)

    def upgrade_service(self, process: Process, offline: EnrolledSite) -> None:
        self.upgrade(process)
        self.check_step(offline)

    def check_step(self, offline: EnrolledSite | None) -> None:
        self.world.await_flow(without=offline)

    def finish_servers(self) -> None:
        """The changelog's steps. The queries have run without these lines, and must have kept their rules until now."""
        world = self.world
        for user in world.roles:
            world.add_user(user)
        for file in self.folder.glob('queries/*.toml'):
            file.write_text(file.read_text() + 'time = "record"\nstrict = false\n')
        for worker in world.streams:
            self.assertEqual(worker.stop(TIMEOUT), 0)
            worker.start()
            self.check_step(world.sites[-1])
        expected = {f'{kind}/server-{number}': True for kind in ('connect', 'streams') for number in (1, 2, 3)}
        harness.until(lambda: self.announced() == expected, lambda: f'{expected}, not {self.announced()}', TIMEOUT, 1)

    def announced(self) -> dict[str, bool]:
        """Whether each worker raises alerts."""
        rows = map(json.loads, self.world.answer('worker', 'list', '--json').splitlines())
        return {row['name']: row['watched'] for row in rows}

    def upgrade_sites(self, offline: EnrolledSite) -> None:
        follow('Upgrade the sites')
        for site in self.world.sites:
            self.perform(f'upgrade {site.agent_id}', self.upgrade_site, site, offline)
        offline.link.restore()
        self.perform(f'take the backlog of {offline.agent_id}', self.check_step, None)

    def upgrade_site(self, site: EnrolledSite, offline: EnrolledSite) -> None:
        self.upgrade(site.agent)
        for device in self.world.devices:
            if device.site is site:  # The new agent must know a repeat of what the old one stored.
                harness.until(lambda device=device: device.attempt(1), f'{device.key} repeats an event', TIMEOUT)
        self.check_step(offline)

    def finish(self) -> None:
        self.perform('wait for health', self.await_health)
        self.perform('count the events', self.check_events)
        self.perform('read the lake', self.check_lake)
        self.perform('restore the tier', self.check_tier)

    def await_health(self) -> None:
        follow('Run `sudo edgelog status`')
        harness.until(lambda: not self.world.unready(), self.world.unready, TIMEOUT, 2)
        harness.until(lambda: self.world.status().returncode == 0, lambda: self.world.status().stdout, TIMEOUT, 2)
        self.assertEqual(self.empty_groups(), [], 'their lag would raise an alert later')

    def empty_groups(self) -> list[str]:
        groups = map(json.loads, self.world.answer('group', 'list', '--json').splitlines())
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
        world.stop_devices()
        world.await_flow()
        sent, stored = world.sent(), self.read(TOPIC)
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

    def check_windows(self, stored: list[dict]) -> None:
        numbers, results = collections.defaultdict(list), collections.defaultdict(list)
        for record in stored:
            numbers[record['key'], record['ts'] // WINDOW_MS * WINDOW_MS].append(record['number'])
        expected = [(*window, len(each), sum(each)) for window, each in numbers.items()]
        for result in self.read('counts'):
            results[result['key'], result['window_start_ms']].append((result['events'], result['total']))
        self.assert_once('the results of counts', ((*window, *each[-1]) for window, each in results.items()), expected)
        self.assertEqual({window: each for window, each in results.items() if len(set(each)) < len(each)}, {}, 'written twice')
        rows = self.world.database.sql('SELECT key, window_start_ms::bigint, events::bigint, total::bigint FROM counts')
        self.assert_once('the table counts', ((key, *map(int, values)) for key, *values in rows), expected)

    def check_lake(self) -> None:
        table = lake_readers.Folder(self.world.lake / 'topics' / TOPIC)
        readers = {
            'DuckDB': lake_readers.duckdb_rows(table, 'SELECT * FROM {table}'),
            'PyIceberg': lake_readers.pyiceberg_rows(table),
        }
        for reader, rows in readers.items():
            self.assert_once(
                f'the lake, by {reader}',
                ((f'{row["site"]}/{row["device"]}', int(row['number'])) for row in rows),
                self.world.sent(),
            )
        self.assertEqual(lake_readers.pyiceberg_rows(lake_readers.Folder(self.world.lake / 'edgelog/gaps')), [])

    def check_tier(self) -> None:
        """Reads the topic from a broker that has nothing but the bucket."""
        world, root = self.world, self.folder / 'rehearsal'
        self.assertGreater(tier_metric(world.brokers.admins(), 'downloaded_bytes_total'), 0)
        offsets = json.loads(world.answer('topic', 'describe', TOPIC, '--json'))['events']
        restores: list[subprocess.CompletedProcess[str]] = []

        def has_everything() -> bool:
            shutil.rmtree(root, ignore_errors=True)
            write_text(root / 'etc/edgelog/broker.toml', '[remote]\n' + world.store.toml('log'))
            restores.append(world.attempt('restore', world.store.settings('log')['url'], '--root', root, '--data', root / 'data'))
            afterwards = re.findall(rf'^ *{TOPIC} +\S+ +([\d,]+) ', restores[-1].stdout, re.M)
            return restores[-1].returncode == 0 and any(int(count.replace(',', '')) >= offsets for count in afterwards)

        harness.until(has_everything, lambda: f'the bucket has {offsets} offsets: {restores[-1]}', TIMEOUT, 2)
        address, admin = (f'127.0.0.1:{port}' for port in buckets.distinct_ports(2))
        broker = self.start(
            'rehearsal',
            self.bin / 'edgelog-broker',
            '--data',
            root / 'data',
            '--listen',
            address,
            '--admin',
            admin,
            *remote_flags(world.store.settings('log')),
        )
        wait_until(lambda: ready(f'http://{admin}'), 'the restored broker is ready', TIMEOUT, [broker])
        self.assert_once('the tier', events_of(records(address, TOPIC)), world.sent())


class EstateUpgrade(Upgrade):
    """Adds the checks of alarms, viewers, enrolment and the backup."""

    def setUp(self) -> None:
        super().setUp()
        self.alarms: dict[tuple[str, str], str] = {}  # those that are known to be open
        self.reported: list[tuple[str, str]] = []  # the topic and the key of each event in the quiet topics

    def report(self, site: EnrolledSite, topic: str, device: str, **event: object) -> None:
        self.assertTrue(post(site, f'events/{topic}/{device}', event, f'report-{len(self.reported)}'))
        self.reported.append((topic, f'{self.world.building(site)}/{device}'))

    def await_alarms(self, *wanted: tuple[str, str]) -> None:
        """Waits until exactly these are open and sent. Those that were open before must still have their ids."""
        world = self.world
        harness.until(
            lambda: set(world.open_alarms()) == set(wanted) <= set(world.notified('opened')),
            lambda: f'{wanted}; open: {world.open_alarms()}; sent: {world.notified("opened")}',
            TIMEOUT,
            1,
        )
        before, self.alarms = self.alarms, world.open_alarms()
        self.assertLessEqual(before.items(), self.alarms.items())

    def check_sight(self, audience: Audience, console: str) -> None:
        """No answer may show too much. One may show too little, since the console has just started or lost its broker."""
        required, answers = {each for each in audience.may_see() if self.alarms or each[0] != 'alarms'}, []

        def sees_all() -> bool:
            try:
                answers.append(sight := audience.sees(console))
            except OSError as error:
                answers.append(error)
                return False
            self.assertEqual(sight - audience.may_see(), set(), f'{audience.name} sees too much at {console}')
            return required <= sight

        harness.until(sees_all, lambda: f'{audience.name} sees {required} at {console}, not only {answers[-1]}', TIMEOUT, 1)

    def check_step(self, offline: EnrolledSite | None) -> None:
        super().check_step(offline)
        if self.alarms:
            self.assertLessEqual(self.alarms.items(), self.world.open_alarms().items())

    def check_console(self, index: int) -> None:
        for audience in (*TOKENS, *VIEWERS):
            self.check_sight(audience, self.world.consoles[index].url)

    def upgrade(self, process: Process) -> None:
        super().upgrade(process)
        for index, (console, watch) in enumerate(zip(self.world.consoles, self.world.watchers, strict=True)):
            if process is console.process:
                self.check_console(index)
            elif process is watch.process:
                self.check_console((index + 1) % 3)  # Twice that is an old console beside a new watcher.

    def add_viewer(self, viewer: Audience) -> None:
        self.world.edgelog(
            'user',
            'add',
            viewer.name,
            '--role',
            'viewer',
            '--sites',
            viewer.sites,
            '--topics',
            ','.join(viewer.topics),
            '--password-file',
            write_text(self.folder / 'viewer.password', PASSWORD),
        )

    def furnish(self) -> None:
        self.world.use_logins()
        for viewer in VIEWERS:
            self.add_viewer(viewer)
        for site in self.world.sites:
            self.report(site, 'climate', 'hall', temperature_c=21.5)
            self.report(site, 'alarms', 'kitchen', smoke=True)
        self.await_alarms(*SMOKE)

    def make_history(self) -> None:
        world = self.world
        self.furnish()
        self.check_console(0)
        harness.until(lambda: any(key.endswith('.batches') for key in world.store.objects('log')), 'an upload', TIMEOUT)
        self.unused_code = world.invite('box-4')
        self.stolen = world.make_site(4, 'stolen')
        self.addCleanup(self.stolen.stop)
        world.servers[0].run('revoke', 'stolen')
        super().make_history()
        offline = world.sites[-1]
        harness.until(lambda: metrics(offline.admin).get('edgelog_agent_uplink_connected') == 0, 'the link is down', TIMEOUT)
        self.report(offline, 'alarms', 'cellar', water_leak=True)

    def finish_servers(self) -> None:
        super().finish_servers()
        self.await_alarms(*SMOKE)
        for server in self.world.servers:
            server.program = self.bin / 'edgelog-enrol'
        certificate = self.world.sites[0].certificate
        before = certificate.read_text()
        harness.until(lambda: certificate.read_text() != before, 'an old agent renews at a new server', TIMEOUT)

    def finish(self) -> None:
        self.perform('ask the viewers and tokens', self.check_console, 1)
        self.perform('end the alarms', self.end_alarms)
        super().finish()
        self.perform('enrol with an old code', self.check_enrolment)
        self.perform('count the quiet topics', self.check_quiet_topics)
        self.perform('restore a topic from the backup of the release', self.check_backup)

    def check_backup(self) -> None:
        """The leak was still at the offline site."""
        self.world.edgelog('restore', *self.backup, '--topic', 'alarms', '--as', 'earlier')
        found = [(record['key'], record['smoke']) for record in self.read('earlier')]
        self.assert_once('the backup', found, [(f'{building}/kitchen', True) for building in EVERYWHERE])

    def check_quiet_topics(self) -> None:
        found = [(topic, record['key']) for topic in QUIET_TOPICS for record in self.read(topic)]
        self.assert_once('the quiet topics', found, self.reported)

    def end_alarms(self) -> None:
        """The detectors end the alarms that they raised before the upgrade. Each was sent once, and so is its end."""
        world, alarms = self.world, sorted([*SMOKE, ('east', 'Water leak')])
        self.await_alarms(*alarms)
        self.assertEqual(world.notified('resolved'), [])
        for site in world.sites:
            self.report(site, 'alarms', 'kitchen', smoke=False)
        self.report(world.sites[-1], 'alarms', 'cellar', water_leak=False)
        harness.until(
            lambda: not world.open_alarms() and set(world.notified('resolved')) == set(alarms),
            lambda: f'all alarms end; open: {world.open_alarms()}; sent: {world.notified("resolved")}',
            TIMEOUT,
            1,
        )
        self.assertEqual((world.notified('opened'), world.notified('resolved')), (alarms, alarms))
        say(f'{len(alarms)} alarms were sent once, stayed open, and ended')

    def check_enrolment(self) -> None:
        """A code of the release still works, and the site that it has revoked stays revoked."""
        world = self.world
        late = EnrolledSite(self.bin, self.folder, 3, 'box-4')
        self.addCleanup(late.stop)
        late.enrol(self.unused_code)
        late.start(TIMEOUT)
        self.report(late, 'climate', 'hall', temperature_c=19.5)
        harness.until(lambda: any(record['key'] == 'west/hall' for record in self.read('climate')), 'its event', TIMEOUT, 1)
        self.stolen.agent.start()
        wait_until(
            lambda: 'of stolen is revoked' in self.stolen.agent.log.read_text(),
            'its renewal is refused',
            TIMEOUT,
            [self.stolen.agent],
        )
        states = {**dict.fromkeys((*world.names, 'box-4'), 'enrolled'), 'stolen': 'revoked'}
        for index in range(3):
            harness.until(lambda index=index: world.enrolled(index) == states, lambda index=index: world.enrolled(index), TIMEOUT)


class FromLastRelease(EstateUpgrade):
    """Each site gets a command before each program is replaced. Those of the offline site wait through the whole upgrade."""

    def setUp(self) -> None:
        super().setUp()
        self.commanded: list[str] = []  # the keys
        self.thermostats: dict[str, Thermostats] = {}  # by building

    def command_all(self) -> None:
        for building in EVERYWHERE:
            self.commanded.append(key := f'{building}/room-{len(self.commanded)}')
            done = self.world.attempt('produce', 'setpoints', '--key', key, stdin='{"setpoint":20}\n')
            self.assertEqual(done.returncode, 0, done.stderr)

    def obeyed(self) -> list[str]:
        return [f'{building}/{device}' for building, each in self.thermostats.items() for device, *_ in each.commands]

    def await_commands(self, offline: EnrolledSite | None) -> None:
        wanted = {key for key in self.commanded if not (offline and key.startswith(f'{self.world.building(offline)}/'))}
        harness.until(lambda: wanted <= set(self.obeyed()), lambda: f'{wanted - set(self.obeyed())} arrive', TIMEOUT)

    def furnish(self) -> None:
        for site in self.world.sites:
            self.thermostats[self.world.building(site)] = thermostats = Thermostats(site.server_port)
            self.addCleanup(thermostats.close)
        super().furnish()
        self.add_viewer(OF_ALL_TOPICS)
        self.command_all()
        self.await_commands(None)

    def reach_of_viewers(self) -> dict[str, Sight]:
        starts_ms, errors = dict.fromkeys(self.world.answer('topic', 'list', '--show', 'all', '--names').split(), 0), []
        starts_ms |= dict.fromkeys((TOPIC, *QUERIES), time.time_ns() // 1_000_000)  # To read these whole would take minutes.
        for _ in range(2):  # The first event may have been on its way already.
            self.world.await_flow(without=self.world.sites[-1])

        def ask_all() -> dict[str, Sight]:
            try:
                return {viewer.name: viewer.reach(self.world.consoles[0].url, starts_ms) for viewer in (*VIEWERS, OF_ALL_TOPICS)}
            except OSError as error:
                errors.append(error)
                return {}

        return harness.until(ask_all, lambda: errors[-1], TIMEOUT, 1)

    def prepare(self) -> None:
        self.former_reach = self.reach_of_viewers()
        self.assertIn((TOPIC, 'south'), self.former_reach[OF_ALL_TOPICS.name])
        super().prepare()

    def check_reach(self) -> None:
        for name, reach in self.reach_of_viewers().items():
            self.assertEqual(reach, self.former_reach[name], name)
            say(f'the viewer {name} reaches what it did before: {sorted(reach)}')

    def check_commands(self) -> None:
        self.command_all()  # Commands keep their order, so a repeat would come before these.
        self.await_commands(None)
        self.assert_once('the thermostats', self.obeyed(), self.commanded)

    def upgrade(self, process: Process) -> None:
        self.command_all()
        super().upgrade(process)

    def check_step(self, offline: EnrolledSite | None) -> None:
        super().check_step(offline)
        self.await_commands(offline)

    def finish(self) -> None:
        self.perform('let the viewers try every topic and site', self.check_reach)
        super().finish()
        self.perform('count the commands', self.check_commands)

    def test_events_alarms_commands_and_viewers_are_kept(self) -> None:
        self.run_upgrade()
