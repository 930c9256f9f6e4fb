#!/usr/bin/env python3
"""ruff lints the Python files that new_files.py names and checks their format; mypy reads those outside of tests/.
--fix (./run fmt) formats them.
Both are installed from PyPI into build/python-tools, in the versions named here."""

import subprocess
import sys
import venv
from pathlib import Path

import new_files
import sources

TOOLS = ('ruff==0.17.9', 'mypy==2.5.0')


def installed(root: Path) -> Path | None:
    """The folder of the tools' programs; None where they cannot be installed."""
    folder = root / 'build/python-tools'
    mark = folder / '-'.join(TOOLS)
    if not mark.exists():
        venv.create(folder, with_pip=True, clear=True)
        run = subprocess.run(
            [folder / 'bin/pip', 'install', '--quiet', '--disable-pip-version-check', *TOOLS],
            capture_output=True,
            text=True,
            check=False,
        )
        if run.returncode != 0:
            print(run.stderr[-500:])
            return None
        mark.touch()
    return folder / 'bin'


def tools_or_skip() -> Path:
    programs = installed(sources.ROOT)
    if programs is None:
        print('SKIPPED: ruff and mypy cannot be installed')
        sys.exit(sources.SKIPPED)
    return programs


def fix(root: Path) -> int:
    command = [str(tools_or_skip() / 'ruff'), 'format', '--quiet', *map(str, new_files.new_files(root, '.py'))]
    return subprocess.run(command, cwd=root, check=False).returncode


def check(root: Path) -> list[str]:
    files = new_files.new_files(root, '.py')
    programs = tools_or_skip()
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
                '--no-error-summary',
                '--ignore-missing-imports',
                '--follow-imports=silent',
                '--explicit-package-bases',
                *map(str, typed),
            ]
        )
    found: list[str] = []
    for name, *words in commands:
        run = subprocess.run([programs / name, *words], cwd=root, capture_output=True, text=True, check=False)
        found += run.stdout.splitlines() if run.returncode else []
        if run.returncode and not run.stdout:
            found.append(f'{name}: {run.stderr[-300:]}')
    return found


if __name__ == '__main__':
    if '--fix' in sys.argv:
        sys.exit(fix(sources.ROOT))
    sources.main(check, [])
