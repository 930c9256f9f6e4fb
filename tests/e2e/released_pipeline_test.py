"""What release 0.9 stored opens whole: a backlog, a query, a sink, an erasure, a total, a device's name and limit, a service.

In tests/released/estate/81cb3e4a.tar.zst, `cloud` is the data of `./run up --secure --lake energy,doors`. `doors` has the
cards c1 to c3, and the agent `a1` of the site `north`, which was killed with -9, holds c4 and c5. c2 was erased from the lake.
The sink `doors` has written `doors.db`, and the query `passages` has run from a file without `time` and `strict`. The imported
meter `old` and its successor `new` make the site's total. The Shelly `boiler` has one reading. `north/freezer` has a name, a
room and a limit above -15. The group `billing` is declared to write `invoices`."""

import json

from console import Watch
from local_lake import LocalLake
from procs import write_text

from tests.agent.mqtt_wire import Message
from tests.e2e import released_history_test
from tests.support import harness
from tests.support.harness import until

CARDS = [f'c{number}' for number in range(1, 7)]
KEPT = [card for card in CARDS if card != 'c2']
QUERY = 'sql = "SELECT key, card FROM doors"\nto = "passages"\nfrom.doors = { card = "text" }\n'


class Pipeline(released_history_test.Sample):
    commit, viewer = '81cb3e4a', 'trial-caretaker'
    inputs = (('json', 'json'), ('shelly-2', 'shelly-2'))

    def setUp(self) -> None:
        super().setUp()
        self.stack.start(120)

    def cards(self, topic: str) -> list[str]:
        return [row['value']['card'] for row in self.rows('consume', topic)]

    def start_lake(self) -> None:
        self.start_service(LocalLake(self.bin, self.cloud, self.base, ['energy', 'doors'], self.logins), self.stack.brokers)

    def start_watch(self) -> None:
        flags = self.logins.client_flags('watch')
        self.start_service(Watch(self.bin, self.stack.brokers, harness.free_port(), self.folder, flags=flags, links=False))

    def start_query(self) -> None:
        flags = '--brokers', self.stack.brokers, '--admin', f'127.0.0.1:{harness.free_port()}', *self.logins.client_flags('admin')
        file = write_text(self.folder / 'passages.toml', QUERY)
        self.start('streams', self.bin / 'edgelog-streams', '--queries', file, '--data', self.folder / 'streams', *flags)

    def test_the_backlog_reaches_the_log_the_query_the_sink_and_the_lake_once(self) -> None:
        before = self.rows('consume', 'doors')
        self.assertEqual((self.cards('doors'), self.cards('passages'), self.sunk()), (CARDS[:3], CARDS[:3], [1, 2, 3]))
        self.assertEqual(self.rows_in_lake('doors'), 2)
        self.start_sink()
        self.start_query()
        self.start_lake()
        self.start_site().complete(Message('events/doors/front', '{"event":"badge","card":"c6","i":6}', 1))
        until(
            lambda: 6 in self.sunk() and 'c6' in self.cards('passages') and self.rows_in_lake('doors') >= 5,
            'the new card is everywhere',
        )
        self.assertEqual((self.cards('doors'), self.cards('passages'), self.rows_in_lake('doors')), (CARDS, CARDS, 5))
        self.assertEqual((self.rows('consume', 'doors')[:3], self.sunk()), (before, [1, 2, 3, 4, 5, 6]))
        self.assertEqual(self.rows('losses'), [])

        self.assertEqual(self.attempt('topic', 'set', 'doors', '--retention', '1s', '--yes').returncode, 0)
        until(lambda: not self.cards('doors'), 'only the lake has the cards')
        self.assertEqual([row['card'] for row in self.rows('query', 'SELECT card FROM doors ORDER BY card')], KEPT)

    def test_the_erased_card_is_hidden_once_the_watcher_has_its_new_right(self) -> None:
        self.assertEqual([(row['rows'], row['waits_for']) for row in self.rows('lake', 'erasures')], [(1, [])])
        self.rows('user', 'add', 'watch', '--role', 'watch', '--password-file', self.logins.password('watch'))
        self.start_watch()
        until(lambda: self.cards('doors') == ['c1', 'c3'], lambda: self.cards('doors'))

    def test_the_total_the_imports_and_the_service_are_kept(self) -> None:
        imports = self.rows('import', '--list', '--site', 'north')
        self.assertEqual([(row['state'], row['events']) for row in imports], [('finished', 182), ('finished', 184)])
        self.start_lake()
        self.start_console()
        use = self.seen_by_viewer('use/north', by='month', since='2023-01-01', until='2023-12-31', zone='UTC')
        self.assertEqual((use['missing'], sum(bar['use']['used'] for bar in use['bars'])), ('', 3640))
        self.assertRegex(self.attempt('flow').stdout, 'billing.*invoices')

    def test_the_shelly_keeps_its_key_and_the_freezer_its_name_and_limit(self) -> None:
        self.start_watch()
        reading = {'method': 'NotifyStatus', 'params': {'switch:0': {'id': 0, 'aenergy': {'total': 5100}}}}
        self.start_site().complete(
            Message('boiler/events/rpc', json.dumps(reading), 1), Message('events/climate/freezer', '{"temperature_c":-9}', 1)
        )

        def of_boiler() -> list[tuple[str, float]]:
            return [(row['key'], row['value']['energy_wh']) for row in self.rows('consume', 'energy', '--key', 'north/boiler')]

        until(lambda: len(of_boiler()) > 1, 'the new reading arrives')
        self.assertEqual(of_boiler(), [('north/boiler/switch:0/energy_wh', wh) for wh in (5000, 5100)])
        until(lambda: 'temperature_c above -15' in self.attempt('alert', 'list', '--show', 'alarms').stdout, 'the limit alarms')
        until(lambda: self.attempt('device', 'list').returncode == 0, 'the list of devices is current')
        names = {row['key']: (row['given_name'], row['room']) for row in self.rows('device', 'list')}
        self.assertEqual(names['north/freezer'], ('Meat freezer', 'Kitchen'))
