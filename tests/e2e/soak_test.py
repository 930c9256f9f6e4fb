"""Runs tests/e2e/soak.py, which says what it checks."""
import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.e2e.soak'


@pytest.mark.full
def test_an_hour_of_load_and_kills():
    scenario(PROGRAM, '--minutes', '60')
