#!/usr/bin/env python3
"""Starts Mosquitto, broker, gateway, console and watch on loopback and stays in the foreground. With --sites, also sites
to which devices can connect: each an agent in front of a Mosquitto of its own.

When all are ready, one line of JSON with the endpoints stands on stdout; all else goes to stderr. Ctrl-C or
SIGTERM stops everything, also while it starts; the exit code is then 0. If one of them ends by itself, that is said,
the others are stopped, and the exit code is 1. All ports derive from the base: Kafka base, MQTT +100, admin +200
(broker) and +300 (gateway), devices of the first site +700, console +800, watch +801, so that two run side by side
when their bases are 1,000 apart.

With --nodes 3, three brokers form a cluster. Kill one: the others continue, and it is restarted after 5 s. The second
and third have the ports behind those of the first.

With --secure, the brokers demand TLS and a login, and the other programs have only the rights of their roles. The JSON
line then names the administrator's login: kafka_config for `edgelog --kafka-config`, kafka_properties for `kcat -F`.
The console then asks for a login too: admin, or trial-caretaker, who may act at every site. console_logins names
their passwords' files. People can stay signed in, and each site has a name and a time zone.

With --lake, a lake keeps climate, energy and water for ten years, as on a new server. Its ports are +802 and +803.

With --pipeline FOLDER, it starts both workers and runs `edgelog apply FOLDER`. The first site of fleet/sites.csv starts
with its bundle. Each connection NAME is the SQLite file DATA/pipeline/NAME.db, which NAME.sql fills once, unless
--connections has it. The workers' ports are +804 and +805, and a killed one is restarted after 5 s.
With --quick, it uses the demo's unoptimised programs, so after ./run demo nothing is compiled.

  ./run up
  ./run up --quick --secure --sites home
  ./run up --quick --pipeline examples/pipeline
  ./run up --secure
  ./run up --lake
  ./run up --nodes 3
  ./run up --sites house-1 --mapping my-devices.toml
  ./run up --base-port 10092 --data /var/tmp/edgelog
  ./run up --brokers 127.0.0.1:9192 --topics climate:3,doors:3
"""
import argparse
import os
import sys
import time
import tomllib
from pathlib import Path

import foreground
import local_lake
import local_pipeline
import pipeline_folder
from brokers import Brokers
from console import CONSOLE_PORT, WATCH_PORT, Console, Watch
from flags import BROKERS, number, words
from procs import ROOT, Ports, Stack, Trouble, check_free, json_line, programs, say
from security import Security
from site_labels import kept_zones, label_sites, labels_of, zone_name
from sites import Site

TOPICS = 'door-motion:3,climate:3,other:3,events:3,*'
AGENTS = 'site-1,site-2,site-3'
AGENT_ID = r'(?!gateway$|monitor$)[a-z0-9._-]{1,64}', '1 to 64 of [a-z0-9._-], not "gateway" or "monitor"'


