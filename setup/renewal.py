"""`edgelog setup --renew-secrets`: replaces the passwords and tokens that setup has made.

The file MARK exists from the first change to the last, so that any later setup finishes an interrupted run.
"""

import argparse
import json
import re
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

import backups
import certificates
import logins
import machine
import server
import workers
from machine import Service, SetupError, run, say
from texts import ADMIN_PASSWORD, CLUSTER_SECRET, CONSOLE_CA, ETC, KAFKA_CA, Place

MARK = ETC / 'renewing'
STALE = ETC / 'stale-after-restore'  # A restore lists the secrets that were replaced after its backup.
CLIENT_PASSWORD = ETC / 'client/admin.password'
JOINING_SECONDS = 3600  # for which the other servers' codes are valid
CATALOG_TOKENS, LAKE_TOKEN = ETC / 'connect/catalog.tokens', ETC / 'console/lake.token'
SERVICES = ('console', 'watch', 'gateway', 'enrol', 'mqtt', 'broker')  # in the order in which they stop
SECRET_SETTING = re.compile(r'password|token|secret|credentials|key_file|authorization', re.I)


@dataclass
class Renewal:
    scope: str  # the value of the flag
    workers: list[str]  # that ran before
    shared: dict[str, str]  # from the server that began, by the names of the files; empty on that one
    began: float
    is_written: bool = False

    def may_stand_for(self, scope: str, place: Place) -> bool:
        """Only while other servers may be fetching its secrets. Later on, backups and other people have them too."""
        return bool(place.cluster) and self.scope in (scope, 'all') and 0 <= time.time() - self.began < JOINING_SECONDS

    def save(self) -> None:
        machine.replace(MARK, json.dumps(asdict(self)), mode=0o600)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        '--renew-secrets',
        nargs='?',
        const='all',
        choices=('passwords', 'all'),
        help='replace the passwords, tokens and CAs that setup has made, and restart all services. Applications then '
        f'need the new {KAFKA_CA}. With "passwords", the CAs stay',
    )


def pending() -> Renewal | None:
    return Renewal(**json.loads(MARK.read_text())) if MARK.exists() else None


def stale_files() -> list[str]:
    return [f'/{line}' for line in STALE.read_text().splitlines()] if STALE.exists() else []


def scope_after_restore() -> str | None:
    """The restore has voided the other secrets of setup's by itself."""
    stale = set(map(Path, stale_files()))
    if server.CA / 'ca.key' in stale:
        return 'all'
    return 'passwords' if stale & {LAKE_TOKEN, ETC / 'gateway/mqtt.password'} else None


def get_consent(place: Place, scope: str, *, has_agreed: bool) -> None:
    if has_agreed:
        return
    say('This stops all services, and replaces the passwords and tokens that setup has made. Prometheus needs the new token.')
    if scope == 'all':
        say(f'Applications are LOCKED OUT until they have the new {KAFKA_CA}, and phones until they have the new {CONSOLE_CA}.')
    say('\n  '.join(['It cannot renew these:', *not_renewed(place, scope)]))
    if not sys.stdin.isatty():
        raise SetupError('There is no terminal to ask on: add --yes to go ahead.')
    say('Type yes to go ahead:')
    if sys.stdin.readline().strip().lower() != 'yes':
        raise SetupError('Nothing was changed.')


def fetch_shared(place: Place, code: str | None) -> dict[str, str]:
    if not code:
        return {}
    bundle = server.fetch_bundle(code, place.host, [])
    return {path.name: bundle[path.name] for path in server.SHARED}


