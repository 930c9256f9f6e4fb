"""How long the last wave of `edgelog fleet apply` takes to reach its sites.

The command, the signer, the broker, the gateway and Mosquitto are real, and run on this machine. The sites are
simulated: each has its own MQTT connection, without TLS, and reports every order as applied at once. The time runs from
the end of the wave before, so it includes signing.
"""

import hashlib
import json
import resource
import selectors
import socket
import statistics
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from procs import Process, find_mosquitto, port_answers, programs, ready, say

from tests.agent.mqtt_wire import PUBLISH, packet, short, sized, text
from tests.support import harness

CALL, REPORT_REQUEST, REPORT, ORDER = 3, 4, 5, 6
HEARTBEAT = b'\1' + text('0.4.0')
BUNDLE = '[[input]]\nname = "site"\nmapping = "own.toml"\nfilters = ["zigbee2mqtt/${agent}/#"]\n\n[stream.doors]\npriority = %d\n'


def short_hash(document: bytes) -> str:
    return hashlib.sha256(document).hexdigest()[:12]


class Site:
    def __init__(self, name: str, port: int) -> None:
        self.name, self.unread, self.order, self.asked, self.ordered_at = name, b'', '', 0, 0.0
        self.report: dict[str, object] = {'version': '0.4.0', 'site': name, 'run': 'r', 'managed': True}
        self.socket = socket.create_connection(('127.0.0.1', port), 60)
        self.socket.sendall(
            packet(0x10, text('MQTT') + b'\5\2' + short(3600) + b'\0' + text(name))
            + packet(0x82, short(1) + b'\0' + text(f'edgelog/1/ack/{name}') + b'\0')
        )
        self.heartbeat()

    def publish(self, payload: bytes, **properties: str) -> None:
        properties['is'] = f'r,{short_hash(json.dumps(self.report).encode())},{self.order}'
        encoded = b''.join(b'\x26' + text(name) + text(value) for name, value in properties.items())
        self.socket.sendall(packet(0x30, text(f'edgelog/1/hb/{self.name}') + sized(encoded) + payload))

    def heartbeat(self) -> None:
        self.asked += 1
        figures = struct.pack('>qbqi', int(time.time() * 1000), 1, 1 << 30, 0)
        self.publish(HEARTBEAT + figures, pulse='900', ask=str(self.asked), at='')

    def take(self, payload: bytes) -> None:
        if payload[0] == REPORT_REQUEST:
            self.publish(bytes([REPORT]) + json.dumps(self.report).encode())
        if payload[0] == ORDER and short_hash(payload[1:]) != self.order:
            self.order, self.ordered_at = short_hash(payload[1:]), time.monotonic()
            serial = json.loads(payload.partition(b'\n')[2])['serial']
            self.report['last'] = {'serial': serial, 'state': 'applied', 'messages': 1}
        if payload[0] in (CALL, ORDER):
            self.heartbeat()

    def read(self) -> None:
        self.unread += self.socket.recv(1 << 16)
        while end := next((at for at in range(1, min(5, len(self.unread))) if self.unread[at] < 128), 0):
            size = sum((byte & 127) << 7 * place for place, byte in enumerate(self.unread[1 : end + 1]))
            first, body = self.unread[0], self.unread[end + 1 : end + 1 + size]
            if len(body) < size:
                return
            self.unread = self.unread[end + 1 + size :]
            if first >> 4 == PUBLISH:
                self.take(body[3 + int.from_bytes(body[:2], 'big') :])  # behind the topic, and no properties


class Sites:
    def __init__(self, count: int, port: int, kind: type[Site] = Site) -> None:
        self.selector = selectors.DefaultSelector()
        self.all: list[Site] = []
        for number in range(count):
            self.all.append(kind(f'site-{number:05}', port))
            self.selector.register(self.all[-1].socket, selectors.EVENT_READ, self.all[-1])
            self.serve(0)

    def serve(self, seconds: float) -> None:
        for key, _ in self.selector.select(seconds):
            key.data.read()

    def serve_until(self, condition: Callable[[], bool], what: str, period: float) -> None:
        give_up = time.monotonic() + 900
        while not condition():
            if time.monotonic() > give_up:
                raise SystemExit(f'not in time: {what}')
            ask_at = time.monotonic() + period
            while time.monotonic() < ask_at:
                self.serve(0.02)


