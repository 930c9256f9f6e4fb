"""What a joining server takes over from the one that invites it: nightly backups, and where alerts go. Without that,
both would end with the last of the first machines."""

import json
import re
import tomllib
from pathlib import Path
from typing import Any

import backups
import machine
import server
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


def collect() -> dict[str, Any]:
    """For the bundle of an invitation."""
    settings: dict[str, Any] = {'has_declined_backups': backups.CONFIG.with_suffix('.off').exists()}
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
        text = re.sub(r'^[ \t]*folder\s*=.*', f'folder = "{usual}"', text, flags=re.M)
    machine.create(backups.CONFIG, text, mode=0o644)


def take(bundle: dict[str, Any], backup_flag: str | None) -> None:
    """It keeps the files that exist, and --backup prevails over the other server's folder."""
    if backup_flag != 'off':
        if backup_flag and 'backup' in bundle:  # Its key and its days still apply.
            machine.replace(backups.CONFIG, bundle['backup'], mode=0o644)
            backups.configure(backup_flag, is_new_server=True)
        elif not backups.CONFIG.exists():
            take_backups(bundle)
    if 'watch' in bundle:
        for file in bundle['watch_files']:
            machine.create(ETC / file['path'], file['text'], Service('watch').group(), file['mode'])
        machine.create(WATCH, bundle['watch'], Service('watch').group())
