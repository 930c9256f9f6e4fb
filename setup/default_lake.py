"""The lake that a new server gets unasked, and that `--union-read` gives an older one."""

import argparse
import os
import shutil
import tomllib
from pathlib import Path

import lake
import machine
import runit
import server
import toml_edits
import union_read
import workers
from machine import Service, SetupError, say
from texts import ETC, Place

TOPICS = ['climate', 'energy', 'water']
RETENTION = '3653d'  # ten years
GIB = 1 << 30
DAY_MS = 86_400_000


def add_arguments(parser: argparse.ArgumentParser) -> None:
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument(
        '--union-read',
        action='store_true',
        help='on a server from before 0.8: let charts, searches and `edgelog query` read the lake, and '
        'make one if there is none. It first says who will see what',
    )
    choice.add_argument(
        '--no-lake',
        action='store_true',
        help=f'do not keep {", ".join(TOPICS)} for ten years; it ends the lake that setup has made, and deletes no file',
    )


def plan_file() -> Path:
    """It exists while a new server still lacks its lake, so that an interrupted setup continues."""
    return Path(ETC, 'lake.planned')


def plan(args: argparse.Namespace, *, is_new: bool) -> None:
    if args.no_lake and args.lake:
        raise SetupError('--lake adds to the lake, and --no-lake ends it: expected one of them.')
    if is_new and os.environ.get('EDGELOG_LAKE') != 'no':
        plan_file().touch()
    if args.no_lake:
        plan_file().unlink(missing_ok=True)


def keep_free_line() -> str:
    """A tenth of the disk, from 1 to 20 GiB. On a disk that is nearly full already, half of what is left."""
    home = runit.VOLUME if runit.FOLDER.exists() else next(folder for folder in lake.FOLDER.parents if folder.exists())
    disk = shutil.disk_usage(home)
    kept = min(max(GIB, disk.total // 10), 20 * GIB, disk.free // 2)
    return f'keep_free = "{max(kept >> 20, 256)}MiB"  # With less room on its disk, the lake pauses.\n'


def retention_text(ms: int) -> str:
    days, rest = divmod(ms, DAY_MS)
    return 'unlimited' if ms == 0 else f'{ms}ms' if rest else f'{days}d'


def planned_retentions(place: Place) -> dict[str, str]:
    """By topic. A server that replaces another keeps what that one's lake has announced."""
    default = dict.fromkeys(TOPICS, RETENTION)
    offer = lake.last_offer(place) if place.cluster else {}
    kept = {name: retention_text(int(topic['retention_ms'])) for name, topic in offer.items()}
    return {topic: age for topic, age in kept.items() if lake.TOPIC_NAME.fullmatch(topic)} or default


def with_union_read(place: Place, text: str) -> str:
    """Returns the text of connect.toml. A lake that exists keeps its topics, its retention and its address."""
    note = 'Charts, searches and `edgelog query` read these tables too.'
    own = lake.own_settings(place)
    if not own:
        planned = planned_retentions(place)
        keys = {topic: f'"{topic}"' if '.' in topic else topic for topic in planned}
        retentions = ''.join(f'tables.{keys[topic]}.retention = "{age}"\n' for topic, age in planned.items())
        added: str = lake.tables(
            place, list(planned), lake.loopback_lines(), f'union_read = true  # {note}\n' + retentions + keep_free_line()
        )
        return text + added
    if 'union_read' in own or 'catalog' not in own:
        raise SetupError(
            f'You have changed [lake.{lake.name_of(place)}] in {ETC}/connect.toml, so set union_read = true there, give it a '
            'catalog, and restart edgelog-connect.'
        )
    settings = toml_edits.read(ETC / 'connect.toml')
    settings['lake'][lake.name_of(place)]['union_read'] = toml_edits.commented(True, note)
    return str(settings.as_string())


def turn_on(place: Place) -> None:
    config = ETC / 'connect.toml'
    wanted = with_union_read(place, config.read_text())
    topics = ','.join(tomllib.loads(wanted)['lake'][lake.name_of(place)].get('topics', TOPICS))
    machine.run(
        'edgelog',
        'user',
        'add',
        f'connect-{place.node}',
        '--role',
        'lake',
        '--topics',
        topics,
        '--password-file',
        ETC / 'connect/kafka.password',
        '--timeout',
        '2m',
    )
    lake.start(place, wanted)


def has_offers() -> bool:
    return union_read.OFFERS_TOPIC in lake.existing_topics()


def turn_on_as_asked(place: Place) -> None:
    lake.check([], '--union-read')
    lakes = machine.read_toml(ETC / 'connect.toml').get('lake', {})
    own = lake.own_settings(place)
    if own.get('union_read'):
        return
    if lakes and not own:
        raise SetupError(
            f'Setup has not made the lake in {ETC}/connect.toml. "Turn on union read" in the manual\'s '
            'docs/use/history.md has the steps for it.'
        )
    union_read.get_consent(own.get('topics') or list(planned_retentions(place)))
    turn_on(place)


def make_planned(place: Place) -> None:
    """A server that joins, or whose lake has outlived a purge, does as its log says, so that it shows nobody more."""
    has_past = (place.cluster and place.node != 1) or (lake.FOLDER / 'topics').exists()
    if not lake.own_settings(place) and (not has_past or has_offers()):
        turn_on(place)
    elif lake.own_settings(place):
        lake.start(place, (ETC / 'connect.toml').read_text())
    plan_file().unlink()


def end(place: Place) -> None:
    """Other servers' lakes announce themselves again within seconds. Setup starts the worker afterwards."""
    config, url = ETC / 'connect.toml', lake.own_settings(place).get('url')
    if url and 'connect' in workers.installed():
        Service('connect').stop()
    if (url or lake.FOLDER.exists()) and has_offers():  # A purge of the package leaves the folder and the offer.
        machine.run('edgelog', 'topic', 'delete', union_read.OFFERS_TOPIC, '--yes', '--timeout', '2m')
    if url:
        machine.edit(config, toml_edits.without_table(config.read_text(), 'lake', lake.name_of(place)))
        say(f'The lake has ended. Its files stay in {url}, where nothing expires or is erased any more.')


def settle(place: Place, args: argparse.Namespace) -> None:
    if args.no_lake:
        end(place)
    elif args.union_read:
        turn_on_as_asked(place)
        plan_file().unlink(missing_ok=True)
    elif plan_file().exists() and 'connect' in workers.installed() and server.has_our_logins():
        make_planned(place)


def report(place: Place) -> None:
    own, setup = lake.own_settings(place), f'sudo edgelog setup {place.host}'
    if not own.get('union_read'):
        remedy = f'install the package edgelog-connect, then: {setup}' if plan_file().exists() else f'{setup} --union-read'
        print(f'  History       charts and queries end with the retention of the log; for years, {remedy}')
        return
    kept: dict[str, list[str]] = {}
    for topic in own['topics']:
        age = own.get('tables', {}).get(topic, {}).get('retention', own.get('retention', 'unlimited'))
        kept.setdefault({RETENTION: 'for ten years', 'unlimited': 'without limit'}.get(age, f'for {age}'), []).append(topic)
    print(
        f'  History       the lake in {own["url"]} keeps '
        + '; '.join(f'{", ".join(topics)} {age}' for age, topics in kept.items())
    )
    print(f'                Change that in {ETC}/connect.toml, or decline it: {setup} --no-lake')
    if 'doors' not in own['topics']:
        print(f'                Doors name people, so they are kept only after: {setup} --lake doors')
