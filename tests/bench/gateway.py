"""Figures of a gateway that many sites share, and of one site far away; see run.py.

Thousands of sites are synthetic, since two cores cannot carry ten thousand real agents. In `small` and `back`,
edgelog-agents also takes the place of Mosquitto; in `tls`, edgelog-sites connects to a real one, beside up to 100 real
agents. The gateway and the
broker are the real programs. A gateway is judged by the processor time that a batch costs it, which other
processes on the machine do not change.

In `tls`, Mosquitto is the limit. It needs an open file for each site and has one thread, which TLS handshakes keep busy while
the sites return, so more cores carry few more sites. The sites fill a small machine, and their delay then varies widely.

`tls` then kills Mosquitto three times, leaves it down for 5 s, and gives medians. Times count from when its port is open again:

- `back_s`: until each synthetic site has its topics from the gateway, and each real agent is connected.
- `handshakes_s`: Mosquitto's processor time, in user space and kernel, while the sites connect for the first time, twenty at
  a time and without events. It covers TLS, login, subscription and the first heartbeat with its answer, and no failed attempt.
  It is scaled up for the real agents, which connect earlier. `back_to_handshakes` is the ratio of the two.
- `smoke_s`: until a consumer has the smoke of five real agents, the slowest of them. They get it halfway through the outage, in
  a stream that has no priority.
- `later_smoke_s`: the same for five others that get theirs 5 s after the server is back, counted from then.
- `mosquitto_cpu_s` and `sites_cpu_s`: what the return cost the server and the synthetic sites, events included. The sites share
  one thread, so they bound `back_s` where their figure is the larger.
"""

import contextlib
import importlib.util
import json
import os
import re
import resource
import signal
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from procs import Process, Trouble, port_answers, ready, say, wait_until

from tests.bench.fairness import fair
from tests.bench.far import FarLink
from tests.bench.real_agents import SMOKE_TOPIC, RealAgents, SmokeWatch
from tests.enrol.enrolled_server import EnrolledServer

TICKS = os.sysconf('SC_CLK_TCK')
EVENT_INTERVALS = {'quiet': 60, 'busy': 1}  # seconds; a quiet site has about as many events as the recorded house
KILLS = 3
DOWN_SECONDS, LATER_SMOKE_SECONDS, REST_SECONDS = 5, 5, 5
SMOKING_SITES = 5


def cpu_seconds(pid):
    fields = open(f'/proc/{pid}/stat').read().rpartition(')')[2].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


def peak_mb(pid):
    line = next(line for line in open(f'/proc/{pid}/status') if line.startswith('VmHWM:'))
    return round(int(line.split()[1]) / 1024, 1)


class Fleet:
    """A broker, a gateway, and edgelog-agents between them."""

    def __init__(self, bench, name, partitions):
        ports = bench.stack(name).ports
        self.bench, self.ports, self.data = bench, ports, bench.dir / name
        self.admins = [f'http://127.0.0.1:{port}' for port in (ports.broker_admin, ports.gateway_admin)]
        self.broker = Process(
            'broker',
            [
                bench.bin / 'edgelog-broker',
                '--data',
                self.data / 'broker',
                '--listen',
                f'127.0.0.1:{ports.kafka}',
                '--admin',
                f'127.0.0.1:{ports.broker_admin}',
            ],
            self.data / 'broker.log',
        )
        self.gateway = Process(
            'gateway',
            [
                bench.bin / 'edgelog-gateway',
                '--brokers',
                f'127.0.0.1:{ports.kafka}',
                '--mqtt',
                f'127.0.0.1:{ports.mqtt}',
                '--admin',
                f'127.0.0.1:{ports.gateway_admin}',
                '--topics',
                f'events:{partitions}',
            ],
            self.data / 'gateway.log',
        )

    def run(self, **plan):
        """Gives what edgelog-agents counted, and the gateway's processor time for a batch in microseconds."""
        flags = [word for key, value in plan.items() for word in (f'--{key.replace("_", "-")}', str(value))]
        self.broker.start()
        agents = subprocess.Popen(
            [self.bench.bin / 'edgelog-agents', '--port', str(self.ports.mqtt), *flags], stdout=subprocess.PIPE, text=True
        )
        try:
            wait_until(lambda: ready(self.admins[0]), 'the broker is ready', 30, [self.broker])
            if agents.stdout.readline() != 'listening\n':
                raise Trouble(f'port {self.ports.mqtt} is taken')
            self.gateway.start()
            line = agents.stdout.readline()
            spent, most = cpu_seconds(self.gateway.pid), peak_mb(self.gateway.pid)
            agents.wait()
            got = json.loads(line)
            got['batches_per_s'] = round(got['answered'] / got['seconds'])
            got['gateway_us_per_batch'] = round(spent * 1e6 / max(1, got['answered']), 1)
            got['gateway_mb'] = most
            return got
        finally:
            agents.kill()
            self.gateway.stop()
            self.broker.stop()


