"""The manual's view of a query's results in the lake applies their corrections and retractions."""
import re

import pytest

from tests.connect import results
from tests.lake.lakes import LakeTest
from tests.support import harness, lake_readers

pytestmark = pytest.mark.needs('lake_readers')


class Results(LakeTest):
    def test_the_manuals_view_has_the_current_rows(self) -> None:
        self.world.create('hourly')
        for key, hour, values in [('a', 1, [10]), ('a', 2, [7]), ('a', 3, [5]), ('b', 1, [1, 2, 3]), (None, 1, [4])]:
            results.result(self.world, key, hour, *values)
        results.corrections(self.world)
        self.worker('hourly')
        self.await_rows('hourly', 13)
        view = re.search(r'CREATE VIEW hourly AS (.*?)```', (harness.ROOT / 'docs/connect.md').read_text(), re.S)
        assert view
        current = view[1].replace('lake.topics.hourly', '{table}')
        rows = lake_readers.duckdb_rows(self.place('hourly'), f'SELECT kwh FROM ({current}) WHERE kwh NOTNULL ORDER BY 1')
        self.assertEqual([row['kwh'] for row in rows], [6, 7, 8, 9, 11])
