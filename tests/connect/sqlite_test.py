"""The scenarios of erasures.py and replays.py on SQLite, and the bytes of its file."""

from collections.abc import Callable, Iterator

import pytest

from tests.connect import erasures, replays
from tests.connect.erasures import CARD, SqliteFile, entry, erase, numbers
from tests.connect.sinks import sink
from tests.connect.world import Connectors
from tests.support import harness


@pytest.fixture
def world() -> Iterator[Connectors]:
    with Connectors(harness.options.bin) as started:
        yield started


@pytest.mark.parametrize('scenario', [*erasures.ALL, *replays.ALL])
def test_scenario(world: Connectors, scenario: Callable[..., None]) -> None:
    scenario(world, SqliteFile(world.folder / 'sink.db'))


def test_the_files_lose_the_value_also_by_lake_erase(world: Connectors) -> None:
    database = SqliteFile(world.folder / 'sink.db')
    world.create('doors')
    world.produce('doors', [entry(0, CARD), entry(1, 'Yp-17'), entry(2, 'x')])
    world.worker(sink(database, 'doors', 'doors') + f'[lake.all]\ntopics = ["doors"]\nurl = "{world.folder}/lake"\n').start()
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 2])
    world.run('lake', 'erase', 'doors', '--where', 'card=Yp-17', '--lake', 'all', '--yes')
    erase(world, 'doors', '--where', f'card={CARD}')
    stored = b''.join(file.read_bytes() for file in world.folder.glob('sink.db*'))
    assert (CARD.encode() in stored, b'Yp-17' in stored, numbers(database, 'doors')) == (False, False, [2])


def test_a_topic_that_went_to_another_database_is_listed(world: Connectors) -> None:
    former, present = SqliteFile(world.folder / 'former.db'), SqliteFile(world.folder / 'present.db')
    for topic in ('doors', 'gates'):
        world.create(topic)
        world.produce(topic, [entry(0, CARD)])
    first = world.worker(sink(former, 'doors', 'db')).start()
    world.expect(lambda: numbers(former, 'doors'), [0])
    world.wait(lambda: '"committed":1' in world.run('group', 'describe', 'connect-db', '--json').stdout, 'the sink has committed')
    first.process.stop()
    world.worker(sink(present, 'gates', 'db')).start()
    world.expect(lambda: numbers(present, 'gates'), [0])
    assert 'so delete the rows in its former one' in erase(world, 'doors', '--where', f'card={CARD}')
    assert [numbers(former, 'doors'), numbers(present, 'gates')] == [[0], [0]]


def test_a_sinks_former_database_is_listed(world: Connectors) -> None:
    former, present = SqliteFile(world.folder / 'former.db'), SqliteFile(world.folder / 'present.db')
    world.create('doors')
    world.produce('doors', [entry(0, CARD)])
    for database in (present, former, present):
        worker = world.worker(sink(database, 'doors', 'db')).start()
        world.expect(lambda database=database: numbers(database, 'doors'), [0])
        said = erase(world, 'doors', '--where', 'card=other')
        worker.process.stop()
    assert f'What the sink db has copied of doors to {former.url}: it now has another' in said, said
    assert f'to {present.url}' not in said, said
