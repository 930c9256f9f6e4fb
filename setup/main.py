#!/usr/bin/python3 -B
"""Makes this machine a secured server: broker, gateway, console, alerts, Mosquitto and the enrolment of sites. A new
server also keeps climate, energy and water in a lake for ten years.

It creates what is missing and keeps every configuration that exists, so it is safe to run again: after an error, after
installing edgelog-connect or edgelog-streams, to renew the broker's certificate, or with a name for a server that was
set up by its address.

examples:
  sudo edgelog setup log1.example.org
  sudo edgelog setup log1.example.org --backup /mnt/backups
  sudo edgelog setup log1.example.org --from /mnt/backups
  sudo edgelog setup log1.example.org --lake doors,climate
  sudo edgelog setup log1.example.org --no-lake
  sudo edgelog setup log1.example.org --bucket s3://acme/log --bucket-region eu-central-1 --bucket-credentials keys.txt
  sudo edgelog setup log1.example.org --add log2.example.org,log3.example.org
  sudo edgelog setup log2.example.org --join CODE
  sudo edgelog setup log1.example.org --renew-secrets
"""

import argparse
import difflib
import fcntl
import os
import re
import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / 'deploy'))  # certificates and logins, which Compose shares
import backups
import bucket
import certificates
import console_certificate
import default_lake
import inherited
import lake
import machine
import narrowing
import recovery
import renewal
import runit
import server
import source_topics
import texts
import workers
from machine import Service, SetupError, say
from texts import ETC, Place

LOCK = Path('/run/edgelog-setup.lock')


def host_name(text: str) -> str:
    try:
        certificates.alternative_name(text.replace('*', ' '))
    except ValueError:
        raise argparse.ArgumentTypeError(f'"{text}": expected a host name or an IP address, without a port') from None
    return text.strip('[]').lower()


def host_names(text: str) -> list[str]:
    return list(dict.fromkeys(host_name(name) for name in text.split(',') if name))


def refuse_unknown_flags(parser: argparse.ArgumentParser) -> None:
    """argparse names no nearest flag, and would take the value of an unknown one for the host."""
    known = ['--help', *re.findall(r'--[\w-]+', parser.format_usage())]
    for typed in (word.partition('=')[0] for word in sys.argv[1:] if word.startswith('--')):
        if not any(flag.startswith(typed) for flag in known):
            advice = ''.join(f'; did you mean {flag}?' for flag in difflib.get_close_matches(typed, known, 1, 0.7))
            parser.error(f'there is no flag {typed}{advice}')


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog='edgelog setup', description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        'host',
        metavar='HOST',
        type=host_name,
        help='the name or address by which sites, applications and other servers reach this one',
    )
    parser.add_argument(
        '--names', metavar='HOST,...', type=host_names, default=[], help='more names of this server, for its certificates'
    )
    parser.add_argument(
        '--lake',
        metavar='TOPIC,...',
        type=lake.topic_names,
        default=[],
        help=f'keep these topics as tables in {lake.FOLDER}, for SQL through port {lake.PORT}',
    )
    default_lake.add_arguments(parser)
    growth = parser.add_mutually_exclusive_group()
    growth.add_argument(
        '--add',
        metavar='HOST,...',
        type=host_names,
        default=[],
        help='form a cluster with these servers, and print the command that joins each. It adds them '
        'to broker.toml and restarts the broker. For a member of the cluster it only prints the command',
    )
    growth.add_argument('--join', metavar='CODE', help='join the server that printed this code')
    backups.add_arguments(parser)
    bucket.add_arguments(parser)
    renewal.add_arguments(parser)
    recovery.add_arguments(parser)
    parser.add_argument(
        '--yes', action='store_true', help='do not ask before --renew-secrets, or whether the old server has stopped'
    )
    refuse_unknown_flags(parser)
    args = parser.parse_args()
    if args.yes and args.source is None and not args.renew_secrets:
        parser.error('--yes is for --from and --renew-secrets')
    return args


def check_services() -> None:
    if not Path('/run/systemd/system').is_dir() and not runit.FOLDER.exists():
        raise SetupError('This machine does not run systemd. In containers, use deploy/compose/server.yml.')
    for name in ('broker', 'gateway', 'console', 'watch', 'enrol', 'mqtt'):
        if not Service(name).installed():
            raise SetupError(f'The service edgelog-{name} is missing or masked: install the package edgelog-server.')


