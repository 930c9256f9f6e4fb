"""The services of a server in a container, where runit takes the place of systemd."""
import re
import subprocess
from pathlib import Path

FOLDER = Path('/run/edgelog-services')  # It exists only in the container of deploy/compose/server.yml.
UNITS = Path(__file__).resolve().parents[1] / 'systemd'
VOLUME = Path('/var/lib/edgelog')  # /var/lib/edgelog-NAME is a link to its folder NAME.
STOP_SECONDS = 20


def user_of(name: str) -> str:
    return 'edgelog-mosquitto' if name == 'mqtt' else f'edgelog-{name}'


def define(name: str) -> None:
    """Creates a stopped service that runs the command of the systemd unit."""
    unit, user = (UNITS / f'edgelog-{name}.service').read_text(), user_of(name)
    lines = ['umask 077', 'cd /']
    if 'StateDirectory=' in unit:
        lines += [f'install -d -o {user} -g {user} -m 700 {VOLUME / name}', f'ln -sfT {VOLUME / name} /var/lib/edgelog-{name}']
    lines.append(f'exec chpst -u {user} {re.findall("^ExecStart=(.*)", unit, re.M)[0]} 2>&1')
    folder = FOLDER / f'edgelog-{name}'
    folder.mkdir(parents=True, exist_ok=True)
    (folder / 'down').touch()
    (folder / 'exits').write_text('')
    for script, line in {'run': '\n'.join(lines), 'finish': 'echo "$1" >>exits'}.items():
        (folder / script).write_text(f'#!/bin/sh -e\n{line}\n')
        (folder / script).chmod(0o755)


def command(verb: str, name: str) -> list[str]:
    """The command for `start` or `stop`. Both wait for the result."""
    return ['sv', '-w', str(STOP_SECONDS), verb, str(FOLDER / f'edgelog-{name}')]


def is_supervised(name: str) -> bool:
    return subprocess.run(command('status', name), capture_output=True, check=False).returncode == 0


def show(name: str, what: str) -> str:
    """Answers like `systemctl show --value --property WHAT`, for the properties that setup reads."""
    folder = FOLDER / f'edgelog-{name}'
    if not folder.exists():
        return 'not-found' if what == 'LoadState' else ''
    pid = (folder / 'supervise/pid').read_text().strip()
    return {'LoadState': 'loaded', 'UnitFileState': 'enabled', 'User': user_of(name), 'MainPID': pid or '0',
            'ActiveState': 'active' if pid else 'inactive', 'NRestarts': str((folder / 'exits').read_text().count('\n'))}[what]
