"""Each site has the hours, days and months of its own time zone."""

import collections
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.edits_test import says
from tests.streams.stage import eventually, now

ZONES = {'ams': 'Europe/Amsterdam', 'ber': 'Europe/Berlin', 'nyc': 'America/New_York', 'del': 'Asia/Kolkata', 'tyo': 'Asia/Tokyo'}
# The clocks go back in Europe, then a month ends, and then they go back in New York.
AUTUMN = range(1_761_264_000_000, 1_762_300_800_000, 5 * HOUR)
DAYS = "SELECT site || '/' || tenant AS key, sum(n) * {} AS n FROM t JOIN rooms USING (key) GROUP BY 1"
FIELD = 'from.t.n = "integer"'


def ms(moment):
    return int(moment.timestamp()) * 1000


def local(key, at):
    return datetime.fromtimestamp(at // 1000, ZoneInfo(ZONES[key[:3]]))


def day_of(key, at):
    start = local(key, at).replace(hour=0, minute=0, second=0, fold=0)
    return ms(start), ms(start + timedelta(days=1))


def month_of(key, at):
    start = local(key, day_of(key, at)[0]).replace(day=1)
    return ms(start), ms((start + timedelta(days=32)).replace(day=1))


class Zones(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage, self.sent = self.open_stage(self.open_log()), []
        self.stage.topic('t', 2)
        self.stage.topic('edgelog.sites', **{'cleanup.policy': 'compact'})

    def label(self, site, zone=None):
        self.stage.send('edgelog.sites', {'v': 1, 'labels': {'zone': zone or ZONES[site]}}, key=f'labels/{site}')
        self.stage.flush()

    def send(self, sites, times):
        for at in times:
            for site in sites:
                self.stage.send('t', {'n': 1}, at, key=f'{site}/1', partition=len(ZONES[site]) % 2)
                self.sent.append((f'{site}/Alder', at))
        self.stage.flush()

    def declare_days(self, factor):
        self.stage.query('days', DAYS.format(factor), FIELD, 'window = "1d"', 'wait = "0"', 'tables.rooms = "rooms.csv"')

    def expect(self, found, window_of, factor=1):
        counts = collections.Counter((key, window_of(key, at)) for key, at in self.sent)
        closed = {(key, start): {'window_end_ms': end, 'n': n * factor} for (key, (start, end)), n in counts.items()}
        eventually(found.final, {place: row for place, row in closed.items() if row['window_end_ms'] < now() - 2 * DAY})

    def test_days_and_months_are_each_sites_own_also_for_one_that_is_added_later(self):
        stage = self.stage
        (stage.dir / 'rooms.csv').write_text('key,tenant\n' + ''.join(f'{site}/1,Alder\n' for site in ZONES))
        self.declare_days(1)
        stage.query('months', 'SELECT key, sum(n) AS n FROM days GROUP BY key', 'from.days.n = "integer"', 'window = "1mo"')
        stage.query('hours', "SELECT key, strftime('%d %H:%M', event_time) AS hour FROM t", FIELD)
        self.label('ams')
        self.send(['ams'], AUTUMN)
        instance = stage.start()
        days, months, hours = (stage.results(name) for name in ('days', 'months', 'hours'))
        self.expect(days, day_of)
        self.assertEqual(instance.json('/queries/days')['window'], '1d in Europe/Amsterdam')

        for site in ('ber', 'nyc', 'del'):
            self.label(site)
        self.send(['ber', 'nyc', 'del'], AUTUMN)
        self.expect(days, day_of)
        self.expect(months, month_of)
        shown = sorted((f'{key[:3]}/1', local(key, at).strftime('%d %H:%M')) for key, at in self.sent)
        eventually(lambda: sorted((key, row['hour']) for key, row in hours.all()), shown)

        # A site keeps its days, since those of its new label would overlap them.
        self.label('nyc', 'America/Lima')
        instance.kill()
        self.declare_days(10)
        self.label('tyo')
        instance.start()
        eventually(lambda: 'nyc keeps the windows of America/New_York' in instance.json('/queries/days').get('reason', ''))
        done = self.call('edgelog', 'recompute', 'days', '--from', 'start', '--yes', '--brokers', stage.brokers)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.send(['nyc', 'tyo'], AUTUMN[::7])
        self.expect(days, day_of, 10)
        self.expect(months, month_of, 10)

    def test_a_day_that_has_not_ended_stays_open_and_a_site_without_a_zone_is_not_guessed(self):
        stage, count = self.stage, 'SELECT key, count(*) AS n FROM t GROUP BY key'
        self.label('ams')
        self.send(['ams'], [now() - 3 * DAY])
        stage.query('days', count, FIELD, 'window = "1d"', 'early = "200ms"')
        instance, days = stage.start(), stage.results('days')
        eventually(lambda: len(days.final()), 1)

        # Whatever the hour, the day of one of these has begun before Amsterdam's.
        self.label('tyo')
        self.label('nyc')
        at = now()
        self.send(['tyo', 'nyc', 'del'], [at])
        running = {(f'{site}/1', day_of(site, at)[0]) for site in ('tyo', 'nyc')}
        eventually(lambda: running <= days.final().keys())
        for key, row in days.all():
            self.assertTrue(not row['final'] or row['window_end_ms'] <= now(), (key, row))
        letters = stage.results('edgelog.dead-letters')
        eventually(lambda: [(row['key'], 'has no time zone' in row['reason']) for _, row in letters.all()], [('del/1', True)])

        stage.query('total', 'SELECT count(*) AS n FROM t', FIELD, 'window = "1d"')
        instance.reload()
        says(instance, 'total', r'several \(America/New_York, Asia/Tokyo, Europe/Amsterdam\).*zone = ')
