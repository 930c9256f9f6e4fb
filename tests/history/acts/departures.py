"""A tenant, a tariff or a whole building leaves, and is erased."""

import json
import re

from tests.history.acts.common import MISHAPS, REQUESTS, act, interrupt, ready_for_command, require
from tests.history.acts.erasures import named_by
from tests.history.acts.folders import apply
from tests.history.folder import JOINING
from tests.history.model import FIRST_SITES, FOREVER, Erasure
from tests.history.readers import event_row, expect_gone, settle
from tests.history.world import EVENT_TOPICS, expect, now_ms


def query_names(world):
    return [world.model.folder.queries[topic] for topic in JOINING]


def topics_of_versions(world):
    return [f'edgelog.tables.{name}' for name in query_names(world)]


def stored_rows(world, column):
    """The key and that column of each row of which a query keeps a version, as a Kafka client reads them."""
    newest = {(topic, key): value for topic in topics_of_versions(world) for key, value, _ in world.read(topic)}
    rows = [json.loads(value).get('row', {}) for value in newest.values() if value]
    return {(row['key'], row[column]) for row in rows if column in row}


def logged_prices(world):
    """An erasure cannot find a record that compaction has removed."""
    return {(site, json.loads(value)['cents']) for site, value, _ in world.read('prices')}


def recompute_whole_past(world):
    for name in query_names(world):
        world.performs('recompute', name, '--from', 'start', '--yes')


def erase_rows(world, words, column, rows, kill):
    """The command fails until the operator has recomputed the results."""
    words = 'erase', *words, '--root', world.root
    interrupt(world, words, kill, REQUESTS)
    first = world.attempt(*words, '--yes')
    is_named = first.code == 1 and all(f'`edgelog recompute {name} --from start`' in first.text for name in query_names(world))
    expect(is_named, "an erasure of a table's rows fails while results may have them", first.text)
    recompute_whole_past(world)
    world.repeat_after_restore(recompute_whole_past)
    done = world.performs(*words, '--yes')
    left = stored_rows(world, column) & rows
    expect(not left, "an erasure of a table's rows leaves no version of them", f'{left}\n{done.text}')


@act(weight=0.7, tenant=('Alder', 'Birch', 'Cedar'), kill=MISHAPS)
def erase_former_tenant(world, tenant, kill):
    """A tenant who is still there moves out first."""
    model, present = world.model, world.model.folder
    rows = {row for _, version in model.tenants.versions for row in version.items() if row[1] == tenant}
    require(rows and not world.expired & set(JOINING))
    if tenant in present.tenants.values():
        apply(world, present.but(tenants={key: name for key, name in present.tenants.items() if name != tenant}))
    ready_for_command(world)
    erase_rows(world, (*topics_of_versions(world), '--where', f'row.tenant={tenant}'), 'tenant', rows, kill)
    model.tenants.erase(rows)


@act(weight=1, which=range(3), kill=MISHAPS)
def erase_former_price(world, which, kill):
    """None that is newer than the backup, since the owner's producer would send that again."""
    newer = {(record['key'], json.loads(record['value'])['cents']) for record in (world.backup.prices if world.backup else ())}
    former = {row for _, version in world.model.prices.versions for row in version.items()}
    former = sorted(former - world.model.prices.at(FOREVER).items() - newer)
    require(former and not world.expired & set(JOINING))
    site, cents = row = former[which % len(former)]
    require(row in logged_prices(world))
    ready_for_command(world)
    erase_rows(world, ('prices', '--where', f'key={site}', '--where', f'cents={cents}'), 'cents', {row}, kill)
    world.model.prices.erase({row})


def check_export(world, topic, site):
    since = '--from', '2000-01-01T00:00:00Z', '--json'
    exported = world.edgelog('consume', topic, '--key', site, *since)
    found = [event_row(each['key'], int(each['headers']['edgelog.time']), each['value']) for each in exported.rows()]
    expected = [row for row in world.model.rows(topic, now_ms()) if row[0].startswith(f'{site}/')]
    expect(sorted(found) == sorted(expected), "a building's export has each of its events once", exported.text)
    counted = world.edgelog('query', f"SELECT count(*) AS events FROM {topic} WHERE site = '{site}'", '--zone', 'UTC', *since)
    expect(counted.rows() == [{'events': len(found)}], "a building's export has as many lines as a query counts", counted.text)


@act(weight=0.7, site=FIRST_SITES, kill=MISHAPS)
def building_leaves(world, site, kill):
    """As in the manual, but the site goes on sending for a new owner."""
    erasure, words = Erasure(EVENT_TOPICS, 'site', (site,)), ('erase', '*', '--where', f'site={site}', '--root', world.root)
    named_by(world, erasure)
    world.bring_all_up()
    settle(world)
    preview = world.edgelog(*words, '--dry-run')
    for topic in EVENT_TOPICS:
        is_named = re.search(rf'would lose [1-9]\d* of \d+ events? in the log of {topic}\b', preview.out)
        expect(is_named, "a building's preview names each topic that has its events", preview.text)
        check_export(world, topic, site)
    named = named_by(world, erasure)
    interrupt(world, words, kill, REQUESTS)
    world.performs(*words, '--yes')
    world.model.erase(erasure, now_ms())
    expect_gone(world, named, 'a building that is erased from all topics has left nothing')
