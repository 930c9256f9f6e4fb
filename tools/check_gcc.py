#!/usr/bin/env python3
"""GCC accepts each unit with a changed source file, without a warning. CI builds with clang, but packages are built with GCC.
It takes the commands from a configured build/release, and generates no code."""

import json
import shlex
import subprocess
from pathlib import Path

import changes
import check_tidy
import includes
import passed
import sources


def sources_of(root: Path, unit: Path) -> set[Path]:
    return {unit, *map(Path, check_tidy.SOURCE.findall((root / unit).read_text()))}


def check(root: Path) -> list[str]:
    changed = set(changes.to_lint(root, sources.cpp_files(root, endings=('.cc',)), lambda *_: frozenset()))
    commands = {
        (root / 'build/release' / entry['file']).relative_to(root): entry['command']
        for entry in json.loads((root / 'build/release/compile_commands.json').read_text())
    }

    def complaints(unit: Path) -> list[str]:
        command = commands[unit]
        mark = passed.mark('gcc', command.replace(str(root), '').encode() + includes.digest(root, unit))
        if mark.exists():
            return []
        run = subprocess.run(
            [*shlex.split(command), '-fsyntax-only', '-Werror'],
            cwd=root / 'build/release',
            capture_output=True,
            text=True,
            check=False,
        )
        if run.returncode == 0:
            mark.touch()
            return []
        return check_tidy.complaints_in(run.stderr, root)[:5] or [run.stderr[-300:]]

    units = [unit for unit in commands if (root / unit).exists() and changed & sources_of(root, unit)]
    return [line for lines in sources.parallel(complaints, units) for line in lines]


def example(statement: str) -> dict[str, str]:
    unit = 'units/a.cc'
    return {
        'build/release/compile_commands.json': json.dumps([{'file': unit, 'command': f'g++ -Wall -I../.. -c {unit}'}]),
        'build/release/units/a.cc': '#include "common/a.cc"\n',
        'common/a.cc': f'int f() {{ {statement} }}\n',
    }


EXAMPLES = [(example('return 1;'), None), (example('int unused; return 1;'), 'unused variable')]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
