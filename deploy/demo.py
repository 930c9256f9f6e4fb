#!/usr/bin/env python3
"""Events of three buildings on their way from devices to a consumer, while processes are killed.

Each site has devices, an agent that they connect to, and a Mosquitto behind it. The cloud has Mosquitto, a gateway, a
cluster of three brokers, and SQL queries and two services that derive new topics. The devices of house-1 keep each event
until the agent confirms it. Those of house-2 and house-3 are as most devices: they send an event until MQTT
acknowledges it, and never again. The demo cuts the link of house-2, then kills with -9 and restarts: the gateway, the
broker that leads a topic, and the agent of house-3. It also sends a setpoint to a radiator in house-1. Watch it in the
console, whose address it prints.
The last line counts: sent N, received N, lost 0, duplicated 0. It leaves nothing behind.
The first run compiles for some minutes, and its devices send until everything is built. Later runs take under 3 minutes.

Exit code 0: nothing was lost or duplicated; 1: something was, or a program could not be started; 130: stopped by Ctrl-C
or SIGTERM before the events were counted.

  ./run demo
  ./run demo --data recordings/nordwijk   replays recorded files (*.tsv.gz) instead of simulated devices
  ./run demo --keep                       runs until Ctrl-C, and then counts
"""
import argparse
import collections
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import base_port
import foreground
from account import Account, Reader
from brokers import Brokers
from demo_setpoint import Setpoint
from demo_tools import PORT_OFFSETS, Tools
from flags import BROKERS, number, words
from procs import (ROOT, Ports, Process, Stack, Stopped, check_free, has_librdkafka, metrics, programs,
                   raise_when_stopped, say)
from sites import Site

SITES = ['house-1', 'house-2', 'house-3']
KEEPS = 'house-1'      # its devices keep an event until the agent confirms it
COLUMN = 9             # characters; the table of progress has 11
SECONDS = 75           # of events
ENCORE = 10            # seconds more of events, as often as the build of the console and the queries needs
ENCORE_SPEED = 10      # times the clock; at the profile's 300, unoptimised programs leave the compiler a third of two cores
LIMIT = 75             # at most, from the devices' end until everything has arrived

Sent = collections.namedtuple('Sent', 'made dropped')


