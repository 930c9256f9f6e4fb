"""Figures of the edge and of the gateway, measured on this machine with the real programs.

  ./run bench edge                 all of it; a backlog taken at 1,000/s takes 17 minutes
  ./run bench edge --quick         the backlog taken faster, shorter runs
  ./run bench edge --only wire     one part: start, ingest, inputs, wire, latency, backlog, http, picture, puback
  ./run bench edge --copies full   with the agent's copies of delivered events at their limit; compare --copies none
  ./run bench path                 from devices to a consumer, secured, beside a Mosquitto bridge and NATS
  ./run bench day                  what a building writes to its SD card in a day, beside the same two peers
  ./run bench peers                every comparison with Apache Kafka and the other peers, in one run
  ./run bench broker               the broker alone: ./run bench broker --help
  ./run bench cluster              three brokers beside those of others: ./run bench cluster --help
  ./run bench transactions         their commits per second beside Apache Kafka: ./run bench transactions --help
  ./run bench against DIR          brokers and agent beside those of another build
  ./run bench build                the demo's compile time beside that of release 096dc84
  ./run bench connect              edgelog-connect beside Kafka Connect: tests/connect/bench.py --help
  ./run bench streams              edgelog-streams beside Kafka Streams
  ./run bench recompute            `edgelog recompute` of a year of 100 sites, and the versions of a large table
  ./run bench tiered               cold reads, latency and start time of a topic whose history is in a bucket
  ./run bench followers            100 applications that each follow one building through the console
  ./run bench console              the console with 10,000 agents and 1,000 topics
  ./run bench idle                 processor time of an idle server with 2,500 topics
  ./run bench import               speed and memory of `edgelog import` with 10 million rows
  ./run bench erase                one erasure with 10,000 requests on record, and among ten times the events
  ./run bench reads                one building among 1,000, and a question over all of them, beside PostgreSQL
  ./run bench use                  the pages of energy and rooms among 100 buildings
  ./run bench logbook              a week's logbook of a building with 50,000 door events
  ./run bench viewer               a viewer's lists of 10,000 sites
  ./run bench orders               how long the last wave of a rollout takes to reach 10,000 sites
  ./run bench commands             from a producer to a device: on loopback, over 2G behind a backlog, and at 10,000 sites
  ./run bench lake                 the lake beside Kafka Connect with the sink of Iceberg
  ./run bench link --thin          a backlog and a door event over 2G and other thin links, beside the same two peers
  ./run bench link                 bytes on the link and the disk of one site, beside a Mosquitto bridge and a NATS leaf
  ./run bench gateway              thousands of sites at one gateway, and one far away: small, back, tls, far
  ./run bench gateway --only nats  what an event of 10,000 sites costs the server, beside NATS
  ./run bench gateway --only fair  a door's latency beside a reader and a site that are held to their quotas
  ./run bench gateway --only tls --sites 50000 --quiet     only the sites with one event a minute

Nothing here asserts: it prints figures and the aims beside them. Bytes on the wire are counted as on a network of
1,500-byte frames, MQTT and TCP/IP headers included, for the agent's uplink and, in the same run and for the same
events, for one JSON message per event from the devices. Needs root for that part.
"""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from tests.bench import copies, fleet_nats, gateway
import mosquitto
from tests.bench import posts
from tests.bench import puback
from procs import (Process, Stack, Trouble, find_mosquitto, get, json_line, metrics, port_answers, programs,
                   ready, say, wait_until)
from sites import agent_config


AGENT = 'bench-1'


def status_kib(pid, field):
    """VmRSS or VmHWM of a process, in KiB."""
    for line in open(f'/proc/{pid}/status'):
        if line.startswith(field + ':'):
            return int(line.split()[1])
    return 0


def written_bytes(pid):
    for line in open(f'/proc/{pid}/io'):
        if line.startswith('write_bytes:'):
            return int(line.split()[1])
    return 0


