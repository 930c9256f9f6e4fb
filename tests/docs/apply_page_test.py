"""The files that docs/operate/apply.md shows are a whole folder. tests/cli/apply_test.py also applies it."""

import re
from pathlib import Path

from procs import write_text

from tests.support import harness

PAGE = harness.ROOT / 'docs/operate/apply.md'
FILE = re.compile(r'^\*\*`([\w./-]+)`\*\*.*\n\n```\w*\n((?s:.*?))^```$', re.M)


def write_folder_of_page(folder: Path) -> Path:
    for name, text in FILE.findall(PAGE.read_text()):
        write_text(folder / name, text)
    return folder


class Page(harness.TestCase):
    def test_its_files_are_a_folder_whose_test_passes(self) -> None:
        folder = write_folder_of_page(self.folder / 'freezers')
        parts = ['connect.toml', 'fleet', 'logins.toml', 'queries', 'rules.toml', 'tests', 'topics.toml']
        self.assertEqual(sorted(path.name for path in folder.iterdir()), parts)
        done = self.call('edgelog', 'test', folder)
        self.assertEqual((done.returncode, done.stdout), (0, 'ok      warm\nok      fields\n'), done.stderr)
