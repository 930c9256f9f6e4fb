"""Door terminals that mislabel, resend and skip, and an MQTT server that punishes a publish, from the device to the log."""

import http.client
import json
import socket
import subprocess
import threading
import zlib
from contextlib import closing, suppress

from procs import find_mosquitto, get, port_answers, write_text

from tests.agent.device_site import TIMEOUT, DeviceCase
from tests.support import harness

SECRET = '589472'


def entry(serial, name='x'):
    return json.dumps(
        {
            'dateTime': '2024-01-01T10:00:00Z',
            'eventType': 'AccessControllerEvent',
            'AccessControllerEvent': {'majorEventType': 5, 'subEventType': 1, 'serialNo': serial, 'name': name},
        },
        ensure_ascii=False,
    )


def multipart(event):
    return (
        b'--edge\r\nContent-Disposition: form-data; name="event_log"\r\n\r\n' + event + b'\r\n--edge\r\n'
        b'Content-Type: image/jpeg\r\n\r\n\xff\xd8' + bytes(range(256)) * 20 + b'\r\n--edge--\r\n'
    )


class Posts(DeviceCase):
    def start_input(self, keys='', mapping='hikvision', settings=''):
        write_text(self.folder / 'token', 'open')
        self.start_site(
            f'{settings}\n[[input]]\nkind = "http"\nmapping = "{mapping}"\nlisten = "127.0.0.1:{self.input}"\n'
            f'token_file = "token"\nbody_bytes_max = "1MiB"\n{keys}',
            ['doors'],
        )

    def send(self, body, headers=None, token='open', path='/hikvision/lobby'):
        with closing(http.client.HTTPConnection('127.0.0.1', self.input, timeout=TIMEOUT)) as connection:
            connection.request('POST', path, body, {'Authorization': f'Bearer {token}', **(headers or {})})
            return connection.getresponse().status

    def test_each_entry_arrives_once_whatever_its_labels_say(self):
        self.start_input()
        as_json, as_parts = {'Content-Type': 'application/json'}, {'Content-Type': 'multipart/form-data; boundary=edge'}
        xml = (
            '<E><AccessControllerEvent><majorEventType>5</majorEventType><subEventType>1</subEventType>'
            '<serialNo>9</serialNo><name>Zoë</name></AccessControllerEvent></E>'
        )
        posts = [
            (entry(1).encode(), {'Content-Encoding': 'deflate'}),
            (entry(2).encode(), {'Content-Encoding': 'gzip'}),
            (multipart(entry(3).encode()), {**as_parts, 'Content-Encoding': 'deflate'}),
            (multipart(entry(4).encode()), as_json),
            (entry(5).encode(), as_parts),
            (zlib.compress(entry(6).encode(), wbits=-zlib.MAX_WBITS), {'Content-Encoding': 'deflate'}),
            (entry(7, 'Zoë').encode('latin-1'), as_json),
            (multipart(entry(8, 'Zoë').encode('latin-1')), as_parts),
            (xml.encode('latin-1'), {}),
            (entry(12).encode(), as_json),
        ]
        self.assertEqual([self.send(*post) for post in posts], [200] * len(posts))
        self.agent.kill()
        self.restart_agent()
        self.assertEqual([self.send(*post) for post in posts], [200] * len(posts))
        self.assertEqual(self.send(entry(13, 'last')), 200)
        events = self.await_events('doors', lambda found: 'last' in str(found), 'the last entry arrives')
        self.assertEqual(
            [(int(headers['edgelog.number']), value['person_name']) for _, value, headers in events[:-1]],
            [(serial, 'Zo\ufffd' if serial in (7, 8, 9) else 'x') for serial in (*range(1, 10), 12)],
        )
        gaps = self.await_events('edgelog.gaps', bool, 'the skipped numbers are a gap')
        self.assertEqual(
            [(gap['reason'], gap['source_first'], gap['source_last']) for _, gap, _ in gaps], [('source_hole', 10, 11)]
        )

    def test_skipped_entries_that_come_later_are_no_loss(self):
        def ask(*words):
            return self.call('edgelog', *words, '--json', '--brokers', f'127.0.0.1:{self.kafka}').stdout

        self.start_input()
        for serials, lost in ((1, 5), [3]), ((3, 6), [2]), ((4, 2), []):
            self.assertEqual([self.send(entry(serial)) for serial in serials], [200, 200])
            self.wait(
                lambda lost=lost: [json.loads(row)['events'] for row in ask('losses').splitlines()] == lost,
                f'the losses are {lost}',
            )
            self.assertEqual('"kind":"lost_events"' in ask('status'), bool(lost))
        self.wait(lambda: '"a1"' in ask('site', 'list'), "the agent's first report has named its site")
        periods = json.loads(ask('losses', '--site', 'a1'))['periods']
        self.assertEqual([period for period in periods if period['state'] == 'lost'], [])

    def test_an_input_names_the_charset_and_the_base_topic(self):
        self.start_input('charset = "gb18030"\nbase_topic = "east/doors"')
        name = '张三\u4e57'  # the last character ends with the byte of a backslash
        self.assertEqual(self.send(multipart(entry(1, name).encode('gbk')), path='/east/doors/lobby'), 200)
        self.assertEqual(self.send(entry(2, '郑伟').encode('gbk'), path='/east/doors/lobby'), 200)  # valid UTF-8 too
        events = self.await_events('doors', lambda found: len(found) == 2, 'the entries arrive')
        self.assertEqual(
            [(key, value['person_name']) for key, value, _ in events], [('lobby/1/access', one) for one in (name, '郑伟')]
        )

    def test_heartbeats_do_not_defeat_a_metered_link(self):
        self.start_input(settings='link = "metered"')
        for second in range(5):
            self.assertEqual(self.send(json.dumps({'dateTime': f'2024-01-01T10:00:0{second}Z', 'eventType': 'heartBeat'})), 200)
        self.wait(
            lambda: 'edgelog_agent_input_ignored_total{input="http"} 4' in get(f'{self.admin}/metrics')[1],
            'all but the first are left out',
        )

    def test_json_hides_secrets(self):
        self.start_input(mapping='json')
        self.assertEqual(self.send(json.dumps({'pin': 4, 'wifi': {'Password2': SECRET}}), path='/events/doors/ha1'), 200)
        self.assertEqual([value for _, value, _ in self.await_events('doors', bool, 'it arrives')], [{'pin': 4, 'wifi': {}}])

    def test_a_refused_body_is_a_dead_letter_only_after_the_login(self):
        self.start_input()
        cut_off = zlib.compress(json.dumps({'door': 1, 'password': SECRET}).encode())[:-2]
        posts = [
            (cut_off, {'Content-Encoding': 'deflate'}),
            (cut_off, {'Content-Encoding': 'deflate'}),
            (b'abc', {'Content-Encoding': 'snappy'}),
            (b'', {'Content-Length': '2000000'}),
        ]
        self.assertEqual([self.send(*post, token='wrong') for post in posts], [401] * 4)
        self.assertEqual([self.send(*post) for post in posts], [400, 400, 415, 413])
        letters = self.await_events('edgelog.dead-letters', lambda found: len(found) >= 3, 'three dead letters')
        self.assertEqual(
            [(key, letter['reason'].split(',')[0], letter['payload']) for key, letter, _ in letters],
            [
                ('lobby', 'the body is incomplete', '{"door": 1, "'),
                ('lobby', 'expected Content-Encoding: gzip', ''),
                ('lobby', 'expected a body of at most 1048576 bytes', ''),
            ],
        )


