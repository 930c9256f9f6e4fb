#!/usr/bin/env python3
"""clang-tidy over the C++ files that new_files.py names, with the checks of .clang-tidy. It reads
them in the units of a configured build/release. A unit is skipped if it has passed before with the same text, and the same
text of everything of ours that it includes. Of the other units it reads only the files that have changed since the commit
in changes.py, or name a changed header themselves. EDGELOG_LINT=all makes it read all.

Half of a unit's time would go to the standard library. So units share a run where their names cannot collide."""

import functools
import json
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

import changes
import includes
import new_files
import passed
import sources

FLAGS = [
    '-std=c++23',
    '-I.',
    '-isystem',
    'build/debian/usr/include',
    '-isystem',
    '/usr/include/postgresql',
    '-isystem',
    '/usr/include/mariadb',
    '-isystem',
    'build/debian/usr/include/mariadb',
    '-w',
    '-DEDGELOG_VERSION=""',
]
COMPLEXITY = 'readability-function-cognitive-complexity'
# This check holds only for some files of a unit, which .clang-tidy cannot say. So it warns, and `too_complex` decides.
CONFIG = json.dumps(
    {
        'InheritParentConfig': True,
        'Checks': COMPLEXITY,
        'WarningsAsErrors': f'-{COMPLEXITY}',
        'CheckOptions': {
            f'{COMPLEXITY}.Threshold': 15,
            f'{COMPLEXITY}.IgnoreMacros': True,
            f'{COMPLEXITY}.DescribeBasicIncrements': False,
        },
    }
)
SOURCE = re.compile(r'^#include "(.+\.cc)"\n', re.M)
NAMESPACE = re.compile(r'^namespace (edgelog(?:::\w+)?)', re.M)
SHARED_BYTES_MAX = 400_000  # of the sources in one run, which limits its memory


@dataclass(frozen=True)
class Unit:
    path: Path
    size: int
    files: frozenset[Path]  # all of ours that it reads
    namespaces: frozenset[str]  # in which a further name could change its meaning; none if it must run alone


@functools.cache
def namespaces_in(file: Path) -> frozenset[str]:
    return frozenset(NAMESPACE.findall(file.read_text()))


def describe(root: Path, path: Path) -> Unit:
    included = includes.of(root, path)
    own = [root / name for name in SOURCE.findall((root / path).read_text())]
    opened = [namespaces_in(file) for file in own]
    namespaces = frozenset(name for names in opened for name in names if all(opened))
    if namespaces and included & {'<gtest/gtest.h>', '<gmock/gmock.h>'}:
        namespaces |= {'edgelog::testing'}  # It would hide that of GoogleTest.
    return Unit(
        path, sum(file.stat().st_size for file in own), frozenset(root / file for file in includes.ours(included)), namespaces
    )


def disturbs(one: Unit, other: Unit) -> bool:
    return not other.namespaces or any(namespaces_in(file) & other.namespaces for file in one.files - other.files)


def runs_of(units: list[Unit]) -> list[list[Path]]:
    """Puts each unit into the first run that has room and no unit in conflict with it. The largest come first."""
    runs: list[list[Unit]] = []
    for unit in sorted(units, key=lambda each: -each.size):
        for run in runs:
            has_room = unit.size + sum(other.size for other in run) <= SHARED_BYTES_MAX
            if has_room and not any(disturbs(unit, other) or disturbs(other, unit) for other in run):
                run.append(unit)
                break
        else:
            runs.append([unit])
    return [[unit.path for unit in run] for run in runs]


def complaints_in(output: str, root: Path) -> list[str]:
    return [line.replace(f'{root}/', '') for line in output.splitlines() if ': error: ' in line or ': warning: ' in line]


def too_complex(complaints: list[str], bounded: set[Path]) -> list[str]:
    return [line for line in complaints if COMPLEXITY in line and Path(line.partition(':')[0]) in bounded]


