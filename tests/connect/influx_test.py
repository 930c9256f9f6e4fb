"""The sink for the line protocol against Debian's InfluxDB and VictoriaMetrics, both on loopback."""

import json
import shutil
import urllib.parse
import urllib.request

import pytest
from procs import get

from tests.connect import results
from tests.connect.world import LONG_SESSION, Connectors, free_port
from tests.support import harness

NOON = 1_782_907_200_000
AT_NOON = {'edgelog.time': str(NOON), 'edgelog.clock': 'ok'}


class WithLog(harness.TestCase):
    def setUp(self):
        super().setUp()
        if not shutil.which(self.server):
            harness.skip('install the packages influxdb and victoria-metrics')
        self.world = self.enterContext(Connectors(self.bin))
        self.url = f'http://127.0.0.1:{free_port()}'

    def sink(self, topic, path='/write?db=building', kind='influxdb', name='charts'):
        return self.world.worker(
            f'[sink.{name}]\ntopics = ["{topic}"]\nurl = "{self.url}{path}"\nformat = "{kind}"\n' + LONG_SESSION
        )


class Influx(WithLog):
    server = 'influxd'

    def setUp(self):
        super().setUp()
        (self.folder / 'influx.conf').write_text(f'''reporting-disabled = true
reporting-enabled = false
bind-address = "127.0.0.1:{free_port()}"
meta = {{dir = "{self.folder}/meta"}}
data = {{dir = "{self.folder}/data", wal-dir = "{self.folder}/wal"}}
monitor = {{store-enabled = false}}
http = {{bind-address = "{self.url.removeprefix('http://')}"}}
''')
        self.server = self.start('influxd', 'influxd', '-config', self.folder / 'influx.conf')
        self.world.wait(lambda: get(self.url + '/ping')[0] == 204, 'InfluxDB answers')

    def query(self, text):
        form = urllib.parse.urlencode({'db': 'building', 'q': text, 'epoch': 'ns'}).encode()
        with urllib.request.urlopen(self.url + '/query', form, 60) as reply:
            series = json.load(reply)['results'][0].get('series', [])
        return [
            {name: value for name, value in zip(one['columns'], row, strict=True) if value is not None}
            for one in series
            for row in one['values']
        ]

    def test_events_of_one_millisecond_stay_once_each_through_kills(self):
        self.query('CREATE DATABASE building')
        self.world.create('doors', 2)
        for partition in (0, 1):
            self.world.produce('doors', [('ams/front', {'n': 2 * n + partition}) for n in range(6000)], partition, AT_NOON)
        worker = self.sink('doors').start()
        self.world.wait(lambda: self.query('SELECT count(n) FROM doors'), 'the first points')
        worker.process.kill()
        self.server.kill()
        self.server.start()
        self.world.wait(lambda: get(self.url + '/ping')[0] == 204, 'InfluxDB answers again')
        worker.start()
        again = self.sink('doors', name='again').start()  # Another group sends everything once more.
        self.world.wait(
            lambda: again.metric('records_total', 'again') == 12000 and worker.state('charts') == 'running', 'both are done'
        )
        points = self.query('SELECT * FROM doors')
        self.assertEqual(sorted(point['n'] for point in points), list(range(12000)))
        self.assertEqual(
            {(point['time'] // 1_000_000, point['site'], point['device']) for point in points}, {(NOON, 'ams', 'front')}
        )

    def test_the_manuals_query_sums_corrected_results(self):
        self.query('CREATE DATABASE building')
        results.first_results(self.world)
        self.sink('hourly').start()
        manual = (harness.ROOT / 'docs/use/influxdb.md').read_text()
        query = next(line for line in manual.splitlines() if line.startswith('SELECT sum(kwh) FROM hourly WHERE retracted'))
        self.world.expect(lambda: [point['sum'] for point in self.query(query)], [132])
        results.corrections(self.world)
        self.world.expect(lambda: [point['sum'] for point in self.query(query)], [141])

    def test_a_field_that_is_corrected_to_null_loses_its_value(self):
        self.query('CREATE DATABASE building')
        self.world.create('means')

        def write(keys, c, *headers):
            rows = [(key, f'{{"window_start_ms":{NOON},"n":1,"c":{c}}}') for key in keys]
            self.world.produce('means', rows, headers=[('edgelog.query', 'means'), *headers])

        write(["ams/o'hall", 'ams/attic', 'lone'], 21)
        write(["ams/o'hall", 'lone'], 'null', ('edgelog.replaces', '1'))
        worker = self.sink('means').start()
        self.world.wait(lambda: worker.metric('records_total', 'charts') == 5, 'the points')
        found = {point['device']: point.get('c') for point in self.query('SELECT * FROM means')}
        self.assertEqual(found, {"o'hall": None, 'attic': 21, 'lone': None})

    def test_awkward_names_and_changing_types_read_back(self):
        self.query('CREATE DATABASE building')
        urllib.request.urlopen(self.url + '/write?db=building', f'rooms known=true {NOON - 1}000000'.encode(), 60).close()
        self.world.create('rooms')
        text = 'a "b", c=d\\\nrooms t=99 \\'
        self.world.produce(
            'rooms',
            [
                (
                    'a b,c=d/e\\',
                    '{"t":21,"note":' + json.dumps(text) + ',"x y,z=":1,"q\\"\\n":2,"time":3,"site":"s","_id":4,"":5}',
                ),
                ('lone', '{"t":"unavailable","known":7,"card":9007199254740993,"more":{"a":[1]},"none":null,"d":1,"d":2}'),
                (None, '{}'),
                ('a/b', 'no JSON'),
                ('a/' + 'x' * 70_000, '{"t":1}'),
                ('a/b', '{"t":-2.5000000000000000001e1}'),
            ],
            headers=AT_NOON,
        )
        worker = self.sink('rooms').start()
        self.world.wait(lambda: worker.metric('records_total', 'charts') == 4, 'the points')
        points = self.query(f'SELECT * FROM rooms WHERE time >= {NOON}ms')
        self.assertEqual(
            [{name: value for name, value in point.items() if name not in ('time', 'partition')} for point in points],
            [
                {
                    'site': 'a b,c=d',
                    'device': 'e%5C',
                    't': 21,
                    'note': text,
                    'x y,z=': 1,
                    'q%22%0A': 2,
                    'time_field': 3,
                    'site_field': 's',
                    'field_id': 4,
                    'field': 5,
                },
                {
                    'device': 'lone',
                    't_text': 'unavailable',
                    'known_number': 7,
                    'card': '9007199254740993',
                    'more': '{"a":[1]}',
                    'd': 1,
                    'd_6': 2,
                },
                {'no_fields': True},
                {'site': 'a', 'device': 'b', 't': -25},
            ],
        )
        self.assertEqual([key[:4] for key, _ in self.world.dead_letters('charts')], ['a/b', 'a/xx'])

    def test_a_restart_moves_no_series_to_another_field(self):
        """InfluxDB checks a field's type only within the shard of a week."""
        self.query('CREATE DATABASE building')
        self.world.create('rooms')
        worker = self.sink('rooms')
        for week, values in enumerate([[20], ['unavailable', 22]]):
            headers = AT_NOON | {'edgelog.time': str(NOON + week * 7 * 86_400_000)}
            self.world.produce('rooms', [('a/b', {'t': t}) for t in values], headers=headers)
            worker.start()
            self.world.expect(lambda: len(self.query('SELECT * FROM rooms')), 1 + 2 * week)
            worker.process.stop()
        self.assertEqual(
            [(point.get('t'), point.get('t_text')) for point in self.query('SELECT * FROM rooms')],
            [(20, None), (None, 'unavailable'), (22, None)],
        )

    def test_nested_readings_are_fields_and_numbers_keep_their_name(self):
        self.query('CREATE DATABASE building')
        self.world.create('rooms')
        events = [{'t': 'unavailable'}, {'t': 21, 'fields': {'kw': 1.5, 'on': True, 'u': 'x'}}]
        self.world.produce('rooms', [('a/b', event) for event in events])
        self.sink('rooms').start()
        self.world.expect(lambda: len(self.query('SELECT * FROM rooms')), 2)
        names = ('t', 't_text', 'fields_kw', 'fields_on', 'fields_u')
        self.assertEqual(
            [[point.get(name) for name in names] for point in self.query('SELECT * FROM rooms')],
            [[None, 'unavailable', None, None, None], [21, None, 1.5, True, None]],
        )

    def test_a_wrong_url_gives_no_record_up(self):
        self.world.create('doors')
        self.world.produce('doors', [('a/b', {'open': True})])
        self.assertIn('nanoseconds', self.sink('doors', '/write?db=building&precision=s').check()[1])
        for name, path, reason in (
            ('one', '/write', 'database is required'),
            ('two', '/query?q=SHOW+DATABASES', 'expected 204'),
            ('three', '/write?db=building', 'create the database'),
        ):
            worker = self.sink('doors', path, name=name).start()
            self.world.wait(lambda worker=worker, name=name, reason=reason: reason in worker.reason(name), reason)
            self.world.expect(lambda worker=worker: get(worker.admin + '/readyz')[0], 503)
            self.assertEqual(worker.metric('dead_letters_total', name), 0)
        self.query('CREATE DATABASE building')
        self.world.wait(lambda: self.query('SELECT * FROM doors'), 'the point')


@pytest.mark.full
class Victoria(WithLog):
    server = 'victoria-metrics'

    def test_numbers_arrive_and_text_does_not_become_zero(self):
        self.start(
            'victoria',
            'victoria-metrics',
            f'-storageDataPath={self.folder}/data',
            '-retentionPeriod=1200',
            f'-httpListenAddr={self.url.removeprefix("http://")}',
        )
        self.world.create('rooms')
        self.world.produce(
            'rooms',
            [('ams/hall', {'t': t, 'note': 'a\nb'}) for t in (21.5, 'unavailable', 22.5)],
            headers={'edgelog.time': '1700000000000', 'edgelog.clock': 'ok'},
        )
        self.world.wait(lambda: get(self.url + '/health')[0] == 200, 'VictoriaMetrics answers')
        worker = self.sink('rooms', '/write', 'victoriametrics').start()

        def stored():
            get(self.url + '/internal/force_flush')
            lines = get(self.url + '/api/v1/export?start=1699999999&match[]=' + urllib.parse.quote('{device="hall"}'))[
                1
            ].splitlines()
            return {one['metric']['__name__']: sorted(one['values']) for one in map(json.loads, lines)}

        self.world.expect(stored, {'rooms_t': [21.5, 22.5], 'rooms_no_fields': [1]})

        result = {'key': 'ams/sum', 'value': f'{{"window_start_ms":{NOON},"n":1}}'}
        self.world.produce('rooms', [result], headers={'edgelog.query': 'sums'})
        self.world.expect(lambda: worker.metric('records_total', 'charts'), 4)
        self.assertEqual(worker.reason('charts'), '')
        self.world.produce('rooms', [result], headers={'edgelog.query': 'sums', 'edgelog.replaces': '1'})
        status = 'edgelog', 'status', '--brokers', self.world.brokers, '--workers', worker.admin.removeprefix('http://')
        self.world.wait(lambda: 'corrected results of rooms twice' in self.call(*status).stdout, 'a correction is an alert')
