"""How long a viewer waits for the answers behind the pages of energy and rooms, among many buildings."""
import statistics
import time
from collections.abc import Callable

from tests.cli import campus
from tests.cli.estate import BASE, estate, until
from tests.support import harness

USER = 'manager'


def cold_room() -> None:
    estate.api('sites/north', USER)
    devices = estate.api('devices', USER, site='north', sort='-urgency', values=1, limit=500)['devices']
    assert any(value['value'] == 15.5 for device in devices for value in device['values'])


def most_used() -> None:
    first = campus.ranking(USER)[0]
    assert first['name'] == 'building-1' and first['totals'][0]['last_month']['used'] > 0 and not first['missing']


def two_years() -> None:
    estate.api('sites/building-1', USER)
    estate.api('meters/building-1', USER)
    assert estate.api('use/building-1', USER)['bars'][0]['year_before']['used'] > 0


def milliseconds(page: Callable[[], None]) -> float:
    began = time.monotonic()
    page()
    return 1000 * (time.monotonic() - began)


def restart_console() -> None:
    """Empties its cache of months."""
    estate.console.stop()
    estate.console = estate.start_console(BASE + 800, '--logins')
    until(lambda: estate.api('devices', USER)['matching'] >= 30, 'the console has read the devices')


if __name__ == '__main__':
    parser = harness.parser(__doc__)
    parser.add_argument('--buildings', type=int, default=100, help='each has a main meter with 25 months in the lake')
    parser.add_argument('--minutes', type=int, default=15, help='between two readings')
    parser.add_argument('--rounds', type=int, default=3)
    args = parser.parse_args()
    with estate.opened(args.bin):
        estate.furnish()
        estate.add_user(USER, 'viewer', '--sites', '*', '--topics', '*')
        campus.heat_rooms(USER)
        for n in range(1, args.buildings + 1):
            campus.import_rows(f'building-{n}', campus.office(5 + 50 / n, 760, args.minutes * 60_000), '--total')
            print(f'Imported {n} of {args.buildings} buildings.', end='\r', flush=True)
        campus.leave_to_lake(campus.start_lake(), 1800)
        pages = {'which room is cold': cold_room, 'which building used most': most_used, 'the same again': most_used,
                 'this January against the last': two_years}
        rounds = []
        for _ in range(args.rounds):
            restart_console()
            rounds.append([milliseconds(page) for page in pages.values()])
        for title, times in zip(pages, zip(*rounds, strict=True), strict=True):
            print(f'{title:30} median {statistics.median(times):5.0f} ms, slowest {max(times):5.0f} ms; goal: 1000')
