"""How long a command takes from its producer to the device, and a fleet's commands to their outcomes.

  loopback   one real site on this machine; the goal is 100 ms at the p99
  2g         one real site behind a backlog on a link of 2 KB/s and 2 s; the goal is two round trips and 5 s. Needs root.
  fleet      one command to each of 10,000 simulated sites; the goal is all outcomes within 30 s

The producer is librdkafka, and the broker, the gateway and Mosquitto are real. Times begin before the call of produce().
"""

import concurrent.futures
import contextlib
import json
import os
import resource
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from procs import Process, Trouble, find_mosquitto, port_answers, programs, ready, say, write_text

from tests.bench import command_sites, link_sites, link_thin, orders
from tests.support import harness
from tests.support.installation import Installation, free_base_port
from tests.support.shaped_link import BROADBAND, SERVER, TWO_G, ShapedLink, enter_own_network
from tests.support.thermostat import Thermostats, command_table

COMMAND = '{"setpoint":18}'


def open_producer(brokers):
    producer = Producer({'bootstrap.servers': brokers, 'linger.ms': 0, 'enable.idempotence': True, 'log_level': 0})
    producer.list_topics('setpoints', 60)
    return producer


def time_commands(producer, site, thermostats, count, pause):
    """Returns the seconds that each took, in rising order. The next one is sent `pause` seconds after one has arrived."""
    delays = []
    for number in range(count):
        before, began = len(thermostats.commands), time.monotonic()
        producer.produce('setpoints', COMMAND, f'{site}/room-{number}')
        harness.until(lambda before=before: len(thermostats.commands) > before, 'the command arrives', 120, 0.005)
        delays.append(thermostats.commands[before][2] - began)
        producer.poll(0)
        time.sleep(pause)
    return sorted(delays)


