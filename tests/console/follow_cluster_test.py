"""An application follows its building on three servers, each with a broker and a console."""

import itertools
import json

import pytest

from tests.console.follow_test import ask, read_on, states
from tests.support import harness
from tests.support.estate import BASE, estate
from tests.support.world import until

pytestmark = pytest.mark.full


@pytest.fixture(scope='module')
def consoles():
    with estate.opened(harness.options.bin, nodes=3):
        # They run before `watch` has created the topic of their key, so each offers its own.
        others = [estate.start_console(BASE + port, '--logins') for port in (810, 820)]
        estate.edgelog('topic', 'delete', 'climate', '--yes')
        estate.edgelog('topic', 'create', 'climate', '--partitions', '6')
        estate.furnish()
        estate.add_user('tenant', 'viewer', '--sites', 'north', '--topics', '*')
        yield [estate.console, *others]


def test_cursors_and_ids_hold_on_every_console_while_each_broker_is_killed(consoles):
    in_turn, cursors, got, sent = itertools.cycle(consoles), [read_on()['end']], [], []

    def step():
        answer = ask(console=next(in_turn), after=cursors[-1], wait_ms=500, limit=7)
        assert 'overtaken' not in answer, 'a change of leader is no restore'
        got.extend(answer['messages'])
        cursors.append(answer['next'] or answer['end'])
        return len(got) >= len(sent)

    def send():
        numbers = range(len(sent), len(sent) + 20)
        sent.extend(numbers)
        for site in ('south', 'north'):
            estate.send(site, *({'stream': 'climate', 'device': f'room-{n % 12}', 'state': n} for n in numbers))

    for index, broker in enumerate(estate.log.cluster.processes):
        send()
        step()
        broker.kill()
        send()
        until(step, lambda: f'{len(got)} of {len(sent)} events')
        broker.start()
        estate.log.cluster.await_ready(index)
    assert sorted(states({'messages': got})) == sent and {one['site'] for one in got} == {'north'}
    for console in consoles:
        again = read_on(console=console, after=cursors[0])['messages']
        assert sorted(map(json.dumps, again)) == sorted(map(json.dumps, got))
        assert 'overtaken' not in read_on(console=console, after=cursors[2])
