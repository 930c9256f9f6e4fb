"""Restores on installed servers: on a spare machine beside production, and on the server itself."""

import pytest

from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness

pytestmark = pytest.mark.full


class Installed(harness.TestCase):
    def setUp(self):
        super().setUp()
        make_network(self)
        self.server = InstalledServer(self)
        self.setup = f'edgelog setup {self.server.host}'
        self.server.run(f'{self.setup} --no-lake; edgelog topic create doors --retention 30d; edgelog backup /var/one')

    def test_a_rehearsal_of_a_server_with_only_an_address_changes_only_itself(self):
        spare = InstalledServer(self)
        spare.path('/var/one').write_bytes(self.server.path('/var/one').read_bytes())
        spare.run('edgelog restore /var/one --yes')
        self.assertIn('PAUSED', spare.run(self.setup))
        spare.run('edgelog topic set doors --retention 6d --yes')
        self.assertIn(f'"retention_ms":{6 * 86_400_000}', spare.run('edgelog topic describe doors --json'))
        self.assertIn(f'"retention_ms":{30 * 86_400_000}', self.server.run('edgelog topic describe doors --json'))
        self.assertNotIn(spare.host, self.server.run('ss -Htna'))

    def test_services_and_commands_log_in_with_secrets_that_were_renewed_after_the_backup(self):
        secrets = 'cd /etc/edgelog; cat */*.password */*.token kafka-ca.pem console/console.pem /var/lib/edgelog-enrol/passwd'
        before = self.server.run(secrets)
        self.server.run(f'{self.setup} --renew-secrets all')
        renewed = self.server.run(secrets)
        self.assertNotEqual(renewed, before)
        self.server.run('edgelog restore /var/one --take-over --yes')
        self.server.run(self.setup)  # It waits until each service is ready.
        self.assertEqual(self.server.run(secrets), renewed)
        self.assertIn('doors', self.server.run('edgelog topic list --names'))
        self.server.run('rm /etc/edgelog/*/console.pem; edgelog setup --renew-console-certificate')
        self.server.run(f'cd /etc/edgelog; openssl verify -CAfile kafka-ca.pem -verify_ip {self.server.host} console/console.pem')
