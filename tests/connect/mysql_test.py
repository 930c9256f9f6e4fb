"""Runs tests/connect/run.py on MariaDB and MySQL."""

import subprocess

import pytest

from tests.support import harness
from tests.support.harness import scenario

PROGRAM = 'tests.connect.run'
QUICK = (
    'keys_that_only_look_alike_are_never_merged',
    'what_a_column_would_change_is_a_misfit',
    'the_latest_row_is_that_of_the_newest_window',
    'a_source_keeps_every_value',
    'rows_stay_complete_while_the_owner_alters_the_table',
    'a_source_sees_what_the_owner_sees',
    'an_erasure_takes_only_the_named_rows',
)


def test_no_program_links_the_client_library():
    """Our package would then depend on libmariadb3, which takes my.cnf from another MySQL."""
    linked = subprocess.run(['ldd', harness.options.bin / 'edgelog-connect'], capture_output=True, text=True, check=True).stdout
    assert 'libpq' in linked and 'libmariadb' not in linked, linked


def test_a_few_scenarios_on_mariadb():
    scenario(PROGRAM, '--database', 'mariadb', *QUICK)


@pytest.mark.full
def test_all_scenarios_on_mariadb():
    scenario(PROGRAM, '--database', 'mariadb')


@pytest.mark.full
@pytest.mark.needs('mysql')
def test_all_scenarios_on_mysql():
    scenario(PROGRAM, '--database', 'mysql')
