#!/usr/bin/python3 -B
"""The entry point of the container in server.yml. It has the files and services of an installed server.

server.py              runs the server under the name in $EDGELOG_HOST
server.py COMMAND...   runs a command, such as `edgelog restore`, on the volumes of a server that is stopped
"""

import fcntl
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[2] / 'setup'))
import runit
from runit import VOLUME

ETC = Path('/etc/edgelog')
CORE = ('mqtt', 'enrol', 'broker', 'gateway', 'console', 'watch')  # in the order in which they start
WORKERS = ('connect', 'streams')
# The folders that setup and a restore expect in /var/lib, each with its owner, group and mode.
DATA = {
    'enrol': ('edgelog-enrol', 'edgelog-enrol', 0o700),
    'mosquitto': ('edgelog-enrol', 'edgelog-mosquitto', 0o2750),
    'broker': ('edgelog-broker', 'edgelog-broker', 0o700),
    'connect': ('edgelog-connect', 'edgelog-connect', 0o700),
}
SETUP_RETRY_SECONDS = 30
SET_UP = runit.FOLDER / 'set-up'  # server_healthy.sh waits for this file.
BACKUP_TIME = timedelta(hours=4, minutes=10)  # as in edgelog-backup.timer
BACKUP_DAY = VOLUME / 'backup-day'  # of the last attempt


def link_data(name: str) -> None:
    folder, link = VOLUME / name, Path(f'/var/lib/edgelog-{name}')
    if not folder.exists():
        owner, group, mode = DATA[name]
        new = VOLUME / f'.{name}.new'
        new.mkdir(exist_ok=True)
        shutil.chown(new, owner, group)
        new.chmod(mode)
        new.rename(folder)
    if not link.is_symlink():
        link.symlink_to(folder)


def offer_systemctl() -> None:
    """Our programs call systemctl only where systemd's folder exists."""
    link = Path('/usr/local/bin/systemctl')
    if not link.is_symlink():
        link.symlink_to(Path(__file__).resolve().with_name('systemctl.py'))
    Path('/run/systemd/system').mkdir(parents=True, exist_ok=True)


def try_setup(host: str) -> bool:
    """Setup starts every service, so it has to wait while one is stopped on purpose, as during a restore."""
    with runit.without_setup():
        if held := [f'edgelog-{name}' for name in CORE if runit.hold(name).exists()]:
            print(f'Setup waits until these services are started again: {", ".join(held)}.', file=sys.stderr)
            return False
        return subprocess.run(['edgelog', 'setup', host], check=False).returncode == 0


def control(verb: str, name: str) -> None:
    subprocess.run(runit.command(verb, name), stdout=subprocess.DEVNULL, check=False)


def back_up_if_due(now: datetime) -> None:
    """Like the timer of an installed server, it makes up for a night in which the container was stopped."""
    if not (ETC / 'backup.toml').exists() or (ETC / 'paused').exists():
        return
    day = str((now - BACKUP_TIME).date())
    last = BACKUP_DAY.read_text() if BACKUP_DAY.exists() else None
    if last == day:
        return
    BACKUP_DAY.write_text(day)
    if last is not None:  # Setup makes the first.
        subprocess.run(['nice', 'edgelog', 'backup', '--timeout', '5m'], check=False, timeout=20 * 3600)


def make_room_for_log() -> None:
    if (ETC / 'backup.toml').exists() and not (ETC / 'paused').exists():
        done = subprocess.run(['edgelog', 'backup', '--make-room'], check=False, timeout=600, stdout=subprocess.PIPE, text=True)
        if done.stdout.startswith('Deleted'):
            print(done.stdout, end='', flush=True)


def renew_certificate_daily() -> None:
    while True:
        time.sleep(86_400)  # Setup has just run.
        subprocess.run(['edgelog', 'setup', '--renew-console-certificate'], check=False)


def back_up_nightly() -> None:
    while True:
        time.sleep(60)
        try:
            back_up_if_due(datetime.now().astimezone())
            make_room_for_log()
        except (OSError, subprocess.TimeoutExpired) as error:
            print(f'The nightly backup has failed: {error}', file=sys.stderr, flush=True)


def run_server(host: str) -> None:
    """Returns only by an exception. A server that was set up before starts at once, even if setup then fails."""
    while not all(map(runit.is_supervised, (*CORE, *WORKERS))):
        time.sleep(0.1)
    if (ETC / 'watch.toml').exists():
        with runit.without_setup():
            for name in (*CORE, *(worker for worker in WORKERS if (ETC / f'{worker}.toml').exists())):
                control('start', name)
    for chore in (back_up_nightly, renew_certificate_daily):
        threading.Thread(target=chore, daemon=True).start()
    while not try_setup(host):
        print(f'Setup runs again in {SETUP_RETRY_SECONDS} s.', file=sys.stderr, flush=True)
        time.sleep(SETUP_RETRY_SECONDS)
    SET_UP.touch()
    while True:
        signal.pause()


def main() -> int:
    lock = os.open(VOLUME, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print('The server runs in another container. Use `docker compose exec`, or first `docker compose stop`.', file=sys.stderr)
        return 1
    for name in {*DATA, *(worker for worker in WORKERS if (VOLUME / worker).exists())}:
        link_data(name)
    if sys.argv[1:]:
        os.set_inheritable(lock, True)
        os.execvp(sys.argv[1], sys.argv[1:])
    SET_UP.unlink(missing_ok=True)  # A container keeps /run when it restarts.
    for name in (*CORE, *WORKERS):
        runit.define(name)
    offer_systemctl()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    supervisor = subprocess.Popen(['runsvdir', '-P', runit.FOLDER])
    try:
        run_server(os.environ['EDGELOG_HOST'])
    except KeyboardInterrupt:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        for name in reversed((*CORE, *WORKERS)):
            control('stop', name)
    supervisor.send_signal(signal.SIGHUP)
    return 0


if __name__ == '__main__':
    sys.exit(main())
