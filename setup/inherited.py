"""What a joining server takes over from the one that invites it: nightly backups, where alerts go, and the pipeline's
connections. Without that, they would end with the last of the first machines."""

import json
import re
import tomllib
from pathlib import Path
from typing import Any

import backups
import machine
import server
import toml_edits
import workers
from machine import Service, say
from texts import ETC

WATCH = ETC / 'watch.toml'
FILE_BYTES_MAX = 16 << 10


def files_of_destinations() -> list[dict[str, Any]]:
    """Those beside watch.toml and in its folder that a destination mentions, such as a mail password."""
    mentioned = json.dumps(machine.read_toml(WATCH)['notify'], ensure_ascii=False, default=str)
    return [
        {'path': str(file.relative_to(ETC)), 'text': file.read_text(), 'mode': 0o640 | file.stat().st_mode & 0o004}
        for file in (*ETC.iterdir(), *(ETC / 'watch').iterdir())
        if re.search(rf'["/]{re.escape(file.name)}(?![\w./-])', mentioned)
        and file.is_file()
        and file.stat().st_size <= FILE_BYTES_MAX
    ]


def files_of_connections() -> list[dict[str, Any]]:
    """With the secrets that they name below /etc/edgelog. Two servers would split a SQLite sink between two files."""
    files: set[Path] = set()
    for path in (ETC / 'connections').glob('*.toml'):
        settings = machine.read_toml(path)
        if not str(settings.get('database', '')).startswith('sqlite:'):
            files |= {path, *(path.parent / str(value) for key, value in settings.items() if key.endswith('_file'))}
    return [
        {'path': str(file.resolve().relative_to(ETC.resolve())), 'text': file.read_text()}
        for file in sorted(files)
        if file.is_file() and file.resolve().is_relative_to(ETC.resolve()) and file.stat().st_size <= FILE_BYTES_MAX
    ]


def take_connections(files: list[dict[str, Any]]) -> None:
    if files and 'connect' not in workers.installed():
        say('Warning: this server takes over no connections, because it lacks the package edgelog-connect.')
        return
    for file in files:
        path, group = ETC / file['path'], Service('connect').group()
        machine.directory(path.parent, 'root', group, 0o2750)
        machine.create(path, file['text'], group)


def collect() -> dict[str, Any]:
    """For the bundle of an invitation."""
    settings: dict[str, Any] = {'has_declined_backups': backups.CONFIG.with_suffix('.off').exists()}
    settings['connections'] = files_of_connections()
    if backups.CONFIG.exists():
        settings['backup'] = backups.CONFIG.read_text()
    if machine.read_toml(WATCH).get('notify') and server.has_our_logins():
        settings |= {'watch': WATCH.read_text(), 'watch_files': files_of_destinations()}
    return settings


def take_backups(bundle: dict[str, Any]) -> None:
    if 'backup' not in bundle:
        backups.configure(None, is_new_server=not bundle.get('has_declined_backups'))
        return
    text, usual = str(bundle['backup']), backups.USUAL_FOLDER
    folder = Path(tomllib.loads(text).get('folder', usual))
    if folder != usual and not folder.is_dir():
        say(f'Warning: the other server backs up into {folder}, which this one lacks. Until you give --backup, it uses {usual}.')
        text = toml_edits.with_values(text, folder=str(usual))
    machine.create(backups.CONFIG, text, mode=0o644)


def take(bundle: dict[str, Any], backup_flag: str | None) -> None:
    """It keeps the files that exist, and --backup prevails over the other server's folder."""
    if backup_flag != 'off':
        if backup_flag and 'backup' in bundle:  # Its key and its days still apply.
            machine.replace(backups.CONFIG, bundle['backup'], mode=0o644)
            backups.configure(backup_flag, is_new_server=True)
        elif not backups.CONFIG.exists():
            take_backups(bundle)
    take_connections(bundle.get('connections', []))
    if 'watch' in bundle:
        for file in bundle['watch_files']:
            machine.create(ETC / file['path'], file['text'], Service('watch').group(), file['mode'])
        machine.create(WATCH, bundle['watch'], Service('watch').group())
