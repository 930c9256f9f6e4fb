#!/usr/bin/python3 -B
"""`systemctl` in the container of server.yml, where runit supervises the services.

The manual uses these commands, and so do our programs: `edgelog restore` stops the services before it replaces their
files, and `edgelog alert test` runs as the user of its service.
"""

import argparse
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / 'setup'))  # Its server.py must hide the one beside this file.
import runit

VERBS = ('start', 'stop', 'restart', 'reload', 'enable', 'status', 'is-active', 'show', 'daemon-reload')
STEADY_SECONDS = 1  # as ExecStartPost of the units


def sv(verb: str, name: str) -> str:
    return subprocess.run(runit.command(verb, name), stdout=subprocess.PIPE, text=True, check=False).stdout


def is_wanted(name: str) -> bool:
    """True also for a service that keeps failing, because runit starts it again each second."""
    status = sv('status', name)
    return 'want up' in status or (status.startswith('run:') and 'want down' not in status)


def wait_for(condition: Callable[[], bool]) -> bool:
    """After a service has failed, runit reads no command for a second."""
    deadline = time.monotonic() + runit.STOP_SECONDS
    while not (met := condition()) and time.monotonic() < deadline:
        time.sleep(0.1)
    return met


def stop(name: str) -> bool:
    """Like systemd, it kills a service that does not end in time."""
    with runit.without_setup():
        runit.hold(name).touch()
    sv('force-stop', name)
    return wait_for(lambda: not is_wanted(name) and sv('status', name).startswith('down:'))


def start(name: str) -> bool:
    """Fails if the service ends at once, as it does for a mistake in its settings."""
    runit.hold(name).unlink(missing_ok=True)
    exits = runit.show(name, 'NRestarts')

    def runs() -> bool:
        return sv('status', name).startswith('run:')

    def has_ended() -> bool:
        return bool(runit.show(name, 'NRestarts') != exits)

    sv('up', name)
    wait_for(lambda: runs() or has_ended())
    time.sleep(STEADY_SECONDS)
    return runs() and not has_ended()


def reload(name: str) -> bool:
    """A unit either has a command of its own that waits for the outcome, or only needs SIGHUP."""
    command = runit.unit_of(name).get('ExecReload', '')
    if not command.startswith('edgelog-'):
        return bool(command) and sv('reload', name).startswith('ok: run:')
    words = ['env', f'MAINPID={runit.show(name, "MainPID")}', 'chpst', '-u', runit.user_of(name), *command.split()]
    return subprocess.run(words, cwd='/', check=False).returncode == 0


def perform(args: argparse.Namespace, name: str) -> bool:
    match args.verb:
        case 'start':
            return start(name)
        case 'enable':  # Each start of the container starts all services.
            return not args.now or start(name)
        case 'stop':
            return stop(name)
        case 'restart':
            return stop(name) and start(name)
        case 'reload':
            return reload(name)
        case 'show':
            print(runit.show(name, args.property))
            return True
    if not args.quiet:
        print(sv('status', name), end='')
    return is_wanted(name)


def main() -> int:
    parser = argparse.ArgumentParser(prog='systemctl', description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('verb', choices=VERBS)
    parser.add_argument('units', metavar='UNIT', nargs='*')
    parser.add_argument('--property', choices=('User', 'MainPID'), default='MainPID')
    for flag in ('--now', '--quiet', '--value'):
        parser.add_argument(flag, action='store_true')
    args = parser.parse_intermixed_args()
    names = [unit.removeprefix('edgelog-').removesuffix('.service') for unit in args.units]
    units = sorted(folder.name for folder in runit.FOLDER.glob('edgelog-*'))
    if args.verb != 'daemon-reload' and not (names and all(f'edgelog-{name}' in units for name in names)):
        parser.error(f'expected some of {", ".join(units)}')
    failed = [f'edgelog-{name}' for name in names if not perform(args, name)]
    if failed and args.verb not in ('status', 'is-active'):
        print(f'systemctl {args.verb} failed for {", ".join(failed)}; see: docker compose logs', file=sys.stderr)
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
