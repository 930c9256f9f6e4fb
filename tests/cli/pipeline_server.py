"""One secured broker and both workers, to which a test applies pipelines' folders."""

import json
import shutil

from local_pipeline import Pipeline
from procs import get, write_text
from security import Security

from tests.support import harness
from tests.support.installation import free_base_port


class PipelineServer(harness.TestCase):
    def setUp(self):
        super().setUp()
        base = free_base_port()
        self.brokers, self.security = f'127.0.0.1:{base}', Security(self.bin, self.folder / 'security')
        flags = '--data', self.folder / 'broker', '--admin', f'127.0.0.1:{base + 200}', *self.security.broker_flags(self.brokers)
        self.start('broker', self.bin / 'edgelog-broker', *flags)
        self.pipeline = shutil.copytree(harness.ROOT / 'examples/pipeline', self.folder / 'my pipeline')
        write_text(self.pipeline / 'fleet/sites.csv', 'agent,bundle,zone\nhome,,Europe/Amsterdam\n')
        self.workers = Pipeline(self.bin, self.pipeline, self.folder, base, self.brokers, security=self.security)
        self.workers.apply = lambda _: None
        self.root = self.workers.directory
        self.addCleanup(self.workers.stop)

    def edgelog(self, *words, code=0, user='admin', stdin=''):
        done = self.call(
            'edgelog', *words, '--brokers', self.brokers, *self.security.client_flags(user), stdin=stdin, seconds=300
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def on_server(self, command, *flags, code=0, folder=None, stdin=''):
        return self.edgelog(command, folder or self.pipeline, '--root', self.root, *flags, code=code, stdin=stdin)

    def edit(self, name, old, new):
        path = self.pipeline / name
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))

    def status_of(self, worker):
        code, text = get(f'http://{worker.address}/status')
        return json.loads(text) if code == 200 else {}

    def running(self):
        return sorted(job['name'] for worker in self.workers.workers for job in worker.jobs() if job['state'] == 'running')
