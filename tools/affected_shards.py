"""affected_shards.py COMMIT < SHARDS: prints the shards that the changes since COMMIT can affect. Each line of the input
has a shard's name, and after it the shard's fuzzers. A file of which no rule here knows better affects all."""
import functools
import re
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

import changes
import includes
import sources

ROOT: Path = sources.ROOT
# Each program's folder, and how Python names it. `edgelog` hands some of its commands over to other programs.
COMMAND = r"""['"/]edgelog['" ]"""
PROGRAMS = {'cloud-broker': '', 'gateway': '', 'edge-agent': '', 'firmware-sim': '', 'cli': COMMAND,
            'connect': 'edgelog-connect', 'streams': f'edgelog-streams|{COMMAND}', 'enrol': f'edgelog-enrol|{COMMAND}'}
# These install the whole product and follow its manual, or run all short tests.
WHOLE_PRODUCT = re.compile(r'containers|packages.*|portable.*|used-machine|(dev|tsan)-\d+')
# These build and run the tests in C++ too.
WITH_UNIT_TESTS = 'e2e', 'portable-unit', 'used-machine'


def closure(start: Iterable[Path], needs: Callable[[Path], Iterable[Path]]) -> set[Path]:
    found, open_ends = set(), set(start)
    while open_ends:
        found.add(path := open_ends.pop())
        open_ends |= set(needs(path)) - found
    return found


@functools.cache
def included_folders(path: Path) -> set[Path]:
    """Of a file, or of all files in a folder. Who includes a header links its folder."""
    files = [path] if path.suffix else [file.relative_to(ROOT) for file in (ROOT / path).iterdir()]
    return {header.parent for file in files if file.suffix in ('.h', '.cc')
            for header in includes.ours(includes.direct(ROOT, file))}


@functools.cache
def linked_folders(*starts: str) -> set[Path]:
    files = [Path(start) for start in starts if start.endswith('.cc')]
    return closure([*files, *(file.parent for file in sources.cpp_files(ROOT, starts))], included_folders)


@functools.cache
def text_of(file: Path) -> str:
    return (ROOT / file).read_text()


@functools.cache
def scripts() -> list[Path]:
    return list(sources.cpp_files(ROOT, ('tests', 'deploy'), ('.py',)))


@functools.cache
def used_scripts(file: Path) -> set[Path]:
    """What it imports, and what it names in a string, as it does to run a scenario."""
    text = text_of(file)
    names = set(re.findall(r'^ *(?:from|import) ([\w.]+)', text, re.M) + re.findall(r'\btests(?:\.\w+)+', text))
    for package, members in re.findall(r'^ *from ([\w.]+) import (\([^)]*\)|.*)', text, re.M):
        names |= {f'{package}.{member}' for member in re.findall(r'\w+', members)}
    named = set(re.findall(r"""(\w+\.py)['"]""", text))
    return {each for each in scripts() if each.name in named
            or (each.stem if each.parts[0] == 'deploy' else '.'.join(each.parts)[:-3]) in names}


@functools.cache
def python_shards() -> dict[str, set[Path]]:
    """The scripts of each row of tests/shards.txt. A row that takes only some suites of a file shares it with later rows."""
    tests = {'.'.join(file.parts[1:]).removesuffix('_test.py') + ':': file for file in scripts()
             if file.name.endswith('_test.py') and re.search('full|again', text_of(file))}
    shards = {}
    for shard, patterns in re.findall(r'^([a-z]\S*) (.+)', text_of(Path('tests/shards.txt')), re.M):
        files = {Path('tests/conftest.py')}
        for pattern in patterns.split():
            of_file, colon, of_suite = pattern.partition(':')
            files |= {tests[name] if of_suite else tests.pop(name) for name in list(tests) if re.match(of_file + colon, name)}
        shards[shard] = closure(files, used_scripts)
    return shards


@functools.cache
def mentions(shard: str, pattern: str) -> bool:
    return any(re.search(pattern, text_of(file)) for file in python_shards().get(shard, ()))


def code_affects(file: Path, shard: str, fuzzers: list[str]) -> bool:
    if fuzzers:
        return file.parent in {Path('tests/fuzz'), *linked_folders(*(f'tests/fuzz/{name}_fuzz.cc' for name in fuzzers))}
    if shard.startswith('mutants-'):
        return file.parent in linked_folders('tests/sim')
    if shard.endswith('unit') or shard in WITH_UNIT_TESTS:
        return True
    if file.match('*_test.cc') or file.match('*_fuzz.cc'):
        return False
    names = [name for folder, name in PROGRAMS.items() if file.parent in linked_folders(folder)]
    return not names or bool(WHOLE_PRODUCT.fullmatch(shard)) or any(mentions(shard, name) for name in names)


def affects(file: Path, shard: str, fuzzers: list[str]) -> bool:
    if shard == 'lint' or not (ROOT / file).exists():
        return True
    if file.suffix in ('.h', '.cc'):
        return code_affects(file, shard, fuzzers)
    if file.suffix == '.md':
        return bool(WHOLE_PRODUCT.fullmatch(shard)) or mentions(shard, re.escape(file.name))
    if file.match('tests/sim/mutants/*.patch'):
        return shard == 'mutants-' + (file.stem.partition('.')[0] if '.' in file.stem else 'edge')
    if file.match('tests/*/*_test.py') or any(file in used for used in python_shards().values() if file.parts[0] == 'tests'):
        if shard in python_shards():
            return file in python_shards()[shard]
        return not fuzzers and (not shard.startswith('mutants-') or file.is_relative_to('tests/sim'))
    return True


def main() -> None:
    changed = changes.since(ROOT, sys.argv[1])
    for shard, *fuzzers in map(str.split, sys.stdin):
        if changed is None or any(affects(file, shard, fuzzers) for file in changed):
            print(shard)


if __name__ == '__main__':
    main()
