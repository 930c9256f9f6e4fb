"""Buildings with meters and thermostats, for the tests and the benchmark of their pages."""

import json
import math
from datetime import datetime
from zoneinfo import ZoneInfo

from tests.support.estate import BASE, basic, estate, until, write_text
from tests.support.world import now_ms

ZONE = ZoneInfo('Europe/Amsterdam')
HOUR, DAY = 3_600_000, 86_400_000


def ms(local):
    return round(datetime.fromisoformat(local).replace(tzinfo=ZONE).timestamp() * 1000)


def import_rows(site, rows, *flags, name='main', field='energy_wh', topic='energy'):
    """The rows are pairs of milliseconds and kWh."""
    file = write_text(estate.folder / 'meter.csv', 'time,kwh\n' + ''.join(f'{time},{kwh}\n' for time, kwh in rows))
    estate.edgelog(
        'import',
        file,
        '--site',
        site,
        '--topic',
        topic,
        '--zone',
        ZONE.key,
        '--name',
        name,
        '--field',
        f'kwh={field}*1000',
        '--yes',
        *flags,
    )


def mark(site, device='main', user='keeper', **form):
    form = {'site': site, 'key': f'{site}/{device}', 'topic': 'energy', 'field': 'energy_wh', 'set': True, **form}
    return estate.post('acts/meter', basic(user), **form)[0]


def start_watch():
    estate.add_user('watch', 'watch', '--topics', '*')
    login = '--brokers', estate.log.brokers, '--kafka-config', estate.log.config('watch')
    watch = estate.start('watch', estate.bin / 'edgelog', 'watch', *login, '--admin', f'127.0.0.1:{BASE + 830}')
    until(lambda: 'edgelog.devices' in estate.edgelog('topic', 'list', '--show', 'all', '--names'), watch.tail)
    return watch


def office(kw, days, every_ms):
    """A counter until an hour ago. The building uses more in winter, and a little less each year."""
    end, kwh = now_ms() - HOUR, 480_000.0
    for time in range(end - days * DAY, end, every_ms):
        season = 1 + 0.35 * math.cos(2 * math.pi * (time / DAY - 15) / 365.25) + 0.1 * math.sin(time / (11 * DAY))
        kwh += kw * season * (1 + (end - time) / (4000 * DAY)) * every_ms / HOUR
        yield time, round(kwh, 2)


def heat_rooms(user, cold='office-17'):
    for n in range(1, 31):
        is_cold = f'office-{n}' == cold
        estate.send(
            'north',
            {
                'stream': 'climate',
                'device': f'office-{n}',
                'setpoint_c': 21,
                'temperature_c': 15.5 if is_cold else 20.5 + n % 5 / 4,
                'valve_percent': 100 if is_cold else n,
            },
        )
    until(lambda: estate.api('devices', user, text='office-')['matching'] == 30, 'the rooms are listed')


def await_import(site, user='admin'):
    until(
        lambda: (
            any(row['name'] == site for row in estate.api('sites', user, text=site)['sites'])
            and estate.api(f'meters/{site}', user)['meters']
        ),
        f'the console knows the meters of {site}',
    )


def start_lake():
    """A lake keeps climate and energy, as on a new server."""
    log = estate.log
    settings = (
        f'admin = "127.0.0.1:{BASE + 820}"\n[lake.years]\ntopics = ["climate", "energy"]\n'
        f'url = "{estate.folder}/lake"\n'
        f'commit_every = "1s"\nunion_read = true\n[lake.years.catalog]\nlisten = "127.0.0.1:{BASE + 821}"\n'
        f'url = "https://localhost:{BASE + 821}"\ncertificate_file = "{log.certificate}"\nkey_file = "{log.key}"\n'
        f'tokens_file = "{estate.secret("token-of-the-lake")}"\n'
    )
    return estate.start(
        'lake',
        estate.bin / 'edgelog-connect',
        '--brokers',
        log.brokers,
        '--kafka-config',
        log.config('admin'),
        '--config',
        write_text(estate.folder / 'lake.toml', settings),
    )


def await_lake(lake, seconds=90, topic='energy'):
    """Waits until the lake has all of the topic, and returns the ends of its partitions."""
    partitions = json.loads(estate.edgelog('topic', 'describe', topic, '--json'))['partition_list']
    ends = [{'index': index, 'offset': one['end']} for index, one in enumerate(partitions) if one['end']]
    folder = estate.folder / f'lake/topics/{topic}/metadata'

    def is_stored():
        table = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
        stored = json.loads(table['properties']['edgelog.positions'])
        return all(stored.get(str(end['index']), [0])[0] == end['offset'] for end in ends)

    until(lambda: (folder / 'version-hint.text').exists() and is_stored(), lake.tail, seconds)
    until(lambda: 'oldest_ms' in estate.run('consume', 'edgelog.connect.lakes').stdout, lake.tail)
    return ends


def leave_to_lake(lake, seconds=90, topic='energy'):
    """Does what retention does, once the lake has everything."""
    ends = await_lake(lake, seconds, topic)
    with estate.log.connect('admin') as client:
        answer = client.call('DeleteRecords', 1, topics=[{'name': topic, 'partitions': ends}], timeout_ms=30_000)
    assert not any(one['error'] for one in answer['topics'][0]['partitions'])


def months_by_query(site):
    rows = estate.edgelog(
        'query',
        "SELECT strftime('%Y-%m', event_time) AS month, sum(consumption(energy_wh)) / 1000 AS kwh "
        f"FROM energy WHERE key = '{site}/main' GROUP BY 1 ORDER BY 1",
        '--zone',
        ZONE.key,
        '--json',
    )
    return {row['month']: rf'{row["kwh"] or 0:,.0f}\skWh' for row in map(json.loads, rows.splitlines())}


def ranking(user):
    while (answer := estate.api('use', user, sort='-use'))['remaining']:
        pass
    return answer['sites']
