"""What a device's PUBACK means through the agent's MQTT proxy.

The devices have no ring and no confirmation topic. They do what MQTT asks of a sender with QoS 1: what was not
acknowledged is sent again on the next connection. Everything that was acknowledged must be in the log.

  kills     the agent is killed with -9 and restarted after a while, the site's Mosquitto is restarted. Nothing is missing;
            events of numbered devices are there once
  resends   connections are cut while the agent lives, before and after it acknowledges: what is sent again with the DUP
            flag is there once, without numbers
  offline   devices send as fast as they are acknowledged while the agent has no uplink. Nothing is missing

--alone: the agent answers the devices itself, and there is no Mosquitto at the site.
--long: ten kills with up to 30 s between them, and 1,000,000 events offline. Without it, what ctest runs.
Exit code 0 if all hold, 1 if not, 77 where Mosquitto or confluent_kafka is missing."""

import argparse
import collections
import json
import random
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from procs import Trouble, find_mosquitto, has_librdkafka, metrics, say, wait_until, write_text

from tests.support import harness
from tests.support.installation import Installation

ROOT = harness.ROOT

TOPIC = 'events'
DONE_SECONDS = 900


class ProxiedSite(Installation):
    """An installation with one site, whose devices connect to the agent."""

    def __init__(self, args: argparse.Namespace, name: str):
        super().__init__(args.bin, base=args.base_port)
        self.name, self.alone = name, args.alone

    def set_up(self) -> None:
        self.add_gateways(['site-1'], [f'{TOPIC}:1']).start()
        self.password, users = write_text(self.folder / 'password', 'secret'), write_text(self.folder / 'users', 'door:secret\n')
        subprocess.run(['mosquitto_passwd', '-U', users], check=True, capture_output=True)
        self.site = self.start_site(0, 'site-1', 'plain-json', 'site', users_file=users if self.alone else None)

    def play(self, kind: str, *flags: object) -> Path:
        """Starts devices of that kind. Gives their ledger."""
        ledger = self.folder / 'ledger'
        self.site.play(
            'plain',
            '--kind',
            kind,
            '--topic',
            f'events/{TOPIC}/{{device}}',
            '--ledger',
            ledger,
            '--quirks-repeat-per-million',
            0,
            '--quirks-reboot-per-million',
            0,
            '--user',
            'door',
            '--password-file',
            self.password,
            *flags,
        )
        return ledger

    def await_devices(self) -> None:
        """Until everything that they made is acknowledged."""
        devices = self.site.devices
        wait_until(lambda: not devices.running(), 'all events are acknowledged', DONE_SECONDS)
        if devices.child.returncode != 0:
            raise Trouble(f'{devices.name} ended with {devices.child.returncode}:\n{devices.tail()}')

    def await_agent(self) -> None:
        """Until it has sent everything."""
        time.sleep(1.5)  # its figures are a second old at most
        wait_until(
            lambda: metrics(self.site.admin).get('edgelog_agent_backlog_events', 1) == 0,
            'the agent has sent everything',
            DONE_SECONDS,
            [self.site.agent],
        )

    def in_log(self) -> Iterator[tuple[str, dict[str, object]]]:
        from tests.e2e.verify import read_topic

        for _, _, key, value, headers in read_topic(self.stack.brokers, TOPIC):
            if 'edgelog.fence' not in headers:
                yield key.decode().partition('/')[2], json.loads(value)

    def restart_mosquitto(self) -> None:
        if self.alone:
            return
        self.site.mosquitto.stop()
        time.sleep(0.5)
        self.site.mosquitto.start()


def identity(device: str, payload: dict[str, object]) -> str:
    """One event: what the device said, without what only numbers it."""
    return device + json.dumps({name: item for name, item in payload.items() if name not in ('boot', 'n')}, sort_keys=True)


