"""The whole path as users install it, from devices to a consumer, beside a Mosquitto bridge and NATS.

There are three ways into a site. "alone": the devices connect to the agent, and the site has no Mosquitto. "proxy":
they connect through the agent to Mosquitto. "subscriber": they connect to Mosquitto, which has the settings that
`edgelog-agent subscribe` prints, and the agent subscribes. "mosquitto" is the limit of that way: the same Mosquitto,
from the devices to mosquitto_sub. In each turn, Mosquitto reads one packet of each client, so under full load it falls
behind with its subscriber's acknowledgements, and drops messages once 100,000 await theirs. In these two, the devices
therefore pause after each 50,000 messages until Mosquitto has read all acknowledgements. That time counts.

Eight devices publish JSON, each with at most 20 messages that are not acknowledged. A round ends when the consumer has
all of them. Each system repeats rounds until it stops improving, and the rate is the median of three more. Latency is
then measured at 1,000 messages a second. Processor time and memory are those of all of a system's programs, without
the devices and the consumer.

The agent alone is bound by its loop and its syncs, for which the devices wait. The proxy is bound by the two cores, much of
that in the kernel's TCP, and the subscriber by Mosquitto's one thread. The bridge's rate varies widely. All eight
systems take about 11 minutes.

  ./run bench path
  ./run bench path --quick --only alone nats-mqtt
  ./run bench path --only proxy --copies full        compare it with --copies none
"""

import os
import re
import select
import socket
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from procs import Trouble, programs, say

from tests.bench import copies, path_systems, rounds
from tests.support import harness

SYSTEMS = {
    'alone': path_systems.EdgelogAlone,
    'nats-mqtt': path_systems.NatsFedByMqtt,
    'nats': path_systems.Nats,
    'nats-syncing': path_systems.SyncingNats,
    'proxy': path_systems.EdgelogProxy,
    'bridge': path_systems.Bridge,
    'subscriber': path_systems.EdgelogSubscriber,
    'mosquitto': path_systems.MosquittoAlone,
}
# The way into a site that each peer is compared with.
COMPARED_WITH = {'nats-mqtt': 'alone', 'nats': 'alone', 'nats-syncing': 'alone', 'bridge': 'proxy', 'mosquitto': 'subscriber'}
PROGRAMS = {
    'agent': 'agent',
    'site': "site's Mosquitto or NATS",
    'server': "server's Mosquitto",
    'gateway': 'gateway',
    'broker': 'three brokers',
    'hub': 'three NATS servers',
}
DEVICES, WINDOW, PACED_RATE, STALL_SECONDS = 8, 20, 1000, 60
READ_BYTES = 1 << 16  # Python would map a larger buffer again for each read.
STAMP = re.compile(rb'"sent_us":(\d+),')


def now_us():
    return time.monotonic_ns() // 1000


def processor_seconds(pids):
    ticks = (Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[11:13] for pid in pids)
    return sum(int(user) + int(system) for user, system in ticks) / os.sysconf('SC_CLK_TCK')


def peak_mb(pids):
    return sum(int(re.search(r'VmHWM:\s+(\d+)', Path(f'/proc/{pid}/status').read_text())[1]) for pid in pids) / 1024


class Load:
    """The devices and the consumer of one system, on one thread."""

    def __init__(self, system):
        self.system, self.unread = system, b''
        self.devices = [system.device(number) for number in range(DEVICES)]
        self.sent, self.waiting = [0] * DEVICES, [0] * DEVICES
        for device in self.devices:
            device.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def publish(self, number, count):
        payload = b'{"sent_us":%d,"temperature_c":21.5,"humidity_percent":40,"battery_percent":97}' % now_us()
        first = self.sent[number]
        self.devices[number].sendall(b''.join(self.system.encode(number, payload, first + i) for i in range(count)))
        self.sent[number] += count
        self.waiting[number] += count

    def receive(self, seconds):
        """Returns the delay of each message that has reached the consumer, in microseconds."""
        stamps = []
        for source in select.select([self.system.arrivals, *self.devices], [], [], seconds)[0]:
            received = os.read(source.fileno(), READ_BYTES)
            if not received:
                raise Trouble(f'{self.system.name} closed a connection')
            if source is self.system.arrivals:
                lines, _, self.unread = (self.unread + received).rpartition(b'\n')
                stamps = STAMP.findall(lines)
            else:
                self.waiting[self.devices.index(source)] -= self.system.acknowledgements(received)
        now = now_us()
        return [now - int(stamp) for stamp in stamps]

    def run(self, seconds, rate=None):
        """Publishes for so long, and waits for the consumer. Returns the delays and the time that it all took."""
        began = progress = time.monotonic()
        sent, settled, delays = 0, 0, []
        while (now := time.monotonic()) < began + seconds or settled < sent:
            publishes = now < began + seconds and sent - settled < self.system.burst
            for step in range(DEVICES if publishes else 0):
                number = (sent + step) % DEVICES if rate else step
                count = WINDOW - self.waiting[number]
                if rate:
                    count = min(count, int(sent < (now - began) * rate))
                if count > 0:
                    self.publish(number, count)
                    sent += count
            if arrived := self.receive(0.0005 if rate else 0.05 if len(delays) < sent else 0.005):
                delays += arrived
                progress = now
            if not publishes and len(delays) >= sent and self.system.is_settled():
                settled = sent
            if now > progress + STALL_SECONDS:
                raise Trouble(f'{self.system.name}: only {len(delays)} of {sent} messages arrived{self.system.last_words()}')
        if len(delays) != sent:
            raise Trouble(f'{self.system.name}: {len(delays)} messages arrived, but {sent} were sent')
        return delays, time.monotonic() - began


