"""Sinks write the records that `edgelog replay` lists: each once, and never over a newer one."""

import json
import time

from confluent_kafka.admin import AdminClient, ConfigResource
from procs import write_text

from tests.connect.databases import Database
from tests.connect.erasures import CARD, EARLIER_MS, entry, erase, numbers
from tests.connect.sinks import sink
from tests.connect.webhooks import hook
from tests.connect.world import Connectors

LETTERS = 'edgelog.connect.dead-letters'
Places = list[tuple[int, int]]


def letters(world: Connectors, name: str) -> Places:
    if LETTERS not in AdminClient(world.kafka).list_topics(timeout=30).topics:
        return []
    own = [headers for _, _, headers in world.read(LETTERS) if headers['__connect.errors.connector.name'] == name]
    return sorted({(int(one['__connect.errors.partition']), int(one['__connect.errors.offset'])) for one in own})


def request(world: Connectors, name: str, topic: str, places: Places) -> int:
    """As docs/internals/formats.md has it, so that a scenario can list what the command would not."""
    world.run('topic', 'create', 'edgelog.undone', '--partitions', '1', '--if-absent')
    now_ms = int(time.time() * 1000)
    listed = [number for place in places for number in (*place, EARLIER_MS)]
    value = {'v': 1, 'kind': 'sink', 'name': name, 'id': now_ms, 'after': now_ms - 1, 'topic': topic, 'places': listed}
    world.produce('edgelog.undone', [(f'replay/sink/{name}/{now_ms}/0', value)])
    return now_ms


def failures(world: Connectors, name: str, request_id: int) -> dict[str, list[int]]:
    """Waits for the sink's confirmation, and returns the offsets by the reason for which they failed."""

    def answer(part: str) -> list[bytes]:
        return [value for key, value, _ in world.read('edgelog.workers') if key == f'replay/sink/{name}/{request_id}/{part}']

    world.wait(lambda: bool(answer('confirmed')), f'{name} has replayed')
    return {why: places[1::3] for why, places in json.loads(answer('outcome')[-1]).items() if isinstance(places, list)}


def limit_letters(world: Connectors, size: int) -> None:
    admin, topic = AdminClient(world.kafka), ConfigResource('topic', LETTERS, {'max.message.bytes': str(size)})
    admin.alter_configs([topic])[topic].result(30)


def strict_table(database: Database, name: str, columns: str = 'key varchar(50)') -> None:
    """It takes only the cards of the table `cards`."""
    database.sql('CREATE TABLE IF NOT EXISTS cards (card varchar(50) PRIMARY KEY)')
    database.sql(f'CREATE TABLE {name} ({columns}, n int, card varchar(50), FOREIGN KEY (card) REFERENCES cards (card))')


def a_replayed_record_gets_one_row(world: Connectors, database: Database) -> None:
    """The worker is killed between two records. Others are rejected again, erased, gone, or have a row already."""
    world.create('doors', 2)
    strict_table(database, 'doors')
    database.sql("INSERT INTO cards VALUES ('known')")
    world.produce('doors', [entry(n, card) for n, card in enumerate(['known', 'new', 'never', CARD, 'new', 'known'])], 0)
    world.produce('doors', [entry(6, 'new')], 1)
    worker = world.worker(sink(database, 'doors', 'doors', batch=1, if_all_refused='dead-letter')).start()
    world.expect(lambda: (numbers(database, 'doors'), len(letters(world, 'doors'))), ([0, 5], 5))
    erase(world, 'doors', '--where', f'card={CARD}')
    database.sql(f"INSERT INTO cards VALUES ('new'), ('{CARD}')")

    # Offset 5 has a row, as after a kill between a dead letter and its commit. Offset 2 holds the replay up.
    limit_letters(world, 100)
    asked = request(world, 'doors', 'doors', [*letters(world, 'doors'), (0, 5), (7, 0)])
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 5])
    worker.process.kill()
    limit_letters(world, 1_000_000)
    worker.start()
    assert failures(world, 'doors', asked) == {'missing': [3, 0], 'rejected': [2]}
    assert numbers(database, 'doors') == [0, 1, 4, 5, 6]

    database.sql("INSERT INTO cards VALUES ('never')")
    assert failures(world, 'doors', request(world, 'doors', 'doors', [(0, 2)])) == {}
    assert failures(world, 'doors', request(world, 'doors', 'gates', [(0, 2)])) == {'not_read': [2]}
    world.produce('doors', [entry(7, 'known')], 0)
    world.expect(lambda: numbers(database, 'doors'), [0, 1, 2, 4, 5, 6, 7])


