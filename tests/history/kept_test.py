"""Histories that must keep passing. `./run sim history` prints a failed one in this form."""

import pytest

from tests.history.play import Setting, given, play, step
from tests.support import harness
from tests.support.apache_kafka import require_log

pytestmark = [pytest.mark.needs('lake_readers'), pytest.mark.apart]


def passes(*steps, database='sqlite'):
    outcome = play(Setting(harness.options.bin, database=database, trace=True, keep=True), given(steps))
    assert not outcome.claim, outcome.report
    assert outcome.steps == list(steps), 'an act was impossible, so this is another history'


@pytest.mark.full
@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
def test_new_seeds():
    require_log()
    harness.scenario('tests.history.run', '--new-seeds', '--jobs', 2, '--shrink', 0, '--log', harness.options.log)
