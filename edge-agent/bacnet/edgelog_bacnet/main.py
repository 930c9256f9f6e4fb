"""Reads BACnet/IP devices and posts their values to an edgelog agent. It never writes to a device."""

import argparse
import asyncio
import difflib
import logging
import os
import re
import signal
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from .discover import discover
from .network import Network, broadcast_addresses
from .outbox import Outbox
from .points import BadFile, Device, as_csv, parse_address, read_points
from .poller import Schedule, poll_devices

log = logging.getLogger(__name__)
EXIT_INCOMPLETE, EXIT_WRONG_INPUT, EXIT_INTERRUPTED = 1, 2, 130
LAST_DELIVERY_SECONDS = 20
MISTAKES_SHOWN_MAX = 20
EXAMPLES = """examples:
  edgelog-bacnet discover > points.csv                    every device on this machine's networks
  edgelog-bacnet discover 10.20.0.15 > points.csv         a device on another subnet, or all behind that router
  edgelog-bacnet discover --bbmd 10.20.0.1 > points.csv   also those on the subnets of that BBMD
  edgelog-bacnet check points.csv                         finds mistakes, without asking any device
  edgelog-bacnet run points.csv --every 5m

The exit code is 1 if a device could not be listed or readings were lost, and 2 for a wrong flag or file."""


def duration(text: str) -> float:
    found = re.fullmatch(r'(\d+)(s|m|h)', text)
    if not found or int(found[1]) == 0:
        raise argparse.ArgumentTypeError(f'expected a time such as 30s, 5m or 1h; got "{text}"')
    return int(found[1]) * {'s': 1, 'm': 60, 'h': 3600}[found[2]]


def address(text: str) -> str:
    try:
        return parse_address(text)
    except ValueError as mistake:
        raise argparse.ArgumentTypeError(mistake) from None


def bbmd(text: str) -> str:
    if '@' in text:
        raise argparse.ArgumentTypeError(f'expected the IP address of a BBMD, such as 10.20.0.1; got "{text}"')
    return address(text)


def charset(name: str) -> str:
    try:
        b'\xff'.decode(name or 'utf-8', errors='replace')
    except (LookupError, UnicodeError):
        raise argparse.ArgumentTypeError(f'expected an encoding such as gb18030 or windows-1251; got "{name}"') from None
    return name


def agent_url(text: str) -> str:
    url = urlsplit(text)
    if url.scheme not in ('http', 'https') or not url.hostname or url.port == 0 or url.username or url.query:
        raise argparse.ArgumentTypeError('expected http://HOST:PORT or https://HOST:PORT')
    return text


def interface(name: str) -> str:
    if name and not broadcast_addresses(name):
        raise argparse.ArgumentTypeError(f'"{name}" is down or has no IPv4 network; `ip address` lists the interfaces')
    return name


def arguments() -> argparse.Namespace:
    plain = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser('edgelog-bacnet', description=__doc__, epilog=EXAMPLES, formatter_class=plain)
    commands = parser.add_subparsers(dest='command', required=True)
    finding, checking, running = (
        commands.add_parser(name, help=purpose, description=f'It {purpose}.', epilog=EXAMPLES, formatter_class=plain)
        for name, purpose in (
            ('discover', 'finds devices and prints their points as CSV'),
            ('check', 'checks a file of points'),
            ('run', 'polls the points of a file and posts them to the agent'),
        )
    )
    finding.add_argument('addresses', metavar='ADDRESS', type=address, nargs='*', help='ask here instead of by broadcast')
    finding.add_argument('--wait', type=duration, default='6s', help='how long to wait for answers (default: %(default)s)')
    for command in (checking, running):
        command.add_argument('file', type=Path, help='the CSV file that discover has written, or - for standard input')
    running.add_argument(
        '--agent',
        type=agent_url,
        default='http://127.0.0.1:8047',
        help='the agent\'s HTTP input with mapping = "bacnet" (default: %(default)s)',
    )
    running.add_argument('--token-file', type=Path, help='a file with the token of that input')
    running.add_argument('--every', type=duration, default='1m', help='the time between two polls (default: %(default)s)')
    running.add_argument(
        '--full-every', type=duration, default='15m', help='how often unchanged values are sent too (default: %(default)s)'
    )
    for command in (finding, running):
        command.add_argument('--interface', type=interface, default='', help='broadcast only here (default: on all)')
        command.add_argument(
            '--bbmd',
            metavar='ADDRESS',
            type=bbmd,
            action='append',
            default=[],
            help='register there as a foreign device, so that broadcasts reach its subnets',
        )
    for command in (finding, checking, running):
        command.add_argument(
            '--charset',
            type=charset,
            default='',
            help='of names in devices, and of a file without a byte-order mark (default: UTF-8)',
        )
    args, unknown = parser.parse_known_args()
    if unknown:
        command = commands.choices[args.command]
        nearest = difflib.get_close_matches(unknown[0].partition('=')[0], re.findall(r'--[\w-]+', command.format_usage()), 1, 0.7)
        command.error(f'unrecognized arguments: {" ".join(unknown)}' + (f'; did you mean {nearest[0]}?' if nearest else ''))
    return args


