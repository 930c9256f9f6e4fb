"""`edgelog setup HOST --from FOLDER`: restores the newest backup on a new machine, before setup starts the services."""

import argparse
import re
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import machine
import server
import workers
from machine import Service, SetupError, say

# From the first change until the end of setup, it says whether the restore has finished, and then from where. So the
# command can be repeated, although it refuses a machine that has a log. Backups leave this folder out.
PROGRESS = Path('/var/lib/edgelog/recovering')
RESTORING, RESTORED = 'restoring\n', 'restored\n'
# As in cli/backup/series.cc. The mark is a hash of the cluster's id.
BACKUP_NAME = re.compile(r'edgelog-(?P<mark>[0-9a-f]{8})-(?P<time>\d{4}-\d\d-\d\dT\d{6})Z\.backup(\.age)?')
CLOCK_TOLERANCE = timedelta(hours=1)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group('recovery of a lost server')
    group.add_argument(
        '--from',
        dest='source',
        metavar='FOLDER',
        help='on a new machine: restore the newest backup in this folder with its lake, and go into service. '
        'To choose another backup, name its file',
    )
    group.add_argument('--identity', metavar='FILE', help='with --from: the private key of an encrypted backup')


def newest_backup(folder: Path, now: datetime) -> Path:
    """It refuses to guess between clusters, since a server that started empty makes newer backups than the lost one."""
    names = sorted(filter(None, (BACKUP_NAME.fullmatch(path.name) for path in folder.iterdir())), key=lambda name: name['time'])
    if not names:
        raise SetupError(
            f'--from: {folder} has no backup with a name such as edgelog-1a2b3c4d-2027-01-04T041000Z.backup. '
            'Name the folder that has them, or a backup file.'
        )
    newest = {name['mark']: folder / name[0] for name in names}
    if len(newest) > 1:
        rows = ''.join(f'\n  {file}  ({file.stat().st_size:,} bytes)' for file in newest.values())
        raise SetupError(f'--from: {folder} has backups of {len(newest)} clusters. Name the newest file of yours instead:{rows}')
    if names[-1]['time'] > (now + CLOCK_TOLERANCE).strftime('%Y-%m-%dT%H%M%S'):
        raise SetupError(
            f'--from: {names[-1][0]} is dated in the future, so it may not be the newest. '
            f"Set this machine's clock, which says {now:%Y-%m-%d %H:%M} UTC, or name a file instead of the folder."
        )
    return folder / names[-1][0]


def chosen_backup(source: str) -> Path:
    path = Path(source).absolute()
    if not source or not path.exists():
        raise SetupError(f'--from: there is no "{source}". Mount or copy the backup folder first.')
    return newest_backup(path, datetime.now(UTC)) if path.is_dir() else path


def has_lake_beside(file: Path) -> bool:
    name = BACKUP_NAME.fullmatch(file.name)
    return any(file.resolve().parent.glob(f'edgelog-{name["mark"] if name else "*"}-lake-*'))


def check_new_machine() -> None:
    if server.BROKER.exists() or server.GATEWAY.exists() or (server.BROKER_DATA / 'meta').exists():
        raise SetupError(
            '--from is for a new machine, but this one has the settings or the log of a server. '
            'To replace them, and see first what that loses: sudo edgelog restore FILE'
        )


def is_in_service() -> bool:
    """Somebody has finished a failed recovery by hand, so the log may have newer events than any backup."""
    return bool(Service('broker').show('ActiveState') == 'active')


def get_consent(file: Path, *, has_agreed: bool) -> None:
    say(f'Recovering from {file}')
    if not has_lake_beside(file):
        say(
            f'Warning: {file.parent} has no copy of a lake. If the old server had one, its history will be MISSING. '
            'That copy is a subfolder, so bring the whole backup folder.'
        )
    if has_agreed:
        return
    say(
        'This server will send alarms and write to your databases, so the old one must stay off.\n'
        'If other servers of its cluster still run, do not recover: replace the lost one with --add and --join.'
    )
    if not sys.stdin.isatty():
        raise SetupError('There is no terminal to ask on. If the old server has stopped, add --yes.')
    say('Has the old server stopped? Type yes to go ahead:')
    if sys.stdin.readline().strip().lower() != 'yes':
        raise SetupError('Nothing was changed. To try a backup beside a server that runs: sudo edgelog restore FILE')


def restore(file: Path, args: argparse.Namespace) -> None:
    """The command shows its own progress, and asks if it would lose anything."""
    command = ['edgelog', 'restore', str(file), '--take-over']
    command += ['--identity', args.identity] if args.identity else []
    with subprocess.Popen([*command, *['--yes'] * args.yes], stdout=subprocess.PIPE, text=True, umask=0o022) as child:
        for line in child.stdout or ():
            if not line.startswith('Next: '):  # That step is this command.
                print(line, end='', flush=True)
    if child.returncode:
        partly = f'\nTo go into service with what has been restored: sudo edgelog setup {args.host}'
        raise SetupError(
            'The restore has not succeeded, and no service was started. Correct the cause above and run this command again.\n'
            f'If the restore needs another flag, add that to `sudo edgelog restore {file} --take-over`.'
            + (partly if server.BROKER.exists() else '')
        )


def check_workers(host: str) -> None:
    """The restore gives the files of a missing user to root, so it has to be repeated."""
    if missing := [f'edgelog-{name}' for name in workers.with_work() if name not in workers.installed()]:
        raise SetupError(
            f'The backup has work for {" and ".join(missing)}. Install that, and run this command again.\n'
            f'To go into service without it: sudo edgelog setup {host}'
        )


def begin(args: argparse.Namespace) -> None:
    """Afterwards the machine has the old server's files. A setup without --from ends any recovery."""
    if args.source is None:
        if args.identity:
            raise SetupError('--identity is for a recovery: add --from FOLDER.')
        if PROGRESS.exists() and not server.BROKER.exists():
            say('Warning: the recovery has restored no settings, so this becomes a new, empty server.')
        end()
        return
    if args.add or args.join:
        raise SetupError('--from restores a server as it was. Run setup with --add or --join afterwards.')
    progress = PROGRESS.read_text() if PROGRESS.exists() else ''
    restored = f'{RESTORED}{Path(args.source).absolute()}\n'
    if progress == restored:
        say('The backup has been restored already; continuing with the services')
        return
    if progress.startswith(RESTORED):
        raise SetupError(
            f'This machine has been restored from {progress.removeprefix(RESTORED).strip()}. To go on with that: '
            f'sudo edgelog setup {args.host}\nTo replace it, and see first what that loses: sudo edgelog restore FILE'
        )
    if not progress or is_in_service():
        check_new_machine()
    file = chosen_backup(args.source)
    get_consent(file, has_agreed=args.yes)
    machine.directory(PROGRESS.parent, 'root', 'root', 0o755)
    machine.replace(PROGRESS, RESTORING)
    restore(file, args)
    if not server.BROKER.exists():
        raise SetupError(
            f'{file} has a log, but not the settings and keys of a server. Name a backup that was made on the server.\n'
            f'To serve this log with new keys, for which every site must enrol again: sudo edgelog setup {args.host}'
        )
    check_workers(args.host)
    machine.replace(PROGRESS, restored)


def end() -> None:
    PROGRESS.unlink(missing_ok=True)
