"""The steps that make a server. Each creates only what is missing, so setup continues wherever it was interrupted."""

import base64
import hashlib
import json
import os
import re
import socket
import tempfile
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

import bucket
import certificates
import logins
import machine
import runit
import texts
import toml_edits
from machine import Service, SetupError, create, run, say
from texts import ADMIN_PASSWORD, ADMINS, CLUSTER_SECRET, ETC, KAFKA_CA, Place

CA = ETC / 'kafka-ca'  # signs the brokers' certificates; the sites have a CA of their own
ENROL = Path('/var/lib/edgelog-enrol')
MOSQUITTO = Path('/var/lib/edgelog-mosquitto')
BROKER_DATA = Path('/var/lib/edgelog-broker')
EARLIER_MOSQUITTO = ETC / 'mosquitto'  # of deploy/mosquitto.py
BROKER, GATEWAY, CLIENT = ETC / 'broker.toml', ETC / 'gateway.toml', ETC / 'client.toml'
SHARED = (CA / 'ca.key', CA / 'ca.pem', ADMIN_PASSWORD, CLUSTER_SECRET)  # the same on all servers


def every_address() -> str:
    return '::' if socket.has_dualstack_ipv6() else '0.0.0.0'


def has_own_broker() -> bool:
    """A gateway's configuration without a broker's says that the log is elsewhere, such as Apache Kafka."""
    return BROKER.exists() or not GATEWAY.exists()


def has_our_logins() -> bool:
    """False for a broker whose operator wrote its configuration, until that names setup's admin password."""
    return bool(machine.read_toml(BROKER).get('superuser_password_file') == str(ADMIN_PASSWORD))


def former_host(host: str) -> str:
    """The name or address that the broker advertises instead of `host`; empty if there is none."""
    advertised = machine.read_toml(BROKER).get('advertised_listeners', [])
    if not has_our_logins() or not advertised or any(f'={texts.endpoint(host, texts.KAFKA_PORT)}' in one for one in advertised):
        return ''
    return str(advertised[0]).partition('=')[2].rpartition(':')[0].strip('[]')


def present_place(host: str) -> Place:
    """A server that was set up by its address may be given a name, unless it is in a cluster."""
    broker, former = machine.read_toml(BROKER), former_host(host)
    gets_name = machine.is_address(former) and not machine.is_address(host) and not broker.get('cluster')
    if former and not (gets_name and (former in (found := machine.addresses(host)) or all(map(machine.is_public_own, found)))):
        raise SetupError(
            f'{BROKER} names this server {former}, not {host}. Use that name; --names {host} adds the other to the '
            f'certificates, and `edgelog-enrol init {host}` gives it to the sites.'
        )
    return Place(host, broker.get('node', 1), broker.get('cluster', []))


def make_directories() -> None:
    if not runit.FOLDER.exists():  # The image has its users already.
        run('systemd-sysusers')
    machine.directory(ETC, 'root', 'root', 0o755)
    if not ETC.stat().st_mode & 0o001:
        # An installation from source relies on this directory being closed. Its files stay as closed as they were.
        for path in ETC.iterdir():
            if not path.is_symlink() and (mode := path.stat().st_mode) & 0o004:
                os.chown(path, -1, ETC.stat().st_gid)
                path.chmod(mode & 0o7770 | (mode & 0o005) << 3)
        ETC.chmod(0o755)
    machine.directory(CA, 'root', 'root', 0o700)
    machine.directory(ETC / 'client', 'root', 'edgelog-admin', 0o750)
    for name in ('broker', 'gateway', 'console', 'watch'):
        machine.directory(ETC / name, 'root', Service(name).group(), 0o750)
    machine.directory(ENROL, 'edgelog-enrol', 'edgelog-enrol', 0o700)
    machine.directory(MOSQUITTO, 'edgelog-enrol', 'edgelog-mosquitto', 0o2750)


def create_private(path: Path, text: str) -> None:
    """For the group that may enter the file's directory."""
    create(path, text, path.parent.stat().st_gid)


def names_flag(names: list[str]) -> list[str]:
    return ['--names', ','.join(names)] if names else []


def site_addresses() -> tuple[str, str]:
    """HOST:PORT for enrolment and for events, as sites are told them; empty before the first run."""
    if not (ENROL / 'server').exists():
        return '', ''
    service = urllib.parse.parse_qs((ENROL / 'server').read_text().strip())['address'][0]
    facts = (
        urllib.parse.parse_qs(line.split()[2])
        for line in (ENROL / 'register').read_text().splitlines()
        if line.split()[1:2] == ['server']
    )
    own = [fact for fact in facts if fact['name'] == [service]]
    return service, max(own, key=lambda fact: int(fact['at'][0]))['mqtt'][0] if own else ''


