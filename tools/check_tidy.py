#!/usr/bin/env python3
"""clang-tidy over the C++ files that are newer than the release in new_files.py, with the checks of .clang-tidy. It reads
them in the units of a configured build/release, and skips a unit whose preprocessed text passed before."""
import re
import subprocess
import sys
from pathlib import Path

import new_files
import passed
import sources

FLAGS = ['-std=c++20', '-I.', '-isystem', 'build/debian/usr/include', '-isystem', '/usr/include/postgresql',
         '-w', '-DEDGELOG_VERSION=""']
SOURCE = re.compile(r'^#include "(.+\.cc)"\n', re.M)


def complaints_in(output: str) -> list[str]:
    return [line.replace(f'{Path.cwd()}/', '') for line in output.splitlines() if ': error: ' in line or ': warning: ' in line]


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


def files_to_check(root: Path) -> list[Path]:
    """The new files of a checkout, or all files of an example."""
    if not (root / 'run').exists():
        return list(sources.cpp_files(root, endings=('.cc',)))
    files = new_files.new_files(root, '.cc')
    if files is None:
        print('SKIPPED: needs git and the history since the release')
        sys.exit(sources.SKIPPED)
    return list(files)


def check(root: Path) -> list[str]:
    files = files_to_check(root)
    tidy = sources.tool('clang-tidy-22', 'clang-tidy-19', 'clang-tidy')
    clang = sources.tool('clang++-19', 'clang++')
    rules = tidy.encode() + (root / '.clang-tidy').read_bytes()

    def look(path: Path) -> list[str]:
        text = subprocess.run([clang, *FLAGS, '-E', str(path)], cwd=root, capture_output=True, check=False)
        mark = passed.mark('tidy', rules + text.stdout)
        if text.returncode == 0 and mark.exists():
            return []
        run = subprocess.run([tidy, '--quiet', r'--header-filter=\.cc$', str(path), '--', *FLAGS], cwd=root,
                             capture_output=True, text=True, check=False)
        if run.returncode == 0:
            mark.touch()
            return []
        return complaints_in(run.stdout) or [f'{path}:1: clang-tidy failed: {run.stderr[-300:]}']

    return [line for lines in sources.parallel(look, units_of(root, files)) for line in lines]


def example(statement: str) -> dict[str, str]:
    return {'.clang-tidy': (sources.ROOT / '.clang-tidy').read_text(), 'build/release/units/a.cc': '#include "common/a.cc"\n',
            'common/a.cc': f'#include <string>\nauto f(std::string a, std::string& b) {{ b = std::move(a); {statement}; }}\n'}


EXAMPLES = [(example('return b.size()'), None), (example('return a.size()'), 'bugprone-use-after-move')]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
