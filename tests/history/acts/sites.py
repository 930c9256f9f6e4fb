"""What the sites send."""

import itertools

from tests.history.acts.common import CARDS, WHEN, act, site_of, time_ms
from tests.history.folder import METERS
from tests.history.model import FIRST_SITES
from tests.history.world import now_ms


@act(weight=12, meters=[*zip(METERS), *itertools.permutations(METERS, 2), METERS], when=WHEN)
def read_meters(world, meters, when):
    at = time_ms(world, site_of(meters[0]), when)
    world.send(*(world.event('energy', key, at) for key in meters))


def badge(world, site, card, at):
    return world.event('doors', f'{site}/front', at, card=card, person=f'holder-{card}')


@act(weight=8, site=FIRST_SITES, cards=[*zip(CARDS), *itertools.permutations(CARDS, 2)], when=WHEN)
def enter(world, site, cards, when):
    at = time_ms(world, site, when)
    world.send(*(badge(world, site, card, at) for card in cards), world.event('doors', f'{site}/front', at, opened=True))


@act(weight=1.5, site=FIRST_SITES)
def break_in(world, site):
    door = f'{site}/back-{len(world.model.alarms)}'
    world.send(world.event('doors', door, now_ms(), opened=True))
    world.model.alarms.add(door)


@act(weight=2, meter=METERS, card=CARDS, when=WHEN)
def send_unknown_format(world, meter, card, when):
    at = time_ms(world, site_of(meter), when)
    world.send(world.event('energy', meter, at, card=card), badge(world, site_of(meter), card, at), refused=True)
