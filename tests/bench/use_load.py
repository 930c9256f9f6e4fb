"""How long a viewer waits in Chromium for the pages of energy and rooms, among many buildings.

A time runs from the change of the address, as a tap makes it, until a frame with the answer is painted. Each round has
a new console, which has nothing cached. The list of sites, which reads no events, is the peer.
"""

import itertools
import statistics

from tests.console import campus
from tests.console.browser import require_browser
from tests.console.tapping import Page
from tests.support import harness
from tests.support.estate import BASE, estate, until

USER = 'manager'
OPEN = """
const [address, pattern, done] = arguments, main = document.querySelector('main'), began = performance.now();
new MutationObserver((_, observer) => {
  if (!new RegExp(pattern).test(main.textContent)) return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => done(performance.now() - began)));
}).observe(main, { childList: true, subtree: true, characterData: true });
location.hash = address;"""


def fill(buildings: int, minutes: int) -> None:
    estate.furnish()
    estate.add_user(USER, 'viewer', '--sites', '*', '--topics', '*')
    campus.heat_rooms(USER)
    for n, site in enumerate([*(f'building-{n}' for n in range(1, buildings)), 'north'], 1):
        rows = campus.office(5 + 50 / n, 760, minutes * 60_000)
        if n % 4 == 0:  # A utility's export.
            rows = ((time, round(after - kwh, 2)) for (time, kwh), (_, after) in itertools.pairwise(rows))
        campus.import_rows(site, rows, '--total', field='energy_wh' if n % 4 else 'used_wh')
        print(f'Imported {n} of {buildings} buildings.', end='\r', flush=True)
    campus.leave_to_lake(campus.start_lake(), 1800)


def answers() -> dict[str, tuple[str, str]]:
    """The address of each page, and a pattern with the figures that `edgelog query` gives. The peer comes last."""
    used = campus.months_by_query('building-1')
    labels = [bar['label'] for bar in estate.api('use/building-1', USER)['bars']]
    (year,) = (int(label[:4]) for label in labels if label.endswith('-01'))
    januaries = rf'January {year}\s*{used.get(f"{year}-01", ".")}\s*{used[f"{year - 1}-01"]}'
    return {
        'which building used most': ('#/sites?sort=-use', rf'^(?![^]*Still reading)[^]*building-1\D*{used[labels[-2]]}'),
        'which room is cold': ('#/sites/north', r'1 cold room[^]*office-17\s*15.5'),
        'this January against the last': ('#/use/building-1', januaries),
        'the plain list of sites': ('#/sites', 'Sort by[^]*building-1'),
    }


def restart_console() -> None:
    estate.console.stop()
    estate.console = estate.start_console(BASE + 800, '--logins')
    until(lambda: estate.api('devices', USER)['matching'] >= 30, 'the console has read the devices')


def measure(page: Page, rounds: int) -> None:
    pages = answers()
    times: dict[str, list[float]] = {title: [] for title in pages}
    for _ in range(rounds):
        page.driver.get('about:blank')
        restart_console()
        page.start(1400, USER)
        for title, (address, pattern) in pages.items():
            times[title].append(page.driver.execute_async_script(OPEN, address, pattern))
    *_, peer = map(statistics.median, times.values())
    for title, own in times.items():
        median = statistics.median(own)
        print(f'{title:30} median {median:5.0f} ms ({median / peer:4.1f} times the list), slowest {max(own):5.0f} ms; goal: 1000')


if __name__ == '__main__':
    parser = harness.parser(__doc__)
    parser.add_argument('--buildings', type=int, default=100, help='each has a main meter with 25 months in the lake')
    parser.add_argument('--minutes', type=int, default=15, help='between two readings')
    parser.add_argument('--rounds', type=int, default=3)
    args = parser.parse_args()
    require_browser()
    with estate.opened(args.bin):
        fill(args.buildings, args.minutes)
        browser = Page(estate.folder / 'profile')
        estate.started.callback(browser.driver.quit)
        browser.driver.set_script_timeout(60)
        measure(browser, args.rounds)
