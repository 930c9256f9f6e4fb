"""The workers of a server, edgelog-connect and edgelog-streams: their logins, and their place in `workers`."""

import contextlib
import os
import re
import shutil
from pathlib import Path

import machine
import runit
import server
import texts
from logins import toml
from machine import Service, SetupError, create, say
from texts import ETC, Place

DEFAULT_ADMINS = {'connect': '127.0.0.1:8083', 'streams': '127.0.0.1:9500'}
MARK = '  # kept up to date by `edgelog setup` while this comment is here'
UNUSED = '# There is no connector. After you add one, run `edgelog setup` again, so that its failures raise alerts.\n'
OWN_LINE = re.compile(rf'^workers = .*{re.escape(MARK)}\n', re.M)


def installed() -> list[str]:
    return [name for name in DEFAULT_ADMINS if shutil.which(f'edgelog-{name}') and Service(name).installed()]


def was_only_recommended(name: str) -> bool:
    """An upgrade with apt brings edgelog-connect unasked. `apt install` of that package ends this."""
    return shutil.which('apt-mark') is not None and machine.run('apt-mark', 'showauto', f'edgelog-{name}').strip() != ''


def configure(place: Place, name: str, *, gets_work: bool) -> None:
    """Unless setup is about to give it work, the operator starts it. That work may still be declined."""
    service, config = Service(name), ETC / f'{name}.toml'
    machine.directory(ETC / name, 'root', service.group(), 0o750)
    table = server.make_login(place, name)
    if name == 'streams':
        machine.directory(ETC / 'queries', 'root', service.group(), 0o755)
    if not config.exists():
        create(config, (UNUSED if gets_work else '') + texts.worker(name, place, table), service.group())
        what = f'queries to {ETC}/queries' if name == 'streams' else f'connectors to {config}'
        if not gets_work:
            say(f'Add {what}, then: sudo systemctl enable --now edgelog-{name}')


def has_connectors() -> bool:
    return bool({'sink', 'source', 'lake'} & machine.read_toml(ETC / 'connect.toml').keys())


def has_work(name: str) -> bool:
    if name == 'connect':
        return has_connectors()
    return 'queries' in machine.read_toml(ETC / 'streams.toml') or any((ETC / 'queries').glob('*.toml'))


def with_work() -> list[str]:
    return [name for name in DEFAULT_ADMINS if (ETC / f'{name}.toml').exists() and has_work(name)]


def enable_restored() -> None:
    """A backup has the workers' settings, but not the links that enable them. Call it before the console is enabled."""
    is_new_machine = (ETC / 'console.toml').exists() and not Service('console').is_enabled()
    if not is_new_machine and not (ETC / 'paused').exists():
        return
    for name in with_work():
        if name in installed():
            Service(name).enable()
        else:
            say(
                f'Warning: {ETC} has work for edgelog-{name}. Install that package, then: '
                f'sudo systemctl enable --now edgelog-{name}'
            )


def start_enabled() -> None:
    for name in with_work():
        if name in installed() and Service(name).is_enabled() and Service(name).show('ActiveState') == 'inactive':
            say(f'Starting edgelog-{name}')
            Service(name).start()


def forget(name: str) -> None:
    """For a worker that has stopped for good. It may never have announced itself; any other failure shows in `status`."""
    with contextlib.suppress(SetupError):
        machine.run('edgelog', 'worker', 'forget', f'{name}/{os.uname().nodename}', '--yes')


def admin_address(name: str) -> str:
    """Where this machine reaches the worker's status. Empty if it has no configuration or no admin port."""
    config = ETC / f'{name}.toml'
    if config.exists() and UNUSED in config.read_text() and not has_connectors():
        return ''
    address = str(machine.read_toml(config).get('admin', DEFAULT_ADMINS[name])) if config.exists() else ''
    return re.sub(r'^(0\.0\.0\.0|\[::\]):', '127.0.0.1:', address)


def register(config: Path, addresses: list[str]) -> bool:
    """Returns whether the file has changed. A list that the operator wrote stays as it is."""
    if not config.exists():
        return False
    before, listed = config.read_text(), machine.read_toml(config).get('workers')
    if listed is not None and not OWN_LINE.search(before):
        if missing := [address for address in addresses if address not in listed]:
            say(f'Warning: add {", ".join(missing)} to `workers` in {config}, or their failures raise no alert.')
        return False
    line = f'workers = {toml(addresses)}{MARK}\n' if addresses else ''
    after = line + before if listed is None else OWN_LINE.sub(lambda _: line, before)
    if after != before:
        machine.edit(config, after)
    return after != before


def make_workers(place: Place, *, with_lake: bool = False) -> None:
    for name in installed() if server.has_our_logins() else ():
        gets_work = with_lake and name == 'connect'
        if gets_work or (ETC / f'{name}.toml').exists() or not was_only_recommended(name):
            configure(place, name, gets_work=gets_work)
    register_all()


def register_all() -> None:
    """A container has both workers, and runs only those with work."""
    names = [name for name in installed() if not runit.FOLDER.exists() or has_work(name)]
    addresses = [address for name in names if (address := admin_address(name))]
    register(server.CLIENT, addresses)
    if register(ETC / 'console.toml', addresses):
        Service('console').stop()
        server.start_console()
    if register(ETC / 'watch.toml', addresses):
        Service('watch').stop()
        server.start_watch()
