"""Draws a history or takes a given one, and plays it on the real programs."""

import random
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from tests.history import readers
from tests.history.acts import ACTS, Impossible
from tests.history.world import Fault, World
from tests.support import lake_readers

TRIES = 10  # to find possible arguments, before another act is drawn


@dataclass(frozen=True)
class Step:
    act: str
    arguments: dict

    def __str__(self):
        return f'step({", ".join([repr(self.act), *(f"{name}={value!r}" for name, value in self.arguments.items())])})'


def step(act, **arguments):
    return Step(act, arguments)


@dataclass(frozen=True)
class Setting:
    bin: Path
    log: str = 'cloud-broker'
    database: str = 'sqlite'
    patience: int = 120  # seconds for which a reader may differ from the model
    trace: bool = False
    keep: bool = False  # the folder of a failed history


@dataclass
class Outcome:
    steps: list = field(default_factory=list)  # those that were possible, up to a fault
    commands: Counter = field(default_factory=Counter)
    claim: str = ''  # empty if the history has passed
    report: str = ''


def drawn(seed, length, acts):
    """A source of steps. It is sent whether the last one was possible."""
    chance, acts = random.Random(seed), sorted(acts)
    while length:
        (name,) = chance.choices(acts, [ACTS[name].weight for name in acts])
        for _ in range(TRIES):
            if (yield Step(name, {word: chance.choice(values) for word, values in ACTS[name].choices.items()})):
                length -= 1
                break


def given(steps):
    for each in steps:  # noqa: UP028 (A list takes no answers.)
        yield each


def perform(world, source, outcome, trace):
    was_possible, began = None, time.monotonic()
    while True:
        try:
            outcome.steps.append(each := source.send(was_possible))
        except StopIteration:
            return
        try:
            ACTS[each.act].perform(world, **each.arguments)
            was_possible = True
        except Impossible:
            outcome.steps.pop()
            was_possible = False
        if trace and was_possible:
            print(f'{world.folder.name} {time.monotonic() - began:6.1f} s  {each}', flush=True)


def play(setting, source):
    lake_readers.require()
    outcome = Outcome()
    with World(setting.bin, setting.log, setting.database, setting.patience) as world:
        try:
            world.install()
            readers.attach_duckdb(world)
            perform(world, source, outcome, setting.trace)
            world.bring_all_up()
            readers.settle(world)
        except Fault as fault:
            outcome.claim, outcome.report, world.failed = fault.claim, str(fault), setting.keep
        outcome.commands = world.commands
    return outcome
