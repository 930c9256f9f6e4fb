"""The nightly backup. It runs while backup.toml exists, which only a new server or `--backup` creates."""

import argparse
import json
import re
import time
from pathlib import Path

import machine
import runit
import toml_edits
from machine import SetupError, run, say
from server import BROKER_DATA
from texts import ETC

CONFIG = ETC / 'backup.toml'
USUAL_FOLDER = Path('/backup' if runit.FOLDER.exists() else '/var/backups/edgelog-server')
TIMER = 'edgelog-backup.timer'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        '--backup',
        metavar='FOLDER',
        help=f'back up into this folder every night, or "off"; default for a new server: {USUAL_FOLDER}',
    )


def settings_text(folder_line: str) -> str:
    return (
        '# The nightly backup. A backup by hand into this folder obeys these settings too.\n'
        f'{folder_line}\n'
        'keep = 7  # days\n'
        '# Public keys of age. Keep the private ones away from this server.\n'
        '# encrypt_to = ["age1..."]\n'
    )


def configure(wanted: str | None, *, is_new_server: bool) -> bool:
    """Call it before the server gets its settings, so that an interrupted setup keeps the decision. True: it has changed."""
    if wanted == 'off':
        if not CONFIG.exists():
            return False
        CONFIG.rename(CONFIG.with_suffix('.off'))
        say('Nightly backups are off. Unless you make your own, end their alert: sudo edgelog backup FILE --every 0')
        return False
    if wanted is None and (CONFIG.exists() or not is_new_server):
        return False
    folder = USUAL_FOLDER if wanted is None else Path(wanted)
    if folder != USUAL_FOLDER and not (folder.is_absolute() and folder.is_dir()):
        raise SetupError(f'--backup: expected "off" or the full path of a folder, got "{wanted}". Create or mount it first.')
    if not CONFIG.exists() and CONFIG.with_suffix('.off').exists():  # It may name a key.
        CONFIG.with_suffix('.off').rename(CONFIG)
    line = f'folder = {json.dumps(str(folder), ensure_ascii=False)}'
    if CONFIG.exists():
        toml_edits.set_values(CONFIG, folder=str(folder))
    else:
        machine.create(CONFIG, settings_text(line), mode=0o644)
    return True


def start(*, has_changed: bool) -> None:
    """The first backup is made at once, because only a recorded one can become overdue."""
    if not CONFIG.exists():
        return
    if machine.read_toml(CONFIG).get('folder') == str(USUAL_FOLDER):
        USUAL_FOLDER.mkdir(0o700, parents=True, exist_ok=True)
    if not runit.FOLDER.exists():
        has_changed |= run('systemctl', 'show', '--value', '--property', 'UnitFileState', TIMER).strip() != 'enabled'
        run('systemctl', 'enable', '--now', TIMER)
    if has_changed and not (ETC / 'paused').exists():
        say('Making the first backup')
        try:
            run('edgelog', 'backup', '--every', '1d', '--timeout', '2m')
        except SetupError as failure:
            say(f'Warning: the backup has failed. {failure}')


def report_restore(data: Path) -> None:
    """Setup follows a restore with tar, which reports nothing itself. `data` is the broker's directory."""
    started = (data / 'started').read_text(errors='replace') if (data / 'started').exists() else ''
    restored = re.match(r'.*\n.*\n(\d+) ', started)
    if restored and time.time() - int(restored[1]) / 1000 < 86_400:
        print('  Restored      Users, rights, revocations and moves of sites may be as old as the copy; repeat later changes.')
    for folder in sorted(data.glob('replaced-*')):
        print(f'  Former log    {folder} keeps its events beyond any retention, until you delete it.')


def disk_of(folder: Path) -> tuple[str, str]:
    """Subvolumes of one btrfs, and datasets of one ZFS pool, have device numbers of their own but share their disk."""
    listed = machine.run('findmnt', '--json', '--output', 'FSTYPE,SOURCE,MAJ:MIN', '--target', folder)
    mount = json.loads(listed)['filesystems'][-1]
    if mount['fstype'] == 'zfs':
        return 'zfs', mount['source'].partition('/')[0]
    return mount['fstype'], mount['maj:min']


def is_on_another_disk(folder: Path, data: Path) -> bool:
    try:
        return disk_of(folder) != disk_of(data)
    except (OSError, SetupError):
        return False


def report(host: str, data: Path = BROKER_DATA) -> None:
    if not CONFIG.exists():
        print(f'  Backups       are not arranged on this server; for nightly ones: sudo edgelog setup {host} --backup FOLDER')
        return
    settings = machine.read_toml(CONFIG)
    print(
        f'  Backups       every night into {settings.get("folder")}, which keeps {settings.get("keep", 7)} days. '
        'They outlast retention and deletions.'
    )
    if not is_on_another_disk(Path(settings.get('folder', USUAL_FOLDER)), data):
        print(
            '                A copy on the same disk survives only mistakes. Copy that whole folder to another\n'
            '                machine each day, or mount another disk and name it with --backup FOLDER.'
        )
    if not settings.get('encrypt_to'):
        print(f'                They hold keys and passwords; to encrypt them, set encrypt_to in {CONFIG}')
