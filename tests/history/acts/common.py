"""What all acts share. An act does one thing to the real programs, and the same to the model.

@act(weight=2, site=FIRST_SITES, cents=(10, 50))  # how often it is drawn, and the choices for each argument
def change_price(world, site, cents):
    require(...)                                  # before any effect; otherwise another act is drawn
"""

import itertools
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta

from tests.history.model import QUERIES, ZONES, ms
from tests.history.readers import settle
from tests.history.world import now_ms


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
MISHAPS = (None,) * 5 + ('command', 'streams', 'sinks', 'lake', 'log')  # what is killed in the middle of a command
REQUESTS = 'edgelog.connect.erasures'


def moment(world, site, when):
    days, clock = when.split('d ')
    today = world.began.astimezone(ZONES['ams']).date()  # for all sites, so that a seed is one history at any hour
    return datetime.combine(today - timedelta(days=int(days)), time.fromisoformat(clock), ZONES[site])


def time_ms(world, site, when):
    if when == 'now':
        return now_ms()
    if when.startswith('as '):
        require(world.times)
        return world.times[-int(when[3:]) % len(world.times)]
    return ms(moment(world, site, when))


def days_ago(world, *days):
    return [ms(moment(world, 'ams', f'{each}d 00:00')) for each in days]


def period_words(from_ms, to_ms):
    start, end = (datetime.fromtimestamp(each / 1000, UTC).isoformat() for each in (from_ms, to_ms))
    return '--from', start, '--to', end


def site_of(key):
    return key.partition('/')[0]


def require_retractable(world, events):
    """For events that are to go. A result that has expired from its topic cannot be retracted."""
    windows = {
        (topic, query.window(event)[0]) for topic, query in QUERIES.items() for event in events if event.topic == query.topic
    }
    require(not windows & world.expired_windows)


def ready_for_command(world):
    world.bring_all_up()
    world.await_delivery()


def interrupt(world, words, victim, topic):
    """Kills the victim and the command, once that has written to the topic. The caller repeats it."""

    def written():
        return sum(end for _, end in world.offsets(topic))

    if not victim:
        return
    before = written()
    with world.begin(*words, '--yes') as command:
        try:
            world.wait(lambda: command.poll() is not None or written() > before, f'edgelog {words[0]} writes', 0.03)
            if victim != 'command':
                world.kill(victim)
        finally:
            command.kill()


@act(weight=4)
def compare(world):
    settle(world)
