#!/usr/bin/env python3
"""The files, functions and types that the architecture and CONTRIBUTING name exist. In a table of steps, each function
is defined in a file of its row. tests/docs checks the links and commands of all pages."""

import fnmatch
import os
import re
from collections.abc import Iterator
from pathlib import Path

import check_sizes
import sources

PAGES = ('docs/internals/architecture.md', 'CONTRIBUTING.md')
STEPS_HEADER = '| step | function | file |'
CODE = ('.cc', '.h', '.py', '.sh', '.js', '.cmake', '.toml', '.yml')
SPAN = re.compile(r'`([^`]+)`')
# A path has the ending of a file, or is in lower case and has a slash. Other capitals stand for any name.
PATH = re.compile(r'[\w*][\w*/.{},-]*\.(?:cc|h|py|sh|js|toml|md|txt|yaml|\*)|[a-z][a-z\d_-]*(?:/[a-z\d_*{},-]+)+')
# Type::member, function(...), snake_case or CamelCase. A plain word may be a command or a value.
NAME = re.compile(r'\w+::\w+|(?:\w+\.)*(\w+)\(.*\)|[a-z]+(?:_[a-z\d]+)+|(?:[A-Z][a-z\d]+)+')


class Tree:
    """The project's files and folders, and the words of its code."""

    def __init__(self, root: Path) -> None:
        self.paths: list[str] = []
        for folder, below, names in os.walk(root):
            below[:] = [name for name in below if name not in ('build', 'playground') and not name.startswith('.')]
            self.paths += [str(Path(folder, name).relative_to(root)) for name in below + names]
        self.code = {path: (root / path).read_text() for path in self.paths if path.endswith(CODE)}
        self.code.pop('tools/check_docs.py', None)  # Its examples name things that are gone.
        self.words = set(re.findall(r'\w+', '\n'.join(self.code.values())))

    def has_path(self, path: str) -> bool:
        """A page may leave out the folders that it has named before."""
        pattern = re.sub(r'\b(?:NAME|PROGRAM|VERSION)\b|(?<=_)NAME\b', '*', path)
        return bool(fnmatch.filter(self.paths, pattern) or fnmatch.filter(self.paths, f'*/{pattern}'))

    def has_name(self, name: str) -> bool:
        owner, _, member = name.rpartition('::')
        if not owner:
            return name in self.words
        return any(has_member(text, owner, member) for text in self.code.values() if owner in text)

    def defines(self, path: str, function: str) -> bool:
        code = sources.code_only(self.code.get(path, ''))
        defined = {name for name, _, _ in check_sizes.functions(code)}
        owner, _, member = function.rpartition('::')
        return function in defined or (member in defined and has_member(code, owner, member))


def has_member(code: str, owner: str, member: str) -> bool:
    in_body = re.search(rf'^(?:class|struct) {owner}\b[^;{{]*{{(?:(?!^}};).)*\b{member}\b', code, re.M | re.S)
    return bool(in_body or re.search(rf'\b{owner}::{member}\b', code))


def expand(path: str) -> list[str]:
    """`a/{b,c}` is `a/b` and `a/c`."""
    braces = re.fullmatch(r'(.*)\{(.*)\}(.*)', path)
    return [braces[1] + part + braces[3] for part in braces[2].split(',')] if braces else [path]


def missing_paths(tree: Tree, words: list[str]) -> Iterator[str]:
    paths = (path for word in words if PATH.fullmatch(word) and not word.startswith('build/') for path in expand(word))
    return (f'there is no {path}' for path in paths if not tree.has_path(path))


def missing_names(tree: Tree, spans: list[str]) -> Iterator[str]:
    names = (match[1] or match[0] for span in spans if (match := NAME.fullmatch(span)))
    return (f'no code has {name}' for name in names if not tree.has_name(name))


def misplaced_functions(tree: Tree, row: str) -> Iterator[str]:
    functions, files = (SPAN.findall(cell) for cell in row.split('|')[2:4])
    for function in functions:
        if not any(tree.defines(file, function) for file in files):
            yield f'{function} is not defined in {" or ".join(files)}'


def check_page(tree: Tree, text: str) -> Iterator[tuple[int, str]]:
    in_block = in_steps = False
    for number, line in enumerate(text.splitlines(), 1):
        in_block ^= line.startswith('```')
        in_steps = line == STEPS_HEADER or (in_steps and line.startswith('|'))
        spans = SPAN.findall(line)
        found = [*missing_paths(tree, line.split() if in_block else spans), *missing_names(tree, spans)]
        if in_steps:
            found += misplaced_functions(tree, line)
        yield from ((number, complaint) for complaint in found)


def check(root: Path) -> list[str]:
    tree = Tree(root)
    return [f'{page}:{line}: {what}' for page in PAGES for line, what in check_page(tree, (root / page).read_text())]


def example(architecture: str = '', contributing: str = '') -> dict[str, str]:
    return {
        PAGES[0]: architecture,
        PAGES[1]: contributing,
        'log/core/a.cc': 'void Log::append() { sync_all(); }\nclass Store {\n  void obey() {}\n};\nvoid drain() {}\n',
        'log/core/b.cc': '// Log::append() calls it.\nvoid sync_all() {}\n',
    }


def steps(function: str, file: str) -> dict[str, str]:
    return example(f'{STEPS_HEADER}\n| --- | --- | --- |\n| It stores. | `{function}` | `log/core/{file}` |\n')


EXAMPLES: list[tuple[dict[str, str], str | None]] = [
    (steps('Log::append', 'a.cc'), None),
    (steps('Store::obey', 'a.cc'), None),
    (steps('Log::append', 'b.cc'), 'architecture.md:3: Log::append is not defined in log/core/b.cc'),
    (steps('sync_all', 'a.cc'), 'sync_all is not defined in'),
    (steps('Store::drain', 'a.cc'), 'Store::drain is not defined in'),
    (example('```\n log/{core} log/core\n```', '`b.cc`, `core/NAME.cc`, `log/core/a.*`, `build/bin`, `sync_all()`'), None),
    (example('```\n log/{core,port}\n```'), 'architecture.md:2: there is no log/port'),
    (example(contributing='`log/core/c.cc`'), 'CONTRIBUTING.md:1: there is no log/core/c.cc'),
    (example(contributing='`logs/core`'), 'there is no logs/core'),
    (example(contributing='`Log::read`'), 'no code has Log::read'),
    (example(contributing='`log.sync_one(now)`'), 'no code has sync_one'),
    (example(contributing='`LogStore`'), 'no code has LogStore'),
]

if __name__ == '__main__':
    sources.main(check, EXAMPLES)
