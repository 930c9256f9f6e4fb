"""The model against figures that were worked out without it, and the drawing and shrinking of histories. No program runs."""

import ast
from collections import Counter
from datetime import datetime

import pytest

from tests.history.acts import ACTS
from tests.history.folder import first_model
from tests.history.model import FOREVER, Erasure, Event, Table, amsterdam_day, amsterdam_month, ms
from tests.history.play import drawn, step
from tests.history.readers import difference, nearest_rows
from tests.history.run import ENOUGH_STEPS, gaps
from tests.history.shrink import as_test, shrink

HOUR_MS = 3_600_000


def at(text):
    return ms(datetime.fromisoformat(text))


def reading(key, time_ms, used=1):
    return Event(used, 'energy', key, time_ms, {'used': used})


def test_a_late_reading_is_billed_to_the_tenant_of_its_time_at_the_price_of_its_time():
    model = first_model()
    model.events += [reading('ams/flat-2', 10_500, 10)]
    model.apply(model.folder.but(tenants={'ams/flat-2': 'Cedar'}), 13_000)
    model.prices.change(13_000, {'ams': 50})
    model.events += [reading('ams/flat-2', 11_999, 1), reading('ams/flat-2', 12_000, 2)]
    assert sorted(model.rows('bills', 14_000)) == [('Alder', 10_000, '', 220), ('Cedar', 12_000, '', 100)]
    assert model.rows('bills', 13_999) == [('Alder', 10_000, '', 220)]


def test_an_erased_row_leaves_each_version_and_a_row_that_returns_counts_from_then():
    model = first_model()
    model.events += [reading('ams/flat-2', 10_000), reading('nyc/flat-2', 10_000), reading('ams/flat-2', 20_000)]
    model.prices.change(13_000, {'ams': 50, 'nyc': 30})
    model.prices.erase({('ams', 20)})
    model.prices.change(15_000, {'ams': 20})
    assert sorted(model.rows('bills', FOREVER)) == [
        ('Alder', 10_000, '', 0),
        ('Alder', 20_000, '', 20),
        ('Birch', 10_000, '', 30),
    ]


def test_backdating_takes_a_key_with_those_below_it_or_the_whole_table():
    for key, rows in (('ams', {'ams/1': 'Cedar', 'nyc/1': 'Birch'}), (None, {'ams/1': 'Cedar'})):
        table = Table({'ams/1': 'Alder', 'nyc/1': 'Birch'})
        table.change(30, {'ams/1': 'Cedar'})
        table.backdate(key, 10, 20)
        assert (table.at(20), table.at(10)['ams/1'], table.at(21)['ams/1']) == (rows, 'Alder', 'Alder')


def test_days_and_months_follow_the_clocks():
    start, end = amsterdam_day(reading('ams/flat-2', at('2026-10-25T23:59:59+01:00')))
    assert (start, end - start) == (at('2026-10-25T00:00+02:00'), 25 * HOUR_MS)
    month = amsterdam_month(reading('nyc/flat-2', at('2026-02-28T18:30-05:00')))
    assert month == (at('2026-03-01T00:00+01:00'), at('2026-04-01T00:00+02:00'))
    model = first_model()
    model.events += [reading(key, at('2026-03-01T02:00Z')) for key in ('ams/flat-2', 'nyc/flat-2')]
    assert [row[1] for row in model.rows('local', FOREVER)] == [at('2026-03-01T00:00+01:00'), at('2026-02-28T00:00-05:00')]


def test_an_erasure_names_a_key_and_those_below_it_within_its_period():
    erasure = Erasure(('energy',), 'key', ('ams/flat-2',), 100, 200)
    keys = 'ams/flat-2', 'ams/flat-2/kitchen', 'ams/flat-20', 'nyc/flat-2'
    assert [erasure.names(reading(key, 100)) for key in keys] == [True, True, False, False]
    assert [erasure.names(reading(keys[0], time_ms)) for time_ms in (99, 100, 199, 200)] == [False, True, True, False]