def write_shared(renewal: Renewal) -> None:
    for path in (ADMIN_PASSWORD, CLUSTER_SECRET):
        if path.exists():
            machine.edit(path, renewal.shared.get(path.name) or logins.new_secret())
    if CLIENT_PASSWORD.exists() and server.has_our_logins():
        machine.edit(CLIENT_PASSWORD, ADMIN_PASSWORD.read_text())
    if not server.has_our_logins() or not (renewal.shared or renewal.scope == 'all'):
        return
    for name in ('ca.pem', 'ca.key'):
        (server.CA / name).unlink(missing_ok=True)
        if renewal.shared:
            server.create_private(server.CA / name, renewal.shared[name])
    machine.replace(KAFKA_CA, certificates.make_ca(server.CA).read_text(), mode=0o644)
    certificates.replace_server(server.CA)
    certificates.discard_console_ca(server.CA)


def write_tokens() -> None:
    for path in (ETC / 'console/state.token', ETC / 'console/events.token'):
        if path.exists():
            machine.edit(path, logins.new_secret())
    if LAKE_TOKEN.exists() and CATALOG_TOKENS.exists():
        old, new = LAKE_TOKEN.read_text().strip(), logins.new_secret().strip()
        own = rf'^(?:{re.escape(old)}(?!\S)|\S+(?=\s+name=console(?!\S)))'  # The name counts after an interruption.
        text, count = re.subn(own, new, CATALOG_TOKENS.read_text(), flags=re.M)
        if not count and str(LAKE_TOKEN) in stale_files():  # The restore has taken its line out.
            text += f'{new}  name=console\n'
        machine.edit(CATALOG_TOKENS, text)
        machine.edit(LAKE_TOKEN, new + '\n')


def own_logins(place: Place) -> dict[str, Path]:
    files = {f'{name}-{place.node}': ETC / name / 'kafka.password' for name in logins.ROLES}
    return {user: path for user, path in files.items() if path.exists() and server.has_our_logins()}


def has_own_mqtt_password() -> bool:
    return bool(machine.read_toml(server.GATEWAY).get('password_file') == str(ETC / 'gateway/mqtt.password'))


def write_secrets(place: Place, renewal: Renewal) -> None:
    say('Stopping the services, and renewing the secrets. Sites keep their events meanwhile.')
    for name in (*renewal.workers, *SERVICES):
        Service(name).stop()
    if has_own_mqtt_password():
        run('edgelog-enrol', 'renew-passwords')
    write_shared(renewal)
    write_tokens()
    for path in own_logins(place).values():
        machine.edit(path, logins.new_secret())


def invite_others(place: Place, scope: str) -> None:
    server.start_site_services()
    for host in place.nodes():
        if host != place.host:
            print(f'On {host}, now:\n  {server.invite(place, host)} --renew-secrets {scope}', flush=True)


def begin(place: Place, scope: str | None, code: str | None, *, has_agreed: bool) -> None:
    """Leaves the services stopped, for the usual steps to start them."""
    renewal = pending()
    if not scope and not renewal and (scope := scope_after_restore()):
        say("The backup had secrets of setup's that were replaced later, so they are renewed again.")
        has_agreed = True
    if scope and not (server.ENROL / 'server').exists():
        raise SetupError('--renew-secrets is for a server that is set up; run this command without it.')
    if scope and (not renewal or code or not renewal.may_stand_for(scope, place)):
        get_consent(place, scope, has_agreed=has_agreed or bool(code))  # With a code, another server has asked.
        running = [name for name in workers.installed() if Service(name).show('ActiveState') in ('active', 'activating')]
        if renewal:  # It may have stopped workers, and replaced half of the broker's CA.
            running = sorted({*running, *renewal.workers})
            scope = 'all' if renewal.scope == 'all' else scope
        renewal = Renewal(scope, running, fetch_shared(place, code), time.time())
        renewal.save()
    if not renewal:
        return
    if not renewal.is_written:
        write_secrets(place, renewal)
        renewal.is_written = True
        renewal.save()
    if place.cluster and not renewal.shared:
        invite_others(place, renewal.scope)