def mqtt_service() -> Service:
    conf = MOSQUITTO / 'mosquitto.conf'
    listeners = re.findall(r'^\s*listener\s+(\d+)', conf.read_text() if conf.exists() else '', re.M)
    return Service('mqtt', [int(port) for port in listeners])


def make_site_ca(host: str, names: list[str]) -> None:
    """Where setup has run before, sites keep a name that `edgelog-enrol init` has given them since."""
    earlier = (EARLIER_MOSQUITTO / 'mosquitto.conf').exists() and not (ENROL / 'server').exists()
    if earlier:
        say(f'Taking over the CA and the sites of {EARLIER_MOSQUITTO}')
    elif (ENROL / 'server').exists():
        retire_earlier_mosquitto()  # an interrupted run may have left it on the ports that init is about to check
    given = site_addresses()[0].rpartition(':')[0].strip('[]')
    if given not in ('', host, former_host(host)) and has_our_logins():
        host, names = given, [host, *names]
    try:
        run('edgelog-enrol', 'init', host, *names_flag(names), *(['--import', str(EARLIER_MOSQUITTO)] if earlier else []))
    except SetupError as refusal:  # it takes whatever listens on Mosquitto's ports for Mosquitto
        mqtt = mqtt_service()
        taken = '' if earlier or mqtt.show('ActiveState') == 'active' else mqtt.taken_ports()
        raise SetupError(f'{refusal}\n{taken}'.rstrip()) from None


def fetch_bundle(code: str, host: str, names: list[str]) -> dict[str, Any]:
    with tempfile.TemporaryDirectory(dir=CA) as folder:
        run('edgelog-enrol', 'join', code, '--host', host, *names_flag(names), '--bundle', f'{folder}/bundle')
        return dict(json.loads(Path(folder, 'bundle').read_text()))


def join(code: str, host: str, names: list[str], take_settings: Callable[[dict[str, Any]], None]) -> Place:
    """Fetches the secrets that the servers share. `take_settings` gets the bundle, with what invite() has added."""
    bundle = fetch_bundle(code, host, names)
    place = Place(host, cluster=bundle['cluster'])
    if host not in place.nodes():
        raise SetupError(f'This code is for one of {", ".join(place.nodes())}, not for {host}.')
    place.node = place.nodes()[host]
    if not bundle['secured'] and not BROKER.exists():
        raise SetupError(
            f'The other brokers have configurations of their own. Write {BROKER} like theirs, with node = '
            f'{place.node}, and run this command again.'
        )
    take_settings(bundle)
    for path in SHARED:
        create_private(path, bundle[path.name])
    create(BROKER, texts.broker(place, every_address()), mode=0o644)
    if bundle.get('remote'):
        bucket.join(bundle['remote'])
    if has_our_logins():
        create(GATEWAY, texts.gateway(place, bundle['gateway']), mode=0o644)
    return place


def invite(place: Place, host: str, settings: dict[str, Any] | None = None) -> str:
    """The command that joins a server."""
    gateway = {key: value for key, value in machine.read_toml(GATEWAY).items() if key in texts.TOPIC_SETTINGS}
    bundle = {
        'cluster': place.cluster,
        'secured': has_our_logins(),
        'gateway': gateway,
        'remote': bucket.present(),
        **{path.name: path.read_text() for path in SHARED},
        **(settings or {}),
    }
    if secret := machine.read_toml(BROKER).get('cluster_secret'):
        bundle[CLUSTER_SECRET.name] = Path(secret).read_text()
    code = run('edgelog-enrol', 'invite-server', '--valid', '1h', '--bundle', '-', stdin=json.dumps(bundle))
    return f'sudo edgelog setup {host} --join {code.strip()}'


def check_cluster_port(place: Place) -> None:
    """A broker that answers applications but not us is behind a firewall."""
    for member in place.cluster:
        host, _, port = member.partition('=')[2].rpartition(':')
        host = host.strip('[]')
        if host != place.host and not machine.answers(host, int(port)) and machine.answers(host, texts.KAFKA_PORT):
            raise SetupError(
                f'The broker on {host} runs, but its port {port} does not answer. Open port {port} between all '
                'servers, in both directions, and run this command again.'
            )


