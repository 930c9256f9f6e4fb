"""The installation of upgrade_world.py as `edgelog setup` makes it: each server also runs edgelog-enrol with a Mosquitto of
its own, the console and `edgelog watch`, and all sites are enrolled."""

import json
import socket
import subprocess
from pathlib import Path

import logins
import mosquitto
from console import Console, Watch
from procs import Ports, Process, Trouble, find_mosquitto, port_answers, ready, wait_until, write_text
from sites import Link

from tests.e2e.upgrade_world import BASE_PORT, TIMEOUT, TOPIC, Installation, http_input
from tests.enrol.enrolled_server import EnrolledServer
from tests.support.alerting import Webhook
from tests.support.thermostat import command_table

# An agent's name differs from its building's, so that no check takes one for the other.
BUILDINGS = {'box-1': 'north', 'box-2': 'south', 'spare-3': 'east', 'box-4': 'west'}
REGIONS = {'box-1': 'coast', 'box-2': 'hills', 'spare-3': 'coast'}
QUIET_TOPICS = ('alarms', 'climate')
STATE_TOKEN, EVENTS_TOKEN = 'token-for-the-state', 'token-for-all-events'
LIFETIME = '3m'  # of a site's certificate, so that each mix of versions renews some


class ProxyLink(Link):
    """A link that is the site's HTTP proxy, because an enrolled agent knows its servers' real addresses."""

    def _dial(self, near: socket.socket) -> socket.socket:
        near.settimeout(5)
        request = b''
        while not request.endswith(b'\r\n\r\n'):
            if not (more := near.recv(4096)):
                raise ConnectionResetError
            request += more
        far = socket.create_connection(('127.0.0.1', int(request.split()[1].rpartition(b':')[2])), 5)
        near.sendall(b'HTTP/1.1 200 OK\r\n\r\n')
        return far


class EnrolledSite:
    """Has what the tests use of sites.Site."""

    def __init__(self, bin_dir: Path, folder: Path, k: int, name: str, tables: str = '') -> None:
        ports, home = Ports(BASE_PORT), folder / name
        self.k, self.agent_id, self.link = k, name, ProxyLink(0)
        self.mqtt_port, self.server_port, self.admin = ports.proxy(k), ports.site(k), f'http://127.0.0.1:{ports.agent_admin(k)}'
        self.certificate = home / 'data/enrolment/site.pem'
        config = write_text(
            home / 'agent.toml',
            f'''data = "{home}/data"
admin = "127.0.0.1:{ports.agent_admin(k)}"
[uplink]
proxy = "http://127.0.0.1:{self.link.port}"
[[input]]
name = "site"
kind = "mqtt-proxy"
mapping = "plain-json"
listen = "127.0.0.1:{self.mqtt_port}"
server = "127.0.0.1:{self.server_port}"
{http_input(k)}{tables}''',
        )
        conf = mosquitto.write_site(home / 'mosquitto', self.server_port)['conf']
        self.mosquitto = Process(f'{name}-mosquitto', [find_mosquitto(), '-c', conf], folder / f'logs/{name}-mosquitto.log')
        self.agent = Process(name, [bin_dir / 'edgelog-agent', '--config', config], folder / f'logs/{name}.log')

    def enrol(self, code: str) -> None:
        program, *flags = self.agent.command
        done = subprocess.run([program, 'enrol', code, *flags, '--no-start'], capture_output=True, text=True, timeout=TIMEOUT)
        if done.returncode:
            raise Trouble(f'{self.agent_id} cannot enrol: {done.stdout}{done.stderr}')

    def start(self, seconds: float) -> None:
        self.mosquitto.start()
        wait_until(lambda: port_answers(self.server_port), f'{self.mosquitto.name} listens', seconds, [self.mosquitto])
        self.agent.start()
        wait_until(lambda: ready(self.admin), f'{self.agent_id} is ready', seconds, [self.agent])

    def stop(self) -> None:
        self.agent.stop()
        self.mosquitto.stop()
        self.link.close()


