"""A lake whose login lacks a right says which one."""

import base_port
import logins
from procs import Stack, wait_until, write_text
from security import Security

from tests.support import harness


class Rights(harness.TestCase):
    def test_a_denied_topic_is_told_from_a_log_that_is_down(self):
        port = base_port.choose(None, [0, 100, 200, 300, 810])
        security = Security(self.bin, self.folder / 'security')
        stack = Stack(self.bin, self.folder, port, ['a1'], ['doors:1'], '', security=security)
        self.addCleanup(stack.stop)
        stack.start()
        security.add_user('bi', ('--role', 'reader', '--topics', 'doors', '--groups', '*'), stack.brokers)
        (self.folder / 'lake').mkdir()
        config = write_text(
            self.folder / 'connect.toml',
            f'brokers = ["{stack.brokers}"]\nadmin = "127.0.0.1:{port + 810}"\n'
            f'[lake.all]\ntopics = ["doors"]\nurl = "{self.folder}/lake"\n'
            + logins.kafka_table(security.ca, 'bi', security.password('bi')),
        )
        worker = self.start('connect', self.bin / 'edgelog-connect', '--config', config)
        wait_until(lambda: '`edgelog user add USER --role lake`' in worker.log.read_text(), 'it names the role', 120, [worker])
