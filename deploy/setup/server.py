"""The steps that make a server. Each creates only what is missing, so setup continues wherever it was interrupted."""
import json
import os
import shutil
import socket
import tempfile
from pathlib import Path

import certificates
import logins
import machine
import texts
from machine import Service, Trouble, create, run, say
from texts import ADMIN_PASSWORD, ADMINS, CLUSTER_SECRET, ETC, KAFKA_CA, Place

CA = ETC / 'kafka-ca'  # signs the brokers' certificates; the sites have a CA of their own
ENROL = Path('/var/lib/edgelog-enrol')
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


def present_place(host: str) -> Place:
    broker = machine.read_toml(BROKER)
    advertised = broker.get('advertised_listeners', [])
    if has_our_logins() and advertised and not any(f'={texts.endpoint(host, texts.KAFKA_PORT)}' in one for one in advertised):
        raise Trouble(f'{BROKER} names this server {advertised[0].partition("=")[2].rpartition(":")[0]}, not {host}. '
                      f'Use that name; --names {host} adds the other to the certificates.')
    return Place(host, broker.get('node', 1), broker.get('cluster', []))


def make_directories() -> None:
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
    for name in ('broker', 'gateway', 'console'):
        machine.directory(ETC / name, 'root', Service(name).group(), 0o750)
    machine.directory(ENROL, 'edgelog-enrol', 'edgelog-enrol', 0o700)
    machine.directory(Path('/var/lib/edgelog-mosquitto'), 'edgelog-enrol', 'edgelog-mosquitto', 0o2750)


def create_private(path: Path, text: str) -> None:
    """For the group that may enter the file's directory."""
    create(path, text, path.parent.stat().st_gid)


def names_flag(names: list[str]) -> list[str]:
    return ['--names', ','.join(names)] if names else []


def make_site_ca(host: str, names: list[str]) -> None:
    earlier = (EARLIER_MOSQUITTO / 'mosquitto.conf').exists() and not (ENROL / 'server').exists()
    if earlier:
        say(f'Taking over the CA and the sites of {EARLIER_MOSQUITTO}')
    run('edgelog-enrol', 'init', host, *names_flag(names), *(['--import', str(EARLIER_MOSQUITTO)] if earlier else []))


def join(code: str, host: str, names: list[str]) -> Place:
    """Fetches the secrets that the servers share."""
    with tempfile.TemporaryDirectory(dir=CA) as folder:
        run('edgelog-enrol', 'join', code, '--host', host, *names_flag(names), '--bundle', f'{folder}/bundle')
        bundle = json.loads(Path(folder, 'bundle').read_text())
    place = Place(host, cluster=bundle['cluster'])
    if host not in place.nodes():
        raise Trouble(f'This code is for one of {", ".join(place.nodes())}, not for {host}.')
    place.node = place.nodes()[host]
    if not bundle['secured'] and not BROKER.exists():
        raise Trouble(f'The other brokers have configurations of their own. Write {BROKER} like theirs, with node = '
                      f'{place.node}, and run this command again.')
    for path in SHARED:
        create_private(path, bundle[path.name])
    create(BROKER, texts.broker(place, every_address()), mode=0o644)
    if has_our_logins():
        create(GATEWAY, texts.gateway(place, bundle['gateway']), mode=0o644)
    return place


def invite(place: Place, host: str) -> str:
    """The command that joins a server."""
    gateway = {key: value for key, value in machine.read_toml(GATEWAY).items() if key in texts.TOPIC_SETTINGS}
    bundle = {'cluster': place.cluster, 'secured': has_our_logins(), 'gateway': gateway,
              **{path.name: path.read_text() for path in SHARED}}
    if secret := machine.read_toml(BROKER).get('cluster_secret'):
        bundle[CLUSTER_SECRET.name] = Path(secret).read_text()
    code = run('edgelog-enrol', 'invite-server', '--valid', '1h', '--bundle', '-', stdin=json.dumps(bundle))
    return f'sudo edgelog setup {host} --join {code.strip()}'


def make_broker(place: Place, names: list[str]) -> None:
    certificates.require_ca_key(CA)
    create(KAFKA_CA, certificates.make_ca(CA).read_text(), mode=0o644)
    certificates.make_server(CA, ['localhost', '127.0.0.1', '::1', place.host, *names])
    for name in ('server.key', 'server.pem'):  # the broker notices a renewed certificate by itself
        text, copy = (CA / name).read_text(), ETC / 'broker' / name
        if not copy.exists() or copy.read_text() != text:
            machine.replace(copy, text, copy.parent.stat().st_gid)
    for path in (ADMIN_PASSWORD, CLUSTER_SECRET):
        create_private(path, logins.new_secret())
    create(BROKER, texts.broker(place, every_address()), mode=0o644)
    Service('broker').start(machine.read_toml(BROKER).get('admin', ''))