def loopback(bin_dir, args):
    with Installation(bin_dir, base=free_base_port(), parent_folder=args.dir) as world:
        world.run('topic', 'create', 'setpoints', '--commands', '1h')
        world.add_gateways(['ams'], ['climate:1']).start()
        site = world.start_site(
            0, 'ams', 'edgelog-devices', 'ams', streams=command_table(), more='command_rate = 50', subscribe=True, link=False
        )
        with contextlib.closing(Thermostats(site.mqtt_port)) as thermostats:
            producer = open_producer(world.brokers)
            time_commands(producer, 'ams', thermostats, 1, 1)  # The producer gets its id, and the site its streams.
            delays = time_commands(producer, 'ams', thermostats, args.commands, 0.05)
    return {
        'commands': len(delays),
        **{
            name: round(1000 * delays[(len(delays) - 1) * percent // 100], 1)
            for name, percent in (('p50_ms', 50), ('p99_ms', 99), ('max_ms', 100))
        },
    }


class SilentThermostats(Thermostats):
    def report(self, device, setpoint):
        pass


def behind_a_backlog(site, producer, count):
    """Runs in a thread, which gets the site's network."""
    link = ShapedLink(1, BROADBAND)
    try:
        backlog = int(TWO_G.rate * (60 + 30 * count) / link_thin.READING_BYTES)
        site.prepare(link, TWO_G, backlog)
        site.wait(site.readings, 'the backlog flows')
        with contextlib.closing(SilentThermostats(link_sites.SITE_PORT)) as thermostats:
            delays = time_commands(producer, site.folder.name, thermostats, count, 10)
        if site.readings() >= backlog:
            raise Trouble('the backlog had ended before the last command arrived')
        return {
            'commands': count,
            'median_s': round(delays[count // 2], 1),
            'max_s': round(delays[-1], 1),
            'goal_s': 2 * TWO_G.round_trip + 5,
        }
    finally:
        site.stop()
        link.close()


def thin_link(bin_dir, args):
    os.environ['PATH'] += ':/usr/sbin'
    enter_own_network()
    link_sites.run('ip', 'address', 'add', SERVER, 'dev', 'lo')
    with tempfile.TemporaryDirectory(prefix='edgelog-bench.', dir=args.dir) as folder, contextlib.ExitStack() as started:
        Path(folder).chmod(0o755)
        server = link_sites.EdgelogServer(Path(folder) / 'server', bin_dir, 9000)
        started.callback(server.stop)
        link_sites.run(bin_dir / 'edgelog', 'topic', 'create', 'setpoints', '--commands', '1h', '--brokers', server.brokers)
        site = link_thin.ThinEdgelog(Path(folder) / 'site-1', server)
        write_text(site.conf, site.conf.read_text() + command_table())
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            return thread.submit(behind_a_backlog, site, open_producer(server.brokers), args.thin_commands).result()


def start_open_server(world):
    """Returns the port of a Mosquitto without logins, which has a gateway."""
    port, admin = world.base + 100, f'127.0.0.1:{world.base + 300}'
    conf = write_text(
        world.folder / 'mosquitto.conf',
        f'user root\nlistener {port} 127.0.0.1\nallow_anonymous true\nlog_type error\nmax_queued_messages 50000\n',
    )
    started: list[Process] = [
        world.start('mosquitto', find_mosquitto(), '-c', conf),
        world.start(
            'gateway', world.bin / 'edgelog-gateway', '--brokers', world.brokers, '--mqtt', f'127.0.0.1:{port}', '--admin', admin
        ),
    ]
    harness.wait_until(lambda: port_answers(port) and ready(f'http://{admin}'), 'the server is ready', 120, started)
    return port


def fleet(bin_dir, args):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < args.sites + 200:
        raise Trouble(f'only {most} open files are allowed; pass a smaller --sites')
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Installation(bin_dir, base=free_base_port(), parent_folder=args.dir) as world:
        world.run('topic', 'create', 'setpoints', '--commands', '1h')
        sites = orders.Sites(args.sites, start_open_server(world), command_sites.Site)
        sites.serve_until(lambda: all(site.is_open for site in sites.all), 'all sites have an answer to their poll', 1)
        say(f'{args.sites:,} sites are online')
        consumer = world.started.enter_context(contextlib.closing(Consumer({**world.kafka, 'group.id': 'bench'})))
        consumer.assign([TopicPartition('edgelog.outcomes', 0, 0)])
        producer, published, began = open_producer(world.brokers), set(), time.monotonic()
        for site in sites.all:
            producer.produce('setpoints', COMMAND, f'{site.name}/room')

        def all_have_outcomes():
            published.update(
                record.key()
                for record in consumer.consume(10_000, 0)
                if not record.error() and json.loads(record.value())['outcome'] == 'published'
            )
            return len(published) == args.sites

        sites.serve_until(all_have_outcomes, 'all outcomes are read', 0.05)
        seconds = time.monotonic() - began
        producer.flush(60)
        return {'sites': args.sites, 'outcomes_s': round(seconds, 1)}


PARTS = {'loopback': loopback, 'fleet': fleet, '2g': thin_link}  # The last one leaves the machine's network.


def main():
    parser = harness.parser(__doc__, prog='./run bench commands', builds=True)
    parser.add_argument('--only', choices=PARTS, action='append')
    parser.add_argument('--commands', type=int, default=1000, help='on loopback (default: 1000)')
    parser.add_argument('--thin-commands', type=int, default=8, help='over 2G (default: 8)')
    parser.add_argument('--sites', type=int, default=10_000, help='of the fleet (default: 10000)')
    parser.add_argument('--dir', default='/var/tmp', help='where to work; its disk is the one that is measured')
    args = parser.parse_args()
    try:
        bin_dir = programs(args.bin)
        for name, part in PARTS.items():
            if name in (args.only or PARTS):
                print(json.dumps({name: part(bin_dir, args)}), flush=True)
    except (Trouble, OSError) as error:
        say(f'bench: {error}')
        return 1
    return 0


if __name__ == '__main__':
    sys.exit(main())