class StrictServer(threading.Thread):
    """Stands before Mosquitto, and ends a connection after the PUBACK "not authorised", as HiveMQ does."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.listener, self.port, self.ended = socket.create_server(('127.0.0.1', 0)), port, 0

    def run(self):
        with suppress(OSError):
            while True:
                with self.listener.accept()[0] as client, socket.create_connection(('127.0.0.1', self.port)) as server:
                    threading.Thread(target=self.pass_up, args=(client, server), daemon=True).start()
                    self.pass_down(server.makefile('rb'), client)

    def pass_up(self, client, server):
        with suppress(OSError):
            while data := client.recv(65536):
                server.sendall(data)
            server.shutdown(socket.SHUT_RDWR)

    def pass_down(self, server, client):
        while head := server.read(2):
            while head[-1] & 128:
                head += server.read(1)
            body = server.read(sum((byte & 127) << 7 * i for i, byte in enumerate(head[1:])))
            client.sendall(head + body)
            if head[0] == 0x40 and body[2:3] == b'\x87':
                self.ended += 1
                client.sendall(b'\xe0\x01\x87')
                client.shutdown(socket.SHUT_RDWR)
                return


class ReadOnlyAgent(DeviceCase):
    def test_it_stays_connected_to_a_server_that_punishes_a_publish(self):
        site = harness.free_port()
        acl = write_text(self.folder / 'acl', 'topic readwrite events/#\nuser agent\ntopic read events/#\n')
        conf = write_text(
            self.folder / 'site.conf', f'user root\nlistener {site} 127.0.0.1\nallow_anonymous true\nacl_file {acl}\n'
        )
        self.start('site', find_mosquitto(), '-c', conf)
        self.wait(lambda: port_answers(site), "the site's server listens")
        server = StrictServer(site)
        server.start()
        self.addCleanup(server.listener.close)
        self.start_site(
            f'[[input]]\nmapping = "plain-json"\nport = {server.listener.getsockname()[1]}\nuser = "agent"\n', ['doors']
        )
        self.wait(lambda: self.agent.log.read_text().count('input mqtt: connected') >= 2, 'the agent connects again')
        for i in range(20):
            subprocess.run(
                ['mosquitto_pub', '-h', '127.0.0.1', '-p', str(site), '-t', 'events/doors/hall', '-m', f'{{"i":{i}}}'], check=True
            )
        self.await_events('doors', lambda found: len(found) == 20, 'every event with QoS 0 arrives')
        self.assertEqual(server.ended, 1)
