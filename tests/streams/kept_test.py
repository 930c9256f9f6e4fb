"""The results that `keep` serves outlive their records, but not their topic."""

from tests.streams import live
from tests.streams.stage import eventually, now


class Kept(live.TestCase):
    def test_a_restart_keeps_them_unless_their_topic_is_another(self) -> None:
        stage = self.open_stage(self.open_log())
        for topic in ('t', 'last'):
            stage.topic(topic)
        stage.query('last', 'SELECT key, n FROM t', 'from.t.n = "integer"', 'keep = "1d"', 'start = "earliest"')
        instance = stage.start()

        def send(keys: str, expected: str) -> None:
            for key in keys:
                stage.send('t', {'n': 1}, now(), key=key)
            stage.flush()
            eventually(lambda: sorted(one['key'] for one in instance.json('/results/last').get('results', [])), [*expected])

        send('abcdefgh', 'abcdefgh')
        instance.stop()
        stage.delete_records('last', 4)
        instance.start()
        send('i', 'abcdefghi')

        instance.stop()
        stage.admin.delete_topics(['last'])['last'].result(60)
        stage.topic('last')
        instance.start()
        send('z', 'z')
