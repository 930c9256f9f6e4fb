"""Every link of the manual leads somewhere, and the commands of the README and of the first hour work as they stand."""

import ast
import functools
import os
import re
import subprocess
import sys
from pathlib import Path

from procs import port_is_free, wait_until

from tests.support import harness

BLOCK = re.compile(r'^```(\w*)\n(.*?)^```$', re.M | re.S)
SECONDS = 240


def pages():
    for folder, folders, names in os.walk(harness.ROOT):
        folders[:] = [name for name in folders if name not in ('build', 'playground') and not name.startswith('.')]
        yield from (Path(folder, name) for name in names if name.endswith('.md'))


def prose(page):
    return BLOCK.sub('', page.read_text())


@functools.cache
def anchors(page):
    """The anchors that GitHub makes of a page's headings."""
    return {re.sub(r'[^\w\- ]', '', title.lower()).replace(' ', '-') for title in re.findall(r'^#+ (.*)$', prose(page), re.M)}


def links(page):
    """The file and the anchor of each link that stays in the project."""
    for target in re.findall(r'\]\(([^)\s]+)\)', re.sub(r'`[^`\n]*`', '', prose(page))):
        if not re.match(r'\w+:', target):
            path, _, anchor = target.partition('#')
            yield (Path(os.path.normpath(page.parent / path)) if path else page), anchor


class Links(harness.TestCase):
    def test_every_link_leads_to_a_file_and_its_heading(self):
        broken = [
            f'{page.relative_to(harness.ROOT)}: {file.name}#{anchor}'
            for page in pages()
            for file, anchor in links(page)
            if not file.exists() or (anchor and file.suffix == '.md' and anchor not in anchors(file))
        ]
        self.assertEqual(broken, [], '\n' + '\n'.join(broken))

    def test_every_page_and_decision_is_in_its_index(self):
        for folder, pattern in ((harness.ROOT / 'docs', '*/*.md'), (harness.ROOT / 'docs/internals/decisions', '*.md')):
            index = folder / 'README.md'
            self.assertEqual({*folder.glob('*.md'), *folder.glob(pattern)} - {index} - {file for file, _ in links(index)}, set())

    def test_the_architecture_names_each_folder_of_code(self):
        page = (harness.ROOT / 'docs/internals/architecture.md').read_text()
        for name in set(re.findall(r'^add_subdirectory\(([\w-]+)', (harness.ROOT / 'CMakeLists.txt').read_text(), re.M)):
            self.assertIn(f'`{name}`', page.partition('## Folders')[2].partition('\n## ')[0])

    def test_each_hop_of_the_guarantees_names_tests_that_exist(self):
        _, *hops = (harness.ROOT / 'docs/start/guarantees.md').read_text().split('\n## ')
        self.assertTrue(hops)
        for hop in hops:
            named = re.findall(r'\[([^]]+)\]\(\.\./\.\./(tests/[^)]+)\)', hop)
            self.assertTrue(named, hop)
            missing = [
                (words, file)
                for words, file in named
                if f'def test_{words.replace(" ", "_")}(' not in (harness.ROOT / file).read_text()
            ]
            self.assertEqual(missing, [], 'change docs/start/guarantees.md with the test')


class Troubleshooting(harness.TestCase):
    def test_the_programs_say_what_the_symptoms_quote(self):
        """A reader searches the page for the words on the screen."""
        sources = ''.join(
            file.read_text()
            for folder in ('cli', 'ops', 'watch', 'console', 'common', 'edge-agent', 'gateway', 'lake')
            for ending in ('cc', 'h')
            for file in (harness.ROOT / folder).rglob(f'*.{ending}')
        )
        tables = (harness.ROOT / 'docs/operate/troubleshooting.md').read_text()
        symptoms = re.findall(r'^\| [^|]* says (`[^|]*)\|', tables, re.M)
        quoted = {words for symptom in symptoms for words in re.findall(r'`([^`]+)`', symptom)}
        self.assertIn('no answer in time', quoted)
        self.assertEqual({words for words in quoted if words not in sources}, {'Address already in use'})  # the C library's


