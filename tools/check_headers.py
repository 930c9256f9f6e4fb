#!/usr/bin/env python3
"""Each header of ours compiles alone, which a unity build does not show.

Most of that time would go to the standard library. So a few sets of its headers are precompiled, and each of our headers
gets the largest set that it includes anyway, directly or not. A missing include still fails. A header is skipped if it
has passed before with the same text, and the same text of everything of ours that it includes."""
import functools
import hashlib
import re
import subprocess
import tempfile
from pathlib import Path

import passed
import sources

FLAGS = ['-std=c++20', '-w', '-I.', '-isystem', '/usr/include/postgresql', '-x', 'c++-header']
INCLUDE = re.compile(r'^#include ([<"])(.+?)[>"]', re.M)
HEADERS_PER_SET = 30
Includes = frozenset[str]


@functools.cache
def system_includes(root: Path, header: Path) -> Includes:
    found: set[str] = set()
    for mark, name in INCLUDE.findall((root / header).read_text()):
        if mark == '<':
            found.add(name)
        elif (root / name).exists():
            found |= system_includes(root, Path(name))
    return frozenset(found)


@functools.cache
def digest(root: Path, header: Path) -> bytes:
    text = (root / header).read_text()
    ours = [Path(name) for mark, name in INCLUDE.findall(text) if mark == '"' and (root / name).exists()]
    return hashlib.sha256(text.encode() + b''.join(digest(root, each) for each in ours)).digest()


def largest_within(wanted: Includes, sets: list[Includes]) -> Includes:
    return max((each for each in sets if each <= wanted), key=len)


def sets_to_precompile(wanted: list[Includes]) -> list[Includes]:
    """Takes, one after the other, the set that saves the most includes."""
    chosen: list[Includes] = [frozenset()]
    for _ in range(1 + len(wanted) // HEADERS_PER_SET):
        saved = [(each, len(largest_within(each, chosen))) for each in wanted]
        gains = {one: sum(max(0, len(one) - before) for each, before in saved if one <= each) for one in set(wanted)}
        chosen.append(max(gains, key=gains.__getitem__))
    return chosen


def check(root: Path) -> list[str]:
    compiler = [sources.tool('clang++-19', 'clang++'), *FLAGS]
    command = ' '.join(compiler).encode()
    marks = {each: passed.mark('headers', command + digest(root, each)) for each in sources.cpp_files(root, endings=('.h',))}
    headers = [header for header, mark in marks.items() if not mark.exists()]
    if not headers:
        return []
    sets = sets_to_precompile([system_includes(root, header) for header in headers])

    def precompile(number: int) -> None:
        text = Path(folder, f'{number}.h')
        text.write_text(''.join(f'#include <{name}>\n' for name in sorted(sets[number])))
        subprocess.run([*compiler, '-fpch-instantiate-templates', text, '-o', text.with_suffix('.pch')], check=True)

    def complaint(header: Path) -> str | None:
        if '#pragma once' not in (root / header).read_text():
            return f'{header}:1: #pragma once is missing'
        number = sets.index(largest_within(system_includes(root, header), sets))
        run = subprocess.run([*compiler, '-fsyntax-only', '-include-pch', f'{folder}/{number}.pch', header], cwd=root,
                             capture_output=True, text=True)
        if run.returncode == 0:
            marks[header].touch()
            return None
        lines = run.stderr.splitlines()
        return f'{header}:1: does not compile alone: ' + next((line for line in lines if 'error' in line), run.stderr[:200])

    with tempfile.TemporaryDirectory() as folder:
        sources.parallel(precompile, range(len(sets)))
        return [bad for bad in sources.parallel(complaint, headers) if bad]


GOOD = '#pragma once\n#include <string>\nstruct A { std::string s; };\n'
BAD = '#pragma once\nstruct A { std::string s; };\n'
EXAMPLES = [
    ({'common/base/a.h': GOOD}, None),
    ({'common/base/a.h': GOOD, 'common/base/b.h': BAD}, 'b.h:1: does not compile alone'),
    ({'common/base/a.h': 'struct A {};\n'}, '#pragma once is missing'),
]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
