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
        self.server.run(
            'mkdir /var/disk; mount -t tmpfs -o size=900m disk /var/disk; cd /var/disk; mkdir nightly; '
            'install -d -o edgelog-broker log; mount --bind log /var/lib/edgelog/broker; '
            f'edgelog setup {self.server.host} --backup /var/disk/nightly; edgelog backup'
        )
        (last,) = self.server.run('cd /var/disk/nightly; ls *.backup').split()
        wait_until(lambda: f'move the backup /var/disk/nightly/{last}' in self.status(), 'the alert', 60)

    def test_old_backups_give_way_between_two_nights_and_on_a_disk_without_a_free_byte(self):
        run = self.server.run
        run(
            'mkdir /var/disk; mount -t tmpfs -o size=8g disk /var/disk; cd /var/disk; mkdir nightly; '
            'install -d -o edgelog-broker log; mount --bind log /var/lib/edgelog/broker; '
            f'edgelog setup {self.server.host} --backup /var/disk/nightly; sleep 1; edgelog backup'
        )
        older, last = run('ls /var/disk/nightly/*.backup').split()
        self.assertIn('No backup had to go', run('edgelog backup --make-room'))
        run('touch /etc/edgelog/paused; mount -o remount,size=900m /var/disk')
        run('edgelog backup --make-room', code=1)
        run(f'test -e {older}; rm /etc/edgelog/paused')
        wait_until(lambda: not self.server.path(older).exists(), 'the server has made room by itself', 180)
        run(f'cp {last} {older}; mount -o remount,size=$(($(du -sm /var/disk | cut -f1) + 8))m /var/disk')
        self.assertIn('too full', run('cat /dev/zero >/var/disk/filler || edgelog backup', code=1))
        self.assertEqual(run('ls /var/disk/nightly/*.backup').split(), [last])
