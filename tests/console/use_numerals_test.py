"""A meter that sends its readings as texts has the same use in the log and in the lake."""

import json

import pytest

from tests.console.campus import await_import, import_rows, leave_to_lake, ms, start_lake
from tests.support import harness
from tests.support.estate import estate


def used():
    chart = estate.api('use/mill', 'admin', meter='mill/live', topic='energy')
    assert chart['missing'] == ''
    return sum(bar['use']['used'] or 0 for bar in chart['bars'])


@pytest.mark.full
def test_readings_in_quotes_still_count_once_the_lake_has_them():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1', '--retention', 'unlimited')
        import_rows('mill', [(ms('2024-01-01'), 1), (ms('2024-01-02'), 2)])  # This makes it a site.
        await_import('mill', 'admin')
        for reading in ('50000', '51000', 'unavailable', '52000.0', '53000'):
            estate.edgelog('produce', 'energy', '--key', 'mill/live', lines=json.dumps({'energy_wh': reading}) + '\n')
        assert used() == 3
        leave_to_lake(start_lake())
        assert used() == 3
