"""Restores on installed servers: on a spare machine beside production, and on the server itself."""

import pytest
from procs import write_text

from tests.deploy.installed_server import InstalledServer, make_network
from tests.support import harness


class Folder(harness.TestCase):
    def test_a_paused_server_writes_to_no_lake_in_a_bucket(self):
        keys = write_text(self.folder / 'keys', '[default]\naws_access_key_id = a\naws_secret_access_key = b\n')
        bucket = f'url = "s3://acme/lake"\nendpoint = "http://127.0.0.1:{harness.free_port()}"\ncredentials_file = "{keys}"\n'
        settings = write_text(self.folder / 'connect.toml', f'[lake.main]\ntopics = ["doors"]\n{bucket}')
        (self.folder / 'paused').touch()
        for words in ('repair', 'doors', '--yes'), ('copy', self.folder / 'copy'):
            done = self.call('edgelog', 'lake', *words, '--worker-config', settings)
            self.assertRegex(f'{done.returncode} {done.stderr}', '^1 .*s3://acme/lake may belong to the original.*--take-over')


@pytest.mark.full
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

    def test_a_rehearsal_reads_neither_the_originals_lake_nor_its_log(self):
        self.server.run(f"""echo '{{"n":1}}' | edgelog produce doors --key ams/gate; {self.setup} --union-read --lake doors""")
        self.server.run(
            """sed -i '/^union_read/i commit_every = "1s"' /etc/edgelog/connect.toml; systemctl restart edgelog-connect"""
        )
        stored = 'find /var/lib/edgelog-connect/lake/topics/doors -name "*.parquet"'
        harness.until(lambda: '.parquet' in self.server.attempt(stored)[0], 'the lake has the event')
        self.server.run('edgelog topic set doors --retention 1s --yes')
        harness.until(lambda: 'ams/gate' not in self.server.run('edgelog consume doors'), 'only the lake has it', pause=1)
        count = "edgelog query 'SELECT count(*) FROM doors' --from 2020-01-01"
        self.assertRegex(self.server.run(count), r'\n1\n')
        query = 'sql = "SELECT n FROM doors"\nfrom.doors = { n = "number" }\nto = "copy"\n'
        self.server.path('/etc/edgelog/queries/copy.toml').write_text(query)
        self.server.run('edgelog backup /var/one')
        spare = InstalledServer(self)
        spare.path('/var/one').write_bytes(self.server.path('/var/one').read_bytes())
        spare.run(f'edgelog restore /var/one --yes; {self.setup}')
        self.assertIn('--take-over', spare.run(count, 1))
        for program, code in ('connect', 1), ('streams', 0):
            self.assertIn(
                '--take-over', spare.run(f'edgelog-{program} --config /etc/edgelog/{program}.toml --check-config', code)
            )
        self.assertNotIn(self.server.host, spare.run('ss -Htna'))
        self.assertNotIn(spare.host, self.server.run('ss -Htna'))

    def test_services_and_commands_log_in_with_secrets_that_were_renewed_after_the_backup(self):
        secrets = 'cd /etc/edgelog; cat */*.password */*.token [kc]*-ca.pem console/console.pem /var/lib/edgelog-enrol/passwd'
        before = self.server.run(secrets)
        self.server.run(f'{self.setup} --renew-secrets --yes')
        renewed = self.server.run(secrets)
        self.assertNotEqual(renewed, before)
        self.server.run('edgelog restore /var/one --take-over --yes')
        self.server.run(self.setup)  # It waits until each service is ready.
        self.assertEqual(self.server.run(secrets), renewed)
        self.assertIn('doors', self.server.run('edgelog topic list --names'))
        self.server.run('rm /etc/edgelog/*/console.pem; edgelog setup --renew-console-certificate')
        self.server.run(
            f'cd /etc/edgelog; openssl verify -CAfile console-ca.pem -verify_ip {self.server.host} console/console.pem'
        )
