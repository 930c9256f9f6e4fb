#!/usr/bin/env python3
"""ruff lints the Python files that new_files.py names and checks their format; mypy reads those outside of tests/.
--fix (./run fmt) formats them.
Both are in tests/requirements.txt. They hold the code to Python 3.11, on which Debian 12 runs what packages install."""

import subprocess
import sys
from pathlib import Path

import new_files
import sources


def fix(root: Path) -> int:
    command = [sys.executable, '-m', 'ruff', 'format', '--quiet', *map(str, new_files.new_files(root, '.py'))]
    return subprocess.run(command, cwd=root, check=False).returncode


def check(root: Path) -> list[str]:
    files = new_files.new_files(root, '.py')
    typed = [path for path in files if path.parts[0] != 'tests']
    commands = [
        ['ruff', *task, '--quiet', '--output-format=concise', *map(str, files)]
        for task in (['check'], ['format', '--check'])
        if files
    ]
    if typed:
        commands.append(
            [
                'mypy',
                '--strict',
                '--python-version=3.11',
                '--no-site-packages',
                '--no-error-summary',
                '--ignore-missing-imports',
                '--follow-imports=silent',
                '--explicit-package-bases',
                *map(str, typed),
            ]
        )
    found: list[str] = []
    for name, *words in commands:
        run = subprocess.run([sys.executable, '-m', name, *words], cwd=root, capture_output=True, text=True, check=False)
        found += run.stdout.splitlines() if run.returncode else []
        if run.returncode and not run.stdout:
            found.append(f'{name}: {run.stderr[-300:]}')
    return found


if __name__ == '__main__':
    if '--fix' in sys.argv:
        sys.exit(fix(sources.ROOT))
    sources.main(check, [])
