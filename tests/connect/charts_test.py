"""docs/use/charts.md and the service of docs/use/reading-events.md, with their files and commands as they stand there.

Grafana itself does not run. The test replaces its macros and variables as its manual describes them."""

import json
import re
import shlex
import sys
import time
from datetime import UTC, datetime

import base_port
from confluent_kafka import Consumer, Producer
from procs import write_text

from tests.compat.secured import SecuredBroker
from tests.connect.databases import Postgres, find_postgres
from tests.connect.sinks import count
from tests.connect.world import Connectors
from tests.support import harness

BUILDINGS = harness.ROOT / 'deploy/monitoring/buildings'
DASHBOARD = json.loads((BUILDINGS / 'dashboard.json').read_text())


def ms(text):
    return int(datetime.fromisoformat(text).timestamp() * 1000)


def as_grafana_sends(sql, start, end, **variables):
    for name, value in variables.items():
        sql = sql.replace(f'${{{name}:sqlstring}}', "'{}'".format(value.replace("'", "''")))
    sql = re.sub(r'\$__timeFilter\((\w+)\)', r'\1 BETWEEN $__timeFrom() AND $__timeTo()', sql)
    return sql.replace('$__timeFrom()', f"'{start}'").replace('$__timeTo()', f"'{end}'")


class Dashboard(harness.TestCase):
    def setUp(self):
        super().setUp()
        if find_postgres() is None:
            harness.skip('no PostgreSQL')
        self.postgres = self.enterContext(Postgres({'listen_addresses': '127.0.0.1', 'port': str(harness.free_port())}))
        self.world = self.enterContext(Connectors(str(self.bin)))

    def as_grafana(self, sql):
        return self.postgres.sql(f"SET ROLE grafana; SET TimeZone = 'UTC'; {sql}")

    def panel(self, title, site='ams', start='2026-10-25T12:00:00Z', end='2026-10-26T12:00:00Z'):
        (target,) = next(panel for panel in DASHBOARD['panels'] if panel['title'] == title)['targets']
        rows = self.as_grafana(as_grafana_sends(target['rawSql'], start, end, site=site, zone='Europe/Amsterdam'))
        return [(at[5:13], device, round(float(value), 6)) for at, device, value in rows]

    def send(self, topic, *events):
        """Each has a key, the device's time and a value. They all arrive now."""
        for key, at_ms, value in events:
            self.world.produce(topic, [(key, value)], headers={'edgelog.clock': 'ok', 'edgelog.time': str(at_ms)})

    def start_pipeline(self):
        self.postgres.sql('CREATE ROLE grafana')
        queries = self.folder / 'queries'
        for file in (BUILDINGS / 'queries').iterdir():  # The test does not wait half a minute for the current hour.
            write_text(queries / file.name, file.read_text().replace('early = "30s"', 'early = "1s"'))
        self.start(
            'streams',
            self.bin / 'edgelog-streams',
            '--brokers',
            self.world.brokers,
            '--queries',
            queries,
            '--data',
            self.folder / 'streams',
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
        )
        sink = re.search(r'```toml\n(.*?)```', (harness.ROOT / 'docs/use/charts.md').read_text(), re.S)[1]
        (self.world.folder / 'postgres.password').write_text('SECRET\n')
        worker = self.world.worker(sink.replace('/building', f':{self.postgres.settings["port"]}/postgres'))
        self.world.wait(
            lambda: 'hourly' in self.call('edgelog', 'topic', 'list', '--brokers', self.world.brokers).stdout,
            'the topic of results',
        )
        code, said = worker.check()
        self.assertEqual(code, 0, said)
        worker.start()
        self.world.wait(lambda: count(self.postgres, 'hourly') > 0, 'the first rows')

    def test_each_panel_shows_the_chosen_site_and_follows_late_events(self):
        for topic in ('climate', 'energy', 'doors'):
            self.world.create(topic, **{'retention.ms': '-1'})
        one = ms('2026-10-25T13:00:00Z')
        self.send(
            'climate',
            *[('ams/attic', one + n, {'temperature_c': t}) for n, t in enumerate([20, 'unavailable', 23])],
            ('ams/attic', one, {'humidity_percent': 40}),
            ("o'hare/hall", one, {'temperature_c': 5}),
        )
        # The meter counts 1 kWh an hour, and is reset once. Amsterdam's 25 October has 25 hours.
        midnight = ms('2026-10-24T22:00:00Z')
        self.send(
            'energy',
            *[
                ('ams/meter', midnight + hour * 3_600_000 + 60_000, {'energy_wh': 1000 * (hour + 100 if hour < 10 else hour - 9)})
                for hour in range(-1, 50)
            ],
            ('ams/meter', midnight + 120_000, {'power_w': 5}),
            ('ams/meter', midnight + 180_000, {'energy_wh': 'unavailable'}),
        )
        self.send(
            'doors',
            *[
                ('ams/front', one + n, event)
                for n, event in enumerate(
                    [
                        {'result': 'granted'},
                        {'result': 'granted', 'direction': 'in'},
                        {'result': 'granted', 'direction': 'out'},
                        {'result': 'denied'},
                        {'open': True},
                    ]
                )
            ],
        )
        self.start_pipeline()
        self.world.expect(lambda: self.panel('Temperature'), [('10-25 13', 'attic', 21.5)])
        self.world.expect(lambda: self.panel('Temperature', "o'hare"), [('10-25 13', 'hall', 5)])
        self.world.expect(lambda: self.panel('Energy a day'), [('10-24 22', 'meter', 25), ('10-25 23', 'meter', 24)])
        self.world.expect(lambda: self.panel('Meter readings in doubt'), [('10-24 22', 'meter', 1)])
        self.world.expect(lambda: self.panel('Entries an hour'), [('10-25 13', 'front', 2)])
        self.assertEqual(self.panel('Entries an hour', "o'hare"), [])
        choices = {
            each['name']: [row[0] for row in self.as_grafana(each['query'])]
            for each in DASHBOARD['templating']['list']
            if each['type'] == 'query'
        }
        self.assertEqual(choices['site'], ['ams', "o'hare"])
        self.assertLessEqual({'UTC', 'Europe/Amsterdam'}, set(choices['zone']))

        self.send('doors', ('ams/front', one + 9, {'result': 'granted'}))
        self.world.expect(lambda: self.panel('Entries an hour'), [('10-25 13', 'front', 3)])
        now = datetime.now(UTC)
        self.send('climate', ('ams/cellar', int(now.timestamp() * 1000), {'temperature_c': 12}))
        self.world.expect(
            lambda: self.panel('Temperature', start='2026-11-01', end='infinity'), [(f'{now:%m-%d %H}', 'cellar', 12)]
        )


