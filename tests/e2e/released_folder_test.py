"""A folder that release 0.10 has applied shows no difference.

In the sample, `cloud` is the data of `./run up --secure --pipeline folder`."""

import subprocess

from local_lake import LocalLake
from local_pipeline import Pipeline
from procs import Stack

from tests.e2e.released_history_test import ReleasedLogins
from tests.support import harness
from tests.support.installation import free_base_port


class Folder(harness.TestCase):
    def test_its_plan_is_empty(self):
        archive = harness.SHARED_DATA / 'released/4e4a4553.tar.zst'
        if not archive.exists():
            harness.skip(f'there is no {archive}')
        subprocess.run(['tar', '--zstd', '--no-same-owner', '-xf', archive, '-C', self.folder], check=True)
        cloud, base = self.folder / 'cloud', free_base_port()
        logins = ReleasedLogins(self.bin, cloud / 'security')
        stack = self.enterContext(Stack(self.bin, cloud, base, ['a1'], ['*'], security=logins))
        stack.start(120)
        lake = LocalLake(self.bin, cloud, base, ['energy'], logins)
        workers = Pipeline(self.bin, self.folder / 'folder', cloud, base, stack.brokers, security=logins, lake=lake)
        workers.apply = lambda _: None
        self.addCleanup(workers.stop)
        workers.start(120)
        _, _, *arguments = workers.apply_command()
        done = self.call('edgelog', 'plan', *arguments, '--timeout', '60s')
        self.assertEqual((done.returncode, done.stdout), (0, 'The installation equals the folder.\n'), done.stderr)
