"""A file of each recorded building is imported with flags alone. Its counts by device and local day are DuckDB's."""

import gzip
import subprocess

import pytest

from tests.support import harness, lake_readers
from tests.support.world import world

pytestmark = [pytest.mark.full, pytest.mark.needs('lake_readers'), pytest.mark.usefixtures('opened_world')]


def recording(name):
    if not (harness.SHARED_DATA / name).exists():
        pytest.skip(f'no recordings in {harness.SHARED_DATA}')
    return harness.SHARED_DATA / name


def compare(file, topic, zone, flags, select):
    """`select` gives DuckDB's device and time for each row of the file, which is its parameter."""
    lake_readers.require()
    import duckdb

    print(world.run('import', file, '--site', 'old', '--topic', topic, '--zone', zone, *flags, '--yes').stderr)
    ours = world.rows(
        'query', f'SELECT device, date(event_time) AS day, count(*) AS n FROM {topic} GROUP BY 1, 2', '--zone', zone
    )
    with duckdb.connect() as session:
        session.execute(f"SET autoinstall_known_extensions = false; SET TimeZone = '{zone}'")
        counts = f'SELECT d::TEXT, t::DATE::TEXT, count(*) FROM ({select}) AS one(d, t) GROUP BY ALL'
        theirs = session.execute(counts, [str(file)]).fetchall()
    assert sorted((row['device'], row['day'], row['n']) for row in ours) == sorted(theirs)


def test_the_long_table_of_a_hub(tmp_path):
    file = tmp_path / 'hub.tsv'
    file.write_bytes(gzip.decompress(recording('nordwijk/smartthings.20230331.tsv.gz').read_bytes()))
    select = "SELECT name, epoch::TIMESTAMPTZ FROM read_csv(?, delim = '\t', quote = '', header = true, all_varchar = true)"
    compare(file, 'hub', 'Europe/Amsterdam', ['--field-from', 'attribute'], select)


def test_one_series_without_a_header(tmp_path):
    subprocess.run(['tar', '-xf', recording('opensmarthome/measurements.tar.zst'), '-C', tmp_path], check=True)
    select = "SELECT 'Kitchen_Temperature', to_timestamp(column0) FROM read_csv(?, header = false)"
    compare(next(tmp_path.rglob('Kitchen_Temperature.*')), 'flat', 'Europe/Berlin', ['--columns', 'time,temperature_c'], select)


def test_american_dates_of_2005():
    flags = ['--columns', 'device,date,time,count', '--dates', 'month-first']
    select = "SELECT column0, strptime(column1, '%m/%d/%y') FROM read_csv(?, header = false, all_varchar = true)"
    compare(recording('calit2/CalIt2.data'), 'door', 'America/Los_Angeles', flags, select)
