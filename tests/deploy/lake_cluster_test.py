"""The default lakes of three servers that setup has made."""

import re

import pytest

from tests.deploy.history import LAKE, History
from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness

pytestmark = pytest.mark.full
WIPE = (
    'for name in connect watch console gateway broker enrol mqtt; do systemctl stop edgelog-$name; done; '
    'find /etc/edgelog /var/lib/edgelog/*/ -mindepth 1 -delete'
)


class Cluster(harness.TestCase):
    def join(self, member, *servers):
        """Returns what the last server has said."""
        printed = member.run(f'edgelog setup {member.host} --add {",".join(server.host for server in servers)}')
        for server in servers:
            told = server.run(re.search(rf'edgelog setup {server.host} --join \S+', printed)[0])
            self.assertIn('for ten years', told)
        return told

    def test_a_replaced_first_server_gets_the_years_back_and_names_those_that_only_it_had(self):
        make_network(self)
        first, second, third = (InstalledServer(self) for _ in range(3))
        first.run(f'edgelog setup {first.host} --lake doors')
        History(first.run).add_viewers()
        for topic in ('energy', 'doors'):
            History(first.run).store(topic)
        self.assertIn('energy: fetched 12 rows', self.join(first, second, third))
        self.assertNotIn('doors', third.run(f'ls {LAKE}/topics'))
        History(second.run).check()

        first.run(WIPE)
        self.assertRegex(self.join(second, first), '(?s)doors without limit.*every night into /var/backups/nightly')
        second.run('systemctl stop edgelog-connect')
        third.run('systemctl stop edgelog-connect')
        History(first.run).check()
        History(first.run).check_sum()
        History(first.run).until('the loss is told', lambda: 'events of doors between' in first.attempt('edgelog status')[0])
        self.assertIn('are missing', first.run('edgelog query "SELECT count(*) FROM doors"', code=1))

        third.run(f'rm -r {LAKE}')
        self.assertIn('energy: fetched 12 rows', third.run(f'edgelog setup {third.host}'))

        def back_up_as(name, target):
            first.attempt(f"unshare --uts sh -c 'hostname {name}; edgelog backup {target}'")
            return 'on the server one' in first.attempt('edgelog status')[0]

        failures = [back_up_as(*attempt) for attempt in (('one', '/var/absent/file'), ('two', ''), ('one', ''))]
        self.assertEqual(failures, [True, True, False])

    def test_a_joining_server_fetches_the_history_that_only_the_pipeline_keeps(self):
        make_network(self)
        first, second, third = (InstalledServer(self) for _ in range(3))
        first.run(f'edgelog setup {first.host}')
        first.run('mkdir /var/pipeline; printf \'[freezers]\\nlake = "730d"\\n\' >/var/pipeline/topics.toml')
        first.run('edgelog apply /var/pipeline')
        History(first.run).store('freezers')
        self.assertIn('freezers: fetched 12 rows', self.join(first, second, third))
        for server in (first, second):
            server.run('systemctl stop edgelog-connect')
        count = 'edgelog query "SELECT count(*) AS n FROM freezers" --json'
        History(third.run).until('the last lake has the year', lambda: '{"n":12}' in third.attempt(count)[0])


class Restore(harness.TestCase):
    def test_a_backup_file_without_its_lake_leaves_a_gap_that_is_named(self):
        make_network(self)
        old = InstalledServer(self)
        old.run(f'edgelog setup {old.host}')
        History(old.run).store()
        old.run('edgelog backup; rm -r /var/backups/nightly/*-lake-*')
        new = old.replacement(self, {'/var/backups/nightly': '/var/copy'})
        new.run(f'edgelog setup {new.host} --from /var/copy --yes')
        self.assertIn('are missing', new.run('edgelog query "SELECT count(*) FROM energy"', code=1))
        History(new.run).until('the loss is told', lambda: 'events of energy between' in new.attempt('edgelog status')[0])
