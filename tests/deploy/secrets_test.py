"""Follows docs/operate/keys.md on a test installation, and then tries the secrets of its earlier backup there."""

import concurrent.futures
import re
import ssl

import pytest
from procs import wait_until

from tests.compat.raw import Connection
from tests.compat.rights import DENY, LITERAL, OPERATIONS, RESOURCES
from tests.deploy.everything import OUTSIDE
from tests.deploy.installed_server import InstalledServer, ip, make_network
from tests.support import harness

pytestmark = pytest.mark.full
OLD, ETC, ENROL, MQTT = '/var/old', '/etc/edgelog', '/var/lib/edgelog-enrol', '/var/lib/edgelog-mosquitto'
CURL = 'curl -fsS --noproxy "*" -m 30 -o /dev/null'


def kafka_login(user):
    return (
        f'sed -e "s|{ETC}/client/admin.password|$SECRET|" -e \'s|"admin"|"{user}"|\' {ETC}/client.toml >/run/login.toml; '
        'edgelog topic list --names --kafka-config /run/login.toml'
    )


def mqtt_login(user):
    return f'mosquitto_pub -h 127.0.0.1 -p 9192 -u {user} -P "$(cat $SECRET)" -t probe -n'


def bearer(url):
    return f'{CURL} -k -H "Authorization: Bearer $(grep -om1 "^[0-9a-f]\\+" $SECRET)" {url}'


def is_trusted(authority):
    """The certificate beside a key lets its holder pose as the server for as long as clients trust it."""
    return f'openssl verify -no-CApath -no-CAstore -CAfile {authority} ${{SECRET%.*}}.pem'


def remove_denials(server):
    """Leaves the logins as version 0.9 has made them."""
    ip(f'address add {OUTSIDE}/24 dev servers')
    tls = ssl.create_default_context(cafile=server.path(f'{ETC}/kafka-ca.pem'))
    password = server.path(f'{ETC}/client/admin.password').read_text().strip()
    anybody = dict.fromkeys(('name', 'principal', 'host'))
    denials = {'type': RESOURCES['topic'], 'pattern': LITERAL, 'operation': OPERATIONS['Write'], 'permission': DENY, **anybody}
    with Connection(9093, host=server.host) as admin:
        admin.socket = tls.wrap_socket(admin.socket, server_hostname=server.host)
        admin.call('SaslHandshake', 1, mechanism='PLAIN')
        admin.call('SaslAuthenticate', 2, bytes=f'\0admin\0{password}')
        assert admin.call('DeleteAcls', 3, filters=[denials])['results'][0]['acls']


# For each file, a command that succeeds if the secret in $SECRET works.
USES = {
    **{f'{ETC}/{name}/admin.password': kafka_login('admin') for name in ('broker', 'client')},
    **{
        f'{ETC}/{name}/kafka.password': kafka_login(f'{name}-1') for name in ('gateway', 'console', 'watch', 'connect', 'streams')
    },
    **{f'{ENROL}/{user}.password': mqtt_login(user) for user in ('gateway', 'monitor')},
    f'{ETC}/gateway/mqtt.password': mqtt_login('gateway'),
    f'{MQTT}/supervisor.password': mqtt_login('edgelog@supervisor'),
    **{f'{ETC}/console/{right}.token': bearer('http://127.0.0.1:8090/metrics') for right in ('state', 'events')},
    **{f'{ETC}/{name}': bearer('https://127.0.0.1:8181/v1/config') for name in ('console/lake.token', 'connect/catalog.tokens')},
    **{
        f'{ETC}/{name}.key': is_trusted(f'{ETC}/kafka-ca.pem')
        for name in ('kafka-ca/ca', 'kafka-ca/server', 'broker/server', 'connect/catalog')
    },
    **{
        f'{ETC}/{name}.key': is_trusted(f'{ETC}/console-ca.pem')
        for name in ('kafka-ca/console-ca', 'kafka-ca/console', 'console/console')
    },
    **dict.fromkeys((f'{ENROL}/service.pem', f'{MQTT}/server.key'), is_trusted(f'{MQTT}/ca.pem')),
    f'{ENROL}/ca.key': 'token=$( (echo edgelog server token; cat $SECRET) | sha256sum | cut -c-64); '
    f'{CURL} -k -H "Authorization: Bearer $token" -d from=0 https://127.0.0.1:8443/v1/sync',
    f'{ETC}/broker/cluster.secret': f'cmp $SECRET {ETC}/broker/cluster.secret',  # The test of a cluster tries it.
}


