"""An installation with everything that a server can hold, the questions that show it, and the manual's steps for it."""

import json
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from procs import Process

from tests.deploy.history import PASSWORD, History
from tests.deploy.installed_server import InstalledServer
from tests.support import harness

OUTSIDE = '192.0.2.200'  # The site, the webhooks and Apache Kafka run here.
NEW_PASSWORD = 'the-password-after-the-leak'
QUERY = """sql = "SELECT key, temperature_c FROM climate WHERE temperature_c > 30"
from.climate = { temperature_c = "number" }
to = "warm"
"""
FIXED_MAPPING = """mapping = 1
name = "fixed"
[[topic]]
pattern = "line"
device = "{payload.device}"
[[topic.event]]
stream = "entries"
"""
Json = dict[str, Any]


class Receiver(ThreadingHTTPServer):
    """The webhook of the alerts at /alerts, and that of the sink at /sink."""

    def __init__(self) -> None:
        posts = self.posts = list[tuple[str, str]]()

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                posts.append((self.path, self.rfile.read(int(self.headers['Content-Length'])).decode()))
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        super().__init__((OUTSIDE, 0), Handler)
        self.url = f'http://{OUTSIDE}:{self.server_port}'
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def has(self, path: str, *words: str) -> bool:
        return any(where == path and all(word in body for word in words) for where, body in self.posts)


def write(server: InstalledServer, path: str, text: str, *, append: bool = False) -> None:
    with server.path(path).open('a' if append else 'w') as file:
        file.write(text)


def rows(server: InstalledServer, command: str) -> list[Json]:
    return [json.loads(line) for line in server.run(f'{command} --json 2>/dev/null').splitlines()]


def api(server: InstalledServer, user: str, path: str, body: Json | None = None) -> Json:
    post = f"-H 'Content-Type: application/json' -d '{json.dumps(body)}'" if body else ''
    return dict(json.loads(server.run(f"curl -sS --fail-with-body -u {user}:{PASSWORD} {post} '127.0.0.1:8090/api/v1/{path}'")))


