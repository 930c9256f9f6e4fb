"""Runs tests/broker/upgrading.py, which says what it checks."""

import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.broker.upgrading'


@pytest.mark.full
def test_one_broker_at_a_time():
    scenario(PROGRAM)