class Service(harness.TestCase):
    def test_the_manuals_login_lets_it_write_a_new_topic_once_through_a_kill(self):
        log = self.enterContext(SecuredBroker(self.bin, self.folder, base_port.choose(None, [0, 10, 20, 30, 50, 200]), 1))
        password = log.password_file('comfort')
        page = (harness.ROOT / 'docs/use/reading-events.md').read_text()
        for command in re.findall(r'^sudo edgelog (user add comfort .*)$', page, re.M):
            log.edgelog(*shlex.split(command.replace('comfort.password', str(password))))
        admin = {'bootstrap.servers': log.brokers, **log.login('admin')}
        producer, at_ms = Producer(admin), int(time.time() * 1000) - 5000

        def send(*values):
            for value in values:
                producer.produce(
                    'room-climate',
                    value,
                    'ams/attic',
                    timestamp=at_ms,
                    headers={'edgelog.clock': 'ok', 'edgelog.time': '7', 'edgelog.replaces': '1', 'other': 'x'},
                )
            self.assertEqual(producer.flush(60), 0)

        unchanged = [b'{"temperature_c":"unavailable"}', b'no JSON', None, b'[]', b'\xff', b'{"retracted":true}']
        send('{"temperature_c":20,"humidity_percent":100}', *unchanged)
        service = self.start(
            'service', sys.executable, harness.ROOT / 'examples/pipeline/service.py', log.brokers, log.authority.file, password
        )
        harness.wait_until(lambda: '\ncomfort\t' in log.edgelog('topic', 'list'), 'the new topic', 120, [service])
        consumer = Consumer({**admin, 'group.id': 'test', 'auto.offset.reset': 'earliest'})
        self.addCleanup(consumer.close)
        consumer.subscribe(['comfort'])
        first = harness.until(lambda: consumer.poll(1), service.log.read_text)
        self.assertEqual(
            (first.key(), json.loads(first.value())['dew_point_c'], first.timestamp()[1], first.headers()),
            (b'ams/attic', 20, at_ms, [('edgelog.clock', b'ok'), ('edgelog.time', b'7'), ('edgelog.replaces', b'1')]),
        )
        self.assertEqual([record.value() for record in consumer.consume(len(unchanged), 120)], unchanged)
        service.kill()
        send('{"temperature_c":100}')
        service.start()
        second = harness.until(lambda: consumer.poll(1), service.log.read_text)
        self.assertEqual(json.loads(second.value()), {'temperature_c': 100})
        self.assertIn('lacks the right', log.edgelog('produce', 'room-climate', user='comfort', lines='1\n', code=1))
