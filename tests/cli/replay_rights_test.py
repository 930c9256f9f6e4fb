"""Who may replay, on a secured log, and that a query needs no more than its role to answer."""

import json

from procs import write_text

from tests.support import harness
from tests.support.estate import BASE, Estate
from tests.support.world import until


class ReplayRights(harness.TestCase):
    def test_only_an_administrator_replays_and_the_trail_has_it(self) -> None:
        estate = self.enterContext(Estate().opened(self.bin, self.args.log))
        estate.add_user('billing', 'reader', '--topics', 'doors')
        self.assertIn('role admin', estate.edgelog('replay', '--yes', user='billing', code=1))
        self.assertEqual(json.loads(estate.edgelog('replay', '--json'))['letters'], 0)
        estate.await_entry(action='replay', user='admin', detail='finished; 0 dead letters replayed')

    def test_a_query_answers_with_the_rights_of_its_role(self) -> None:
        estate = self.enterContext(Estate().opened(self.bin, self.args.log))
        estate.add_user('streams', 'streams', '--topics', 'doors', '--outputs', 'entries')
        login = ('--brokers', estate.log.brokers, '--kafka-config', estate.log.config('admin'))
        self.assertEqual(self.call('edgelog', 'produce', 'doors', '--key', 'a/b', *login, stdin='{"card":"C1"}').returncode, 0)
        text = 'sql = "SELECT key, card FROM doors"\nfrom.doors = { card = "text", floor = "integer" }\nto = "entries"\n'
        query = write_text(estate.folder / 'entries.toml', text)
        flags = ('--brokers', estate.log.brokers, '--config', estate.log.config('streams'), '--queries', query)
        worker = self.start('streams', self.bin / 'edgelog-streams', *flags, '--admin', f'127.0.0.1:{BASE + 810}')
        until(lambda: 'entries' in estate.edgelog('losses'), worker.tail)
        worker.stop()
        write_text(query, text.replace('"integer"', '"integer?"'))
        worker.start()
        self.assertIn('Replayed 1 dead letter.', estate.edgelog('replay', '--yes'))
        self.assertIn('C1', estate.edgelog('consume', 'entries', '--from', 'start'))
