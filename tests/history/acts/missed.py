"""A sink that stays down until the log has deleted its events."""

from tests.history.acts.common import PAST, act
from tests.history.acts.mishaps import expire
from tests.history.acts.sites import read_meters
from tests.history.folder import METERS
from tests.history.readers import settle, sink_tables
from tests.history.world import expect

SINK = 'readings'


def reported_events(world):
    return sum(loss['events'] for loss in world.edgelog('losses', '--json').rows() if loss['name'] == SINK)


def has_alert(world):
    (status,) = world.attempt('status', '--json').rows()
    return any(alert['kind'] == 'missed_events' for alert in status['alerts'])


@act(weight=0.6, when=('now', *PAST[:3]), kill=(None, 'sinks', 'watch', 'log'))
def sink_misses_events(world, when, kill):
    """Retention waits a week for the sink's group. Deleting that group stands for the week."""
    world.bring_all_up()
    world.take_down('sinks')
    read_meters(world, METERS, when)
    settle(world)
    stored = {row[2] for row in sink_tables(world, 'energy')} | world.model.missed
    missed = {event.n for event in world.model.events if event.topic == 'energy'} - stored
    earlier = reported_events(world)
    world.performs('group', 'delete', f'connect-{SINK}', '--yes')
    expire(world, 'energy')
    world.model.missed |= missed
    world.bring_up('sinks')
    # It counts offsets, and some of those are no events.
    world.wait(lambda: reported_events(world) >= earlier + len(missed), 'a sink reports all events that it has missed', 1)
    if kill:
        world.kill(kill)
    expect(has_alert(world), 'the alert of missed events stays until it is acknowledged')
    world.performs('alert', 'ack', SINK)
    expect(not has_alert(world), 'an acknowledgement ends the alert of missed events')
