"""Runs tests/broker/securing.py, which says what it checks."""

import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.broker.securing'


@pytest.mark.full
def test_an_open_cluster_is_secured():
    scenario(PROGRAM)
