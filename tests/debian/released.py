"""Builds the releases that the packages upgrade, in the folder that other tests share."""

import subprocess
from pathlib import Path

from tests.broker.upgrading import build_release
from tests.support import harness
from tests.support.harness import ROOT

RELEASE = '096dc84'  # The packages take over its installation from source.
LAST_RELEASE = '6a86c13b'


def built_release():
    programs = build_release(RELEASE, ('edgelog-agent', 'edgelog-broker', 'edgelog-gateway'))
    if not programs:
        harness.skip(f'git lacks the commit {RELEASE}')
    tree = programs.parents[2]
    if not (tree / 'deploy').exists():  # The workflow's cache has only the programs.
        archive = subprocess.check_output(['git', '-C', ROOT, 'archive', RELEASE, 'deploy'])
        subprocess.run(['tar', '-x', '-C', tree], input=archive, check=True)
    return tree


def programs_of_last_release() -> Path:
    names = (f'edgelog{name}' for name in ('', '-agent', '-broker', '-connect', '-enrol', '-gateway', '-streams'))
    return build_release(LAST_RELEASE, tuple(names)) or harness.skip(f'git lacks the commit {LAST_RELEASE}')


if __name__ == '__main__':
    built_release()
    programs_of_last_release()
