"""The workers of a server, edgelog-connect and edgelog-streams. Both always run, so that a first job needs no setup."""

import re
import shutil
from typing import Any

import machine
import server
import texts
import toml_edits
from machine import Service, create, say
from texts import ETC, Place

DEFAULT_ADMINS = {'connect': '127.0.0.1:8083', 'streams': '127.0.0.1:9500'}
LIST_MARK = 'kept up to date by `edgelog setup`'  # Version 0.9 has left it in the files.


def installed() -> list[str]:
    return [name for name in DEFAULT_ADMINS if shutil.which(f'edgelog-{name}') and Service(name).installed()]


def configure(place: Place, name: str) -> None:
    group = Service(name).group()
    machine.directory(ETC / name, 'root', group, 0o750)
    table = server.make_login(place, name)
    if name == 'streams':
        machine.directory(ETC / 'queries', 'root', group, 0o755)
    create(ETC / f'{name}.toml', texts.worker(name, place, table), group)


def has_work(name: str) -> bool:
    """Of its own, and not from a pipeline."""
    settings = machine.read_toml(ETC / f'{name}.toml')
    if name == 'connect':
        return bool({'sink', 'source', 'lake'} & settings.keys())
    return 'queries' in settings or any((ETC / 'queries').glob('*.toml'))


def with_work() -> list[str]:
    return [name for name in DEFAULT_ADMINS if (ETC / f'{name}.toml').exists() and has_work(name)]


def start() -> None:
    """It does not wait for their jobs, whose databases may be down."""
    for name in DEFAULT_ADMINS:
        if name in installed() and (ETC / f'{name}.toml').exists():
            Service(name).start()
        elif name in with_work():
            say(f'Warning: {ETC} has work for edgelog-{name}. Install that package, and run this command again.')


def admin_address(name: str) -> str:
    """Where this machine reaches the worker's status. Empty if it has no configuration."""
    config = ETC / f'{name}.toml'
    address = str(machine.read_toml(config).get('admin', DEFAULT_ADMINS[name])) if config.exists() else ''
    return re.sub(r'^(0\.0\.0\.0|\[::\]):', '127.0.0.1:', address)


def remove_own_lists() -> None:
    """Workers announce themselves. A list that the operator wrote stays."""
    for name in ('client', 'console', 'watch'):
        config = ETC / f'{name}.toml'
        settings: Any = toml_edits.read(config) if config.exists() else {}
        if 'workers' in settings and LIST_MARK in settings['workers'].trivia.comment:
            del settings['workers']
            machine.edit(config, settings.as_string())


def publish_ca() -> None:
    """The workers run only a pipeline that this CA has signed."""
    text, copy = (server.ENROL / 'ca.pem').read_text(), ETC / 'sites-ca.pem'
    if not copy.exists() or copy.read_text() != text:
        machine.replace(copy, text, mode=0o644)


def make_workers(place: Place) -> None:
    publish_ca()
    remove_own_lists()
    if 'connect' in installed():  # New files get the folder's group.
        machine.directory(ETC / 'connections', 'root', Service('connect').group(), 0o2750)
    for name in installed() if server.has_our_logins() else ():
        configure(place, name)
