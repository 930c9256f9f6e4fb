#!/usr/bin/env python3
"""Events of three buildings on their way from devices to a consumer, while processes are killed.

Each site has devices, an agent that they connect to, and a Mosquitto behind it. The cloud has Mosquitto, a gateway, a
cluster of three brokers, and SQL queries and two services that derive new topics. The devices of house-1 keep each event
until the agent confirms it. Those of house-2 and house-3 are as most devices: they send an event until MQTT
acknowledges it, and never again. The demo cuts the link of house-2, then kills with -9 and restarts: the gateway, the
broker that leads a topic, and the agent of house-3. Then it raises a smoke alarm, sends a setpoint to a radiator and
answers a question in SQL. Its account reads: sent N, received N, lost 0, duplicated 0. On a terminal, the console then
stays open until Enter or for five minutes. It leaves nothing behind.
The first run compiles for some minutes. Later runs take under 3 minutes.

Exit code 0: nothing was lost or duplicated; 1: something was, or a program could not be started; 130: stopped by Ctrl-C
or SIGTERM before the events were counted.

  ./run demo
  ./run demo --data recordings/nordwijk   replays recorded files (*.tsv.gz) instead of simulated devices
  ./run demo --keep                       runs until Ctrl-C, and then counts
"""
import argparse
import collections
import contextlib
import json
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

import base_port
import foreground
from account import Account, Reader
from brokers import Brokers
from demo_faults import Fault
from demo_screen import Screen
from demo_setpoint import Setpoint
from demo_tools import PORT_OFFSETS, Tools
from flags import BROKERS, number, words
from procs import (ROOT, Ports, Process, Stack, Stopped, check_free, has_librdkafka, metrics, programs,
                   raise_when_stopped, say)
from sites import Site, row_mapping

SITES = ['house-1', 'house-2', 'house-3']
KEEPS = 'house-1'      # its devices keep an event until the agent confirms it
SECONDS = 75           # of events
RECORDED_ROWS = 45_000  # that --data plays in that time: about as many as the simulated devices make
LINGER_MS = {'doors': 20, 'climate': 200}  # how long an agent collects events for a batch
OPEN_SECONDS = 300     # of the console, after the account
LIMIT = 75             # at most, from the devices' end until everything has arrived

Sent = collections.namedtuple('Sent', 'made dropped unconfirmed')


