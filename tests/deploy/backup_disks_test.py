"""Backups of an installed server, with its users and real mounts."""
import pytest
from procs import wait_until

from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness

pytestmark = pytest.mark.full
LAKE = '/var/lib/edgelog-connect/lake'


class Disks(harness.TestCase):
    def setUp(self):
        super().setUp()
        make_network(self)
        self.server = InstalledServer(self)

    def status(self):
        return self.server.attempt('edgelog status')[0]

    def test_another_disk_gets_the_lake_and_must_be_mounted(self):
        run, setup = self.server.run, f'edgelog setup {self.server.host}'
        run(f'{setup}; edgelog topic create doors; {setup} --lake doors')
        self.assertIn('has no copy', self.status())
        run(f'mkdir /var/disk; mount -t tmpfs disk /var/disk; {setup} --backup /var/disk')
        self.assertNotIn('has no copy', self.status())
        run(f'systemctl stop edgelog-connect; rm -r {LAKE}')
        self.assertIn('doors from its copy', run('edgelog restore /var/disk/*.backup --take-over --yes'))
        self.assertEqual(run(f'find {LAKE} ! -user edgelog-connect'), '')
        run(f'{setup} --lake doors; edgelog backup; umount /var/disk')
        self.assertIn('not mounted', run('edgelog backup', code=1))

    def test_the_alert_of_a_full_disk_names_the_last_backup(self):
        self.server.run('mkdir /var/disk; mount -t tmpfs -o size=900m disk /var/disk; cd /var/disk; mkdir nightly; '
                        'install -d -o edgelog-broker log; mount --bind log /var/lib/edgelog/broker; '
                        f'edgelog setup {self.server.host} --backup /var/disk/nightly; edgelog backup')
        last, = self.server.run('ls /var/disk/nightly').split()
        wait_until(lambda: f'move the backup /var/disk/nightly/{last}' in self.status(), 'the alert', 60)
