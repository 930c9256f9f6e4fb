"""What sites, operators and owners do. An act does one thing to the real programs, and the same to the model.

@act(weight=2, site=ZONES, cents=(10, 50))    # how often it is drawn, and the choices for each argument
def change_price(world, site, cents):
    require(...)                              # before any effect; otherwise another act is drawn
"""

import copy
import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, time, timedelta

from procs import write_text

from tests.history import folder
from tests.history.folder import METERS
from tests.history.model import FOREVER, ZONES, Erasure, ms
from tests.history.readers import expect_gone, settle
from tests.history.world import EVENT_TOPICS, SERVICES, expect, now_ms


class Impossible(Exception):
    """The act makes no sense at this point of the history."""


def require(holds):
    if not holds:
        raise Impossible


@dataclass(frozen=True)
class Act:
    perform: Callable
    weight: float
    choices: dict


ACTS = {}


def act(weight, **choices):
    def register(perform):
        ACTS[perform.__name__] = Act(perform, weight, {name: tuple(values) for name, values in choices.items()})
        return perform

    return register


# Times are relative, so that a history can be played on any day. '3d 00:30' is three days ago by the site's clock, and
# 'as 2' is the millisecond of an earlier event.

DAYS_AGO = 2, 3, 35, 36
PAST = tuple(f'{days}d {clock}' for days, clock in itertools.product(DAYS_AGO, ('00:00', '00:30', '23:59:59.999')))
WHEN = ('now',) * 12 + PAST + tuple(f'as {back}' for back in (1, 2, 3, 5, 8, 13, 21))
CARDS = 4711, '4711', '0004711', 4712
MISHAPS = (None,) * 5 + ('command', 'streams', 'sinks', 'lake', 'log')  # what is killed once an erasure's request is stored


def moment(world, site, when):
    days, clock = when.split('d ')
    today = world.began.astimezone(ZONES[site]).date()
    return datetime.combine(today - timedelta(days=int(days)), time.fromisoformat(clock), ZONES[site])


def time_ms(world, site, when):
    if when == 'now':
        return now_ms()
    if when.startswith('as '):
        require(world.times)
        return world.times[-int(when[3:]) % len(world.times)]
    return ms(moment(world, site, when))


def site_of(key):
    return key.partition('/')[0]


@act(weight=4)
def compare(world):
    settle(world)


# Sites


@act(weight=12, meters=[*zip(METERS), *itertools.permutations(METERS, 2), METERS], when=WHEN)
def read_meters(world, meters, when):
    at = time_ms(world, site_of(meters[0]), when)
    world.send(*(world.event('energy', key, at) for key in meters))


def badge(world, site, card, at):
    return world.event('doors', f'{site}/front', at, card=card, person=f'holder-{card}')


@act(weight=8, site=ZONES, cards=[*zip(CARDS), *itertools.permutations(CARDS, 2)], when=WHEN)
def enter(world, site, cards, when):
    at = time_ms(world, site, when)
    world.send(*(badge(world, site, card, at) for card in cards), world.event('doors', f'{site}/front', at, opened=True))


@act(weight=1.5, site=ZONES)
def break_in(world, site):
    door = f'{site}/back-{len(world.model.alarms)}'
    world.send(world.event('doors', door, now_ms(), opened=True))
    world.model.alarms.add(door)


@act(weight=2, meter=METERS, card=CARDS, when=WHEN)
def send_unknown_format(world, meter, card, when):
    at = time_ms(world, site_of(meter), when)
    world.send(world.event('energy', meter, at, card=card), badge(world, site_of(meter), card, at), refused=True)


# Lookup tables


@act(weight=3, site=ZONES, cents=(10, 50, 70))
def change_price(world, site, cents):
    world.await_end_of_windows()
    world.produce('prices', [(site, {'cents': cents})])
    world.model.prices.change(now_ms(), world.model.prices.at(FOREVER) | {site: cents})
    world.backup = None


@act(weight=3, meter=METERS, tenant=('Alder', 'Birch', 'Cedar', None))
def change_tenant(world, meter, tenant):
    tenants = world.model.folder.tenants | {meter: tenant}
    apply(world, world.model.folder.but(tenants={key: name for key, name in tenants.items() if name}))


