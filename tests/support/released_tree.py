"""The sources of the last release, whose own tests run against today's programs."""

import os
import subprocess
from pathlib import Path

from tests.compat import packages
from tests.support import harness

RELEASE = '81cb3e4a'  # the last release, which is the only one that tests compile


def unpack(tree: Path) -> bool:
    """False if git lacks its commit."""
    archive = subprocess.run(['git', '-C', harness.ROOT, 'archive', RELEASE], capture_output=True, check=False)
    if archive.returncode == 0:
        subprocess.run(['tar', '-x', '-C', tree], input=archive.stdout, check=True)
    return archive.returncode == 0


def environment(tree: Path) -> dict[str, str]:
    """For its Python modules, which share today's cache of downloads."""
    return os.environ | {
        'PYTHONPATH': harness.PYTHONPATH.replace(str(harness.ROOT), str(tree)),
        'PYTHONDONTWRITEBYTECODE': '1',  # Two texts of one length, written in the same second, would share their bytecode.
        'EDGELOG_CACHE': str(packages.CACHE),
    }
