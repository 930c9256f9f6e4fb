"""Runs tests/lake/house.py, which says what it checks."""
import pytest

from tests.support.harness import scenario

PROGRAM = 'tests.lake.house'


@pytest.mark.needs('buckets', 'lake_readers')
def test_a_part_of_the_house():
    scenario(PROGRAM, '--short')


@pytest.mark.full
def test_the_whole_house_with_spark():
    scenario(PROGRAM, '--full')


@pytest.mark.full
def test_apache_kafka():
    scenario(PROGRAM, '--short', '--log', 'apache-kafka')