@dataclass(frozen=True)
class Figures:
    rate: rounds.Figure
    p99_ms: rounds.Figure
    costs: dict[str, float]  # microseconds of processor time for an event, by program
    peak_mb: float


def measure(system: path_systems.System, seconds: float) -> Figures:
    load, pids = Load(system), system.pids()
    costs: dict[str, list[float]] = {program: [] for program in pids}

    def one_round() -> float:
        before = {program: processor_seconds(pids[program]) for program in pids}
        delays, took = load.run(seconds)
        for program in pids:
            costs[program].append((processor_seconds(pids[program]) - before[program]) / len(delays) * 1e6)
        return len(delays) / took

    rate = rounds.measure(one_round)
    paced = (sorted(load.run(2 * seconds, PACED_RATE)[0]) for _ in range(3))
    p99 = rounds.Figure([delays[len(delays) * 99 // 100] / 1000 for delays in paced])
    medians = {program: rounds.Figure(each[-3:]).median for program, each in costs.items()}
    return Figures(rate, p99, medians, sum(map(peak_mb, pids.values())))


def print_table(titles: list[str], rows: dict[str, list[str]]) -> None:
    print(f'\n| | {" | ".join(titles)} |\n{"| --- " * (len(titles) + 1)}|')
    for name, cells in rows.items():
        print(f'| {SYSTEMS[name].name} | {" | ".join(cells)} |')


def report(figures: dict[str, Figures]) -> None:
    def ratio(peer: str) -> str:
        way = COMPARED_WITH.get(peer, '')
        return f'{way}: {figures[way].rate.median / figures[peer].rate.median:.2f} times' if way in figures else ''

    print_table(
        ['events/s', "edgelog's rate is", 'p99 in ms at 1,000/s', 'peak MB'],
        {name: [f'{one.rate:,.0f}', ratio(name), f'{one.p99_ms:.1f}', f'{one.peak_mb:.0f}'] for name, one in figures.items()},
    )
    print_table(
        ['µs of processor for an event', *PROGRAMS.values()],
        {
            name: [f'{sum(one.costs.values()):.1f}', *(f'{one.costs[key]:.1f}' if key in one.costs else '' for key in PROGRAMS)]
            for name, one in figures.items()
        },
    )


def main():
    parser = harness.parser(__doc__, './run bench path', builds=True)
    parser.add_argument('--only', nargs='+', choices=SYSTEMS, default=list(SYSTEMS))
    parser.add_argument('--quick', action='store_true', help='rounds of 1 s instead of 5 s')
    parser.add_argument('--base-port', type=int, default=31000)
    copies.add_flag(parser)
    args = parser.parse_args()
    bin_dir, figures = Path(programs(args.bin)), {}
    for name in args.only:
        with tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp')) as folder:
            Path(folder).chmod(0o711)  # The enrolment service and its Mosquitto run as other users.
            system = SYSTEMS[name](Path(folder, name), args.base_port, args.copies)
            say(f'measuring {system.name}')
            try:
                system.open(bin_dir)
                figures[name] = measure(system, 1 if args.quick else 5)
            except Trouble as error:
                say(f'bench path: {error}')
                return 1
            finally:
                system.stop()
    report(figures)
    return 0


if __name__ == '__main__':
    sys.exit(main())
