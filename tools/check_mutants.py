#!/usr/bin/env python3
"""Each deliberately wrong variant in tests/sim/mutants still fits the code that it changes: whoever changes a line of it
mends the patch. `./run sim --mutants` shows whether they are caught."""

from __future__ import annotations

import subprocess
from pathlib import Path

import sources


def check(root: Path) -> list[str]:
    patches = sorted(path.relative_to(root) for path in (root / 'tests/sim/mutants').glob('*.patch'))
    # With more fuzz, a patch that only adds lines applies anywhere, also where it changes nothing.
    command = ['patch', '-p1', '--forward', '--fuzz=1', '--dry-run', '-r', '-', '-i']  # as tests/sim/mutants/run.py
    found = [subprocess.run([*command, patch], cwd=root, capture_output=True, text=True) for patch in patches]
    return [f'{patch}: {done.stdout.strip()}' for patch, done in zip(patches, found, strict=True) if done.returncode]


PATCH = '--- a/common/a.cc\n+++ b/common/a.cc\n@@ -1 +1 @@\n-int x = 1;\n+int x = 2;\n'
ADDITION = '--- a/common/a.cc\n+++ b/common/a.cc\n@@ -1,4 +1,5 @@\n a\n b\n+x\n c\n d\n'
EXAMPLES: list[tuple[dict[str, str], str | None]] = [
    ({'common/a.cc': 'int x = 1;\n', 'tests/sim/mutants/a.patch': PATCH}, None),
    ({'common/a.cc': 'int x = 3;\n', 'tests/sim/mutants/a.patch': PATCH}, 'tests/sim/mutants/a.patch: checking file common/a.cc'),
    ({'common/a.cc': 'a\nb\nc\nd\n', 'tests/sim/mutants/a.patch': ADDITION}, None),
    ({'common/a.cc': 'e\nf\ng\nh\n', 'tests/sim/mutants/a.patch': ADDITION}, 'tests/sim/mutants/a.patch: checking file'),
]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