async def print_points(args: argparse.Namespace) -> int:
    log.info('asking for devices at %s', ', '.join(args.addresses or broadcast_addresses(args.interface)) or 'no network')
    rows, complete = await discover(Network(args.interface, args.bbmd, args.charset), args.addresses, args.wait)
    if not rows:
        log.error(
            'found no points. A broadcast reaches only this subnet and UDP port 47808; '
            'for other devices, run: edgelog-bacnet discover ADDRESS[:PORT], or add --bbmd ADDRESS'
        )
        return EXIT_INCOMPLETE
    sys.stdout.buffer.write(as_csv(rows))
    return 0 if complete else EXIT_INCOMPLETE


def tell_systemd_ready() -> None:
    """`systemctl start` waits for this, so it fails for a wrong file however slow the machine is."""
    if address := os.environ.get('NOTIFY_SOCKET'):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.sendto(b'READY=1', re.sub('^@', '\0', address))


async def poll(args: argparse.Namespace, devices: list[Device], outbox: Outbox) -> None:
    network = Network(args.interface, args.bbmd, args.charset)
    await network.register()  # devices with an address are read without it
    await poll_devices(network, devices, outbox, Schedule(args.every, args.full_every))


async def run(args: argparse.Namespace, devices: list[Device], token: str) -> int:
    outbox = Outbox(args.agent, token)
    sending = asyncio.create_task(outbox.send_forever())
    polling = asyncio.create_task(poll(args, devices, outbox))
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, polling.cancel)
    log.info('polling every %g s, for %s', args.every, args.agent)
    tell_systemd_ready()
    ended, _ = await asyncio.wait([sending, polling], return_when=asyncio.FIRST_COMPLETED)
    for task in ended:
        if not task.cancelled():
            task.result()  # only an exception ends them, and it ends the program too
    deadline = time.monotonic() + LAST_DELIVERY_SECONDS
    if outbox.unsent():
        log.info('stopping; waiting up to %d s for the agent to take %d readings', LAST_DELIVERY_SECONDS, outbox.unsent())
    while outbox.unsent() and time.monotonic() < deadline:
        await asyncio.sleep(0.05)
    if lost := outbox.unsent() + outbox.lost:
        log.error('stopped; %d readings have not reached the agent', lost)
    return EXIT_INCOMPLETE if lost else 0


def name_of_standard_input() -> str:
    """The service gets its file that way, and a mistake should still name the file."""
    with suppress(OSError):
        if (path := os.readlink('/proc/self/fd/0')).startswith('/'):
            return path
    return 'standard input'


def main() -> int:
    args = arguments()
    logging.basicConfig(level=logging.INFO, format='%(message)s')
    if args.command == 'discover':
        try:
            return asyncio.run(print_points(args))
        except KeyboardInterrupt:
            return EXIT_INTERRUPTED
    piped = args.file == Path('-')
    name = name_of_standard_input() if piped else args.file
    try:
        devices = read_points(sys.stdin.buffer.read() if piped else args.file.read_bytes(), args.charset)
        token = args.token_file.read_text().strip() if getattr(args, 'token_file', None) else ''
    except OSError as error:
        log.error('%s: %s', error.filename or name, error.strerror)
        return EXIT_WRONG_INPUT
    except BadFile as mistakes:
        lines = str(mistakes).splitlines()
        for line in lines[:MISTAKES_SHOWN_MAX]:
            log.error('%s: %s', name, line)
        if len(lines) > MISTAKES_SHOWN_MAX:
            log.error('%s: and %d more mistakes', name, len(lines) - MISTAKES_SHOWN_MAX)
        return EXIT_WRONG_INPUT
    log.info('%s: %d points of %d devices', name, sum(len(device.points) for device in devices), len(devices))
    if args.command == 'run':
        return asyncio.run(run(args, devices, token))
    for device in devices:
        for point in device.points:
            line = (
                f'{device.name}/{point.name}: {point.object} of device {device.id} at {device.address or "any address"}, '
                f'as {"not " * point.inverted}{point.field or "the field that fits its unit"}'
                f'{f", times {point.factor:.15g}" if point.factor != 1 else ""}\n'
            )
            sys.stdout.buffer.write(line.encode())
    return 0
