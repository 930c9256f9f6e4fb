#!/usr/bin/env python3
"""Biome checks the format of the console's JavaScript, and lints it, by biome.json. --fix (./run fmt) formats it.
TypeScript's tsc checks the JSDoc types of each module but those that console/jsconfig.json excludes; add none there.
Both are installed from npm into build/web-tools, in the versions named here."""

import contextlib
import json
import platform
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import sources

BIOME_VERSION = '2.6.13'
TYPESCRIPT_VERSION = '7.1.2'
TYPES_CONFIG = 'console/jsconfig.json'


def installed(package: str, name: str) -> Path:
    """The folder of an npm package that has no dependencies; exits as skipped where it cannot be installed."""
    target: Path = sources.ROOT / 'build/web-tools' / name
    if target.exists():
        return target
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as folder:
        run = subprocess.run([sources.tool('npm'), 'pack', package], cwd=folder, capture_output=True, text=True, check=False)
        if run.returncode != 0:
            print(f'{run.stderr[-500:]}\nSKIPPED: {package} cannot be installed')
            sys.exit(sources.SKIPPED)
        subprocess.run(['tar', '-xf', next(Path(folder).glob('*.tgz'))], cwd=folder, check=True)
        with contextlib.suppress(OSError):  # The self-test may have installed it meanwhile.
            Path(folder, 'package').rename(target)
    return target


def native_program(family: str, version: str, path: str) -> str:
    """The package for this processor holds a native program, so the version of Node.js does not matter."""
    package = f'{family}-linux-{"arm64" if platform.machine() == "aarch64" else "x64"}@{version}'
    program = installed(package, package.lstrip('@').replace('/', '-')) / path
    program.chmod(0o755)
    return str(program)


def biome(root: Path, *words: str) -> list[str]:
    program = native_program('@biomejs/cli', BIOME_VERSION, 'biome')
    command = [program, *words, '--colors=off', '--reporter=concise', '--max-diagnostics=none', 'console/web']
    run = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if run.returncode == 0:
        return []
    return [line for line in run.stdout.splitlines() if 'console/web/' in line] or [f'biome: {run.stdout[-500:]}']


def type_errors(root: Path) -> list[str]:
    """tsc also reports on the excluded modules that another imports, so those lines are left out."""
    untyped = {f'console/{name}' for name in json.loads((root / TYPES_CONFIG).read_text())['exclude']}
    if all(str(file.relative_to(root)) in untyped for file in root.glob('console/web/*.js')):
        return []
    tsc = native_program('@typescript/typescript', TYPESCRIPT_VERSION, 'lib/tsc')
    command = [tsc, '--project', TYPES_CONFIG, '--checkJs', '--pretty', 'false']
    run = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    lines = [line for line in run.stdout.splitlines() if not line.startswith(' ')]
    if run.returncode != 0 and not lines:
        return [f'tsc: exit code {run.returncode}']
    return [line for line in lines if line.partition('(')[0] not in untyped]


def check(root: Path) -> list[str]:
    for config in ('biome.json', TYPES_CONFIG):
        if not (root / config).exists():
            shutil.copy(sources.ROOT / config, root / config)  # the examples' folder
    return biome(root, 'check', '--error-on-warnings') + type_errors(root)


EXAMPLES = [
    ({'console/web/a.js': '/** @param {number} n */\nexport const twice = (n) => 2 * n;\n'}, None),
    ({'console/web/ui.js': 'export const a   = "b"\n'}, 'console/web/ui.js'),
    ({'console/web/ui.js': 'export const a = misspelt;\n'}, 'noUndeclaredVariables'),
    ({'console/web/ui.js': 'export const a = escape;\n'}, 'noRestrictedGlobals'),
    ({'console/web/a.js': 'export const twice = (n) => 2 * n;\n'}, "implicitly has an 'any' type"),
]

if __name__ == '__main__':
    if '--fix' in sys.argv:
        sys.exit('\n'.join(biome(sources.ROOT, 'format', '--write')) or 0)
    sources.main(check, EXAMPLES)
