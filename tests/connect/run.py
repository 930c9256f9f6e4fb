"""edgelog-connect with a real broker and a real database, both killed where the scenario says so.

./run test tests/connect/run.py                        every scenario, the short house
./run test tests/connect/run.py --full house           the recorded house, 380,768 events
./run test tests/connect/run.py two_workers_share_the_partitions
./run test tests/connect/run.py --database mariadb     or mysql: the scenarios that take any Database, or a MySql
"""

import importlib.util
import inspect
import multiprocessing
import os
import sys
import time
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path

from procs import has_librdkafka, raise_when_stopped, say

from tests.connect import (
    changes,
    erasures,
    event_times,
    house,
    java_worker,
    kills,
    lifecycle,
    mysql_access,
    mysql_habits,
    mysql_limits,
    neighbours,
    owners,
    refusals,
    replays,
    results,
    sink_tables,
    sink_values,
    sinks,
    source_tables,
    sources,
    webhooks,
)
from tests.connect.databases import Database, Postgres, find_postgres
from tests.connect.mysql_servers import MariaDb, MySql
from tests.connect.world import Connectors, free_port
from tests.support import harness

if not has_librdkafka() or not importlib.util.find_spec('psycopg2'):
    say('SKIPPED: no python3-confluent-kafka or python3-psycopg2')
    sys.exit(77)

SCENARIOS = [
    *sinks.ALL,
    *sources.ALL,
    *changes.ALL,
    *webhooks.ALL,
    *sink_tables.ALL,
    *source_tables.ALL,
    *lifecycle.ALL,
    *refusals.ALL,
    *sink_values.ALL,
    *neighbours.ALL,
    *results.ALL,
    *kills.ALL,
    *event_times.ALL,
    *owners.ALL,
    *erasures.ALL,
    *erasures.ON_SERVERS,
    *replays.ALL,
    *mysql_habits.ALL,
    *mysql_access.ALL,
    *mysql_limits.ALL,
]
LONG = [*java_worker.ALL, *owners.LONG]  # only when named, or with --full
MYSQLS = {'mariadb': MariaDb, 'mysql': MySql}


def suits(scenario: Callable[..., None], kind: str) -> bool:
    """The type of its second parameter says on which databases a scenario runs."""
    wanted = list(inspect.signature(scenario).parameters.values())[1].annotation
    return wanted in (Database, MySql if kind in MYSQLS else Postgres)


def prepare(kind: str) -> None:
    """Skips the run if the server is missing."""
    if why := MYSQLS[kind].missing() if kind in MYSQLS else '' if find_postgres() else 'no PostgreSQL':
        harness.skip(why)
    if kind in MYSQLS:
        MYSQLS[kind].prepare()
    else:
        Postgres.prepare()


def run(bin_dir: str, kind: str, name: str) -> bool:
    begin, scenario = time.monotonic(), next(one for one in SCENARIOS + LONG if one.__name__ == name)
    try:
        server = MYSQLS[kind]() if kind in MYSQLS else Postgres({'listen_addresses': '127.0.0.1', 'port': str(free_port())})
        with server as database, Connectors(bin_dir) as world:
            scenario(world, database)
        good = True
    except Exception:  # the others are still worth running
        say(traceback.format_exc())
        good = False
    say(f'{"ok" if good else "FAILED"}  {name}  {time.monotonic() - begin:.1f} s')
    return good


def main() -> int:
    parser = harness.parser(__doc__)
    parser.add_argument('--full', action='store_true', help='the recorded house, more kills, the Java worker')
    parser.add_argument('--recordings', default=str(house.RECORDINGS), help='where the recorded house is')
    parser.add_argument('--database', choices=['postgresql', *MYSQLS], default='postgresql')
    parser.add_argument('--jobs', type=int, default=6, help='scenarios at a time; they mostly wait (default: 6)')
    parser.add_argument('scenarios', nargs='*', help='names; default: all')
    args = parser.parse_args()
    known = [one.__name__ for one in SCENARIOS + LONG if suits(one, args.database)]
    if unknown := set(args.scenarios) - set(known):
        parser.error(f'no scenario {", ".join(sorted(unknown))}; there are: {", ".join(known)}')
    if args.full:
        os.environ['EDGELOG_CONNECT_FULL'] = '1'
    house.RECORDINGS = Path(args.recordings)
    raise_when_stopped()
    prepare(args.database)
    wanted = args.scenarios or [one.__name__ for one in SCENARIOS + LONG * args.full if suits(one, args.database)]
    if len(wanted) == 1:
        return 0 if run(args.bin, args.database, wanted[0]) else 1
    # The longest first.
    with multiprocessing.get_context('fork').Pool(args.jobs, maxtasksperchild=1) as pool:
        results = pool.map(partial(run, args.bin, args.database), reversed(wanted), chunksize=1)
        pool.close()
        pool.join()
    failed = [name for name, good in zip(reversed(wanted), results, strict=True) if not good]
    say(f'{len(wanted) - len(failed)} passed, {len(failed)} failed' + (': ' + ', '.join(failed) if failed else ''))
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
