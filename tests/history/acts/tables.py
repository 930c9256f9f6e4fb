"""New prices, and corrections of a lookup table's past. A new tenant is an edit of the folder."""

import copy
import itertools
import json
import re
from functools import partial

from tests.history.acts.common import (
    MISHAPS,
    act,
    days_ago,
    interrupt,
    period_words,
    require,
)
from tests.history.folder import JOINING, METERS
from tests.history.model import FIRST_SITES, FOREVER
from tests.history.readers import settle
from tests.history.world import expect, now_ms


@act(weight=3, site=FIRST_SITES, cents=(10, 50, 70))
def change_price(world, site, cents):
    world.await_end_of_windows()
    record = {'key': site, 'value': json.dumps({'cents': cents}), 'timestamp': now_ms()}
    world.produce('prices', [record])
    world.model.prices.change(record['timestamp'], world.model.prices.at(FOREVER) | {site: cents})
    if world.backup:
        world.backup.prices.append(record)


def recompute_words(world, topic, from_ms, to_ms):
    return 'recompute', world.model.folder.queries[topic], *period_words(from_ms, to_ms)


def backdate(world, table, key, period, kill=None):
    """The preview must count exactly the results that then differ."""
    after = copy.deepcopy(world.model)
    getattr(after, table).backdate(key, *period)
    differing = {topic: set(world.model.rows(topic, now_ms())) ^ set(after.rows(topic, now_ms())) for topic in JOINING}
    require(any(differing.values()) and not world.expired & set(JOINING))
    world.bring_all_up()
    settle(world)
    for topic, rows in differing.items():
        words = *recompute_words(world, topic, *period), '--table', f'{table}={key}' if key else table
        preview, count = world.edgelog(*words, '--dry-run'), len({row[:2] for row in rows})
        announced = re.search(r'would change (\d+) results?, add (\d+) and retract (\d+)', preview.text)
        unsure = set(after.rows(topic, time_ms := now_ms())) - set(after.least_rows(topic, time_ms))
        is_exact = abs(sum(map(int, announced.groups() if announced else ())) - count) <= len(unsure)
        expect(is_exact, "a recomputation's preview counts its results", f'not {count}:\n{preview.text}')
        interrupt(world, words, kill if rows else None, topic)
        world.performs(*words, '--yes')
    getattr(world.model, table).backdate(key, *period)
    for topic in JOINING:
        world.repeat_after_restore(partial(recompute, topic=topic, period=period))


def recompute(world, topic, period):
    world.performs(*recompute_words(world, topic, *period), '--yes')


@act(weight=3, meter=(*METERS, *METERS, *FIRST_SITES, None), days=itertools.combinations((40, 35, 3, 1), 2), kill=MISHAPS)
def backdate_tenant(world, meter, days, kill):
    """For one meter, a whole site, or the whole table."""
    backdate(world, 'tenants', meter, days_ago(world, *days), kill)


@act(weight=1.5, site=FIRST_SITES, days=itertools.combinations((40, 35, 3, 1), 2), kill=MISHAPS)
def backdate_price(world, site, days, kill):
    backdate(world, 'prices', site, days_ago(world, *days), kill)
