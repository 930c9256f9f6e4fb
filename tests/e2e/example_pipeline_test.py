"""examples/pipeline on a recorded flat, with real programs and a database server. Through a site's outage, edited and
deleted rooms and kills of each worker, its table equals a calculation that uses none of them."""

import bisect
import collections
import json
import math
import shutil
import subprocess
import time

import pytest
from local_pipeline import Pipeline
from procs import get, write_text

from tests.connect.databases import Postgres
from tests.connect.mysql_servers import MariaDb
from tests.streams.recordings import DAY, MINUTE, series_of_flat, site_of
from tests.support import harness
from tests.support.apache_kafka import require_log
from tests.support.installation import Installation, free_base_port

pytestmark = [pytest.mark.full, pytest.mark.again('apache_kafka', '--log', 'apache-kafka')]

EXAMPLE = harness.ROOT / 'examples/pipeline'
WINDOW, DAYS, FIRST_DAY, SECONDS = 15 * MINUTE, 4, 1_490_400_000_000, 300
Reading = collections.namedtuple('Reading', 'day site device time_ms tenths humidity')


def recorded_readings():
    """Four days of temperatures, each with its room's last humidity. They end yesterday, within Apache Kafka's retention."""
    series = collections.defaultdict(list)
    for room, kind, at, value in series_of_flat(harness.SHARED_DATA, ('Temperature.csv', 'Humidity.csv')):
        series[kind, room].append((at, value))
    shift = (int(time.time() * 1000) // DAY - DAYS - 1) * DAY - FIRST_DAY
    readings = []
    for (kind, room), values in series.items():
        humidities = sorted(series['Humidity.csv', room])
        for at, celsius in values if kind == 'Temperature.csv' else []:
            if 0 <= (day := (at - FIRST_DAY) // DAY) < DAYS:
                humidity = humidities[bisect.bisect(humidities, (at, math.inf)) - 1][1]
                readings.append(Reading(day, site_of(room), room, at + shift, round(celsius * 10), humidity))
    return sorted(readings, key=lambda reading: reading.time_ms)


def dew_point(celsius, humidity):
    """Searches the temperature at which the air's vapour saturates it."""

    def saturation(degrees):
        return math.exp(17.62 * degrees / (243.12 + degrees))

    hundredths = bisect.bisect(range(-5000, 6000), saturation(celsius) * humidity / 100, key=lambda n: saturation(n / 100))
    return hundredths / 100 - 50


def rows_of(readings, rooms):
    """{(key, window): (room, tenant, readings, temperature, humidity, dew point)}"""
    windows = collections.defaultdict(list)
    for reading in readings:
        windows[f'{reading.site}/{reading.device}', reading.time_ms // WINDOW * WINDOW].append(reading)
    rows = {}
    for (key, window), group in windows.items():
        celsius, humidity = (
            sum(each.tenths for each in group) / len(group) / 10,
            sum(each.humidity for each in group) / len(group),
        )
        if key in rooms:
            rows[key, window] = (*rooms[key], len(group), celsius, humidity, dew_point(celsius, humidity))
    return rows


def inside_shared_window(readings):
    """The index of a reading of the kitchen whose window has earlier ones of both southern rooms that edit_rooms() changes."""
    heard = collections.defaultdict(set)
    for at, reading in enumerate(readings):
        if reading.device == 'Kitchen' and heard[reading.time_ms // WINDOW] >= {'Kitchen', 'Room2'}:
            return at
        heard[reading.time_ms // WINDOW].add(reading.device)
    raise AssertionError('the recording has no such window')


def agree(found, expected):
    """The query rounds to two decimals, and the service to one."""
    return found[:3] == expected[:3] and all(
        abs(one - other) <= limit for one, other, limit in zip(found[3:], expected[3:], (0.0051, 0.0051, 0.07), strict=True)
    )


class ExamplePipeline(harness.TestCase):
    def open_database(self):
        """Returns a server with `url` and `sql()`. Nothing else in this test depends on its kind."""
        return self.enterContext(Postgres())

    def setUp(self):
        super().setUp()
        if not (harness.SHARED_DATA / 'opensmarthome').is_dir():
            harness.skip(f'no recordings in {harness.SHARED_DATA}')
        require_log()
        self.readings, self.expected = recorded_readings(), {}
        self.database = self.open_database()
        self.database.sql((EXAMPLE / 'building.sql').read_text())
        self.rooms = {}
        for site, device in sorted({(reading.site, reading.device) for reading in self.readings}):
            self.database.sql(f"INSERT INTO rooms VALUES ('{site}', '{device}', '{device}', 'Alder')")
            self.rooms[f'{site}/{device}'] = device, 'Alder'
        folder = shutil.copytree(EXAMPLE, self.folder / 'example')
        connection = write_text(self.folder / 'connections/building.toml', f'database = "{self.database.url}"\n')
        world = self.world = self.enterContext(Installation(self.bin, self.args.log, free_base_port()))
        world.add_gateways(['north', 'south'], ['climate:3']).start()
        world.topic('comfort', partitions=2)
        self.sites = {
            name: world.start_site(number, name, folder / 'fleet/homes/thermiq.toml', name)
            for number, name in enumerate(['north', 'south'])
        }
        self.pipeline = Pipeline(self.bin, folder, world.folder, world.base, world.brokers, connections=connection.parent)
        world.started.callback(self.pipeline.stop)
        self.pipeline.start(SECONDS)
        self.service = world.start('service', folder / 'service.py', world.brokers)

    def send(self, readings):
        messages = collections.defaultdict(list)
        for each in readings:
            payload = {'ts': each.time_ms // 1000, 'data': {'temp': each.tenths, 'rh': each.humidity}}
            messages[each.site, each.device].append(json.dumps(payload) + '\n')
        for (site, device), lines in messages.items():
            subprocess.run(
                [
                    'mosquitto_pub',
                    '-h',
                    '127.0.0.1',
                    '-p',
                    str(self.sites[site].mqtt_port),
                    '-q',
                    '1',
                    '-l',
                    '-t',
                    f'thermiq/{device}/up',
                ],
                input=''.join(lines),
                text=True,
                timeout=SECONDS,
                check=True,
            )

    def of(self, day, *sites):
        chosen = [reading for reading in self.readings if reading.day == day and reading.site in sites]
        self.assertGreater(len(chosen), 20)
        return chosen

    def differences(self):
        self.pipeline.supervise()
        self.service.must_run()
        if not self.database.sql("SELECT 1 FROM information_schema.tables WHERE table_name = 'comfort'"):
            return ['no table']
        rows = self.database.sql(
            'SELECT site, device, window_start_ms, room, tenant, readings, temperature_c, '
            'humidity_percent, dew_point_c FROM comfort'
        )
        found = {
            (f'{site}/{device}', int(float(window))): (room, tenant, *map(float, figures))
            for site, device, window, room, tenant, *figures in rows
        }
        wrong = [
            (place, found.get(place), self.expected.get(place))
            for place in sorted(found.keys() | self.expected.keys())
            if place not in found or place not in self.expected or not agree(found[place], self.expected[place])
        ]
        return wrong if len(found) == len(rows) else [f'{len(rows) - len(found)} repeated rows', *wrong]

    def await_table(self):
        harness.until(lambda: not self.differences(), lambda: self.differences()[:5], SECONDS, pause=1)

    def deliver_with_kills(self, readings):
        """Each worker is killed while a third of the readings is on its way."""
        workers = [self.pipeline.streams.process, self.service, self.pipeline.connect.process]
        for turn, worker in enumerate(workers):
            before = self.results_written()
            self.send(readings[turn :: len(workers)])
            harness.until(lambda before=before: self.results_written() > before, 'the query writes', SECONDS, pause=0.02)
            worker.kill()
            worker.start()
            harness.until(lambda: self.results_written() >= 0, 'the query answers', SECONDS)

    def results_written(self):
        return max((job.get('results', -1) for job in self.pipeline.streams.jobs()), default=-1)

    def edit_rooms(self):
        self.database.sql(
            "UPDATE rooms SET tenant = 'Birch' WHERE device IN ('Kitchen', 'Room1');"
            "DELETE FROM rooms WHERE device IN ('Room2', 'Toilet')"
        )
        self.rooms |= {'south/Kitchen': ('Kitchen', 'Birch'), 'north/Room1': ('Room1', 'Birch')}
        del self.rooms['south/Room2'], self.rooms['north/Toilet']
        question = 'query', "SELECT key, room, tenant FROM rooms WHERE site != 'home'", '--table', 'rooms'
        harness.until(
            lambda: self.rooms == {row['key']: (row['room'], row['tenant']) for row in self.world.rows(*question)},
            'the topic has the edits',
            SECONDS,
        )

    def test_the_table_equals_an_independent_calculation(self):
        first = self.of(0, 'north', 'south')
        self.deliver_with_kills(first)
        self.expected |= rows_of(first, self.rooms)
        self.await_table()

        # The outage begins within a window, of which one row must be corrected afterwards, and one must outlive its room.
        south = self.of(1, 'south') + self.of(2, 'south')
        cut = inside_shared_window(south)
        self.send(south[:cut])
        self.expected |= rows_of(south[:cut], self.rooms)
        self.await_table()
        self.sites['south'].link.cut()
        self.send(south[cut:])
        north = self.of(1, 'north') + self.of(2, 'north')
        self.deliver_with_kills(north)
        self.expected |= rows_of(north, self.rooms)
        self.await_table()

        # A window keeps the rooms of its time, also when it is corrected or first computed after an edit.
        former_rooms = dict(self.rooms)
        self.edit_rooms()
        self.sites['south'].link.restore()
        self.expected |= rows_of(south, former_rooms)
        self.await_table()

        last = self.of(3, 'north', 'south')
        self.deliver_with_kills(last)
        self.expected |= rows_of(last, former_rooms)
        self.await_table()

        now_ms = int(time.time()) * 1000
        present = list({reading.device: reading._replace(time_ms=now_ms) for reading in last}.values())
        self.send(present)
        self.expected |= rows_of(present, self.rooms)
        self.await_table()
        counted = self.world.rows('query', 'SELECT count(*) AS n FROM climate')
        self.assertEqual(counted, [{'n': len(self.readings) + len(present)}])
        for worker in self.pipeline.workers:
            harness.until(lambda worker=worker: get(f'http://{worker.address}/readyz')[0] == 200, 'it is ready', SECONDS)
        print(f'{len(self.readings)} readings, {len(self.expected)} rows')


class ExamplePipelineOnMariaDb(ExamplePipeline):
    def open_database(self):
        if why := MariaDb.missing():
            harness.skip(why)
        return self.enterContext(MariaDb())