def has_lost_kafka_ca() -> bool:
    """True after a purge, which keeps the events and deletes the secrets."""
    return has_own_broker() and not BROKER.exists() and not (CA / 'ca.pem').exists() and any(BROKER_DATA.glob('*'))


def hand_out_certificate(name: str, service: str) -> None:
    """The service notices a renewed certificate by itself."""
    for file in (f'{name}.key', f'{name}.pem'):
        text, copy = (CA / file).read_text(), ETC / service / file
        if not copy.exists() or copy.read_text() != text:
            machine.replace(copy, text, copy.parent.stat().st_gid)


def make_broker(place: Place, names: list[str], remote: bucket.Remote) -> None:
    certificates.require_ca_key(CA)
    create(KAFKA_CA, certificates.make_ca(CA).read_text(), mode=0o644)
    certificates.make_server(CA, ['localhost', '127.0.0.1', '::1', place.host, *names])
    hand_out_certificate('server', 'broker')
    for path in (ADMIN_PASSWORD, CLUSTER_SECRET):
        create_private(path, logins.new_secret())
    create(BROKER, texts.broker(place, every_address()), mode=0o644)
    if remote:
        bucket.configure_broker(bucket.with_default_tiering(remote))
    if former := former_host(place.host):
        rename(Place(former), place)
    ports = sorted({member.rpartition(':')[2] for member in place.cluster})
    hint = f'All brokers must run, and reach each other on port {", ".join(ports)}.' if ports else ''
    Service('broker').start(machine.read_toml(BROKER).get('admin', ''), hint)


def make_client(place: Place) -> None:
    password = ETC / 'client/admin.password'
    create_private(password, ADMIN_PASSWORD.read_text())
    create(CLIENT, texts.client(place, logins.kafka_table(KAFKA_CA, 'admin', password)), 'edgelog-admin')


def is_earlier_watcher(user: dict[str, Any]) -> bool:
    """Until 0.9, the watcher did not write the topic from which readers learn of replaced meters."""
    return not any((right['name'], right['operation']) == ('edgelog.undone', 'Write') for right in user['rights'])


def make_login(place: Place, name: str) -> str:
    """Each program on each server has a user of its own. Returns its [kafka] table."""
    user, password = f'{name}-{place.node}', ETC / name / 'kafka.password'
    table: str = logins.kafka_table(KAFKA_CA, user, password)
    done = ETC / name / 'kafka.toml'  # afterwards the user's rights are the operator's business
    listed = run('edgelog', 'user', 'list', '--json', '--timeout', '2m').splitlines() if done.exists() else []
    known = next((one for one in map(json.loads, listed) if one['name'] == user), None)
    if done.exists() and password.exists() and not (known and known['has_password']):
        Service(name).stop()  # The password in its file may have been revoked.
        machine.edit(password, logins.new_secret())
    if not known:
        create_private(password, logins.new_secret())
        run('edgelog', *logins.add_user(user, logins.ROLES[name], password, brokers=','.join(place.brokers()), admin=CLIENT))
        create_private(done, table)
    elif name == 'watch' and is_earlier_watcher(known):
        run('edgelog', *logins.add_user(user, ('--role', 'watch'), password, brokers=','.join(place.brokers()), admin=CLIENT))
    elif password.exists() and not known['has_password']:
        run('edgelog', 'user', 'password', user, '--password-file', password, '--timeout', '2m')
    return table


def is_mqtt_password(password: str) -> bool:
    """False only if the gateway's line in Mosquitto's passwords is for another one. An operator may have changed both."""
    line = re.search(r'^gateway:\$7\$(\d+)\$(\S+)\$(\S+)', (ENROL / 'passwd').read_text(), re.M)
    if not line or machine.read_toml(GATEWAY).get('user', 'gateway') != 'gateway':
        return True
    return hashlib.pbkdf2_hmac('sha512', password.encode(), base64.b64decode(line[2]), int(line[1])) == base64.b64decode(line[3])


def make_gateway(place: Place, *, tiered: bool = False) -> None:
    copy, password = ETC / 'gateway/mqtt.password', (ENROL / 'gateway.password').read_text()
    if copy.exists() and copy.read_text() != password and not is_mqtt_password(copy.read_text().strip()):
        Service('gateway').stop()  # the enrolment folder was restored from another installation's backup
        copy.unlink()
    create_private(copy, password)
    if has_our_logins():
        make_login(place, 'gateway')
        create(GATEWAY, texts.gateway(place), mode=0o644)
    elif not GATEWAY.exists():
        raise SetupError(
            f'{BROKER} is not from setup, so setup cannot know how the gateway reaches it. Write {GATEWAY}, or add '
            f'this to {BROKER} and restart the broker:\n\n{texts.listener_lines(place, every_address())}'
        )
    if tiered:
        bucket.configure_gateway()
    Service('gateway').start(machine.read_toml(GATEWAY).get('admin', ADMINS['gateway']))