def tell_broker(place: Place) -> None:
    """Call it once the broker runs, and before the programs that log in there."""
    if not pending():
        return
    known = run('edgelog', 'user', 'list', '--names', '--timeout', '2m').split()
    for user, path in own_logins(place).items():
        if user in known:
            run('edgelog', 'user', 'password', user, '--password-file', path, '--timeout', '2m')


def secret_settings(name: str, value: object, own: set[str]) -> list[str]:
    """The names of the settings below this one that hold a secret or name its file. A URL may be a secret too."""
    if isinstance(value, dict):
        return [found for key, each in value.items() for found in secret_settings(f'{name}.{key}'.lstrip('.'), each, own)]
    if isinstance(value, list):
        return [found for each in value for found in secret_settings(name, each, own)]
    is_secret = SECRET_SETTING.search(name) or (name.startswith(('notify.', 'sink.', 'source.')) and '://' in str(value))
    return [name] if is_secret and str(value) not in own else []


def foreign_settings(place: Place) -> list[str]:
    made = (
        'client/admin.password',
        'gateway/mqtt.password',
        'console/state.token',
        'console/events.token',
        'broker/server.key',
        'console/console.key',
        'connect/catalog.key',
    )
    named = (ADMIN_PASSWORD, CLUSTER_SECRET, LAKE_TOKEN, CATALOG_TOKENS, *own_logins(place).values())
    own = {str(ETC / path) for path in made} | {str(ETC / path) for path in named}
    found = {path: sorted(set(secret_settings('', machine.read_toml(path), own))) for path in sorted(ETC.glob('*.toml'))}
    return [f'{path}: {", ".join(names)}' for path, names in found.items() if names]


def other_users(place: Place) -> list[str]:
    own = {'admin', *(f'{name}-{node}' for name in logins.ROLES for node in place.nodes().values())}
    try:
        users = run('edgelog', 'user', 'list', '--names').split() if server.has_our_logins() else []
    except SetupError:  # The other brokers of a cluster are stopped before a renewal.
        return ['those that `edgelog user list` shows']
    return sorted(set(users) - own)


def foreign_logins(place: Place) -> list[str]:
    mqtt = set(re.findall(r'^([^#:\s]+):', (server.ENROL / 'passwd').read_text(), re.M))
    tokens = CATALOG_TOKENS.read_text().splitlines() if CATALOG_TOKENS.exists() else []
    found = {
        'Users, with `edgelog user password` or `remove`': other_users(place),
        f'Logins in {server.ENROL}/passwd': sorted(mqtt - {'gateway', 'monitor'} if has_own_mqtt_password() else mqtt),
        f'Tokens in {CATALOG_TOKENS}': [
            f'line {number}'
            for number, line in enumerate(tokens, 1)
            if line.partition('#')[0].strip() and 'name=console' not in line.split()
        ],
    }
    return [f'{what}: {", ".join(names)}' for what, names in found.items() if names]


def not_renewed(place: Place, scope: str) -> list[str]:
    keeps_ca = server.has_our_logins() and scope != 'all'
    return [
        "The sites' CA: sudo edgelog agent replace-ca",
        *['The CAs of the broker and the console: --renew-secrets all'] * keeps_ca,
        *foreign_logins(place),
        *foreign_settings(place),
        'Logins to this machine, the private keys of backups, and the key that signs releases',
    ]


def finish(place: Place) -> None:
    STALE.unlink(missing_ok=True)
    if not (renewal := pending()):
        return
    for name in renewal.workers:
        Service(name).start()
    print(
        "\nSetup's passwords and tokens are new. Give Prometheus and analysts the new tokens"
        + (f', applications the new {KAFKA_CA}, and phones the new {CONSOLE_CA}.' if renewal.scope == 'all' else '.')
    )
    print('Only you can change these:', *not_renewed(place, renewal.scope), sep='\n  ')
    MARK.unlink()
    backups.start(has_changed=True)  # A recovery from an earlier backup would have to renew them all again.
