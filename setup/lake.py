"""`edgelog setup --lake TOPIC,...`: a lake in a folder of this server, with its catalog."""

import argparse
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import time
import tomllib
from pathlib import Path
from typing import Any

import machine
import server
import texts
import toml_edits
import union_read
import workers
from logins import toml
from machine import Service, SetupError, say
from texts import ETC, Place

PORT = 8181
FOLDER = Path('/var/lib/edgelog-connect/lake')
FSTAB = Path('/etc/fstab')
TOPIC_NAME = re.compile(r'[\w-][\w.-]{0,248}', re.A)
LOOPBACK_NOTE = '`edgelog setup` opens it with --lake, and in a cluster'


def topic_names(text: str) -> list[str]:
    names = list(dict.fromkeys(name.strip() for name in text.split(',') if name.strip()))
    if not names or not all(TOPIC_NAME.fullmatch(name) for name in names):
        raise argparse.ArgumentTypeError(f'"{text}": expected whole names of topics, such as doors,climate')
    return names


def name_of(place: Place) -> str:
    """Workers with the same lake share its work, and servers do not share a folder. So each has a lake of its own."""
    return f'server-{place.node}'


def own_settings(place: Place) -> dict[str, Any]:
    """Empty if setup has made no lake."""
    return dict(machine.read_toml(ETC / 'connect.toml').get('lake', {}).get(name_of(place), {}))


def loopback_lines() -> str:
    return f'listen = "127.0.0.1:{PORT}"  # {LOOPBACK_NOTE}\n'


def open_lines(place: Place) -> str:
    return f'listen = "{texts.endpoint(server.every_address(), PORT)}"\nurl = "https://{texts.endpoint(place.host, PORT)}"\n'


def tables(place: Place, topics: list[str], address_lines: str, more: str = '') -> str:
    return f"""
[lake.{name_of(place)}]
topics = {toml(topics)}
url = {toml(FOLDER)}
{more}
[lake.{name_of(place)}.catalog]
{address_lines}certificate_file = "{ETC}/connect/catalog.pem"
key_file = "{ETC}/connect/catalog.key"
ca_file = "{texts.KAFKA_CA}"
tokens_file = "{ETC}/connect/catalog.tokens"
"""


def existing_topics() -> list[str]:
    names: str = machine.run('edgelog', 'topic', 'list', '--show', 'all', '--names', '--timeout', '2m')
    return names.split()


def check(topics: list[str], flag: str = '--lake') -> None:
    if 'connect' not in workers.installed():
        raise SetupError(f'{flag} needs the package edgelog-connect: install it, and run this command again.')
    if not server.has_our_logins():
        raise SetupError(
            f'{flag} needs the logins and certificates that setup makes for its own broker. With another log, add '
            f'[lake.NAME] to {ETC}/connect.toml; `edgelog-connect --print-config` shows how.'
        )
    existing = existing_topics()
    if missing := [topic for topic in topics if topic not in existing]:
        raise SetupError(
            f'--lake: there is no topic {missing[0]} yet. Check its spelling, or create it: '
            f'sudo edgelog topic create {missing[0]}'
        )


def copy_certificate() -> None:
    """The catalog notices a renewed certificate by itself."""
    for ending in ('key', 'pem'):
        text, copy = (server.CA / f'server.{ending}').read_text(), ETC / f'connect/catalog.{ending}'
        if not copy.exists() or copy.read_text() != text:
            machine.replace(copy, text, copy.parent.stat().st_gid)


def with_topics(place: Place, config: Path, topics: list[str]) -> str:
    """Returns the text of connect.toml with these topics in the lake, and its catalog open. Other topics stay."""
    if not own_settings(place):
        return config.read_text() + tables(place, topics, open_lines(place))
    settings = toml_edits.read(config)
    own = settings['lake'][name_of(place)]
    for topic in topics:
        if topic not in own['topics']:
            own['topics'].append(topic)
    if loopback_lines() in config.read_text():
        for key, value in tomllib.loads(open_lines(place)).items():
            own['catalog'][key] = toml_edits.commented(value, 'for analysts and the other servers')
    return str(settings.as_string())


def give_token_to_console() -> None:
    config, token = ETC / 'console.toml', ETC / 'console/lake.token'
    server.create_private(token, secrets.token_hex(24) + '\n')
    server.create_private(
        ETC / 'connect/catalog.tokens',
        '# One token a line, optionally followed by its topics. A change takes effect within a second.\n'
        f'{token.read_text().strip()}  name=console  # the console shows this one\n',
    )
    if config.exists() and 'lake_token_file' not in machine.read_toml(config):
        Service('console').stop()
        toml_edits.set_values(config, lake_token_file=str(token))
    server.start_console()


def await_tables(place: Place, admin: str) -> None:
    """A worker is ready as soon as it has started, which is before its tables exist and its catalog listens."""
    own = own_settings(place)
    topics = set(own['topics']) & set(existing_topics())
    hints = [FOLDER / f'topics/{topic}/metadata/version-hint.text' for topic in topics if own['url'] == str(FOLDER)]
    give_up = time.monotonic() + machine.READY_SECONDS
    while True:
        ready, reason = machine.readiness(admin) if admin else (True, '')
        if ready and all(hint.exists() for hint in hints):
            return
        if time.monotonic() > give_up:
            raise SetupError(
                f'The lake has not started: {reason}\n{Service("connect").log()}Correct that and run this command again.'
            )
        time.sleep(0.3)


