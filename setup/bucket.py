"""Gives the broker a bucket, and lets the gateway create tiered topics."""

import argparse
import json
import os
import pwd
import subprocess
from pathlib import Path
from typing import Any

import machine
import toml_edits
from machine import Service, SetupError, say
from texts import ETC

BROKER, GATEWAY = ETC / 'broker.toml', ETC / 'gateway.toml'
FILES = {'credentials_file': ETC / 'broker/bucket.credentials', 'ca_file': ETC / 'broker/bucket-ca.pem'}
DROP_IN = Path('/etc/systemd/system/edgelog-broker.service.d/bucket.conf')
HIDDEN = '/home', '/root', '/tmp', '/var/tmp', '/run/user'  # from the service

Remote = dict[str, Any]  # as the table [remote], but with the text of each file in place of its path


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group('history in a bucket')
    group.add_argument(
        '--bucket',
        metavar='URL',
        help='s3://BUCKET/PREFIX, or a folder that all servers share; '
        'new topics of sites keep their history there, and in a new installation all other topics too',
    )
    group.add_argument('--bucket-endpoint', metavar='URL', help="the S3 server's address; default: Amazon's")
    group.add_argument('--bucket-region', metavar='NAME', help='default: us-east-1')
    group.add_argument(
        '--bucket-credentials',
        metavar='FILE',
        type=Path,
        help='with aws_access_key_id and aws_secret_access_key; setup copies it',
    )
    group.add_argument(
        '--bucket-credentials-command',
        metavar='COMMAND',
        help='prints keys that expire, such as those of an instance role, instead',
    )
    group.add_argument('--bucket-ca', metavar='FILE', type=Path, help="the CA of the S3 server's certificate")


def file_text(path: Path) -> str:
    data = path.read_bytes()
    return data.decode('utf-16' if data[:2] in (b'\xff\xfe', b'\xfe\xff') else 'utf-8-sig')


def wanted(args: argparse.Namespace) -> Remote:
    given = {
        'url': args.bucket,
        'endpoint': args.bucket_endpoint,
        'region': args.bucket_region,
        'credentials_file': args.bucket_credentials,
        'credentials_command': args.bucket_credentials_command,
        'ca_file': args.bucket_ca,
    }
    remote = {key: file_text(value) if key in FILES else value for key, value in given.items() if value}
    if remote and 'url' not in remote:
        raise SetupError('The options of a bucket need --bucket URL.')
    if remote and '://' not in (folder := remote['url'].removeprefix('file://')):
        remote['url'] = str(Path(folder).absolute())
    elif remote and ('credentials_file' in remote) == ('credentials_command' in remote):
        raise SetupError(
            '--bucket needs either --bucket-credentials FILE, with aws_access_key_id and aws_secret_access_key, '
            'or --bucket-credentials-command COMMAND.'
        )
    return remote


def present() -> Remote:
    """The whole table, so that a joining server uses the bucket in the same way."""
    table = machine.read_toml(BROKER).get('remote', {})
    return {
        key: file_text(ETC / value) if key in FILES else value for key, value in table.items() if table.get('url') and value != ''
    }


def with_default_tiering(remote: Remote) -> Remote:
    """A new installation tiers all new topics. One whose broker has run uploads nothing that it did not upload before."""
    settings = machine.read_toml(BROKER)
    has_run = (ETC / settings.get('data', '/var/lib/edgelog-broker') / 'meta').exists()
    return remote if has_run or 'remote' in settings else {**remote, 'tier_new_topics': True}


def open_folder(folder: Path, user: pwd.struct_passwd) -> None:
    """The service may otherwise write only to its data directory."""
    if any(folder.is_relative_to(hidden) for hidden in HIDDEN):
        raise SetupError(f'The broker cannot see {folder}. Choose a folder elsewhere, such as /mnt/history.')
    if not folder.parent.is_dir():
        raise SetupError(f'There is no folder {folder.parent}. Mount the shared folder first.')
    machine.directory(folder, user.pw_name, user.pw_gid, 0o700)
    if not any(name != 'lost+found' for name in os.listdir(folder)):
        os.chown(folder, user.pw_uid, user.pw_gid)


def probe(remote: Remote, user: pwd.struct_passwd) -> None:
    """Tries the bucket as the broker's user, with copies of the files, so that wrong keys replace no right ones."""
    trial = {key: path.with_suffix('.trial') for key, path in FILES.items() if key in remote}
    try:
        for key, path in trial.items():
            machine.replace(path, remote[key], user.pw_gid)
        texts = {key: value if isinstance(value, str) else json.dumps(value) for key, value in remote.items()}
        flags = [f'--remote-{key.replace("_", "-")}={trial.get(key, text)}' for key, text in texts.items()]
        done = subprocess.run(
            ['edgelog-broker', '--check-config', '--data=/var/lib/edgelog-broker', *flags],
            cwd='/',
            user=user.pw_uid,
            group=user.pw_gid,
            extra_groups=[],
            capture_output=True,
            text=True,
            check=False,
        )
    finally:
        for path in trial.values():
            path.unlink(missing_ok=True)
    if done.returncode:
        raise SetupError(f'The bucket does not work, so nothing uses it:\n{done.stderr.strip()}')


def configure_broker(remote: Remote) -> None:
    """Call it once broker.toml exists, and start the broker afterwards."""
    table = machine.read_toml(BROKER).get('remote')
    values = {key: str(FILES[key]) if key in FILES else value for key, value in remote.items()}
    if table is not None and any(table.get(key) != value for key, value in values.items()):
        raise SetupError(f'{BROKER} already has another [remote]. History does not move by itself, so change it there.')
    say(f'Trying {remote["url"]}')
    user = pwd.getpwnam(Service('broker').show('User'))
    if is_folder := remote['url'].startswith('/'):
        open_folder(Path(remote['url']), user)
    probe(remote, user)
    for key in FILES.keys() & remote.keys():
        machine.replace(FILES[key], remote[key], user.pw_gid)
    if table is not None:
        return
    if is_folder:
        machine.directory(DROP_IN.parent, 'root', 'root', 0o755)
        quoted = json.dumps('-' + remote['url'].replace('%', '%%'), ensure_ascii=False)
        machine.replace(DROP_IN, f'[Service]\nReadWritePaths={quoted}\n', mode=0o644)
        machine.run('systemctl', 'daemon-reload')
    Service('broker').stop()  # first, so that a broker that runs always has the file's settings
    toml_edits.set_values(BROKER, remote=values)


def join(invited: Remote) -> None:
    """A joining server whose own settings name the cluster's bucket keeps them, with its own way to get keys."""
    own = present()
    if own.get('url') != invited['url']:
        configure_broker(invited)
        return
    say(f'Trying {own["url"]}')
    user = pwd.getpwnam(Service('broker').show('User'))
    if own['url'].startswith('/'):
        open_folder(Path(own['url']), user)
    probe(own, user)


def configure_gateway() -> None:
    """Call it once gateway.toml exists, and start the gateway afterwards. The operator's own choice stays."""
    if 'tiered' not in machine.read_toml(GATEWAY):
        Service('gateway').stop()
        toml_edits.set_values(GATEWAY, tiered=toml_edits.commented(True, 'new topics keep their history in the bucket'))


def report() -> None:
    if url := machine.read_toml(BROKER).get('remote', {}).get('url'):
        retention = machine.read_toml(GATEWAY).get('retention', '7d')
        print(
            f'  History       {url}; new topics keep events for: {retention} (`retention` in {GATEWAY}).\n'
            '                For an existing topic: sudo edgelog topic set NAME remote.storage.enable=true'
        )