def check_host(host: str, *, in_cluster: bool) -> None:
    found = machine.addresses(host)
    if in_cluster and (loopback := [address for address in found if machine.is_loopback(address)]):
        raise SetupError(
            f'{host} is {loopback[0]} here, where the other servers cannot reach it. In /etc/hosts, give it the '
            'address that they use.'
        )
    if not any(map(machine.is_own, found)):
        text = (
            f'{host} is {found[0]}, which is no address of this machine. Behind address translation, give the name '
            'the private address of this machine in /etc/hosts.'
        )
        if in_cluster:
            raise SetupError(text)
        say(f'Warning: {text}')


def with_servers(place: Place, hosts: list[str]) -> Place:
    """What --add makes of the cluster. It checks everything, since a cluster cannot shrink."""
    if not server.has_own_broker():
        raise SetupError(f'--add forms a cluster of brokers, but this server has none: there is no {server.BROKER}.')
    if place.host in hosts:
        raise SetupError(f'--add names the other servers; {place.host} is this one.')
    if place.cluster:
        if unknown := [host for host in hosts if host not in place.nodes()]:
            member = f'{max(place.nodes().values()) + 1}={texts.endpoint(unknown[0], texts.CLUSTER_PORT)}'
            raise SetupError(
                f'The cluster has {", ".join(place.nodes())}, but not {unknown[0]}. Add "{member}" to `cluster` in '
                f'{server.BROKER} on each server, restart the brokers one by one, and run this command again.'
            )
        return place
    if server.BROKER.exists() and not server.has_our_logins():
        raise SetupError(
            'The new servers would demand logins, but this broker has none. Secure it first: run setup without --add.'
        )
    if not 2 <= len(hosts) <= 4:
        raise SetupError('A cluster has three to five servers, because it needs a majority: name two to four with --add.')
    for host in hosts:
        if own := [address for address in machine.addresses(host) if machine.is_own(address)]:
            raise SetupError(f'{host} is {own[0]}, an address of this machine. Each server needs a machine of its own.')
    return place.grown(hosts)


def joined(args: argparse.Namespace, place: Place) -> Place:
    if not (server.CA / 'server.pem').exists() or not server.BROKER.exists():
        say('Fetching the secrets of the cluster')
        return server.join(args.join, place.host, args.names, lambda bundle: inherited.take(bundle, args.backup))
    if not place.cluster:
        raise SetupError(
            'This machine is already a server of its own. To join, it must start empty: purge the packages, delete '
            '/var/lib/edgelog-* with the events stored here, and install again.'
        )
    return place


def make_server(place: Place, names: list[str], remote: bucket.Remote) -> None:
    say('Starting Mosquitto and the enrolment of sites')
    server.make_site_ca(place.host, names)
    server.start_site_services()
    if server.has_own_broker():
        say('Starting the broker')
        server.check_cluster_port(place)
        server.make_broker(place, names, remote)
    if server.has_our_logins():
        server.make_client(place)
        renewal.tell_broker(place)
        source_topics.limit_lags()
    console_certificate.start()
    say('Starting the gateway and the console')
    server.make_gateway(place, tiered=bool(remote))
    server.make_console(place)
    server.make_watch(place)
    workers.make_workers(place)


