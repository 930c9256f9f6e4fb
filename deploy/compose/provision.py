#!/usr/bin/env python3
"""The services of docker-compose.yml that run once, at each start. They keep what exists.

  provision.py secrets STORE OUT --log BROKERS --brokers BROKERS   makes all secrets in STORE, and copies to each
                                                                   service's volume under OUT those that it needs
  provision.py users STORE --log BROKERS --brokers BROKERS         creates the services' users in the brokers
  provision.py invitations STORE OUT                               invites the sites; STORE is the volume of mqtt

--brokers are ours; --log is what the services use. Where the two differ, the services get no login.
"""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1]))
import certificates
import logins

MOUNT = Path('/secrets')  # where each service has its own volume
SITES = (1, 2, 3)
BROKER_NAMES = ['localhost', '127.0.0.1', 'broker', 'broker-2', 'broker-3']
PROGRAMS = ('gateway', 'console', 'watch', 'streams', 'connect')
EXAMPLES = {'overheating': ('climate', 'alarms'), 'who-is-in': ('doors', 'building')}  # input and output


def secret(path: Path) -> Path:
    if not path.exists():
        new = path.with_name(f'{path.name}.new')
        new.write_text(logins.new_secret())
        new.rename(path)
    return path


def give_login(store: Path, volume: Path, user: str, *, secured: bool) -> None:
    password = secret(store / f'kafka/{user}.password')
    shutil.copy(store / 'kafka/ca.pem', volume)
    shutil.copy(password, volume / 'kafka.password')
    table = logins.kafka_table(MOUNT / 'ca.pem', user, MOUNT / 'kafka.password')
    (volume / 'kafka.toml').write_text(table if secured else '[kafka]\n')
    properties = logins.properties_file(MOUNT / 'ca.pem', user, password.read_text())
    (volume / 'kafka.properties').write_text(properties if secured else '')


def kafka_secrets(store: Path, out: Path, *, secured: bool) -> None:
    ca, broker = store / 'kafka', out / 'broker'
    if (store / 'gateway.password').exists() and not ca.exists():
        (store / 'open').touch()  # a volume of a release without logins: its clients go on
    ca.mkdir(exist_ok=True)
    certificates.make_ca(ca)
    certificates.make_server(ca, BROKER_NAMES)
    for path in (ca / 'server.pem', ca / 'server.key', secret(store / 'cluster')):
        shutil.copy(path, broker)
    if (store / 'open').exists():
        (broker / 'open').touch()
        print(
            'These volumes are older than logins, so ports 9092 to 9094 stay open to every client. To secure them:\n'
            '  docker compose run --rm secrets rm /secrets/open && docker compose up --force-recreate'
        )
    else:
        (broker / 'open').unlink(missing_ok=True)
    give_login(store, broker, 'admin', secured=True)
    for user in (*PROGRAMS, *EXAMPLES):
        give_login(store, out / user, user, secured=secured)


def lake_secrets(store: Path, out: Path) -> None:
    """The catalog has a CA of its own, because analysts should not have to trust the one that signs brokers."""
    (ca := store / 'lake').mkdir(exist_ok=True)
    shutil.copy(certificates.make_ca(ca), out / 'connect/catalog-ca.pem')
    certificates.make_server(ca, ['localhost', '127.0.0.1', 'connect'])
    for ending in ('pem', 'key'):
        shutil.copy(ca / f'server.{ending}', out / f'connect/catalog.{ending}')
    for service in ('connect', 'console'):
        shutil.copy(secret(ca / 'lake.token'), out / service)


def mqtt_secrets(store: Path, out: Path) -> None:
    for k in SITES:
        shutil.copy(secret(out / f'site-{k}/agent.password'), out / f'agent-{k}')
        shutil.copy(secret(out / f'site-{k}/devices.password'), out / f'devices-{k}')
    if not (store / 'gateway.password').exists():
        return
    # These volumes are older than enrolment, so their agents keep their passwords.
    shutil.copy(store / 'gateway.password', out / 'gateway')
    for k in SITES:
        shutil.copy(secret(store / f'house-{k}.password'), out / f'agent-{k}')
    for path in store.glob('*.password'):
        shutil.copy(path, out / 'mqtt')
    for name in ('acl', 'passwd'):  # Mosquitto of an earlier release had these in STORE
        if (store / name).exists() and not (out / 'mqtt' / name).exists():
            shutil.copy(store / name, out / 'mqtt')


def invite_sites(store: Path, out: Path) -> None:
    """Each start brings new codes, so that an agent whose volume was removed enrols again. The others use none."""
    folder = store / 'enrol'
    if not folder.exists():
        return
    shutil.copy(folder / 'gateway.password', out / 'gateway')
    for k in SITES:
        command = ['edgelog-enrol', 'invite', f'house-{k}', '--replace', '--code-only', '--dir', str(folder)]
        (out / f'agent-{k}/code').write_text(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout)


def add_users(store: Path, brokers: str) -> None:
    ca, admin = store / 'kafka', store / 'kafka/admin.toml'
    admin.write_text(logins.kafka_table(ca / 'ca.pem', 'admin', ca / 'admin.password'))

    def edgelog(*words: str) -> str:
        return subprocess.run(['edgelog', *words], stdout=subprocess.PIPE, text=True, check=True).stdout

    def add(user: str, *role: str) -> None:
        print(edgelog(*logins.add_user(user, role, ca / f'{user}.password', brokers=brokers, admin=admin)), end='')

    for user in PROGRAMS:
        add(user, *logins.ROLES[user])
    as_admin = '--brokers', brokers, '--kafka-config', str(admin)
    topics = edgelog('topic', 'list', '--names', *as_admin).split()
    for user, (source, target) in EXAMPLES.items():
        if target not in topics:
            edgelog('topic', 'create', target, '--partitions', '1', *as_admin)
        add(user, '--role', 'reader', '--topics', f'{source},{target}')
        add(user, '--role', 'writer', '--topics', target)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('step', choices=('secrets', 'users', 'invitations'))
    parser.add_argument('store', type=Path)
    parser.add_argument('out', type=Path, nargs='?', default=Path('/for'))
    parser.add_argument('--log')
    parser.add_argument('--brokers')
    args = parser.parse_args()
    os.umask(0o077)
    try:
        if args.step == 'secrets':
            kafka_secrets(args.store, args.out, secured=args.log == args.brokers)
            lake_secrets(args.store, args.out)
            mqtt_secrets(args.store, args.out)
        elif args.step == 'invitations':
            invite_sites(args.store, args.out)
        elif args.log == args.brokers:
            add_users(args.store, args.brokers)
    except (OSError, subprocess.CalledProcessError) as error:
        print(f'provision.py: {error}', file=sys.stderr)
        return 1
    return 0


if __name__ == '__main__':
    sys.exit(main())
