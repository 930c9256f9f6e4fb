"""A question reads only the row groups that it needs, and every reader opens files before and after they are clustered."""

import json

import pytest

from tests.compat.raw import Connection
from tests.lake.lakes import LakeTest, numbered
from tests.support import harness, lake_readers


def union_read():
    return f'union_read = true\n[lake.test.catalog]\nlisten = "127.0.0.1:{harness.free_port()}"\n'


@pytest.mark.needs('lake_readers')
class Layout(LakeTest):
    def setUp(self):
        super().setUp()
        self.world.create('doors')
        self.sent = 0

    def store(self, records):
        self.send('doors', records, idempotent=False)
        self.sent += len(records)
        self.await_rows('doors', self.sent)

    def leave_to_lake(self):
        with Connection(self.world.port) as client:
            partitions = [{'index': 0, 'offset': self.sent}]
            client.call('DeleteRecords', 1, topics=[{'name': 'doors', 'partitions': partitions}], timeout_ms=50_000)

    def await_union_read(self):
        self.world.wait(
            lambda: any('lake_retention_ms' in row for row in self.world.rows('topic', 'list')), 'the lake offers the topic'
        )

    def test_a_question_skips_other_sites_and_devices(self):
        self.worker('doors', more=union_read())
        self.store([{'key': key, 'value': json.dumps({'n': 100, 'site': 'rot'})} for key in ('ams/attic', 'ber/cellar')])
        (damaged,) = self.place('doors').path.rglob('*.parquet')
        for n, keys in ((1, ['ams/hall', 'rot/hall', 'zwo/roof']), (10, ['RoT/roof'])):
            self.store([{'key': key, 'value': json.dumps({'n': n})} for key in keys])
        self.await_union_read()
        self.leave_to_lake()
        whole = damaged.read_bytes()
        footer = whole[-8 - int.from_bytes(whole[-8:-4], 'little') :]
        damaged.write_bytes(footer.rjust(len(whole), b'\0'))
        for condition, total in (("site = 'rot'", 1), ("key LIKE 'rot/%'", 11), ("device = 'hall'", 2)):
            self.assertEqual(self.world.rows('query', f'SELECT sum(n) AS n FROM doors WHERE {condition}'), [{'n': total}])
        self.world.run('query', "SELECT sum(n) FROM doors WHERE key LIKE 'BER/%'", code=1)

    def expect_every_reader_to_agree(self, spark):
        where, expected = "site = 'site1' AND device = 'device1'", range(1, self.sent, 21)
        self.assertEqual([row['n'] for row in self.rows('doors', row_filter=where)], list(expected))
        sql = 'SELECT count(*) AS events, sum(n) AS total FROM {table} WHERE ' + where
        answers = [self.world.rows('query', sql.format(table='doors')), lake_readers.duckdb_rows(self.place('doors'), sql)]
        for answer in answers + (lake_readers.spark_rows((self.place('doors'), sql)) if spark else []):
            self.assertEqual(answer, [{'events': len(expected), 'total': sum(expected)}])

    @pytest.mark.full
    @pytest.mark.again('spark', '--spark')
    def test_a_table_is_read_before_and_after_it_is_clustered(self):
        import pyarrow.parquet

        def has_clustered_file():
            tasks = lake_readers.pyiceberg_table(self.place('doors')).scan().plan_files()
            merged = [task.file.file_path.removeprefix('file://') for task in tasks if task.file.record_count > 40_000]
            return any(pyarrow.parquet.read_metadata(path).num_row_groups > 1 for path in merged)

        self.worker('doors', more=union_read())
        self.store(numbered(range(5000)))
        self.await_union_read()
        self.leave_to_lake()
        self.expect_every_reader_to_agree(spark=False)
        while not has_clustered_file():
            self.assertLess(self.sent, 200_000, 'no merge has clustered the rows')
            self.store(numbered(range(self.sent, self.sent + 5000)))
        self.leave_to_lake()
        self.expect_every_reader_to_agree(self.args.spark)
