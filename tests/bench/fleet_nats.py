"""What an event of a large fleet costs the server, beside NATS: ./run bench gateway --only nats

10,000 sites send one event a second each, over a TLS connection with a certificate of their own, and wait for its
acknowledgement. Events are due in 500 even slots a second, and latency counts from then. A consumer without TLS follows all
the time, and checks that each site's events arrive once and in order. Both sides get the same JSON, the same certificates,
and the key exchange that this system's OpenSSL chooses. Go chooses its cipher itself.

- edgelog is Mosquitto as `edgelog-enrol init` sets it up, a gateway and a broker with their defaults, and a topic of 12
  partitions. The consumer is librdkafka with its defaults. The broker syncs before it acknowledges.
- NATS is one server with JetStream as it ships, which syncs every two minutes. It has one stream in files, a subject for each
  site, and an ordered consumer, which sends no acknowledgements. It verifies the certificates, but checks no rights and
  looks for no repeats; edgelog does both.

The sites enrol once, and connect once to each side. The sides then take turns: one window to warm up, and three that count.
A window ends when the consumer has all its events. The figure is the processor time of the server's processes in that window,
the kernel's share included, divided by its events. The sites and consumers run on the same machine and do not count.
"""

import contextlib
import importlib.util
import json
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from procs import Process, Trouble, port_answers, ready, say, wait_until, write_text

from tests.bench import gateway, natscluster
from tests.bench.rounds import Figure
from tests.enrol.enrolled_server import EnrolledServer

PARTITIONS, WINDOWS, WINDOW_SECONDS = 12, 3, 10
NATS_CONFIG = """listen: 127.0.0.1:{port}
jetstream {{ store_dir: "{data}" }}
tls {{ ca_file: "{files}/ca.pem", cert_file: "{files}/server.pem", key_file: "{files}/server.key", verify: true }}
allow_non_tls: true  # for the consumer
"""
Figures = dict[str, float]


class Follower(threading.Thread):
    """Consumes the topic as it grows. Each site numbers its events from 0."""

    def __init__(self, brokers: str) -> None:
        super().__init__(daemon=True)
        self.brokers, self.stopping = brokers, False
        self.in_order = self.others = 0

    def run(self) -> None:
        from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

        consumer = Consumer({'bootstrap.servers': self.brokers, 'group.id': 'bench', 'enable.auto.commit': False})
        consumer.assign([TopicPartition('events', index, OFFSET_BEGINNING) for index in range(PARTITIONS)])
        expected: dict[bytes, int] = {}
        while not self.stopping:
            for message in consumer.consume(10_000, 0.05):
                if message.error():
                    say(f'  reading the log: {message.error()}')
                elif (number := json.loads(message.value())['n']) >= expected.get(message.key(), 0):
                    expected[message.key()] = number + 1
                    self.in_order += 1
                else:
                    self.others += 1
        consumer.close()

    def stop(self) -> None:
        self.stopping = True
        self.join()


class Side:
    """A server's processes, and the program that plays its sites. Without a follower, that program also consumes."""

    def __init__(self, name: str, pids: dict[str, int], sites: subprocess.Popen[str], follower: Follower | None = None) -> None:
        self.name, self.pids, self.sites, self.follower = name, pids, sites, follower
        self.made = 0
        self.read_report()

    def read_report(self) -> Figures:
        if not (line := self.sites.stdout.readline()):
            raise Trouble(f'the sites of {self.name} have ended early')
        return json.loads(line)

    def await_consumer(self, follower: Follower) -> Figures:
        with contextlib.suppress(Trouble):  # What is missing then counts as lost.
            wait_until(lambda: follower.in_order >= self.made, 'the consumer has all events', 60)
        return {'lost': self.made - follower.in_order, 'repeated': follower.others}

    def window(self, seconds: int) -> Figures:
        before = {name: gateway.cpu_seconds(pid) for name, pid in self.pids.items()}
        print(seconds, file=self.sites.stdin, flush=True)
        got = self.read_report()
        self.made += got['events']
        if self.follower:
            got |= self.await_consumer(self.follower)
        spent = {f'{name}_us': (gateway.cpu_seconds(pid) - before[name]) * 1e6 / got['events'] for name, pid in self.pids.items()}
        if got['lost'] or got['repeated'] or got.get('disconnects'):
            raise Trouble(f'{self.name}: expected each event once, over connections that last; found {got}')
        figures = {**spent, 'server_us': sum(spent.values()), 'p50_ms': got['p50_ms'], 'p99_ms': got['p99_ms']}
        say(f'  {self.name}: {got["events"]} events, ' + ', '.join(f'{key} {value:.1f}' for key, value in figures.items()))
        return figures

    def summary(self, windows: Sequence[Figures]) -> dict[str, Any]:
        memory = {f'{name}_mb': gateway.peak_mb(pid) for name, pid in self.pids.items()}
        medians = {key: f'{Figure([window[key] for window in windows]):.1f}' for key in windows[0]}
        return {**medians, **memory, 'server_mb': round(sum(memory.values())), 'consumed': self.made}