class Demo:
    def __init__(self, args, directory, must_build):
        self.args, self.recorded = args, bool(args.data)
        self.topics = ['door-motion', 'climate', 'house'] if self.recorded else ['doors', 'climate']
        self.brokers = None if args.brokers else Brokers(args.bin, directory, directory / 'logs', args.base_port)
        self.stack = Stack(args.bin, directory, args.base_port, SITES, [*(f'{topic}:3' for topic in self.topics), 'zigbee:1'],
                           self.brokers.bootstrap if self.brokers else ','.join(args.brokers))
        mapping = row_mapping('nordwijk') if self.recorded else 'edgelog-devices'
        fast = ('[stream.doors]\nlinger = "{doors}ms"\npriority = 10\n\n'
                '[stream.climate]\nlinger = "{climate}ms"\n').format(**LINGER_MS)
        detector = f'\n[[input]]\nname = "zigbee"\nmapping = "zigbee2mqtt"\nport = {self.stack.ports.site(0)}\n'
        self.sites = [Site(self.stack, k, name, mapping, name, fast + (detector if k == 0 else ''))
                      for k, name in enumerate(SITES)]
        self.services = [] if self.recorded else [
            Process('overheating', [args.bin / 'overheating', self.stack.brokers, 'climate', 'alarms'],
                    self.stack.logs / 'overheating.log'),
            Process('who-is-in', [sys.executable, ROOT / 'examples' / 'who_is_in.py', '--kafka', self.stack.brokers,
                                  '--from', 'doors', '--to', 'building'], self.stack.logs / 'who-is-in.log')]
        self.reader = Reader(self.stack.brokers, self.topics)
        self.tools = Tools(args.bin, self.stack.brokers, args.base_port, directory, self.topics, must_build=must_build)
        self.setpoint = Setpoint(args.bin, self.stack.brokers, self.sites[0])
        self.screen = Screen()
        self.tell = self.screen.tell
        self.unshown = self.topics[:2]
        self.faults = self.plan_faults()

    # ---- telling
    def show_samples(self):
        for topic in [topic for topic in self.unshown if topic in self.reader.samples]:
            self.unshown.remove(topic)
            what = {'doors': 'a door entry', 'climate': 'a reading'}.get(topic, 'an event')
            key, value = (part.decode(errors='replace') for part in self.reader.samples[topic])
            self.tell(f'a Kafka client reads {what} from the topic {topic}, with the key {key}:', value)

    def show_status(self):
        waiting = sum(metrics(site.admin).get('edgelog_agent_backlog_events', 0) for site in self.sites)
        self.screen.progress(f'{self.reader.received()[0]} events read by the consumer, {waiting:.0f} waiting at the agents')

    def show_costs(self):
        if self.recorded:  # Their events carry the times of the recording.
            return
        usual = [f'{topic:<8} {statistics.median(delays) * 1000:4.0f} ms; the agents are set to collect a batch for {linger} ms'
                 for topic, linger in LINGER_MS.items() if (delays := self.reader.delays_of([topic], 0, self.faults[0].began_at))]
        if usual:
            self.tell('the median time from device to consumer before the faults, with unoptimised programs:'
                      if self.tools.must_build else 'the median time from device to consumer before the faults:', *usual)
        self.tell('what the faults cost:', *(fault.cost(self.reader.delays_of(self.topics, fault.began_at, fault.ended_at))
                                             for fault in self.faults))

    def show_count(self):
        if not any(site.devices.running() for site in self.sites):  # With --keep, they are still sending.
            account = Account(self.sent().made, *self.reader.received())
            self.tell(f'the faults are over: of {account.sent} events, {account.lost} are lost and {account.duplicated} doubled')

    def show_flow(self):
        self.tell(f'the console draws the whole flow at {self.tools.console.url}/#/flow')

    def hints(self):
        broker = self.stack.brokers.split(',')[0]
        edgelog = min(str(self.args.bin / 'edgelog'), os.path.relpath(self.args.bin / 'edgelog'), key=len)
        return [f'{edgelog} --brokers {broker} agent list', f'{edgelog} --brokers {broker} consume {self.topics[0]} --follow',
                f'curl {self.tools.queries.url}']

    # ---- doing
    def start(self):
        self.tell('starting Mosquitto, gateway and three brokers' if self.brokers else 'starting Mosquitto and gateway')
        check_free([*self.tools.ports, *(port for site in self.sites for port in site.ports)])
        if self.brokers:
            self.stack.check_ports()
            self.brokers.check_ports()
            self.brokers.start()
        self.stack.start()
        if not self.recorded:
            self.make_topics(['alarms', 'building'])
        for site in self.sites:
            site.start()
        self.reader.start()
        self.tools.begin_build()
        self.start_tools()
        for site in self.sites:
            self.play(site, 10_000_000 if self.args.keep else self.args.seconds)
        self.tell(f'devices of {len(self.sites)} sites start; only those of {KEEPS} can send an event again later')

    def start_tools(self):
        if self.tools.start_if_built():
            for service in self.services:
                service.start()
            self.tell(f'the console is open at {self.tools.console.url}; in another terminal, try:', *self.hints())

    def await_tools(self):
        if self.tools.build.running():
            # The compiler has given way to the devices so far, so its estimate would be far too long.
            self.tell('waiting for the compiler to finish the other programs, which can take some minutes')
        while not self.tools.started:
            self.screen.progress(self.tools.build_progress())
            time.sleep(0.5)
            self.start_tools()

    def play(self, site, seconds, *flags):
        kind = (['--resend', '1s', '--resend-most', '4s'] if site.agent_id == KEEPS else
                ['--kind', 'numbered', '--quirks-reboot-per-million', '0'])  # a reboot loses what is in their memory
        if self.recorded:
            rows = RECORDED_ROWS * self.args.seconds // SECONDS
            site.play('nordwijk', '--part', f'{site.k}/3', '--rate', '270', '--rows', str(rows), *kind,
                      *(part for file in self.args.data for part in ('--input', file)))
        else:
            site.play('office', '--seed', str(site.k + 1), '--duration', f'{seconds}s', '--model-real-clock', *kind, *flags)

    def make_topics(self, names):
        from confluent_kafka.admin import AdminClient, NewTopic
        admin = AdminClient({'bootstrap.servers': self.stack.brokers, 'log_level': 0})
        for future in admin.create_topics([NewTopic(name, 1, -1) for name in names]).values():
            future.result(30)

    def kill_leader(self):
        self.killed = self.brokers.processes[self.brokers.leader(self.topics[0]) - 1]
        self.killed.kill()

    def raise_alarm(self):
        self.tell(f'a detector in the kitchen of {SITES[0]} reports smoke')
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.sites[0].server_port), '-q', '1', '-t',
                        'zigbee2mqtt/kitchen', '-m', '{"smoke":true,"battery":92}'], check=True, timeout=60)
        alarm = self.tools.await_alarm('Smoke')
        self.tell(f'the console shows the alarm "{alarm["title"]}" at {alarm["site"]}')

    def send_setpoint(self):
        self.setpoint.send()
        while not (outcome := self.setpoint.take_outcome()) and not self.setpoint.reported:
            time.sleep(0.1)
        self.tell(f'edgelog {self.setpoint.words}', outcome)

    def ask(self):
        figure = 'count(*) AS events' if self.recorded else 'max(temperature_c) AS top'
        sql = f'SELECT key, {figure} FROM climate GROUP BY key ORDER BY 2 DESC LIMIT 3'
        rows = self.tools.answer(sql)
        width = max((row.find('\t') for row in rows), default=0) + 2
        self.tell('edgelog query answers a question in SQL:', sql, *(row.expandtabs(width) for row in rows))

    def plan_faults(self):
        cut, killed, gateway = self.sites[1], self.sites[2], self.stack.gateways[0]
        return [
            Fault('link', (12, 24), f'{cut.agent_id} loses its link to the cloud; its agent stores events', cut.link.cut,
                  f'{cut.agent_id} has its link again', cut.link.restore),
            Fault('gateway', (32, 36), 'kill -9 gateway', gateway.kill, 'gateway restarted', gateway.start),
            *([Fault('broker', (44, 52), f'kill -9 broker that leads topic {self.topics[0]}; the other two continue',
                     self.kill_leader, 'broker restarted', lambda: self.killed.start())] if self.brokers else []),
            Fault('agent', (56, 59), f'kill -9 agent of {killed.agent_id}; its devices have nowhere to send', killed.agent.kill,
                  f'agent of {killed.agent_id} restarted', killed.agent.start)]

    def go_through_faults(self):
        first, shown = time.monotonic(), 0
        while True:
            elapsed = time.monotonic() - first
            self.show_samples()
            if fault := next((fault for fault in self.faults if not fault.ended_at), None):
                fault.advance(elapsed * SECONDS / self.args.seconds, self.tell)
            elif self.all_done() or elapsed > self.args.seconds + (0 if self.args.keep else LIMIT):
                return
            self.start_tools()
            if self.screen.wants_progress() and elapsed >= shown + 1:
                shown = elapsed
                self.show_status()
            time.sleep(0.1)

    def run(self):
        self.go_through_faults()
        self.show_samples()
        self.show_costs()
        self.show_count()
        self.await_tools()
        self.raise_alarm()
        self.send_setpoint()
        self.ask()
        self.show_flow()
        while self.args.keep:
            self.faults = self.plan_faults()
            self.go_through_faults()

    def stay_open(self):
        if not self.recorded:
            for site in self.sites:
                self.play(site, OPEN_SECONDS, '--speed', '10')
        with contextlib.suppress(Stopped):  # The events are counted, so Ctrl-C leaves the exit code as it is.
            self.screen.await_enter(f'\nThe console stays open at {self.tools.console.url}/#/flow for five minutes. '
                                    'Press Enter to end the demo.', OPEN_SECONDS)

    def all_done(self):
        if any(site.devices.running() for site in self.sites):
            return False
        return self.reader.received()[1] >= self.sent().made

    def sent(self):
        """What the devices report when they end: events made, how many of them were dropped, and those still held."""
        made, lost, held = 0, 0, 0
        for site in self.sites:
            if site.devices.running():
                site.devices.stop()
            if last := self.report(site):
                made, lost, held = made + last['made'] - last['open'], lost + last['lost'], held + last['open']
        return Sent(made, lost, held)

    @staticmethod
    def report(site):
        lines = [text for text in site.devices.tail(3).splitlines() if text.startswith('{')]
        return json.loads(lines[-1]) if lines and not site.devices.running() else None

    def account(self):
        made, forgotten, unconfirmed = self.sent()
        until = time.monotonic() + 20
        while self.reader.received()[1] < made + unconfirmed and time.monotonic() < until:
            time.sleep(0.2)
        account = Account(made, *self.reader.received()).with_unconfirmed(unconfirmed)
        self.await_tools()
        self.screen.line('')
        self.tools.queries.check(self.reader.received()[0])
        for service in self.services:
            service.stop()
            if said := [line for line in service.tail().splitlines() if not line.startswith('%')]:  # librdkafka's own log
                print(f'the example service {service.name} says: {said[-1]}')
        if unconfirmed:
            print(f'the devices were stopped with {unconfirmed} events unconfirmed; those that arrived count as sent')
        if forgotten or self.reader.gaps:
            print(f'devices dropped {forgotten} events; records in edgelog.gaps: {self.reader.gaps}')
        print(account, flush=True)
        return account

    def stop(self):
        self.reader.stopping.set()
        self.tools.stop()
        self.setpoint.stop()
        for service in self.services:
            service.stop()
        for site in self.sites:
            site.stop()
        if self.reader.is_alive():  # Python may crash if it exits while librdkafka's threads run.
            self.reader.join(10)
        self.stack.stop()
        if self.brokers:
            self.brokers.stop()