def report(place: Place) -> None:
    if (ETC / 'paused').exists():
        print(
            f'\n{place.host} runs, but its alarms, alerts, connectors and queries are PAUSED after the restore.\n'
            'Unless this is a rehearsal: sudo edgelog restore --take-over\n'
        )
    else:
        print(f'\n{place.host} is ready.\n')
    enrolment, events = (address.rpartition(':')[2] for address in server.site_addresses())
    print(f'  Sites         ports {events} and {enrolment}; add one: sudo edgelog agent invite NAME')
    if server.has_our_logins():
        print(f'  Applications  port {texts.KAFKA_PORT}, with {texts.KAFKA_CA} and a login: sudo edgelog user add --help')
    print('  Pipeline      queries, connectors and rules from one folder: sudo edgelog apply FOLDER')
    bucket.report()
    if server.has_our_logins():
        default_lake.report(place)
    lake.report(place)
    if server.has_own_broker():
        data = ETC / machine.read_toml(ETC / 'broker.toml').get('data', server.BROKER_DATA)
        backups.report(place.host, data)
        backups.report_restore(data)
    if place.cluster:
        for_lakes = f', and {lake.PORT} for their lakes' if lake.own_settings(place).get('union_read') else ''
        print(
            f'  Servers       ports {place.cluster[0].rpartition(":")[2]}, {texts.KAFKA_PORT} and {enrolment} between them'
            + for_lakes
        )
    console = machine.read_toml(ETC / 'console.toml')
    has_token = console.get('events_token_file') == f'{ETC}/console/events.token'
    if has_token or console.get('logins'):
        token = f'; its token: sudo cat {ETC}/console/events.token' if has_token else ''
        print(f'  Console       http://{texts.ADMINS["console"]}/{token}')
    console_certificate.report()
    if console.get('logins'):
        print("                For a person: sudo edgelog user add NAME --role viewer --sites 'ams-*' --topics climate")
    if has_token and console.get('logins'):
        print(
            f'                To retire the shared token, delete events_token_file from {ETC}/console.toml and restart\n'
            '                edgelog-console. Keep token_file if Prometheus uses it.'
        )
    if (ETC / 'watch.toml').exists() and not machine.read_toml(ETC / 'watch.toml').get('notify'):
        print(f'  Alerts        go to nobody yet; name a mail server or a webhook in {ETC}/watch.toml')
    if server.has_own_broker() and 'listeners' not in machine.read_toml(server.BROKER):
        print(
            f'\nThe broker keeps your configuration, and admits everybody who reaches it. For TLS and logins, add this to the '
            f'end of\n{server.BROKER}, restart the broker, and run this command again:\n'
        )
        print(texts.listener_lines(place, server.every_address()), end='')


def setup(args: argparse.Namespace) -> None:
    if args.source is not None:
        machine.addresses(args.host)  # A misspelt name is refused before the restore.
    recovery.begin(args)
    place, remote = server.present_place(args.host), bucket.wanted(args)
    if remote and not server.has_own_broker():
        raise SetupError(f'--bucket is for our own broker. For another log, set `tiered = true` in {server.GATEWAY}.')
    if args.backup and not server.has_own_broker():
        raise SetupError('--backup is for our own broker. Back another log up with its own tools.')
    check_host(place.host, in_cluster=bool(args.add or args.join))
    if place.cluster and not (args.add or args.join or (server.ENROL / 'server').exists()):
        raise SetupError(
            'This broker is in a cluster, whose servers must share their CAs. Run setup with --add on the server '
            "that has the sites' ca.key, and the command that it prints on each other server."
        )
    wanted = with_servers(place, args.add) if args.add else place
    server.make_directories()
    renewal.begin(place, args.renew_secrets, args.join, has_agreed=args.yes)
    is_new = server.has_own_broker() and not server.BROKER.exists()
    default_lake.plan(args, is_new=is_new)
    has_new_backups = backups.configure(args.backup, is_new_server=is_new and not args.join)
    if args.join:
        place = wanted = joined(args, place)
    if server.has_lost_kafka_ca():
        say(
            f'Warning: this server has events from before, but no CA for its broker, so it gets a new one. Give applications '
            f'the new {texts.KAFKA_CA}: they will refuse the broker until then.'
        )
    make_server(place, args.names, remote)
    default_lake.settle(place, args)
    lake.replace_if_lost(place)
    lake.make_lake(wanted, args.lake)
    workers.start()
    if server.has_our_logins():
        narrowing.narrow(place)
    backups.start(has_changed=has_new_backups or args.source is not None)
    if wanted != place:
        say('Restarting the broker as the first of a cluster')
        server.grow(place, wanted)
    recovery.end()
    report(wanted)
    renewal.finish(wanted)
    for host in args.add:
        print(f'\nOn {host}, within an hour:\n  {server.invite(wanted, host, inherited.collect())}')


def main() -> int:
    args = None if sys.argv[1:] == [console_certificate.RENEW_FLAG] else arguments()
    os.umask(0o077)
    try:
        if os.geteuid() != 0:
            raise SetupError('This command creates files in /etc and starts services: run it with sudo.')
        if args:  # The certificate needs no service, so a masked one must not let it expire.
            check_services()
        with LOCK.open('w') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if args:
                setup(args)
            else:
                console_certificate.renew()
    except (SetupError, OSError, ValueError) as error:
        say(f'edgelog setup: {error}')
        return 1
    except KeyboardInterrupt:
        say('edgelog setup: interrupted; run it again to continue')
        return 130
    return 0


if __name__ == '__main__':
    sys.exit(main())
