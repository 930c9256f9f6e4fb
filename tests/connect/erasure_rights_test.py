"""On a secured log, a sink reads the requests to erase and cannot write one."""

import json

from procs import write_text

from tests.compat.rights import ALLOW, LITERAL, OPERATIONS, RESOURCES
from tests.connect.erasures import CARD, SqliteFile, numbers
from tests.support import harness
from tests.support.estate import BASE, Estate
from tests.support.harness import until

ANY, COPIER_READS = 1, [('User:copier', OPERATIONS['Read'])]
ON_REQUESTS = {
    'type': RESOURCES['topic'],
    'name': 'edgelog.connect.erasures',
    'pattern': LITERAL,
    'principal': None,
    'host': None,
    'operation': ANY,
    'permission': ALLOW,
}


class ErasureRights(harness.TestCase):
    def test_the_first_erasure_gives_an_earlier_login_the_right_to_read(self) -> None:
        estate = self.enterContext(Estate().opened(self.bin, self.args.log))
        estate.add_user('copier', 'sink,source', '--topics', 'doors')
        estate.add_user('bi', 'reader', '--topics', 'doors')
        with estate.log.connect('admin') as admin:
            (removed,) = admin.call('DeleteAcls', 3, filters=[ON_REQUESTS])['results']
        self.assertEqual([(one['principal'], one['operation']) for one in removed['acls']], COPIER_READS)

        events = ''.join(json.dumps({'n': n, 'card': card}) + '\n' for n, card in enumerate([CARD, 'x']))
        login = ('--brokers', estate.log.brokers, '--kafka-config', estate.log.config('admin'))
        self.assertEqual(self.call('edgelog', 'produce', 'doors', '--key', 'a/b', *login, stdin=events).returncode, 0)
        database = SqliteFile(estate.folder / 'sink.db')
        config = write_text(
            estate.folder / 'connect.toml',
            f'brokers = {json.dumps(estate.log.brokers.split(","))}\nadmin = "127.0.0.1:{BASE + 810}"\n'
            f'kafka_config = "{estate.log.config("copier")}"\n[sink.db]\ntopics = ["doors"]\ndatabase = "{database.url}"\n',
        )
        worker = self.start('connect', self.bin / 'edgelog-connect', '--config', config)
        until(lambda: numbers(database, 'doors') == [0, 1], worker.tail)
        self.assertIn('Erased 1 row from table doors', estate.edgelog('erase', 'doors', '--where', f'card={CARD}', '--yes'))
        self.assertEqual(numbers(database, 'doors'), [1])
        with estate.log.connect('admin') as admin:
            (granted,) = admin.call('DescribeAcls', 3, **ON_REQUESTS)['resources']
        self.assertEqual([(one['principal'], one['operation']) for one in granted['acls']], COPIER_READS)

    def test_a_sink_or_query_refuses_a_login_with_which_it_could_not_obey(self) -> None:
        login = '[kafka]\n"security.protocol" = "sasl_plaintext"\n"sasl.mechanism" = "OAUTHBEARER"\n'
        sink = f'[sink.hook]\ntopics = ["doors"]\ndatabase = "sqlite://{self.folder}/sink.db"\n'
        for program, text in ('edgelog-connect', login + sink), ('edgelog-streams', login):
            done = self.call(program, '--config', write_text(self.folder / 'worker.toml', text), '--check-config')
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertRegex(done.stderr, 'OAUTHBEARER.*could not obey `edgelog erase`: use SCRAM')
