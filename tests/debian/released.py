"""Builds the last release, which the packages upgrade, in the folder that other tests share."""

import subprocess
from pathlib import Path

from tests.broker.upgrading import build_release
from tests.support import harness
from tests.support.harness import ROOT
from tests.support.released_tree import RELEASE


def programs_of_last_release() -> Path:
    names = (f'edgelog{name}' for name in ('', '-agent', '-broker', '-connect', '-enrol', '-gateway', '-streams'))
    return build_release(*names) or harness.skip(f'git lacks the commit {RELEASE}')


def built_release() -> Path:
    """Returns its checkout."""
    tree = programs_of_last_release().parents[2]
    if not (tree / 'deploy').exists():  # The workflow's cache has only the programs.
        archive = subprocess.check_output(['git', '-C', ROOT, 'archive', RELEASE, 'deploy'])
        subprocess.run(['tar', '-x', '-C', tree], input=archive, check=True)
    return tree


if __name__ == '__main__':
    built_release()