def test_an_erased_card_leaves_the_dead_letters_of_its_topic_and_no_import_brings_it_back():
    model = first_model()
    badges = [Event(n, 'doors', 'ams/front', 5, {'card': card}) for n, card in enumerate((4711, '4711', '0004711'))]
    model.letters = [*badges, Event(3, 'energy', 'ams/flat-2', 5, {'card': 4711})]
    model.erase(Erasure(('doors',), 'card', ('4711',)), 10)
    model.replay()
    assert [event.n for event in model.events] == [2, 3]
    assert model.is_erased_history(badges[0])
    assert not model.is_erased_history(Event(4, 'doors', 'ams/front', 11, {'card': 4711}))


def test_only_a_later_event_in_an_erased_window_of_the_past_makes_a_result_unsure():
    model, day_ms = first_model(), at('2026-03-02T00:00+01:00')
    model.erase(Erasure(('energy',), 'key', ('ams/flat-2',), from_ms=day_ms), day_ms + 30 * HOUR_MS)
    hours = {'ams/flat-2': (-1, 1, 25), 'ams/flat-20': (1,)}
    model.events += [reading(key, day_ms + hour * HOUR_MS, hour + len(key)) for key in hours for hour in hours[key]]
    unsure, rows = ('ams/flat-2', day_ms, 'Alder', 220), model.rows('daily', FOREVER)
    sure = [row for row in rows if row != unsure]
    assert (len(sure), model.least_rows('daily', FOREVER)) == (3, sure)
    assert all(model.least_rows(topic, FOREVER) == model.rows(topic, FOREVER) for topic in ('bills', 'energy'))

    def differs(found):
        return bool(difference(found, nearest_rows(model, 'daily', found, FOREVER)))

    assert not differs(rows) and not differs(sure)
    assert differs(sure[1:]) and differs([*rows, unsure]) and differs([*sure, (*unsure[:3], 21)])


def test_a_row_that_counts_twice_is_a_difference():
    assert not difference([1, 2], [2, 1])
    assert difference([1, 1], [1, 2]) == 'lacks 1: [2]; has too many 1: [1]'


def history(seed, is_possible):
    source, steps, answer = drawn(seed, 25, list(ACTS)), [], None
    with pytest.raises(StopIteration):
        while True:
            each = source.send(answer)
            steps += [each] if (answer := is_possible(each)) else []
    return steps


def test_a_seed_gives_one_history_of_possible_acts():
    def is_possible(each):
        return each.act != 'read_meters'

    assert history(1, is_possible) == history(1, is_possible) != history(2, is_possible)
    assert len(history(1, is_possible)) == 25


@pytest.mark.parametrize('needed', [[], [0], [24], [3, 4, 17], list(range(0, 25, 2))], ids=len)
def test_shrinking_leaves_exactly_the_steps_that_matter(needed):
    assert shrink(list(range(25)), lambda steps: steps if set(needed) <= set(steps) else None, 1000) == needed


def test_shrinking_stops_after_its_plays_with_a_history_that_fails():
    played = []

    def fails(steps):
        played.append(steps)
        return steps if 3 in steps else None

    assert 3 in shrink(list(range(25)), fails, 2)
    assert len(played) == 2


def test_the_written_test_has_the_same_steps():
    steps = [step('enter', site='ams', cards=(4711, '4711'), when='now'), step('compare')]
    names, calls = {'step': step}, []
    names['passes'] = lambda *given, **setting: calls.append((list(given), setting))
    exec(compile(ast.parse(as_test('it', 'a claim', steps, 'postgres')), 'kept', 'exec'), names)
    names['test_it']()
    assert calls == [(steps, {'database': 'postgres'})]


def test_a_long_run_fails_if_an_act_never_happened_or_most_commands_were_refused():
    enough = Counter(enter=ENOUGH_STEPS)
    assert list(gaps(['enter'], enough, Counter(performed=20, refused=20))) == []
    assert list(gaps(['enter', 'kill'], enough, Counter(performed=9, refused=11))) == [
        'the act kill never happened',
        'most commands were refused',
    ]
