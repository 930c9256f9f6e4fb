#!/usr/bin/env python3
"""Each header of ours compiles alone, which a unity build does not show.

Most of that time would go to the standard library. So a few sets of its headers are precompiled, and each of our headers
gets the largest set that it includes anyway, directly or not. Headers also share a run of the compiler, in a chain where
each includes the one before it anyway. A missing include still fails. A header is skipped if it has passed before with
the same text, and the same text of everything of ours that it includes. So is one that changes.py leaves out."""
import functools
import itertools
import subprocess
import tempfile
from pathlib import Path

import changes
import includes
import passed
import sources
from includes import Includes

FLAGS = ['-std=c++20', '-w', '-I.', '-isystem', 'build/debian/usr/include', '-isystem', '/usr/include/postgresql',
         '-x', 'c++-header']
HEADERS_PER_SET = 30


@functools.cache
def system_includes(root: Path, header: Path) -> Includes:
    return frozenset(each[1:-1] for each in includes.of(root, header) if each.startswith('<'))


@functools.cache
def our_includes(root: Path, header: Path) -> frozenset[Path]:
    return frozenset(includes.ours(includes.of(root, header)))


def chains_of(root: Path, headers: list[Path]) -> list[list[Path]]:
    """Every header once, after a header that it includes if one is free. The largest pairs are made first."""
    chains: list[list[Path]] = []
    for header in sorted(headers, key=lambda each: -len(our_includes(root, each))):
        includers = [chain for chain in chains if header in our_includes(root, chain[0])]
        if includers:
            min(includers, key=lambda chain: len(our_includes(root, chain[0]))).insert(0, header)
        else:
            chains.append([header])
    return chains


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
    marks = {each: passed.mark('headers', command + includes.digest(root, each))
             for each in changes.to_lint(root, sources.cpp_files(root, endings=('.h',)), includes.of)}
    headers = [header for header, mark in marks.items() if not mark.exists()]
    if not headers:
        return []
    sets = sets_to_precompile([system_includes(root, header) for header in headers])

    def precompile(number: int) -> None:
        text = Path(folder, f'{number}.h')
        text.write_text(''.join(f'#include <{name}>\n' for name in sorted(sets[number])))
        subprocess.run([*compiler, '-fpch-instantiate-templates', text, '-o', text.with_suffix('.pch')], check=True)

    def set_of(header: Path) -> int:
        return sets.index(largest_within(system_includes(root, header), sets))

    def complaints(chain: list[Path]) -> list[str]:
        run = subprocess.run([*compiler, '-fsyntax-only', '-include-pch', f'{folder}/{set_of(chain[0])}.pch', '-'], cwd=root,
                             input=''.join(f'#include "{header}"\n' for header in chain), capture_output=True, text=True)
        if run.returncode == 0:
            for header in set(chain) - unguarded:
                marks[header].touch()
            return []
        if len(chain) > 1:
            return [line for header in chain for line in complaints([header])]
        error = next((line for line in run.stderr.splitlines() if 'error' in line), run.stderr[:200])
        return [f'{chain[0]}:1: does not compile alone: {error}']

    unguarded = {header for header in headers if '#pragma once' not in (root / header).read_text()}
    by_set = itertools.groupby(sorted(headers, key=set_of), key=set_of)
    chains = [chain for _, group in by_set for chain in chains_of(root, list(group))]
    with tempfile.TemporaryDirectory() as folder:
        sources.parallel(precompile, range(len(sets)))
        broken = [line for lines in sources.parallel(complaints, chains) for line in lines]
    return [f'{header}:1: #pragma once is missing' for header in sorted(unguarded)] + broken


GOOD = '#pragma once\n#include <string>\nstruct A { std::string s; };\n'
BAD = '#pragma once\nstruct A { std::string s; };\n'
EXAMPLES = [
    ({'common/base/a.h': GOOD}, None),
    ({'common/base/a.h': GOOD, 'common/base/b.h': BAD}, 'b.h:1: does not compile alone'),
    ({'common/base/a.h': GOOD, 'common/base/b.h': '#pragma once\nstruct B { A a; };\n',
      'common/base/c.h': '#pragma once\n#include "common/base/a.h"\n#include "common/base/b.h"\n'},
     'b.h:1: does not compile alone'),
    ({'common/base/a.h': 'struct A {};\n'}, '#pragma once is missing'),
]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