class Everything:
    def __init__(self, case: harness.TestCase, server: InstalledServer) -> None:
        self.case, self.receiver, self.rounds = case, Receiver(), 0
        case.addCleanup(self.receiver.shutdown)
        server.run(f'edgelog setup {server.host}')
        write(server, '/etc/edgelog/watch/hook.url', f'{self.receiver.url}/alerts\n')
        write(server, '/etc/edgelog/watch.toml', '[[notify]]\nurl_file = "/etc/edgelog/watch/hook.url"\n', append=True)
        server.run('systemctl restart edgelog-watch')
        self.agent = self.enrol(server)
        self.fill_history(server)
        self.fill_entries(server)
        self.fill_settings(server)
        self.add_work(server)

    def enrol(self, server: InstalledServer) -> Process:
        code = server.run('edgelog agent invite box --site north --code-only 2>/dev/null').strip()
        data = ['--data', self.case.folder / 'agent']
        enrolled = self.case.call('edgelog-agent', 'enrol', code, *data, '--no-start')
        assert enrolled.returncode == 0, enrolled.stderr
        command = [self.case.bin / 'edgelog-agent', *data, '--admin', '127.0.0.1:9480', '--stdin', 'json']
        agent = Process('agent', command, self.case.folder / 'agent.log', stdin=subprocess.PIPE).start()
        self.case.addCleanup(agent.stop)
        return agent

    def send(self, **event: object) -> None:
        self.agent.child.stdin.write(json.dumps({'stream': 'climate', **event}).encode() + b'\n')
        self.agent.child.stdin.flush()

    def fill_history(self, server: InstalledServer) -> None:
        """A year of energy; and a year of water, without the erased meters and the undone import."""
        history = History(server.run)
        history.add_viewers()
        history.store()
        for device in ('kept', 'erased', 'tenant', 'undone'):
            write(server, f'/var/{device}.csv', f'time,device,count\n{history.year}-06-15T12:00:00Z,{device},7\n')
            server.run(f'edgelog import /var/{device}.csv --site north --topic water --yes')
        history.until('the lake has the topic', lambda: history.is_in_lake('water'))
        server.run('edgelog import --undo /var/undone.csv --site north --topic water --yes')
        server.run('edgelog lake erase water --where device=erased --yes')
        history.empty_log('water')

    def fill_entries(self, server: InstalledServer) -> None:
        """A refused entry is replayed. take_back() later erases a card and undoes an import, which the log then hides."""
        self.send(stream='entries', device='front', card='erased')
        self.send(stream='entries', device='front', card='kept')
        self.send(stream='no topic', device='front', card='replayed')
        write(server, '/var/entries.csv', 'time,device,card\n2024-06-15T12:00:00Z,back,undone\n')
        write(server, '/var/fixed.toml', FIXED_MAPPING)
        letters = 'edgelog consume edgelog.dead-letters'
        harness.until(lambda: 'replayed' in server.attempt(letters)[0], 'the dead letter arrives', 300, 2)
        harness.until(lambda: 'kept' in server.attempt('edgelog consume entries')[0], 'the entries arrive', 300, 2)
        server.run('edgelog import /var/entries.csv --site north --topic entries --yes --anyway')
        server.run('edgelog replay --mapping /var/fixed.toml --yes')

    def take_back(self, server: InstalledServer) -> None:
        server.run('edgelog erase entries --where card=erased --yes; edgelog erase water --where device=tenant --yes')
        server.run('edgelog import --undo /var/entries.csv --site north --topic entries --yes')

    def fill_settings(self, server: InstalledServer) -> None:
        self.send(device='hall', temperature_c=20)
        self.send(device='attic', smoke=True)
        self.await_post(server, '/alerts', 'Smoke')
        server.run("edgelog user add carer --role caretaker --sites north --topics '*' --password-file /tmp/password")
        server.run("edgelog device set 'north/cellar*' --alarm water_leak --field state --when wet")
        harness.until(lambda: api(server, 'carer', 'devices?key=north/hall')['devices'], 'the device is listed', 300, 2)
        server.run("edgelog alert mute north/hall --alarm tamper --for 7d --why 'broken lid'")
        server.run('edgelog agent move spare --site south')
        server.run('edgelog group set billing --writes invoices')
        api(server, 'carer', 'acts/name', {'key': 'north/hall', 'name': 'Great hall', 'room': 'Ground floor'})
        mark = {'site': 'north', 'key': 'north/meter', 'topic': 'energy', 'field': 'energy_wh', 'set': True}
        api(server, 'carer', 'acts/meter', mark)

    def add_people_and_key(self, server: InstalledServer) -> None:
        """From now on, every backup is encrypted."""
        for user in ('leaver', 'visitor'):
            server.run(f"edgelog user add {user} --role viewer --sites north --topics '*' --password-file /tmp/password")
        key = server.run('mkdir /var/keys; cd /var/keys; age-keygen -o backup.key 2>/dev/null; age-keygen -y backup.key').strip()
        write(server, '/etc/edgelog/backup.toml', f'encrypt_to = ["{key}"]\n', append=True)

    def revoke(self, server: InstalledServer) -> None:
        write(server, '/var/new.password', NEW_PASSWORD)
        server.run('edgelog user remove leaver --yes; edgelog user password visitor --password-file /var/new.password')

    def add_second_people(self, server: InstalledServer) -> None:
        """revoke_again() follows the last backup of this machine."""
        server.run("edgelog user add leaver --role viewer --sites north --topics '*' --password-file /tmp/password")
        server.run('edgelog user password visitor --password-file /tmp/password; edgelog agent invite stolen')

    def revoke_again(self, server: InstalledServer) -> None:
        self.revoke(server)
        server.run('edgelog agent revoke stolen')

    def admitted(self, server: InstalledServer) -> list[tuple[str, str]]:
        logins = ('visitor', NEW_PASSWORD), ('visitor', PASSWORD), ('leaver', PASSWORD)
        return [login for login in logins if not server.attempt(f'curl -fs -u {":".join(login)} 127.0.0.1:8090/api/v1/sites')[1]]

    def add_work(self, server: InstalledServer) -> None:
        """Later servers get the query and the sink from the log, and inherit the connection."""
        write(server, '/etc/edgelog/connections/hook.toml', f'url = "{self.receiver.url}/sink"\n')
        server.run(f'chmod 640 /etc/edgelog/connections/hook.toml; edgelog apply {self.check_out(server)}')

    def check_out(self, server: InstalledServer) -> str:
        server.path('/var/pipeline/queries').mkdir(parents=True, exist_ok=True)
        write(server, '/var/pipeline/queries/warm.toml', QUERY)
        write(server, '/var/pipeline/connect.toml', '[sink.hook]\nconnection = "hook"\ntopics = ["warm"]\n')
        return '/var/pipeline'

    def await_post(self, server: InstalledServer, path: str, *words: str) -> None:
        def state() -> str:
            return f'{path} gets {words}\n{server.attempt("edgelog status")[0]}\n{self.agent.tail()}'

        harness.until(lambda: self.receiver.has(path, *words), state, 300)

    def check_flow(self, server: InstalledServer) -> None:
        """A leak that only the rule knows is told, and a reading passes the query and the sink."""
        self.rounds += 1
        self.send(device='hall', temperature_c=30 + self.rounds + 0.25)
        self.send(device=f'cellar-{self.rounds}', state='wet')
        self.await_post(server, '/alerts', f'cellar-{self.rounds}', 'leak')
        self.await_post(server, '/sink', f'{30 + self.rounds}.25')

    def questions(self, server: InstalledServer) -> Iterator[tuple[str, object]]:
        history = History(server.run)
        write(server, '/var/fixed.toml', FIXED_MAPPING)
        yield 'energy', rows(server, 'edgelog query "SELECT count(*) AS n, sum(count) AS total FROM energy"')
        yield 'water', rows(server, 'edgelog query "SELECT device FROM water GROUP BY device"')
        yield 'entries', sorted(one['value']['card'] for one in rows(server, 'edgelog consume entries'))
        yield 'replays', 'nothing to replay' in server.run('edgelog replay --mapping /var/fixed.toml --dry-run')
        yield 'charts', [history.charted(viewer, 'energy') for viewer in ('north', 'south')]
        yield 'imports', server.run('edgelog import --list')
        yield 'erasures', sorted(one['id'] for one in rows(server, 'edgelog lake erasures'))
        yield 'sites', [(one['name'], one['agents']) for one in rows(server, 'edgelog site list --sort name')]
        yield 'mutes', [mute['why'] for mute in api(server, 'carer', 'sites/north')['mutes']]
        yield 'names', 'Great hall' in json.dumps(api(server, 'carer', 'devices?key=north/hall'))
        yield 'marks', [meter['key'] for meter in api(server, 'carer', 'meters/north')['meters'] if meter['makes_total']]
        yield 'declarations', 'invoices' in server.attempt('edgelog flow --json')[0]
        yield 'pipeline', 'equals the folder' in server.run(f'edgelog plan {self.check_out(server)}')
        yield 'open alarms', [one['id'] for one in rows(server, 'edgelog alert list --text Smoke')]

    def answers(self, server: InstalledServer) -> Json:
        return dict(self.questions(server))

    def await_answers(self, server: InstalledServer, expected: Json) -> None:
        """Services that have only just started may refuse a question."""
        give_up = time.monotonic() + 300
        while True:
            try:
                return self.case.assertEqual(self.answers(server), expected)
            except AssertionError:
                if time.monotonic() > give_up:
                    raise
            time.sleep(3)

    def join(self, member: InstalledServer, *servers: InstalledServer) -> None:
        printed = member.run(f'edgelog setup {member.host} --add {",".join(server.host for server in servers)}')
        for server in servers:
            server.run('rm /etc/edgelog/backup.toml')  # as on a machine that the test has not prepared
            told = server.run(re.findall(rf'edgelog setup {server.host} --join \S+', printed)[0])
            self.case.assertRegex(told, '(?s)energy: fetched 12 rows.*every night into /var/backups/nightly')
