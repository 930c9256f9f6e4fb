#!/usr/bin/env python3
"""The manual's view of a query's results in the lake applies their corrections and retractions."""
import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness
import lake_readers

# isort: split
from lakes import LakeTest

# isort: split
import results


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


if __name__ == '__main__':
    sys.exit(harness.main())
