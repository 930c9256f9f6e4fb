"""The tutorial's folder, unchanged, on three servers that setup has made, with enrolled sites and PostgreSQL. Under traffic
it is edited, applied, interrupted, applied again and rolled back, while one server is down."""

import collections
import json
import re
import shutil
import subprocess
import threading
import time

import pytest
from procs import port_answers, wait_until, write_text

from tests.connect.databases import Postgres
from tests.deploy.everything import OUTSIDE
from tests.deploy.installed_server import InstalledServer, ip, make_network
from tests.docs.apply_page_test import PAGE, write_folder_of_page
from tests.support import harness

pytestmark = pytest.mark.full

FOLDER, WINDOW, SECONDS = '/var/pipeline', 900, 600
APPLY = f'edgelog apply {FOLDER} --trial 5s'
SERVICES = 'streams connect watch console gateway broker enrol mqtt'
ROOMS = {'TQ-1001': 'Kitchen', 'TQ-1002': 'Bathroom', 'TQ-1003': 'Studio'}


class Traffic(threading.Thread):
    """Sends readings to each site, a minute of the devices' time apart, and remembers those that were acknowledged."""

    def __init__(self, ports):
        super().__init__(daemon=True)
        self.ports, self.ended, self.sent = ports, threading.Event(), []

    def run(self):
        start = int(time.time()) - 3 * 86_400
        for number in range(4000):
            if self.ended.wait(0.5):
                return
            for site, port in self.ports.items():
                device, at, tenths = list(ROOMS)[number % 3], start + 60 * number, 180 + number * 7 % 90
                payload = json.dumps({'ts': at, 'data': {'temp': tenths, 'rh': 50}})
                message = '-t', f'thermiq/{device}/up', '-m', payload
                subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(port), '-q', '1', *message], check=True)
                self.sent.append((site, device, at, tenths))

    def expected(self):
        windows = collections.defaultdict(list)
        for site, device, at, tenths in self.sent:
            windows[site, device, at // WINDOW * WINDOW * 1000].append(tenths)
        return {place: (ROOMS[place[1]], len(all_), sum(all_) / len(all_) / 10) for place, all_ in windows.items()}


class Cluster(harness.TestCase):
    def open_database(self):
        ip('link set lo up')
        ip(f'address add {OUTSIDE}/24 dev servers')
        database = Postgres({'listen_addresses': OUTSIDE})
        with (database.data / 'pg_hba.conf').open('a') as rules:
            rules.write('host all all 192.0.2.0/24 scram-sha-256\n')
        self.enterContext(database)
        database.sql("ALTER ROLE edgelog PASSWORD 'of-the-test';" + (harness.ROOT / 'examples/pipeline/building.sql').read_text())
        database.sql("INSERT INTO rooms SELECT 'shop', device, room, tenant FROM rooms")
        return database

    def join(self, member, *servers):
        printed = member.run(f'edgelog setup {member.host} --add {",".join(server.host for server in servers)}')
        for server in servers:
            server.run(re.search(rf'edgelog setup {server.host} --join \S+', printed)[0])

    def enrol(self, server, name):
        """Returns the port for its devices."""
        port, broker = harness.free_port(), harness.free_port()
        self.start(f'{name}-mosquitto', shutil.which('mosquitto', path='/usr/sbin:/usr/bin'), '-p', broker)
        source = (
            f'name = "site"\nkind = "mqtt-proxy"\nmapping = "json"\nlisten = "127.0.0.1:{port}"\nserver = "127.0.0.1:{broker}"\n'
        )
        settings = f'data = "{self.folder / name}"\nadmin = "127.0.0.1:{harness.free_port()}"\n[[input]]\n{source}'
        config = write_text(self.folder / f'{name}.toml', settings)
        code = server.run(f'edgelog agent invite {name} --code-only 2>/dev/null').strip()
        enrolled = self.call('edgelog-agent', 'enrol', code, '--config', config, '--managed', '--no-start')
        self.assertEqual(enrolled.returncode, 0, enrolled.stderr)
        agent = self.start(name, self.bin / 'edgelog-agent', '--config', config)
        wait_until(lambda: port_answers(port), f'{name} listens', SECONDS, [agent])
        harness.until(lambda: re.search(rf'{name}\tOnline', server.attempt('edgelog agent list')[0]), agent.tail, SECONDS, 2)
        return port

    def start_service(self, server):
        server.run('edgelog user password comfort --password-file /var/comfort.password')
        login = [shutil.copy(server.path(name), self.folder) for name in ('/etc/edgelog/kafka-ca.pem', '/var/comfort.password')]
        brokers = ','.join(f'{each.host}:9093' for each in self.servers)
        self.service = self.start('service', harness.ROOT / 'examples/pipeline/service.py', brokers, *login)

    def check_out(self, server, edits=()):
        shutil.copytree(harness.ROOT / 'examples/pipeline', server.path(FOLDER), dirs_exist_ok=True)
        server.path(f'{FOLDER}/queries/warm.toml').unlink(missing_ok=True)
        for name, text in edits:
            server.path(f'{FOLDER}/{name}').write_text(text)
        server.path('/var/sites.csv').write_text('agent,bundle,zone\nhome,homes,Europe/Amsterdam\nshop,homes,Europe/Berlin\n')

    def versions(self, server):
        return [json.loads(server.run(f'curl -sS 127.0.0.1:{port}/status'))['pipeline']['digest'] for port in (8083, 9500)]

    def differences(self, traffic):
        if not self.service.running():  # As systemd would, after the broker of its transaction has gone.
            self.service.start()
        if 'comfort' not in self.database.tables():
            return ['no table']
        rows = self.database.sql('SELECT site, device, window_start_ms, room, readings, temperature_c FROM comfort')
        found = {
            (site, device, int(float(at))): (room, float(count), float(mean)) for site, device, at, room, count, mean in rows
        }
        expected = traffic.expected()
        wrong = [
            (place, found.get(place), row)
            for place, row in expected.items()
            if place not in found or found[place][:2] != row[:2] or abs(found[place][2] - row[2]) > 0.0051
        ]
        return wrong if len(rows) == len(expected) else [f'{len(rows)} rows instead of {len(expected)}', *wrong]

    def test_the_tutorials_folder_is_applied_edited_and_rolled_back_under_traffic(self):
        make_network(self)
        self.database = self.open_database()
        first, second, third = self.servers = [InstalledServer(self) for _ in range(3)]
        first.run(f'edgelog setup {first.host}')
        first.run(
            "cd /etc/edgelog/connections; umask 027; echo of-the-test >building.password; printf '%s\\n' "
            f'\'database = "postgresql://edgelog@{OUTSIDE}/postgres"\' \'password_file = "building.password"\' >building.toml'
        )
        self.join(first, second, third)
        traffic = Traffic({name: self.enrol(first, name) for name in ('home', 'shop')})
        apply = f'{APPLY} --sites /var/sites.csv'
        self.check_out(second)
        second.run(f'edgelog test {FOLDER}')
        printed = second.run(f'{apply} --allow-idle')
        self.assertIn('runs at 6 workers', printed)
        original = self.versions(first)
        self.start_service(first)
        traffic.start()
        self.addCleanup(traffic.ended.set)
        second.run(f'edgelog plan {FOLDER} --sites /var/sites.csv')

        third.run(f'for name in {SERVICES}; do systemctl stop edgelog-$name; done')
        query = (harness.ROOT / 'examples/pipeline/queries/room-climate.toml').read_text()
        mapping = (harness.ROOT / 'examples/pipeline/fleet/homes/thermiq.toml').read_text()
        edits = [
            (
                'queries/room-climate.toml',
                query.replace('count(*) AS readings', 'count(*) AS readings, max(temperature_c) AS top_c'),
            ),
            ('queries/warm.toml', 'sql = "SELECT key FROM climate"\nfrom.climate = {}\nto = "warm"\n'),
            ('fleet/homes/thermiq.toml', mapping + 'value.tenths = { field = "data.temp", kind = "number" }\n'),
        ]
        self.check_out(first, edits)
        with first.begin(f'echo $$ >/var/apply.pid; exec {apply}') as interrupted:
            harness.until(lambda: self.versions(second) != original, 'a worker has the edit', SECONDS)
            first.run('kill -9 $(cat /var/apply.pid)')
            self.assertNotEqual(interrupted.wait(), 0)
        self.assertIn(f'Absent: connect/server{third.host.rpartition(".")[2]}', first.run(apply))
        first.run(f'edgelog plan {FOLDER} --sites /var/sites.csv')
        edited = self.versions(first)
        harness.until(lambda: self.differences(traffic) is not None and self.has_column('top_c'), 'the edit has rows', SECONDS, 1)

        self.assertIn('- query warm', second.run(apply, code=2))
        self.assertEqual(self.versions(second), edited)
        second.run(f'{apply} --yes --allow-loss')
        third.run(f'for name in $(echo {SERVICES} | tr " " "\\n" | tac); do systemctl start edgelog-$name; done')
        for server in self.servers:
            harness.until(lambda server=server: self.versions(server) == original, 'the rollback is everywhere', SECONDS, 1)

        self.assertTrue(traffic.is_alive())
        traffic.ended.set()
        traffic.join()
        harness.until(lambda: not self.differences(traffic), lambda: self.differences(traffic)[:5], SECONDS, 2)
        print(f'{len(traffic.sent)} readings, {len(traffic.expected())} rows')

    def test_the_commands_of_the_manual_take_its_folder_to_a_new_server(self):
        make_network(self)
        database = self.open_database()
        database.sql('CREATE TABLE freezers (site text, device text, aisle text, PRIMARY KEY (site, device))')
        database.sql("INSERT INTO freezers VALUES ('shop-1', 'F7', 'Pizza')")
        server = InstalledServer(self)
        server.run(f'edgelog setup {server.host}')
        publish = 'mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.enrol(server, 'shop-1')), '-q', '1'
        subprocess.run([*publish, '-t', 'events/doors/front', '-m', '{"open":true}'], check=True)
        write_folder_of_page(server.path('/var/freezers'))
        commands = re.search(r'```\n(edgelog test .*?)```', PAGE.read_text(), re.S)[1].replace('sudo ', '')
        test, apply, password = commands.replace('db.example.org/shops', f'{OUTSIDE}/postgres').splitlines()
        server.run(f'cd /var; {test}')
        apply = f'cd /var; echo of-the-test | {apply} --trial 5s --allow-idle'
        self.assertIn('--allow-loss', server.run(apply, code=1))
        self.assertIn('runs at 2 workers', server.run(f'{apply} --allow-loss'))
        self.assertIn('shown only now', server.run(password))
        subprocess.run([*publish, '-t', 'frost/F7/up', '-m', '{"door":"SHUT","data":{"temp":-185}}'], check=True)
        harness.until(lambda: 'hourly' in database.tables() and database.sql('SELECT 1 FROM hourly'), 'a row', SECONDS, 1)
        self.assertEqual(database.sql('SELECT device, aisle, warmest_c FROM hourly'), [['F7', 'Pizza', '-18.5']])
        server.run('edgelog plan /var/freezers; edgelog flow')

    def test_all_servers_follow_the_pipeline_after_the_ca_was_replaced(self):
        make_network(self)
        first, *others = servers = [InstalledServer(self) for _ in range(3)]
        first.run(f'edgelog setup {first.host} --no-lake')
        self.join(first, *others)
        query = write_text(
            first.path(f'{FOLDER}/queries/keys.toml'), 'sql = "SELECT key FROM doors"\nfrom.doors = {}\nto = "keys"\n'
        )
        self.assertIn('Waiting for a first event: query keys', first.run(APPLY))
        before = first.path('/etc/edgelog/sites-ca.pem').read_text()
        printed = first.run('edgelog agent replace-ca --yes', code=3)
        for server in others:
            server.run(re.search(rf'{server.host}:\d+: sudo (edgelog-enrol follow-ca \S+)', printed)[1])
        (after,) = {server.path('/etc/edgelog/sites-ca.pem').read_text() for server in servers}
        self.assertNotEqual(after, before)
        first.run(f'edgelog plan {FOLDER}')
        query.write_text(query.read_text().replace('SELECT key', 'SELECT key, 1 AS one'))
        self.assertIn('runs at 6 workers', first.run(APPLY))

    def has_column(self, name):
        return self.database.sql(f"SELECT 1 FROM information_schema.columns WHERE column_name = '{name}'")
