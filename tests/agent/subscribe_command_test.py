"""`edgelog-agent subscribe` at a Mosquitto that demands a login."""

import json
import re
import subprocess
import tomllib
from pathlib import Path

import mosquitto
from procs import find_mosquitto, port_answers, write_text

from tests.e2e.real_hubs import manual
from tests.support import harness


class Subscribing(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.port, self.password = harness.free_port(), self.folder / 'site/edgelog.password'
        self.start(
            'mosquitto', find_mosquitto(), '-c', mosquitto.write_site(self.folder / 'site', self.port, users=['edgelog'])['conf']
        )
        harness.until(lambda: port_answers(self.port), 'Mosquitto listens')
        self.config = write_text(self.folder / 'agent.toml', f'id = "a"\ndata = "{self.folder}/data"\n')

    def retain(self, topic, payload='online'):
        subprocess.run(
            [
                'mosquitto_pub',
                '-h',
                '127.0.0.1',
                '-p',
                str(self.port),
                '-u',
                'edgelog',
                '-P',
                self.password.read_text().strip(),
                '-q',
                '1',
                '-r',
                '-t',
                topic,
                '-m',
                payload,
            ],
            check=True,
            timeout=60,
        )

    def subscribe(self, code, password=None, *, adds=False):
        before = self.config.read_text()
        done = self.call(
            'edgelog-agent',
            'subscribe',
            '--config',
            self.config,
            '--server',
            f'127.0.0.1:{self.port}',
            '--user',
            'edgelog',
            '--password-file',
            password or self.password,
        )
        self.assertEqual(done.returncode, code, done.stderr)
        if code and not adds:
            self.assertEqual(self.config.read_text(), before)
        return done.stdout + done.stderr

    def test_it_adds_one_input_that_takes_the_first_table_of_the_manual(self):
        self.retain('home/"z2m"/bridge/state')
        self.assertIn('upgrade_outgoing_qos true', self.subscribe(0))
        self.assertIn('Kept the input zigbee2mqtt', self.subscribe(0))
        [made] = tomllib.loads(self.config.read_text())['input']
        self.assertEqual((made['mapping'], made['base_topic']), ('zigbee2mqtt', 'home/"z2m"'))
        self.assertEqual(Path(made['password_file']).stat().st_mode & 0o777, 0o600)
        write_text(self.config, self.config.read_text() + manual('connect/commands.md', 'toml')[0])
        checked = self.call('edgelog-agent', '--check-config', '--config', self.config)
        self.assertEqual(checked.returncode, 0, checked.stderr)

    def test_it_names_the_detectors_that_it_hears(self):
        self.retain('zigbee2mqtt/attic', '{"smoke":false}')
        for kind, name in ('smoke', 'Kitchen'), ('heat', 'Boiler'), ('door', 'Porch'):
            self.retain(
                f'homeassistant/binary_sensor/ring/{kind}/config',
                json.dumps({'dev_cla': kind, 'stat_t': f'ring/{kind}', 'dev': {'ids': kind, 'name': name}}),
            )
        self.retain('ring/smoke', 'OFF')
        shown = self.subscribe(0)
        self.assertIn('with the mapping homeassistant', shown)
        self.assertRegex(
            shown,
            'detectors:\n  Boiler/heat: heat; undecided.*may read ring/heat\n  Kitchen/smoke: smoke\n'
            '  zigbee2mqtt/attic\n.*\nRestart them',
        )

    def inputs(self):
        return tomllib.loads(self.config.read_text())['input']

    def test_a_shelly_under_any_prefix_gets_its_filters(self):
        for prefix in 'hall', 'floor1/kitchen', 'floor1/store', 'east/2/store', '/attic', 'shellies/floor3/hall':
            self.retain(f'{prefix}/online', 'true')
        self.retain('other/maker/online', '1')
        self.subscribe(0)
        [made] = self.inputs()
        further = {f'{front}/{end}' for front in ('floor1/+', 'east/+/+', '/attic') for end in ('online', 'events/rpc')}
        self.assertEqual(set(made['filters']), {'+/online', '+/events/rpc', 'shellies/+/#'} | further)
        checked = self.call('edgelog-agent', '--check-config', '--config', self.config)
        self.assertEqual(checked.returncode, 0, checked.stderr)
        self.assertNotIn('misses', self.subscribe(0))

        self.retain('floor2/kitchen/online', 'false')
        self.assertIn('Gave the input shelly filters for floor2/kitchen', self.subscribe(0))
        self.assertEqual(self.inputs(), [made | {'filters': [*made['filters'], 'floor2/+/events/rpc', 'floor2/+/online']}])

    def test_it_writes_filters_into_the_owners_inputs_and_keeps_the_other_lines(self):
        self.retain('floor1/kitchen/online', 'true')
        self.retain('tele/plug/LWT')
        own = (
            f'{self.config.read_text()}[[input]]  # plugs\nname = "t"\nmapping = "tasmota"\n'
            f'filters = [\n  "tele/lamp/+",\n]\nport = {self.port}\n[[input]]\nport = {self.port}\nmapping = "shelly"  # last'
        )
        write_text(self.config, own)
        self.subscribe(0)
        tasmota, shelly = self.inputs()
        self.assertEqual(tasmota['filters'], ['tele/lamp/+', 'tele/#', 'stat/#'])
        self.assertIn('floor1/+/events/rpc', shelly['filters'])
        others = [re.sub(r'filters = [^]]*]\n', '', text).strip() for text in (own, self.config.read_text())]
        self.assertEqual(*others)

        write_text(self.config, f'input = [{{ mapping = "shelly", port = {self.port} }}]\ndata = "{self.folder}/data"\n')
        self.assertRegex(self.subscribe(2), 'by hand.*filters = .*floor1')

    def test_a_server_that_refuses_filters_hides_no_usual_sender_and_is_named(self):
        plugins = list(Path('/usr/lib').glob('*/mosquitto_dynamic_security.so'))
        self.assertTrue(plugins, "Debian's package mosquitto has this plugin")
        rules = {
            'defaultACLAccess': dict.fromkeys(('publishClientSend', 'publishClientReceive', 'subscribe'), True),
            'anonymousGroup': 'all',
            'groups': [{'groupname': 'all', 'roles': [{'rolename': 'r'}]}],
            'roles': [
                {
                    'rolename': 'r',
                    'acls': [{'acltype': 'subscribeLiteral', 'topic': one, 'allow': False} for one in ('#', 'stat/#')],
                }
            ],
        }
        port, file = harness.free_port(), write_text(self.folder / 'rules.json', json.dumps(rules))
        settings = (
            f'user root\nlistener {port} 127.0.0.1\nallow_anonymous true\nplugin {plugins[0]}\nplugin_opt_config_file {file}\n'
        )
        self.start('strict', find_mosquitto(), '-c', write_text(self.folder / 'strict.conf', settings))
        harness.until(lambda: port_answers(port), 'Mosquitto listens')
        for topic, payload in ('tele/plug/LWT', 'Online'), ('hall/online', 'true'):
            publish = 'mosquitto_pub', '-h', '127.0.0.1', '-p', str(port), '-q', '1', '-r', '-t', topic, '-m', payload
            subprocess.run(publish, check=True, timeout=60)
        done = self.call('edgelog-agent', 'subscribe', '--config', self.config, '--server', f'127.0.0.1:{port}')
        self.assertEqual((done.returncode, [one['mapping'] for one in self.inputs()]), (1, ['shelly', 'tasmota']))
        self.assertRegex(done.stdout, r'were not found: #\n.*\n.*misses their messages and alarms: stat/#\n')

    def test_devices_that_a_base_topic_covers_get_no_second_input(self):
        self.retain('home/kitchen/online', 'true')
        self.retain('home/plug/tele/LWT')
        for mapping, base in ('shelly', 'home'), ('tasmota', 'home/%topic%/%prefix%'):
            table = f'[[input]]\nname = "{mapping}"\nmapping = "{mapping}"\nbase_topic = "{base}"\nport = {self.port}\n'
            write_text(self.config, self.config.read_text() + table)
        self.assertNotIn('misses', self.subscribe(0))
        self.assertEqual(len(self.inputs()), 2)

    def test_it_follows_a_leading_slash_and_tasmotas_other_topics(self):
        for topic in '/home/z2m/bridge/state', 'plug/tele/LWT', 'home/tele/lamp/LWT':
            self.retain(topic)
        self.subscribe(0)
        self.assertEqual(
            {(one['mapping'], one['base_topic']) for one in self.inputs()},
            {('zigbee2mqtt', '/home/z2m'), ('tasmota', '%topic%/%prefix%/'), ('tasmota', 'home')},
        )
        checked = self.call('edgelog-agent', '--check-config', '--config', self.config)
        self.assertEqual(checked.returncode, 0, checked.stderr)

    def test_a_tasmota_at_any_depth_gets_filters_for_its_zigbee_devices_too(self):
        for topic in 'tele/a/LWT', 'plug/tele/LWT', 'top/bed/bath/bridge/tele/LWT', 'flat/tele/b/LWT', '/tele/c/LWT':
            self.retain(topic)
        self.subscribe(0)
        [filters] = [one['filters'] for one in self.inputs() if 'filters' in one]
        self.assertEqual(set(filters), {f'{"+/" * depth}{prefix}/+' for depth in range(1, 7) for prefix in ('tele', 'stat')})
        checked = self.call('edgelog-agent', '--check-config', '--config', self.config)
        self.assertEqual((checked.returncode, 'twice' in checked.stderr), (0, False), checked.stderr)
        self.assertNotIn('Added', self.subscribe(0))

        self.retain('east/top/bed/bath/bridge/tele/LWT')
        self.assertIn('filters for east/top/bed/bath/bridge/tele', self.subscribe(0))
        self.assertRegex(self.config.read_text(), r'filters = .*"(\+/){7}tele/\+"')

    def test_it_reads_and_names_tasmotas_that_would_share_a_key(self):
        for topic in 'flat1/tele/plug/LWT', 'flat2/tele/plug/LWT', 'flat2/tele/lamp/LWT':
            self.retain(topic)
        shown = self.subscribe(1, adds=True)
        self.assertEqual(re.findall('SITE/.*', shown), ['SITE/plug: flat1/tele/plug, flat2/tele/plug'])
        self.assertEqual([one['base_topic'] for one in self.inputs()], ['flat1', 'flat2'])

    def test_it_adds_as_many_inputs_as_a_site_may_have_and_names_the_rest(self):
        for flat in range(10, 43):
            self.retain(f'flat{flat}/tele/plug/LWT')
        for topic in 'z2m/bridge/state', 'one/sensor/a/last_changed', 'two/sensor/a/last_changed':
            self.retain(topic)
        shown = self.subscribe(1, adds=True)
        self.assertEqual(
            re.findall('misses the messages and alarms of (.*?)[.:]', shown),
            ['the Statestream below one', *(f'tasmota below flat{flat}' for flat in (40, 41, 42))],
        )
        self.assertEqual([one['base_topic'] for one in self.inputs()], ['two', 'z2m', *(f'flat{n}' for n in range(10, 40))])
        checked = self.call('edgelog-agent', '--check-config', '--config', self.config)
        self.assertEqual(checked.returncode, 0, checked.stderr)

    def test_a_hub_that_is_read_at_another_port_or_name_gets_no_second_input(self):
        self.retain('zigbee2mqtt/bridge/state')
        self.retain('homeassistant/status')
        before = self.config.read_text() + '[[input]]\nmapping = "zigbee2mqtt"\nhost = "127.0.0.2"\nport = 1883\n'
        write_text(self.config, before)
        self.assertIn('already reads that machine, at 127.0.0.2:1883', self.subscribe(1))
        self.assertEqual(self.config.read_text(), before)

    def test_it_takes_only_a_certificate_that_an_input_would_take(self):
        for extension in [], ['-addext', 'subjectAltName=IP:127.0.0.1']:
            port = harness.free_port()
            key, certificate = self.folder / f'{port}.key', self.folder / f'{port}.pem'
            subprocess.run(
                [
                    'openssl',
                    'req',
                    '-x509',
                    '-newkey',
                    'rsa:2048',
                    '-nodes',
                    '-subj',
                    '/CN=127.0.0.1',
                    *extension,
                    '-keyout',
                    key,
                    '-out',
                    certificate,
                ],
                check=True,
                capture_output=True,
                timeout=60,
            )
            settings = f'user root\nlistener {port} 127.0.0.1\nallow_anonymous true\ncertfile {certificate}\nkeyfile {key}\n'
            self.start(f'tls-{port}', find_mosquitto(), '-c', write_text(self.folder / f'{port}.conf', settings))
            harness.until(lambda port=port: port_answers(port), 'Mosquitto listens')
            done = self.call(
                'edgelog-agent',
                'subscribe',
                '--config',
                self.config,
                '--server',
                f'127.0.0.1:{port}',
                '--ca-file',
                certificate,
                '--wait',
                '1s',
            )
            self.assertIn('the login works' if extension else 'certificate', done.stderr)

    def test_the_packaged_input_goes_unless_it_has_had_a_server(self):
        self.retain('zigbee2mqtt/bridge/state')
        packaged = (Path(__file__).parents[2] / 'deploy/etc/agent.toml').read_text()
        content = self.config.read_text() + packaged[packaged.index('# Takes JSON') :]
        for names in ['zigbee2mqtt'], ['site', 'zigbee2mqtt']:
            write_text(self.config, content)
            self.assertEqual('Removed the packaged input' in self.subscribe(0), 'site' not in names)
            self.assertEqual([one['name'] for one in tomllib.loads(self.config.read_text())['input']], names)
            write_text(self.folder / 'data/mqtt-sessions.json', '{"site":{"server":"127.0.0.1:1883"}}')

    def test_a_wrong_login_an_empty_server_and_a_hub_behind_the_proxy_change_nothing(self):
        self.assertIn('password', self.subscribe(1, write_text(self.folder / 'wrong', 'wrong')))
        self.assertIn('the login works, but no hub', self.subscribe(1))
        self.retain('zigbee2mqtt/bridge/state')
        write_text(self.config, f'[[input]]\nkind = "mqtt-proxy"\nmapping = "zigbee2mqtt"\nserver = "localhost:{self.port}"\n')
        self.assertIn('stored twice', self.subscribe(2))