class Secrets(harness.TestCase):
    def setUp(self):
        super().setUp()
        make_network(self)
        self.server = InstalledServer(self)
        page = (harness.ROOT / 'docs/operate/keys.md').read_text().replace('log.example.org', self.server.host)
        self.asking, self.replace = re.findall(r'^sudo .*', page, re.M)
        self.renew = f'{self.asking} --yes'

    def keep_backup(self):
        self.server.run(f'edgelog backup /var/lost.backup; edgelog restore /var/lost.backup --root {OLD}')

    def test_no_secret_of_an_earlier_backup_works(self):
        server = self.server
        server.run(f'edgelog setup {server.host}; edgelog topic create doors; edgelog setup {server.host} --lake doors')
        server.run('edgelog user add billing --role reader --topics doors; echo kept | edgelog produce doors')
        self.keep_backup()
        found = server.run(f'cd {OLD}; grep -rlE "PRIVATE KEY|^[0-9a-f]{{32}}([0-9a-f]{{16}})?( |$)" .{ETC} .{ENROL} .{MQTT}')
        self.assertEqual({name[1:] for name in found.split()}, set(USES))

        self.assertRegex(server.run(self.asking, code=1), r'(?s)LOCKED OUT.*cannot renew.*remove`: billing\n.*add --yes')
        server.run(f'cmp {OLD}{ETC}/client/admin.password {ETC}/client/admin.password')
        with server.begin(f'echo $$; exec {self.renew.removeprefix("sudo ")}') as interrupted:
            process = interrupted.stdout.readline().strip()
            mark = server.path(f'{ETC}/renewing')
            wait_until(lambda: mark.exists() and '"is_written": true' in mark.read_text(), 'the secrets are written', 120)
            server.run(f'kill -9 {process}')
        meanwhile = server.run(f'cat {ETC}/client/admin.password')  # The next nights' backups would have it.
        self.assertRegex(server.run(self.renew), r'(?s)Only you can change.*remove`: billing\n')
        self.assertNotEqual(server.run(f'cat {ETC}/client/admin.password'), meanwhile)
        server.run(f'{self.replace} --yes')
        for path, use in USES.items():
            wait_until(lambda command=f'SECRET={path}; {use}': server.attempt(command)[1] == 0, f'the new {path} works', 60)
            self.assertNotEqual(server.attempt(f'SECRET={OLD}{path}; {use}')[1], 0, path)
            self.assertNotEqual(server.run(f'cat {OLD}{path}'), server.run(f'cat {path}'))
        self.assertIn('kept', server.run('edgelog consume doors'))

    def test_a_recovery_from_before_a_renewal_brings_no_old_secret_back(self):
        old = self.server
        old.run(
            f'edgelog setup {old.host}; edgelog topic create doors; echo kept | edgelog produce doors; sleep 1; edgelog backup'
        )
        *_, earlier = old.run('ls /var/backups/nightly/*.backup').split()
        old.run(f'edgelog restore {earlier} --root {OLD}; sleep 1; {self.renew.removeprefix("sudo ")}')
        new = old.replacement(self, {'/var/backups/nightly': '/var/backups/nightly', OLD + ETC: OLD + ETC})
        self.assertRegex(new.run(f'edgelog setup {new.host} --from {earlier} --yes'), '(?s)renewed again.*is ready')
        for path, use in USES.items():
            if path.startswith(ETC):
                wait_until(lambda command=f'SECRET={path}; {use}': new.attempt(command)[1] == 0, f'the new {path} works', 60)
                self.assertNotEqual(new.attempt(f'SECRET={OLD}{path}; {use}')[1], 0, path)
        self.assertIn('kept', new.run('edgelog consume doors'))

    def test_setup_narrows_its_own_logins_and_names_the_others(self):
        run, setup = self.server.run, f'edgelog setup {self.server.host}'
        run(f"{setup} --no-lake; edgelog topic create setpoints --commands 1h; edgelog user add etl --role writer --topics '*'")
        remove_denials(self.server)
        self.assertRegex(run(setup), r'(?s)streams-1 no longer.*topic set setpoints --commands 3600s.*setpoints: etl\.')
        for user in 'gateway-1', 'streams-1', 'connect-1':
            self.assertRegex(run(f'edgelog user list | grep ^{user}'), r'-setpoints.*-\(internal\)')
        self.assertNotIn('-setpoints', run('edgelog user list | grep ^etl'))
        self.assertNotIn('no longer', run(setup))

    def test_the_backup_of_the_switch_brings_the_new_ca_to_an_empty_disk(self):
        run, setup = self.server.run, f'edgelog setup {self.server.host}'
        run(f'{setup}; edgelog backup; sleep 1; edgelog agent replace-ca --yes; cp {MQTT}/ca.pem /var/new-ca.pem')
        *_, earlier, newest = run('ls /var/backups/nightly/*.backup').split()
        run(f'systemctl stop edgelog-enrol; systemctl stop edgelog-mqtt; rm -r {ENROL}/* {MQTT}/*')
        self.assertIn('NEWER backup', run(f'edgelog restore {earlier} --dry-run'))
        for file in newest, earlier:
            run(f'edgelog restore {file} --take-over --yes; {setup}; cmp /var/new-ca.pem {MQTT}/ca.pem')
            self.assertIn('Connected', run('edgelog-agent enrol $(edgelog agent invite s$$ --code-only) --data /var/site$$'))

    def test_three_servers_share_new_secrets_and_refuse_the_old_cluster_secret(self):
        first, others = self.server, [InstalledServer(self), InstalledServer(self)]
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())

        def run_on_others(commands):
            self.assertEqual(len(list(pool.map(InstalledServer.run, others, commands))), 2)

        added = first.run(f'edgelog setup {first.host} --add {others[0].host},{others[1].host}')
        run_on_others(re.findall(r'sudo .* --join .*', added))
        first.run('edgelog topic create doors --timeout 2m; echo kept | edgelog produce doors')
        self.keep_backup()

        run_on_others(re.findall(r'sudo .* follow-ca .*', first.run(f'{self.replace} --yes', code=3)))
        run_on_others(['systemctl stop edgelog-broker'] * 2)
        with first.begin(self.renew) as waiting:
            commands = (line.strip() for line in waiting.stdout if '--join' in line)
            run_on_others([next(commands), next(commands)])
            printed = waiting.stdout.read()
        self.assertEqual(waiting.returncode, 0, printed)
        for name in 'broker/cluster.secret', 'broker/admin.password', 'kafka-ca.pem':
            (shared,) = {server.run(f'cat {ETC}/{name}') for server in (first, *others)}
            self.assertNotEqual(shared, first.run(f'cat {OLD}{ETC}/{name}'))
        self.assertIn('kept', others[1].run('edgelog consume doors --timeout 2m'))
        wait_until(lambda: '3 of 3 online' in first.attempt('edgelog status')[0], 'all brokers are online', 120)

        seen = len(first.process.log.read_text())
        first.run(f'cp {OLD}{ETC}/broker/cluster.secret {ETC}/broker/; systemctl restart edgelog-broker')
        wait_until(
            lambda: 'another cluster_secret' in first.process.log.read_text()[seen:], 'the others refuse the old secret', 120
        )
