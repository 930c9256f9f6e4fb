"""A query with windows over a backlog of another query's results, which are not in time order."""

import re

from tests.streams import live
from tests.streams.stage import eventually, now
from tests.support import harness

MINUTE, WINDOWS = 60_000, 300
WINDOW = 'window = "1m"\nlate = "1d"'  # Corrections from cached rows come sooner.
FROM_RAW = 'from.raw = { n = "integer" }'
COPY, SUM = 'SELECT key, n FROM raw', 'SELECT key, sum(n) AS n FROM raw GROUP BY key'


class Backlog(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('raw', 2)
        self.stage.topic('mid')
        self.starts = [(now() // MINUTE - WINDOWS - 10 + n) * MINUTE for n in range(WINDOWS)]

    def reader(self, name, *lines, columns='sum(n) AS n', topic='mid'):
        self.stage.query(name, f'SELECT {columns} FROM {topic}', f'from.{topic} = {{ n = "integer" }}', WINDOW, *lines)

    def each_window(self, n):
        return {('', start): {'n': n} for start in self.starts}

    def write_backlog(self, keys=10):
        """`mid` gets all results of one partition, then all of the other, and its writers commit their progress."""
        self.reader('progress')
        self.instance, progress = self.stage.start(), self.stage.results('progress')
        for partition in range(2):
            for start in self.starts:
                for key in range(keys):
                    self.stage.send('raw', {'n': 1}, start, key=f'{partition}/{key:050}', partition=partition)
            self.stage.flush()
            eventually(progress.final, self.each_window(keys * (partition + 1)))

    def expect_no_corrections(self, topic='mid'):
        self.reader('sums', topic=topic)
        self.instance.reload()
        sums = self.stage.results('sums')
        eventually(sums.final, self.each_window(20))
        self.assertEqual(len(sums.all()), WINDOWS)
        self.assertFalse(self.has_warned())

    def has_warned(self):
        return 'sums: the backlog' in (self.stage.dir / f'{self.stage.port}.log').read_text()

    def test_windows_wait_for_all_tasks_of_a_split_query(self):
        self.stage.query('mid', SUM, FROM_RAW, WINDOW, 'split = true')
        self.write_backlog()
        self.expect_no_corrections()

    def test_windows_wait_for_several_writers(self):
        for name in '01':
            self.stage.query(f'first{name}', f"{SUM} HAVING key LIKE '{name}/%'", FROM_RAW, WINDOW, to='mid')
        self.write_backlog()
        self.expect_no_corrections()

    def test_previous_counts_each_result_of_a_query_without_windows_in_its_own_window(self):
        self.stage.query('mid', COPY, FROM_RAW)
        self.write_backlog()
        self.reader('totals', columns="'all' AS key, coalesce(previous('all', 'n'), 0) + sum(n) AS n")
        self.expect_no_corrections()
        eventually(self.stage.results('totals').final, {('all', start): {'n': 20 * n} for n, start in enumerate(self.starts, 1)})

    def test_a_query_that_merges_partitions_passes_the_progress_on(self):
        self.stage.query('mid', COPY, FROM_RAW)
        self.stage.topic('silent')
        self.write_backlog()
        both = 'SELECT key, n FROM mid UNION ALL SELECT key, 0 FROM silent'
        select = f"SELECT key, coalesce(previous(key, 'n'), n) AS n FROM ({both})"
        self.stage.query('merged', select, 'from.mid = { n = "integer" }', 'from.silent = {}')
        self.expect_no_corrections('merged')

    def test_a_backlog_beyond_scratch_is_read_again_and_closes_no_window_early(self):
        self.stage.query('mid', COPY, FROM_RAW)
        self.write_backlog(keys=50)
        self.reader('sums', 'memory = "1MiB"', 'scratch = "1MiB"')
        self.instance.reload()
        sums = self.stage.results('sums')
        eventually(sums.final, self.each_window(100))
        self.assertEqual(len(sums.all()), WINDOWS)
        self.assertNotIn('scratch', self.instance.json('/queries/sums')['last_error'])
        self.assertTrue(self.has_warned())

    def test_readers_follow_a_renamed_writer_after_the_steps_in_its_message(self):
        self.stage.query('mid', SUM, FROM_RAW, 'window = "1s"', 'wait = "1s"')
        self.stage.query('sums', 'SELECT sum(n) AS n FROM mid', 'from.mid = { n = "integer" }', 'window = "1s"')
        self.stage.send('raw', {'n': 1}, self.starts[0])
        instance, sums = self.stage.start(), self.stage.results('sums')
        eventually(lambda: sums.values('n'), [1])
        renamed = (self.stage.dir / 'mid.toml').rename(self.stage.dir / 'renamed.toml')
        instance.reload()
        steps = r'(start = "\S+").*`edgelog group delete (\S+)`'
        start, group = harness.until(
            lambda: re.search(steps, instance.json('/queries/renamed').get('reason', '')), 'the refusal', 240, pause=0.2
        ).groups()
        renamed.write_text(f'{renamed.read_text()}\n{start}')
        instance.reload()
        self.stage.send('raw', {'n': 2}, now())
        mid = self.stage.results('mid')
        eventually(lambda: mid.values('n'), [1, 2])
        self.stage.delete_group(group)
        eventually(lambda: sums.values('n'), [1, 2])
