"""The second tutorial quotes the example's files, its commands print what it says, and the example runs twice in a row."""

import json
import re
import subprocess

import pytest
from procs import port_is_free, wait_until

from tests.docs import manual_test
from tests.support import harness

PAGE = harness.ROOT / 'docs/start/pipeline.md'
EXAMPLE = harness.ROOT / 'examples/pipeline'
SECONDS = manual_test.SECONDS


def blocks():
    return manual_test.BLOCK.findall(PAGE.read_text())


def shows(printed, expected):
    patterns = ('.*'.join(re.escape(part.strip()) for part in line.split('...')) for line in expected.splitlines())
    return all(re.search(f'^{pattern}$', printed, re.M) for pattern in patterns)


class Files(harness.TestCase):
    def test_the_page_quotes_the_mapping_the_connectors_and_the_query_whole(self):
        names = 'fleet/homes/thermiq.toml', 'connect.toml', 'queries/room-climate.toml'
        files = [re.sub(r'(?m)^#.*\n', '', (EXAMPLE / name).read_text()).strip() for name in names]
        self.assertEqual([text.strip() for kind, text in blocks() if kind == 'toml'], files)


class Tutorial(manual_test.Checkout):
    def setUp(self):
        super().setUp()
        if not all(port_is_free(9092 + offset) for offset in range(0, 900, 100)):
            self.skipTest('SKIPPED: the ports of the page are in use')
        (self.folder / 'examples').symlink_to(harness.ROOT / 'examples')

    def up(self, name, commands):
        up = self.start(name, 'env', '-C', self.folder, 'bash', '-e', '-c', commands.replace('./run', 'exec ./run'))
        wait_until(lambda: '"console": ' in up.log.read_text(), 'the pipeline is up', SECONDS, [up])
        return up

    def shell(self, commands):
        return subprocess.run(
            ['bash', '-e', '-o', 'pipefail', '-c', f'PATH={self.bin}:$PATH\n{commands}'],
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=SECONDS,
            check=False,
        )

    def follow(self, name, steps):
        """Returns the service. A command whose output the page shows is repeated until it prints that."""
        service = None
        for (kind, commands), (next_kind, output) in zip(steps, [*steps[1:], ('', '')], strict=True):
            if kind != 'sh':
                continue
            if background := re.search(r'^(.*) &$', commands, re.M):
                service = self.start(name, 'env', '-C', self.folder, *background[1].split())
            script = re.sub(r'(?m)^.* &$', '', commands)
            if next_kind == 'text':
                harness.until(
                    lambda script=script, output=output: shows(self.shell(script).stdout, output.strip()),
                    lambda script=script: self.shell(script),
                    SECONDS,
                    pause=1,
                )
            else:
                done = self.shell(script)
                self.assertEqual(done.returncode, 0, done.stderr)
        return service

    def test_the_commands_print_what_the_page_says(self):
        (_, first_terminal), *steps = [block for block in blocks() if block[0] in ('sh', 'text')]
        self.up('up', first_terminal)
        self.follow('service', steps)

    @pytest.mark.full
    def test_the_example_runs_twice_in_a_row_and_writes_nothing_into_its_folder(self):
        _, send, (_, select), output = [block for block in blocks() if block[0] in ('sh', 'text')][:4]
        (self.folder / 'my-pipeline').symlink_to(EXAMPLE)
        files = sorted(EXAMPLE.rglob('*'))
        for turn in range(2):
            up = self.up(f'up-{turn}', './run up --pipeline examples/pipeline')
            directory = json.loads(re.search(r'^\{.*', up.log.read_text(), re.M)[0])['pipeline']
            self.follow(f'service-{turn}', [send, ('sh', select.replace('playground/pipeline', directory)), output]).kill()
            self.assertEqual(up.stop(60), 0)
        self.assertEqual(sorted(EXAMPLE.rglob('*')), files)