def small(bench):
    """As many batches of one event as go through, from 1,000 and from 10,000 sites."""
    for agents in (1000, 10_000):
        batches = (100_000 if bench.args.quick else 1_000_000) // agents
        say(f'small: {agents} sites, {batches} batches of one event each')
        fleet = Fleet(bench, f'small-{agents}', partitions=12)
        figures = fleet.run(agents=agents, batches=batches, interval_ms=0, spread_ms=0, seconds=120)
        bench.note(f'small {agents}', '20 us a batch', **figures)


def back(bench):
    """Sites that return at once after an hour, with one event a second in their backlog."""
    for agents in (1000, 10_000):
        say(f'back: {agents} sites return at once, each with 3,600 events')
        fleet = Fleet(bench, f'back-{agents}', partitions=12)
        bench.note(
            f'back {agents}', 'none sent again', **fleet.run(agents=agents, events=1200, batches=3, interval_ms=0, seconds=120)
        )


def enrol_sites(bench, server: EnrolledServer, count: int, folder: Path) -> None:
    began, step = time.monotonic(), 500
    folder.mkdir()

    def enrol(first: int) -> None:
        names = [f'site-{i:05}' for i in range(first, min(first + step, count))]
        codes = server.run('invite', '--code-only', *names)
        subprocess.run([bench.bin / 'edgelog-sites', 'enrol', folder], input=codes, text=True, check=True)
        say(f'  sites {first + 1} to {first + len(names)} are enrolled')

    enrol(0)  # alone, since it also writes ca.pem
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(enrol, range(step, count, step)))
    bench.note(
        f'tls {count} enrolment', sites_per_s=round(count / (time.monotonic() - began)), service_mb=peak_mb(server.service.pid)
    )


def check_log(brokers: str, partitions: int, made: int) -> dict[str, int]:
    """Each site numbers its events from 0; the log must have them in that order."""
    from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

    consumer = Consumer(
        {'bootstrap.servers': brokers, 'group.id': 'bench', 'enable.auto.commit': False, 'enable.partition.eof': True}
    )
    consumer.assign([TopicPartition('events', index, OFFSET_BEGINNING) for index in range(partitions)])
    expected: dict[bytes, int] = {}
    ended, in_order, others = set(), 0, 0
    while len(ended) < partitions:
        for message in consumer.consume(10_000, 0.5):
            if error := message.error():
                if error.code() != KafkaError._PARTITION_EOF:
                    raise Trouble(f'reading the log: {error}')
                ended.add(message.partition())
            elif (number := json.loads(message.value())['n']) >= expected.get(message.key(), 0):
                expected[message.key()] = number + 1
                in_order += 1
            else:
                others += 1
    consumer.close()
    return {'in_log': in_order + others, 'lost': made - in_order, 'repeated': others}


def site_count(bench) -> int:
    return bench.args.sites or (1000 if bench.args.quick else 10_000)


def key_exchange(folder: Path, port: int) -> str:
    """The group that this system's OpenSSL settings make a site choose. P-384 costs Mosquitto twice as much as X25519."""
    own = folder / 'site-00000.pem'
    said = subprocess.run(
        [
            'openssl',
            's_client',
            '-brief',
            '-connect',
            f'127.0.0.1:{port}',
            '-CAfile',
            folder / 'ca.pem',
            '-cert',
            own,
            '-key',
            own,
        ],
        input='',
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    ).stderr
    if not (found := re.search(r'(?:Temp Key|Negotiated TLS1.3 group): (?:ECDH, )?([\w-]+)', said)):
        raise Trouble(f'openssl s_client names no key exchange: {said.strip()}')
    return {'secp384r1': 'P-384', 'prime256v1': 'P-256'}.get(found[1], found[1])


def check_room_for(count: int) -> None:
    """Each site needs a port of its own, and an open file both in edgelog-sites and in Mosquitto."""
    low, high = map(int, Path('/proc/sys/net/ipv4/ip_local_port_range').read_text().split())
    if high - low < count + 1000:
        raise Trouble(
            f'{count} sites need more local ports than {low} to {high}: run '
            '`sysctl net.ipv4.ip_local_port_range="10000 65535"`, and pass --base-port 9092'
        )
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files < count + 1000:
        raise Trouble(f'{count} sites need more open files than {files}: raise the hard limit (`ulimit -Hn`)')