def two_workers_share_a_replay_and_an_erasure(world: Connectors, database: Database) -> None:
    world.create('doors', 2)
    workers = [world.worker(sink(database, 'doors', 'doors')).start() for _ in range(2)]
    world.expect(lambda: [one.state('doors') for one in workers], ['running'] * 2)
    world.produce('doors', [entry(0, CARD)], 0)
    world.expect(lambda: numbers(database, 'doors'), [0])
    database.sql('CREATE UNIQUE INDEX once ON doors (n)')
    world.produce('doors', [entry(0, 'x')], 0)
    world.produce('doors', [entry(0, 'y'), entry(1, CARD)], 1)
    world.expect(lambda: (numbers(database, 'doors'), letters(world, 'doors')), ([0, 1], [(0, 1), (1, 0)]))
    database.sql(database.pick('DROP INDEX once', 'DROP INDEX once ON doors'))
    assert 'Replayed 2 dead letters' in world.run('replay', '--sink', 'doors', '--yes').stdout
    assert numbers(database, 'doors') == [0, 0, 0, 1]
    assert 'Erased 2 rows from table doors' in erase(world, 'doors', '--where', f'card={CARD}')
    assert sorted(database.sql('SELECT card FROM doors')) == [['x'], ['y']]


def a_replay_takes_no_table_back(world: Connectors, database: Database) -> None:
    """Latest rows, and the results of windows: a later record has replaced one of the rejected ones in each."""

    def window(hour: int, *rows: tuple[int, str]) -> None:
        for row, (n, card) in enumerate(rows):
            value = json.dumps({'window_start_ms': hour * 3_600_000, 'n': n, 'card': card}, separators=(',', ':'))
            headers = {'edgelog.query': 'visits', 'edgelog.row': str(row)}
            world.produce('visits', [{'key': 'ams', 'value': value, 'timestamp': EARLIER_MS}], 0, headers)

    world.create('doors')
    world.create('visits')
    strict_table(database, 'doors', 'key varchar(50) PRIMARY KEY')
    strict_table(database, 'visits', 'key varchar(50), window_start_ms bigint, edgelog_query varchar(50)')
    database.sql("INSERT INTO cards VALUES ('known')")
    world.produce('doors', [entry(0, 'known', 'a'), entry(1, 'new', 'a'), entry(2, 'new', 'b'), entry(3, 'known', 'b')])
    window(1, (0, 'new'), (1, 'known'))
    window(2, (2, 'new'))
    window(2, (3, 'known'))
    lenient = {'if_all_refused': 'dead-letter', 'batch': 1}
    world.worker(
        sink(database, 'doors', 'doors', rows='latest', **lenient) + sink(database, 'visits', 'visits', **lenient)
    ).start()
    world.expect(lambda: (numbers(database, 'doors'), numbers(database, 'visits')), ([0, 3], [1, 3]))
    database.sql("INSERT INTO cards VALUES ('new')")
    for name in ('doors', 'visits'):
        assert len(letters(world, name)) == 2
        assert failures(world, name, request(world, name, name, letters(world, name))) == {}
    assert (numbers(database, 'doors'), numbers(database, 'visits')) == ([1, 3], [0, 1, 3])