def recompute_words(world, topic, *days):
    start, end = (moment(world, 'ams', f'{each}d 00:00').isoformat() for each in days)
    return 'recompute', world.model.folder.queries[topic], '--from', start, '--to', end


@act(weight=3, meter=METERS, days=itertools.combinations((40, 35, 3, 1), 2))
def backdate_tenant(world, meter, days):
    after = copy.deepcopy(world.model)
    after.tenants.backdate(meter, *(ms(moment(world, 'ams', f'{each}d 00:00')) for each in days))
    differing = {topic: set(world.model.rows(topic, now_ms())) ^ set(after.rows(topic, now_ms())) for topic in ('bills', 'daily')}
    require(any(differing.values()) and not world.expired & set(differing))
    world.bring_all_up()
    settle(world)
    for topic, rows in differing.items():
        words = *recompute_words(world, topic, *days), '--table', f'tenants={meter}'
        preview, count = world.edgelog(*words, '--dry-run'), len({row[:2] for row in rows})
        announced = re.search(r'would change (\d+) results?, add (\d+) and retract (\d+)', preview.text)
        is_exact = sum(map(int, announced.groups() if announced else ())) == count
        expect(is_exact, "a recomputation's preview counts its results", f'not {count}:\n{preview.text}')
        world.performs(*words, '--yes')
    world.model.tenants, world.backup = after.tenants, None


# Imports


def ready_for_command(world):
    world.bring_all_up()
    world.await_delivery()


def csv_file(world, events):
    rows = [f'{event.key.partition("/")[2]},{event.time_ms},{event.n},{event.fields["used"]}\n' for event in events]
    return write_text(world.folder / f'import-{events[0].n}.csv', 'device,time,n,used\n' + ''.join(rows))


@act(weight=3, meter=METERS, times=itertools.combinations(PAST, 2))
def import_file(world, meter, times):
    site, name = site_of(meter), f'import {world.serial}'
    events = [world.event('energy', meter, time_ms(world, site, when), name) for when in times]
    ready_for_command(world)
    words = 'import', csv_file(world, events), '--site', site, '--topic', 'energy', '--overlap', 'add'
    if any(map(world.model.is_erased_history, events)):
        world.refuses('an import of erased history is refused', *words, '--yes')
        return
    preview = world.edgelog(*words, '--dry-run', '--json')
    expect(preview.rows()[-1]['events'] == len(events), "an import's preview counts its events", preview.text)
    world.performs(*words, '--yes')
    world.model.events += events
    world.imports[name], world.backup = words, None


@act(weight=2, which=range(3))
def undo_import(world, which):
    require(world.imports)
    name = list(world.imports)[which % len(world.imports)]
    events = [event for event in world.model.events if event.source == name]
    ready_for_command(world)
    world.performs(*world.imports.pop(name), '--undo', '--yes')
    world.model.undo(name)
    expect_gone(world, events, 'an undo that exits with 0 has left nothing')


@act(weight=2, meter=METERS, times=itertools.combinations(PAST, 2), kill=MISHAPS)
def replace_readings(world, meter, times, kill):
    events = [world.event('energy', meter, time_ms(world, site_of(meter), when), 'replacement') for when in times]
    after = copy.deepcopy(world.model)
    after.replace_readings(events)
    replaced = [event for event in world.model.events if event not in after.events]
    require(replaced)
    ready_for_command(world)
    world.await_confirmation(site_of(meter))
    words = 'import', csv_file(world, events), '--site', site_of(meter), '--topic', 'energy', '--replace'
    if any('card' in event.fields for event in replaced):
        world.refuses('a replacement that lacks a stored field is refused', *words, '--yes')
        words += '--drop', 'card'
    if any(map(world.model.is_erased_history, events)):
        world.refuses('a replacement by erased history is refused', *words, '--yes')
        return
    if kill:
        interrupt(world, words, kill)
    world.performs(*words, '--yes')
    world.model.replace_readings(events)
    world.backup = None
    expect_gone(world, replaced, 'a replacement that exits with 0 has left no old reading')


@act(weight=3)
def replay_letters(world):
    require(world.model.letters)
    ready_for_command(world)
    world.performs('replay', '--mapping', write_text(world.folder / 'fixed.toml', folder.mapping(1, 2)), '--yes')
    world.model.replay()
    world.backup = None