def next_phase(sites: subprocess.Popen[str]) -> dict[str, int]:
    if not (line := sites.stdout.readline()):
        raise Trouble('edgelog-sites has ended early')
    return json.loads(line)


def boottime() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def kill_and_return(
    server: EnrolledServer, sites: subprocess.Popen[str], real: RealAgents, watch: SmokeWatch
) -> dict[str, float]:
    os.kill(server.mosquitto_pid(), signal.SIGKILL)
    server.mosquitto.child.wait()
    time.sleep(DOWN_SECONDS / 2)
    smoke = real.raise_smoke(SMOKING_SITES)
    time.sleep(DOWN_SECONDS / 2)
    sites_spent = cpu_seconds(sites.pid)
    server.mosquitto.start()
    while not port_answers(server.gateway_port):  # Mosquitto opens both ports together
        server.mosquitto.must_run()
        time.sleep(0.01)
    opened, opened_wall = boottime(), time.time()
    time.sleep(LATER_SMOKE_SECONDS)
    later, later_smoke = time.time(), real.raise_smoke(SMOKING_SITES)
    phase = next_phase(sites)
    spent = {'mosquitto_cpu_s': cpu_seconds(server.mosquitto_pid()), 'sites_cpu_s': cpu_seconds(sites.pid) - sites_spent}
    figures = {
        'back_s': max(phase.pop('back_at_ms') / 1000 - opened, real.connected_since(opened_wall) - opened_wall),
        'caught_up_s': phase.pop('caught_up_at_ms') / 1000 - opened,
        **spent,
    }
    if real.agents:
        figures['smoke_s'] = watch.arrival_of(smoke) - opened_wall
        figures['later_smoke_s'] = watch.arrival_of(later_smoke) - later
    return {**{name: round(value, 1) for name, value in figures.items()}, **phase}


def drive_sites(
    bench, server: EnrolledServer, broker: Process, sites: subprocess.Popen[str], real: RealAgents, *, pace: str
) -> dict[str, float]:
    """Follows the phases of edgelog-sites, which has just started, and gives the figures of the returns."""
    count = site_count(bench)
    pids = {'mosquitto': server.mosquitto_pid(), 'gateway': server.gateway.pid, 'broker': broker.pid, 'sites': sites.pid}
    idle = cpu_seconds(pids['mosquitto'])
    connected = next_phase(sites)['connected']
    handshakes = (cpu_seconds(pids['mosquitto']) - idle) * count / connected
    real.begin(EVENT_INTERVALS[pace])
    say(f'  all are connected, and send; their handshakes took Mosquitto {handshakes:.1f} s')
    began, before = time.monotonic(), {name: cpu_seconds(pid) for name, pid in pids.items()}
    steady = next_phase(sites)
    took = time.monotonic() - began
    cores = {f'{name}_cores': round((cpu_seconds(pid) - before[name]) / took, 2) for name, pid in pids.items()}
    bench.note(
        f'tls {count} {pace} steady',
        'p99 below 1 s',
        **steady,
        **cores,
        mosquitto_mb=peak_mb(pids['mosquitto']),
        gateway_mb=peak_mb(pids['gateway']),
        real_agents=len(real.agents),
        their_largest_backlog=real.largest_backlog(),
    )
    returns = []
    with contextlib.closing(SmokeWatch(f'127.0.0.1:{bench.args.base_port}')) as watch:
        for kill in range(KILLS):
            time.sleep(REST_SECONDS if kill else 0)
            say(f'  Mosquitto is killed, {kill + 1} of {KILLS}')
            returns.append(kill_and_return(server, sites, real, watch))
            say('    ' + ', '.join(f'{name} {value}' for name, value in returns[-1].items()))
    real.drain()
    medians = {name: statistics.median(one[name] for one in returns) for name in returns[0]}
    return {
        'back_to_handshakes': round(medians['back_s'] / handshakes, 2),
        'handshakes_s': round(handshakes, 1),
        **medians,
        'made': returns[-1]['made'] + real.made,
    }


def tls(bench) -> None:
    tls_at(bench, 'quiet' if bench.args.quiet else 'busy')


