"""The log loses two events, and a late copy of the second lands at its old offset. The site must still name the first."""

import pytest
from confluent_kafka import Producer

from tests.compat.raw import Connection
from tests.e2e.refill_test import SITES, TIMEOUT, OneServer
from tests.restore.broker_test import Pipeline, Site
from tests.support import harness


@pytest.mark.full
class LateCopy(OneServer):
    def connect(self):
        return Connection(int(self.stack.brokers.rpartition(':')[2]))

    def bytes_from(self, offset):
        wanted = [{'name': 'doors', 'partitions': [{'index': 0, 'offset': offset, 'epoch': -1, 'max_bytes': 1 << 20}]}]
        with self.connect() as broker:
            answer = broker.call('Fetch', 11, max_bytes=1 << 20, min_bytes=0, max_wait=0, topics=wanted)
        return answer['topics'][0]['partitions'][0]['records']

    def values(self, topic):
        return [value for _, value in Pipeline.read(self, topic)]

    def check(self, copy, go_back):
        self.begin()
        site = Site(self, SITES[0])
        for n in range(3):
            site.send(1)
            site.drain()  # Each event has a producer id of its own, so the log takes the copy behind the hole.
            if n == 0:
                copy()
        late_copy = self.bytes_from(2)
        go_back()
        stranger = Producer({'bootstrap.servers': self.stack.brokers, 'log_level': 0})
        stranger.produce('doors', b'{"n":-1}')
        self.assertEqual(stranger.flush(TIMEOUT), 0)
        with self.connect() as broker:
            self.assertEqual(broker.produce('doors', late_copy)['base_offset'], 2)
        site.send(1)
        site.drain()
        gaps = harness.until(lambda: self.values('edgelog.gaps'), 'the site names its loss', TIMEOUT)
        self.assertEqual([(gap['reason'], gap['first'], gap['last']) for gap in gaps], [('log_went_back', 1, 1)])
        self.assertEqual([value['n'] for value in self.values('doors')], [0, -1, 2, 3])

    def test_after_a_restore(self):
        self.check(self.back_up, self.restore)

    def test_after_a_snapshot_whose_epochs_do_not_leap(self):
        self.check(self.take_snapshot, self.roll_back)
