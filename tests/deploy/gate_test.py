"""The gate's record: which tests it repeats, and which it does not."""

import os
import subprocess
import sys

import pytest

from tests.support.harness import ROOT


def git(folder, *words):
    subprocess.run(
        ['git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', *words], cwd=folder, check=True, capture_output=True
    )


def commit(folder):
    git(folder, 'add', '.')
    git(folder, 'commit', '--no-gpg-sign', '--no-verify', '-m', 'a change')


@pytest.fixture
def gate(tmp_path):
    def call(*words, part='short'):
        return subprocess.run(
            [sys.executable, ROOT / 'tools/run/gate.py', *words],
            text=True,
            capture_output=True,
            env=os.environ | {'EDGELOG_GATE': str(tmp_path), 'EDGELOG_GATE_PART': part, 'ASAN_OPTIONS': ''},
            check=False,
        )

    (tmp_path / '.gitignore').write_text('build\n')
    git(tmp_path, 'init')
    commit(tmp_path)
    assert call('begin').returncode == 0
    return call


def is_repeated(gate, name):
    return gate('run', name, 'echo', 'again').stdout == 'again\n'


@pytest.mark.parametrize(
    ('output', 'code', 'repeated'),
    [
        ('sites: 2 skipped\n3 passed, 0 failed, 0 skipped', 0, False),
        ('3 passed, 0 failed, 1 skipped', 0, True),
        ('3 passed, 0 failed, 0 skipped', 1, True),
    ],
    ids=['whole', 'partial', 'failed'],
)
def test_only_a_suite_that_passed_whole_is_recorded(gate, output, code, repeated):
    assert gate('run', 'cli.fleet', 'sh', '-c', f'echo "{output}"; exit {code}').returncode == code
    assert is_repeated(gate, 'cli.fleet') == repeated


def test_a_second_try_does_not_hide_a_failure(gate, tmp_path):
    for name, command in (('cli.racing', 'false'), ('cli.racing', 'true'), ('cli.mended', 'false'), ('cli.other', 'true')):
        gate('run', name, command)
    (tmp_path / 'fix').write_text('new')
    assert gate('begin', 'other').returncode == 0
    gate('run', 'cli.mended', 'true')
    end = gate('end', '60', '0')
    assert ('cli.racing failed and then passed' in end.stdout, 'cli.mended' in end.stdout, end.returncode) == (True, False, 1)
    assert gate('begin', 'racing').returncode == 0
    gate('run', 'cli.racing', 'true')
    assert gate('end', '60', '0').returncode == 0


def test_a_whole_new_run_forgets_failures(gate):
    gate('run', 'broker.disks', 'false')
    assert gate('begin', '.').returncode == 0
    gate('run', 'broker.disks', 'true')
    assert gate('end', '60', '0').returncode == 0


def test_a_change_needs_the_names_of_what_it_affects(gate, tmp_path):
    for name in ('cli.fleet', 'broker.disks'):
        gate('run', name, 'true')
    (tmp_path / 'fix').write_text('new')
    assert 'Say which' in gate('begin').stderr
    assert 'matches none' in gate('begin', '^mistyped').stderr
    assert gate('begin', '^cli').returncode == 0
    assert (is_repeated(gate, 'cli.fleet'), is_repeated(gate, 'broker.disks')) == (True, False)


def test_a_pass_with_an_edit_does_not_count_for_the_commit(gate, tmp_path):
    (tmp_path / 'edit').write_text('new')
    assert gate('run', 'cli.fleet', 'true').returncode == 1
    (tmp_path / 'edit').unlink()
    assert is_repeated(gate, 'cli.fleet')


def test_the_last_command_needs_every_part_with_todays_sources(gate, tmp_path):
    for part, failures in (('short', '0'), ('seeds', '0'), ('sanitized', '0'), ('long', '1')):
        gate('begin', part=part)
        gate('end', '60', failures, part=part)
    checked = gate('check')
    assert checked.returncode == 1
    assert 'long: has not passed' in checked.stdout
    assert 'upgrade: has not run' in checked.stdout
    for part in ('long', 'upgrade'):
        gate('begin', part=part)
        gate('end', '60', '0', part=part)
    assert gate('check').returncode == 0
    (tmp_path / 'fix').write_text('new')
    checked = gate('check')
    assert (checked.returncode, checked.stdout.count('ran with other sources')) == (1, 5)


def test_a_committed_record_serves_a_new_checkout(gate, tmp_path):
    gate('run', 'cli.fleet', 'true')
    commit(tmp_path)
    git(tmp_path, 'clean', '-dfx')
    assert gate('begin').returncode == 0
    assert not is_repeated(gate, 'cli.fleet')