# Erasures


def erase_words(world, erasure, *period):
    return 'erase', *erasure.topics, '--where', f'{erasure.field}={erasure.value}', *period, '--root', world.root


def named_by(world, erasure):
    named = [event for event in world.model.events if erasure.names(event)]
    require(any('gateway' not in world.down or event.n <= world.delivered for event in named))  # or it may be refused
    return named


def check_preview(world, erasure, words, named):
    preview = world.edgelog(*words, '--dry-run')
    for topic in set(erasure.topics) - world.expired:
        announced = re.search(rf'would lose (\d+) of \d+ events? in the log of {topic}\b', preview.out)
        count = sum(event.topic == topic for event in named)
        expect(
            announced and int(announced[1]) == count, "an erasure's preview counts its events", f'not {count}:\n{preview.text}'
        )


def interrupt(world, words, victim):
    def requests():
        return sum(end for _, end in world.offsets('edgelog.connect.erasures'))

    before = requests()
    with world.begin(*words, '--yes') as command:
        try:
            world.wait(lambda: command.poll() is not None or requests() > before, 'an erasure stores its request', 0.05)
            if victim != 'command':
                world.kill(victim)
        finally:
            command.kill()


def erase(world, erasure, *period, kill=None):
    """An operator who finds a program down gets the exit code 1, starts the program, and repeats the command."""
    named, words = named_by(world, erasure), erase_words(world, erasure, *period)
    world.await_delivery()
    if world.down & {'streams', 'sinks', 'lake'}:
        if world.attempt(*words, '--yes', timeout='3s').code == 0:
            expect_gone(world, named, 'an erasure that exits with 0 while a worker is down has left nothing')
        for name in sorted(world.down - {'gateway'}):
            world.bring_up(name)
    elif 'gateway' not in world.down:
        check_preview(world, erasure, words, named)
    if kill:
        interrupt(world, words, kill)
    world.performs(*words, '--yes')
    world.model.erase(erasure, now_ms())
    expect_gone(world, named, 'an erasure that exits with 0 has left nothing')


@act(weight=3, field=('card', 'person'), card=CARDS, kill=MISHAPS)
def erase_person(world, field, card, kill):
    erase(world, Erasure(('doors',), field, f'holder-{card}' if field == 'person' else str(card)), kill=kill)


@act(weight=2, meter=METERS, kill=MISHAPS)
def erase_meter(world, meter, kill):
    erase(world, Erasure(('energy',), 'key', meter), kill=kill)


@act(weight=2, meter=METERS, days=itertools.combinations((40, 36, 35, 3, 2, 1), 2))
def erase_period(world, meter, days):
    start, end = (moment(world, site_of(meter), f'{each}d 00:00') for each in days)
    erase(world, Erasure(('energy',), 'key', meter, ms(start), ms(end)), '--from', start.isoformat(), '--to', end.isoformat())


@act(weight=1.5, meter=METERS, days=(35, 2, 1))
def erase_until_date(world, meter, days):
    """A date without a zone is the site's."""
    end = moment(world, site_of(meter), f'{days}d 00:00')
    erase(world, Erasure(('energy',), 'key', meter, to_ms=ms(end)), '--to', end.date())


@act(weight=0.5, card=CARDS)
def erase_until_ambiguous_date(world, card):
    erasure = Erasure(('doors',), 'card', str(card))
    named_by(world, erasure)
    words = erase_words(world, erasure, '--to', moment(world, 'ams', '2d 00:00').date())
    world.refuses('a date is refused where the zones differ', *words, '--yes')


@act(weight=0.5, site=ZONES)
def erase_site(world, site):
    erasure = Erasure(EVENT_TOPICS, 'site', site)
    named_by(world, erasure)
    world.bring_all_up()
    settle(world)  # An alarm whose event is erased first need not be raised.
    erase(world, erasure)