def tls_at(bench, pace: str) -> None:
    """Enrolled sites at a real Mosquitto, with one event a second or a minute each; then all reconnect at once. Latency is from
    when an event is due until the site has the log's answer."""
    if not importlib.util.find_spec('confluent_kafka'):
        raise Trouble(f'{sys.executable} lacks confluent_kafka, which checks the log at the end: use ./run bench')
    count, partitions = site_count(bench), 12
    real_count = min(100, count // 100) if bench.args.real_agents is None else min(bench.args.real_agents, count - 1)
    check_room_for(count)
    say(f'tls: {count} {pace} sites, each with its own certificate and connection; {real_count} are real agents')
    data, port = bench.dir / f'tls-{pace}', bench.args.base_port
    bench.dir.mkdir(parents=True, exist_ok=True)
    bench.dir.chmod(0o755)
    brokers, admin = f'127.0.0.1:{port}', f'127.0.0.1:{port + 1}'
    broker = Process(
        'broker',
        [bench.bin / 'edgelog-broker', '--data', data / 'broker', '--listen', brokers, '--admin', admin],
        data / 'broker.log',
    ).start()
    topics = f'events:{partitions},{SMOKE_TOPIC}:1'
    server = EnrolledServer(bench.bin, data, port + 10, brokers, gateway_flags=['--topics', topics])
    try:
        wait_until(lambda: ready(f'http://{admin}'), 'the broker is ready', 30, [broker])
        enrol_sites(bench, server.set_up('init', '127.0.0.1').start(), count, data / 'sites')
        group = key_exchange(data / 'sites', server.mqtt_port)
        say(f'  the key exchange is {group}')
        command = [
            bench.bin / 'edgelog-sites',
            'run',
            data / 'sites',
            server.mqtt_port,
            count - real_count,
            20 if bench.args.quick else 30,
            EVENT_INTERVALS[pace],
            KILLS,
        ]
        real = RealAgents(
            bench.bin / 'edgelog-agent',
            data / 'sites',
            [f'site-{i:05}' for i in range(count - real_count, count)],
            server.mqtt_port,
            port + 100,
        )
        with contextlib.ExitStack() as running:
            running.callback(real.stop)
            real.wait_until_ready()
            sites = running.enter_context(subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True))
            running.callback(sites.kill)
            figures = drive_sites(bench, server, broker, sites, real, pace=pace)
        bench.note(
            f'tls {count} {pace} reconnect',
            'back within 1.2 times the handshakes, smoke within 5 s, nothing lost or repeated',
            key_exchange=group,
            **figures,
            **check_log(brokers, partitions, figures['made']),
        )
    finally:
        server.stop()
        broker.stop()


def far(bench):
    """One site at three rates and three distances: how old an event is at a Kafka consumer, and its bytes on the uplink.
    The agent's settings are the defaults."""
    for rate in (1, 100, 1000):
        for round_trip in (1, 50, 300):
            seconds = (10 if rate > 1 else 20) // (2 if bench.args.quick else 1)
            say(f'latency: {rate} events/s, {round_trip} ms of round trip, {seconds} s')
            name = f'latency-{rate}-{round_trip}'
            stack = bench.stack(name)
            with stack:
                stack.start()
                link = FarLink(bench.uplink_port, round_trip)
                site, site_port, device_port = bench.site(name, stack)
                agent = bench.agent(name, stack, '0s', site_port, link.port).start()
                try:
                    wait_until(lambda: ready(bench.agent_admin), 'the agent is ready', 60, [agent])
                    # The first event of a stream waits until the gateway has created and listed its topic.
                    subprocess.run(bench.publish(device_port, 1, 1), check=True, stdout=subprocess.DEVNULL)
                    bench.consume(stack, 1).communicate()
                    count = rate * seconds
                    reader = bench.consume(stack, count + 1, skip=1)
                    time.sleep(0.5)  # the reader connects
                    counter = subprocess.Popen(
                        [bench.load, 'wire', '--port', str(link.port), '--seconds', '600'], stdout=subprocess.PIPE, text=True
                    )
                    subprocess.run(bench.publish(device_port, rate, count), check=True, stdout=subprocess.DEVNULL)
                    got = json.loads(reader.communicate()[0])
                    counter.terminate()
                    wire = json.loads(counter.communicate()[0])
                    bench.note(
                        f'{rate}/s, {round_trip} ms',
                        p50_ms=got['p50_ms'],
                        p99_ms=got['p99_ms'],
                        uplink_bytes_per_event=round(wire['wire_bytes'] / count, 1),
                    )
                finally:
                    agent.stop()
                    site.stop()
                    link.close()


PARTS = {'small': small, 'back': back, 'tls': tls, 'far': far, 'fair': fair}