def enable_audit(config: Path, login: Path) -> None:
    """Starts the audit trail, and then makes the console depend on it. That needs every broker, so it may have to wait."""
    try:
        run('edgelog', 'audit', '--enable', '--timeout', '2m')
    except SetupError as refusal:
        say(
            '`edgelog audit --enable` has not finished. It needs all brokers to run this version. Correct the cause below, '
            f'and run this command again.\n{refusal}'
        )
        return
    settings = machine.read_toml(config)
    if 'logins' not in settings and settings.get('kafka_config') == str(login):
        Service('console').stop()
        note = 'Personal logins; events are shown only once the audit trail has the request.'
        toml_edits.set_values(config, logins=toml_edits.commented(True, note))


def make_console(place: Place) -> None:
    config, login = ETC / 'console.toml', ETC / 'console/kafka.toml'
    for right in ('state', 'events'):
        create_private(ETC / f'console/{right}.token', logins.new_secret())
    gateway = machine.read_toml(GATEWAY)
    if has_our_logins():
        make_login(place, 'console')
        create(config, texts.console(place.brokers(), login), mode=0o644)
        enable_audit(config, login)
    elif 'kafka' not in gateway and 'kafka_config' not in gateway:
        create(config, texts.console(gateway['brokers'], None), mode=0o644)
    elif not config.exists():
        say(f'The console is not started: it needs a login of its own in {config}.')
        return
    start_console()


def start_console() -> None:
    Service('console').start('' if 'listen' in machine.read_toml(ETC / 'console.toml') else ADMINS['console'])


def make_watch(place: Place) -> None:
    """Its file is private, because the address of a webhook is often a secret."""
    config, gateway, group = ETC / 'watch.toml', machine.read_toml(GATEWAY), Service('watch').group()
    if has_our_logins():
        make_login(place, 'watch')
        create(config, texts.watch(place.brokers(), ETC / 'watch/kafka.toml'), group)
    elif 'kafka' not in gateway and 'kafka_config' not in gateway:
        create(config, texts.watch(gateway['brokers'], None), group)
    elif not config.exists():
        say(f'Alerts and devices are not watched: edgelog watch needs a login of its own in {config}.')
        return
    start_watch()


def start_watch() -> None:
    Service('watch').start(machine.read_toml(ETC / 'watch.toml').get('admin', ADMINS['watch']))


def retire_earlier_mosquitto() -> None:
    if Service('mosquitto').installed():
        Service('mosquitto').retire()  # its old lists would admit sites that are revoked from now on


def start_site_services() -> None:
    retire_earlier_mosquitto()
    mqtt = mqtt_service()
    mqtt.start()
    mqtt.check_steady()
    Service('enrol').start(ADMINS['enrol'])


def replace_brokers(before: Place, after: Place) -> None:
    """In the lists that are still as setup wrote them."""
    for name in ('gateway', 'console', 'watch', 'client', 'connect', 'streams'):
        config = ETC / f'{name}.toml'
        if machine.read_toml(config).get('brokers') == before.brokers():
            toml_edits.set_values(config, brokers=after.brokers())


def rename(former: Place, place: Place) -> None:
    """The certificates keep the address, so programs that were given it go on."""
    say(f'Restarting the broker as {place.host}')
    replace_brokers(former, place)
    Service('broker').stop()
    old, new = (f'={texts.endpoint(one.host, texts.KAFKA_PORT)}' for one in (former, place))
    listeners = machine.read_toml(BROKER)['advertised_listeners']
    toml_edits.set_values(BROKER, advertised_listeners=[listener.replace(old, new) for listener in listeners])
    if former_host(place.host):
        raise SetupError(f'Put {place.host} into advertised_listeners in {BROKER}, and run this command again.')


def grow(alone: Place, grown: Place) -> None:
    """Adds the cluster to the broker's file, and its brokers to lists that are setup's."""
    replace_brokers(alone, grown)
    broker = Service('broker')
    broker.stop()  # first, so that a broker that runs always has the file's settings
    toml_edits.set_values(BROKER, cluster=grown.cluster, cluster_secret=str(CLUSTER_SECRET))
    broker.start(machine.read_toml(BROKER).get('admin', ''))
