"""Runs tests/connect/run.py, which says what it checks."""

import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.connect.run'


@pytest.mark.first
def test_the_house_is_copied_once_through_kills():
    scenario(PROGRAM, 'house_is_copied_once_whoever_is_killed')


def test_short_scenarios():
    scenario(PROGRAM)


@pytest.mark.full
def test_a_check_counts_the_rows():
    scenario(PROGRAM, 'a_check_refuses_a_table_that_is_too_long')


@pytest.mark.full
@pytest.mark.needs('kafka_connect')
def test_the_house_and_the_java_worker():
    scenario(PROGRAM, '--full', 'house_is_copied_once_whoever_is_killed', 'the_java_worker_runs_on_our_log')
