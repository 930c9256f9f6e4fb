#!/usr/bin/env python3
"""ruff over the Python files that new_files.py names, and mypy over those outside of tests/.
Both are installed from PyPI into build/python-tools, in the versions named here."""
import subprocess
import sys
import venv
from pathlib import Path

import new_files
import sources

TOOLS = ('ruff==0.17.7', 'mypy==1.18.2')


def installed(root: Path) -> Path | None:
    """The folder of the tools' programs; None where they cannot be installed."""
    folder = root / 'build/python-tools'
    mark = folder / '-'.join(TOOLS)
    if not mark.exists():
        venv.create(folder, with_pip=True, clear=True)
        run = subprocess.run([folder / 'bin/pip', 'install', '--quiet', '--disable-pip-version-check', *TOOLS],
                             capture_output=True, text=True, check=False)
        if run.returncode != 0:
            print(run.stderr[-500:])
            return None
        mark.touch()
    return folder / 'bin'


def check(root: Path) -> list[str]:
    files = new_files.new_files(root, '.py')
    programs = installed(sources.ROOT)
    if programs is None:
        print('SKIPPED: ruff and mypy cannot be installed')
        sys.exit(sources.SKIPPED)
    typed = [path for path in files if path.parts[0] != 'tests']
    commands = [['ruff', 'check', '--quiet', '--output-format=concise', *map(str, files)]] if files else []
    if typed:
        commands.append(['mypy', '--strict', '--no-error-summary', '--ignore-missing-imports', '--follow-imports=silent',
                         '--explicit-package-bases', *map(str, typed)])
    found: list[str] = []
    for name, *words in commands:
        run = subprocess.run([programs / name, *words], cwd=root, capture_output=True, text=True, check=False)
        found += run.stdout.splitlines() if run.returncode else []
        if run.returncode and not run.stdout:
            found.append(f'{name}: {run.stderr[-300:]}')
    return found


if __name__ == '__main__':
    sources.main(check, [])
