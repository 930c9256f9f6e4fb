"""Runs tests/debian/last_release.py, which says what it checks."""

import pytest

from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.network]


def test_the_packages_are_upgraded_and_rolled_back_under_traffic():
    old = harness.options.old
    harness.scenario('tests.debian.last_release', *(['--old', old] if old else []), programs=False)