def make_client(place: Place) -> None:
    password = ETC / 'client/admin.password'
    create_private(password, ADMIN_PASSWORD.read_text())
    create(CLIENT, texts.client(place, logins.kafka_table(KAFKA_CA, 'admin', password)), 'edgelog-admin')


def make_login(place: Place, name: str) -> str:
    """Each program on each server has a user of its own. Returns its [kafka] table."""
    user, password = f'{name}-{place.node}', ETC / name / 'kafka.password'
    table: str = logins.kafka_table(KAFKA_CA, user, password)
    done = ETC / name / 'kafka.toml'  # afterwards the user's rights are the operator's business
    if not done.exists() or user not in run('edgelog', 'user', 'list', '--names', '--timeout', '2m').split():
        create_private(password, logins.new_secret())
        run('edgelog', *logins.add_user(user, logins.ROLES[name], password, brokers=','.join(place.brokers()), admin=CLIENT))
        create_private(done, table)
    return table


def make_gateway(place: Place) -> None:
    create_private(ETC / 'gateway/mqtt.password', (ENROL / 'gateway.password').read_text())
    if has_our_logins():
        make_login(place, 'gateway')
        create(GATEWAY, texts.gateway(place), mode=0o644)
    elif not GATEWAY.exists():
        raise Trouble(f'{BROKER} is not from setup, so setup cannot know how the gateway reaches it. Write {GATEWAY}, or add '
                      f'this to {BROKER} and restart the broker:\n\n{texts.listener_lines(place, every_address())}')
    Service('gateway').start(machine.read_toml(GATEWAY).get('admin', ADMINS['gateway']))


def make_console(place: Place) -> None:
    config, login = ETC / 'console.toml', ETC / 'console/kafka.toml'
    for right in ('state', 'events'):
        create_private(ETC / f'console/{right}.token', logins.new_secret())
    gateway = machine.read_toml(GATEWAY)
    if has_our_logins():
        make_login(place, 'console')
        create(config, texts.console(place.brokers(), login), mode=0o644)
    elif 'kafka' not in gateway and 'kafka_config' not in gateway:
        create(config, texts.console(gateway['brokers'], None), mode=0o644)
    elif not config.exists():
        say(f'The console is not started: it needs a login of its own in {config}.')
        return
    Service('console').start('' if 'listen' in machine.read_toml(config) else ADMINS['console'])


def make_workers(place: Place) -> None:
    """Connect and streams get a login and a configuration. They have nothing to do yet, so the operator starts them."""
    for name in ('connect', 'streams'):
        service, config = Service(name), ETC / f'{name}.toml'
        if shutil.which(f'edgelog-{name}') and service.installed() and has_our_logins():
            machine.directory(ETC / name, 'root', service.group(), 0o750)
            table = make_login(place, name)
            if name == 'streams':
                machine.directory(ETC / 'queries', 'root', service.group(), 0o755)
            if not config.exists():
                create(config, texts.worker(name, place, table), service.group())
                what = f'queries to {ETC}/queries' if name == 'streams' else f'connectors to {config}'
                say(f'Add {what}, then: sudo systemctl enable --now edgelog-{name}')


def start_site_services() -> None:
    if Service('mosquitto').installed():
        Service('mosquitto').retire()  # its old lists would admit sites that are revoked from now on
    Service('mqtt').start()
    Service('enrol').start(ADMINS['enrol'])
    Service('mqtt').check_steady()


def grow(alone: Place, grown: Place) -> None:
    """The one step that changes files: it adds the cluster to the broker's, and its brokers to lists that are setup's."""
    for name in ('gateway', 'console', 'client', 'connect', 'streams'):
        config = ETC / f'{name}.toml'
        if config.exists() and texts.brokers_line(alone) in (text := config.read_text()):
            machine.edit(config, text.replace(texts.brokers_line(alone), texts.brokers_line(grown)))
    broker = Service('broker')
    broker.stop()  # first, so that a broker that runs always has the file's settings
    machine.edit(BROKER, texts.cluster_lines(grown) + BROKER.read_text())
    broker.start(machine.read_toml(BROKER).get('admin', ''))
