#!/usr/bin/env python3
"""The agent, and each folder that it uses, compiles with GCC 14: Debian 13 has no newer cross compiler for ARM.
It reads the units of a configured build/release, and of those only what changes.py names. ./run puts g++-14 on the PATH."""

import subprocess
from pathlib import Path

import changes
import check_tidy
import includes
import passed
import sources


def files_of_agent(root: Path) -> set[Path]:
    """The agent's sources, and those in the folder of each header that one of them includes."""
    files: set[Path] = set()
    found = set(sources.cpp_files(root, ('edge-agent',), ('.cc',)))
    while found := found - files:
        files |= found
        folders = {header.parent for file in found for header in includes.ours(includes.of(root, file))}
        found = {file.relative_to(root) for folder in folders for file in (root / folder).glob('*.cc')}
    return files


def units_with(root: Path, files: set[Path]) -> list[Path]:
    """A file that is in no unit of the build compiles alone."""
    units, alone = [], set(files)
    for unit in sorted((root / 'build/release/units').glob('*.cc')):
        if included := alone & set(map(Path, check_tidy.SOURCE.findall(unit.read_text()))):
            alone -= included
            units.append(unit.relative_to(root))
    return units + sorted(alone)


def check(root: Path) -> list[str]:
    command = [sources.tool('g++-14'), '-fsyntax-only', *check_tidy.FLAGS]
    changed = changes.to_lint(root, sorted(files_of_agent(root)), includes.of)

    def complaints(unit: Path) -> list[str]:
        mark = passed.mark('floor', ' '.join(command).encode() + includes.digest(root, unit))
        if mark.exists():
            return []
        run = subprocess.run([*command, unit], cwd=root, capture_output=True, text=True, check=False)
        if run.returncode == 0:
            mark.touch()
            return []
        return [f'{line} (with GCC 14)' for line in run.stderr.splitlines() if 'error' in line][:5] or [run.stderr[-300:]]

    return [line for lines in sources.parallel(complaints, units_with(root, set(changed))) for line in lines]


def example(header: str) -> dict[str, str]:
    return {
        'edge-agent/main.cc': '#include "common/used/a.h"\n',
        'common/used/a.h': '#pragma once\n',
        'common/used/a.cc': f'#include <{header}>\n',
        'common/other/b.cc': '#include <flat_map>\n',
    }


EXAMPLES = [(example('cstddef'), None), (example('flat_map'), 'common/used/a.cc:1')]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
