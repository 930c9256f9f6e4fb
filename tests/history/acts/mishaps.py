"""Retention, kills, outages and restores."""

import re

from tests.history import folder
from tests.history.acts.common import (
    act,
    days_ago,
    require,
)
from tests.history.acts.tables import recompute_words
from tests.history.readers import send_pulses, settle
from tests.history.world import EVENT_TOPICS, SERVICES, Backup, now_ms


def expire(world, topic, witness=None):
    """Shortens the retention, which stands for weeks, until the log has nothing left of the topic or of the witness."""
    witness = witness or topic
    ends = [end for _, end in world.offsets(witness)]
    days = {'doors': world.model.retention_days, 'energy': 7}.get(topic, folder.RESULT_DAYS)
    for each in dict.fromkeys([topic, witness]):
        world.edgelog('topic', 'set', each, '--retention', '1s', '--yes')
    world.wait(
        lambda: all(first >= end for (first, _), end in zip(world.offsets(witness), ends, strict=True)), 'retention deletes', 0.5
    )
    world.edgelog('topic', 'set', topic, '--retention', f'{days}d', '--yes')
    world.expired.add(topic)
    world.backup = None


@act(weight=1, topic=EVENT_TOPICS)
def expire_events(world, topic):
    require(any(event.topic == topic for event in world.model.events))
    world.bring_all_up()
    settle(world)
    expire(world, topic)


@act(weight=0.5)
def expire_while_sinks_are_down(world):
    """Retention waits for them, so another topic has to show that it has run."""
    world.bring_all_up()
    world.take_down('sinks')
    settle(world)
    world.topic(witness := f'witness-{world.serial}', [('ams/clock', {})])
    expire(world, 'energy', witness)


@act(weight=0.5, topic=('bills', 'daily'))
def expire_results(world, topic):
    require(world.model.rows(topic, now_ms()))
    world.bring_all_up()
    settle(world)
    expire(world, topic)
    world.expired_windows |= {(topic, start_ms) for _, start_ms, *_ in world.model.rows(topic, now_ms())}
    words = *recompute_words(world, topic, *days_ago(world, 100), now_ms()), '--yes'
    world.refuses('results that have expired are not recomputed', *words, reason='could not be retracted')


@act(weight=2, program=(*SERVICES, 'log'))
def kill(world, program):
    require(program not in world.down)
    world.kill(program)


@act(weight=1.5, program=SERVICES)
def stop(world, program):
    """It stays down until a command needs it. Without the gateway, all sites are offline."""
    require(program not in world.down)
    if program == 'gateway':
        world.await_delivery()
    world.take_down(program)


@act(weight=2)
def back_up(world):
    require(world.log.name == 'cloud-broker' and not world.backup)
    world.backup = Backup(world.folder / f'backup-{now_ms()}', len(world.model.folders), set(world.imports))
    world.performs('backup', world.backup.file, '--root', world.root)


def await_refill(world):
    """A site holds a topic's new events back until it has resent the old ones."""
    send_pulses(world)
    world.await_delivery()


@act(weight=6)
def restore(world):
    """The sites resend their events. The operator repeats the rest, as the manual says."""
    require(world.backup)
    backup, world.backup = world.backup, None
    world.bring_all_up()
    settle(world)
    for name in SERVICES:
        world.take_down(name)
    for name in [name for name in world.programs if name.startswith('consumer')]:
        world.programs.pop(name).kill()  # The next comparison starts it again, once its topic exists.
    world.log.stop()
    said = world.performs('restore', backup.file, '--root', world.root, '--yes').text
    world.log.start()
    world.produce('prices', backup.prices)
    world.edgelog('restore', '--take-over', '--root', world.root)
    world.bring_all_up()
    if len(world.model.folders) > backup.folders:
        world.performs('apply', world.write_folder(world.model.folder), '--root', world.root, '--yes')
    if lost := re.findall(r'edgelog import --undo (\w+)`', said):
        for name in world.imports.keys() - backup.imports:
            world.refuses('a lost import is not repeated before its undo', *world.imports[name], '--anyway', '--yes')
        world.performs('import', '--undo', *lost, '--yes')
    if backup.repeats:
        await_refill(world)
    for repeat in backup.repeats:
        repeat(world)
    settle(world)
