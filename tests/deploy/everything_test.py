"""Everything that a server holds survives the manual's recovery, the replacement of each server, and a move to Kafka."""

import re

import certificates
import pytest

from tests.compat.secured import SecuredKafka, password_of
from tests.deploy.everything import NEW_PASSWORD, OUTSIDE, Everything, write
from tests.deploy.history import PASSWORD
from tests.deploy.installed_server import InstalledServer, ip, make_network
from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.needs('apache_kafka')]

# For each internal topic, the question of everything.py that shows it, or the words with which moving-to-kafka.md says
# that it stays behind. A feature that adds a topic fills it in everything.py, and adds it here and to `edgelog migrate`.
ASKED = {
    'edgelog.alerts': 'mutes',
    'edgelog.connect.erasures': 'erasures',
    'edgelog.connect.lakes': 'energy',
    'edgelog.devices': 'names',
    'edgelog.pipeline': 'pipeline',
    'edgelog.sites': 'sites',
    'edgelog.undone': 'water',
    'edgelog.watch': 'imports',
    'edgelog.workers': 'declarations',
}
LEFT_BEHIND = {
    'edgelog.audit': 'the audit trail',
    'edgelog.connect.dead-letters': 'dead letters',
    'edgelog.dead-letters': 'dead letters',
    'edgelog.fleet': 'The lists of agents and devices',
    'edgelog.gaps': 'lost events',
    'edgelog.handovers': 'pending commands',
    'edgelog.outcomes': 'pending commands',
    'edgelog.questions': 'pending commands',
    'edgelog.releases': 'upgrades under way',
}
KAFKA = f'{OUTSIDE}:9110'
PROGRAMS = ('gateway', 'watch', 'console', 'connect', 'streams')
# Debian 12's librdkafka fails SCRAM against Kafka 4, and PLAIN knows only the users with which Kafka was started.
WORKERS = [f'{name}-{node}' for name in ('connect', 'streams') for node in (1, 2, 3)]


def test_each_internal_topic_is_asked_for_or_said_to_stay_behind():
    folders = (folder for folder in harness.ROOT.iterdir() if (folder / 'CMakeLists.txt').exists() and folder.name != 'tests')
    sources = ''.join(file.read_text() for folder in folders for ending in ('h', 'cc') for file in folder.rglob(f'*.{ending}'))
    named = set(re.findall(r'constexpr [\w:* ]+(?:topic|letters) = "(edgelog\.[\w.-]+)"', sources))
    named.discard('edgelog.none')  # A question without a topic names it, and nobody creates it.
    assert named == ASKED.keys() | LEFT_BEHIND.keys()
    top = (harness.ROOT / 'docs/install/moving-to-kafka.md').read_text().partition('## Steps')[0]
    assert [words for words in LEFT_BEHIND.values() if words not in top] == []


class OutsideKafka(SecuredKafka):
    """The servers reach its port for logins over the bridge."""

    def settings(self, index, users):
        settings = super().settings(index, users)
        for name in ('listeners', 'advertised.listeners'):
            settings[name] = re.sub(r'SASL_SSL://[^,]+', f'SASL_SSL://{KAFKA}', settings[name])
        (ca := self.folder / 'outside').mkdir()
        certificates.make_ca(ca)
        certificates.make_server(ca, [OUTSIDE])
        (ca / 'both').write_text((ca / 'server.key').read_text() + (ca / 'server.pem').read_text())
        return settings | {'ssl.keystore.location': ca / 'both', 'ssl.client.auth': 'none'}

    def await_login(self):
        """The test's first command waits."""


def login_table(user, mechanism, password_file):
    rows = {'security.protocol': 'sasl_ssl', 'ssl.ca.location': '/etc/edgelog/both-cas.pem', 'sasl.mechanism': mechanism}
    rows |= {'sasl.username': user, 'sasl.password_file': password_file}
    return '[kafka]\n' + ''.join(f'"{key}" = "{value}"\n' for key, value in rows.items())


