"""What users of other stream processors have reported as wrong results, with our default settings."""

from datetime import datetime
from zoneinfo import ZoneInfo

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now

TODAY = now() // DAY * DAY
COUNT = 'SELECT key, count(*) AS n FROM t GROUP BY key'


def counts(found):
    return {at: row['n'] for (_, at), row in found.final().items()}


class Reported(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t')

    def test_a_left_join_reads_a_newer_table_first_and_keeps_records_without_a_key(self):
        """confluentinc/ksql, issues 7566 and 5929."""
        self.stage.topic('people', **{'cleanup.policy': 'compact'})
        for key in ('19999', None):
            self.stage.send('t', {}, TODAY - DAY, key=key)
        for n in range(20_000):
            self.stage.send('people', {'n': n}, key=str(n))
        table = 'tables.p = { topic = "people", fields.n = "integer" }'
        self.stage.query('joined', 'SELECT n FROM t LEFT JOIN p USING (key)', 'from.t = {}', table)
        self.stage.start()
        found = self.stage.results('joined')
        eventually(lambda: [row['n'] for _, row in found.all()], [19_999, None])

    def test_days_are_local_and_a_time_in_seconds_is_understood(self):
        """confluentinc/ksql, issues 1968 and 8970."""
        midnights = [int(datetime(2025, 3, day, tzinfo=ZoneInfo('America/Los_Angeles')).timestamp()) for day in (8, 9, 10, 11)]
        for second in range(midnights[0], midnights[-1], 3600):
            self.stage.send('t', {'at': second}, second * 1000)
        self.stage.query('days', COUNT, 'from.t = {}', 'time.t = "at"', 'window = "1d"', 'zone = "America/Los_Angeles"')
        self.stage.start()
        found = self.stage.results('days')
        eventually(lambda: counts(found), {1000 * at: n for at, n in zip(midnights, (24, 23, 24), strict=False)})

    def test_a_late_record_counts_once_although_the_offsets_have_expired(self):
        """confluentinc/ksql, issue 4579, and confluentinc/librdkafka, issue 1442."""
        days = TODAY - 3 * DAY, TODAY - 2 * DAY
        for at in days:
            self.stage.send('t', {}, at)
        self.stage.query('days', COUNT, 'from.t = {}', 'window = "1d"')
        instance, found = self.stage.start(), self.stage.results('days')
        eventually(lambda: counts(found), dict.fromkeys(days, 1))
        self.stage.send('t', {}, days[0] + HOUR)
        self.stage.flush()
        eventually(lambda: counts(found), {days[0]: 2, days[1]: 1})
        self.assertEqual(instance.stop(), 0)
        self.stage.delete_group('edgelog-streams.days')
        self.stage.send('t', {}, days[1] + HOUR)
        self.stage.flush()
        instance.start()
        eventually(lambda: counts(found), dict.fromkeys(days, 2))