class Estate(Installation):
    names = tuple(REGIONS)

    def __init__(self, bin_dir: Path, folder: Path) -> None:
        super().__init__(bin_dir, folder)
        folder.chmod(0o755)  # Enrolment and Mosquitto run as other users.
        self.roles |= {
            'gateway': ('--role', 'gateway', '--topics', ','.join((TOPIC, *QUIET_TOPICS, 'setpoints'))),
            'console': logins.ROLES['console'],
            'watch': logins.ROLES['watch'],
        }
        self.servers: list[EnrolledServer] = []
        self.consoles: list[Console] = []
        self.watchers: list[Watch] = []

    def start(self) -> None:
        super().start()
        self.hook = self.enter_context(Webhook())
        alerts = write_text(self.folder / 'watch.toml', self.hook.notify_table())
        tokens = [
            '--token-file',
            write_text(self.folder / 'state.token', STATE_TOKEN),
            '--events-token-file',
            write_text(self.folder / 'events.token', EVENTS_TOKEN),
        ]
        for index in range(3):
            logs = self.folder / f'logs/server{index + 1}'
            self.consoles.append(
                Console(
                    self.bin,
                    self.brokers.bootstrap,
                    BASE_PORT + 850 + index,
                    logs,
                    flags=[*self.security.client_flags('console'), *tokens],
                )
            )
            self.watchers.append(
                Watch(
                    self.bin,
                    self.brokers.bootstrap,
                    BASE_PORT + 860 + index,
                    logs,
                    flags=[*self.security.client_flags('watch'), '--config', alerts],
                    links=False,
                )
            )
            for service in (self.consoles[-1], self.watchers[-1]):
                self.callback(service.stop)
                service.start(TIMEOUT)
        rows = ''.join(f'{agent},,{region}\n' for agent, region in REGIONS.items())
        write_text(self.folder / 'fleet/sites.csv', f'agent,bundle,region\n{rows}')
        self.edgelog('fleet', 'apply', self.folder / 'fleet', '--dir', self.servers[0].home)

    def start_gateways(self) -> None:
        for topic in QUIET_TOPICS:
            self.edgelog('topic', 'create', topic)
        # An agent is not ready before the topic of its commands exists.
        self.edgelog('topic', 'create', 'setpoints', '--commands', '12h')
        for index in range(3):
            server = EnrolledServer(
                self.bin,
                self.folder / f'server{index + 1}',
                BASE_PORT + 100 + 10 * index,
                self.brokers.bootstrap,
                serve_flags=['--lifetime', LIFETIME],
                gateway_flags=self.security.client_flags('gateway'),
            )
            for process in server.processes:
                process.log = self.folder / f'logs/server{index + 1}' / process.log.name
            self.callback(server.stop)
            if index:
                server.set_up('join', self.servers[0].run('invite-server'), '--host', '127.0.0.1')
            else:
                server.set_up('init', '127.0.0.1')
            self.servers.append(server.start())

    def invite(self, name: str) -> str:
        return self.servers[0].run('invite', name, '--site', BUILDINGS.get(name, name), '--code-only')

    def make_site(self, k: int, name: str) -> EnrolledSite:
        site = EnrolledSite(self.bin, self.folder, k, name, command_table(expires='12h'))
        site.enrol(self.invite(name))
        return site

    def building(self, site: EnrolledSite) -> str:
        return BUILDINGS[site.agent_id]

    def use_logins(self) -> None:
        """As `edgelog setup` does."""
        self.edgelog('audit', '--enable')
        for console in self.consoles:
            console.stop()
            console.process.command.append('--logins')
            console.start(TIMEOUT)

    def gateway_side(self, index: int) -> list[Process]:
        return [*self.servers[index].processes, self.consoles[index].process, self.watchers[index].process]

    def gateway_admins(self) -> list[str]:
        return [
            *(url for server in self.servers for url in (server.admin, server.gateway_admin)),
            *(service.url for service in (*self.consoles, *self.watchers)),
        ]

    def enrolled(self, index: int) -> dict[str, str]:
        """The state of each name in that server's register."""
        return dict(line.split()[:2] for line in self.servers[index].run('list').splitlines()[1:])

    def open_alarms(self) -> dict[tuple[str, str], str]:
        """The id of each, by its site and title."""
        rows = map(json.loads, self.answer('alert', 'list', '--show', 'alarms', '--json').splitlines())
        return {(row['site'], row['title']): row['id'] for row in rows if row['open']}

    def notified(self, change: str) -> list[tuple[str, str]]:
        """Site and title of each alarm that the webhook has got as `opened` or `resolved`. A repeated message keeps its id."""
        messages = {message['id']: message for message in list(self.hook.posts)}
        return sorted((row['site'], row['title']) for message in messages.values() for row in message[change] if 'id' in row)