def arguments():
    parser = argparse.ArgumentParser(prog='./run up', description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--bin', help='directory of the programs; without it they are built')
    parser.add_argument('--quick', action='store_true', help="use the demo's unoptimised programs")
    parser.add_argument('--base-port', type=number(1, 64_000), default=9092, help='the port of Kafka (default 9092)')
    parser.add_argument('--data', help='directory for what is durable; what is there is continued. Without it, a '
                        'temporary one that is removed')
    parser.add_argument('--brokers', type=words(*BROKERS), default=[],
                        help='HOST:PORT,... of a log that is there; no broker is started')
    parser.add_argument('--nodes', type=int, choices=(1, 3), default=1,
                        help='brokers to start: 1 (default), or 3 that form a cluster')
    parser.add_argument('--agents', type=words(*AGENT_ID), default=AGENTS,
                        help=f'ids of agents that get a password (default {AGENTS})')
    parser.add_argument('--sites', type=words(*AGENT_ID), default=[],
                        help='ids of agents to start, each with a Mosquitto; the JSON line names the ports for devices')
    parser.add_argument('--mapping',
                        help='how these agents read what devices publish: the name of a mapping that is built in, or a '
                        'file (default json, which takes JSON on events/TOPIC/DEVICE)')
    parser.add_argument('--topics', type=words(r'[A-Za-z0-9._*-]{1,249}(:\d{1,5})?',
                                                             'NAME, NAME:PARTITIONS or a pattern with *'),
                        help='topics that agents may write; NAME:PARTITIONS creates one at start, others are created '
                        f'when an agent needs them (default {TOPICS}; with --pipeline those of its mapping, and *)')
    parser.add_argument('--pipeline', type=lambda text: Path(text).absolute(), metavar='FOLDER',
                        help="apply this pipeline's folder; examples/pipeline is one")
    parser.add_argument('--connections', type=lambda text: Path(text).absolute(), metavar='DIR',
                        help="with --pipeline: a folder with a NAME.toml for each connection that is not to be SQLite")
    parser.add_argument('--zone', type=zone_name,
                        help='with --secure or --pipeline: the time zone of sites that have none (default: the one that '
                        "they had in --data, else this machine's)")
    parser.add_argument('--gateways', type=number(1, 16), default=1, help='how many gateways share the work')
    parser.add_argument('--workers', type=words(*BROKERS), default=[],
                        help='HOST:PORT,... of each edgelog-connect and edgelog-streams that the console shall show')
    parser.add_argument('--alerts', type=lambda text: Path(text).absolute(), metavar='FILE',
                        help='settings of edgelog watch, whose [[notify]] tables say where alerts go')
    parser.add_argument('--secure', action='store_true', help='TLS, logins and ACLs at the brokers, and logins in the console')
    parser.add_argument('--lake', nargs='?', const=local_lake.TOPICS, default=[], metavar='TOPIC,...',
                        type=words(r'[A-Za-z0-9_-][A-Za-z0-9._-]{0,248}', 'the whole name of a topic'),
                        help=f'keep these topics for years, for charts and queries (without a list: {local_lake.TOPICS})')
    args = parser.parse_args()
    if args.brokers and args.secure:
        parser.error('--secure sets up the brokers that it starts, --brokers uses others: expected one of them')
    if args.brokers and args.nodes > 1:
        parser.error('--nodes starts brokers, --brokers uses others: expected one of them')
    if args.connections and not args.pipeline:
        parser.error('--connections needs --pipeline')
    if args.pipeline:
        args.sites = args.sites or list(pipeline_folder.sites_of(args.pipeline))[:1] or ['home']
        if pipeline_folder.uses_lake(args.pipeline):
            args.lake = args.lake or local_lake.TOPICS.split(',')
    if args.topics is None:
        args.topics = pipeline_folder.topics_of_agents(args.pipeline, args.sites) if args.pipeline else TOPICS.split(',')
    return args


def cluster(args, bin_dir, folder, security):
    """The brokers of --nodes 3, or None. A broker's data cannot move into a cluster, nor back."""
    wanted, other = ('broker1', 'broker') if args.nodes > 1 else ('broker', 'broker1')
    if not args.brokers and (folder / other).exists() and not (folder / wanted).exists():
        raise Trouble(f'{folder} has the data of {"one broker" if args.nodes > 1 else "a cluster"}: use --nodes '
                      f'{1 if args.nodes > 1 else 3}, or another --data')
    if args.nodes == 1:
        return None
    return Brokers(bin_dir, folder, folder / 'logs', args.base_port, nodes=args.nodes, security=security)


def local_site(args: argparse.Namespace, stack: Stack, k: int, name: str) -> Site:
    bundle = pipeline_folder.bundle_of(args.pipeline, name) if args.pipeline else pipeline_folder.Bundle()
    if args.mapping:
        bundle.mapping = Path(args.mapping).absolute() if Path(args.mapping).is_file() else str(args.mapping)
    return Site(stack, k, name, bundle.mapping or 'json', name, bundle.further_tables(stack.ports.site(k)),
                subscribe=bundle.subscribes, link=False, input_keys=bundle.input_keys)


def chosen_programs(args: argparse.Namespace) -> Path:
    more = ['edgelog-connect', 'edgelog-enrol'] if args.pipeline else ['edgelog-connect'] if args.lake else []
    bin_dir: Path = programs(args.bin, *more, group='demo', preset='quick') if args.quick else programs(args.bin)
    if not args.bin and (ROOT / 'run').exists():
        say("These are the demo's unoptimised programs. Before you measure anything, leave out --quick." if args.quick else
            'These programs are less optimised than the packages, so they may be slower. To use the same build: '
            './run build package && ./run up --bin build/package/bin')
    return bin_dir


def names_console(alerts: Path | None) -> bool:
    """Whether the user's file says where links in alerts lead. `edgelog watch` explains a file that is wrong."""
    try:
        return alerts is not None and bool(tomllib.loads(alerts.read_text()).get('console_url'))
    except (OSError, ValueError):
        return False


def main():
    args = arguments()

    def work(folder, started):
        if args.pipeline:
            pipeline_folder.check(args.pipeline)
        ports = Ports(args.base_port)  # The usual busy ports are named before the build.
        check_free([ports.mqtt, ports.gateway_admin, *([] if args.brokers else [ports.kafka, ports.broker_admin])])
        bin_dir, folder = chosen_programs(args), folder.absolute()
        security = Security(bin_dir, folder / 'security') if args.secure else None
        brokers = cluster(args, bin_dir, folder, security)
        stack = Stack(bin_dir, folder, args.base_port, list(dict.fromkeys([*args.agents, *args.sites])),
                      args.topics, brokers.bootstrap if brokers else ','.join(args.brokers), args.gateways,
                      security=security)
        sites = [local_site(args, stack, k, name) for k, name in enumerate(args.sites)]
        given_labels = pipeline_folder.sites_of(args.pipeline) if args.pipeline else {}
        zones = kept_zones(folder / 'zones.json', args.sites, args.zone)
        labels = {name: labels_of(name, zones[name], given_labels.get(name, {})) for name in args.sites}
        lakes = [local_lake.LocalLake(bin_dir, folder, args.base_port, args.lake, security)] if args.lake else []
        pipelines = [local_pipeline.Pipeline(bin_dir, args.pipeline, folder, args.base_port, stack.brokers,
                                             security=security, connections=args.connections, labels=labels,
                                             lake=lakes.pop() if pipeline_folder.uses_lake(args.pipeline) else None)
                     ] if args.pipeline else []
        workers = [*args.workers, *(lake.address for lake in lakes), *(address for each in pipelines for address in each.addresses)]
        console = Console(bin_dir, stack.brokers, args.base_port + CONSOLE_PORT, stack.logs, workers=workers,
                          flags=[*security.client_flags('console'), '--logins', '--sessions', folder / 'sessions']
                          if security else ())
        watch = Watch(bin_dir, stack.brokers, args.base_port + WATCH_PORT, stack.logs, workers=workers,
                      flags=[*(security.client_flags('watch') if security else ()),
                             *(('--config', args.alerts) if args.alerts else ())], links=not names_console(args.alerts))
        check_free([console.port, watch.port, *(port for part in (*sites, *lakes, *pipelines) for port in part.ports)])
        if brokers:
            stack.check_ports()
            brokers.check_ports()
            started.callback(brokers.stop)
            brokers.start()
        started.callback(stack.stop)
        stack.start()
        people = security.add_people(stack.brokers) if security else {}
        local_pipeline.forget_former_workers(bin_dir, folder, stack.brokers, security,
                                             [worker.process.name for each in pipelines for worker in each.workers])
        for part in (*pipelines, *sites):
            started.callback(part.stop)
            part.start()
        if security and not any(each.is_applied for each in pipelines):
            label_sites(security, stack.brokers, labels)
        for lake in lakes:
            started.callback(lake.stop)
            lake.start(stack.brokers)
        started.callback(watch.stop)
        watch.start()
        started.callback(console.stop)
        console.start()
        say(f'up in {stack.data}; logs in {stack.logs}; console at {console.url}; Ctrl-C stops it')
        for each in pipelines:
            each.say_how_to_edit()
        for user, file in people.items():
            say(f'log in there as {user}, with the password in {file}')
        devices = {site.agent_id: f'127.0.0.1:{site.mqtt_port}' for site in sites}
        endpoints = stack.endpoints() | ({**security.endpoints(), 'console_logins': people} if security else {})
        if brokers:
            endpoints['admin'] = brokers.admins() + endpoints['admin']
        endpoints |= {'pipeline': str(each.directory) for each in pipelines}
        json_line({**endpoints, 'console': console.url, **({'devices': devices} if devices else {})})
        while True:
            time.sleep(0.2)
            if brokers:
                brokers.restart_killed()
            for each in pipelines:
                each.supervise()
            for process in (*stack.processes, console.process, watch.process, *(lake.process for lake in lakes),
                            *(process for site in sites for process in site.processes)):
                process.must_run()

    return foreground.run('up', work, args.data, stopped_code=0)


if __name__ == '__main__':
    os.umask(0o077)
    sys.exit(main())