@contextlib.contextmanager
def playing(*command: object) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as sites:
        try:
            yield sites
        finally:
            sites.kill()


class Comparison(contextlib.ExitStack):
    """Starts both sides in `data`, and stops them at its end. Each site sends `rate` events a second."""

    def __init__(self, programs: Path, data: Path, port: int, count: int, rate: int = 1) -> None:
        super().__init__()
        self.programs, self.data, self.count, self.rate = programs, data, count, rate
        self.brokers, self.admin, self.nats_port = f'127.0.0.1:{port}', f'127.0.0.1:{port + 1}', port + 20
        self.certificates = data / 'sites'
        self.broker = Process(
            'broker',
            [programs / 'edgelog-broker', '--data', data / 'broker', '--listen', self.brokers, '--admin', self.admin],
            data / 'broker.log',
        )
        self.server = EnrolledServer(programs, data, port + 10, self.brokers, gateway_flags=['--topics', f'events:{PARTITIONS}'])

    def start_server(self) -> None:
        self.callback(self.broker.start().stop)
        wait_until(lambda: ready(f'http://{self.admin}'), 'the broker is ready', 30, [self.broker])
        self.callback(self.server.stop)
        self.server.start()

    def connect_edgelog(self) -> Side:
        say('  the sites connect to edgelog')
        follower = Follower(self.brokers)
        follower.start()
        self.callback(follower.stop)
        sites = playing(
            self.programs / 'edgelog-sites', 'windows', self.certificates, self.server.mqtt_port, self.count, self.rate
        )
        pids = {'mosquitto': self.server.mosquitto_pid(), 'gateway': self.server.gateway.pid, 'broker': self.broker.pid}
        return Side('edgelog', pids, self.enter_context(sites), follower)

    def connect_nats(self, group: str) -> Side:
        say('  the sites connect to NATS')
        config = NATS_CONFIG.format(port=self.nats_port, data=self.data / 'nats', files=self.server.files)
        command = [natscluster.CACHE / 'nats-server', '-c', write_text(self.data / 'nats.conf', config)]
        server = Process('nats-server', command, self.data / 'nats.log').start()
        self.callback(server.kill)
        wait_until(lambda: port_answers(self.nats_port), 'NATS listens', 30, [server])
        flags = {'server': f'127.0.0.1:{self.nats_port}', 'folder': self.certificates, 'sites': self.count, 'rate': self.rate}
        sites = playing(natscluster.CACHE / 'nats-sites', f'-key-exchange={group}', *(f'-{k}={v}' for k, v in flags.items()))
        return Side('NATS', {'nats': server.pid}, self.enter_context(sites))


def take_turns(bench: Any, sides: Sequence[Side], seconds: int) -> list[float]:
    """Returns each side's median processor time for an event."""
    say(f'  one window of {seconds} s each to warm up, then {WINDOWS} that count')
    turns = [[side.window(seconds) for side in sides] for _ in range(1 + WINDOWS)][1:]
    by_side = list(zip(*turns, strict=True))
    for side, windows in zip(sides, by_side, strict=True):
        bench.note(f'fleet, {side.name}', **side.summary(windows))
    return [Figure([window['server_us'] for window in windows]).median for windows in by_side]


def nats(bench: Any) -> None:
    if not importlib.util.find_spec('confluent_kafka'):
        raise Trouble(f'{sys.executable} lacks confluent_kafka, which consumes the log: use ./run bench')
    count = gateway.site_count(bench)
    gateway.check_room_for(count)
    natscluster.Nats.fetch_server()
    natscluster.go('build', '-o', natscluster.CACHE / 'nats-sites', './sites', where=natscluster.CLIENT)
    say(f'nats: {count} sites with one event a second each, at edgelog and at NATS {natscluster.VERSION}')
    bench.dir.mkdir(parents=True, exist_ok=True)
    bench.dir.chmod(0o755)
    with Comparison(bench.bin, bench.dir / 'nats', bench.args.base_port, count) as both:
        both.server.set_up('init', '127.0.0.1')
        both.start_server()
        gateway.enrol_sites(bench, both.server, count, both.certificates)
        group = gateway.key_exchange(both.certificates, both.server.mqtt_port)
        # NATS first: edgelog-sites does not serve its connections between windows.
        theirs, ours = both.connect_nats(group), both.connect_edgelog()
        our_us, their_us = take_turns(bench, [ours, theirs], 3 if bench.args.quick else WINDOW_SECONDS)
    bench.note('fleet', '1.3 times', key_exchange=group, events_for_a_processor_second_beside_nats=round(their_us / our_us, 2))


PARTS = {'nats': nats}
