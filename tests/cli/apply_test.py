"""`edgelog plan`, `apply` and `pull` with one secured broker and both workers. tests/deploy/apply_cluster_test.py has three
installed servers."""

import re
import subprocess

import pytest
from procs import write_text

from tests.cli.pipeline_server import PipelineServer
from tests.connect.databases import Postgres
from tests.docs.apply_page_test import write_folder_of_page
from tests.support import harness

KEYS = 'sql = "SELECT key, temperature_c FROM climate"\nfrom.climate = { temperature_c = "number" }\nto = "keys"\n'


class OneServer(PipelineServer):
    def plan_in_ci(self):
        """Runs the example's job, and returns what it prints."""
        login = self.security.config('admin').read_text().replace('"admin"', '"ci"').replace('admin.password', 'ci.password')
        write_text(self.security.config('ci'), f'brokers = ["{self.brokers}"]\n{login}')
        self.edgelog('user', 'password', 'ci', '--password-file', self.security.password('ci'))
        write_text(self.pipeline / 'tests/bathroom/test.toml', f'mapping = "{self.pipeline}/fleet/homes/thermiq.toml"\n')
        commands = re.findall(r'- run: (.*)', (self.pipeline / '.github/workflows/pipeline.yml').read_text())
        environment = {'PATH': f'{self.bin}:/usr/bin:/bin', 'EDGELOG_KAFKA_CONFIG': self.security.config('ci')}
        done = subprocess.run(
            ['sh', '-ec', '\n'.join(commands)], cwd=self.pipeline, env=environment, capture_output=True, text=True, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_apply_makes_it_so_and_ci_sees_each_difference(self):
        self.workers.start()
        self.assertRegex(
            self.on_server('plan', code=3), r'(?s)\+ topic climate.*\+ login comfort.*\+ rule.*\+ query room-climate'
        )
        self.assertIn('runs at 2 workers', self.on_server('apply'))
        self.assertEqual(self.running(), ['comfort', 'room-climate', 'rooms'])
        self.assertIn('Fault: service comfort: no consumer', self.edgelog('flow', code=1))
        self.edit('queries/room-climate.toml', 'strict = true', 'strict=true  # Only the layout differs.')
        self.assertIn('equals the folder', self.plan_in_ci())
        self.edgelog('topic', 'set', 'climate', '--retention', '99d')
        self.edit('rules.toml', 'above = 30', 'above = 32')
        self.edit('fleet/sites.csv', 'Europe/Amsterdam', '')
        self.assertRegex(self.plan_in_ci(), r'(?s)30d instead of 99d\. This deletes.*This removes labels.*~ rule .* above 32')
        self.assertIn('lacks the right', self.edgelog('topic', 'set', 'climate', '--retention', '100d', user='ci', code=1))
        self.assertIn('--yes', self.on_server('apply', code=2))
        self.assertIn('instead of 99d', self.on_server('plan', code=3))
        self.edgelog('user', 'add', 'ci', '--role', 'reader', '--topics', 'climate', '--replace')
        self.assertIn('needs the role planner', self.edgelog('plan', self.pipeline, user='ci', code=1))

    @pytest.mark.full
    def test_it_removes_only_what_it_has_made_and_refuses_what_would_not_run(self):
        self.workers.start()
        write_text(self.pipeline / 'queries/keys.toml', KEYS)
        write_text(self.pipeline / 'devices.csv', 'site,device,given_name,given_room\nhome,unseen,Freezer,\n')
        with (self.pipeline / 'topics.toml').open('a') as topics:
            topics.write('[keys]\nretention = "3d"\n')
        with (self.pipeline / 'rules.toml').open('a') as rules:
            rules.write('[[rule]]\ndevices = "*/TQ-1004"\nfield = "temperature_c"\nabove = 40\n')
            rules.write('[[rule]]\ndevices = "home/"\nentry_between = "22:00-06:00"\n')
        self.on_server('apply')
        self.edgelog('user', 'add', 'analyst', '--role', 'reader', '--topics', 'keys')
        self.assertIn('equals the folder', self.on_server('apply'))
        self.on_server('pull', '--with-names', folder=self.folder / 'pulled')
        self.assertIn('equals the folder', self.on_server('plan', folder=self.folder / 'pulled'))

        for name, old, new, words in (
            ('queries/room-climate.toml', '"15m"', '"30m"', 'count records twice'),
            ('connect.toml', '"building"', '"billing"', 'has the connection billing'),
            ('fleet/sites.csv', 'Europe/Amsterdam', '', 'needs a time zone at home'),
        ):
            good = (self.pipeline / name).read_text()
            self.edit(name, old, new)
            self.assertIn(words, self.on_server('apply', '--yes', '--timeout', '2s', code=2))
            (self.pipeline / name).write_text(good)

        self.edit('connect.toml', 'table = "rooms"', 'table = "absent"')
        self.assertIn('deletes the keys of the topic rooms', self.on_server('apply', code=2))
        self.assertRegex(self.on_server('apply', '--yes', code=1), 'source rooms at connect/pipeline: .*absent')
        self.edit('connect.toml', 'table = "absent"', 'table = "rooms"')
        for name in ('queries/keys.toml', 'rules.toml', 'logins.toml'):
            (self.pipeline / name).unlink()
        self.assertRegex(self.on_server('apply', '--yes'), r'(?s)- login comfort.*- rule.*- query keys')
        self.assertEqual(self.running(), ['comfort', 'room-climate', 'rooms'])
        self.assertEqual(self.edgelog('user', 'list', '--names').split(), ['analyst', 'connect', 'streams'])
        self.assertIn('keys', self.edgelog('topic', 'list', '--names').split())

    def test_a_topic_that_has_left_the_folder_is_named_and_is_no_drift(self):
        folder = write_text(self.folder / 'small/topics.toml', '[doors]\n[lifts]\n').parent
        self.workers.start()
        self.on_server('apply', folder=folder)
        write_text(folder / 'topics.toml', '[doors]\n')
        for command in ('plan', 'apply', 'plan'):
            self.assertRegex(self.on_server(command, folder=folder), 'left the folder.*: lifts.\nThe installation equals')
        self.edgelog('topic', 'delete', 'lifts', '--yes')
        self.assertNotIn('lifts', self.on_server('plan', folder=folder))

    @pytest.mark.full
    def test_a_mute_ends_with_the_last_limit_that_it_covers(self):
        limit = '[[rule]]\ndevices = "home/vat"\nfield = "c"\nabove = {}\n'
        folder = write_text(self.folder / 'small/rules.toml', limit.format(8)).parent
        write_text(folder / 'topics.toml', '[climate]\n')
        self.workers.start()
        self.on_server('apply', folder=folder)
        self.start(
            'watch',
            self.bin / 'edgelog',
            'watch',
            '--brokers',
            self.brokers,
            *self.security.client_flags('admin'),
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
        )
        as_of_an_agent = '--header', 'edgelog.origin=' + 'a' * 16

        def is_listed():
            self.edgelog('produce', 'climate', '--key', 'home/vat', *as_of_an_agent, stdin='{"c":5}\n')
            listing = 'device', 'list', '--show', 'detectors', '--brokers', self.brokers, *self.security.client_flags('admin')
            return 'home/vat\t' in self.call('edgelog', *listing).stdout

        harness.until(is_listed, 'the limit is listed', pause=2)
        mute = 'home/vat', '--alarm', 'c'
        self.edgelog('alert', 'mute', *mute, '--for', '1h', '--why', 'cleaning')
        write_text(folder / 'rules.toml', limit.format(9))
        self.assertNotIn('mute', self.on_server('apply', folder=folder))
        (folder / 'rules.toml').unlink()
        self.assertIn('- 1 mute', self.on_server('apply', '--yes', folder=folder))
        self.assertIn('is not muted', self.edgelog('alert', 'unmute', *mute, code=1))

    @pytest.mark.full
    def test_the_folder_of_the_manual_runs_once_its_password_is_right(self):
        database = Postgres()
        rules = database.data / 'pg_hba.conf'
        rules.write_text('local all shops scram-sha-256\n' + rules.read_text())
        self.enterContext(database)
        database.sql("CREATE ROLE shops LOGIN SUPERUSER PASSWORD 'right one'")
        database.sql('CREATE TABLE freezers (site text, device text, aisle text, PRIMARY KEY (site, device))')
        folder = write_folder_of_page(self.folder / 'freezers')
        write_text(folder / 'fleet/sites.csv', 'agent,bundle\nshop-1,\n')
        self.workers.start()
        url = database.url.replace('user=edgelog', 'user=shops')
        for wrong, words in ((f'shop={url}', 'has no connection'), ('shops=postgresql://a:s3cret@b/c', 'none in the URL')):
            printed = self.on_server('apply', '--connection', wrong, folder=folder, code=2)
            self.assertIn(words, printed)
            self.assertNotIn('s3cret', printed)
        self.assertEqual([path.name for path in self.workers.connections.iterdir()], ['building.toml'])

        apply = 'apply', '--connection', f'shops={url}'
        printed = self.on_server(*apply, folder=folder, stdin='right one\n')
        self.assertIn('Version', printed)
        self.assertNotIn('right one', printed)
        self.assertEqual(self.running(), ['freezers', 'hourly', 'hourly'])
        self.on_server(*apply, folder=folder)  # keeps the password
        printed = self.on_server(*apply, folder=folder, stdin='wrong\n', code=1)
        self.assertRegex(printed, r'(?s)! sink hourly .*password authentication failed.*! source freezers ')
        self.on_server(*apply, folder=folder, stdin='right one\n')

    @pytest.mark.full
    def test_a_sink_whose_topic_does_not_exist_must_reach_its_target(self):
        self.workers.start()
        closed = f'127.0.0.1:{harness.free_port()}'
        connections = {
            'table': f'database = "postgresql://edgelog@{closed}/away"',
            'hook': f'url = "http://{closed}/"',
            'chart': f'url = "http://{closed}/write?db=a"\nformat = "influxdb"',
        }
        for name, settings in connections.items():
            write_text(self.workers.connections / f'{name}.toml', settings + '\n')
        sinks = ''.join(f'[sink.{name}]\nconnection = "{name}"\ntopics = ["later"]\n' for name in connections)
        folder = write_text(self.folder / 'small/connect.toml', sinks).parent
        printed = self.on_server('apply', folder=folder, code=1)
        self.assertEqual(re.findall(r'(?m)^! sink (\w+) .*connect', printed), sorted(connections))
        for name in connections:
            write_text(self.workers.connections / f'{name}.toml', f'database = "sqlite:{name}.db"\n')
        self.assertIn('Waiting for a first event: sink chart, sink hook, sink table', self.on_server('apply', folder=folder))

    @pytest.mark.full
    def test_a_new_sink_behind_a_new_query_must_reach_its_database(self):
        self.workers.start()
        write_text(self.root / 'etc/edgelog/connections/away.toml', 'database = "postgresql://edgelog@127.0.0.1:1/away"\n')
        write_text(self.pipeline / 'queries/keys.toml', KEYS)
        write_text(self.pipeline / 'connect.toml', '[sink.away]\nconnection = "away"\ntopics = ["keys"]\n')
        (self.pipeline / 'queries/room-climate.toml').unlink()
        printed = self.on_server('apply', code=1)
        self.assertRegex(printed, r'(?m)^! sink away at connect/pipeline: database: .*refused')
        self.assertNotIn('\\n', printed)

    @pytest.mark.full
    def test_the_existing_topic_of_a_source_forgets_deleted_rows(self):
        self.workers.start()
        self.edgelog('topic', 'create', 'rooms', '--compact')
        self.on_server('apply')
        self.assertRegex(self.edgelog('topic', 'describe', 'rooms'), r'max\.compaction\.lag\.ms\s+259200000')

    @pytest.mark.full
    def test_a_missing_damaged_or_forged_definition_stops_no_job_and_starts_none(self):
        self.workers.start()
        write_text(self.pipeline / 'queries/keys.toml', KEYS)
        self.on_server('apply')
        stored = self.root / 'var/lib/edgelog-connect/pipeline/record'
        older = stored.read_text()
        (self.pipeline / 'queries/keys.toml').unlink()
        self.on_server('apply', '--yes')
        jobs, signature = self.running(), stored.read_text().partition('\n')[0]
        forged = signature + '\n' + re.sub(r'"serial":\d+', '"serial":9000000000000', older.partition('\n')[2])

        def put(value):
            command = [
                'kcat',
                '-F',
                self.security.properties,
                '-b',
                self.brokers,
                '-P',
                '-t',
                'edgelog.pipeline',
                '-k',
                'definition',
            ]
            subprocess.run([*command, write_text(self.folder / 'value', value)], check=True, capture_output=True)

        for harm, words in (
            (lambda: put(forged), 'has not signed'),
            (lambda: put(older), 'older'),
            (lambda: put(older[:-40]), 'damaged'),
            (lambda: self.edgelog('topic', 'delete', 'edgelog.pipeline', '--yes'), 'no definition'),
        ):
            harm()
            for worker in self.workers.workers:
                harness.until(lambda worker=worker, words=words: words in self.status_of(worker)['pipeline']['problem'], words)
            self.assertEqual(self.running(), jobs)
        for worker in self.workers.workers:
            worker.process.kill()
            worker.start(60)
        harness.until(lambda: self.running() == jobs, self.running)
        self.assertIn('not following the pipeline', self.edgelog('status', code=1))
        self.assertIn('missing, older, damaged or forged', self.on_server('plan', code=3))
        self.assertNotIn('query keys', self.on_server('apply'))
        self.on_server('plan')

    @pytest.mark.full
    def test_a_servers_own_files_are_pulled_and_work_until_the_first_apply(self):
        self.workers.start()
        self.edgelog('topic', 'create', 'climate')
        self.edgelog('user', 'add', 'billing', '--role', 'reader', '--topics', 'climate')
        own = self.root / 'etc/edgelog'
        write_text(own / 'connect.toml', '[sink.archive]\ntopics = ["climate"]\ndatabase = "sqlite:archive.db"\n')
        write_text(own / 'streams.toml', f'queries = "{self.root}/queries"\n')
        write_text(self.root / 'queries/keys.toml', KEYS)
        self.workers.connect.process.stop()
        self.workers.connect.start(60)
        harness.until(lambda: self.running() == ['archive', 'keys'], self.running)
        harness.until(lambda: re.search('(?s)archive.*keys', self.edgelog('worker', 'list')), 'both are announced')
        self.assertIn('has the query keys, which the folder lacks', self.on_server('apply', code=2))

        pulled = self.folder / 'pulled'
        self.on_server('pull', folder=pulled)
        self.assertNotIn('sqlite', (pulled / 'connect.toml').read_text())
        self.assertIn('role = "reader"', (pulled / 'logins.toml').read_text())
        self.assertIn('equals the folder', self.on_server('plan', folder=pulled))
        self.on_server('apply', folder=pulled)
        write_text(self.root / 'queries/more.toml', KEYS.replace('"keys"', '"more"'))
        harness.until(
            lambda: 'ignores the changed jobs' in self.status_of(self.workers.streams)['pipeline']['problem'], 'a warning'
        )
        self.assertEqual(self.running(), ['archive', 'keys'])

    @pytest.mark.full
    def test_a_removed_source_drops_its_replication_slot(self):
        database = self.enterContext(Postgres())
        database.sql((self.pipeline / 'building.sql').read_text())
        self.workers.given_connections = write_text(self.folder / 'given/building.toml', f'database = "{database.url}"\n').parent
        self.edit('connect.toml', 'every = "1s"', 'mode = "changes"')
        self.workers.start()
        self.on_server('apply')
        self.assertEqual(len(database.sql('SELECT slot_name FROM pg_replication_slots')), 1)
        (self.pipeline / 'connect.toml').unlink()
        self.assertRegex(self.on_server('apply', '--yes'), '- source rooms.*drops its replication slot')
        self.assertEqual(database.sql('SELECT slot_name FROM pg_replication_slots'), [])