class Bench:
    def __init__(self, args, directory):
        self.args, self.dir, self.bin = args, Path(directory), Path(args.bin)
        self.load = self.bin / 'edgelog-load'
        self.figures, self.filled = {}, None

    def note(self, part, aim=None, **figures):
        self.figures[part] = {**figures, **({'aim': aim} if aim else {})}
        say(f'  {part}: ' + ', '.join(f'{k} {v}' for k, v in figures.items()) + (f'   (aim: {aim})' if aim else ''))

    def stack(self, name, topic='climate'):
        stack = Stack(self.bin, self.dir / name, self.args.base_port, [AGENT], [f'{topic}:1'])
        # The agent's uplink has a listener of its own, so that its traffic can be counted alone.
        self.uplink_port = stack.ports.mqtt + 50
        mosquitto.write_cloud(stack.data / 'mosquitto', stack.ports.mqtt, [AGENT],
                              extra=f'listener {self.uplink_port} 127.0.0.1\n')
        return stack

    def fill_copies(self):
        """Makes the data folder with which each agent begins."""
        data = self.dir / 'filled' / 'agent'
        with self.stack('filled', copies.FILLER) as stack:
            stack.start()
            config = agent_config(data.with_suffix('.toml'), stack, AGENT, 1, data, self.uplink_port,
                                  streams=copies.stream_tables(self.args.copies))
            copies.fill(self.args.copies, [self.bin / 'edgelog-agent', '--config', config], data)
        self.filled = data

    def site(self, name, stack, more=''):
        port, device_port = stack.ports.site(1), stack.ports.site(1) + 50
        conf = mosquitto.write_site(self.dir / name / 'site', port, extra=f'listener {device_port} 127.0.0.1\n{more}')['conf']
        process = Process('site mosquitto', [find_mosquitto(), '-c', conf], stack.logs / 'site.log').start()
        wait_until(lambda: port_answers(device_port), 'the site Mosquitto listens', 10, [process])
        return process, port, device_port

    def agent(self, name, stack, linger, site_port=None, uplink_port=None, stdin=False, proxy=False):
        """A configured agent that is not started. It subscribes at the site's Mosquitto, or is a proxy in front of it."""
        source, mode = '', self.filled and self.args.copies
        if self.filled:
            shutil.copytree(self.filled, self.dir / name / 'agent')
            os.sync()
        if site_port:
            source = 'name = "site"\nmapping = "plain-json"\n' + (
                f'kind = "mqtt-proxy"\nlisten = "127.0.0.1:{stack.ports.proxy(1)}"\nserver = "127.0.0.1:{site_port}"'
                if proxy else f'kind = "mqtt"\nport = {site_port}')
        config = agent_config(self.dir / name / 'agent.toml', stack, AGENT, 1, self.dir / name / 'agent',
                              uplink_port or self.uplink_port, source, copies.stream_tables(mode),
                              more=f'linger = "{linger}"\n{copies.limit_setting(mode)}' + ('stdin = "plain-json"' if stdin else ''))
        self.agent_admin = f'http://127.0.0.1:{stack.ports.agent_admin(1)}'
        return Process('agent', [self.bin / 'edgelog-agent', '--config', config], stack.logs / 'agent.log')

    def publish(self, port, rate, count, stamp='ns'):
        return [str(self.load), 'publish', '--port', str(port), '--rate', str(rate), '--count', str(count),
                '--stamp', stamp]

    def consume(self, stack, count, skip=0, idle=60):
        return subprocess.Popen([str(self.load), 'consume', '--brokers', stack.brokers, '--topic', 'climate', '--count',
                                 str(count), '--skip', str(skip), '--idle', str(idle)], stdout=subprocess.PIPE, text=True)

    # ---- parts ----------------------------------------------------------------------------------------------------

    def start(self):
        say('start: from exec until it answers, and resident memory when idle')
        stack = self.stack('start')

        def timed(process, answers):
            begin = time.monotonic()
            process.start()
            while not answers():
                process.must_run()
                time.sleep(0.001)
            return round((time.monotonic() - begin) * 1000, 1)

        with stack:
            took = {'mosquitto': timed(stack.mosquitto, lambda: port_answers(stack.ports.mqtt))}
            took['broker'] = timed(stack.broker, lambda: port_answers(stack.ports.kafka))
            wait_until(lambda: ready(stack.admins()[0]), 'broker ready')
            took['gateway'] = timed(stack.gateways[0], lambda: get(stack.admins()[1] + '/healthz')[0] == 200)
            agent = self.agent('start', stack, '1s')
            took['agent'] = timed(agent, lambda: get(self.agent_admin + '/healthz')[0] == 200)
            time.sleep(3)
            for process in (stack.broker, stack.gateways[0], agent, stack.mosquitto):
                name = process.name.rstrip('0')
                self.note(f'start {name}', 'broker 50 ms, 20 MB' if name == 'broker' else None, ms=took[name],
                          rss_mb=round(status_kib(process.pid, 'VmRSS') / 1024, 1))
            agent.stop()

    def ingest(self):
        count = 300_000 if self.args.quick else 2_000_000
        say(f'ingest: {count} JSON lines on stdin until all are durable, no uplink')
        stack = self.stack('ingest')
        lines = self.dir / 'lines'
        with open(lines, 'wb') as out:
            subprocess.run([str(self.load), 'lines', '--count', str(count)], stdout=out, check=True)
        rates = []
        for turn in range(3):
            shutil.rmtree(self.dir / 'ingest' / 'agent', ignore_errors=True)
            agent = self.agent('ingest', stack, '1s', uplink_port=1, stdin=True)
            with open(lines, 'rb') as feed:
                agent.stdin = feed
                begin = time.monotonic()
                agent.start()
                memory = written = 0
                while agent.running():
                    try:
                        memory, written = max(memory, status_kib(agent.pid, 'VmHWM')), written_bytes(agent.pid)
                    except OSError:
                        pass
                    time.sleep(0.005)
            if agent.child.returncode != 0:
                raise Trouble(f'the agent ended with {agent.child.returncode}:\n{agent.tail()}')
            rates.append(count / (time.monotonic() - begin))
        self.note('ingest', '250,000 events/s, under 12 MB', events_per_s=round(sorted(rates)[1]),
                  of_three=[round(r) for r in rates], peak_rss_mb=round(memory / 1024, 1),
                  disk_bytes_per_event=round(written / count, 1))

    def inputs(self):
        count = 30_000 if self.args.quick else 100_000
        say(f'inputs: {count} MQTT messages as fast as they are acknowledged, until all are durable, no uplink')
        for way in ('proxy', 'subscription', 'subscription, window of 20'):
            name = f'inputs-{way.replace(", ", "-").replace(" ", "-")}'
            stack = self.stack(name)
            window = 'max_inflight_messages 20\n' if 'window' in way else ''  # Mosquitto's default
            site, site_port, device_port = self.site(name, stack, window)
            agent = self.agent(name, stack, '1s', site_port, uplink_port=1, proxy=way == 'proxy').start()
            try:
                wait_until(lambda: get(self.agent_admin + '/healthz')[0] == 200, 'the agent answers', 10, [agent])
                time.sleep(1)
                begin = time.monotonic()
                subprocess.run(self.publish(stack.ports.proxy(1) if way == 'proxy' else device_port, 1_000_000, count),
                               check=True, stdout=subprocess.DEVNULL)
                acknowledged = time.monotonic() - begin
                wait_until(lambda: metrics(self.agent_admin).get('edgelog_agent_events_taken_total', 0) >= count,
                           'all events are taken', 120, [agent])  # read once a second
                seconds = acknowledged if way == 'proxy' else time.monotonic() - begin
                self.note(f'inputs, {way}', messages_per_s=round(count / seconds),
                          acknowledged_per_s=round(count / acknowledged))
            finally:
                agent.stop()
                site.stop()

    def wire(self):
        say('wire and disk: bytes per event at a steady rate, linger 1 s')
        for rate, seconds in ((1, 30), (100, 20), (10_000, 15)):
            seconds = seconds // 3 if self.args.quick else seconds
            name = f'wire-{rate}'
            stack = self.stack(name)
            with stack:
                stack.start()
                site, site_port, device_port = self.site(name, stack)
                agent = self.agent(name, stack, '1s', site_port).start()
                try:
                    wait_until(lambda: ready(self.agent_admin), 'the agent is ready', 30, [agent])
                    count = rate * seconds
                    before = written_bytes(agent.pid)
                    counters = [subprocess.Popen([str(self.load), 'wire', '--port', str(port), '--seconds', '600'],
                                                 stdout=subprocess.PIPE, text=True) for port in (self.uplink_port, device_port)]
                    reader = self.consume(stack, count, idle=90)
                    time.sleep(0.3)
                    subprocess.run(self.publish(device_port, rate, count, 'ms'), check=True,
                                   stdout=subprocess.DEVNULL)
                    got = json.loads(reader.communicate()[0])
                    time.sleep(1.5)  # the last answers
                    for counter in counters:
                        counter.terminate()
                    uplink, single = (json.loads(counter.communicate()[0]) for counter in counters)
                    per_event = uplink['wire_bytes'] / count
                    per_message = single['wire_bytes'] / count
                    self.note(f'wire {rate}/s', 'ratio 0.1 from 100/s on', received=got['received'],
                              uplink_bytes_per_event=round(per_event, 1), json_bytes_per_event=round(per_message, 1),
                              ratio=round(per_event / per_message, 3), missed=uplink['missed'] + single['missed'],
                              disk_bytes_per_event=round((written_bytes(agent.pid) - before) / count, 1),
                              rss_mb=round(status_kib(agent.pid, 'VmRSS') / 1024, 1))
                finally:
                    agent.stop()
                    site.stop()

    def latency(self):
        rate, seconds = 10_000, 10 if self.args.quick else 30
        say(f'latency: sensor to consumer at {rate} events/s, linger 20 ms')
        stack = self.stack('latency')
        with stack:
            stack.start()
            site, site_port, device_port = self.site('latency', stack)
            agent = self.agent('latency', stack, '20ms', site_port).start()
            try:
                wait_until(lambda: ready(self.agent_admin), 'the agent is ready', 30, [agent])
                count = rate * seconds
                reader = self.consume(stack, count, skip=rate * 2)
                time.sleep(0.3)
                sent = subprocess.run(self.publish(device_port, rate, count), check=True, stdout=subprocess.PIPE, text=True)
                got = json.loads(reader.communicate()[0])
                self.note('latency', 'p99 50 ms', received=got['received'],
                          events_per_s=round(count / json.loads(sent.stdout)['seconds']), p50_ms=got['p50_ms'],
                          p99_ms=got['p99_ms'], max_ms=got['max_ms'])
            finally:
                agent.stop()
                site.stop()

    def backlog(self):
        count = 1_000_000
        rate = 20_000 if self.args.quick else 1000
        say(f'backlog: {count} events taken at {rate}/s through the MQTT proxy without a link, then drained to a consumer')
        stack = self.stack('backlog')
        with stack:
            stack.start()
            stack.mosquitto.stop()
            site, site_port, _ = self.site('backlog', stack)
            agent = self.agent('backlog', stack, '1s', site_port, proxy=True).start()
            try:
                wait_until(lambda: get(self.agent_admin + '/healthz')[0] == 200, 'the agent answers', 10, [agent])
                time.sleep(1)
                subprocess.run(self.publish(stack.ports.proxy(1), rate, count), check=True, stdout=subprocess.DEVNULL)
                time.sleep(2)
                memory = status_kib(agent.pid, 'VmRSS')
                reader = self.consume(stack, count, idle=120)
                time.sleep(1)
                stack.mosquitto.start()
                # Both try again by themselves, after up to 10 s: the time counts from when both are there.
                wait_until(lambda: ready(stack.admins()[1]) and
                           metrics(self.agent_admin).get('edgelog_agent_uplink_connected') == 1, 'the link', 60, [agent])
                linked = time.monotonic()
                got = json.loads(reader.communicate()[0])
                self.note('backlog', '5 s', received=got['received'],
                          from_link_s=round(time.monotonic() - linked, 2), first_to_last_s=got['seconds'],
                          rss_before_mb=round(memory / 1024, 1),
                          rss_after_mb=round(status_kib(agent.pid, 'VmHWM') / 1024, 1),
                          sent_again=metrics(self.agent_admin).get('edgelog_agent_batches_sent_again_total'))
            finally:
                agent.stop()
                site.stop()

