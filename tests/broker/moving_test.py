"""Runs tests/broker/moving.py, which says what it checks."""

import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.broker.moving'


def test_by_our_command():
    scenario(PROGRAM)


@pytest.mark.full
@pytest.mark.needs('apache_kafka')
def test_by_the_java_tool():
    scenario(PROGRAM, '--java')