def a_mappings_replayed_event_is_a_late_one(world: Connectors, database: Database) -> None:
    """A table of latest rows takes it unless it has a newer one, even by a second. It still takes no other import."""

    def imported(import_id: str, record: dict[str, object], time_ms: int) -> None:
        headers = {'edgelog.import': import_id, 'edgelog.clock': 'ok', 'edgelog.time': str(time_ms)}
        world.produce('doors', [{**record, 'timestamp': EARLIER_MS // 10 * 10}], 0, headers)

    world.create('doors')
    world.produce('doors', [entry(0, 'x', 'ams/a'), entry(1, 'x', 'ams/b')])
    imported('r1', entry(2, 'x', 'ams/a'), EARLIER_MS + 1000)
    imported('r1', entry(3, 'x', 'ams/b'), EARLIER_MS - 1000)
    imported('a1', entry(4, 'x', 'ams/c'), EARLIER_MS)
    world.worker(sink(database, 'doors', 'doors') + sink(database, 'doors', 'last', table='lasts', rows='latest')).start()
    world.expect(lambda: (numbers(database, 'doors'), numbers(database, 'lasts')), ([0, 1, 2, 3, 4], [1, 2]))


def an_undone_replay_gives_the_latest_rows_back(world: Connectors, database: Database) -> None:
    """Each key has a story, in which the replayed record is 9 and the row that still counts is 1."""

    def record(n: int | None, key: str, minute: int, import_id: str = '', card: str = 'x') -> dict[str, object]:
        headers = {'edgelog.clock': 'ok', 'edgelog.time': str(EARLIER_MS + minute * 60_000)}
        return {
            **entry(n or 0, card, f'ams/{key}', EARLIER_MS // 10 * 10 + 1_800_000),
            **({'value': None} if n is None else {}),
            'headers': headers | ({'edgelog.import': import_id} if import_id else {}),
        }

    def rows() -> dict[str, int]:
        found = database.sql('SELECT device, n FROM doors') if numbers(database, 'doors') else []
        return {device: int(float(n)) for device, n in found}

    undone, kept = 'r' + '1' * 15, 'r' + '2' * 15
    stories = {
        'replaced': [(0, 0), (1, 1), (9, 5, undone)],
        'late_before': [(1, 2), (0, 1), (9, 5, undone)],
        'late_after': [(0, 0), (9, 5, undone), (1, 3)],
        'other_replay': [(0, 0), (1, 1, kept), (9, 5, undone)],
        'imported': [(1, 0), (0, 1, 'a1'), (9, 5, undone)],
        'erased': [(1, 0), (0, 1, '', CARD), (9, 5, undone)],
        'rejected': [(1, 0), 'no JSON', (9, 5, undone)],
        'deleted': [(0, 0), (None, 1), (9, 5, undone)],
        'only': [(9, 5, undone)],
        'newer': [(0, 0), (9, 5, undone), (1, 6)],
    }
    world.create('doors', 2)
    for number, (key, story) in enumerate(stories.items()):
        records = [(f'ams/{key}', one) if isinstance(one, str) else record(one[0], key, *one[1:]) for one in story]
        world.produce('doors', records, number % 2)
    worker = world.worker(sink(database, 'doors', 'doors', rows='latest', batch=1)).start()
    world.expect(rows, dict.fromkeys(stories, 9) | {'newer': 1})
    erase(world, 'doors', '--where', f'card={CARD}')

    # An import leaves the rows alone, and so does its undo. Its record then stands in for that of the replay.
    file = write_text(world.folder / 'past.json', json.dumps({'time': 1_122_163_200, 'device': 'newer', 'n': 7}))
    words = 'import', file, '--site', 'ams', '--topic', 'doors', '--yes'
    assert 'nothing would keep' in world.run(*words, code=1).stderr
    world.run(*words, '--anyway')
    [(name, value)] = {key: value for key, value, _ in world.read('edgelog.watch') if key.startswith('import/')}.items()
    world.produce('edgelog.watch', [(f'import/{undone}', json.loads(value))])
    world.run('import', '--undo', name.removeprefix('import/'), '--yes')
    assert rows() == dict.fromkeys(stories, 9) | {'newer': 1}

    wanted = dict.fromkeys(stories.keys() - {'deleted', 'only'}, 1)
    for _ in range(2):
        assert 'Erased 9 rows from table doors' in world.run('import', '--undo', undone, '--yes').stdout
        assert rows() == wanted, rows()

    # A kill after the deletion leaves neither the rows nor a note.
    worker.process.kill()
    database.sql("DELETE FROM doors WHERE device <> 'newer'")
    database.sql("DELETE FROM edgelog_offsets WHERE topic LIKE 'erased/%'")
    world.produce('doors', [record(2, 'next', 7)], 0)
    worker.start()
    world.expect(rows, wanted | {'next': 2})
    assert len(world.dead_letters('doors')) == 1


def a_webhook_gets_its_dead_letters_again_but_no_old_alarm(world: Connectors, _: Database) -> None:
    world.create('doors')
    world.produce('doors', [entry(0, 'x'), entry(1, 'x'), {**entry(2, 'x'), 'headers': {'edgelog.alarm': 'forced'}}])
    with hook([400, 400, 400, 204, 400]) as server:
        worker = world.worker(f'[sink.hook]\ntopics = ["doors"]\nurl = "http://127.0.0.1:{server.server_port}/"\n').start()
        world.expect(lambda: len(letters(world, 'hook')), 3)
        assert failures(world, 'hook', request(world, 'hook', 'doors', letters(world, 'hook'))) == {'rejected': [1]}
        worker.process.stop()
        worker.start()
        assert failures(world, 'hook', request(world, 'hook', 'doors', [(0, 1)])) == {}
        assert [(json.loads(body)['n'], headers['X-Edgelog-Again']) for body, headers in server.accepted] == [(0, '1'), (1, '1')]


ALL = [
    a_replayed_record_gets_one_row,
    two_workers_share_a_replay_and_an_erasure,
    a_replay_takes_no_table_back,
    a_mappings_replayed_event_is_a_late_one,
    an_undone_replay_gives_the_latest_rows_back,
    a_webhook_gets_its_dead_letters_again_but_no_old_alarm,
]