def units_of(root: Path, files: list[Path]) -> list[Path]:
    """Copies of the build's units with only these files, each file once; and the files that no unit includes."""
    left = set(map(str, files))
    (root / 'build/tidy').mkdir(parents=True, exist_ok=True)
    units = []
    for unit in sorted((root / 'build/release/units').glob('*.cc'), key=lambda path: (-path.stat().st_size, path)):
        text = SOURCE.sub(lambda line: line[0] if line[1] in left else '', unit.read_text())
        if included := SOURCE.findall(text):
            left.difference_update(included)
            units.append(Path('build/tidy', unit.name))
            (root / units[-1]).write_text(text)
    return units + sorted(map(Path, left))


def narrowed(root: Path, unit: Path, wanted: set[Path]) -> Path | None:
    """The unit with only the wanted files, or None if it has none."""
    if unit.parts[0] != 'build':
        return unit if unit in wanted else None
    whole = (root / unit).read_text()
    text = SOURCE.sub(lambda line: line[0] if Path(line[1]) in wanted else '', whole)
    if text == whole:
        return unit
    part = unit.with_name(f'part_of_{unit.name}')
    (root / part).write_text(text)
    return part if SOURCE.search(text) else None


def check(root: Path) -> list[str]:
    tidy = sources.tool('clang-tidy-22')
    rules = subprocess.check_output([tidy, '--version']) + f'{FLAGS}{CONFIG}'.encode() + (root / '.clang-tidy').read_bytes()
    bounded = changes.bounded_in_complexity(root)
    files = new_files.new_files(root, '.cc')
    wanted = set(changes.to_lint(root, files, includes.direct))
    whole_of = {part: unit for unit in units_of(root, files) if (part := narrowed(root, unit, wanted))}
    marks = {path: passed.mark('tidy', rules + includes.digest(root, path)) for path in (*whole_of, *whole_of.values())}

    def list_warnings(paths: list[Path]) -> list[str]:
        path = paths[0]
        if len(paths) > 1:
            path = Path('build/tidy', f'with_{path.name}')
            (root / path).write_text(''.join(f'#include "{each}"\n' for each in paths))
        run = subprocess.run(
            [tidy, '--quiet', f'--config={CONFIG}', r'--header-filter=\.cc$', str(path), '--', *FLAGS, sources.gcc_for_clang()],
            cwd=root,
            capture_output=True,
            text=True,
            check=False,
        )
        complaints = complaints_in(run.stdout, root)
        dense = too_complex(complaints, bounded)
        if run.returncode == 0:
            for each in [] if dense else paths:
                marks[each].touch()
            return dense
        if len(paths) > 1:  # Only what a unit shows alone counts.
            return [line for each in paths for line in list_warnings([each])]
        if 'clang-diagnostic-error' in run.stdout and whole_of.get(path, path) != path:
            return list_warnings([whole_of[path]])  # A file may rely on what its neighbours include.
        mistakes = [line for line in complaints if COMPLEXITY not in line]
        return dense + mistakes or [f'{path}:1: clang-tidy failed: {run.stderr[-300:]}']

    runs = runs_of(
        [describe(root, part) for part, whole in whole_of.items() if not marks[part].exists() and not marks[whole].exists()]
    )
    return [line for lines in sources.parallel(list_warnings, runs) for line in lines]


def example(statement: str) -> dict[str, str]:
    """Two units that share a run. The statement is in the second."""
    files = {'.clang-tidy': (sources.ROOT / '.clang-tidy').read_text()}
    for name, last in (('a', 'return b.size()'), ('b', statement)):
        files[f'build/release/units/{name}.cc'] = f'#include "common/{name}.cc"\n'
        files[f'common/{name}.cc'] = (
            f'#include <string>\nnamespace edgelog::{name} {{\n'
            f'auto f(std::string a, std::string& b) {{ b = std::move(a); {last}; }}\n}}\n'
        )
    return files


EXAMPLES = [(example('return b.size()'), None), (example('return a.size()'), 'bugprone-use-after-move')]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
