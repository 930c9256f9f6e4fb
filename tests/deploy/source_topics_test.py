"""A source's login changes no topic, so setup gives existing topics their compaction lag."""

import pytest

from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness

pytestmark = pytest.mark.full
SOURCE = '[source.{0}]\ndatabase = "sqlite:///var/lib/edgelog-connect/rooms.db"\ntable = "rooms"\n'
LAG = 'max.compaction.lag.ms'


class SourceTopics(harness.TestCase):
    def test_the_status_names_the_command_until_setup_has_set_the_lag(self):
        make_network(self)
        server = InstalledServer(self)
        setup = f'edgelog setup {server.host}'
        server.run(f'{setup}; edgelog topic create earlier --compact; edgelog topic create chosen --compact {LAG}=1000')
        self.assertNotIn('AlterConfigs', server.run('edgelog user describe connect-1'))
        server.run(
            'cd /var/lib/edgelog-connect; python3 -c "import sqlite3; '
            "sqlite3.connect('rooms.db').execute('CREATE TABLE rooms (id INTEGER PRIMARY KEY)')\"; chown edgelog-connect rooms.db"
        )
        with server.path('/etc/edgelog/connect.toml').open('a') as settings:
            settings.write(''.join(SOURCE.format(name) for name in ('earlier', 'chosen', 'new')))
        server.run('systemctl restart edgelog-connect')

        def status():
            return server.attempt('curl -s 127.0.0.1:8083/status')[0]

        harness.until(lambda: f'edgelog topic set earlier {LAG}=259200000' in status(), status)
        self.assertEqual(status().count('edgelog topic set'), 1)
        server.run(setup)
        for topic, lag in ('earlier', 259_200_000), ('new', 259_200_000), ('chosen', 1000):
            self.assertRegex(server.run(f'edgelog topic describe {topic}'), rf'{LAG}\s+{lag}\s')
        harness.until(lambda: 'edgelog topic set' not in status(), status)
