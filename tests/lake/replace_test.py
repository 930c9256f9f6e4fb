"""`edgelog import --replace` puts a file's rows in the place of the stored events, for every reader."""

import http.client
import http.server
import json
import re
import shlex
import ssl
import threading
import time

from procs import write_text

from tests.lake.running import DAY_MS, Queries, Sink, timed
from tests.lake.union import Lake
from tests.lake.union_test import UnionTest
from tests.support.harness import until

DAY = (int(time.time() * 1000) // DAY_MS - 3) * DAY_MS
HALL, LAMP, ATTIC = 'north/hall', 'north/hall/lamp', 'north/attic'


def reading(key, hour, c):
    return timed(key, DAY + hour * 3_600_000 + 250, None, c=c, rh=40)


class RacingCatalog(http.server.BaseHTTPRequestHandler):
    """Passes requests on to the lake's catalog. Between a reader's look at the table and its first file, `race` runs.
    The reader's next attempt is left alone."""

    def do_GET(self):
        shared = self.server
        if '/view/' in self.path:
            shared.is_due, shared.has_lost = not shared.has_lost, False
        elif '/data/' in self.path and shared.is_due:
            shared.is_due = False
            shared.race()
        connection = http.client.HTTPSConnection('localhost', shared.catalog_port, timeout=60, context=shared.tls)
        connection.request('GET', self.path, headers=dict(self.headers))
        answer = connection.getresponse()
        body = answer.read()
        connection.close()
        if b'a file was replaced' in body:
            shared.has_lost, shared.lost_races = True, shared.lost_races + 1
        self.send_response(answer.status)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Replace(UnionTest):
    def replace(self, file, *words):
        return self.world.run('import', file, '--site', 'north', '--topic', 'climate', '--replace', *words)

    def assert_replaces(self, file):
        done = self.replace(file, '--yes')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def export(self, name, columns, where="key = 'north/hall'"):
        sql = f'SELECT device, event_time, {columns} FROM climate WHERE {where}'
        return write_text(self.folder / name, self.world.edgelog('query', sql, '--csv'))

    def asked(self):
        return sorted((row['key'], row['c']) for row in self.world.ask('SELECT key, c FROM climate'))

    def test_the_rows_take_the_place_of_each_devices_period_everywhere(self):
        world = self.world
        lake = Lake(world, 'years', ['climate']).start()
        world.produce('climate', [reading(key, hour, 68) for key in (HALL, LAMP, ATTIC) for hour in (1, 2, 3)])
        queries, fields = Queries(world, 'climate'), 'from.climate.c = "integer"'
        queries.add(
            'days', 'SELECT key, sum(c) AS c FROM climate GROUP BY key', fields, 'window = "1d"', 'zone = "UTC"', 'early = "1s"'
        )
        queries.add('copied', 'SELECT key, c FROM climate', fields)
        queries.restart()
        queries.await_results('days', 'c', {(key, DAY): 204 for key in (HALL, LAMP, ATTIC)})
        sink = Sink(world, 'out-copied', events='climate')

        def assert_all_have(hall, attic):
            wanted = sorted([(HALL, c) for c in hall] + [(ATTIC, c) for c in attic] + [(LAMP, 68)] * 3)
            self.assertEqual(self.asked(), wanted)
            for table in ('events', 'results'):
                until(
                    lambda table=table: sorted(sink.rows('key, c', table)) == wanted,
                    lambda table=table: sink.rows('key, c', table),
                )
            queries.await_results('days', 'c', {(HALL, DAY): sum(hall), (ATTIC, DAY): sum(attic), (LAMP, DAY): 204})

        assert_all_have([68] * 3, [68] * 3)
        lake.catch_up('climate')
        third_ms = DAY + 3 * 3_600_000
        where = f"key = 'north/hall' AND time_ms < {third_ms} OR key = 'north/attic' AND time_ms > {third_ms}"
        right = self.export('right.csv', '(c - 32) * 5 / 9.0 AS c, rh', where)
        preview = self.replace(right, '--dry-run').stdout
        self.assertIn('c: now 68 to 68, mean 68, sum 204; then 20 to 20', preview)
        self.assertRegex(preview, 'Alarms, .* skip imports')
        self.assertRegex(preview, r'those with `alarm` or previous\(\) skip it: .*days')
        self.assertEqual(self.replace(right).returncode, 2)  # Nobody has agreed.
        self.assert_replaces(right)
        assert_all_have([20, 20, 68], [68, 68, 20])
        ends = world.ends('climate')
        self.assertIn('nothing left to import', self.assert_replaces(right))
        self.assertEqual(world.ends('climate'), ends)

        self.assert_replaces(self.export('wrong.csv', 'c + 1 AS c, rh'))
        self.assert_replaces(right)
        assert_all_have([20, 20, 69], [68, 68, 20])
        lake.catch_up('climate')
        lake.await_offer('climate')
        world.trim('climate')
        assert_all_have([20, 20, 69], [68, 68, 20])

    def test_it_reads_the_lake_again_each_time_that_an_erasure_replaces_a_file_under_it(self):
        world, attic = self.world, list(range(100, 120))
        lake = self.archive([reading(HALL, 1, 68), reading(HALL, 3, 68), *(reading(ATTIC, 2, c) for c in attic)])
        right = self.export('right.csv', '20 AS c, rh')
        proxy = self.enterContext(http.server.HTTPServer(('127.0.0.1', 0), RacingCatalog))
        proxy.catalog_port, proxy.tls = lake.port, ssl.create_default_context(cafile=world.log.authority.file)
        proxy.is_due, proxy.has_lost, proxy.lost_races = False, False, 0
        proxy.race = lambda: world.edgelog('erase', 'climate', '--where', f'c={attic.pop()}', '--yes')
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)

        words = 'import', right, '--site', 'north', '--topic', 'climate', '--replace', '--yes'
        done = world.run(*words, EDGELOG_CATALOG=f'http://127.0.0.1:{proxy.server_port}')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertGreater(proxy.lost_races, 1)
        self.assertIn('c: now 68 to 68, mean 68, sum 136; then 20 to 20', done.stdout + done.stderr)
        self.assertEqual(self.asked(), [(ATTIC, c) for c in attic] + [(HALL, 20)] * 2)

    def test_an_event_that_arrived_after_it_stays_when_its_site_refills_it(self):
        world = self.world
        lake = self.archive([reading(HALL, 1, 68), reading(HALL, 3, 68)])
        self.assert_replaces(self.export('right.csv', '20 AS c, rh'))
        late = timed(HALL, DAY + 2 * 3_600_000, int(time.time() * 1000), c=21, rh=40)
        world.produce('climate', [late | {'headers': [*late['headers'], ('edgelog.refill', '1:9')]}])
        lake.catch_up('climate')
        world.trim('climate')
        self.assertEqual(self.asked(), [(HALL, 20), (HALL, 20), (HALL, 21)])

    def test_it_loses_no_field_and_brings_nobody_back(self):
        world = self.world
        world.produce('climate', [reading(HALL, 1, 68), reading(HALL, 2, 77)])
        self.assertIn('have the field rh, which the file lacks', self.replace(self.export('a.csv', 'c'), '--yes').stderr)
        whole = self.export('b.csv', 'c, rh')
        self.assertEqual(self.replace(whole, '--drop', 'rh', '--dry-run').returncode, 0)
        world.edgelog('erase', 'climate', '--where', 'c=77', '--yes')
        self.assertIn('will drop 1 of 2 events, because an erasure', self.replace(whole, '--yes').stderr)
        self.assertEqual(self.asked(), [(HALL, 68)])

    def test_each_field_keeps_its_name_and_type(self):
        world = self.world
        others = {'card': 4711, 'flat': '12', 'pad': '007', 'lit': True, 'extra': {'lqi': [3]}, 'note': '=1', 'state': 'on'}
        others |= {'localTemp': 0.1 + 0.2, 'pin': 4}
        world.produce('climate', [timed(HALL, DAY + 250, None, c=68, **others)])
        for c, form in ((20, 'csv'), (21, 'json')):
            lines = world.edgelog('query', f'SELECT device, event_time, {c} AS c, {", ".join(others)} FROM climate', f'--{form}')
            file = write_text(self.folder / f'right.{form}', lines)
            self.assert_replaces(file)
            stored = json.loads(world.edgelog('consume', 'climate', '--json'))['value']
            self.assertEqual(stored, {'c': c, **others})  # A query's JSON writes 4711 as 4711.0.
            self.assertIs(stored['lit'], True)
            self.assertIn('nothing left to import', self.assert_replaces(file))

    def test_the_advised_export_takes_it_back_and_a_file_that_replaces_nothing_is_refused(self):
        world = self.world
        world.produce('climate', [reading(HALL, 1, 68), reading('south/hall', 1, 50)])
        right = self.export('right.csv', '20 AS c, rh')
        advice = re.search('first run: edgelog (.*) > old.csv', self.replace(right, '--dry-run').stdout)[1]
        old = write_text(self.folder / 'old.csv', world.edgelog(*shlex.split(advice)))
        keyed = write_text(self.folder / 'all.csv', world.edgelog('query', 'SELECT * FROM climate', '--csv'))
        self.assertIn('is a whole key', self.replace(keyed, '--yes').stderr)
        self.assertIn('nothing would be replaced', self.replace(right, '--shift', '1h', '--yes').stderr)
        self.assert_replaces(right)
        self.assert_replaces(old)
        self.assertEqual(self.asked(), [(HALL, 68), ('south/hall', 50)])

    def test_it_waits_for_what_the_site_has_not_delivered(self):
        world = self.world
        world.start_gateway(['north'])
        world.start_agent('north')
        until(lambda: world.run('losses', '--site', 'north').returncode == 0, 'the site is known')
        world.agents['north'].kill()
        row = json.dumps({'time': int(time.time() * 1000) + 1, 'device': 'hall', 'c': 20})
        self.assertIn('may still deliver events', self.replace(write_text(self.folder / 'now.json', row + '\n'), '--yes').stderr)

    def test_it_cannot_be_undone_and_a_restore_asks_for_the_file(self):
        world = self.world
        world.produce('climate', [reading(HALL, 1, 68)])
        backup, right = world.back_up(), self.export('right.csv', '20 AS c, rh')
        self.assert_replaces(right)
        undone = world.run('import', '--undo', json.loads(world.edgelog('import', '--list', '--json'))['id'], '--yes')
        self.assertIn('an undo would leave none', undone.stderr)
        self.assertRegex(world.restore(backup, '--yes', in_place=True), 'Events of climate .* LOST the import')
        self.assertEqual(world.edgelog('consume', 'climate'), '')
        self.assert_replaces(right)
        self.assertEqual(self.asked(), [(HALL, 20)])
