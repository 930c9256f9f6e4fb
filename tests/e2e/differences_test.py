"""A row of tests/released/differences.toml covers one statement of a released test, and hides no other difference."""

import pytest

from tests.e2e import differences
from tests.e2e.differences import FAILED, PASSED, SKIPPED, Difference

RELEASED = """
def test_alarm(today):
    assert today['title'] == 'Smoke'
    for site in today['sites']:
        assert site != 'south'
    assert today['mails'] == 1


def test_list(today):
    assert today['listed']
"""
UNCHANGED = {'title': 'Smoke', 'sites': ['north'], 'mails': 1, 'listed': True}
TITLE = Difference('test_alarm', "== 'Smoke'", "== 'Smoke at north'", 'It names the building.')
MAILS = Difference('test_alarm', '== 1', '== 2', 'The end is sent too.')


def faults(rows, **changes):
    """Runs the released tests against a product with these changes."""

    def run(source, only):
        tests = {}
        exec(source, tests)
        names = [name for name in tests if name.startswith('test_') and only in ('', name)]
        return [(name, outcome(tests[name], UNCHANGED | changes)) for name in names]

    return differences.faults(RELEASED, rows, run)


def outcome(test, today):
    try:
        test(today)
    except AssertionError:
        return FAILED
    return PASSED


def test_only_a_difference_with_a_row_passes():
    assert faults([]) == []
    assert faults([], title='Smoke at north') == ['test_alarm failed']
    assert faults([TITLE], title='Smoke at north') == []


@pytest.mark.parametrize('change', [{'mails': 2}, {'sites': ['north', 'south']}])
def test_the_assertions_after_a_row_still_count(change):
    assert faults([TITLE], title='Smoke at north', **change) == ['test_alarm failed']


def test_the_assertions_before_a_row_and_the_other_tests_still_count():
    assert faults([MAILS], mails=2, title='', listed=False) == ['test_alarm failed', 'test_list failed']


def test_a_row_allows_only_the_result_that_it_states():
    assert faults([TITLE], title='Fire') == ['test_alarm failed']


def test_two_differences_in_a_test_take_two_rows():
    assert faults([TITLE, MAILS], title='Smoke at north', mails=2) == []


def test_a_row_that_is_not_needed_fails_also_beside_one_that_is():
    loosened = Difference('test_alarm', '== 1', '>= 0', '')
    assert faults([TITLE, loosened], title='Smoke at north') == ['test_alarm does not fail without the row for: == 1']


def test_a_row_for_a_flaky_statement_need_not_be_needed_but_must_hold():
    flaky = Difference('test_alarm', '== 1', 'in (1, 2)', '', by_chance=True)
    assert [faults([flaky], mails=mails) for mails in (1, 2, 3)] == [[], [], ['test_alarm failed']]


@pytest.mark.parametrize('test', ['test_list', 'test_absent'])
def test_a_row_must_name_the_test_that_needs_it(test):
    row = Difference(test, TITLE.was, TITLE.now, '')
    assert faults([row], title='Smoke at north') == [f'{test} does not fail without the row for: {row.was}']


def test_a_skipped_test_and_an_empty_run_fail():
    assert differences.faults(RELEASED, [], lambda *_: [('test_alarm', SKIPPED)]) == ['test_alarm skipped']
    assert differences.faults(RELEASED, [], lambda *_: []) == ['no test ran']


@pytest.mark.parametrize(
    ('was', 'now', 'error'),
    [
        ("== 'Fire'", "== 'Smoke'", 'not 0 times'),
        ('assert today', 'assert not today', 'not 3 times'),
        ("== 'Smoke'", '== "Smoke"', 'one statement'),
        ("assert today['title'] == 'Smoke'", 'return', 'one statement'),
        ("assert today['title'] == 'Smoke'", 'pass', 'one statement'),
        ("== 'Smoke'", "== 'Fire'; return", 'one statement'),
        ("    assert today['mails'] == 1\n", '', 'one statement'),
        ("in today['sites']", 'in []', 'one statement'),
        ("'south'\n    assert today['mails'] == 1", "'east'\n    assert today['mails'] == 2", 'one statement'),
        ('def test_list', 'def no_test', 'one statement'),
    ],
)
def test_a_row_cannot_reach_beyond_one_statement(was, now, error):
    with pytest.raises(ValueError, match=error):
        differences.rewrite(RELEASED, [Difference('test_alarm', was, now, '')])


def test_a_row_needs_its_reason():
    with pytest.raises(TypeError, match='why'):
        differences.parse('[["watch.alarms"]]\ntest = "test_alarm"\nwas = "1"\nnow = "2"\n')