def compare(world: ProxiedSite, ledger: Path) -> dict[str, object]:
    made: collections.Counter[str] = collections.Counter()
    with open(ledger, encoding='utf-8') as lines:
        for line in lines:
            what, device, _, _, payload = line.rstrip('\n').split('\t')
            if what != 'made':
                raise Trouble(f'a device had to forget an event: {line}')
            made[identity(device, json.loads(payload))] += 1
    there = collections.Counter(identity(device, value) for device, value in world.in_log())
    missing, repeated = made - there, there - made
    world.failed = bool(missing)
    return {
        'made': made.total(),
        'there': there.total(),
        'missing': missing.total(),
        'repeated': repeated.total(),
        **({'such_as': sorted(missing)[:5]} if missing else {}),
    }


def kills(args: argparse.Namespace, kind: str) -> dict[str, object]:
    rounds, away_max, restarts = (10, 30.0, {3, 7}) if args.long else (3, 2.0, {1})
    chance = random.Random(args.seed)
    pauses = [(chance.uniform(0.5, 3), chance.uniform(0.1, away_max)) for _ in range(rounds)]
    with ProxiedSite(args, f'kills, {kind} devices') as world:
        # A thermostat reports every second of its own time: 100 a second in all.
        ledger = world.play(
            kind,
            '--speed',
            1,
            '--model-thermostats',
            100,
            '--model-interval-ms',
            1000,
            '--duration',
            f'{int(sum(map(sum, pauses))) + 3}s',
        )
        for k, (before, away) in enumerate(pauses):
            time.sleep(before)
            world.site.agent.kill()
            time.sleep(away)
            world.site.agent.start()
            if k in restarts:
                time.sleep(chance.uniform(0.5, 1.5))
                world.restart_mosquitto()
        world.await_devices()
        world.await_agent()
        result = compare(world, ledger)
        result['good'] = result['missing'] == 0 and (kind == 'plain' or result['repeated'] == 0)
        return result


class Device:
    """A sender of MQTT 3.1.1 that keeps what is not acknowledged, and sends it again with its packet id and DUP."""

    WINDOW = 16  # so many are committed at once

    def __init__(self, port: int):
        self.port, self.next, self.unacknowledged = port, 1, dict[int, bytes]()
        self.socket: socket.socket | None = None
        self.received = b''
        self.resent = 0

    @staticmethod
    def packet(first: int, body: bytes) -> bytes:
        assert len(body) < 128
        return bytes([first, len(body)]) + body

    def connect(self) -> socket.socket:
        self.close()
        self.socket = socket.create_connection(('127.0.0.1', self.port), 5)
        self.socket.settimeout(30)
        self.received = b''
        self.socket.sendall(self.packet(0x10, b'\0\4MQTT\4\xc0\0\x3c\0\6sender\0\4door\0\6secret'))  # a session that is kept
        if self.receive(self.socket)[3] != 0:
            raise ConnectionError('refused')
        for body in self.unacknowledged.values():
            self.resent += 1
            self.socket.sendall(self.packet(0x3A, body))
        return self.socket

    def receive(self, connection: socket.socket) -> bytes:
        """CONNACK or PUBACK: both have four bytes."""
        while len(self.received) < 4:
            data = connection.recv(4096)
            if not data:
                raise ConnectionError('closed')
            self.received += data
        packet, self.received = self.received[:4], self.received[4:]
        return packet

    def publish(self, connection: socket.socket) -> None:
        topic = f'events/{TOPIC}/sender'.encode()
        number = self.next
        body = len(topic).to_bytes(2, 'big') + topic + number.to_bytes(2, 'big') + b'{"at":%d}' % number
        self.unacknowledged[number] = body
        self.next += 1
        connection.sendall(self.packet(0x32, body))

    def send(self, count: int) -> None:
        """So many more events, and waits until all are acknowledged."""
        last = self.next + count
        while self.next < last or self.unacknowledged:
            try:
                connection = self.socket or self.connect()
                while self.next < last and len(self.unacknowledged) < self.WINDOW:
                    self.publish(connection)
                packet = self.receive(connection)
                if packet[:2] != b'\x40\x02':
                    raise Trouble(f'expected a PUBACK, got {packet!r}')
                del self.unacknowledged[int.from_bytes(packet[2:], 'big')]
            except OSError:
                self.close()
                time.sleep(0.05)

    def cut(self, count: int, stays: float) -> None:
        """Publishes so many, and goes after so many seconds without having read an acknowledgement."""
        assert self.socket
        for _ in range(count):
            self.publish(self.socket)
        time.sleep(stays)
        self.close()

    def close(self) -> None:
        if self.socket:
            self.socket.close()
        self.socket = None


