"""What devices that never send again publish at the site's MQTT server gets into the log, whoever is restarted.

  ./run test tests/agent/subscribing.py
  ./run test tests/agent/subscribing.py --kills 10 --away 30 --restarts 2

Devices publish at QoS 1 while the agent is killed with -9 and the site's Mosquitto is restarted. Everything that the
server confirmed to a device is in the log: of devices that number their messages once, of others at least once, and no
more often than the agent was killed.

Exit code 0: all held; 1: not; 77: nothing could be run here.
"""

import argparse
import collections
import contextlib
import json
import random
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from procs import Stack, Trouble, has_librdkafka, metrics, port_is_free, raise_when_stopped, ready, say, wait_until
from sites import Site

from tests.support import harness

CHUNK = 50  # messages of one device, one after the other
WINDOW = 1000  # unacknowledged messages that deploy/mosquitto.py lets the server send


class Devices:
    """Each is a process of its own that publishes CHUNK messages; its exit code says whether all were confirmed."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.running: list[tuple[str, subprocess.Popen[str]]] = []
        self.confirmed: set[str] = set()
        self.made = 0

    def publish(self) -> None:
        name = f'd{self.made}'
        numbered = self.made % 2 == 1
        self.made += 1
        mark = '"boot":1,"n":{n},' if numbered else ''
        lines = ''.join('{' + mark.format(n=i + 1) + f'"value":{i}' + '}\n' for i in range(CHUNK))
        child = subprocess.Popen(
            ['mosquitto_pub', '-p', str(self.port), '-q', '1', '-l', '-t', f'events/plain/{name}'],
            stdin=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        )
        assert child.stdin
        with contextlib.suppress(BrokenPipeError):  # the server is away, and the device too
            child.stdin.write(lines)
            child.stdin.close()
        self.running.append((name, child))
        self.collect()

    def publish_for(self, seconds: float) -> None:
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.publish()
            time.sleep(0.05)

    def collect(self) -> None:
        left = []
        for name, child in self.running:
            if child.poll() is None:
                left.append((name, child))
            elif child.returncode == 0:
                self.confirmed.add(name)
        self.running = left

    def finish(self) -> None:
        for _, child in self.running:
            child.wait(60)
        self.collect()


def events(kafka: str) -> 'collections.Counter[tuple[str, int]]':
    """How often each (device, value) stands in the log."""
    from tests.e2e.verify import read_topic

    return collections.Counter(
        (key.decode().split('/')[-1], json.loads(value)['value'])
        for _, _, key, value, headers in read_topic(kafka, 'plain')
        if 'edgelog.fence' not in headers
    )


def lost(devices: Devices, found: 'collections.Counter[tuple[str, int]]') -> list[tuple[str, int]]:
    return [(name, i) for name in devices.confirmed for i in range(CHUNK) if not found[name, i]]


def describe_faults(devices: Devices, found: 'collections.Counter[tuple[str, int]]', kills: int) -> str:
    missing = lost(devices, found)
    twice = [event for event, count in found.items() if count > 1 and int(event[0][1:]) % 2 == 1]
    repeats = sum(count - 1 for count in found.values())
    say(f'  {len(devices.confirmed)} of {devices.made} devices confirmed, {sum(found.values())} events, {repeats} repeats')
    if len(devices.confirmed) < devices.made // 2:
        return 'too few messages were confirmed'
    if missing:
        return f'{len(missing)} confirmed events are lost, such as {missing[0]}'
    if twice:
        return f'{len(twice)} events of numbered devices stand there twice, such as {twice[0]}'
    return f'{repeats} repeats after {kills} kills' if repeats > kills * WINDOW else ''


def scene(args: argparse.Namespace, work: Path) -> str:
    chance = random.Random(args.seed)
    with Stack(args.bin, work / 'data', args.base_port, ['site-1'], ['plain:1']) as stack:
        stack.start()
        site = Site(stack, 0, 'site-1', 'plain-json', 'here', subscribe=True)
        try:
            site.start()
            devices = Devices(site.mqtt_port)
            faults = [site.agent] * args.kills + [site.mosquitto] * args.restarts
            chance.shuffle(faults)
            for process in faults:
                devices.publish_for(args.pause)
                if process is site.agent:
                    process.kill()
                    devices.publish_for(chance.uniform(0.1, args.away))  # the door opens while the agent is away
                else:
                    process.stop()
                process.start()
            devices.publish_for(args.pause)
            devices.finish()
            wait_until(lambda: ready(site.admin), 'the agent is ready', 60, [site.agent])
            # The backlog leaves out what still waits at the site's server.
            with contextlib.suppress(Trouble):  # describe_faults() names what is lost
                wait_until(lambda: not lost(devices, events(stack.brokers)), 'the confirmed events arrive', 120, [site.agent])
            wait_until(lambda: metrics(site.admin).get('edgelog_agent_backlog_events') == 0, 'nothing is left', 60, [site.agent])
            return describe_faults(devices, events(stack.brokers), args.kills)
        finally:
            site.stop()


def arguments() -> argparse.Namespace:
    parser = harness.parser(__doc__)
    parser.add_argument('--kills', type=int, default=3, help='of the agent, with -9')
    parser.add_argument('--away', type=float, default=2, help='seconds until it starts again, at most')
    parser.add_argument('--restarts', type=int, default=1, help="of the site's Mosquitto")
    parser.add_argument('--pause', type=float, default=2, help='seconds between these')
    parser.add_argument('--seed', type=int, default=1, help='of the times')
    parser.add_argument('--base-port', type=int, default=0, help='default: free ones')
    args = parser.parse_args()
    if not args.base_port:
        args.base_port = next(
            base for base in range(20_000, 30_000, 700) if all(port_is_free(base + more) for more in (0, 100, 200, 300, 400, 500))
        )
    return args


def main() -> int:
    args = arguments()
    raise_when_stopped()
    if not has_librdkafka() or not shutil.which('mosquitto_pub'):
        print('skipped: expected confluent_kafka (Debian: python3-confluent-kafka) and mosquitto_pub (mosquitto-clients)')
        return 77
    work = Path(tempfile.mkdtemp(prefix='edgelog-subscribing-', dir='/var/tmp'))
    try:
        wrong = scene(args, work)
    except Trouble as error:
        wrong = str(error)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    print(wrong or 'all held')
    return 1 if wrong else 0


if __name__ == '__main__':
    sys.exit(main())