PARTS = {'edge': {part: getattr(Bench, part) for part in ('start', 'ingest', 'inputs', 'wire', 'latency', 'backlog')},
         'gateway': {**gateway.PARTS, **fleet_nats.PARTS}}
PARTS['edge'].update(posts.PARTS, puback=puback.puback)


SCRIPTS = {'path': 'bench.path', 'day': 'bench.day', 'peers': 'bench.peers', 'build': 'bench.build_time',
           'connect': 'connect.bench', 'streams': 'streams.bench', 'transactions': 'bench.transactions',
           'orders': 'bench.orders', 'commands': 'bench.commands',
           'console': 'bench.console_load', 'viewer': 'bench.viewer_load', 'logbook': 'bench.logbook_load',
           'stalls': 'bench.stalls', 'against': 'bench.against', 'import': 'bench.importing', 'use': 'bench.use_load',
           'recompute': 'bench.recompute',
           'reads': 'bench.reads', 'followers': 'bench.followers', 'erase': 'bench.erasures',
           'tiered': 'bench.tiered', 'link': 'bench.link', 'lake': 'bench.lake', 'idle': 'bench.idle_server'}


def main():
    if script := SCRIPTS.get(''.join(sys.argv[1:2])):
        os.execv(sys.executable, [sys.executable, '-m', f'tests.{script}', *sys.argv[2:]])
    if sys.argv[1:2] == ['broker']:
        from tests.bench import broker
        return broker.main(sys.argv[2:])
    if sys.argv[1:2] == ['cluster']:
        from tests.bench import cluster
        return cluster.main(sys.argv[2:])
    parser = argparse.ArgumentParser(prog='./run bench', description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('what', nargs='?', default='edge', choices=PARTS)
    parser.add_argument('--bin', help='directory of the programs; without it they are built')
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--quick', action='store_true')
    parser.add_argument('--sites', type=int, help='of the parts tls and nats (default: 10,000; with --quick 1,000)')
    parser.add_argument('--real-agents', type=int, help='of those sites (default: a hundredth, and at most 100)')
    parser.add_argument('--quiet', action='store_true', help='of the part tls: only the run with one event a minute')
    parser.add_argument('--only', choices=[part for parts in PARTS.values() for part in parts], action='append')
    parser.add_argument('--dir', help='where to work (default: a temporary directory; the disk under it is what is measured)')
    copies.add_flag(parser)
    args = parser.parse_args()
    args.bin = programs(args.bin, 'edgelog-load', 'edgelog-agents', 'edgelog-sites')
    work = Path(args.dir or tempfile.mkdtemp(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp')))
    bench = Bench(args, work)
    try:
        if args.copies:
            bench.fill_copies()
        for name, part in PARTS[args.what].items():
            if name in (args.only or PARTS[args.what]):
                part(bench)
        for data in sorted(work.glob('*/agent')) if args.copies else ():
            say(f'  {data.parent.name}: {copies.mebibytes(data):.1f} MiB of copies at the end')
        json_line(bench.figures)
        return 0
    except (Trouble, subprocess.CalledProcessError, OSError) as trouble:
        say(f'bench: {trouble}')
        return 1
    finally:
        if not args.dir:
            shutil.rmtree(work, ignore_errors=True)


if __name__ == '__main__':
    sys.exit(main())