@act(weight=1, what=('column', 'table'), card=CARDS)
def erase_after_owner_renames(world, what, card):
    """The erasure either finds the rows, or fails and names what has vanished. The owner then takes the rename back."""
    erasure, table, sql = Erasure(('doors',), 'card', str(card)), world.model.folder.table, world.database.sql
    world.bring_all_up()
    enter(world, 'ams', [card], 'now')
    settle(world)
    old, new = ('card', 'badge') if what == 'column' else (table, 'archive')
    sql(f'ALTER TABLE {table} RENAME {"COLUMN card" if what == "column" else ""} TO {new}')
    answer = world.attempt(*erase_words(world, erasure), '--yes', timeout='10s')
    if what == 'table':
        sql(f'DROP TABLE IF EXISTS {table}')  # The sink may have made an empty one.
    sql(f'ALTER TABLE {table} RENAME COLUMN badge TO card' if what == 'column' else f'ALTER TABLE archive RENAME TO {table}')
    if answer.code == 0:
        expect_gone(world, named_by(world, erasure), 'an erasure that exits with 0 has searched what an owner renamed')
    else:
        expect(re.search(rf'\b{old}\b', answer.text.partition('\n')[2]), 'an erasure names what has vanished', answer.text)
    world.performs(*erase_words(world, erasure), '--yes')
    world.model.erase(erasure, now_ms())


# Folders


def announced_jobs(plan, mark):
    return set(re.findall(rf'^{re.escape(mark)} ((?:query|sink) [\w-]+)', plan.out, re.M))


def apply(world, wanted, may_be_refused=False):
    """What `plan` announces must happen, and what it refuses must change nothing."""
    model = world.model
    edits_select = wanted.fee != model.folder.fee
    require(wanted != model.folder and not (edits_select and 'daily' in world.expired))
    world.bring_all_up()
    world.await_end_of_windows()
    added, removed = wanted.jobs() - model.folder.jobs(), model.folder.jobs() - wanted.jobs()
    where = world.write_folder(wanted), '--root', world.root
    plan = world.attempt('plan', *where)
    if plan.code == 2:
        expect(may_be_refused or (added and removed), 'plan accepts a sound folder', plan.text)
        world.refuses('apply refuses what plan has refused', 'apply', *where, '--yes')
        return
    expect(plan.code in (0, 3), 'plan gives an answer', plan.text)
    is_exact = (announced_jobs(plan, '+'), announced_jobs(plan, '-')) == (added, removed)
    expect(is_exact, 'plan names the jobs that come and go', f'not +{sorted(added)} -{sorted(removed)}:\n{plan.text}')
    if removed or (wanted.retention_days or FOREVER) < model.retention_days:
        world.refuses('apply asks before it removes or deletes', 'apply', *where)
    world.performs('apply', *where, '--yes')
    model.apply(wanted, now_ms())
    world.door_tables.add(wanted.table)
    world.backup = None
    if edits_select:
        world.performs(*recompute_words(world, 'daily', 100, 0), '--yes')
    again = world.attempt('plan', *where)
    if wanted.retention_days is None and model.retention_days != 7:
        is_listed = 'retention' in again.out and 'equals the folder' not in again.out
        expect(is_listed, 'plan lists a setting that has left the folder', again.text)
    else:
        expect(again.code == 0, 'a second plan finds no difference', again.text)


def with_query(world, topic, path):
    queries = world.model.folder.queries | {topic: path}
    return world.model.folder.but(queries={topic: path for topic, path in queries.items() if path})


def last_path(world, topic):
    return next((each.queries[topic] for each in reversed(world.model.folders) if topic in each.queries), topic)


@act(weight=3, topic=('monthly', 'visits'))
def add_query(world, topic):
    """A query that was removed continues, and catches up with all that has happened since."""
    apply(world, with_query(world, topic, last_path(world, topic)))


@act(weight=1)
def add_days_of_each_site(world):
    add_query(world, 'local')


@act(weight=1, topic=('monthly', 'visits', 'local'))
def remove_query(world, topic):
    apply(world, with_query(world, topic, None))


@act(weight=0.7, topic=('bills', 'daily', 'visits', 'unbadged'))
def rename_query(world, topic):
    require(topic in world.model.folder.queries)
    apply(world, with_query(world, topic, f'{topic}-{len(world.model.folders)}'))


