"""Processor time to compile what ./run demo starts, beside that of an earlier commit.

  ./run bench build             the last commit beside release 096dc84; about 12 minutes on two cores
  ./run bench build HEAD~10

Both are built from copies, with empty caches. Uncommitted changes do not count. The last line is JSON.
"""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

from procs import Stopped, json_line, raise_when_stopped, say

ROOT = Path(__file__).resolve().parents[2]


def seconds_of_children() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def seconds_to_build(commit: str, parent: str) -> float:
    with tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=parent) as folder:
        files = subprocess.run(['git', '-C', ROOT, 'archive', commit], stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(['tar', '-x', '-C', folder], input=files, check=True)
        # The releases' demos build every program.
        target = 'demo' if 'add_custom_target(demo)' in Path(folder, 'cmake/folders.cmake').read_text() else 'programs'
        preset = 'quick' if "preset='quick'" in Path(folder, 'deploy/demo.py').read_text() else 'release'
        before = seconds_of_children()
        empty_cache = {**os.environ, 'CCACHE_DIR': f'{folder}/ccache'}
        with subprocess.Popen([f'{folder}/run', 'build', preset, target], env=empty_cache) as build:
            try:
                if build.wait() != 0:
                    raise subprocess.CalledProcessError(build.returncode, f'./run build of {commit}')
            finally:
                build.terminate()
        return seconds_of_children() - before


def main() -> int:
    parser = argparse.ArgumentParser(
        prog='./run bench build', description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument('other', nargs='?', default='096dc84', help='the commit to compare with (default: %(default)s)')
    parser.add_argument('--dir', default='/var/tmp', help='where to build; needs 3 GB (default: %(default)s)')
    args = parser.parse_args()
    raise_when_stopped()
    try:
        other, ours = (seconds_to_build(commit, args.dir) for commit in (args.other, 'HEAD'))
    except (subprocess.CalledProcessError, OSError) as error:
        say(f'bench: {error}')
        return 1
    except Stopped:
        return 130
    json_line({'processor seconds': {'HEAD': round(ours), args.other: round(other)}, 'ratio': round(ours / other, 3)})
    return 0


if __name__ == '__main__':
    sys.exit(main())
