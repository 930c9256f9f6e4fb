"""Imports, their undo, replacements and replays."""

import itertools
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial

from procs import write_text

from tests.history import folder
from tests.history.acts.common import (
    MISHAPS,
    PAST,
    REQUESTS,
    act,
    days_ago,
    interrupt,
    period_words,
    ready_for_command,
    require,
    require_retractable,
    site_of,
    time_ms,
)
from tests.history.acts.mishaps import stop
from tests.history.folder import METERS
from tests.history.readers import expect_gone, settle
from tests.history.world import expect, now_ms


def csv_file(world, events):
    """The column card is empty. `--drop` needs it, where a replayed reading has that field."""
    rows = [f'{event.key.partition("/")[2]},{event.time_ms},{event.n},{event.fields["used"]},\n' for event in events]
    return write_text(world.folder / f'import-{events[0].n}.csv', 'device,time,n,used,card\n' + ''.join(rows))


@act(weight=3, meter=METERS, times=itertools.combinations(PAST, 2), kill=MISHAPS)
def import_file(world, meter, times, kill=None):
    site, name = site_of(meter), f'import {world.serial}'
    events = [world.event('energy', meter, time_ms(world, site, when), name) for when in times]
    ready_for_command(world)
    words = 'import', csv_file(world, events), '--site', site, '--topic', 'energy', '--overlap', 'add'
    if any(map(world.model.is_erased_history, events)):
        world.refuses('an import of erased history is refused', *words, '--yes')
        return
    preview = world.edgelog(*words, '--dry-run', '--json')
    expect(preview.rows()[-1]['events'] == len(events), "an import's preview counts its events", preview.text)
    interrupt(world, words, kill, 'energy')
    world.performs(*words, '--yes')
    world.model.events += events
    world.imports[name] = words
    world.repeat_after_restore(partial(import_again, name=name))


def import_again(world, name):
    if name in world.imports:
        world.performs(*world.imports[name], '--anyway', '--yes')  # Some of its rows may have been erased since.


@act(weight=0.5)
def import_what_nothing_keeps(world):
    world.edgelog('topic', 'create', 'water', '--if-absent')
    file = csv_file(world, [world.event('energy', METERS[0], *days_ago(world, 35))])
    words = 'import', file, '--site', 'ams', '--topic', 'water', '--yes'
    world.refuses('an import that nothing would keep stops', *words, reason='nothing would keep')


@act(weight=2, which=range(3), kill=MISHAPS)
def undo_import(world, which, kill):
    require(world.imports)
    name = list(world.imports)[which % len(world.imports)]
    events = [event for event in world.model.events if event.source == name]
    require_retractable(world, events)
    ready_for_command(world)
    words = *world.imports.pop(name), '--undo'
    interrupt(world, words, kill, 'edgelog.undone')
    world.performs(*words, '--yes')
    world.model.undo(name)
    expect_gone(world, events, 'an undo that exits with 0 has left nothing')


@act(weight=2, meter=METERS, times=itertools.combinations(PAST, 2), kill=MISHAPS, after=('energy', REQUESTS))
def replace_readings(world, meter, times, kill, after):
    """The command writes to two topics, and may be killed after either."""
    events = [world.event('energy', meter, time_ms(world, site_of(meter), when), 'replacement') for when in times]
    require(world.model.replaced_by(events))
    replace_by(world, csv_file(world, events), events, kill, after)


@act(weight=1.5, meter=METERS, days=itertools.combinations((40, 35, 3, 1), 2), kill=MISHAPS, after=('energy', REQUESTS))
def correct_readings_in_sql(world, meter, days, kill, after):
    (from_ms, to_ms), shift = days_ago(world, *days), 100_000 * (world.serial + 1)
    stored = [event for event in world.model.events if event.key == meter and from_ms <= event.time_ms < to_ms]
    require(stored)
    world.bring_all_up()
    settle(world)
    sql = f"SELECT device, event_time, n + {shift} AS n, used * 2 AS used, NULL AS card FROM energy WHERE key = '{meter}'"
    exported = world.edgelog('query', sql, *period_words(from_ms, to_ms), '--zone', 'UTC', '--csv')
    events = [replace(each, n=each.n + shift, fields={'used': each.fields['used'] * 2}, source='replacement') for each in stored]
    replace_by(world, write_text(world.folder / f'corrected-{shift}.csv', exported.out), events, kill, after)


@act(weight=0.5, meter=METERS)
def replace_undelivered_readings(world, meter):
    ready_for_command(world)
    stop(world, 'gateway')
    world.send(reading := world.event('energy', meter, now_ms()))
    file = csv_file(world, [world.event('energy', meter, reading.time_ms)])
    words = 'import', file, '--site', reading.site, '--topic', 'energy', '--replace', '--yes'
    world.refuses('a period that the site has not delivered is not replaced', *words, reason='deliver')


def replace_by(world, file, events, kill, after):
    replaced = world.model.replaced_by(events)
    require_retractable(world, replaced)
    ready_for_command(world)
    words = 'import', file, '--site', events[0].site, '--topic', 'energy', '--replace'
    if any('card' in event.fields for event in replaced):
        world.refuses('a replacement that lacks a stored field is refused', *words, '--yes', reason='the field card')
        words += '--drop', 'card'
    if any(map(world.model.is_erased_history, events)):
        world.refuses('a replacement by erased history is refused', *words, '--yes')
        return
    preview = world.edgelog(*words, '--dry-run', '--json')
    expect(preview.rows()[-1]['events'] == len(replaced), "a replacement's preview counts the old events", preview.text)
    interrupt(world, words, kill, after)
    world.performs(*words, '--yes')
    world.model.replace_readings(events)
    world.repeat_after_restore(partial(replace_again, words=words, events=events))
    expect_gone(world, replaced, 'a replacement that exits with 0 has left no old reading')


def replace_again(world, words, events):
    """It also takes the place of what a site has sent for that period since."""
    model = world.model
    if any(event in model.events for event in events):
        world.performs(*words, '--drop', 'card', '--anyway', '--yes')
        late = [event for event in model.replaced_by(events) if event.source == 'live']
        model.events = [event for event in model.events if event not in late]


@act(weight=3, kill=MISHAPS)
def replay_letters(world, kill=None):
    require(world.model.letters)
    ready_for_command(world)
    words = 'replay', '--mapping', write_text(world.folder / 'fixed.toml', folder.mapping(1, 2))
    interrupt(world, words, kill, 'energy')
    world.performs(*words, '--yes')
    world.model.replay()
    until = datetime.now(UTC).isoformat(timespec='milliseconds')
    world.repeat_after_restore(lambda world: world.performs(*words, '--to', until, '--yes'))


@act(weight=1.5, kill=MISHAPS)
def replay_with_wrong_mapping_first(world, kill=None):
    require(world.model.letters)
    ready_for_command(world)
    world.performs('replay', '--mapping', write_text(world.folder / 'wrong.toml', folder.IGNORING_MAPPING), '--yes')
    replay_letters(world, kill)
