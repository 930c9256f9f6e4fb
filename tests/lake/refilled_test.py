"""An erased person does not return to the lake when a site refills the log."""

import json
import time

import pytest

from tests.lake.lakes import LakeTest

pytestmark = pytest.mark.needs('lake_readers')


class Refilled(LakeTest):
    @pytest.mark.full
    def test_an_erasure_covers_refilled_events_from_before_it(self):
        def entry(n, person, age_s, **more):
            return {'value': json.dumps({'n': n, 'person': person}), 'timestamp': int((time.time() - age_s) * 1000), **more}

        self.world.create('doors')
        self.send('doors', [entry(0, 'p1', 600), entry(1, 'p2', 600)])
        worker = self.worker('doors')
        self.await_rows('doors', 2)
        self.lake_command(worker, 'erase', 'doors', '--where', 'person=p1', '--yes')
        refilled = {'headers': {'edgelog.refill': '1:7'}, 'partition': 0}
        self.send('doors', [entry(2, 'p1', 300, **refilled), entry(3, 'p2', 300, **refilled), entry(4, 'p1', -1, **refilled)])
        self.world.wait(lambda: self.total('doors') >= 3, 'the refill')
        self.assertEqual(self.values('doors'), [1, 3, 4])

        # It happened before the request, but reached its site afterwards.
        late = {'edgelog.refill': '1:8', 'edgelog.clock': 'ok', 'edgelog.time': str(int(time.time() - 600) * 1000)}
        self.send('doors', [entry(5, 'p1', -1, headers=late, partition=0), entry(6, 'p2', 0, partition=0)])
        self.world.wait(lambda: 6 in self.values('doors'), 'the late events')
        self.assertEqual(self.values('doors'), [1, 3, 4, 5, 6])
