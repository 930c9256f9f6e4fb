"""One site's outage changes no other site's results, and costs it only the windows that need its own expired records."""

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now

TODAY = now() // DAY * DAY
AGENT = [('edgelog.origin', bytes(16))]
COUNT = 'SELECT key, count(*) AS n FROM t GROUP BY key', 'from.t = {}', 'window = "1h"'


class Sites(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t', 2)

    def send(self, key, *days_ago, **options):
        for days in days_ago:
            self.stage.send('t', {}, TODAY - days * DAY, key=key, **options)
        self.stage.flush()

    def run_query(self, *lines):
        self.stage.query('q', *lines)
        self.instance, self.found = self.stage.start(), self.stage.results('q')

    def expect(self, key, wanted):
        eventually(
            lambda: {(TODAY - at) // DAY: row['n'] for (each, at), row in self.found.final().items() if each == key}, wanted
        )

    def test_a_late_site_gets_the_prices_of_its_windows(self):
        prices = self.stage.dir / 'prices.csv'
        prices.write_text('name,price\nday,10\n')
        self.send('ams/a', 9, 3)
        # The rows of one day are still cached, and those of the other are read from the log.
        self.run_query(
            'SELECT site AS key, sum(price) AS n FROM t, prices GROUP BY site',
            'from.t = {}',
            'window = "1d"',
            'late = "5d"',
            'tables.prices = "prices.csv"',
        )
        self.expect('ams', {9: 10, 3: 10})
        prices.with_suffix('.new').write_text('name,price\nday,20\n')
        prices.with_suffix('.new').rename(prices)
        self.send('rio/a', 9)
        self.expect('rio', {9: 10})
        self.send('rio/a', 3)
        self.expect('rio', {9: 10, 3: 10})
        self.expect('ams', {9: 10, 3: 10})

    def test_a_quiet_partition_blocks_no_total_over_sites(self):
        self.send('school/a', 10)
        self.run_query('SELECT count(*) AS n FROM t', *COUNT[1:])
        self.expect('', {10: 1})
        self.stage.delete_records('t', 1)
        self.send('school/a', 1)
        self.expect('', {10: 1, 1: 1})
        self.send('office/a', 4, partition=1)
        self.expect('', {10: 1, 4: 1, 1: 1})

    def test_a_fortnight_comes_back_and_no_result_shrinks(self):
        self.send('away/a', 15, 15, 15, headers=AGENT)
        self.send('other/a', 12, 12, 9, 9, 7, 1)
        self.run_query(*COUNT)
        self.expect('other/a', {12: 2, 9: 2, 7: 1, 1: 1})
        self.stage.delete_records('t', 7)
        self.assertEqual(self.instance.stop(), 0)
        self.instance.start()
        self.send('away/a', *range(15, 10, -1), headers=AGENT)
        self.send('other/a', 12, 9)  # No agent would send them in this order.
        self.send('new/a', 12)
        self.expect('new/a', {12: 1})
        self.send('away/a', *range(11, 0, -1), headers=AGENT)
        self.send('new/a', 12)
        self.expect('away/a', {**dict.fromkeys(range(1, 15), 1), 15: 3, 11: 2})
        self.expect('new/a', {12: 2})
        self.expect('other/a', {12: 2, 9: 2, 7: 1, 1: 1})
        letters = self.stage.results('edgelog.dead-letters')
        eventually(
            lambda: sorted(site for site, _ in {(each['key'], each['reason']) for _, each in letters.all()}),
            ['away', 'other', 'other'],
        )

    def recreate_topic(self):
        self.assertEqual(self.instance.stop(), 0)
        self.stage.admin.delete_topics(['t'], operation_timeout=30)['t'].result(60)
        self.stage = self.open_stage(self.stage.log, 'again')  # Its producer knows nothing of the old topic.
        self.stage.topic('t', 2)

    def keeps_results_beside_old_records(self, *lines):
        self.send('ams/a', 3, 3)
        self.run_query(*lines)
        self.expect('ams/a', {3: 2})
        self.recreate_topic()
        self.send('ams/a', 3, 1, 1, 3, 3)
        self.instance.start()
        letters = self.stage.results('edgelog.dead-letters')
        for words in ('created again', 'late'):
            eventually(lambda words=words: any(words in each['reason'] for _, each in letters.all()))
        self.expect('ams/a', {3: 2, 1: 2})

    def test_a_recreated_topic_may_begin_with_old_records(self):
        self.keeps_results_beside_old_records(*COUNT)

    def test_one_of_two_topics_may_be_recreated(self):
        self.stage.topic('u')
        both = 'SELECT key, count(*) AS n FROM (SELECT key FROM t UNION ALL SELECT key FROM u) GROUP BY key'
        self.keeps_results_beside_old_records(both, 'from.u = {}', *COUNT[1:])

    def test_a_recreated_topic_shrinks_no_result(self):
        self.send('ams/a', 3, 3)
        self.run_query(*COUNT)
        self.expect('ams/a', {3: 2})
        self.recreate_topic()
        self.send('ams/a', 1, 3)
        self.instance.start()
        letters = self.stage.results('edgelog.dead-letters')
        eventually(lambda: {each['offset'] < 0 or 'too late' in each['reason'] for _, each in letters.all()}, {True})
        self.expect('ams/a', {3: 2, 1: 1})

    def test_a_result_that_rests_on_silence_says_until_when(self):
        self.send('ams/a', 2)
        self.run_query(*COUNT, 'around.later = { topic = "t", after = "2m" }')
        self.assertEqual(int(dict(self.found.consumer.poll(120).headers())['edgelog.absence']), TODAY - 2 * DAY + HOUR + 120_000)