class Demo:
    def __init__(self, args, directory, must_build):
        self.args, self.recorded = args, bool(args.data)
        self.topics = ['door-motion', 'climate', 'house'] if self.recorded else ['doors', 'climate']
        self.brokers = None if args.brokers else Brokers(args.bin, directory, directory / 'logs', args.base_port)
        self.stack = Stack(args.bin, directory, args.base_port, SITES, [*(f'{topic}:3' for topic in self.topics), 'zigbee:1'],
                           self.brokers.bootstrap if self.brokers else ','.join(args.brokers))
        mapping = 'nordwijk' if self.recorded else 'edgelog-devices'
        fast = '[stream.doors]\nlinger = "20ms"\npriority = 10\n\n[stream.climate]\nlinger = "200ms"\n'
        detector = f'\n[[input]]\nname = "zigbee"\nmapping = "zigbee2mqtt-2"\nport = {self.stack.ports.site(0)}\n'
        self.sites = [Site(self.stack, k, name, mapping, name, fast + (detector if k == 0 else ''))
                      for k, name in enumerate(SITES)]
        self.services = [] if self.recorded else [
            Process('overheating', [args.bin / 'overheating', self.stack.brokers, 'climate', 'alarms'],
                    self.stack.logs / 'overheating.log'),
            Process('who-is-in', [sys.executable, ROOT / 'examples' / 'who_is_in.py', '--kafka', self.stack.brokers,
                                  '--from', 'doors', '--to', 'building'], self.stack.logs / 'who-is-in.log')]
        self.reader = Reader(self.stack.brokers, self.topics, [] if self.recorded else ['alarms', 'building'])
        self.tools = Tools(args.bin, self.stack.brokers, args.base_port, directory, self.topics, must_build=must_build)
        self.setpoint = Setpoint(args.bin, self.stack.brokers, self.sites[0])
        self.rows = 0
        self.begin = time.monotonic()
        self.story = collections.deque(maxlen=8)
        self.figures = {}
        self.earlier = Sent(0, 0)  # by devices that have ended and were started again
        self.live = sys.stdout.isatty()

    # ---- telling
    def tell(self, text):
        line = f'{time.monotonic() - self.begin:5.1f} s  {text}'
        self.story.append(line)
        if not self.live:
            print(line, flush=True)

    def tell_row(self, cells):
        if self.rows % 20 == 0:
            groups = {'events': 3, 'waiting at the agents': len(SITES), 'latency, ms': 2}
            print(' ' * COLUMN + ''.join('  ' + f' {name} '.center(COLUMN * size - 2, '-') for name, size in groups.items()))
            print(' ' * COLUMN + ''.join(name.rjust(COLUMN) for name in cells))
        self.rows += 1
        self.tell(''.join(str(cell).rjust(COLUMN) for cell in cells.values()))

    def look(self):
        backlog = {}
        for site in self.sites:
            devices = metrics(site.devices_admin) if site.devices else {}
            if devices:
                self.figures[site.k] = [int(devices[f'edgelog_devices_{what}_total']) for what in ('made', 'confirmed')]
            elif site.devices and (last := self.report(site)):
                self.figures[site.k] = [last['made'], last['confirmed']]
            agent = metrics(site.admin)
            backlog[site.agent_id] = (int(agent['edgelog_agent_backlog_events'])
                                      if 'edgelog_agent_backlog_events' in agent else 'down')
        made, durable = (sum(column) for column in zip(*self.figures.values())) if self.figures else (0, 0)
        return made + self.earlier.made, durable + self.earlier.made, backlog

    def show(self):
        made, durable, backlog = self.look()
        received, _ = self.reader.received()
        latency = self.reader.latency()
        if not self.live:
            return self.tell_row({
                'made': made, 'stored': durable, 'read': received, **backlog,
                **{name: f'{latency[i]:.0f}' if latency else '-' for i, name in enumerate(('median', 'p99'))},
                **({} if self.recorded else {'people': sum(self.reader.inside.values()), 'alarms': self.reader.alarms})})
        age = f'median {latency[0]:.0f} ms, p99 {latency[1]:.0f} ms' if latency else 'nothing arrived'
        processes = [*(self.brokers.processes if self.brokers else []), *self.stack.processes]
        up = ', '.join(p.name + ('' if p.running() else ' (down)') for p in processes)
        print('\x1b[H\x1b[2J' + '\n'.join([
            f'edgelog demo, {time.monotonic() - self.begin:.0f} s', '',
            f'  events made by devices      {made:>9}', f'  stored by the agents        {durable:>9}',
            f'  read by the consumer        {received:>9}', f'  from device to consumer     {age}', '',
            *(f'  waiting at {name:<12}     {events!s:>9}' for name, events in backlog.items()), '',
            *([] if self.recorded else [f'  people inside               {sum(self.reader.inside.values()):>9}',
                                        f'  overheating alarms          {self.reader.alarms:>9}', '']),
            f'  {up}', '', *self.story, '', 'Look for yourself:', *self.hints()]), flush=True)

    def hints(self):
        if not self.tools.started:
            return ['  the console and the queries start as soon as they are built']
        broker = self.stack.brokers.split(',')[0]
        edgelog = min(str(self.args.bin / 'edgelog'), os.path.relpath(self.args.bin / 'edgelog'), key=len)
        return [f'  {self.tools.console.url}', f'  {edgelog} --brokers {broker} agent list',
                f'  {edgelog} --brokers {broker} consume {self.topics[0]} --follow', f'  kcat -b {broker} -L',
                f'  curl {self.tools.queries.url}']

    # ---- doing
    def start(self):
        self.tell('starting Mosquitto, gateway and three brokers' if self.brokers else 'starting Mosquitto and gateway')
        check_free([*self.tools.ports, *(port for site in self.sites for port in site.ports)])
        self.tools.begin_build()
        if self.brokers:
            self.stack.check_ports()
            self.brokers.check_ports()
            self.brokers.start()
        self.stack.start()
        if not self.recorded:
            self.make_topics(['alarms', 'building'])
        for site in self.sites:
            site.start()
        for service in self.services:
            service.start()
        self.reader.start()
        self.start_tools()
        if self.recorded:  # A recording cannot be played for longer.
            self.await_tools()
        if not self.tools.started:
            self.tell('the console and the queries are still being built, and start later')
        for site in self.sites:
            self.play(site, 10_000_000 if self.args.keep else self.args.seconds)
        self.tell(f'devices of {len(self.sites)} sites start; only those of {KEEPS} can send an event again later')

    def start_tools(self):
        if self.tools.start_if_built():
            if not self.live:
                print('Look for yourself meanwhile:', *self.hints(), sep='\n', flush=True)
            self.tell(f'edgelog {self.setpoint.words}')
            self.setpoint.send()
        if outcome := self.setpoint.take_outcome():
            self.tell(outcome)

    def await_tools(self):
        if self.tools.build.running():
            self.tell('waiting for the build of the queries, which count the events too')
        while not self.tools.started:
            self.start_tools()
            time.sleep(0.1)

    def play(self, site, seconds, *flags):
        kind = (['--resend', '1s', '--resend-most', '4s'] if site.agent_id == KEEPS else
                ['--kind', 'numbered', '--quirks-reboot-per-million', '0'])  # a reboot loses what is in their memory
        if self.recorded:
            site.play('nordwijk', '--part', f'{site.k}/3', '--rate', '1200', '--rows', '200000', *kind,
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

    def make_smoke(self):
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.sites[0].server_port), '-q', '1', '-t',
                        'zigbee2mqtt/kitchen', '-m', '{"smoke":true,"battery":92}'], check=True, timeout=60)

    def troubles(self):
        """(after how many seconds, what the line says, what happens)."""
        cut, killed = self.sites[1], self.sites[2]
        gateway = self.stack.gateways[0]
        plan = [
            (5, f'a detector in {SITES[0]} reports smoke; the console shows the alarm', self.make_smoke),
            (12, f'{cut.agent_id} loses its link to the cloud; its agent stores events', cut.link.cut),
            (24, f'{cut.agent_id} has its link again', cut.link.restore),
            (32, 'kill -9 gateway', gateway.kill), (36, 'gateway restarted', gateway.start),
            *([(44, f'kill -9 broker that leads topic {self.topics[0]}; the other two continue', self.kill_leader),
               (52, 'broker restarted', lambda: self.killed.start())] if self.brokers else []),
            (56, f'kill -9 agent of {killed.agent_id}; its devices have nowhere to send', killed.agent.kill),
            (59, f'agent of {killed.agent_id} restarted', killed.agent.start)]
        return [(at * self.args.seconds / SECONDS, said, done) for at, said, done in plan]

    def run(self):
        first = time.monotonic()
        plan, shown = self.troubles(), 0
        deadline = first + self.args.seconds + LIMIT
        while time.monotonic() < deadline or self.args.keep:
            while plan and time.monotonic() - first >= plan[0][0]:
                _, text, act = plan.pop(0)
                self.tell(text)
                act()
            self.start_tools()
            if not self.tools.started and not any(site.devices.running() for site in self.sites):
                self.play_on()
                deadline = time.monotonic() + ENCORE + LIMIT
            if not plan and self.args.keep:
                first, plan = time.monotonic(), self.troubles()
            if time.monotonic() - shown >= (1 if self.live else 5):
                shown = time.monotonic()
                self.show()
            if not plan and not self.args.keep and self.tools.started and self.all_done():
                break
            time.sleep(0.1)
        self.show()

    def play_on(self):
        if not self.earlier.made:
            self.tell('the devices keep sending, slowly, until the console and the queries are built')
        self.earlier, self.figures = self.sent(), {}
        for site in self.sites:
            self.play(site, ENCORE, '--speed', str(ENCORE_SPEED))

    def all_done(self):
        if any(site.devices.running() for site in self.sites):
            return False
        made, _ = self.sent()
        return self.reader.received()[1] >= made

    def sent(self):
        """What the devices report when they end: events made, and how many of them were dropped."""
        made, lost = self.earlier
        for site in self.sites:
            if site.devices.running():
                site.devices.stop()
            if last := self.report(site):  # what a stopped device still holds was not sent
                made, lost = made + last['made'] - last['open'], lost + last['lost']
        return Sent(made, lost)

    @staticmethod
    def report(site):
        lines = [text for text in site.devices.tail(3).splitlines() if text.startswith('{')]
        return json.loads(lines[-1]) if lines and not site.devices.running() else None

    def account(self):
        made, forgotten = self.sent()
        until = time.monotonic() + 20
        while self.reader.received()[1] < made and time.monotonic() < until:
            time.sleep(0.2)
        account = Account(made, *self.reader.received())
        self.await_tools()
        while not self.setpoint.reported:
            self.start_tools()
            time.sleep(0.1)
        self.tools.queries.check(self.reader.received()[0])
        for service in self.services:
            service.stop()
            if said := [line for line in service.tail().splitlines() if not line.startswith('%')]:  # librdkafka's own log
                print(f'{service.name}: {said[-1]}')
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
    return demo.account()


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
