"""Runs tests/broker/cluster.py, which says what it checks."""

from tests.support.harness import scenario

PROGRAM = 'tests.broker.cluster'


def test_a_minute_of_faults():
    scenario(PROGRAM, '--seconds', '60')