class Upgrade(harness.TestCase):
    def test_the_page_has_the_steps_that_the_upgrade_tests_follow(self):
        """Those tests run only with --full, so they would notice a reworded step late."""
        page = (harness.ROOT / 'docs/install/upgrade.md').read_text()
        for test in 'tests/e2e/upgrade_test.py', 'tests/debian/last_release.py':
            nodes = ast.walk(ast.parse((harness.ROOT / test).read_text()))
            calls = [node for node in nodes if isinstance(node, ast.Call) and ast.unparse(node.func) == 'follow']
            steps = [call.args[0].value for call in calls if isinstance(call.args[0], ast.Constant)]
            self.assertIn('Run `sudo edgelog status`', steps)
            self.assertEqual([step for step in steps if step not in page], [], f'change {test} with the page')


class Checkout(harness.TestCase):
    """The test's folder stands for a checkout whose programs are built."""

    def setUp(self):
        super().setUp()
        (self.folder / 'build/quick').mkdir(parents=True)
        (self.folder / 'build/quick/bin').symlink_to(self.bin)
        (self.folder / 'run').write_text(
            f'#!/bin/sh\nscript={harness.ROOT}/deploy/$1.py\nshift\nexec {sys.executable} "$script" --bin {self.bin} "$@"\n'
        )
        (self.folder / 'run').chmod(0o755)


class Readme(Checkout):
    def test_its_session_is_a_part_of_the_pipeline_tutorial(self):
        (session,) = [text for kind, text in BLOCK.findall((harness.ROOT / 'README.md').read_text()) if kind == 'console']
        page = iter((harness.ROOT / 'docs/start/pipeline.md').read_text().splitlines())
        for line in session.splitlines():
            if not line.startswith('# '):
                self.assertIn(line.removeprefix('$ '), page)

    def test_the_demo_ends_as_promised_and_ci_runs_the_other_command(self):
        lines = re.findall(r'^(\./run \w+) +# (.*)$', (harness.ROOT / 'README.md').read_text(), re.M)
        (demo, promise), (test, _) = lines
        self.assertIn(f'  {test} ', (harness.ROOT / '.ci/run').read_text())
        done = subprocess.run(
            [*demo.split(), '--seconds', '8'], cwd=self.folder, capture_output=True, text=True, timeout=SECONDS, check=False
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        last_line = promise.partition('ends with: ')[2].replace('N', r'([1-9]\d*)', 1).replace('N', r'\1')
        self.assertRegex(done.stdout.splitlines()[-1], f'^{last_line}$')


class FirstHour(Checkout):
    def test_the_commands_print_what_the_page_says(self):
        if not all(port_is_free(9092 + offset) for offset in range(0, 900, 100)):
            self.skipTest('SKIPPED: the ports of the page are in use')
        text = (harness.ROOT / 'docs/start/start.md').read_text()
        (_, first_terminal), *blocks = BLOCK.findall(text)
        up = self.start('up', 'env', '-C', self.folder, 'bash', '-c', f'exec {first_terminal}')
        wait_until(lambda: '"console": "http://127.0.0.1:9892' in up.log.read_text(), 'the server is up', SECONDS, [up])

        script = ''.join(text for kind, text in blocks if kind == 'sh')
        done = subprocess.run(
            ['bash', '-e', '-o', 'pipefail', '-c', script],
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        printed = iter(done.stdout.splitlines())
        for line in ''.join(text for kind, text in blocks if kind == 'text').splitlines():
            pattern = '.*'.join(re.escape(part.strip()) for part in line.split('...'))
            self.assertTrue(any(re.fullmatch(pattern, each) for each in printed), f'{line} is not in:\n{done.stdout}')
