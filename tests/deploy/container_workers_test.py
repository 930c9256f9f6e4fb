"""A server that setup has made runs both workers from its first day, also with query files of its own."""

import pytest

from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness

pytestmark = pytest.mark.full

QUERY = 'sql = "SELECT key FROM doors"\nto = "keys"\nfrom.doors = { count = "integer?" }\n'


class ContainerWorkers(harness.TestCase):
    def test_a_first_query_needs_no_second_setup_and_a_wrong_edit_fails_the_reload(self):
        make_network(self)
        server = InstalledServer(self)
        server.run(f'edgelog setup {server.host}')
        self.assertNotIn('No status', server.attempt('edgelog status')[0])
        self.assertNotIn('Warning', server.attempt('edgelog flow')[0])
        server.run('edgelog topic create doors')
        query = server.path('/etc/edgelog/queries/keys.toml')
        query.write_text(QUERY)
        server.run('chmod 644 /etc/edgelog/queries/keys.toml; systemctl enable --now edgelog-streams')
        harness.until(lambda: 'keys' in server.run('edgelog worker list'), 'the query is announced')
        query.write_text(QUERY.replace('SELECT key', 'SELECT nonsense'))
        self.assertIn('nonsense', server.run('systemctl reload edgelog-streams', code=1))
        query.write_text(QUERY)
        server.run('systemctl reload edgelog-streams; systemctl stop edgelog-streams edgelog-connect')
        self.assertIn('No status from 2 workers', server.attempt('edgelog status')[0])