def one_rollout(sites: Sites, command: list[str], output: Path) -> tuple[int, float, float]:
    """The sites of the last wave, and the seconds until the last has its order and until the command has ended."""
    wave_ends: list[float] = []
    with output.open('w') as out, subprocess.Popen(command, stdout=out, stderr=subprocess.DEVNULL) as process:

        def has_ended() -> bool:
            ended = process.poll() is not None
            wave_ends.extend([time.monotonic()] * (output.read_text().count('wave ') - len(wave_ends)))
            return ended

        sites.serve_until(has_ended, 'the rollout ends', 0.02)
    if process.returncode != 0:
        raise SystemExit(output.read_text())
    last = [site.ordered_at - wave_ends[-2] for site in sites.all if site.ordered_at > wave_ends[-2]]
    return len(last), max(last), wave_ends[-1] - wave_ends[-2]


def measure(bin_dir: Path, folder: Path, count: int, rounds: int, started: list[Process]) -> None:
    kafka, mqtt, admin, gateway = (f'127.0.0.1:{harness.free_port()}' for _ in range(4))
    port = int(mqtt.partition(':')[2])
    (folder / 'mosquitto.conf').write_text(
        f'user root\nlistener {port} 127.0.0.1\nallow_anonymous true\nlog_type error\nmax_queued_messages 50000\n'
    )
    subprocess.run(
        [bin_dir / 'edgelog-enrol', 'init', '127.0.0.1', '--dir', folder / 'enrol', '--mosquitto-dir', folder / 'unused'],
        check=True,
        capture_output=True,
    )
    for name, command in {
        'mosquitto': [find_mosquitto(), '-c', folder / 'mosquitto.conf'],
        'broker': [bin_dir / 'edgelog-broker', '--data', folder / 'log', '--listen', kafka, '--admin', admin],
        'gateway': [bin_dir / 'edgelog-gateway', '--brokers', kafka, '--mqtt', mqtt, '--admin', gateway],
    }.items():
        started.append(Process(name, command, folder / f'{name}.log').start())
    harness.wait_until(lambda: port_answers(port) and ready(f'http://{gateway}'), 'the server is ready', 120, started)
    sites, edgelog = Sites(count, port), [str(bin_dir / 'edgelog'), '--brokers', kafka]

    def lines(*words: str) -> int:
        return subprocess.run([*edgelog, *words], capture_output=True, check=False).stdout.count(b'\n')

    sites.serve_until(
        lambda: lines('consume', 'edgelog.sites', '--from', 'start') >= count and lines('agent', 'list', '--names') >= count,
        'all sites are listed',
        3,
    )
    say(f'{count:,} sites are online')
    (folder / 'fleet/b').mkdir(parents=True)
    (folder / 'fleet/sites.csv').write_text('agent,bundle\n' + ''.join(f'{site.name},b\n' for site in sites.all))
    (folder / 'fleet/b/own.toml').write_text((harness.ROOT / 'edge-agent/mappings/zigbee2mqtt.toml').read_text())
    results = []
    for number in range(rounds):
        (folder / 'fleet/b/bundle.toml').write_text(BUNDLE % number)
        results.append(
            one_rollout(
                sites,
                [*edgelog, 'fleet', 'apply', str(folder / 'fleet'), '--dir', str(folder / 'enrol'), '--allow-idle'],
                folder / 'apply.out',
            )
        )
        say('last wave: {:,} sites had their orders after {:.1f} s, and had reported after {:.1f} s'.format(*results[-1]))
    print(
        json.dumps(
            {
                'last_wave_sites': results[0][0],
                'order_bytes': (folder / 'fleet/b/own.toml').stat().st_size,
                'reached_s': round(statistics.median(result[1] for result in results), 1),
                'reported_s': round(statistics.median(result[2] for result in results), 1),
            }
        )
    )


def main() -> None:
    parser = harness.parser(__doc__)
    parser.add_argument('--sites', type=int, default=11_112, help='the last wave has nine tenths of them (default: 11112)')
    parser.add_argument('--rounds', type=int, default=3)
    parser.set_defaults(bin=None)  # then they are built
    args = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < args.sites + 200:
        harness.skip(f'only {most} open files are allowed')
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    started: list[Process] = []
    with tempfile.TemporaryDirectory(prefix='edgelog-bench.') as folder:
        try:
            measure(programs(args.bin), Path(folder), args.sites, args.rounds, started)
        finally:
            for process in reversed(started):
                process.stop()


if __name__ == '__main__':
    main()
