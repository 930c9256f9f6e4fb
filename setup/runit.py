"""The services of a server in a container, where runit takes the place of systemd."""

import contextlib
import fcntl
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

FOLDER = Path('/run/edgelog-services')  # It exists only in the container of deploy/compose/server.yml.
UNITS = Path(__file__).resolve().parents[1] / 'deploy/systemd'
VOLUME = Path('/var/lib/edgelog')  # /var/lib/edgelog-NAME is a link to its folder NAME.
STOP_SECONDS = 20


def user_of(name: str) -> str:
    return 'edgelog-mosquitto' if name == 'mqtt' else f'edgelog-{name}'


def unit_of(name: str) -> dict[str, str]:
    return dict(re.findall(r'^(\w+)=(.*)', (UNITS / f'edgelog-{name}.service').read_text(), re.M))


def hold(name: str) -> Path:
    """This file exists from `systemctl stop` to `systemctl start`."""
    return FOLDER / f'edgelog-{name}/held'


@contextlib.contextmanager
def without_setup() -> Iterator[None]:
    """The container runs setup under this lock, so that setup cannot start a service while another command stops it."""
    lock = os.open(FOLDER, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
    finally:
        os.close(lock)


def define(name: str) -> None:
    """Creates a stopped service that runs the commands of the systemd unit."""
    unit, user = unit_of(name), user_of(name)
    lines = ['exec 2>&1', 'umask 077']
    if 'StateDirectory' in unit:
        lines += [
            f'install -d -o {user} -g {user} -m {unit["StateDirectoryMode"]} {VOLUME / name}',
            f'ln -sfT {VOLUME / name} /var/lib/edgelog-{name}',
            f'export STATE_DIRECTORY=/var/lib/edgelog-{name}',
        ]
    if 'ExecStartPre' in unit:
        lines.append(f'{unit["ExecStartPre"].lstrip("-+")} || true')
    start = unit['ExecStart'].replace('%H', '"$(uname -n)"')  # systemd's word for the host's name
    lines += [f'cd {unit.get("WorkingDirectory", "/")}', f'exec chpst -u {user} {start}']
    folder = FOLDER / f'edgelog-{name}'
    folder.mkdir(parents=True, exist_ok=True)
    (folder / 'down').touch()
    hold(name).unlink(missing_ok=True)
    (folder / 'exits').write_text('')
    for script, line in {'run': '\n'.join(lines), 'finish': 'echo "$1" >>exits'}.items():
        (folder / script).write_text(f'#!/bin/sh -e\n{line}\n')
        (folder / script).chmod(0o755)


def command(verb: str, name: str) -> list[str]:
    """The verbs `start` and `stop` wait for the result."""
    return ['sv', '-w', str(STOP_SECONDS), verb, str(FOLDER / f'edgelog-{name}')]


def is_supervised(name: str) -> bool:
    return subprocess.run(command('status', name), capture_output=True, check=False).returncode == 0


def show(name: str, what: str) -> str:
    """Answers like `systemctl show --value --property WHAT`, for the properties that setup reads."""
    folder = FOLDER / f'edgelog-{name}'
    if not folder.exists():
        return 'not-found' if what == 'LoadState' else ''
    pid = (folder / 'supervise/pid').read_text().strip()
    return {
        'LoadState': 'loaded',
        'UnitFileState': 'enabled',
        'User': user_of(name),
        'MainPID': pid or '0',
        'ActiveState': 'active' if pid else 'inactive',
        'NRestarts': str((folder / 'exits').read_text().count('\n')),
    }[what]