@act(weight=0.5, topic=('visits', 'unbadged'))
def move_query_to_subfolder(world, topic):
    require(topic in world.model.folder.queries)
    apply(world, with_query(world, topic, 'security/' + world.model.folder.queries[topic].rpartition('/')[2]))


@act(weight=0.7)
def rename_sink(world):
    apply(world, world.model.folder.but(sink=f'doors-{len(world.model.folders)}'))


@act(weight=0.7, table=('doors', 'doors_new'))
def change_table_of_sink(world, table):
    """The sink continues where it was, so its tables together have each event once."""
    apply(world, world.model.folder.but(table=table), may_be_refused=True)


@act(weight=1, fee=(0, 1000))
def edit_select(world, fee):
    """The operator then recomputes the past, as after a rollback of this edit."""
    apply(world, world.model.folder.but(fee=fee))


@act(weight=0.5)
def plan_edit_of_select(world):
    world.bring_all_up()
    plan = world.attempt('plan', world.write_folder(world.model.folder.but(fee=7)), '--root', world.root)
    expect(plan.code == 3 and 'edgelog recompute' in plan.text, 'plan says how past results can follow an edit', plan.text)


@act(weight=0.7, days=(3, 30))
def set_retention(world, days):
    apply(world, world.model.folder.but(retention_days=days))


@act(weight=1.5)
def roll_back(world):
    require(len(world.model.folders) > 1)
    former = world.model.folders[-2]
    apply(world, former, may_be_refused=former.table != world.model.folder.table)


# Time and mishaps


def expire(world, topic, witness=None):
    """Shortens the retention, which stands for weeks, until the log has nothing left of the topic or of the witness."""
    witness = witness or topic
    ends = [end for _, end in world.offsets(witness)]
    days = {'doors': world.model.retention_days, 'energy': 7}.get(topic, folder.RESULT_DAYS)
    for each in dict.fromkeys([topic, witness]):
        world.edgelog('topic', 'set', each, '--retention', '1s', '--yes')
    world.wait(
        lambda: all(first >= end for (first, _), end in zip(world.offsets(witness), ends, strict=True)), 'retention deletes', 0.5
    )
    world.edgelog('topic', 'set', topic, '--retention', f'{days}d', '--yes')
    world.expired.add(topic)
    world.backup = None


@act(weight=1, topic=EVENT_TOPICS)
def expire_events(world, topic):
    require(any(event.topic == topic for event in world.model.events))
    world.bring_all_up()
    settle(world)
    expire(world, topic)


@act(weight=0.5)
def expire_while_sinks_are_down(world):
    """Retention waits for them, so another topic has to show that it has run."""
    world.bring_all_up()
    world.take_down('sinks')
    settle(world)
    world.topic(witness := f'witness-{world.serial}', [('ams/clock', {})])
    expire(world, 'energy', witness)


@act(weight=0.5, topic=('bills', 'daily'))
def expire_results(world, topic):
    require(world.model.rows(topic, now_ms()))
    world.bring_all_up()
    settle(world)
    expire(world, topic)


@act(weight=2, program=(*SERVICES, 'log'))
def kill(world, program):
    require(program not in world.down)
    world.kill(program)


@act(weight=1.5, program=SERVICES)
def stop(world, program):
    """It stays down until a command needs it. Without the gateway, both sites are offline."""
    require(program not in world.down)
    if program == 'gateway':
        world.await_delivery()
    world.take_down(program)


@act(weight=2)
def back_up(world):
    require(world.log.name == 'cloud-broker' and not world.backup)
    world.backup = world.folder / f'backup-{now_ms()}'
    world.performs('backup', world.backup, '--root', world.root)


@act(weight=6)
def restore(world):
    """Possible while the sites and the erasures' records have all that has happened since the backup."""
    require(world.backup)
    world.bring_all_up()
    settle(world)
    for name in SERVICES:
        world.take_down(name)
    consumers = [program for name, program in world.programs.items() if name.startswith('consumer')]
    for consumer in consumers:
        consumer.kill()
    world.log.stop()
    world.performs('restore', world.backup, '--root', world.root, '--yes')
    world.log.start()
    world.edgelog('restore', '--take-over', '--root', world.root)
    for consumer in consumers:
        consumer.start()
    world.bring_all_up()
    world.backup = None
    settle(world)
