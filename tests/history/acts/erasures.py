"""Erasures, also with programs that are down or get killed."""

import itertools
import re
from dataclasses import replace

from procs import write_text

from tests.history.acts.common import CARDS, MISHAPS, REQUESTS, act, interrupt, moment, require, require_retractable, site_of
from tests.history.acts.sites import enter
from tests.history.folder import METERS
from tests.history.model import FIRST_SITES, Erasure, ms
from tests.history.readers import expect_gone, settle
from tests.history.world import EVENT_TOPICS, expect, now_ms

NOBODYS_CARD = '9999'


def erase_words(world, erasure, *period):
    if len(erasure.values) == 1:
        condition = '--where', f'{erasure.field}={erasure.values[0]}'
    else:  # as a spreadsheet saves it
        rows = ''.join(f'"{value}";"Doe, J"\r\n' for value in erasure.values)
        file = write_text(world.folder / 'values.csv', f'\ufeff{erasure.field};name\r\n{rows}')
        condition = '--field', erasure.field, '--values-file', file
    return 'erase', *erasure.topics, *condition, *period, '--root', world.root


def named_by(world, erasure):
    named = [event for event in world.model.events if erasure.names(event)]
    require(any('gateway' not in world.down or event.n <= world.delivered for event in named))  # or it may be refused
    require_retractable(world, named)
    return named


def check_preview(world, erasure, words, named):
    preview = world.edgelog(*words, '--dry-run')
    unmet = set(re.findall(r'Found no event with the \w+ "([^"]+)"', preview.text))
    met = {value for value in erasure.values if any(map(replace(erasure, values=(value,)).names, named))}
    is_exact = not unmet & met and (NOBODYS_CARD in unmet) == (NOBODYS_CARD in erasure.values)
    expect(is_exact, "an erasure's preview names the values that match nothing", preview.text)
    for topic in set(erasure.topics) - world.expired:
        announced = re.search(rf'would lose (\d+) of \d+ events? in the log of {topic}\b', preview.out)
        count = sum(event.topic == topic for event in named)
        expect(
            announced and int(announced[1]) == count, "an erasure's preview counts its events", f'not {count}:\n{preview.text}'
        )


def erase(world, erasure, *period, kill=None, command='erase'):
    """An operator who finds a program down gets the exit code 1, starts the program, and repeats the command."""
    named, plain = named_by(world, erasure), erase_words(world, erasure, *period)
    words = plain if command == 'erase' else ('lake', *plain[:-2])  # It has no --root, and its dry run lists the lake's rows.
    world.await_delivery()
    if world.down & {'streams', 'sinks', 'lake'}:
        if world.attempt(*words, '--yes', timeout='3s').code == 0:
            expect_gone(world, named, 'an erasure that exits with 0 while a worker is down has left nothing')
        for name in sorted(world.down - {'gateway'}):
            world.bring_up(name)
    elif 'gateway' not in world.down:
        check_preview(world, erasure, plain, named)
    interrupt(world, words, kill, REQUESTS)
    world.performs(*words, '--yes')
    world.model.erase(erasure, now_ms())
    expect_gone(world, named, 'an erasure that exits with 0 has left nothing')


@act(weight=3, field=('card', 'person'), card=CARDS, kill=MISHAPS)
def erase_person(world, field, card, kill):
    erase(world, Erasure(('doors',), field, (f'holder-{card}' if field == 'person' else str(card),)), kill=kill)


@act(weight=1, cards=itertools.combinations(('4711', '0004711', '4712', NOBODYS_CARD), 2), kill=MISHAPS)
def erase_list_of_cards(world, cards, kill):
    erase(world, Erasure(('doors',), 'card', cards), kill=kill)


@act(weight=2, meter=METERS, kill=MISHAPS, command=('erase', 'erase', 'lake erase'))
def erase_meter(world, meter, kill, command):
    erase(world, Erasure(('energy',), 'key', (meter,)), kill=kill, command=command)


@act(weight=2, meter=METERS, days=itertools.combinations((40, 36, 35, 3, 2, 1), 2), kill=MISHAPS)
def erase_period(world, meter, days, kill):
    start, end = (moment(world, site_of(meter), f'{each}d 00:00') for each in days)
    period = '--from', start.isoformat(), '--to', end.isoformat()
    erase(world, Erasure(('energy',), 'key', (meter,), ms(start), ms(end)), *period, kill=kill)


@act(weight=1.5, meter=METERS, days=(35, 2, 1), kill=MISHAPS)
def erase_until_date(world, meter, days, kill=None):
    """A date without a zone is the site's."""
    end = moment(world, site_of(meter), f'{days}d 00:00')
    erase(world, Erasure(('energy',), 'key', (meter,), to_ms=ms(end)), '--to', end.date(), kill=kill)


@act(weight=0.5, card=CARDS)
def erase_until_ambiguous_date(world, card):
    erasure = Erasure(('doors',), 'card', (str(card),))
    named_by(world, erasure)
    words = erase_words(world, erasure, '--to', moment(world, 'ams', '2d 00:00').date())
    world.refuses('a date is refused where the zones differ', *words, '--yes')


@act(weight=0.5, conditions=(('card=4711', 'card=4712'), ('site=nyc', 'key=ams/front'), ('site=ams', 'key=ams/*')))
def erase_by_impossible_conditions(world, conditions):
    words = 'erase', 'doors', '--where', conditions[0], '--where', conditions[1], '--root', world.root, '--yes'
    world.refuses('conditions that no event can meet are refused', *words)


@act(weight=0.5, site=FIRST_SITES, kill=MISHAPS)
def erase_site(world, site, kill):
    erasure = Erasure(EVENT_TOPICS, 'site', (site,))
    named_by(world, erasure)
    world.bring_all_up()
    settle(world)  # An alarm whose event is erased first need not be raised.
    erase(world, erasure, kill=kill)


@act(weight=1, what=('column', 'table'), card=CARDS)
def erase_after_owner_renames(world, what, card):
    """The erasure fails, and says where the rows are. The owner takes the rename back, and a second erasure finds the rows."""
    erasure, table, sql = Erasure(('doors',), 'card', (str(card),)), world.model.folder.table, world.database.sql
    world.bring_all_up()
    enter(world, 'ams', [card], 'now')
    settle(world)
    new = 'badge' if what == 'column' else 'archive'
    sql(f'ALTER TABLE {table} RENAME {"COLUMN card" if what == "column" else ""} TO {new}')
    answer = world.attempt(*erase_words(world, erasure), '--yes')
    if what == 'table':
        sql(f'DROP TABLE IF EXISTS {table}')  # The sink may have made an empty one.
    sql(f'ALTER TABLE {table} RENAME COLUMN badge TO card' if what == 'column' else f'ALTER TABLE archive RENAME TO {table}')
    is_named = answer.code == 1 and re.search(rf'left .*\b{new}\b', answer.text)
    expect(is_named, 'an erasure fails while a renamed table or column has its rows', answer.text)
    named = named_by(world, erasure)
    world.performs(*erase_words(world, erasure), '--yes')
    world.model.erase(erasure, now_ms())
    expect_gone(world, named, 'a repeated erasure searches a table that has returned')
