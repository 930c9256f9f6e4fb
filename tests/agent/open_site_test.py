"""Runs tests/agent/open_site.py, which says what it checks."""

import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.agent.open_site'


@pytest.mark.full
def test_a_proxy_does_not_make_strangers_local_clients():
    scenario(PROGRAM)
