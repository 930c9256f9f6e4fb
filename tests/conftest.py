"""The options of the Python tests, their shared fixtures, and the rules for collecting and counting them."""

import os
import re
import tempfile
from pathlib import Path

import pytest
from scratch import folder_on_disk

from tests.support import harness, suites, tally
from tests.support.apache_kafka import require_log
from tests.support.estate import estate
from tests.support.world import world


def absolute(text):
    return Path(text).absolute()


OPTIONS = {
    '--bin': dict(type=absolute, default=harness.ROOT / 'build/release/bin', help='the folder of the programs'),
    '--log': dict(choices=('cloud-broker', 'apache-kafka'), default='cloud-broker', help='the log that the programs use'),
    '--short': dict(action='store_true', help='fewer events and rounds'),
    '--seed': dict(type=int, default=0, help='of generated events, queries and edits'),
    '--seeds': dict(type=int, default=2, help='how many seeds of the lake to try'),
    '--first-seed': dict(type=int, default=1, help='the first of those seeds'),
    '--steps': dict(type=int, default=6, help='how many edits of a query to try'),
    '--selects': dict(type=int, default=200, help='how many SELECTs to generate'),
    '--posts': dict(type=int, default=2_000, help='how many events to post to an agent'),
    '--kills': dict(type=int, default=3, help='how often to kill that agent'),
    '--spark': dict(action='store_true', help='read the lake with Spark too'),
    '--no-mail': dict(action='store_true', help="leave out the fleet's alert, which takes two minutes"),
    '--old': dict(type=absolute, help='the programs of the last release, which a test upgrades; built if absent'),
    '--image': dict(choices=('dockerfile', 'local', 'present'), default='dockerfile', help='where the image comes from'),
    '--karapace-python': dict(type=absolute, help='a Python that has Karapace'),
    '--kafdrop-jar': dict(type=absolute, help="Kafdrop's jar"),
    '--suite': dict(help='only the tests of this suite, such as restore.backup:full'),
    '--write-suites': dict(type=absolute, metavar='DIR', help="write the suites to DIR as ctest's tests, and run none"),
}


def pytest_addoption(parser):
    for name, meaning in OPTIONS.items():
        parser.getgroup('edgelog').addoption(name, **meaning)


def pytest_configure(config):
    harness.use_options(config.option)
    os.environ['PYTHONPATH'] = harness.PYTHONPATH
    if (folder := folder_on_disk()) != tempfile.gettempdir():
        tempfile.tempdir = os.environ['TMPDIR'] = folder
    config.pluginmanager.register(tally.Tally())
    if config.option.write_suites:
        config.pluginmanager.register(suites.Writer(config.option.write_suites, config.option.bin))


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector, obj):
    """A class that a file imports from another test file runs only there."""
    if isinstance(obj, type) and obj.__module__ != collector.module.__name__:
        return []
    return None


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    # pytest objects only if nothing at all is selected, so a misspelt name beside a right one would go unnoticed.
    names = ' '.join(name for item in items for name in item.keywords).lower()
    for word in re.findall(r'[^\s()]+', config.option.keyword):
        if word not in ('and', 'or', 'not') and word.lower() not in names:
            raise pytest.UsageError(f'-k {word}: no test has that in its name; --collect-only lists the names')
    if config.option.suite:
        items[:] = [item for item in items if config.option.suite in (suite.name for suite in suites.of(item))]


def pytest_collection_finish(session):
    harness.selected_files.update(item.path for item in session.items)


@pytest.fixture(scope='module')
def opened_world():
    require_log()
    with world.opened(harness.options.bin, harness.options.log):
        yield


@pytest.fixture(scope='module')
def furnished_estate():
    require_log()
    with estate.opened(harness.options.bin, harness.options.log):
        estate.furnish()
        yield
