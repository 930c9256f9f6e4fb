"""What setup does to this machine: files and their owners, programs, services and addresses."""

import ipaddress
import json
import os
import pwd
import re
import shutil
import socket
import subprocess
import sys
import time
import tomllib
import urllib.error
import urllib.request
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import runit

READY_SECONDS = 120  # without any change in what /readyz says
REPORT_SECONDS = 5
STEADY_SECONDS = 2  # longer than the units' RestartSec


class SetupError(Exception):
    """Its text has the cause and the remedy."""


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def run(*command: str | Path, stdin: str = '') -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    if done.returncode:
        raise SetupError(done.stderr.strip() or f'{command[0]} {command[1]} ended with code {done.returncode}')
    return done.stdout


def directory(path: Path, owner: str, group: str | int, mode: int) -> None:
    """Creates it, with owner and mode in one step. One that exists stays as it is."""
    if not path.exists():
        new = path.with_name(f'.{path.name}.new')
        new.mkdir(0o700, exist_ok=True)
        shutil.chown(new, owner, group)
        new.chmod(mode)
        new.rename(path)


def replace(path: Path, text: str, group: str | int = 0, mode: int = 0o640, owner: str | int = 'root') -> None:
    """A power cut leaves the old file or the new one."""
    new = path.with_name(f'.{path.name}.new')
    with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), 'w') as file:
        file.write(text)
        file.flush()
        shutil.chown(new, owner, group)
        new.chmod(mode)
        os.fsync(file.fileno())
    new.rename(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def create(path: Path, text: str, group: str | int = 0, mode: int = 0o640) -> None:
    if not path.exists():
        replace(path, text, group, mode)


def edit(path: Path, text: str) -> None:
    """Keeps owner, group and mode. It follows only a link of our own user, since a service's link may lead anywhere."""
    if path.suffix == '.toml':
        try:
            tomllib.loads(text)
        except tomllib.TOMLDecodeError:
            raise SetupError(
                f'{path}: cannot edit this layout. Put each table before those below it, and run this command again.'
            ) from None
    if path.lstat().st_uid == os.geteuid():
        path = path.resolve()
    replace(path, text, path.stat().st_gid, path.stat().st_mode & 0o777, path.lstat().st_uid)


def read_toml(path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(path.read_text()) if path.exists() else {}
    except tomllib.TOMLDecodeError as error:
        raise SetupError(f'{path}: {error}. Correct it and run this command again.') from None


def addresses(host: str) -> list[str]:
    try:
        return list(dict.fromkeys(str(found[4][0]) for found in socket.getaddrinfo(host, None)))
    except socket.gaierror:
        raise SetupError(f'{host}: this name has no address. Check its spelling, or add it to DNS or /etc/hosts.') from None


def is_loopback(address: str) -> bool:
    return ipaddress.ip_address(address).is_loopback


def is_own(address: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ':' in address else socket.AF_INET) as probe:
            probe.bind((address, 0))
    except OSError:
        return False
    return True


def is_public_own(address: str) -> bool:
    return is_own(address) and not is_loopback(address)


def is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def answers(host: str, port: int) -> bool:
    try:
        socket.create_connection((host, port), timeout=5).close()
    except OSError:
        return False
    return True


def reasons_in(answer: str) -> str:
    """The sentences in an answer of /readyz."""
    try:
        return ' '.join(json.loads(answer)['reasons'].values())
    except (ValueError, KeyError, TypeError, AttributeError):
        return 'another program answers on its port.' if answer.lstrip().startswith('<') else answer.strip()


def port_holder(port: int) -> str:
    """Names the program that listens there. Empty if there is none, or if ss is not installed."""
    listed = run('ss', '-Hltnp', f'sport = :{port}') if shutil.which('ss') else ''
    found = re.search(r'"([^"]+)",pid=(\d+)', listed)
    return f'{found[1]} (process {found[2]})' if found else ''


def readiness(admin: str) -> tuple[bool, str]:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(f'http://{admin}/readyz', timeout=5):
            return True, ''
    except urllib.error.HTTPError as error:
        return False, reasons_in(error.read().decode(errors='replace'))
    except OSError as error:
        return False, f'no answer at {admin}: {error}'


class Service:
    def __init__(self, name: str, ports: Sequence[int] = ()) -> None:
        """`ports` is for a program whose log does not say which of its ports is in use."""
        self.name, self.unit, self.ports = name, f'edgelog-{name}.service', ports

    def show(self, what: str) -> str:
        if runit.FOLDER.exists():
            return str(runit.show(self.name, what))
        return run('systemctl', 'show', '--value', '--property', what, self.unit).strip()

    def installed(self) -> bool:
        return self.show('LoadState') == 'loaded'

    def group(self) -> int:
        """Of the user that runs it: its own, or "edgelog" in an installation from source."""
        user = self.show('User')
        try:
            return pwd.getpwnam(user).pw_gid
        except KeyError:
            raise SetupError(
                f'{self.unit} runs as the user "{user}", who does not exist. Create it: useradd --system {user}'
            ) from None

    def control(self, verb: str) -> None:
        run(*(runit.command(verb, self.name) if runit.FOLDER.exists() else ['systemctl', verb, self.unit]))

    def stop(self) -> None:
        self.control('stop')

    def retire(self) -> None:
        """Stops it for good: nobody starts it again out of habit."""
        run('systemctl', 'disable', '--no-reload', self.unit)
        run('systemctl', 'mask', '--now', self.unit)

    def is_enabled(self) -> bool:
        return self.show('UnitFileState') == 'enabled'

    def enable(self) -> None:
        if not self.is_enabled():
            run('systemctl', 'enable', self.unit)

    def start(self, admin: str = '', hint: str = '') -> None:
        """Enables it, and waits until /readyz at `admin` succeeds. A service that runs is not restarted. `hint`
        follows each reason that it gives."""
        self.enable()
        try:
            self.control('start')
        except SetupError as refusal:
            raise self.failure('does not start:' if self.log().strip() else f'does not start: {refusal}') from None
        restarts, last, told = self.show('NRestarts'), '', ''
        changed = reported = time.monotonic()
        while admin and not (state := readiness(admin))[0]:
            now = time.monotonic()
            if state[1] != last:
                last, changed = state[1], now
            if self.show('ActiveState') == 'failed' or self.show('NRestarts') != restarts or now > changed + READY_SECONDS:
                raise self.failure(f'is not ready: {last} {hint}')
            if now > reported + REPORT_SECONDS * (6 if last == told else 1):
                say(f'  {self.name}: still waiting' if last == told else f'  {self.name}: {last} {hint}'.rstrip())
                reported, told = now, last
            time.sleep(0.3)

    def check_steady(self) -> None:
        """For a service without /readyz."""
        restarts = self.show('NRestarts')
        time.sleep(STEADY_SECONDS)
        if self.show('ActiveState') != 'active' or self.show('NRestarts') != restarts:
            raise self.failure('does not stay up:')

    def taken_ports(self, more: Sequence[int] = ()) -> str:
        """A line for each of its ports on which another program listens."""
        own = f'(process {self.show("MainPID")})'
        return ''.join(
            f'Port {port} belongs to another program: {holder}.\n'
            for port in sorted({*self.ports, *more})
            if (holder := port_holder(port)) and not holder.endswith(own)
        )

    def failure(self, what: str) -> SetupError:
        log = self.log()
        named = [int(port) for port in re.findall(r':(\d+)\b[^:\n]*: Address already in use', log)]
        cause = self.taken_ports(named) if 'Address already in use' in log else ''
        return SetupError(f'{self.unit} {what}\n{log}{cause}Correct that and run this command again.')

    def log(self) -> str:
        if runit.FOLDER.exists():
            return 'The cause is in the log of the container: docker compose logs\n'
        return run('journalctl', '--unit', self.unit, '--lines', '10', '--output', 'cat', '--no-pager')
