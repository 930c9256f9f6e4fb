"""The lookup file of `./run bench reads`: a question joins a CSV file of a million rows, beside `sqlite3`.

`sqlite3` imports the same file into memory and indexes its first column. Our time is that of the whole question, which
looks up 1,000 events. The file comes once in the order of its keys, and once shuffled."""

import argparse
import random
import shutil
import subprocess
from pathlib import Path

from tests.bench.reads_sites import outcome, seconds_of_children, timed
from tests.support.installation import Installation, free_base_port

ROWS, EVENTS, GOAL = 1_000_000, 1_000, 1.5
SQL = 'SELECT department, count(*) AS n, max(name) AS last FROM doors JOIN cards USING (card) GROUP BY 1 ORDER BY 1'


def compare(log: Installation, name: str, file: Path, expected: list[dict[str, object]]) -> None:
    def ask() -> None:
        assert log.rows('query', SQL, '--table', f'cards={file}', '--zone', 'UTC') == expected, f'{name}: a wrong answer'

    def load_peer() -> None:
        subprocess.run(['sqlite3', ':memory:', f'.import --csv "{file}" cards', 'CREATE INDEX i ON cards (card)'], check=True)

    peer, ours = timed(load_peer, seconds_of_children), timed(ask, seconds_of_children)
    ratio = ours.processor_ms / peer.processor_ms
    figures = ''.join(f'{ms:10,.0f}' for ms in (ours.processor_ms, peer.processor_ms, ours.wall_ms, peer.wall_ms))
    print(f'  {name:30}{figures}{ratio:7.1f} times; goal: {GOAL}, {outcome(ratio <= GOAL)}', flush=True)


def measure_lookup(args: argparse.Namespace) -> None:
    assert shutil.which('sqlite3'), 'the program sqlite3 is missing; install the package of that name'
    chance = random.Random(1)
    rows = [(f'C{n:07}', f'Person {chance.randrange(ROWS)}', f'dept-{chance.randrange(200)}', n % 40) for n in range(ROWS)]
    seen = chance.sample(rows, EVENTS)
    names: dict[str, list[str]] = {}
    for _, name, department, _ in seen:
        names.setdefault(department, []).append(name)
    expected: list[dict[str, object]] = [
        {'department': department, 'n': len(each), 'last': max(each)} for department, each in sorted(names.items())
    ]
    lines = [f'{card},{name},{department},{floor}\n' for card, name, department, floor in rows]
    with Installation(args.bin, base=free_base_port()) as log:
        log.topic('doors')
        log.produce('doors', [('ams/entrance', {'card': card}) for card, *_ in seen])
        print(f'  {f"{ROWS:,} rows, ms":30}{"processor":>10}{"sqlite3":>10}{"wall":>10}{"sqlite3":>10}')
        for name, ordered in (('a sorted lookup file', lines), ('a shuffled one', chance.sample(lines, ROWS))):
            file = log.folder / 'cards.csv'
            file.write_text('card,name,department,floor\n' + ''.join(ordered))
            compare(log, name, file, expected)