def resends(args: argparse.Namespace) -> dict[str, object]:
    chance = random.Random(args.seed)
    with ProxiedSite(args, 'resends') as world:
        # Without an uplink a few events wait 100 ms for more before they are written: some are acknowledged when the
        # connection is cut, and some are not.
        world.site.link.cut()
        device = Device(world.site.mqtt_port)
        device.send(4 * device.WINDOW)  # that it counts its packet ids up shows after some messages
        for k in range(200 if args.long else 40):
            device.send(device.WINDOW)
            device.cut(5, chance.uniform(0, 0.2))
            if k % 10 == 9:
                world.restart_mosquitto()
        device.send(device.WINDOW)
        device.close()
        world.site.link.restore()
        world.await_agent()
        there = collections.Counter(value['at'] for _, value in world.in_log())
        missing = set(range(1, device.next)) - set(there)
        result: dict[str, object] = {
            'made': device.next - 1,
            'there': there.total(),
            'sent_again': device.resent,
            'missing': len(missing),
            'repeated': there.total() - len(there),
        }
        result['good'] = not missing and result['repeated'] == 0 and device.resent > 0
        return result


def offline(args: argparse.Namespace) -> dict[str, object]:
    events = 1_000_000 if args.long else 50_000
    with ProxiedSite(args, 'offline') as world:
        world.site.link.cut()
        begin = time.monotonic()
        # All of it is due within a second: acknowledgements alone slow the devices down.
        ledger = world.play(
            'plain',
            '--model-thermostats',
            1000,
            '--model-interval-ms',
            1000,
            '--model-people',
            0,
            '--duration',
            '1s',
            '--speed',
            events // 950,
        )  # some thermostats have nothing to say
        world.await_devices()
        seconds = time.monotonic() - begin
        world.site.link.restore()
        world.await_agent()
        result = compare(world, ledger)
        result['good'] = result['missing'] == 0 and result['repeated'] == 0
        result['acknowledged_per_second'] = int(int(str(result['made'])) / seconds)
        return result


SCENARIOS: dict[str, Callable[[argparse.Namespace], dict[str, object]]] = {
    'kills': lambda args: kills(args, 'plain'),
    'kills-numbered': lambda args: kills(args, 'numbered'),
    'resends': resends,
    'offline': offline,
}


def main() -> int:
    parser = harness.parser(__doc__)
    parser.add_argument('--alone', action='store_true')
    parser.add_argument('--long', action='store_true')
    parser.add_argument('--seed', type=int, default=1, help='of the times between kills and cuts')
    parser.add_argument('--base-port', type=int, default=9092)
    parser.add_argument('scenarios', nargs='*', metavar='SCENARIO', help=', '.join(SCENARIOS))
    args = parser.parse_args()
    if unknown := set(args.scenarios) - set(SCENARIOS):
        parser.error(f'no scenario {", ".join(sorted(unknown))}; there are {", ".join(SCENARIOS)}')
    try:
        find_mosquitto()
    except Trouble as error:
        harness.skip(str(error))
    if not has_librdkafka():
        harness.skip('python3-confluent-kafka is not installed')
    good = True
    for name in args.scenarios or SCENARIOS:
        begin = time.monotonic()
        try:
            result = SCENARIOS[name](args)
        except Trouble as error:
            say(f'{name}: {error}')
            result = {'good': False}
        print(f'{name}: {json.dumps(result)} in {time.monotonic() - begin:.0f} s', flush=True)
        good = good and bool(result['good'])
    return 0 if good else 1


if __name__ == '__main__':
    sys.exit(main())