def recordings(directory):
    files = sorted(Path(directory).rglob('*.tsv.gz'))
    if not files:
        raise argparse.ArgumentTypeError(f'no *.tsv.gz in {directory}')
    return files


def arguments():
    parser = argparse.ArgumentParser(prog='./run demo', description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--bin', help='directory of the programs; without it they are built')
    parser.add_argument('--base-port', type=number(1, 64_000),
                        help='first port (default: 9092, or the next thousand at which all ports are free)')
    parser.add_argument('--brokers', type=words(*BROKERS), default=[],
                        help='HOST:PORT,... of a log that is there, without these topics; it is not killed')
    parser.add_argument('--data', type=recordings, help='directory with recorded files to replay')
    parser.add_argument('--seconds', type=number(5, 100), default=SECONDS,
                        help=f'how long the devices send; the times of the faults scale with it (default {SECONDS})')
    parser.add_argument('--keep', action='store_true', help='run until Ctrl-C')
    return parser.parse_args()


def port_offsets(args: argparse.Namespace) -> list[int]:
    """The ports that the demo listens on, as distances from the base port."""
    ports = Ports(0)
    brokers = [] if args.brokers else [offset + i for offset in Brokers.PORT_OFFSETS for i in range(3)]
    sites = [port(k) for port in (ports.site, ports.agent_admin, ports.devices_admin, ports.proxy) for k in range(len(SITES))]
    return [*brokers, *sites, ports.mqtt, ports.gateway_admin, *PORT_OFFSETS]


def watch(demo):
    """Gives the account, or raises."""
    demo.start()
    try:
        demo.run()
    except Stopped:
        if not demo.args.keep:
            raise
        raise_when_stopped()  # a second Ctrl-C ends it without an account
        for fault in demo.faults:
            if fault.began_at and not fault.ended_at:
                fault.end()
    account = demo.account()
    if not demo.args.keep and demo.screen.is_attended():
        demo.stay_open()
    return account


def main():
    args = arguments()
    if not has_librdkafka():
        say('the demo needs python3-confluent-kafka')
        return 3

    def work(folder, started):
        base_port.choose(args.base_port, port_offsets(args))  # A busy port is named before the build.
        must_build = not args.bin and (ROOT / 'run').exists()
        args.bin = programs(args.bin, group='pipeline', preset='quick')
        args.base_port = base_port.choose(args.base_port, port_offsets(args))
        demo = Demo(args, folder, must_build)
        started.callback(demo.stop)
        return 0 if watch(demo).holds and demo.tools.queries.agreed else 1

    kept = f', except topics in {",".join(args.brokers)}' if args.brokers else ''
    return foreground.run('demo', work, farewell=f'everything is stopped, nothing is left behind{kept}')


if __name__ == '__main__':
    sys.exit(main())