def check_mounted() -> None:
    for point in re.findall(r'^[ \t]*[^#\s]+[ \t]+(/\S*)', FSTAB.read_text() if FSTAB.exists() else '', re.M):
        if FOLDER.resolve().is_relative_to(point) and not os.path.ismount(point):
            raise SetupError(
                f"The lake's disk is not mounted: mount {point}, or take it out of {FSTAB}. Then run this command again."
            )


def make_folder() -> bool:
    """A worker that has written before takes a missing folder for a lost mount, and waits. But a lost mount leaves its
    mount point or a link behind, or is in /etc/fstab. Returns whether the folder is new."""
    if os.path.lexists(FOLDER):
        return False
    check_mounted()
    service, new = Service('connect'), FOLDER.with_name('.lake.empty')
    for folder in (FOLDER.parent, new):
        machine.directory(folder, service.show('User'), service.group(), 0o750)
    (new / '.edgelog-bucket').touch()
    shutil.chown(new / '.edgelog-bucket', service.show('User'), service.group())
    new.rename(FOLDER)
    return True


def fetch_history(place: Place) -> None:
    """Copies the tables that this lake lacks from the other servers, before its worker begins empty ones. A failure
    stops nothing, since readers still find the other lakes."""
    if not place.cluster or not own_settings(place).get('union_read'):
        return
    say('Fetching the earlier history')
    command = ['edgelog', 'lake', 'fetch', '--if-absent', '--lake', name_of(place), '--timeout', '2m']
    if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=False).returncode:
        say(
            f'Warning: this server lacks earlier history. Correct the cause above; port {PORT} must be open between the '
            'servers. Then run:\n'
            '  sudo systemctl stop edgelog-connect; sudo edgelog lake fetch; sudo systemctl start edgelog-connect'
        )


def last_offer(place: Place) -> dict[str, dict[str, Any]]:
    """What this server's lake has announced, by topic."""
    if union_read.OFFERS_TOPIC not in existing_topics():
        return {}
    printed = machine.run('edgelog', 'consume', union_read.OFFERS_TOPIC, '--from', 'start', '--json', '--timeout', '2m')
    offer = {record['key']: record['value'] for record in map(json.loads, printed.splitlines())}.get(name_of(place))
    return {topic['name']: topic for topic in offer['topics']} if isinstance(offer, dict) and 'urls' in offer else {}


def was_empty(place: Place) -> bool:
    """Only the lake's own word proves that."""
    offer = last_offer(place)
    topics = {*own_settings(place)['topics'], *offer}  # The offer also has those of the pipeline.
    return all(topic in offer and not offer[topic].keys() & {'oldest_ms', 'lost'} for topic in topics)


def replace_if_lost(place: Place) -> None:
    if 'connect' not in workers.installed() or own_settings(place).get('url') != str(FOLDER) or os.path.lexists(FOLDER):
        return
    check_mounted()
    if place.cluster:
        Service('connect').stop()  # It would begin empty tables at once. Setup starts it again.
    has_lost_rows = not was_empty(place)
    make_folder()
    if has_lost_rows:
        say(
            f'Warning: the lake in {FOLDER} was gone, and begins again with what the log '
            f'{"and the other lakes have" if place.cluster else "has"}. If you have its copy, put that beside its backup file, '
            'and restore that.'
        )
    fetch_history(place)


def start(place: Place, wanted: str) -> None:
    """Runs the worker with this text as its connect.toml."""
    say('Starting the lake')
    config = ETC / 'connect.toml'
    copy_certificate()
    give_token_to_console()
    if wanted != config.read_text():
        Service('connect').stop()  # first, so that a worker that runs always has the file's settings
        machine.edit(config, wanted)
    own = own_settings(place)
    if own.get('union_read') and own['url'] == str(FOLDER):
        make_folder()  # The log may know this lake, as on a server that replaces a lost one.
        fetch_history(place)
    admin = workers.admin_address('connect')
    Service('connect').start(admin)
    await_tables(place, admin)


def make_lake(place: Place, topics: list[str]) -> None:
    """Without topics it only renews the certificate of a lake that exists, and opens it to the cluster's servers."""
    config = ETC / 'connect.toml'
    if topics:
        own = own_settings(place)
        spelt_right = [*own['topics'], 'doors'] if own.get('union_read') else []  # Such a lake waits for its topics.
        check([topic for topic in topics if topic not in spelt_right])
    if topics or (place.cluster and own_settings(place) and loopback_lines() in config.read_text()):
        start(place, with_topics(place, config, topics))
    elif (ETC / 'connect/catalog.pem').exists() and (server.CA / 'server.pem').exists():
        copy_certificate()


def report(place: Place) -> None:
    lake = own_settings(place)
    if url := lake.get('catalog', {}).get('url'):
        print(f"  Analysts      {url}, for {', '.join(lake.get('topics', []))}; the console's page Lake has their two commands")
