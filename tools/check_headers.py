#!/usr/bin/env python3
"""Each header of ours compiles alone, which a unity build does not show.

Most of that time would go to reading the same includes again. So each header starts from a precompiled part of what it
includes anyway. Headers also share a run of the compiler, in a chain where each includes the one before it anyway.
A missing include still fails. A header is skipped if it has passed before with the same text, and the same text of
everything of ours that it includes. So is one that changes.py leaves out."""
import functools
import subprocess
import tempfile
from pathlib import Path

import changes
import includes
import passed
import precompiled
import sources

FLAGS = ['-std=c++23', '-w', '-I.', '-isystem', 'build/debian/usr/include', '-isystem', '/usr/include/postgresql',
         '-isystem', '/usr/include/mariadb', '-isystem', 'build/debian/usr/include/mariadb', '-x', 'c++-header']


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


def check(root: Path) -> list[str]:
    compiler = [sources.tool('clang++-22'), sources.gcc_for_clang(), *FLAGS]
    command = ' '.join(compiler).encode()
    marks = {each: passed.mark('headers', command + includes.digest(root, each))
             for each in changes.to_lint(root, sources.cpp_files(root, endings=('.h',)), includes.of)}
    headers = [header for header, mark in marks.items() if not mark.exists()]
    unguarded = {header for header in headers if '#pragma once' not in (root / header).read_text()}

    def complaints(chain: list[Path], flags: list[str]) -> list[str]:
        run = subprocess.run([*compiler, '-fsyntax-only', *flags, '-'], cwd=root, capture_output=True, text=True, check=False,
                             input=''.join(f'#include "{header}"\n' for header in chain))
        if run.returncode == 0:
            for header in set(chain) - unguarded:
                marks[header].touch()
            return []
        if len(chain) > 1 or flags:  # Only what a header shows alone counts.
            return [line for header in chain for line in complaints([header], [])]
        error = next((line for line in run.stderr.splitlines() if 'error' in line), run.stderr[:200])
        return [f'{chain[0]}:1: does not compile alone: {error}']

    def look(prefix: precompiled.Prefix) -> list[str]:
        with tempfile.TemporaryDirectory() as folder:
            text, output = Path(folder, 'prefix.h'), f'{folder}/prefix.pch'
            text.write_text(precompiled.text_of(prefix))
            made = subprocess.run([*compiler, '-fpch-instantiate-templates', text, '-o', output], cwd=root, capture_output=True,
                                  check=False)
            flags = ['-include-pch', output] if made.returncode == 0 else []
            return [line for chain in chains_of(root, groups[prefix]) for line in complaints(chain, flags)]

    groups = precompiled.groups(root, compiler, headers)
    broken = [line for lines in sources.parallel(look, sorted(groups, key=lambda each: -len(groups[each]))) for line in lines]
    return [f'{header}:1: #pragma once is missing' for header in sorted(unguarded)] + broken


GOOD = '#pragma once\n#include <string>\nstruct A { std::string s; };\n'
BAD = '#pragma once\nstruct A { std::string s; };\n'
# So many that a.h is precompiled. Its text differs between examples, since what has passed is skipped.
USERS = {f'common/base/user{i}.h': '#pragma once\n#include "common/base/a.h"\nA make();\n' for i in range(4)}
EXAMPLES = [
    ({**USERS, 'common/base/a.h': GOOD + '// a\n'}, None),
    ({**USERS, 'common/base/a.h': BAD}, 'a.h:1: does not compile alone'),
    ({**USERS, 'common/base/a.h': GOOD + '// b\n', 'common/base/b.h': '#pragma once\n#include <string>\nA other();\n'},
     'b.h:1: does not compile alone'),
    ({'common/base/a.h': GOOD}, None),
    ({'common/base/a.h': GOOD, 'common/base/b.h': BAD}, 'b.h:1: does not compile alone'),
    ({'common/base/a.h': GOOD, 'common/base/b.h': '#pragma once\nstruct B { A a; };\n',
      'common/base/c.h': '#pragma once\n#include "common/base/a.h"\n#include "common/base/b.h"\n'},
     'b.h:1: does not compile alone'),
    ({'common/base/a.h': 'struct A {};\n'}, '#pragma once is missing'),
]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
