"""Plays random histories of an operator on the real programs, and compares every reader with a model.

A failed seed is shrunk, and printed as a test for tests/history/kept_test.py. The exit code is 1 if a seed fails."""

import argparse
import multiprocessing
import random
import re
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace

from procs import programs
from scratch import folder_on_disk

from tests.e2e.logs import LOGS
from tests.history.acts import ACTS
from tests.history.play import Setting, drawn, given, play
from tests.history.shrink import as_test, shrink
from tests.support import harness, lake_readers

ENOUGH_STEPS = 2500  # With fewer, the rarest act may be missing by chance.
OURS_ONLY = 'back_up', 'restore', 'expire_while_sinks_are_down'  # Apache Kafka has no backup, and waits for no sink.


def seeds(text):
    if not (found := re.fullmatch(r'(\d+)(?:\.\.(\d+))?', text)) or int(found[2] or found[1]) < int(found[1]):
        raise argparse.ArgumentTypeError(f'"{text}": expected a seed, or a range such as 1..200')
    return range(int(found[1]), int(found[2] or found[1]) + 1)


def act_names(text):
    if unknown := set(text.split(',')) - set(ACTS):
        raise argparse.ArgumentTypeError(f'no act is named {", ".join(sorted(unknown))}; there are {", ".join(ACTS)}')
    return text.split(',')


def arguments():
    parser = harness.parser(__doc__, './run sim history', builds=True)
    which = parser.add_mutually_exclusive_group(required=True)
    which.add_argument('--seeds', '--seed', type=seeds, metavar='A..B')
    which.add_argument('--new-seeds', action='store_true', help='begin at a random seed, and go on for --seconds')
    parser.add_argument('--seconds', type=int, default=300, help='after which --new-seeds begins no history (300)')
    parser.add_argument('--acts', type=int, default=25, help='in each history (25)')
    parser.add_argument('--without', type=act_names, default=[], metavar='ACT,...', help='acts that are not drawn')
    parser.add_argument('--log', choices=LOGS, default='cloud-broker')
    parser.add_argument('--database', choices=('sqlite', 'postgres'), help='by default PostgreSQL for each fifth seed')
    parser.add_argument('--jobs', type=int, default=1, help='histories at a time (1)')
    parser.add_argument('--patience', type=int, default=Setting.patience, help='seconds for which a reader may differ (120)')
    parser.add_argument('--shrink', type=int, default=40, metavar='PLAYS', help='spent on the first failed seed (40)')
    parser.add_argument('--trace', action='store_true', help='print each act, and keep the folder of a failed history')
    args = parser.parse_args()
    args.drawn = [name for name in ACTS if name not in args.without and (args.log == 'cloud-broker' or name not in OURS_ONLY)]
    return args


def setting_of(args, seed):
    database = args.database or ('postgres' if seed % 5 == 0 else 'sqlite')
    return Setting(args.bin, args.log, database, args.patience, trace=args.trace, keep=args.trace)


def play_seed(args, seed):
    tempfile.tempdir = folder_on_disk()
    return play(setting_of(args, seed), drawn(seed, args.acts, args.drawn))


def outcomes(args):
    """Yields each seed with its outcome."""
    with ProcessPoolExecutor(args.jobs, multiprocessing.get_context('spawn')) as pool:
        if not args.new_seeds:
            yield from zip(args.seeds, pool.map(play_seed, [args] * len(args.seeds), args.seeds), strict=True)
            return
        first, deadline = random.SystemRandom().randrange(10**9), time.monotonic() + args.seconds
        print(f'new seeds from {first}', flush=True)
        while time.monotonic() < deadline:
            batch = range(first, first := first + args.jobs)
            yield from zip(batch, pool.map(play_seed, [args] * args.jobs, batch), strict=True)


def shortened(args, seed, outcome):
    setting = replace(setting_of(args, seed), trace=False, keep=False)

    def fails(steps):
        again = play(setting, given(steps))
        print(f'  {len(steps)} acts: {again.claim or "no fault"}', flush=True)
        return again.steps if again.claim == outcome.claim else None

    return shrink(outcome.steps, fails, args.shrink)


def gaps(drawable, acts, commands):
    """What makes a run prove too little, although no seed has failed."""
    if acts.total() >= ENOUGH_STEPS:
        yield from (f'the act {name} never happened' for name in drawable if not acts[name])
    if commands.total() >= 20 and commands['refused'] > commands['performed']:
        yield 'most commands were refused'


def main():
    args = arguments()
    args.bin, tempfile.tempdir = programs(args.bin), folder_on_disk()
    lake_readers.require()
    acts, killed, commands, failed, passed = Counter(), Counter(), Counter(), {}, 0
    for seed, outcome in outcomes(args):
        acts.update(each.act for each in outcome.steps)
        killed.update(each.act for each in outcome.steps if each.arguments.get('kill'))
        commands.update(outcome.commands)
        if outcome.claim:
            failed[seed] = outcome
            print(f'seed {seed} FAILED after {len(outcome.steps)} acts. Broken: {outcome.report}', flush=True)
        else:
            passed += 1
            print(f'seed {seed} passed', flush=True)
    for index, (seed, outcome) in enumerate(failed.items()):
        steps = shortened(args, seed, outcome) if index == 0 else outcome.steps
        print(f'\n{as_test(f"seed_{seed}", outcome.claim, steps, setting_of(args, seed).database)}', flush=True)
    print('acts:', ', '.join(f'{name} {acts[name]}' for name in args.drawn))
    print('with a kill:', ', '.join(f'{name} {killed[name]}' for name in args.drawn if 'kill' in ACTS[name].choices))
    print(f'commands: {commands["performed"]} performed, {commands["refused"]} refused')
    problems = list(gaps(args.drawn, acts, commands))
    print(*(f'FAILED: {problem}\n' for problem in problems), f'{passed} passed, {len(failed) + len(problems)} failed', sep='')
    return 1 if failed or problems else 0


if __name__ == '__main__':
    sys.exit(main())