class WholeServer(harness.TestCase):
    maxDiff = None

    def check(self, step, server, expected):
        print(f'After {step}', flush=True)
        self.everything.check_flow(server)
        self.everything.await_answers(server, expected)
        self.assertEqual(self.everything.admitted(server), [('visitor', NEW_PASSWORD)])
        topics = server.run('edgelog topic list --show all --names').split()
        self.assertLessEqual({name for name in topics if name.startswith('edgelog.')}, ASKED.keys() | LEFT_BEHIND.keys())

    def restore_in_place(self, server):
        """The backup goes to another disk, and is older than a removal, a new password, two erasures and an undo."""
        self.everything.add_people_and_key(server)
        server.run('mkdir /var/usb; edgelog backup /var/usb')
        self.assertEqual(server.run('head -qc 14 /var/usb/*.backup*'), 'age-encryption')
        self.everything.revoke(server)
        self.everything.take_back(server)
        expected = self.everything.answers(server)
        server.run('edgelog restore /var/usb/*.backup.age --identity /var/keys/backup.key --take-over --yes')
        server.run(f'edgelog setup {server.host}')
        return expected

    def prepare_kafka(self, servers):
        """Step 1. Each user keeps its password, which only a test can know."""
        kafka = self.enterContext(OutsideKafka(self.bin, self.folder / 'kafka', 9100, 1, WORKERS))
        for server in servers:
            both = server.path('/etc/edgelog/kafka-ca.pem').read_text() + (kafka.folder / 'outside/ca.pem').read_text()
            write(server, '/etc/edgelog/both-cas.pem', both)
            write(server, '/etc/edgelog/new.password', password_of('admin'))
            write(server, '/etc/edgelog/new.toml', login_table('admin', 'PLAIN', '/etc/edgelog/new.password'))
            server.run('chmod 644 /etc/edgelog/both-cas.pem')
        first, admin = servers[0], f'--brokers {KAFKA} --kafka-config /etc/edgelog/new.toml'
        first.run(f'edgelog user add nobody --role writer --topics none {admin} --timeout 5m')
        told = first.run(self.migrate)
        self.assertRegex(told, 'do NOT move.*\n  Smoke at north')
        for command, user in re.findall(r'^  (edgelog user add (\S+) .*)', told, re.M):
            password = NEW_PASSWORD if user == 'visitor' else PASSWORD
            write(first, '/var/password', password_of(user) if user[-1].isdigit() else password)
            first.run(f'{command} --password-file /var/password')
        for topic in ('energy', 'water', 'entries'):
            first.run(f'edgelog topic create {topic} {admin}')

    def point_at_kafka(self, server, node, program):
        config, user, folder = server.path(f'/etc/edgelog/{program}.toml'), f'{program}-{node}', f'/etc/edgelog/{program}'
        login = login_table(user, 'PLAIN' if user in WORKERS else 'SCRAM-SHA-512', f'{folder}/new.password')
        write(server, f'{folder}/new.password', password_of(user))
        write(server, f'{folder}/new.toml', login)
        text = config.read_text()
        brokers = re.search(r'^brokers = .*', text, re.M)[0]
        former = f'\nlog_generation = 1\nformer_{brokers}\nformer_kafka_config = "{folder}/kafka.toml"'
        text = text.replace(f'{folder}/kafka.toml', f'{folder}/new.toml')
        text = text.replace(brokers, f'brokers = ["{KAFKA}"]' + (former if program == 'gateway' else ''))
        text = re.sub(r'^\[kafka\]\n(".*\n)+', login, text, flags=re.M)
        config.write_text(text.replace(f'https://{server.host}:8181', 'https://127.0.0.1:8181'))
        server.run(f'chmod 644 {folder}/new.*; systemctl restart edgelog-{program}')

    def move_to_kafka(self, servers):
        self.migrate = f'edgelog migrate {KAFKA} --new-kafka-config /etc/edgelog/new.toml'
        self.prepare_kafka(servers)
        first = servers[0]
        for server in servers:
            server.run('systemctl stop edgelog-gateway')
        harness.until(
            lambda: not first.run('edgelog group list --show all --json | grep \'"lag":[1-9]\' || true'), 'no lag', 300, 3
        )
        first.run(self.migrate)
        for server in servers:
            server.run('systemctl stop edgelog-watch edgelog-connect edgelog-streams; rm -rf /var/lib/edgelog-streams/*')
        for program in ('watch', 'console', 'connect', 'streams', 'gateway'):
            for node, server in enumerate(servers, 1):
                self.point_at_kafka(server, node, program)
        write(first, '/etc/edgelog/client.toml', f'brokers = ["{KAFKA}"]\n' + first.path('/etc/edgelog/new.toml').read_text())

    def test_the_same_questions_get_the_same_answers_after_each_procedure(self):
        make_network(self)
        ip(f'address add {OUTSIDE}/24 dev servers')
        first = InstalledServer(self)
        self.everything = Everything(self, first)
        self.everything.check_flow(first)
        expected = self.restore_in_place(first)
        self.assertEqual((expected['energy'], expected['water']), ([{'n': 12, 'total': 78}], [{'device': 'kept'}]))
        self.assertEqual(expected['entries'], ['kept', 'replayed'])
        self.assertEqual([name for name in (*ASKED.values(), *expected) if not expected[name]], [])
        self.check('a restore on the same machine', first, expected)

        self.everything.add_second_people(first)
        expected = self.everything.answers(first)
        first.run('edgelog backup')
        self.everything.revoke_again(first)
        first = first.replacement(self, {'/var/backups/nightly': '/var/copy', '/var/keys': '/var/keys'})
        first.run(f'edgelog setup {first.host} --from /var/copy --identity /var/keys/backup.key --yes')
        self.assertEqual(self.everything.admitted(first), [])
        self.assertRegex(first.run('edgelog agent enrolled'), r'stolen\s+revoked')
        write(first, '/var/new.password', NEW_PASSWORD)
        first.run('edgelog user password visitor --password-file /var/new.password')
        self.check('the recovery', first, expected)

        servers = [first, InstalledServer(self), InstalledServer(self)]
        self.everything.join(*servers)
        for index in range(3):
            servers[index] = servers[index].replacement(self, {})
            self.everything.join(servers[index - 1], servers[index])
            self.check(f'the replacement of server {index + 1}', servers[index], expected)
        self.assertRegex(servers[0].run('edgelog backup'), 'lake-server-1 has [1-9]')

        self.move_to_kafka(servers)
        self.check('the move to Apache Kafka', servers[0], expected | {'open alarms': [], 'entries': []})
